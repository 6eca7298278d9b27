import { type Citizen, NO_RETRY } from '@paxon/citizen'
import { type Bearer, type HttpHost, LimitedRoom, type RoomSize } from '@paxon/priest'
import type { ParliamentError } from '@paxon/wire'
import { isTooLate, textBytesIn, turnAt, type WriteLimits } from './time-ahead.js'

type AccountLimit = ReturnType<typeof Citizen.handed>['limit']

const NO_LIMITS: WriteLimits = { rate: null, bandwidth: null }

/** Describes a call that counts towards an account's rate limit. */
export interface WriteCall {
  /**
   * How the call is treated while its account is rate-limited:
   * - Only a `write` is rejected because the queue is too long.
   * - A `release` is sent even if its caller has disconnected.
   * - A `read` (at level `decree`) is retried on its own, and so delays no queued write.
   */
  readonly kind: 'write' | 'lock' | 'release' | 'read'
  /** The arguments, whose strings count towards the bandwidth limit. */
  readonly texts?: object
  readonly deadlineMs: number | undefined
}

/** A write's link to its HTTP request. */
export interface Writer {
  readonly call: WriteCall
  readonly program: string
  /** The size of the request body. */
  readonly bytes: number
  readonly deadlineAt: number
  readonly isGone: () => boolean
  /** Aborts the request's other waits. */
  readonly stop: (why: ParliamentError) => void
}

/** A write of an account, from when its body has arrived until it has its result. */
export class AccountWrite {
  readonly writer: Writer
  readonly account: string
  private readonly limit: AccountLimit
  /**
   * The rate limit error that has delayed this write, or null. It may be the error of an earlier write of the same
   * account.
   */
  heldBy: ParliamentError | null = null
  /**
   * Whether the write is large and still waits for its program's quota of bytes in flight (`Shares`). Small writes
   * overtake it meanwhile.
   */
  awaitsShare = false
  readonly deadlineAt: number
  readonly isRelease: boolean
  isWithdrawn = false
  private textBytes: number | null = null
  private readonly withdrawal = new AbortController()

  constructor(writer: Writer, { name, limit }: AccountWrites) {
    this.account = name
    this.limit = limit
    this.writer = writer
    this.deadlineAt = writer.deadlineAt
    this.isRelease = writer.call.kind === 'release'
  }

  get chargedBytes(): number {
    this.textBytes ??= textBytesIn(this.writer.call.texts)
    return this.textBytes
  }

  /** The abort signal for the write's `Citizen` calls. An attempt in flight at the abort still gets its answer. */
  get signal(): AbortSignal {
    return this.withdrawal.signal
  }

  /** Stops the retries of a write whose caller has gone. */
  abandon(): void {
    this.isWithdrawn = true
    this.withdrawal.abort(NO_RETRY)
  }

  withdraw(refusal: ParliamentError): void {
    if (this.isWithdrawn) return
    this.isWithdrawn = true
    const why = this.limit.withdrawal(refusal, this.writer.isGone())
    this.withdrawal.abort(why)
    if (!this.isRelease) this.writer.stop(why)
  }
}

/** The pending writes of one account, made since it last changed. They share a `Citizen`, and therefore one queue. */
export class AccountWrites {
  readonly name: string
  readonly limit: AccountLimit
  private readonly limited: LimitedWrites
  /** The writes that the rate limit has not delayed. */
  private readonly unhindered = new Set<AccountWrite>()
  /** The writes that the rate limit has delayed, oldest first. */
  private readonly line = new Set<AccountWrite>()
  /**
   * When a caller disconnects while its write is queued, we expect others to do the same until that write's deadline.
   * This is the latest such deadline.
   */
  private callersLeaveUntil = Number.NEGATIVE_INFINITY
  private readonly bearer: Bearer

  constructor(name: string, bearer: Bearer, limit: AccountLimit, limited: LimitedWrites) {
    this.bearer = bearer
    this.name = name
    this.limited = limited
    this.limit = limit
    limit.onRefused = (refusal) => {
      for (const write of this.unhindered) this.hold(write, refusal)
    }
  }

  /**
   * Runs a write. @throws ParliamentError OVERLOADED immediately, if the account is being throttled and the queue is
   * full or too slow for the deadline
   */
  async run<T>(write: AccountWrite, work: () => Promise<T>): Promise<T> {
    const { refusal } = this.limit
    if (refusal === null) this.unhindered.add(write)
    else this.hold(write, refusal)
    try {
      // Always attempt a release (ending a lease) once: if it frees something, the rate limit does not apply.
      if (!write.isRelease) write.signal.throwIfAborted()
      return await work()
    } finally {
      this.unhindered.delete(write)
      this.line.delete(write)
      this.limited.leave(write)
    }
  }

  callerGone(write: AccountWrite): void {
    if (write.isRelease) return
    if (write.heldBy === null) return write.abandon()
    if (this.line.has(write)) this.callersLeaveUntil = Math.max(this.callersLeaveUntil, write.deadlineAt)
    write.withdraw(write.heldBy)
  }

  /**
   * Estimates how long this write would wait in the rate limit queue if it arrived now. A write whose caller gives up
   * costs no time, so the estimate is cautious:
   * - It ignores other programs' writes, whose callers may give up sooner.
   * - It is 0 while callers are disconnecting.
   */
  aheadMs({ writer, awaitsShare }: AccountWrite): number {
    const now = this.limited.clock.now()
    if (now < this.callersLeaveUntil) return 0
    const ahead = [...this.line].filter(
      (each) => !each.isWithdrawn && each.writer.program === writer.program && (awaitsShare || !each.awaitsShare),
    )
    return Math.round(turnAt(ahead, this.bearer.limits?.() ?? NO_LIMITS, now) - now)
  }

  private hold(write: AccountWrite, refusal: ParliamentError): void {
    this.unhindered.delete(write)
    write.heldBy = refusal
    if (write.writer.isGone()) this.callerGone(write)
    if (write.isWithdrawn) return
    const { kind } = write.writer.call
    if (kind === 'write' && isTooLate(this.limited.clock.now() + this.aheadMs(write), write))
      return this.limited.refuse(write)
    if (kind !== 'read') this.line.add(write)
    this.limited.enter(write)
  }
}

/** Bounds the connections and body bytes held by writes that wait for their account's rate limit. */
export class LimitedWrites {
  readonly clock: HttpHost['clock']
  private readonly host: Pick<HttpHost, 'onRefused'>
  private readonly room: LimitedRoom<AccountWrite>

  /** @param size returns the limits for all waiting writes together */
  constructor(host: Pick<HttpHost, 'clock' | 'onRefused'>, size: () => RoomSize) {
    this.clock = host.clock
    this.host = host
    this.room = new LimitedRoom(size)
  }

  /** The total body size of the waiting writes. */
  get bytes(): number {
    return this.room.bytes
  }

  enter(write: AccountWrite): void {
    for (const loser of this.room.enter(write.account, write, write.writer.bytes)) this.refuse(loser)
  }

  refuse(write: AccountWrite): void {
    const { account, heldBy } = write
    if (heldBy === null) return
    write.withdraw(heldBy)
    if (!write.isRelease) this.host.onRefused?.(heldBy, account)
  }

  leave(write: AccountWrite): void {
    this.room.leave(write)
  }
}
