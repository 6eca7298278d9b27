import type { CloseReason, Connection } from '@paxon/messenger'
import {
  ALL_WATCHES,
  BadFrame,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  decodeRequests,
  encodeReplies,
} from '@paxon/wire'
import { CITIZEN_REPLIES_BYTES_MAX, REPLIES_BYTES_MAX, replyBytes } from '../request-limits.js'
import type { Requester } from '../requester.js'
import type { Rights } from '../rights/rights.js'
import type { Watcher } from '../store/watch-kinds.js'
import type { ClientRecord } from './client-record.js'
import { splitIntoFrames } from './request.js'

export interface CitizenHandlers {
  /** @returns why the connection must be closed; null when the citizen is welcome */
  onHello(connection: CitizenConnection, hello: Extract<CitizenRequest, { type: 'hello' }>): CloseReason | null
  onRequest(connection: CitizenConnection, request: Exclude<CitizenRequest, { type: 'hello' }>): void
  onEnded(connection: CitizenConnection): void
  /** The citizen is sent an error. */
  onRefused(error: Extract<CitizenReply, { type: 'error' }>): void
  /** The connection was closed because of what the citizen sent. */
  onFault(remote: string, reason: CloseReason): void
  /** A reply waits to be flushed. @param isFirst no other one of this connection does */
  onReply(connection: CitizenConnection, isFirst: boolean, bytes: number): void
}

/** The connection of one citizen: first a hello, then requests. The replies of a turn leave in one frame as a rule. */
export class CitizenConnection implements Requester, Watcher {
  readonly isPriest = false
  /** What its secret allows; null for all rights. Those of an account are replaced when they get wider. */
  rights: Rights | null
  readonly record: ClientRecord
  gone = false
  /** How many of its requests have no reply yet. */
  openRequests = 0
  /** The parliament that had answered this citizen when it said hello; null for none. */
  parliament: string | null = null
  /** The version of the messages that both sides speak; 0 until it is welcome. */
  version = 0
  window?: number
  /** Cancels the time limit for the hello. */
  cancelHelloTimeout: () => void = () => {}
  private readonly connection: Connection
  private readonly handlers: CitizenHandlers
  private hasSaidHello = false
  private replies: CitizenReply[] = []
  private bytes = 0

  constructor(connection: Connection, rights: Rights | null, record: ClientRecord, handlers: CitizenHandlers) {
    this.rights = rights
    this.record = record
    this.connection = connection
    this.handlers = handlers
    connection.onFrame = (frame) => this.receive(frame)
    connection.onClose = () => this.ended()
  }

  get remote(): string {
    return this.connection.remote
  }

  get unreadBytes(): number {
    return this.bytes + this.connection.bufferedBytes
  }

  /** Bytes that were sent, and that the network has not taken yet. */
  get bufferedBytes(): number {
    return this.connection.bufferedBytes
  }

  get isCongested(): boolean {
    return this.gone || this.unreadBytes > REPLIES_BYTES_MAX
  }

  reply(reply: CitizenReply): void {
    if (this.gone) return
    if (reply.type !== 'welcome') this.openRequests -= 1
    this.push(reply)
  }

  push(reply: CitizenReply): void {
    if (this.gone) return
    if (reply.type === 'error') this.handlers.onRefused(reply)
    this.replies.push(reply)
    const bytes = replyBytes(reply)
    this.bytes += bytes
    this.record.replied(reply, bytes)
    this.handlers.onReply(this, this.replies.length === 1, bytes)
  }

  /** @returns by how much {@link bufferedBytes} has grown */
  flush(): number {
    if (this.replies.length === 0 || this.gone) return 0
    const before = this.bufferedBytes
    for (const replies of splitIntoFrames(this.replies)) this.connection.send(encodeReplies(replies))
    this.dropReplies()
    if (this.bufferedBytes > CITIZEN_REPLIES_BYTES_MAX) this.close(CLOSE.OVERLOADED, 'replies are not read')
    return this.bufferedBytes - before
  }

  /** Ends the connection at once. A close frame would wait behind the replies, and keep them in memory meanwhile. */
  dropUnread(): void {
    this.dropReplies()
    this.close(CLOSE.OVERLOADED, 'replies are not read')
    this.connection.terminate()
  }

  /** Replies that have not been flushed are never sent. */
  dropReplies(): void {
    this.replies = []
    this.bytes = 0
  }

  close(code: number, reason: string): void {
    if (this.gone) return
    if (code === CLOSE.OVERLOADED) this.record.refused('OVERLOADED')
    this.flush()
    this.ended()
    this.connection.close(code, reason)
  }

  /** Closes the connection because of what the citizen sent. */
  reject(reason: CloseReason): void {
    if (this.gone) return
    this.close(reason.code, reason.reason)
    this.handlers.onFault(this.connection.remote, reason)
  }

  private ended(): void {
    if (this.gone) return
    this.gone = true
    this.cancelHelloTimeout()
    this.record.leave()
    this.handlers.onEnded(this)
  }

  private receive(frame: Uint8Array): void {
    if (this.gone) return
    try {
      for (const request of decodeRequests(frame)) this.receiveRequest(request)
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error
      this.reject({ code: CLOSE.BAD_FRAME, reason: error.message })
    }
    this.record.frameEnded()
  }

  private receiveRequest(request: CitizenRequest): void {
    if (this.gone) return
    if (request.type === 'hello') {
      if (this.hasSaidHello) throw new BadFrame('hello comes once')
      this.hasSaidHello = true
      this.cancelHelloTimeout()
      this.parliament = request.parliament
      const rejection = this.handlers.onHello(this, request)
      if (rejection !== null) this.reject(rejection)
      return
    }
    if (!this.hasSaidHello) throw new BadFrame('hello comes first')
    // This is counted here, since it must not get lost while the priest opens its ledger.
    if (request.type === 'more' && request.id === ALL_WATCHES) this.window = (this.window ?? 0) + request.room
    // A watch has no single reply.
    if (request.type !== 'watch' && request.type !== 'more' && request.type !== 'unwatch') this.openRequests += 1
    this.handlers.onRequest(this, request)
  }
}
