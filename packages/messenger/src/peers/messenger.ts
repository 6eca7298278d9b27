import { type Identity, type Message, type Name, NOTHING_IN_TRANSIT, type Transit } from '@paxon/synod'
import { CLOSE, commonVersion, type PeerFrame, type PeerHello, versionsSpoken } from '@paxon/wire'
import type { Clock } from '../clocks.js'
import type { CloseReason, DialFailure, Door, Network } from '../network.js'
import type { Fault } from './faults.js'
import { IncomingPeers } from './incoming.js'
import { type MessengerLimits, messengerLimits } from './limits.js'
import { OutgoingPeer } from './outgoing.js'
import { type Dropped, FrameEncoder, type PeerSendQueue } from './send-queue.js'

/** Who dialled: `out`, this priest; `in`, the peer. */
export type Direction = 'out' | 'in'

export interface MessengerOptions {
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). */
  readonly random: () => number
  readonly me: Name
  /** What this priest tells of itself. Asked for each handshake. */
  readonly hello: () => PeerHello
  /**
   * Why the priest refuses the hello of a peer; null to accept it. `heard` is the peer of the same name that is
   * connected already. If its birth is another one, two processes use one name, and accepting the new one closes the
   * other's connection.
   */
  readonly refusalOf: (hello: PeerHello, heard: Identity | null) => CloseReason | null
  /** A hello was accepted: from now on this priest can send to the peer (`out`), or receives from it (`in`). */
  readonly onConnected: (hello: PeerHello, direction: Direction) => void
  /**
   * Nothing can be sent to a peer any more, or it was found that nothing can be. `refused`: nothing listens at its
   * address, so its process is gone. Not called for connections that the priest itself has closed.
   */
  readonly onLost: (name: Name, refused: boolean) => void
  /**
   * The frames of a peer, in the order in which it sent them. A BadFrame thrown for what the frame carries closes the
   * connection.
   */
  readonly onFrame: (from: Identity, frame: PeerFrame) => void
  readonly onFault: (fault: Fault) => void
  readonly limits?: Partial<MessengerLimits>
}

const ABSENT: CloseReason = { code: CLOSE.ABSENT, reason: 'this priest is absent' }
const LEAVING: CloseReason = { code: CLOSE.GOING, reason: 'this priest is leaving' }
const MOVED: CloseReason = { code: CLOSE.GOING, reason: 'the address of this peer has changed' }
const RECONNECTING: CloseReason = { code: CLOSE.GOING, reason: 'this priest reconnects to send a new hello' }

/**
 * Connects one priest to its peers. Like the messengers of the paper (section 3.1) it may lose and delay messages,
 * but never alters them. Every priest dials every other: it sends over the connections that it has dialled, and
 * receives over those that its peers have dialled. Of the handlers only `onFault` may be called while the priest is
 * calling one of the methods.
 */
export class Messenger {
  private readonly options: MessengerOptions
  private readonly limits: MessengerLimits
  private readonly incoming: IncomingPeers
  private readonly counts: Dropped = { unconnected: 0, overloaded: 0, tooLarge: 0 }
  private addresses: ReadonlyMap<Name, string> = new Map()
  /** One for each address, while this priest is present. */
  private readonly outgoing = new Map<Name, OutgoingPeer>()
  private state: 'present' | 'absent' | 'closed' = 'present'

  /** @throws RangeError for limits that contradict each other */
  constructor(options: MessengerOptions) {
    this.options = options
    this.limits = messengerLimits(options.limits ?? {})
    const { clock, me, hello, onFrame, onFault } = options
    this.incoming = new IncomingPeers({
      clock,
      limits: this.limits,
      me,
      hello,
      refusalOf: (theirs) => this.refusalOf(theirs),
      onMet: (theirs) => this.metIncoming(theirs),
      onFrame,
      onFault,
    })
  }

  /** To be given to {@link Network.listen} as the door `peer`. */
  get door(): Door {
    return this.incoming
  }

  /** How many messages were not sent since the start. */
  get dropped(): Readonly<Dropped> {
    return this.counts
  }

