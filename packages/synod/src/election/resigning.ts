import { DISK_ELECTIONS_MAX, patienceMs } from '../disk-pace.ts'
import type { Name } from '../names.ts'

/** Why a priest gives up its ballot. These strings are logged. */
export type ResignReason =
  // Required by Paxos, because a higher ballot exists (president.ts).
  | 'it promised a higher ballot'
  | 'another presides'
  | 'another decree passed than it had proposed'
  // The priest may no longer take part, or is shutting down (legislator.ts).
  | 'its ledger is in doubt'
  | 'another ledger has its seat'
  | 'it leaves'
  // The ballot makes no progress: see `whyResign`.
  | 'its ballot was not answered'
  | 'its disk or its loop stalled'
  | 'no majority answers its beats'
  | 'decrees are under way and none passes'
  // Another priest should preside: see `whoShouldPreside`. Three cases differ. A president whose law has halted, or
  // that cannot supply a decree, resigns immediately. A removed president waits up to an election timeout for a ready
  // successor.
  | 'it was asked to hand over'
  | 'its law answers nothing'
  | 'its disk is nearly full'
  | 'its disk is much slower than the others'
  | 'it presides only as a last resort'
  | 'it was removed from the roll'
  | 'it cannot read a decree that a majority lacks'

/**
 * A president hands over if its disk has been slow for `SLOW_FOR_MS` and the others are `QUICKER_FACTOR` times faster.
 */
const SLOW_FOR_MS = 3_000
const QUICKER_FACTOR = 4

/** The state of a ballot at a tick, as input to `whyResign`. All times are durations in ms. */
export interface Standing {
  /** The current election timeout. */
  readonly electionMs: number
  /** How long this priest has presided; null while it collects LastVotes. */
  readonly presidedMs: number | null
  /** How long the ballot has waited for the next LastVote or vote; 0 if none is expected. */
  readonly waitedMs: number
  /** How long this process was just paused. */
  readonly lateMs: number
  /** Age of the local fsync in flight. */
  readonly stalledMs: number
  /** Whether a majority answered heartbeats within the election timeout. */
  readonly hasMajority: boolean
  /**
   * For how long no majority has been possible without a priest whose disk is stalled. Nothing is proposed meanwhile.
   */
  readonly blockedMs: number
  /** Whether a fit follower reports that it reaches a majority without this priest and would take over. */
  readonly canBeRelieved: boolean
  /** This priest's typical recent fsync latency. */
  readonly usualSyncMs: number
  /**
   * Fsync latency that a commit must wait for: the slowest within the fastest majority. `othersPaceMs` is the same
   * without this priest.
   */
  readonly paceMs: number
  readonly othersPaceMs: number
}

/**
 * Returns why this priest must give up its ballot after a timeout, or null. Slow disks that every majority needs are
 * not a reason: another president would need them too, and electing it would cost two more fsyncs.
 */
export function whyResign(standing: Standing): ResignReason | null {
  const { electionMs, presidedMs, waitedMs, lateMs, stalledMs, hasMajority, blockedMs } = standing
  const { canBeRelieved, usualSyncMs, paceMs, othersPaceMs } = standing
  // Allow for twice the usual fsyncs. Before it votes, a slow priest may have to write missing decrees, or start a
  // ledger file, which takes up to four. Giving up would not help: the next ballot would face the same delay.
  const isOverdue = waitedMs >= patienceMs(electionMs, 2 * paceMs)
  if (presidedMs === null) return isOverdue ? 'its ballot was not answered' : null
  // Give a new president one election timeout to hear from the others.
  const isSettled = presidedMs >= electionMs
  // Resign over a stalled local fsync only once it has taken longer than an election would: two of the others' fsyncs.
  // If this disk is usually as slow as theirs, wait twice as long, to allow for outliers.
  const isSlowest =
    isSettled && stalledMs >= Math.max(electionMs, 2 * (othersPaceMs + Math.min(usualSyncMs, othersPaceMs)))
  if (isSlowest || lateMs >= electionMs) return 'its disk or its loop stalled'
  if (isSettled && !hasMajority) return 'no majority answers its beats'
  if (isOverdue) return 'decrees are under way and none passes'
  // If every majority that we reach includes a stalled disk, resign early only if a follower may reach healthy disks
  // that we cannot. Otherwise wait long: each successor would need the same slow disk and resign too, so nothing would
  // pass.
  const givesWay = canBeRelieved && blockedMs >= 2 * Math.max(electionMs, othersPaceMs)
  return givesWay || blockedMs >= DISK_ELECTIONS_MAX * electionMs ? 'no majority answers its beats' : null
}

/** Input to `whoShouldPreside`. Each successor is null if no priest qualifies. */
export interface Rivals {
  readonly electionMs: number
  /** How long the president's law has been unavailable, and its disk full, ms. */
  readonly lawSilentMs: number
  readonly diskFullMs: number
  readonly disk: { readonly slowForMs: number; readonly usualMs: number }
  /** The successor that a citizen requested, if it is ready. */
  readonly asked: Name | null
  /**
   * If this president should preside only when no other can: a priest without that restriction, which has been fit for
   * a while.
   */
  readonly unmarked: Name | null
  readonly withLaw: () => Name | null
  readonly withRoom: () => Name | null
  readonly withSyncsWithin: (ms: number) => Name | null
}

/**
 * Returns the priest to hand over to once nothing is in flight, and why. With an unavailable law or a full disk, the
 * president first waits an election timeout for the others' health reports. If no priest is healthier, it keeps
 * presiding so that decrees pass.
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
