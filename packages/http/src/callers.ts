import type { HttpConnection } from '@paxon/messenger'
import type { Bearer, CallerRecord } from '@paxon/priest'
import { DoorFull } from './error-statuses.ts'
import { ALL_BODIES, type HttpLimits, SHORT_BODY_BYTES } from './limits.ts'

/** The state of one HTTP connection. */
export interface Caller {
  readonly connection: HttpConnection
  /**
   * The identity of the last admitted request. It can change, since a proxy sends many programs' requests over one
   * connection.
   */
  admitted: { readonly bearer: Bearer; readonly release: () => void } | null
  /**
   * The statistics of the client on this connection; null until a request is admitted. `agent` is that client's user
   * agent.
   */
  record: CallerRecord | null
  agent?: string | undefined
  /** The unanswered request. Stays set if its answer closes the connection. */
  request: { callerGone(): void } | null
  /** Response bytes that are produced but not written yet. They count as unread. */
  heldBytes: number
  /** The size of the last response, used to estimate the next. */
  answerBytes: number
}

/** Tracks the HTTP connections, and bounds the total memory of their request bodies and responses. */
export class Callers {
  private readonly limits: HttpLimits
  private readonly known = new WeakMap<HttpConnection, Caller>()
  /** The admitted connections, oldest first. */
  private readonly kept = new Set<Caller>()
  /** Each connection's unread bytes after the last write to it, an upper bound on the current value. */
  private readonly unread = new Map<Caller, number>()
  private unreadBytes = 0
  private bodiesBytes = 0
  private readonly limited: { readonly bytes: number }

  /** @param limited the body bytes of writes waiting for an account's rate limit */
  constructor(limits: HttpLimits, limited: { readonly bytes: number }) {
    this.limited = limited
    this.limits = limits
  }

  /** The number of admitted connections. */
  get size(): number {
    return this.kept.size
  }

  of(connection: HttpConnection): Caller {
    const known = this.known.get(connection)
    if (known !== undefined) return known
    const caller: Caller = {
      connection,
      admitted: null,
      record: null,
      request: null,
      heldBytes: 0,
      answerBytes: 0,
    }
    this.known.set(connection, caller)
    connection.onClose = () => this.forget(caller)
    return caller
  }

  /**
   * Admits a connection under `bearer`. Revoking the token closes it, ending any stream or lock wait.
   *
   * At the connection limit, an idle connection is evicted, since serverless functions leave theirs open.
   * @throws ParliamentError OVERLOADED if all are in use
   */
  admit(caller: Caller, bearer: Bearer): void {
    if (caller.admitted?.bearer === bearer) return
    if (caller.admitted === null) {
      if (this.kept.size >= this.limits.connectionsMax) this.closeIdle()
      this.kept.add(caller)
      caller.connection.keep()
    }
    caller.admitted?.release()
    caller.admitted = { bearer, release: bearer.hold(() => this.close(caller)) }
  }

  private close(caller: Caller): void {
    caller.connection.terminate()
    this.forget(caller)
  }

  /**
   * Reserves memory for body bytes, or releases it if `bytes` is negative.
   * @param before the bytes of this body reserved so far
   * @returns false if they do not fit
   */
  takeRoom(bytes: number, before = 0): boolean {
    const { bodiesBytesMax } = this.limits
    const room = Math.min(bodiesBytesMax + this.limited.bytes, ALL_BODIES * bodiesBytesMax)
    if (before + bytes > SHORT_BODY_BYTES && this.bodiesBytes + bytes > room) return false
    this.bodiesBytes += bytes
    return true
  }

  /** Call after each write. If too many bytes are unread in total, closes the connections that have lagged longest. */
  written(caller: Caller): void {
    const { unreadBytesMax } = this.limits
    this.count(caller, unreadBytesOf(caller))
    if (this.unreadBytes <= unreadBytesMax) return
    for (const each of this.unread.keys()) this.count(each, unreadBytesOf(each))
    for (const each of this.unread.keys()) if (this.unreadBytes > unreadBytesMax) this.close(each)
  }

  /**
   * Whether a response that is held until it is whole may keep its bytes. Such responses stop at half of the room for
   * unread bytes, so that they close no connection.
   */
  mayHold(caller: Caller): boolean {
    for (const each of [caller, ...this.unread.keys()]) this.count(each, unreadBytesOf(each))
    return 2 * this.unreadBytes <= this.limits.unreadBytesMax
  }

  private count(caller: Caller, bytes: number): void {
    this.unreadBytes += bytes - (this.unread.get(caller) ?? 0)
    if (bytes === 0) this.unread.delete(caller)
    else this.unread.set(caller, bytes)
  }

  private closeIdle(): void {
    for (const caller of this.kept)
      if (caller.request === null && caller.connection.bufferedBytes === 0) return this.close(caller)
    const { connectionsMax } = this.limits
    throw new DoorFull(`${connectionsMax} requests are open: try again, or ask another priest.`)
  }

  private forget(caller: Caller): void {
    this.kept.delete(caller)
    caller.admitted?.release()
    caller.heldBytes = 0
    this.count(caller, 0)
    caller.request?.callerGone()
    caller.record?.leave()
  }
}

const unreadBytesOf = ({ connection, heldBytes }: Caller): number => connection.bufferedBytes + heldBytes
