import type { DialFailure, Messenger } from '@paxon/messenger'
import {
  type Birth,
  type Effects,
  type Event,
  type Identity,
  isOnItsWay,
  type LegislatorCore,
  type Name,
  type Seat,
  TIMING,
} from '@paxon/synod'
import { majorityOf } from '@paxon/wire'

/** A peer counts as absent once a message from it has been awaited for this many election timeouts. */
const SILENT_ELECTIONS = 2

/** Why a member of the roll counts as absent. */
export interface Absence {
  readonly name: Name
  /**
   * - `gone`: nothing listens at its address.
   * - `unreachable`: no connection can be made.
   * - `silent`: it is connected and does not answer.
   * - `rejected`: one side does not accept the other.
   * - `no vote`: its ledger may not vote, for example because it replaces a lost one.
   */
  readonly why: 'gone' | 'unreachable' | 'silent' | 'another secret' | 'rejected' | 'no vote'
  /** The error of the last attempt to connect. */
  readonly detail?: string
}

/** Which members of the current roll are present, as one priest sees it. */
export interface RollCall {
  readonly seats: number
  /** How many seats a majority needs. */
  readonly majority: number
  /** How many members are present, including this priest. */
  readonly present: number
  readonly absent: readonly Absence[]
}

interface AttendanceOptions {
  readonly core: Pick<LegislatorCore, 'roll' | 'me' | 'learnerReason' | 'learners'>
  readonly messenger: Pick<Messenger, 'isConnected' | 'whyUnconnected' | 'transitOf'>
  readonly electionMs?: number | undefined
}

interface Peer {
  birth: Birth
  /** Whether the peer acts as president: it has sent heartbeats, and has not resigned since. */
  presides: boolean
  /** How long a message from the peer has been awaited, excluding pauses of this process; null if none is expected. */
  owedMs: number | null
}

/**
 * Tracks which priests are present, by watching connections and protocol messages. The protocol does not depend on the
 * result. Followers talk only to the president, so the president is the first to notice a frozen follower.
 */
export class Attendance {
  private readonly options: AttendanceOptions
  private readonly silentMs: number
  private readonly peers = new Map<Name, Peer>()
  private tickedAt: number
  /** Whether this priest is waiting to hear from any peer. While false, `heard` can skip its work. */
  private isWaiting = false

  constructor(options: AttendanceOptions, now: number) {
    this.options = options
    this.silentMs = SILENT_ELECTIONS * (options.electionMs ?? TIMING.electionMs)
    this.tickedAt = now
  }

  get rollCall(): RollCall {
    const { roll } = this.options.core
    const absent: Absence[] = []
    for (const seat of roll) {
      const absence = this.absenceOf(seat)
      if (absence !== null) absent.push(absence)
    }
    const seats = roll.length
    return { seats, majority: majorityOf(seats), present: seats - absent.length, absent }
  }

  /** The number of connected learners, whose names are on no roll. */
  get learnerCount(): number {
    const { core, messenger } = this.options
    return core.learners.filter((name) => messenger.isConnected(name)).length
  }

  /** Records that a frame has arrived, even one without a protocol message. */
  heard(from: Identity): void {
    if (this.isWaiting) this.settle(from.name)
  }

  stepped(effects: Effects, event: Event, now: number): void {
    if (event.type === 'PeerMet') this.met(event.peer)
    else if (event.type === 'Tick') this.tick(now, event.lateMs)
    else if (event.type === 'Received' && (event.message.type === 'Beat' || event.message.type === 'Failed'))
      this.settle(event.from.name, event.message.type === 'Beat')
    for (const { to, message } of effects.now) {
      if (message.type !== 'Beat' && message.type !== 'Ask') continue
      const peer = this.peers.get(to)
      if (peer !== undefined) peer.owedMs ??= 0
      this.isWaiting = true
    }
  }

  /** Records that the peer was heard from. @param presides omitted if unchanged */
  private settle(name: Name, presides?: boolean): void {
    const peer = this.peers.get(name)
    if (peer === undefined) return
    peer.presides = presides ?? peer.presides
    peer.owedMs = owedOnceHeard(peer)
    this.isWaiting = false
    for (const each of this.peers.values()) this.isWaiting ||= each.owedMs !== owedOnceHeard(each)
  }

  private met({ name, birth }: Identity): void {
    const { core, messenger } = this.options
    // Forget disconnected learners. They may use any name, so `peers` would grow without bound.
    for (const other of this.peers.keys())
      if (!messenger.isConnected(other) && !core.roll.some((seat) => seat.name === other)) this.peers.delete(other)
    this.peers.set(name, { birth, presides: false, owedMs: null })
  }

  private tick(now: number, lateMs: number): void {
    const ms = now - this.tickedAt - lateMs
    this.tickedAt = now
    for (const [name, peer] of this.peers) {
      if (peer.owedMs === null) continue
      const transit = this.options.messenger.transitOf(name)
      const movedAt = isOnItsWay(transit, now - this.silentMs / 2) ? transit.takenAt : Number.NEGATIVE_INFINITY
      peer.owedMs = Math.min(peer.owedMs + ms, now - Math.max(movedAt, transit.arrivedAt))
      this.isWaiting = true
    }
  }

  private absenceOf({ name, birth }: Seat): Absence | null {
    const { core, messenger } = this.options
    if (name === core.me.name)
      return birth === core.me.birth && core.learnerReason === null ? null : { name, why: 'no vote' }
    const peer = this.peers.get(name)
    if (peer === undefined || !messenger.isConnected(name)) {
      const failure = messenger.whyUnconnected(name)
      return failure === null ? { name, why: 'unreachable' } : { name, why: WHY[failure.kind], detail: failure.message }
    }
    if ((peer.owedMs ?? 0) >= this.silentMs) return { name, why: 'silent' }
    return peer.birth === birth ? null : { name, why: 'no vote' }
  }
}

const owedOnceHeard = ({ presides }: Peer): number | null => (presides ? 0 : null)

const WHY: Readonly<Record<DialFailure['kind'], Absence['why']>> = {
  refused: 'gone',
  unreachable: 'unreachable',
  unproved: 'another secret',
  rejected: 'rejected',
  full: 'rejected',
  tls: 'unreachable',
}
