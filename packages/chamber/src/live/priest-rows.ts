import type { RollStatus } from '@paxon/citizen'
import { ballotText } from '@paxon/synod'
import { asSentence } from '../scene/explain.ts'
import { compareNames, listed } from '../scene/labels.ts'
import {
  absenceOf,
  areAllAsked,
  blindText,
  furthestOf,
  isBlind,
  isDown,
  type LivePriest,
  pauseOf,
  presidentOf,
  presides,
  seatedOf,
} from './live-scene.ts'

export interface RollRow {
  readonly name: string
  readonly place:
    | 'legislator'
    | 'legislator, to be removed'
    | 'to become a legislator'
    | 'leaving'
    | 'learner'
    | 'no vote'
    | 'not known'
  /** The first decree for which the priest was a voting member. */
  readonly since: number | null
  readonly state: string
}

export function stateOf(priest: LivePriest): string {
  const absence = absenceOf(priest)
  if (priest.refusesSecret) return 'up, refuses this secret'
  if (absence === 'out of sight') return 'up, out of sight'
  if (absence === null && presides(priest)) return 'presides'
  if (absence === null && priest.status?.state === 'legislator')
    return priest.status.president === null ? 'hears no president' : 'follower'
  return absence === 'cut off' ? 'cut off (absent)' : (absence ?? priest.status?.state ?? '…')
}

/** Returns the status indicator for a priest: `unsure` if it is silent but not known to be down. */
export function toneOf(priest: LivePriest | undefined, hasProblem: boolean): 'good' | 'warn' | 'bad' | 'unsure' {
  if (priest === undefined || (!isDown(priest) && (priest.silence !== null || priest.status === null))) return 'unsure'
  if (hasProblem || isDown(priest)) return 'bad'
  return priest.status?.president === null ? 'warn' : 'good'
}

/**
 * Returns each priest's membership status, and what a pending roll change is waiting for.
 * @param told the president's report. If null, the most up-to-date priest's roll is used.
 */
export function rollOf(
  told: RollStatus | null,
  priests: readonly LivePriest[],
): { readonly rows: readonly RollRow[]; readonly change: string | null } {
  const own = furthestOf(priests)?.roll
  const seats: readonly { name: string; since?: number }[] = told?.seats ?? own?.seats ?? seatedOf(priests)
  const seated = seats.map(({ name }) => name)
  const wanted: readonly string[] = told?.wanted ?? own?.wanted ?? seated
  const { leaving = [], learners = [], unready = [], waitsFor = null } = told ?? {}
  const placeOf = (name: string): RollRow['place'] => {
    if (furthestOf(priests) === undefined) return 'not known'
    if (seated.includes(name)) return wanted.includes(name) ? 'legislator' : 'legislator, to be removed'
    if (wanted.includes(name)) return 'to become a legislator'
    if (leaving.includes(name)) return 'leaving'
    return learners.includes(name) ? 'learner' : 'no vote'
  }
  const names = new Set([...seated, ...wanted, ...leaving, ...learners, ...priests.map(({ name }) => name)])
  const rows = [...names].sort(compareNames).map((name) => {
    const priest = priests.find((one) => one.name === name)
    const why = unready.find((one) => one.name === name)?.why
    const state = [priest && stateOf(priest), why].filter(Boolean).join('; ') || '–'
    return { name, place: placeOf(name), since: seats.find((seat) => seat.name === name)?.since ?? null, state }
  })
  const isWaiting = waitsFor !== null || rows.some(({ name }) => seated.includes(name) !== wanted.includes(name))
  const change = `The roll shall become ${wanted.join(', ')}. The change waits: ${waitsFor ?? 'no president answers'}.`
  return { rows, change: isWaiting ? change : null }
}

/** Returns the caption below the drawing. */
export function captionOf(priests: readonly LivePriest[]): string {
  if (isBlind(priests)) return `${blindText(priests)}, so it cannot tell how they are.`
  if (!areAllAsked(priests) && presidentOf(priests) === null) return 'The priests are being asked…'
  const president = presidentOf(priests)
  const absent = seatedOf(priests).filter((one) => ![null, 'no answer', 'out of sight'].includes(absenceOf(one)))
  const nobody =
    pauseOf(priests) === 'election' ? 'The priests elect a president.' : 'The priests that answer have no president.'
  const who = president === null ? nobody : `${president.name} presides in ballot ${ballotText(president.ballot)}.`
  const quorum = president?.quorum && `Its quorum was ${listed(president.quorum)}.`
  const missed =
    absent.length > 0 && `${listed(absent.map(({ name }) => name))} ${absent.length === 1 ? 'is' : 'are'} absent.`
  return [who, quorum, missed].flatMap((text) => (text ? asSentence(text) : [])).join(' ')
}
