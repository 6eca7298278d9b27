import type { HttpConnection } from '@paxon/messenger'
import type { Bearer, CallerRecord } from '@paxon/priest'
import { DoorFull } from './error-statuses.js'
import { ALL_BODIES, type HttpLimits, SHORT_BODY_BYTES } from './limits.js'

/** A connection, as the door knows it. */
export interface Caller {
  readonly connection: HttpConnection
  /** Of its last request that was let in. A proxy sends those of many programs over one connection. */
  admitted: { readonly bearer: Bearer; readonly release: () => void } | null
  /** Where its requests are counted, from the first one that was let in; and the user agent that this is for. */
  record: CallerRecord | null
  agent?: string | undefined
  /** The request that has no answer yet. One that closes the connection stays here. */
  request: { callerGone(): void } | null
  /** Bytes of its answer that are made and not written yet. They count as unread. */
  heldBytes: number
  /** Of its last answer. The next one is expected to be like it. */
  answerBytes: number
}

/** The connections of the door, and the memory that their bodies and answers take together. */
export class Callers {
  private readonly limits: HttpLimits
  private readonly known = new WeakMap<HttpConnection, Caller>()
  /** Those that were let in, the oldest first. */
  private readonly kept = new Set<Caller>()
  /** What each connection had not read after the last write to it, which is no less than it is now. */
  private readonly unread = new Map<Caller, number>()
  private unreadBytes = 0
  private bodiesBytes = 0
  private readonly limited: { readonly bytes: number }

  /** @param limited the part of the bodies that waits for the limits of accounts */
  constructor(limits: HttpLimits, limited: { readonly bytes: number }) {
    this.limited = limited
    this.limits = limits
  }

  /** How many were let in. */
  get size(): number {
    return this.kept.size
  }

  of(connection: HttpConnection): Caller {
    const known = this.known.get(connection)
    if (known !== undefined) return known
    const caller: Caller = { connection, admitted: null, record: null, request: null, heldBytes: 0, answerBytes: 0 }
    this.known.set(connection, caller)
    connection.onClose = () => this.forget(caller)
    return caller
  }

  /**
   * The connection is closed when its token is revoked, and with it its stream or its wait for a lock.
   * An idle connection makes room for a new one, since functions that live for one request leave theirs behind.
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
   * Counts bytes of a body, or with a negative number gives them back.
   * @param before how many bytes of this body were counted so far
   * @returns false if there is no room for them
   */
  takeRoom(bytes: number, before = 0): boolean {
    const { bodiesBytesMax } = this.limits
    const room = Math.min(bodiesBytesMax + this.limited.bytes, ALL_BODIES * bodiesBytesMax)
    if (before + bytes > SHORT_BODY_BYTES && this.bodiesBytes + bytes > room) return false
    this.bodiesBytes += bytes
    return true
  }

  /** Called after each write. Where too much is unread, the connections that are behind for longest are closed. */
  written(caller: Caller): void {
    const { unreadBytesMax } = this.limits
    this.count(caller, unreadBytesOf(caller))
    if (this.unreadBytes <= unreadBytesMax) return
    for (const each of this.unread.keys()) this.count(each, unreadBytesOf(each))
    for (const each of this.unread.keys()) if (this.unreadBytes > unreadBytesMax) this.close(each)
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
