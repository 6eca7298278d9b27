import { type Citizen, Withdrawal } from '@paxon/citizen'
import { type Bearer, type HttpHost, LimitedRoom, type RoomSize } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { HUNG_UP } from './error-statuses.ts'
import { waitedTooLong, waitInQueue } from './queue-wait.ts'
import { isTooLate, startAt, textBytesIn, type WriteLimits } from './time-ahead.ts'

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
  /** Returns the signal of the request's waits, which `stop` aborts. Called only if the write has to wait. */
  readonly signal: () => AbortSignal
  readonly stop: (why: ParliamentError) => void
}

/** A write of an account, from when its body has arrived until it has its result. */
export class AccountWrite {
  readonly writer: Writer
  readonly account: string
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

  constructor(writer: Writer, { name }: AccountWrites) {
    this.account = name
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
    this.withdrawal.abort(HUNG_UP)
  }

  /** Ends a write that the rate limit has delayed. */
  withdraw(cause: ParliamentError): void {
    if (this.isWithdrawn) return
    this.isWithdrawn = true
    const message = `Too many writes wait already, since ${cause.message}. Nothing was decreed.`
    const why = new Withdrawal('OVERLOADED', message, 'none', { cause })
    this.withdrawal.abort(why)
    if (!this.isRelease) this.writer.stop(why)
  }
}

/**
 * The pending writes of one account, made since it last changed. They share a `Citizen`, which sends its writes in
 * order. While the account is rate-limited, that citizen gets only a few at a time, and the others wait here, where
 * their order can follow what their callers do.
 */
export class AccountWrites {
  readonly name: string
  private readonly limit: AccountLimit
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
  /** Callbacks that each hand a waiting write to the citizen, oldest first. */
  private readonly waiting = new Set<() => void>()
  /** How many writes the citizen has. */
  private sending = 0
  /** How many it may have while the account is rate-limited: one after a refusal, and one more for each answer. */
  private window = 1
  /**
   * How many places go to the newest write. Each was left by the oldest, when its caller hung up. The callers of the
   * next oldest are probably about to do the same, so strict order would serve only writes that nobody waits for.
   */
  private freePlaces = 0
  private lastRefusal: ParliamentError | null = null

  constructor(name: string, bearer: Bearer, limit: AccountLimit, limited: LimitedWrites) {
    this.bearer = bearer
    this.name = name
    this.limited = limited
    this.limit = limit
    limit.onRefused = (refusal) => {
      this.lastRefusal = refusal
      this.window = 1
      for (const write of this.unhindered) this.hold(write, refusal)
    }
  }

  /** The latest refusal while writes wait for the rate limit, here or in the citizen; otherwise null. */
  private get refusal(): ParliamentError | null {
    return this.limit.refusal ?? (this.waiting.size > 0 ? this.lastRefusal : null)
  }

  /**
   * Runs a write. @throws ParliamentError OVERLOADED immediately, if the account is being throttled and the queue is
   * full or too slow for the deadline
   */
  async run<T>(write: AccountWrite, work: () => Promise<T>): Promise<T> {
    const { refusal } = this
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

  /**
   * Runs the part of a write that calls the citizen, when the queue lets it start. Releases and reads are not queued.
   * @param work gets the remaining deadline in ms if the write has waited
   */
  async queued<T>(write: AccountWrite, work: (leftMs: number | null) => Promise<T>): Promise<T> {
    if (write.isRelease || write.writer.call.kind === 'read') return work(null)
    const { refusal } = this
    const begin = () => {
      this.sending += 1
    }
    let leftMs: number | null = null
    if (refusal === null || (this.waiting.size === 0 && this.sending < this.window)) begin()
    else {
      const [signal, { deadlineAt }] = [write.writer.signal(), write]
      const tooLate = () => waitedTooLong(this.lastRefusal ?? refusal)
      leftMs = await waitInQueue(this.limited.clock, this.waiting, { signal, deadlineAt, begin, tooLate })
    }
    let isLimited = false
    try {
      return await work(leftMs)
    } catch (error) {
      isLimited = error instanceof ParliamentError && error.reason === 'account-limit'
      throw error
    } finally {
      // Other errors, such as a failed condition, have got past the rate limit just as a result has.
      if (!isLimited) this.window += 1
      this.sending -= 1
      this.startWaiting()
    }
  }

  private startWaiting(): void {
    while (this.waiting.size > 0 && this.sending < this.window) {
      const [next] = this.freePlaces > 0 ? [...this.waiting].slice(-1) : this.waiting
      this.freePlaces = Math.max(0, this.freePlaces - 1)
      next?.()
    }
    this.freePlaces = Math.min(this.freePlaces, this.waiting.size)
  }

  callerGone(write: AccountWrite): void {
    if (write.isRelease) return
    if (write.heldBy === null) return write.abandon()
    if (this.line.has(write)) this.callersLeaveUntil = Math.max(this.callersLeaveUntil, write.deadlineAt)
    // Only the oldest write passes its turn on. Otherwise new writes could overtake a patient caller for ever.
    if (write === this.oldest) this.freePlaces += 1
    write.withdraw(write.heldBy)
  }

  private get oldest(): AccountWrite | undefined {
    for (const write of this.line) if (!write.isWithdrawn) return write
    return undefined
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
    return Math.round(startAt(ahead, this.bearer.limits?.() ?? NO_LIMITS, now) - now)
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
