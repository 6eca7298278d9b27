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

/** A priest that owes a message is absent after this many election times. */
const SILENT_ELECTIONS = 2

/** Why a seat is empty. */
export interface Absence {
  readonly name: Name
  /**
   * `gone`: nothing listens at its address. `unreachable`: no connection can be made. `silent`: it is connected and
   * does not answer. `rejected`: one side does not accept the other. `no vote`: its ledger does not have the seat.
   */
  readonly why: 'gone' | 'unreachable' | 'silent' | 'another secret' | 'rejected' | 'no vote'
  /** What the network or the peer said to the last attempt to connect. */
  readonly detail?: string
}

/** The seats of the roll in force, as one priest sees them. */
export interface RollCall {
  readonly seats: number
  /** How many seats a majority needs. */
  readonly majority: number
  /** How many seats are taken, this priest's own included. */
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
  /** It has sent heartbeats and not resigned since, so it always owes the next one. */
  presides: boolean
  /** For how long it has owed a message, without the time in which this process stood still; null while it owes none. */
  owedMs: number | null
}

/**
 * Knows who is in the chamber, from the connections and from the messages that the protocol sends anyway. The protocol
 * does not ask it. Followers send each other nothing while a president works, so a follower that is frozen is missed
 * by the president first.
 */
export class Attendance {
  private readonly options: AttendanceOptions
  private readonly silentMs: number
  private readonly peers = new Map<Name, Peer>()
  private tickedAt: number
  /** False while a frame would change nothing, whoever it is from. Most frames come then. */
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
    return { seats, majority: Math.floor(seats / 2) + 1, present: seats - absent.length, absent }
  }

  /** How many other priests are connected whose names are on no roll. */
  get learnerCount(): number {
    const { core, messenger } = this.options
    return core.learners.filter((name) => messenger.isConnected(name)).length
  }

  /** A frame has arrived. It may have no message of the protocol. */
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

  /** @param presides left out where that has not changed */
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
    // Priests without a seat come and go under any name.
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
