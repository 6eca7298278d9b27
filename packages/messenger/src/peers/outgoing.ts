import type { Name } from '@paxon/synod'
import {
  BadFrame,
  CLOSE,
  decodeHello,
  encodeHello,
  HELLO_BYTES_MAX,
  type PeerHello,
  tryDecode,
  versionsSpoken,
} from '@paxon/wire'
import type { Clock } from '../clocks.js'
import type { CloseReason, Connection, DialFailure, Network } from '../network.js'
import { Redialer } from '../reconnect-backoff.js'
import { RECEIPTS_VERSION } from './delivery.js'
import { type Fault, isFault } from './faults.js'
import type { MessengerLimits } from './limits.js'
import { type Dropped, PeerSendQueue } from './send-queue.js'

export interface OutgoingPeerOptions {
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). */
  readonly chance: () => number
  readonly limits: MessengerLimits
  readonly peer: Name
  readonly url: string
  readonly dropped: Dropped
  readonly hello: () => PeerHello
  /** Why a hello is not accepted; null when it is. */
  readonly refusalOf: (hello: PeerHello) => CloseReason | null
  readonly onMet: (hello: PeerHello) => void
  /** @param refused nothing listens at the peer's address, so its process is gone */
  readonly onLost: (refused: boolean) => void
  readonly onFault: (fault: Fault) => void
}

type State =
  /** There is no connection: the redialer is at work, or this peer is closed. */
  | { readonly kind: 'disconnected' }
  | { readonly kind: 'greeting'; readonly connection: Connection; readonly cancelLate: () => void }
  | {
      readonly kind: 'connected'
      readonly connection: Connection
      readonly queue: PeerSendQueue
      readonly hello: PeerHello
      readonly sinceMs: number
    }
  /** This side has ended the connection, and its `onClose` has not been called yet. */
  | { readonly kind: 'ending'; readonly connection: Connection; readonly lastedMs: number }

/** The faults that mean more than a bad connection. */
const FAILURES = new Map<number, DialFailure['kind']>([
  [CLOSE.UNPROVED, 'unproved'],
  [CLOSE.VERSION, 'rejected'],
  [CLOSE.WRONG_PARLIAMENT, 'rejected'],
])

/** The connection that this priest dials to one peer, again and again. All that it sends to the peer goes this way. */
export class OutgoingPeer {
  private readonly options: OutgoingPeerOptions
  private readonly redialer: Redialer
  private state: State = { kind: 'disconnected' }
  /** What the priest was told last of this peer; null for nothing, or when the peer has dialled this priest since. */
  private told: 'met' | 'lost' | 'refused' | null = null
  /**
   * The priest was told that the secrets differ. The peer is still dialled, but the priest is not told of each attempt.
   */
  private isUnprovedKnown = false
  /** Why the last attempt to connect came to nothing; null if it succeeded. */
  failure: DialFailure | null = null

  /** Dials at once. */
  constructor(options: OutgoingPeerOptions) {
    const { network, clock, chance, limits } = options
    this.options = options
    this.redialer = new Redialer({
      network,
      clock,
      chance,
      // The peer sends nothing but its hello and receipts over this connection.
      dial: { door: 'peer', timeoutMs: limits.dialMs, maxFrameBytes: HELLO_BYTES_MAX },
      pauseFirstMs: limits.pauseFirstMs,
      pauseMaxMs: limits.pauseMaxMs,
      urls: [options.url],
      onConnection: (connection) => this.greet(connection),
      onFailure: (failure) => this.dialFailed(failure),
    })
    this.redialer.redial()
  }

  get url(): string {
    return this.options.url
  }

  /** Null while the peer is not connected. */
  get queue(): PeerSendQueue | null {
    return this.state.kind === 'connected' ? this.state.queue : null
  }

  /** The highest version that the peer speaks; null while it is not connected. */
  get version(): number | null {
    return this.state.kind === 'connected' ? versionsSpoken(this.state.hello)[1] : null
  }

  /**
   * The peer has dialled this priest, so it is there. Dials at once if there is no connection to it, or if the
   * connection leads to an earlier process of the peer.
   */
  hasDialled(hello: PeerHello): void {
    const { state } = this
    if (state.kind === 'connected') {
      const { birth, start } = state.hello
      if (birth === hello.birth && start >= hello.start) return
      this.beginEnd(state.connection)
      state.connection.terminate()
    } else this.told = null
    this.redialer.hurry()
  }

