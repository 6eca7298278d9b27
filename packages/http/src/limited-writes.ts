import type { Citizen } from '@paxon/citizen'
import { type HttpHost, LimitedRoom, type RoomSize } from '@paxon/priest'
import type { ParliamentError } from '@paxon/wire'

type AccountLimit = ReturnType<typeof Citizen.handed>['limit']

/** What a request tells of one of its writes. */
export interface Writer {
  readonly bytes: number
  /** It is sent also when its caller has left. */
  readonly isRelease: boolean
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
  private readonly withdrawal = new AbortController()

  constructor(writer: Writer, { name, limit }: AccountWrites) {
    this.account = name
    this.limit = limit
    this.writer = writer
  }

  /** For the calls of the citizen. A try that is under way when it aborts still gets its answer. */
  get signal(): AbortSignal {
    return this.withdrawal.signal
  }

  withdraw(refusal: ParliamentError): void {
    if (this.signal.aborted) return
    const why = this.limit.withdrawal(refusal, this.writer.isGone())
    this.withdrawal.abort(why)
    if (!this.writer.isRelease) this.writer.stop(why)
  }

  callerGone(): void {
    if (this.heldBy !== null && !this.writer.isRelease) this.withdraw(this.heldBy)
  }
}

/** The open writes of one version of an account, which share a citizen and so wait in one line. */
export class AccountWrites {
  readonly name: string
  readonly limit: AccountLimit
  private readonly limited: LimitedWrites
  /** Those that no refusal has held up yet. */
  private readonly unhindered = new Set<AccountWrite>()

  constructor(name: string, limit: AccountLimit, limited: LimitedWrites) {
    this.name = name
    this.limited = limited
    this.limit = limit
    limit.onRefused = (refusal) => {
      for (const write of this.unhindered) this.hold(write, refusal)
    }
  }

  /** @throws ParliamentError OVERLOADED at once, if the limit holds writes up and there is no room for this one */
  async run<T>(write: AccountWrite, work: () => Promise<T>): Promise<T> {
    const { refusal } = this.limit
    if (refusal === null) this.unhindered.add(write)
    else this.hold(write, refusal)
    try {
      // A release that frees something passes the limit, so it is tried once in any case.
      if (!write.writer.isRelease) write.signal.throwIfAborted()
      return await work()
    } finally {
      this.unhindered.delete(write)
      this.limited.leave(write)
    }
  }

  private hold(write: AccountWrite, refusal: ParliamentError): void {
    this.unhindered.delete(write)
    write.heldBy = refusal
    if (write.writer.isGone()) write.callerGone()
    if (!write.signal.aborted) this.limited.enter(write)
  }
}

/** The writes that wait at the door for the limits of their accounts, each with its body and its connection. */
export class LimitedWrites {
  private readonly host: Pick<HttpHost, 'onRefused'>
  private readonly room: LimitedRoom<AccountWrite>

  /** @param whole the connections and the bytes of bodies that all requests share */
  constructor(host: Pick<HttpHost, 'onRefused'>, whole: () => RoomSize) {
    this.host = host
    this.room = new LimitedRoom(whole)
  }

  enter(write: AccountWrite): void {
    for (const loser of this.room.enter(write.account, write, write.writer.bytes)) {
      const { account, heldBy, writer } = loser
      if (heldBy === null) continue
      loser.withdraw(heldBy)
      if (!writer.isRelease) this.host.onRefused?.(heldBy, account)
    }
  }

  leave(write: AccountWrite): void {
    this.room.leave(write)
  }
}
