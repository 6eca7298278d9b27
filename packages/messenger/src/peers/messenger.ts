import { type Identity, type Message, type Name, NOTHING_IN_TRANSIT, type Transit } from '@paxon/synod'
import {
  CLOSE,
  checkOptionsOf,
  commonVersion,
  type OptionNames,
  type PeerFrame,
  type PeerHello,
  versionsSpoken,
} from '@paxon/wire'
import type { Clock } from '../clocks.ts'
import type { CloseReason, DialFailure, Door, Network } from '../network.ts'
import type { Fault } from './faults.ts'
import { IncomingPeers } from './incoming.ts'
import { type MessengerLimits, messengerLimits } from './limits.ts'
import { OutgoingPeer } from './outgoing.ts'
import { type Dropped, FrameEncoder, type PeerSendQueue } from './send-queue.ts'

/** Who dialled: `out`, this priest; `in`, the peer. */
export type Direction = 'out' | 'in'

export interface MessengerOptions {
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). */
  readonly random: () => number
  readonly me: Name
  /** Returns this priest's handshake message. Called for each handshake. */
  readonly hello: () => PeerHello
  /**
   * Returns the reason to reject a peer's hello (handshake), or null to accept it. `heard` is the peer that is already
   * connected under the same name, if any. If the two differ in `birth` (storage id), they are two processes with one
   * name, and accepting the hello disconnects `heard`. After a rejection, `heard` stays only if it answers a ping.
   */
  readonly refusalOf: (hello: PeerHello, heard: Identity | null) => CloseReason | null
  /**
   * Returns the reason to reject a dialler's hello before anything else is checked, or null. The dialler gets this
   * reason although it speaks no common version, or has dialled another name.
   */
  readonly dismissalOf?: (hello: PeerHello) => CloseReason | null
  /** Called after a handshake: this priest can then send to the peer (`out`), or receive from it (`in`). */
  readonly onConnected: (hello: PeerHello, direction: Direction) => void
  /**
   * Called when the outgoing connection to a peer is lost, or a dial fails. Repeated failures of the same kind are
   * reported once, and a deliberate close is not reported. `refused` means that nothing listens at the address, so the
   * peer's process is gone.
   */
  readonly onLost: (name: Name, refused: boolean) => void
  /** Called when the process at a peer's address closes the connection in answer to this priest's hello. */
  readonly onRejected?: (name: Name, reason: CloseReason) => void
  /** Receives a peer's frames in the order sent. Throwing `BadFrame` for invalid content closes the connection. */
  readonly onFrame: (from: Identity, frame: PeerFrame) => void
  readonly onFault: (fault: Fault) => void
  /** Called with the time that a ping to the peer took. */
  readonly onRoundTrip?: (name: Name, ms: number) => void
  readonly limits?: Partial<MessengerLimits>
}

const OPTIONS: OptionNames<MessengerOptions> = {
  network: true,
  clock: true,
  random: true,
  me: true,
  hello: true,
  refusalOf: true,
  dismissalOf: true,
  onConnected: true,
  onLost: true,
  onRejected: true,
  onFrame: true,
  onFault: true,
  onRoundTrip: true,
  limits: true,
}

const ABSENT: CloseReason = { code: CLOSE.ABSENT, reason: 'this priest is absent' }
const LEAVING: CloseReason = { code: CLOSE.GOING, reason: 'this priest is leaving' }
const MOVED: CloseReason = { code: CLOSE.GOING, reason: 'the address of this peer has changed' }
const RECONNECTING: CloseReason = { code: CLOSE.GOING, reason: 'this priest reconnects to send a new hello' }

/**
 * The transport between one priest and its peers. Like the messengers of the paper (section 3.1) it may lose and delay
 * messages, but never alters them. Every priest dials every other: it sends over the connections that it dialled, and
 * receives over those that its peers dialled. `onFault` is the only handler that a method may call synchronously.
 */
export class Messenger {
  private readonly options: MessengerOptions
  private readonly limits: MessengerLimits
  private readonly incoming: IncomingPeers
  private readonly counts: Dropped = { unconnected: 0, overloaded: 0, tooLarge: 0 }
  private addresses: ReadonlyMap<Name, string> = new Map()
  /** One entry per peer in `addresses`; empty while this priest is absent or closed. */
  private readonly outgoing = new Map<Name, OutgoingPeer>()
  private state: 'present' | 'absent' | 'closed' = 'present'

