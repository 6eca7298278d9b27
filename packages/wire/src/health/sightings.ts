import type { PriestStatus } from '../citizen-messages.js'

/** A priest that has told its status. `absent`: it was made absent. */
export type Told = PriestStatus & { readonly absent: boolean; readonly parliament: string | null }

/** An address at which no priest has told its status. */
export interface Untold {
  readonly name: string | null
  /** Empty for a seat whose address is not known. */
  readonly url: string
  readonly pid: null
  readonly absent: boolean
  /** Its process is known to have ended or to be frozen, whatever other priests have said last. */
  readonly isDown?: boolean
  /** Why its host name was not found in time. */
  readonly unresolved?: string
  /** A priest there has refused the observer's secret. */
  readonly refusesSecret?: true
  /** A priest there does not know that secret, and has no law yet or lags. */
  readonly doubtsSecret?: true
}

/** What came of asking one priest for its status. */
export type Sighting = Told | Untold

/** Those that have answered. The one whose law has got furthest comes first, since it knows the latest roll. */
export const toldIn = (all: readonly Sighting[]): Told[] =>
  all.filter((one) => one.pid !== null).sort((a, b) => b.applied - a.applied)

/** One sighting for each seat. Priests of older releases tell no roll: with them every known priest has a seat. */
export function seatedIn(all: readonly Sighting[]): readonly Sighting[] {
  const told = toldIn(all)
  const seats = told.find((one) => one.seats !== undefined)?.seats
  const named = (name: string): Sighting =>
    [...told, ...all].find((one) => one.name === name) ?? { name, url: '', pid: null, absent: false }
  return seats?.map(({ name }) => named(name)) ?? all
}

export const misses = ({ seats }: Told, name: string | null): boolean =>
  seats?.some((seat) => seat.name === name && !seat.present) ?? false

/** What the priests' own word says of their majority. */
export interface Majority {
  readonly seats: number
  /** How many of them can vote together. */
  readonly together: number
  /** Why no decree passes; null while they do. */
  readonly lacks: 'NO_MAJORITY' | 'NO_PRESIDENT' | null
}

/**
 * The priests know better than their observer who is there. It may reach one that is cut off from the others, and miss
 * one that works. The president knows it best, since only it hears from all others. Those who have lost the president
 * may be a majority without it, so they count too.
 */
export function majorityIn(all: readonly Sighting[]): Majority {
  const seated = seatedIn(all)
  const seats = seated.length
  const there = toldIn(seated).filter(({ absent }) => !absent)
  const isDeserted = (name: string) => 2 * there.filter((one) => misses(one, name)).length > seats
  const [president] = there
    .filter((one) => one.president === one.name && !isDeserted(one.name))
    .sort((a, b) => (b.ballot?.[0] ?? 0) - (a.ballot?.[0] ?? 0))
  // The last answer of a priest that has just gone still names all others, so both must hear each other.
  const isMissedBy = (name: string, one: Told) => there.some((other) => other.name === name && misses(other, one.name))
  // A learner may be the only priest that the observer reaches.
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
