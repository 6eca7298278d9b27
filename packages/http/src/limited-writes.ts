import { internals } from '@paxon/citizen'
import { type Bearer, type HttpHost, LimitedRoom, type RoomSize } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { waitedTooLong, waitInQueue } from './queue-wait.ts'
import { isTooLate, startAt, textBytesIn, type WriteLimits } from './time-ahead.ts'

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

/** The HTTP request of a write. */
export interface Writer {
  readonly program: string
  readonly isGone: boolean
  /** The signal of the request's waits, which `stop` aborts. */
  readonly signal: AbortSignal
  stop(why: ParliamentError): void
}

/** A write of an account, from when its body has arrived until it has its result. */
export class AccountWrite {
  readonly writer: Writer
  readonly call: WriteCall
  readonly account: string
  readonly program: string
  /** The size of the request body. */
  readonly bytes: number
  readonly startedAt: number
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
  /** Whether the write waits its turn. Releases and reads are retried on their own. */
  readonly isQueued: boolean
  /** The callback that ends the write's wait, while it waits. */
  readonly waiting = new Set<() => void>()
  /** Why the write is not sent again, or null. An attempt in flight still gets its answer. */
  withdrawal: ParliamentError | null = null
  private textBytes: number | null = null

  constructor(
    writer: Writer,
    call: WriteCall,
    more: Pick<AccountWrite, 'account' | 'bytes' | 'startedAt' | 'deadlineAt'>,
  ) {
    this.writer = writer
    this.call = call
    this.program = writer.program
    this.account = more.account
    this.bytes = more.bytes
    this.startedAt = more.startedAt
    this.deadlineAt = more.deadlineAt
    this.isRelease = call.kind === 'release'
    this.isQueued = call.kind === 'write' || call.kind === 'lock'
  }

  get chargedBytes(): number {
    this.textBytes ??= textBytesIn(this.call.texts)
    return this.textBytes
  }

  /** Ends a write that the rate limit has delayed. */
  withdraw(cause: ParliamentError): void {
    const message = `Too many writes wait already, since ${cause.message}. Nothing was decreed.`
    this.withdrawal ??= new ParliamentError('OVERLOADED', message, 'none', { cause })
    if (!this.isRelease) this.writer.stop(this.withdrawal)
  }
}

/**
 * The pending writes of one account, made since it last changed. They share a `Citizen`, which returns each write that
 * the account's rate limit refuses. Writes then wait here, where their order can follow what their callers do.
 */
export class AccountWrites {
  readonly name: string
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
  /** The writes that have had to wait, and have no answer yet. The account counts as limited while there are any. */
  private readonly delayed = new Set<AccountWrite>()
  /** How many queued writes the citizen has. */
  private sending = 0
  /**
   * How many it may have while the account is limited: none during the pause after a refusal, then one, and one more
   * for each answer.
   */
  private window = 1
  /**
   * How many places go to the newest write. Each was left by the oldest, when its caller hung up. The callers of the
   * next oldest are probably about to do the same, so strict order would serve only writes that nobody waits for.
   */
  private freePlaces = 0
  private lastRefusal: ParliamentError | null = null

  constructor(name: string, bearer: Bearer, limited: LimitedWrites) {
    this.bearer = bearer
    this.name = name
    this.limited = limited
  }