  /**
   * Where the peers are, `ws://host:port`. Dials peers that are new or have another address, and closes the
   * connections to those that are missing. An entry for this priest itself is ignored.
   */
  setAddresses(addresses: ReadonlyMap<Name, string>): void {
    this.addresses = new Map(addresses)
    for (const [name, peer] of this.outgoing) {
      if (addresses.get(name) !== peer.url) this.closeOutgoing(name, peer, MOVED)
    }
    this.dialMissing()
  }

  /**
   * Adds a message to the next flush. If the peer is not connected, the message is dropped and counted.
   * @param sentAt the time by which the sender will ask whether it is still on its way; default now
   */
  send(to: Name, message: Message, sentAt?: number): void {
    const queue = this.queue(to)
    if (queue !== null) queue.add(message, sentAt)
    else this.counts.unconnected++
  }

  /**
   * Adds bytes to the next flush that are forwarded as they are, such as citizens' requests for the president. They
   * must not be empty. Dropped as in {@link send}.
   */
  forward(to: Name, bytes: Uint8Array): void {
    const queue = this.queue(to)
    if (queue !== null) queue.addForwarded(bytes)
    else this.counts.unconnected++
  }

  /**
   * Sends what was added since the last flush: usually one frame for each peer. To be called at the end of each turn.
   */
  flush(): void {
    const encoder = new FrameEncoder()
    for (const peer of this.outgoing.values()) peer.queue?.flush(encoder)
  }

  /** Whether something can be sent to the peer. */
  isConnected(name: Name): boolean {
    return this.queue(name) !== null
  }

  /** Why the last attempt to connect to the peer came to nothing; null if none has since it was connected. */
  whyUnconnected(name: Name): DialFailure | null {
    return this.outgoing.get(name)?.failure ?? null
  }

  /** Whether the peer has sent its hello over a connection that is open, whoever dialled. */
  hasGreeted(name: Name): boolean {
    return this.isConnected(name) || this.incoming.identityOf(name) !== null
  }

  /** The hellos of the peers that have dialled this priest and are connected. */
  get incomingHellos(): PeerHello[] {
    return this.incoming.hellos
  }

  /** The names under which two processes dial this priest. */
  get doubledNames(): Name[] {
    return this.incoming.doubledNames
  }

  connectedNames(): Name[] {
    return [...this.outgoing.keys()].filter((name) => this.isConnected(name))
  }

  /** How many bytes wait for the peer to take them, without those of the next flush. */
  bufferedBytes(name: Name): number {
    return this.queue(name)?.connection.bufferedBytes ?? 0
  }

  /** What is moving between this priest and the peer, including what was added to the next flush. */
  transitOf(name: Name): Transit {
    const { oldestSentAt, takenAt } = this.queue(name)?.delivery ?? NOTHING_IN_TRANSIT
    const { arrivedAt, frameBeganAt } = this.incoming.arrivalOf(name) ?? NOTHING_IN_TRANSIT
    return { oldestSentAt, takenAt, arrivedAt, frameBeganAt }
  }

  /** An absent priest has no connection to any peer, and accepts none. When it is present again, it dials at once. */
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

  /** Dials all peers again to send them a new hello, because this priest has been founded or readmitted. */
  reconnectAll(): void {
    this.closeAllOutgoing(RECONNECTING)
    this.dialMissing()
  }

  /**
   * From now on this priest speaks no version below this one. Closes the connections to peers that know only lower
   * ones.
   */
  endOlderThan(version: number): void {
    const reason = { code: CLOSE.VERSION, reason: `this parliament needs version ${version}: start a newer release` }
    this.incoming.closeOlderThan(version, reason)
    for (const [name, peer] of this.outgoing) {
      if (peer.version !== null && peer.version < version) this.closeOutgoing(name, peer, reason)
    }
    // They are dialled again, and refused until they run a newer program.
    this.dialMissing()
  }

  /** Closes for good. What was flushed before is still sent. */
  close(): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    this.closeAllOutgoing(LEAVING)
    this.incoming.shut(LEAVING)
  }

  private queue(name: Name): PeerSendQueue | null {
    return this.outgoing.get(name)?.queue ?? null
  }

  private refusalOf(hello: PeerHello): CloseReason | null {
    const { refusalOf: judge } = this.options
    return helloRefusal(hello, this.options.hello()) ?? judge(hello, this.incoming.identityOf(hello.name))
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

/** Why the hello of a peer is refused by the messenger itself, before the priest is asked; null when it is not. */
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
