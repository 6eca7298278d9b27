import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import { type ErrorCode, type PriestStatus, STORE_WARN_PERCENT } from '@paxon/wire'
import type { StatusLine } from '../commands/survey.js'
import { changeOf, rollOf } from './roll-standing.js'

// What `parliament health` makes of a decree that it has tried to pass, and of the statuses after it.

export type Trial =
  | { readonly passed: true; readonly decree: number; readonly parliament: string }
  | { readonly passed: false; readonly code: ErrorCode; readonly why: string }

export interface Problem {
  readonly problem: 'absent' | 'cut off' | 'no vote' | 'law' | 'lags' | 'disk' | 'store'
  /** Null for the store, which all priests have alike, and where only an address is known. */
  readonly priest: string | null
  readonly text: string
}

export interface HealthReport {
  readonly health: 'healthy' | 'degraded' | 'unavailable'
  /** Why a write is refused; null if it would pass. */
  readonly code: ErrorCode | null
  readonly president: string | null
  readonly seats: number
  /** The seats whose priests answer and vote. */
  readonly present: number
  readonly problems: readonly Problem[]
  /** A change of the roll that has not ended. It is no problem, since writes pass meanwhile. */
  readonly rollChange: 'waits' | 'unsettled' | null
  /** All of it in one line. */
  readonly text: string
}

/** A disk is nearly full with less than this besides the room for the next snapshot. The alert has the same number. */
export const DISK_WARN_BYTES = 4 * DISK_RESERVE_BYTES

type Told = Extract<StatusLine, { pid: number }>

interface Seat {
  readonly name: string | null
  readonly line: StatusLine | undefined
  /** Whether the president, or else another priest, hears it. */
  readonly isHeard: boolean
}

export function judgeHealth(trial: Trial, all: readonly StatusLine[]): HealthReport {
  // Priests of another parliament may have the same names.
  const lines = all.filter(({ parliament }) => !trial.passed || parliament === null || parliament === trial.parliament)
  const told = lines
    .filter((line) => line.pid !== null)
    .sort((a, b) => presides(b) - presides(a) || b.applied - a.applied)
  const seats = seatsOf(lines, told)
  const attendance = seats.map((seat) => absenceOf(seat, trial))
  const percent = told.find(({ store }) => store !== undefined)?.store?.usedPercent ?? 0
  const problems = [
    ...seats.flatMap(({ line }, at) => attendance[at] ?? (line?.pid == null ? [] : troublesOf(line, trial))),
    ...(percent < STORE_WARN_PERCENT ? [] : [problem('store', null, `the store is ${percent}% full`)]),
  ]
  const present = attendance.filter((absence) => absence === null).length
  const president = told[0]?.president ?? null
  const code = trial.passed ? (percent >= 100 ? 'REFUSED_BY_LAW' : null) : trial.code
  const health = code !== null ? 'unavailable' : problems.length > 0 ? 'degraded' : 'healthy'
  const majority = Math.floor(seats.length / 2) + 1
  const count = `${present} of ${seats.length} seats present`
  const isFounded = told.some(({ parliament }) => parliament !== null)
  // The decree proves a majority and a president, also where this command cannot reach them.
  const seen =
    present < majority ? `so a majority works, but only ${present} of ${seats.length} seats are seen from here` : count
  const presiding = told.some(({ name }) => name === president) ? `, ${president} presides` : ''
  const head = trial.passed
    ? `${code === null ? 'writes pass' : 'no new key fits'}, ${seen}${presiding}`
    : `no write can pass: ${isFounded && present < majority ? `${count}, and a majority needs ${majority}` : trial.why}`
  const change = changeOf(rollOf(told))
  const notes = [head, ...problems.map(({ text }) => text), ...(change === null ? [] : [`a ${change.text}`])]
  const text = `${health}: ${notes.join('; ')}`
  return { health, code, president, seats: seats.length, present, problems, rollChange: change?.state ?? null, text }
}

const presides = ({ name, president }: Told): number => Number(name === president)

/** By the roll in force. Priests of older releases do not tell it, and all that they know of have a seat. */
function seatsOf(lines: readonly StatusLine[], told: readonly Told[]): Seat[] {
  const roll = told.find(({ seats }) => seats !== undefined)?.seats
  if (roll === undefined) return lines.map((line) => ({ name: line.name, line, isHeard: true }))
  const lineOf = (name: string) => [...told, ...lines].find((line) => line.name === name)
  return roll.map(({ name, present }) => ({ name, line: lineOf(name), isHeard: present }))
}

const problem = (kind: Problem['problem'], priest: string | null, text: string): Problem => ({
  problem: kind,
  priest,
  text,
})

/** Why a seat does not count for a majority; null if it does. */
function absenceOf({ name, line, isHeard }: Seat, trial: Trial): Problem | null {
  if (line === undefined) return problem('absent', name, `${name} does not answer`)
  if (line.absent) return problem('absent', name, `${name ?? line.url} was made absent`)
  if (line.pid === null && line.unresolved)
    return problem('absent', name, `${name ?? line.url} was not asked, since ${line.unresolved}`)
  if (line.pid === null) return problem('absent', name, `${name ?? 'the priest'} does not answer at ${line.url}`)
  if (line.role !== 'legislator' || line.state !== 'legislator')
    return problem('no vote', name, `${name} has no vote yet`)
  // Without a president it is not known who is on the wrong side of a cut.
  const isCutOff = trial.passed && (!isHeard || line.president === null)
  return isCutOff ? problem('cut off', name, `${name} is cut off from the president`) : null
}

/** The last decree that a priest has both synced and carried out. Its law goes on while its disk hangs. */
export const progressOf = ({ applied, held = applied }: PriestStatus): number => Math.min(applied, held)

function troublesOf(line: Told, trial: Trial): Problem[] {
  const { name, law, diskFreeBytes, snapshot } = line
  const troubles: Problem[] = []
  if (law !== null && law.state !== 'good') troubles.push(problem('law', name, `the law of ${name} is ${law.state}`))
  else if (trial.passed && progressOf(line) < trial.decree)
    troubles.push(problem('lags', name, `${name} lags, at decree ${progressOf(line)} of ${trial.decree}`))
  if (diskFreeBytes !== undefined && diskFreeBytes < DISK_WARN_BYTES + (snapshot?.bytes ?? 0))
    troubles.push(problem('disk', name, `the disk of ${name} has ${Math.floor(diskFreeBytes / 2 ** 20)} MiB left`))
  return troubles
}