  /** The latest refusal while writes wait for the rate limit; otherwise null. */
  private get refusal(): ParliamentError | null {
    return this.delayed.size > 0 ? this.lastRefusal : null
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
      if (write.withdrawal !== null && !write.isRelease) throw write.withdrawal
      return await work()
    } finally {
      for (const writes of [this.unhindered, this.line, this.delayed]) writes.delete(write)
      this.limited.leave(write)
    }
  }

  /**
   * Asks for one decree of a write when it is that write's turn, and again after each refusal by the rate limit.
   * @param attempt gets the remaining deadline in ms if the write has waited
   */
  async paced<T>(write: AccountWrite, attempt: (leftMs: number | null) => Promise<T>): Promise<T> {
    const places = write.isQueued ? 1 : 0
    const begin = () => {
      this.sending += places
    }
    for (let refusal = write.isQueued && this.sending >= this.window ? this.refusal : null; ;) {
      let leftMs: number | null = null
      if (refusal === null) begin()
      else leftMs = await this.wait(write, refusal, begin)
      refusal = null
      const { lastRefusal } = this
      try {
        return await attempt(leftMs)
      } catch (error) {
        if (!(error instanceof ParliamentError && error.reason === 'account-limit' && error.outcome === 'none'))
          throw error
        refusal = error
        this.refused(write, refusal)
      } finally {
        // Other errors, such as a failed condition, have got past the rate limit just as a result has. A write from
        // before the last refusal widens nothing, or later writes would overtake those whose refusal is on its way.
        if (this.lastRefusal === lastRefusal) this.window += places
        this.sending -= places
        this.startWaiting()
      }
    }
  }

  private wait(write: AccountWrite, refusal: ParliamentError, begin: () => void): Promise<number> {
    if (write.withdrawal !== null) throw write.withdrawal
    this.delayed.add(write)
    const { startedAt, deadlineAt } = write
    const signal = write.isRelease ? new AbortController().signal : write.writer.signal
    const tooLate = () => waitedTooLong(this.lastRefusal ?? refusal)
    return waitInQueue(this.limited.clock, write.waiting, { signal, startedAt, deadlineAt, begin, tooLate })
  }

  /** Holds up the account's writes, and pauses before the next attempt. */
  private refused(write: AccountWrite, refusal: ParliamentError): void {
    const { clock } = this.limited
    this.lastRefusal = refusal
    for (const each of this.unhindered) this.hold(each, refusal)
    // A limit may be raised at any time, so `retryAfterMs` is only a hint.
    const pauseMs = Math.min(Math.max(refusal.retryAfterMs ?? 0, internals.PAUSE_MS_MIN), internals.PAUSE_MS_MAX)
    if (!write.isQueued) clock.after(pauseMs, () => start(write))
    else if (this.window > 0) {
      this.window = 0
      clock.after(pauseMs, () => {
        this.window = 1
        this.startWaiting()
      })
    }
  }

  private startWaiting(): void {
    const waits = ({ isQueued, waiting }: AccountWrite) => isQueued && waiting.size > 0
    while (this.sending < this.window) {
      const next = this.freePlaces > 0 ? [...this.line].findLast(waits) : this.line.values().find(waits)
      this.freePlaces = next === undefined ? 0 : Math.max(0, this.freePlaces - 1)
      if (next === undefined) return
      start(next)
    }
    this.freePlaces = Math.min(this.freePlaces, this.delayed.size)
  }

  callerGone(write: AccountWrite): void {
    if (write.isRelease || write.heldBy === null) return
    if (this.line.has(write)) this.callersLeaveUntil = Math.max(this.callersLeaveUntil, write.deadlineAt)
    // Only the oldest write passes its turn on. Otherwise new writes could overtake a patient caller for ever.
    if (write === this.line.values().find(({ withdrawal }) => withdrawal === null)) this.freePlaces += 1
    write.withdraw(write.heldBy)
  }

  /**
   * Estimates how long this write would wait in the rate limit queue if it arrived now. A write whose caller gives up
   * costs no time, so the estimate is cautious:
   * - It ignores other programs' writes, whose callers may give up sooner.
   * - It is 0 while callers are disconnecting.
   */
  aheadMs({ program, awaitsShare }: AccountWrite): number {
    const now = this.limited.clock.now()
    if (now < this.callersLeaveUntil) return 0
    const ahead = [...this.line].filter(
      (each) => each.withdrawal === null && each.program === program && (awaitsShare || !each.awaitsShare),
    )
    return Math.round(startAt(ahead, this.bearer.limits?.() ?? NO_LIMITS, now) - now)
  }

  private hold(write: AccountWrite, refusal: ParliamentError): void {
    this.unhindered.delete(write)
    write.heldBy = refusal
    if (write.writer.isGone) this.callerGone(write)
    if (write.withdrawal !== null) return
    const { kind } = write.call
    if (kind === 'write' && isTooLate(this.limited.clock.now() + this.aheadMs(write), write))
      return this.limited.refuse(write)
    if (kind !== 'read') this.line.add(write)
    this.limited.enter(write)
  }
}

function start({ waiting }: AccountWrite): void {
  for (const endWait of waiting) endWait()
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
    for (const loser of this.room.enter(write.account, write, write.bytes)) this.refuse(loser)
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
