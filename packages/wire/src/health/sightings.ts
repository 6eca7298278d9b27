import type { PriestStatus } from '../citizen-messages.ts'

/** The status of a priest that answered. `absent` is whether it has been set to absent. */
export type Told = PriestStatus & { readonly absent: boolean; readonly parliament: string | null }

/** An address from which no status was obtained. */
export interface Untold {
  readonly name: string | null
  /** Empty for a member whose address is unknown. */
  readonly url: string
  readonly pid: null
  readonly absent: boolean
  /** The process is known to be dead or frozen, which overrides what other priests last reported. */
  readonly isDown?: boolean
  /** Why the host name did not resolve in time. */
  readonly unresolved?: string
  /** The priest at this address rejected the observer's secret. */
  readonly refusesSecret?: true
  /** The priest does not know the observer's secret, but has no law yet or lags, so it may accept it later. */
  readonly doubtsSecret?: true
}

/** The result of asking one priest for its status. */
export type Sighting = Told | Untold

/** Returns the priests that answered, highest `applied` first, since that one knows the latest roll. */
export const toldIn = (all: readonly Sighting[]): Told[] =>
  all.filter((one) => one.pid !== null).sort((a, b) => b.applied - a.applied)

/** Returns one sighting per voting member. While no priest reports the roll, every known priest counts. */
export function seatedIn(all: readonly Sighting[]): readonly Sighting[] {
  const told = toldIn(all)
  const seats = told.find((one) => one.seats !== undefined)?.seats
  const named = (name: string): Sighting =>
    [...told, ...all].find((one) => one.name === name) ?? { name, url: '', pid: null, absent: false }
  return seats?.map(({ name }) => named(name)) ?? all
}

export const misses = ({ seats }: Told, name: string | null): boolean =>
  seats?.some((seat) => seat.name === name && !seat.present) ?? false

/** Whether a majority is working, according to the priests' own reports. */
export interface Majority {
  readonly seats: number
  /** How many members can vote together. */
  readonly together: number
  /** Why no decree can pass; null if decrees pass. */
  readonly lacks: 'NO_MAJORITY' | 'NO_PRESIDENT' | null
}

/**
 * Judges whether a majority is working. It goes by whom the priests say they hear, since the caller may reach a
 * partitioned priest and miss a working one. The president's report is preferred, since only the president hears from
 * all others. Reports of priests that have lost the president count too, since those may form a majority without it.
 */
export function majorityIn(all: readonly Sighting[]): Majority {
  const seated = seatedIn(all)
  const seats = seated.length
  const there = toldIn(seated).filter(({ absent }) => !absent)
  const isDeserted = (name: string) => 2 * there.filter((one) => misses(one, name)).length > seats
  const [president] = there
    .filter((one) => one.president === one.name && !isDeserted(one.name))
    .sort((a, b) => (b.ballot?.[0] ?? 0) - (a.ballot?.[0] ?? 0))
  // Whether priest `name` says that it does not hear `one`. This exposes a dead `one`, whose last status still lists
  // all others as present.
  const isMissedBy = (name: string, one: Told) => there.some((other) => other.name === name && misses(other, one.name))
  // Fall back on learners, since one may be the only priest that the observer reaches.
  const witnesses = there.length > 0 ? there : toldIn(all).filter((one) => !one.absent && one.president !== null)
  const heard = witnesses
    .filter((one) => president === undefined || one === president || misses(one, president.name))
    .map((one) => one.seats?.filter(({ name, present }) => present && !isMissedBy(name, one)).length ?? there.length)
  const together = Math.max(0, ...heard)
  const isGone = (name: string) =>
    isDeserted(name) || all.some((one) => one.name === name && (one.absent || (one.pid === null && one.isDown)))
  const isLed = witnesses.some((one) => one.president !== null && !isGone(one.president))
  return { seats, together, lacks: 2 * together <= seats ? 'NO_MAJORITY' : isLed ? null : 'NO_PRESIDENT' }
}
