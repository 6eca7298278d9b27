import type { Birth, Seat } from '@paxon/synod'

/** How this priest's digest compares with those of the roll's members. */
export type Tally =
  | { readonly kind: 'agreed'; readonly isUnanimous: boolean }
  /** A majority has this other digest. */
  | { readonly kind: 'differs'; readonly theirs: string }
  /** The reported checksums are so divided that none can reach a majority, whatever the remaining members report. */
  | { readonly kind: 'no majority' }
  /** Too few members have reported yet. */
  | { readonly kind: 'open' }

/**
 * Counts digests (of decrees, answers or snapshots) by the weight of their seats.
 * @param roll the current roll, even if the digests were made under another
 * @param digestOf returns undefined for a member that has not reported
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

/** Stores a peer's latest report. If there are too many peers, evicts the one that has been silent longest. */
export function keepLatest<Told>(received: Map<Birth, Told>, from: Birth, told: Told): void {
  received.delete(from)
  received.set(from, told)
  const [oldest] = received.keys()
  if (received.size > PEERS_MAX && oldest !== undefined) received.delete(oldest)
}