  /** @throws RangeError for limits that contradict each other */
  constructor(options: MessengerOptions) {
    checkOptionsOf('a Messenger', options, OPTIONS)
    this.options = options
    this.limits = messengerLimits(options.limits ?? {})
    const { clock, me, hello, onFrame, onFault } = options
    this.incoming = new IncomingPeers({
      clock,
      limits: this.limits,
      me,
      hello,
      dismissalOf: (theirs) => options.dismissalOf?.(theirs) ?? null,
      refusalOf: (theirs) => this.refusalOf(theirs),
      onMet: (theirs) => this.metIncoming(theirs),
      onFrame,
      onFault,
    })
  }

  /** The endpoint for incoming peer connections, to pass to {@link Network.listen} as `doors.peer`. */
  get door(): Door {
    return this.incoming
  }

  /** How many messages have been dropped since the start, by reason. */
  get dropped(): Readonly<Dropped> {
    return this.counts
  }

  /**
   * Sets the peers' addresses (`ws://host:port`). Dials peers that are new or have moved, and closes the connections to
   * those left out. An entry for this priest itself is ignored.
   */
  setAddresses(addresses: ReadonlyMap<Name, string>): void {
    this.addresses = new Map(addresses)
    for (const [name, peer] of this.outgoing) {
      if (addresses.get(name) !== peer.url) this.closeOutgoing(name, peer, MOVED)
    }
    this.dialMissing()
  }

  /**
   * Queues a message for the next flush. If the peer is not connected, the message is dropped and counted.
   * @param sentAt the send time that `transitOf` reports for the message; default now
   */
  send(to: Name, message: Message, sentAt?: number): void {
    const queue = this.queue(to)
    if (queue !== null) queue.add(message, sentAt)
    else this.counts.unconnected++
  }

  /**
   * Queues opaque, non-empty bytes for the next flush, such as citizens' requests forwarded to the president. Dropped
   * as in {@link send}.
   */
  forward(to: Name, bytes: Uint8Array): void {
    const queue = this.queue(to)
    if (queue !== null) queue.addForwarded(bytes)
    else this.counts.unconnected++
  }

  /**
   * Sends everything queued since the last flush, usually as one frame per peer. Call it after each batch of events.
   */
  flush(): void {
    const encoder = new FrameEncoder()
    for (const peer of this.outgoing.values()) peer.queue?.flush(encoder)
  }

  /** @internal */
  addressOf(name: Name): string | undefined {
    return this.addresses.get(name)
  }

  /** Whether the outgoing connection to the peer is established. */
  isConnected(name: Name): boolean {
    return this.queue(name) !== null
  }

  /** Why the last attempt to connect to the peer failed; null if none has failed since it was last connected. */
  whyUnconnected(name: Name): DialFailure | null {
    return this.outgoing.get(name)?.failure ?? null
  }

  /** Whether a connection with the peer, in either direction, is open and has completed its handshake. */
  hasGreeted(name: Name): boolean {
    return this.isConnected(name) || this.incoming.identityOf(name) !== null
  }

  /** The hellos of the peers that have dialled this priest and are connected. */
  get incomingHellos(): PeerHello[] {
    return this.incoming.hellos
  }

  /** The priest names under which two different processes are dialling this priest. */
  get doubledNames(): Name[] {
    return this.incoming.doubledNames
  }

  connectedNames(): Name[] {
    return [...this.outgoing.keys()].filter((name) => this.isConnected(name))
  }

  /** How many bytes for the peer are in the send buffer, excluding those queued for the next flush. */
  bufferedBytes(name: Name): number {
    return this.queue(name)?.connection.bufferedBytes ?? 0
  }

  /** Describes the data in transit to and from the peer, including that queued for the next flush. */
  transitOf(name: Name): Transit {
    const { oldestSentAt, takenAt } = this.queue(name)?.delivery ?? NOTHING_IN_TRANSIT
    const { arrivedAt, frameBeganAt } = this.incoming.arrivalOf(name) ?? NOTHING_IN_TRANSIT
    return { oldestSentAt, takenAt, arrivedAt, frameBeganAt }
  }

