import { createHash } from 'node:crypto'
import { type Disk, isFileError, openReading } from '@paxon/ledger'
import type { Name } from '@paxon/synod'
import { definedOf } from '@paxon/wire'
import { EXIT_USAGE, type Stopped } from '../stopping.ts'

// Decides whether the note in a priest's folder forbids its start. A supervisor retries a start for ever, so a proof
// that the folder must not run is stored. It then holds although the priest that gave it no longer answers.
//
// | the priest has stopped since | it starts again                                       |
// |------------------------------|-------------------------------------------------------|
// | its disk or state failed     | with `resume`                                         |
// | its parliament was replaced  | with the stop's id in `lift`                          |
// | its folder is a clone        | with the stop's id in `lift`, or with a newer ledger  |

/** The options by which an operator overrides a stop. */
export interface Overrides {
  readonly resume?: boolean | undefined
  readonly lift?: readonly string[] | undefined
}

/** Returns the stop that forbids a start in `folder`, or null. */
export function stopInForce(note: Stopped | null, given: Overrides, disk: Disk, folder: string): Stopped | null {
  if (note === null) return null
  if (note.exit !== EXIT_USAGE) return given.resume === true ? null : note
  const stop = note.id === undefined ? withId(note) : note
  if (given.lift?.some((id) => id === stop.id) === true) return null
  return stop.ledger !== undefined && isNewer(ledgerStateIn(disk, folder), stop.ledger) ? null : stop
}

/** The id is that of the successor, so one id lifts the stop on all priests. */
export function replacedStop(me: Name, parliament: string, successor: string | null, url: string): Stopped {
  const id = successor ?? idOf(`${parliament} ${url}`)
  const why = `parliament ${parliament} has been replaced by a restore or refound, which runs at ${url}: rename the folder of ${me} to ${me}.old and start ${me} again, which then learns from the others. If this ledger is the right one, stop the priests of the other parliament, and start ${me} with ${lifting(id)}`
  return { exit: EXIT_USAGE, why, id }
}

/**
 * The stop names the state of the ledger, since a real move copies the folder once more after the original has ended.
 */
export function cloneStop(me: Name, url: string, disk: Disk, folder: string): Stopped {
  const state = ledgerStateIn(disk, folder)
  const ledger = state === null || state === 'none' ? undefined : `${state.birth}, batch ${state.batch}`
  const id = idOf(ledger ?? `${me} ${url}`)
  const why = `${me} runs at ${url} from another folder, and a second priest with a ledger of that parliament would damage it. For a staging system, make a new parliament from a backup with "parliament restore". To move ${me}, stop it there and then copy its folder again. If ${folder} is the original, end the other priest for good, and start this one with ${lifting(id)}`
  return { exit: EXIT_USAGE, why, id, ...definedOf({ ledger }) }
}

/** Gives an id to a stop that release 0.15.0 has stored. */
function withId({ exit, why }: Stopped): Stopped {
  const id = idOf(why)
  return { exit, why: `${why.replace(/ If this ledger .*/s, '')} Or start it with ${lifting(id)}`, id }
}

const lifting = (id: string): string => `the option \`lift\` ${id}`

const idOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32)

/** Whether the ledger that a stop has judged was replaced. A failed read can only make a ledger look older. */
function isNewer(state: LedgerState | 'none' | null, judged: string): boolean {
  if (state === null || state === 'none') return state === 'none'
  const [birth, batch] = judged.split(', batch ')
  return state.birth !== birth || state.batch > Number(batch)
}

interface LedgerState {
  readonly birth: string
  /** Rises with each write to the ledger. */
  readonly batch: number
}

/** Returns null if the ledger cannot be read. */
function ledgerStateIn(disk: Disk, folder: string): LedgerState | 'none' | null {
  try {
    const reading = openReading(disk, folder)
    if (reading === null) return 'none'
    return reading.me === null || reading.refused.length > 0 ? null : { birth: reading.me.birth, batch: reading.batch }
  } catch (error) {
    if (isFileError(error)) return null
    throw error
  }
}
