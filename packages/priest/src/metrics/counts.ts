import type { DecreeOutcome } from '@paxon/law'
import { type Ballot, sameBallot } from '@paxon/synod'
import { type CitizenRequest, ERROR_CODES, type ErrorCode, isAccountLimit, type ParliamentError } from '@paxon/wire'
import { TeamCounts } from './team-counts.js'

type RequestKind = Exclude<CitizenRequest['type'], 'hello'>

/** A fast disk syncs in 0.2 ms, and after 600 ms its priest no longer counts as present. */
const SYNC_BOUNDS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500]
/** A tick that is later than this counts as a stall, ms. One that ends a quiet time may seem up to 100 ms late. */
const STALL_MS = 150
const STALL_BOUNDS_MS = [300, 600, 1_200, 2_500, 5_000, 10_000]

/**
 * What a priest has counted since it started, in plain numbers, because the hot paths write them. They belong to the
 * `Priest`: its member is made anew when a snapshot arrives, and a counter must never fall.
 */
export class Counts {
  /** Of the citizens connected here. A forwarded request counts only where it came in, so that sums are right. */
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
  /** The errors that these citizens were sent. */
  readonly refused = Object.fromEntries(Object.keys(ERROR_CODES).map((code) => [code, 0])) as Record<ErrorCode, number>
  /** Their writes that were beyond the limit of an account. These are not among `refused`, since they show no load. */
  limited = 0
  readonly teams = new TeamCounts()
  readonly syncs = new Durations(SYNC_BOUNDS_MS)
  readonly stalls = new Durations(STALL_BOUNDS_MS)
  presidentChanges = 0
  /** The last decree that was carried out since the start, how many these were, and how many of them were writes. */
  decree = 0
  decrees = 0
  writes = 0
  /** The last ballot in which somebody was heard to preside. */
  private ballot: Ballot | null = null

  requested(kind: RequestKind): void {
    this.requests[kind] += 1
  }

  sentError(error: Pick<ParliamentError, 'code' | 'message'>): void {
    if (isAccountLimit(error)) this.limited += 1
    else this.refused[error.code] += 1
  }

  /** @param account whose limit is the cause */
  refusedAtDoor(error: ParliamentError, account: string | undefined): void {
    this.sentError(error)
    const team = account === undefined ? undefined : this.teams.byAccount.get(account)
    if (team !== undefined) team.limited += 1
  }

  /** A decree counts once, also if the law is rebuilt. A write that is repeated has the number of its first decree. */
  applied(number: number, outcome: DecreeOutcome): void {
    if (number <= this.decree) return
    this.decree = number
    this.decrees += 1
    if (outcome.kind === 'answered' && outcome.number === number) this.writes += 1
  }

  /** @param ballot in which somebody presides now. The first one after a start is no change */
  tick(lateMs: number, ballot: Ballot | null): void {
    if (lateMs > STALL_MS) this.stalls.add(lateMs)
    if (ballot === null || sameBallot(ballot, this.ballot)) return
    if (this.ballot !== null) this.presidentChanges += 1
    this.ballot = ballot
  }
}

/** A histogram of times. */
export class Durations {
  /** The upper bounds rise, and the last one is infinite. Each time counts in one bucket only. */
  readonly buckets: readonly { readonly boundMs: number; count: number }[]
  sumMs = 0
  /** Since its reader has last set it to 0. */
  longestMs = 0

  constructor(boundsMs: readonly number[]) {
    this.buckets = [...boundsMs, Number.POSITIVE_INFINITY].map((boundMs) => ({ boundMs, count: 0 }))
  }

  add(ms: number): void {
    this.sumMs += ms
    if (ms > this.longestMs) this.longestMs = ms
    for (const bucket of this.buckets) {
      if (ms > bucket.boundMs) continue
      bucket.count += 1
      return
    }
  }
}