  /**
   * With false, closes all peer connections and rejects new ones. With true, accepts them again and redials
   * immediately.
   */
  setPresent(present: boolean): void {
    if (this.state === 'closed' || present === (this.state === 'present')) return
    this.state = present ? 'present' : 'absent'
    if (present) {
      this.incoming.open()
      this.dialMissing()
    } else {
      this.closeAllOutgoing(ABSENT)
      this.incoming.shut(ABSENT)
    }
  }

  /**
   * Redials all peers, so that they get a fresh hello (handshake). Call it when the hello's content has changed, as
   * after the parliament's founding.
   */
  reconnectAll(): void {
    this.closeAllOutgoing(RECONNECTING)
    this.dialMissing()
  }

  /** Closes the connections to peers whose highest protocol version is below `version`, this priest's new minimum. */
  endOlderThan(version: number): void {
    const reason = { code: CLOSE.VERSION, reason: `this parliament needs version ${version}: start a newer release` }
    this.incoming.closeOlderThan(version, reason)
    for (const [name, peer] of this.outgoing) {
      if (peer.version !== null && peer.version < version) this.closeOutgoing(name, peer, reason)
    }
    // Keep dialling those peers. Their handshakes fail until they are upgraded.
    this.dialMissing()
  }

  /** Closes the messenger permanently. Messages already flushed are still sent. */
  close(): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    this.closeAllOutgoing(LEAVING)
    this.incoming.shut(LEAVING)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  private queue(name: Name): PeerSendQueue | null {
    return this.outgoing.get(name)?.queue ?? null
  }

  private refusalOf(hello: PeerHello): CloseReason | null {
    const { refusalOf: judge } = this.options
    const heard = this.incoming.identityOf(hello.name)
    const refusal = helloRefusal(hello, this.options.hello()) ?? judge(hello, heard)
    if (refusal !== null && heard !== null && heard.birth !== hello.birth) this.incoming.checkAlive(hello.name)
    return refusal
  }

  private metIncoming(hello: PeerHello): void {
    this.options.onConnected(hello, 'in')
    this.outgoing.get(hello.name)?.hasDialled(hello)
  }

  private dialMissing(): void {
    if (this.state !== 'present') return
    for (const [name, url] of this.addresses) {
      if (name !== this.options.me && !this.outgoing.has(name)) this.outgoing.set(name, this.dial(name, url))
    }
  }

  private dial(peer: Name, url: string): OutgoingPeer {
    const { network, clock, random: chance, hello, onConnected: onMet, onLost, onFault } = this.options
    return new OutgoingPeer({
      network,
      clock,
      chance,
      limits: this.limits,
      peer,
      url,
      dropped: this.counts,
      hello,
      refusalOf: (theirs) => this.refusalOf(theirs),
      onMet: (theirs) => onMet(theirs, 'out'),
      onLost: (refused) => onLost(peer, refused),
      onRejected: (reason) => this.options.onRejected?.(peer, reason),
      onRoundTrip: (ms) => this.options.onRoundTrip?.(peer, ms),
      onFault,
    })
  }

  private closeAllOutgoing(reason: CloseReason): void {
    for (const [name, peer] of this.outgoing) this.closeOutgoing(name, peer, reason)
  }

  private closeOutgoing(name: Name, peer: OutgoingPeer, reason: CloseReason): void {
    this.outgoing.delete(name)
    peer.close(reason)
  }
}

/** Returns the reason to reject a hello with no common version or with this priest's own name; otherwise null. */
function helloRefusal(hello: PeerHello, ours: PeerHello): CloseReason | null {
  const { name: me } = ours
  if (commonVersion(versionsSpoken(hello), versionsSpoken(ours)) === null) {
    const [older, newer] = versionsSpoken(hello)[1] < ours.versions[0] ? [hello, ours] : [ours, hello]
    const what = `${older.name} speaks versions up to ${versionsSpoken(older)[1]}, and ${newer.name} needs ${newer.versions[0]}`
    return { code: CLOSE.VERSION, reason: `${what}: start ${older.name} with a newer release` }
  }
  if (hello.name === me) return { code: CLOSE.WRONG_PARLIAMENT, reason: `${me} is the name of this priest` }
  return null
}
