import type { Citizen } from '@paxon/citizen'
import { type Bearer, type HttpHost, LimitedRoom, type RoomSize } from '@paxon/priest'
import type { ParliamentError } from '@paxon/wire'
import { isTooLate, textBytesIn, turnAt, type WriteLimits } from './time-ahead.js'

type AccountLimit = ReturnType<typeof Citizen.handed>['limit']

const NO_LIMITS: WriteLimits = { rate: null, bandwidth: null }

/** What a route tells of a call that counts towards the limit. */
export interface WriteCall {
  /**
   * Only a `write` is refused for the line ahead of it. A `release` is sent also when its caller has left. A `read` at
   * level `decree` is repeated by itself, and so is ahead of nothing.
   */
  readonly kind: 'write' | 'lock' | 'release' | 'read'
  /** Has its keys and values. */
  readonly texts?: object
  readonly deadlineMs: number | undefined
}

/** What a request tells of one of its writes. */
export interface Writer {
  readonly call: WriteCall
  readonly program: string
  /** Of its body. */
  readonly bytes: number
  readonly deadlineAt: number
  readonly isGone: () => boolean
  /** Ends what else the request waits for. */
  readonly stop: (why: ParliamentError) => void
}

/** A write of an account, from when its body has arrived until it has its result. */
export class AccountWrite {
  readonly writer: Writer
  readonly account: string
  private readonly limit: AccountLimit
  /** The refusal that has held it up, which may be that of a write ahead of it; null if none has. */
  heldBy: ParliamentError | null = null
  /** While it waits for room in the share of its program, small writes overtake it. */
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

  /** For the calls of the citizen. A try that is under way when it aborts still gets its answer. */
  get signal(): AbortSignal {
    return this.withdrawal.signal
  }

  withdraw(refusal: ParliamentError): void {
    if (this.isWithdrawn) return
    this.isWithdrawn = true
    const why = this.limit.withdrawal(refusal, this.writer.isGone())
    this.withdrawal.abort(why)
    if (!this.isRelease) this.writer.stop(why)
  }
}

/** The open writes of one version of an account, which share a citizen and so wait in one line. */
export class AccountWrites {
  readonly name: string
  readonly limit: AccountLimit
  private readonly limited: LimitedWrites
  /** Those that no refusal has held up yet. */
  private readonly unhindered = new Set<AccountWrite>()
  /** Those that a refusal has held up, the oldest first. */
  private readonly line = new Set<AccountWrite>()
  /** The latest deadline of a write whose caller has left the line. Until then, others are expected to leave too. */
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
   * @throws ParliamentError OVERLOADED at once, if the limit holds writes up and there is no room or no time for this
   * one
   */
  async run<T>(write: AccountWrite, work: () => Promise<T>): Promise<T> {
    const { refusal } = this.limit
    if (refusal === null) this.unhindered.add(write)
    else this.hold(write, refusal)
    try {
      // A release that frees something passes the limit, so it is tried once in any case.
      if (!write.isRelease) write.signal.throwIfAborted()
      return await work()
    } finally {
      this.unhindered.delete(write)
      this.line.delete(write)
      this.limited.leave(write)
    }
  }

  callerGone(write: AccountWrite): void {
    if (write.heldBy === null || write.isRelease) return
    if (this.line.has(write)) this.callersLeaveUntil = Math.max(this.callersLeaveUntil, write.deadlineAt)
    write.withdraw(write.heldBy)
  }

  /**
   * How long the limit needs for the writes that wait ahead of this one, if it came now. A write costs nothing if its
   * caller leaves. So those of other programs do not count, which may have shorter timeouts, and none count while
   * callers are leaving.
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

/** The writes that wait at the door for the limits of their accounts, each with its body and its connection. */
export class LimitedWrites {
  readonly clock: HttpHost['clock']
  private readonly host: Pick<HttpHost, 'onRefused'>
  private readonly room: LimitedRoom<AccountWrite>

  /** @param size the connections and the bytes of bodies that they may hold together */
  constructor(host: Pick<HttpHost, 'clock' | 'onRefused'>, size: () => RoomSize) {
    this.clock = host.clock
    this.host = host
    this.room = new LimitedRoom(size)
  }

  /** Of their bodies. */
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
