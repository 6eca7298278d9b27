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
import { CITIZEN_REPLIES_BYTES_MAX, REPLIES_BYTES_MAX, replyBytes } from '../request-limits.ts'
import type { Requester } from '../requester.ts'
import type { Rights } from '../rights/rights.ts'
import type { Watcher } from '../store/watch-kinds.ts'
import type { ClientRecord } from './client-record.ts'
import { splitIntoFrames } from './request.ts'

export interface CitizenHandlers {
  /** @returns why the connection must be closed; null to accept the citizen */
  onHello(connection: CitizenConnection, hello: Extract<CitizenRequest, { type: 'hello' }>): CloseReason | null
  onRequest(connection: CitizenConnection, request: Exclude<CitizenRequest, { type: 'hello' }>): void
  onEnded(connection: CitizenConnection): void
  /** Called for each error sent to the citizen. */
  onRefused(error: Extract<CitizenReply, { type: 'error' }>): void
  /** The connection was closed because of what the citizen sent. */
  onFault(remote: string, reason: CloseReason): void
  /** Called when a reply is queued. @param isFirst no other reply is queued on this connection */
  onReply(connection: CitizenConnection, isFirst: boolean, bytes: number): void
}

/**
 * One citizen's connection: first a handshake (hello), then requests. Replies from one iteration of the priest's loop
 * normally share a frame.
 */
export class CitizenConnection implements Requester, Watcher {
  readonly isPriest = false
  /** What the citizen's secret permits; null means everything. Replaced when its account gains rights. */
  rights: Rights | null
  readonly record: ClientRecord
  /** Whether this is a citizen of the priest's own HTTP API. */
  isOfHttp = false
  /** The decree of the backup that the citizen last asked to download. */
  downloads: number | null = null
  gone = false
  /** Number of unanswered requests. */
  openRequests = 0
  /** The id of the parliament that the citizen expects, from its handshake; null if it has not talked to one yet. */
  parliament: string | null = null
  /** The negotiated protocol version; 0 until the hello is accepted. */
  version = 0
  window?: number
  readonly lastServed = { id: 0, arrivedAt: 0 }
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

  /** Bytes in the socket's send buffer. */
  get bufferedBytes(): number {
    return this.connection.bufferedBytes
  }

  get isCongested(): boolean {
    return this.gone || this.unreadBytes > REPLIES_BYTES_MAX
  }

  served(id: number, arrivedAt: number): void {
    if (id <= this.lastServed.id) return
    this.lastServed.id = id
    this.lastServed.arrivedAt = arrivedAt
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

  /** Sends the queued replies. @returns by how much {@link bufferedBytes} has grown */
  flush(): number {
    if (this.replies.length === 0 || this.gone) return 0
    const before = this.bufferedBytes
    for (const replies of splitIntoFrames(this.replies)) this.connection.send(encodeReplies(replies))
    this.dropReplies()
    if (this.bufferedBytes > CITIZEN_REPLIES_BYTES_MAX) this.close(CLOSE.OVERLOADED, 'replies are not read')
    return this.bufferedBytes - before
  }

  /**
   * Terminates the connection immediately. A close frame would queue behind the unread replies and keep them in memory.
   */
  dropUnread(): void {
    this.dropReplies()
    this.close(CLOSE.OVERLOADED, 'replies are not read')
    this.connection.terminate()
  }

  /** Discards the replies that have not been flushed. */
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
    // This message is flow control: it lets all of the citizen's watches send `room` more bytes. Count it here, since
    // the handler ignores it while the priest is still opening its ledger.
    if (request.type === 'more' && request.id === ALL_WATCHES) this.window = (this.window ?? 0) + request.room
    // Watch messages get no single reply, so they do not count as open requests.
    if (request.type !== 'watch' && request.type !== 'more' && request.type !== 'unwatch') this.openRequests += 1
    this.handlers.onRequest(this, request)
  }
}
