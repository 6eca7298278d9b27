import type { Birth, Seat } from '@paxon/synod'

/** What the digests of a roll say about this priest's own digest of the same thing. */
export type Tally =
  | { readonly kind: 'agreed'; readonly isUnanimous: boolean }
  /** A majority has this other digest. */
  | { readonly kind: 'differs'; readonly theirs: string }
  /** The seats differ so much that no majority can agree, whatever the silent ones have. */
  | { readonly kind: 'no majority' }
  /** Too few seats have told yet. */
  | { readonly kind: 'open' }

/**
 * Counts digests by the weight of their seats: those of decrees, of answers and of snapshots.
 * @param roll the one in force, even if it was another one when the digests were made
 * @param digestOf gives undefined for a seat that has not told
 */
export function tally(roll: readonly Seat[], own: string, digestOf: (birth: Birth) => string | undefined): Tally {
  const weights = new Map<string, number>()
  let all = 0
  let untold = 0
  for (const { birth, weight } of roll) {
    const digest = digestOf(birth)
    all += weight
    if (digest === undefined) untold += weight
    else weights.set(digest, (weights.get(digest) ?? 0) + weight)
  }
  for (const [theirs, weight] of weights)
    if (2 * weight > all)
      return theirs === own ? { kind: 'agreed', isUnanimous: weight === all } : { kind: 'differs', theirs }
  return { kind: 2 * (Math.max(0, ...weights.values()) + untold) > all ? 'open' : 'no majority' }
}

/** The most peers whose digests are kept: a whole roll, and some priests that were on an earlier one. */
const PEERS_MAX = 64

/** Replaces what a peer has told. If there are too many peers, the one that was silent for longest is forgotten. */
export function keepLatest<Told>(received: Map<Birth, Told>, from: Birth, told: Told): void {
  received.delete(from)
  received.set(from, told)
  const [oldest] = received.keys()
  if (received.size > PEERS_MAX && oldest !== undefined) received.delete(oldest)
}
