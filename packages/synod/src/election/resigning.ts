import { DISK_ELECTIONS_MAX, patienceMs } from '../disk-pace.js'
import type { Name } from '../names.js'

/** Why a priest gives up its ballot. The texts are logged. */
export type ResignReason =
  // Paxos demands it, since there is a higher ballot (president.ts).
  | 'it promised a higher ballot'
  | 'another presides'
  | 'another decree passed than it had proposed'
  // It may not take part any more, or was told to stop (legislator.ts).
  | 'its ledger is in doubt'
  | 'another ledger has its seat'
  | 'it leaves'
  // It makes no progress: see `whyResign`.
  | 'its ballot was not answered'
  | 'its disk or its loop stalled'
  | 'no majority answers its beats'
  | 'decrees are under way and none passes'
  // Another priest should preside: see `whoShouldPreside`. With a halted law it resigns at once, and after its removal
  // as soon as a successor is ready, or an election time later.
  | 'it was asked to hand over'
  | 'its law answers nothing'
  | 'its disk is nearly full'
  | 'its disk is much slower than the others'
  | 'it presides only as a last resort'
  | 'it was removed from the roll'

/** A president hands over if its disk has been slow for so long, ms, and the others are so many times as quick. */
const SLOW_FOR_MS = 3_000
const QUICKER_FACTOR = 4

/** How a ballot stands at a tick. All times are durations in ms. */
export interface Standing {
  /** After this time without a president, the others look for a new one. */
  readonly electionMs: number
  /** How long it has presided; null while it collects LastVotes. */
  readonly presidedMs: number | null
  /** How long it has waited for the next LastVote or vote; 0 if it waits for none. */
  readonly waitedMs: number
  /** How long this process has just stood still. */
  readonly lateMs: number
  /** How long its own sync under way has taken. */
  readonly stalledMs: number
  /** A majority has answered its beats within an election time. */
  readonly hasMajority: boolean
  /** For how long each majority has included a stalled disk. Nothing is proposed meanwhile. */
  readonly blockedMs: number
  /** A fit follower says that it reaches a majority without this priest, and would take over. */
  readonly canBeRelieved: boolean
  /** How long its own syncs have taken lately. */
  readonly usualSyncMs: number
  /** The longest sync within the quickest majority, and within the quickest one that does without this priest. */
  readonly paceMs: number
  readonly othersPaceMs: number
}

/**
 * Why a ballot must be given up by the clock; null while it need not. Slow disks that every majority needs are no
 * reason: another president would need them too, and its election would cost two more syncs.
 */
export function whyResign(standing: Standing): ResignReason | null {
  const { electionMs, presidedMs, waitedMs, lateMs, stalledMs, hasMajority, blockedMs } = standing
  const { canBeRelieved, usualSyncMs, paceMs, othersPaceMs } = standing
  // A slow priest may have to write the decrees that it lacks, and begin a page, before its first vote. The next
  // candidate would need the same disk for as many syncs again.
  if (presidedMs === null) return waitedMs >= patienceMs(electionMs, 2 * paceMs) ? 'its ballot was not answered' : null
  // A new president has heard from the others only after an election time.
  const isSettled = presidedMs >= electionMs
  // An election costs the others two syncs. A disk that is usually as slow as theirs gets twice that, for its outliers.
  const isSlowest =
    isSettled && stalledMs >= Math.max(electionMs, 2 * (othersPaceMs + Math.min(usualSyncMs, othersPaceMs)))
  if (isSlowest || lateMs >= electionMs) return 'its disk or its loop stalled'
  if (isSettled && !hasMajority) return 'no majority answers its beats'
  if (waitedMs >= patienceMs(electionMs, paceMs)) return 'decrees are under way and none passes'
  // A follower may reach good disks that this priest is cut off from. If none does, a short wait would depose each
  // president before a slow disk has voted, and nothing would pass.
  const givesWay = canBeRelieved && blockedMs >= 2 * Math.max(electionMs, othersPaceMs)
  return givesWay || blockedMs >= DISK_ELECTIONS_MAX * electionMs ? 'no majority answers its beats' : null
}

/** What decides whether another priest would serve citizens better. Each successor is null if there is none. */
export interface Rivals {
  readonly electionMs: number
  /** For how long the president's law has answered nothing, and its disk has had no room, ms. */
  readonly lawSilentMs: number
  readonly diskFullMs: number
  readonly disk: { readonly slowForMs: number; readonly usualMs: number }
  /** The one that a citizen has asked for, if it is ready. */
  readonly asked: Name | null
  /** If the president is marked as a last resort: a priest without that mark that has been fit for a while. */
  readonly unmarked: Name | null
  readonly withLaw: () => Name | null
  readonly withRoom: () => Name | null
  readonly withSyncsWithin: (ms: number) => Name | null
}

/**
 * To whom a president hands over, once nothing is under way. It bears a trouble of its own for an election time, in
 * which the others say whether they are any better. If none is, it goes on presiding, so that decrees pass.
 */
export function whoShouldPreside(rivals: Rivals): readonly [successor: Name | null, why: ResignReason] {
  const { electionMs, asked, unmarked, lawSilentMs, diskFullMs, disk } = rivals
  if (asked !== null) return [asked, 'it was asked to hand over']
  if (lawSilentMs >= electionMs) return [rivals.withLaw(), 'its law answers nothing']
  if (diskFullMs >= electionMs) return [rivals.withRoom(), 'its disk is nearly full']
  if (unmarked !== null) return [unmarked, 'it presides only as a last resort']
  const isSlow = disk.slowForMs >= SLOW_FOR_MS && disk.usualMs > 0
  return [
    isSlow ? rivals.withSyncsWithin(disk.usualMs / QUICKER_FACTOR) : null,
    'its disk is much slower than the others',
  ]
}
