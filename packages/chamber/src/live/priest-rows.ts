import type { RollStatus } from '@paxon/citizen'
import { compareNames } from '../scene/labels.js'
import { absenceOf, type LivePriest, presides, seatedOf } from './live-scene.js'

export interface RollRow {
  readonly name: string
  readonly place: 'seat' | 'seat, to be removed' | 'waits for a seat' | 'leaving' | 'learner' | 'no seat'
  /** The first decree on which it decided. */
  readonly since: number | null
  readonly state: string
}

/** What the tables of priests say of one, in the words of `parliament status`. */
export function stateOf(priest: LivePriest): string {
  const absence = absenceOf(priest)
  if (absence === 'out of sight') return 'up, out of sight'
  if (absence === null && presides(priest)) return `${priest.status?.state}, presides`
  return absence === 'cut off' ? 'cut off (absent)' : (absence ?? priest.status?.state ?? '…')
}

/**
 * Who has a seat and who does not, and what a change waits for.
 * @param told by the president. Without one, the priest counts that has got furthest.
 */
export function rollOf(
  told: RollStatus | null,
  priests: readonly LivePriest[],
): { readonly rows: readonly RollRow[]; readonly change: string | null } {
  const own = priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)[0]?.roll
  const seats: readonly { name: string; since?: number }[] = told?.seats ?? own?.seats ?? seatedOf(priests)
  const seated = seats.map(({ name }) => name)
  const wanted: readonly string[] = told?.wanted ?? own?.wanted ?? seated
  const { leaving = [], learners = [], unready = [], waitsFor = null } = told ?? {}
  const placeOf = (name: string): RollRow['place'] => {
    if (seated.includes(name)) return wanted.includes(name) ? 'seat' : 'seat, to be removed'
    if (wanted.includes(name)) return 'waits for a seat'
    if (leaving.includes(name)) return 'leaving'
    return learners.includes(name) ? 'learner' : 'no seat'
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
