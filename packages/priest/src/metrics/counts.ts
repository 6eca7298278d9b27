import type { DecreeOutcome } from '@paxon/law'
import { type Ballot, sameBallot } from '@paxon/synod'
import {
  type CitizenRequest,
  ERROR_CODES,
  type ErrorCode,
  type ErrorFacts,
  isAccountLimit,
  type ParliamentError,
} from '@paxon/wire'
import { Durations } from './durations.ts'
import { Latencies } from './latencies.ts'
import { TeamCounts } from './team-counts.ts'

type RequestKind = Exclude<CitizenRequest['type'], 'hello'>

/** Histogram buckets for fsync latency. A fast disk takes 0.2 ms; after 600 ms a priest counts as absent. */
const SYNC_BOUNDS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500]
/**
 * A tick that is more than this many ms late counts as a process pause. A lower threshold would give false alarms: the
 * first tick after idling can seem 100 ms late.
 */
const STALL_MS = 150
const STALL_BOUNDS_MS = [300, 600, 1_200, 2_500, 5_000, 10_000]

/**
 * A priest's counters since its start. They are plain numbers, since hot paths update them. They belong to `Priest`
 * rather than `Member`, which is recreated when a snapshot arrives and would reset them.
 */
export class Counts {
  /**
   * Requests of directly connected citizens, by kind. Forwarded requests are not counted again, so sums across priests
   * are right.
   */
  readonly requests: Record<RequestKind, number> = {
    session: 0,
    petition: 0,
    inquiry: 0,
    watch: 0,
    more: 0,
    unwatch: 0,
    status: 0,
    save: 0,
    saved: 0,
    roll: 0,
    want: 0,
    accounts: 0,
  }
  /** Errors sent to directly connected citizens, by code. */
  readonly refused = Object.fromEntries(Object.keys(ERROR_CODES).map((code) => [code, 0])) as Record<ErrorCode, number>
  /** Writes refused by an account's rate limit. Not included in `refused`, since they do not indicate load. */
  limited = 0
  readonly teams = new TeamCounts()
  readonly latencies = new Latencies()
  readonly syncs = new Durations(SYNC_BOUNDS_MS)
  readonly stalls = new Durations(STALL_BOUNDS_MS)
  presidentChanges = 0
  /** The last applied decree number, the decrees applied since the start, and the writes among them. */
  decree = 0
  decrees = 0
  writes = 0
  /** The ballot of the last known president. */
  private ballot: Ballot | null = null

  requested(kind: RequestKind): void {
    this.requests[kind] += 1
  }

  sentError(error: ErrorFacts): void {
    if (isAccountLimit(error)) this.limited += 1
    else this.refused[error.code] += 1
  }

  /** @param account the account whose limit caused the refusal */
  refusedAtDoor(error: ParliamentError, account: string | undefined): void {
    this.sentError(error)
    const team = account === undefined ? undefined : this.teams.byAccount.get(account)
    if (team !== undefined) team.limited += 1
  }

  /**
   * Counts an applied decree, unless it was counted before and the law is only replaying it. A client's retry of a
   * write does not count as another write. For a retry, `outcome.number` is the first attempt's decree, and so differs
   * from `number`.
   */
  applied(number: number, outcome: DecreeOutcome): void {
    if (number <= this.decree) return
    this.decree = number
    this.decrees += 1
    if (outcome.kind === 'answered' && outcome.number === number) this.writes += 1
  }

  /**
   * Counts process pauses and changes of president.
   * @param ballot the current president's ballot. The first president after a start does not count as a change
   */
  tick(lateMs: number, ballot: Ballot | null): void {
    if (lateMs > STALL_MS) this.stalls.add(lateMs)
    if (ballot === null || sameBallot(ballot, this.ballot)) return
    if (this.ballot !== null) this.presidentChanges += 1
    this.ballot = ballot
  }
}