  /** Closes for good. The priest is not told, since it asked for this. */
  close(reason: CloseReason): void {
    const { state } = this
    this.redialer.stop()
    this.disconnect()
    if (state.kind === 'disconnected') return
    state.connection.onClose = () => {}
    state.connection.close(reason.code, reason.reason)
  }

  private greet(connection: Connection): void {
    const { clock, limits, hello, peer } = this.options
    const late = { code: CLOSE.LATE, reason: `no hello in ${limits.handshakeMs} ms` }
    const cancelLate = clock.after(limits.handshakeMs, () => this.refuse(connection, late))
    this.state = { kind: 'greeting', connection, cancelLate }
    connection.onFrame = (frame) => this.receiveHello(connection, frame)
    connection.onClose = (reason) => this.ended(connection, reason)
    connection.send(encodeHello({ ...hello(), to: peer }))
  }

  private receiveHello(connection: Connection, frame: Uint8Array): void {
    const hello = tryDecode(decodeHello, frame)
    if (hello instanceof BadFrame) return this.refuse(connection, { code: CLOSE.BAD_FRAME, reason: hello.message })
    if (hello.name !== this.options.peer) return this.foundAnother(connection, hello.name)
    const refusal = this.options.refusalOf(hello)
    if (refusal !== null) return this.refuse(connection, refusal)
    this.disconnect()
    const { clock, limits, dropped, onMet } = this.options
    const queue = new PeerSendQueue(connection, {
      clock,
      limits,
      sendsReceipts: versionsSpoken(hello)[1] >= RECEIPTS_VERSION,
      dropped,
      onTooLarge: (reason) => this.fault(connection.remote, 'us', reason),
      onOverloaded: (reason) => this.terminate(connection, reason),
    })
    this.state = { kind: 'connected', connection, queue, hello, sinceMs: clock.now() }
    connection.onFrame = ({ length }) => {
      if (length === 0) return queue.delivery.onReceipt()
      this.refuse(connection, {
        code: CLOSE.BAD_FRAME,
        reason: 'over this connection only the dialler may send messages',
      })
    }
    this.told = 'met'
    this.isUnprovedKnown = false
    this.failure = null
    onMet(hello)
  }

  /** The address is wrong or outdated, which says nothing against the peer itself. */
  private foundAnother(connection: Connection, name: Name): void {
    const reason = `${name} answers at the address of ${this.options.peer}`
    this.refuse(connection, { code: CLOSE.WRONG_PARLIAMENT, reason })
    this.failure = { kind: 'unreachable', message: `${this.url}: ${reason}` }
  }

  private dialFailed({ kind, message }: DialFailure): void {
    if (kind === 'unproved') this.fault(this.url, 'them', { code: CLOSE.UNPROVED, reason: message })
    this.failure = { kind, message }
    this.lost(kind === 'refused')
  }

  private refuse(connection: Connection, reason: CloseReason): void {
    this.beginEnd(connection)
    connection.close(reason.code, reason.reason)
    this.fault(connection.remote, 'us', reason)
  }

  private terminate(connection: Connection, reason: CloseReason): void {
    this.beginEnd(connection)
    connection.terminate()
    this.fault(connection.remote, 'us', reason)
  }

  private beginEnd(connection: Connection): void {
    this.state = { kind: 'ending', connection, lastedMs: this.disconnect() }
  }

  private ended(connection: Connection, reason: CloseReason): void {
    const byThem = this.state.kind !== 'ending'
    this.redialer.redial(this.disconnect())
    if (byThem && isFault(reason)) this.fault(connection.remote, 'them', reason)
    this.lost(false)
  }

  /** Lets go of the connection and its timers. Returns for how many ms it was usable. */
  private disconnect(): number {
    const { state } = this
    this.state = { kind: 'disconnected' }
    switch (state.kind) {
      case 'disconnected':
        return 0
      case 'greeting':
        state.cancelLate()
        return 0
      case 'connected':
        state.queue.stop()
        return this.options.clock.now() - state.sinceMs
      case 'ending':
        return state.lastedMs
    }
  }

  /** Tells the priest, unless it knows. */
  private lost(refused: boolean): void {
    const news = refused ? 'refused' : 'lost'
    if (this.told === news) return
    this.told = news
    this.options.onLost(refused)
  }

  private fault(remote: string, by: Fault['by'], reason: CloseReason): void {
    if (this.queue === null) this.failure = { kind: FAILURES.get(reason.code) ?? 'unreachable', message: reason.reason }
    if (reason.code === CLOSE.UNPROVED) {
      if (this.isUnprovedKnown) return
      this.isUnprovedKnown = true
    }
    this.options.onFault({ peer: this.options.peer, remote, by, ...reason })
  }
}
