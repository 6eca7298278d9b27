import { want } from '../../../../testing/synod/roll-law.ts'
import {
  type Ballot,
  type Birth,
  birthOf,
  drawThresholds,
  type Effects,
  type Event,
  heldToOf,
  holdsDecree,
  ISLAND_NAMES,
  type Name,
  type Seat,
  stepChecks,
} from '../../src/index.ts'
import { Watcher } from '../support/watcher.ts'
import { Guarantees, type Moment } from './guarantees.ts'
import { type Letter, Priest, type Surroundings } from './priest.ts'
import { type Act, type LetterType, type Setup, speaksAsVoter } from './schedule.ts'

/** The messages from one priest to another, or to itself. */
export interface Link {
  /** Those on their way, the oldest first. */
  readonly letters: Letter[]
  /** Those that have arrived or were lost. The network may still deliver a copy of them. */
  readonly past: Letter[]
}

/** A priest that handles more messages of its own in a row is taken to be in an endless loop. */
const OWN_LETTERS_MAX = 1_000

/** The thresholds of production. Those of a world stay in force until the next world is made. */
const USUAL_THRESHOLDS = new Map<string, number>()

/** Priests and the links between them. Nothing happens here except through an act. An act throws if a check fails. */
export class World implements Surroundings {
  readonly setup: Setup
  readonly tell: Surroundings['tell']
  readonly founding: readonly Seat[]
  readonly watcher: Watcher
  readonly guarantees: Guarantees
  readonly priests: readonly Priest[]
  /** Called before each step of a core. The function that it returns is called with the step's effects. */
  onStep: ((priest: Priest, event: Event) => (effects: Effects) => void) | null = null
  /** The priest that has last reached a turning point (see `isTurningPoint`). The adversary resets it. */
  stirred: Priest | null = null
  /** Whether the faults have ended. */
  isCalm = false
  /** The notable things that have happened, to show that the search gets there. */
  readonly cases = new Set<string>()
  private readonly links: readonly Link[]
  private letters = 0
  /** The ledgers that were replaced by old copies. Peers expose each at its next start, so none may vote again. */
  private readonly oldCopies = new Set<Birth>()

  constructor(setup: Setup, tell: Surroundings['tell'] = null) {
    this.setup = setup
    this.tell = tell
    stepChecks.areOn = setup.hasStepChecks
    drawThresholds((name, value) => {
      const usual = USUAL_THRESHOLDS.getOrInsert(name, value)
      return setup.thresholds[name] ?? usual
    })
    const seats = SEATS.slice(0, setup.founders + setup.spares)
    this.founding = seats.slice(0, setup.founders)
    this.watcher = new Watcher(this.founding, setup.alpha)
    this.guarantees = new Guarantees(this.watcher)
    this.links = Array.from({ length: seats.length ** 2 }, () => ({ letters: [], past: [] }))
    this.priests = seats.map(({ name, birth }, index) => new Priest(this, index, name, birth))
    for (const priest of this.priests) for (const peer of this.priests) if (peer !== priest) this.greet(priest, peer)
  }

  priest(index: number): Priest {
    const priest = this.priests[index]
    if (priest === undefined) throw new Error(`there is no priest ${index}`)
    return priest
  }

  link(from: Priest, to: Priest): Link {
    const link = this.links[from.index * this.priests.length + to.index]
    if (link === undefined) throw new Error(`there is no link from ${from.name} to ${to.name}`)
    return link
  }

  get moment(): Moment {
    return this.guarantees.momentOf(
      this.priests.map(({ core }) => core),
      this.letters,
    )
  }

  // For the priests.

  send(from: Priest, to: Name, message: Letter['message']): void {
    const { me } = from.core
    if (this.oldCopies.has(me.birth) && speaksAsVoter(message.type))
      throw new Error(`OLD COPY: ${me.name} sends ${message.type}, although its ledger may have forgotten a promise`)
    if (message.type !== 'Read' && message.type !== 'Snapshot') this.watcher.said(me, message)
    const isMute = this.setup.hasMuteNewcomers && !this.isCalm
    if (message.type === 'Ask' && isMute && from.core.learnerReason !== null && !from.core.isRemoved) return
    this.link(from, this.priest(ISLAND_NAMES.indexOf(to))).letters.push({ from: me, serial: ++this.letters, message })
  }

  step(priest: Priest, event: Event): Effects {
    const afterStep = this.onStep?.(priest, event)
    const effects = priest.core.step(event, priest.now)
    afterStep?.(effects)
    for (const notice of effects.notices) this.cases.add(notice.event)
    if (priest.roundsOfReads > 1) this.cases.add('two rounds of reads at once')
    if (event.type === 'Applied' && event.plan?.isSettled === false) this.cases.add('changes the roll')
    if (event.type === 'Applied' && !this.setup.hasLedgerFaults) this.checkOldRollIsUnneeded()
    if (isTurningPoint(priest, event, effects)) this.stirred = priest
    return effects
  }

  /**
   * Once a change of the roll is settled, an operator may destroy the removed priests. So after a restart, a majority
   * of the new roll must still know all the decrees of the old one. A damaged or lost ledger may undo that.
   */
  private checkOldRollIsUnneeded(): void {
    const { rolls, plan } = this.watcher.latestLaw
    const roll = rolls.at(-1)
    if (roll === undefined || roll.from === 1 || !plan.isSettled) return
    const holders = this.priests.filter(
      ({ name, ledger }) => roll.seats.some((seat) => seat.name === name) && heldToOf(ledger.state) >= roll.from - 1,
    )
    if (2 * holders.length <= roll.seats.length)
      throw new Error(`EARLY SETTLE: no majority of the new roll durably holds the decrees up to ${roll.from - 1}`)
  }

  // Acts, which `schedule.ts` describes.

  act(act: Act): void {
    const [priest, peer] = [this.priest(act.priest), this.priest(act.peer)]
    const { kind, how } = act
    if (kind === 'lose') this.lose(peer, priest, how)
    else if (kind === 'start') this.start(priest, how === 1 ? this.setup.firstLevel : this.setup.latestLevel)
    else if (kind === 'wipe') this.wipe(priest)
    else if (kind === 'damage' || kind === 'decay') this.damage(priest, how, kind === 'damage')
    else if (kind === 'put back') this.putBack(priest, how)
    else {
      if (kind !== 'deliver' || !this.isInSameIteration(peer, priest, act.type)) this.hearItself(priest)
      if (priest.isRunning) this.actWhileRunning(act, priest, peer)
    }
    if (!this.setup.hasLongIterations) this.hearItself(priest)
  }

  private actWhileRunning({ kind, how, type }: Act, priest: Priest, peer: Priest): void {
    const { tell } = this
    switch (kind) {
      case 'deliver':
        return this.deliver(peer, priest, type, how)
      case 'repeat':
        return this.repeat(peer, priest, type, how)
      case 'reconnect':
        return this.reconnect(priest, peer)
      case 'sync':
        return priest.endSync()
      case 'apply':
        return how === 0 ? priest.apply() : priest.apply(how)
      case 'tick':
        tell?.(`${how} ms go by for ${priest.name}`)
        return priest.tick(how, 0)
      case 'pause':
        tell?.(`${priest.name} is paused for ${how} ms`)
        return priest.tick(how, how)
      case 'petition':
        return how === 0 ? priest.petition(1, SAME_BYTES) : priest.petition(how)
      case 'inquire':
        return priest.inquire(this.moment, how === 1)
      case 'forward':
        return this.forward(priest)
      case 'watch':
        tell?.(`citizens ${how === 0 ? 'stop watching' : 'watch'} at ${priest.name}`)
        return priest.step({ type: 'Watched', isWatched: how !== 0 })
      case 'hand over':
        tell?.(`${priest.name} is asked to hand over to ${peer.name}`)
        return priest.step({ type: 'Preside', name: peer.name })
      case 'want': {
        const names = this.priests.filter(({ index }) => (how >> index) & 1).map(({ name }) => name)
        return names.length > 0 ? priest.petition(1, want(priest.law.plan.changedAt, names)) : undefined
      }
      case 'leave':
        tell?.(`${priest.name} is told to leave`)
        return priest.step({ type: 'Leave', all: false })
      case 'stand':
        return this.stand(priest, peer)
      case 'crash':
        return priest.stop([0, priest.syncing?.records, priest.ledger.unsynced.length][how])
      case 'ail':
        tell?.(`${priest.name} ${['recovers', 'has a law that does not answer', 'has a full disk'][how]}`)
        priest.step({ type: 'Law', answers: how !== 1 })
        return priest.step({ type: 'Disk', full: how === 2 })
      case 'cut':
        tell?.(`${priest.name} saves a snapshot after decree ${priest.law.decrees.length}, and cuts its ledger`)
        return priest.ledger.takeSnapshot(priest.law.decrees)
      default:
    }
  }

  private deliver(from: Priest, to: Priest, type: LetterType | undefined, overtaken: number): void {
    const { letters, past } = this.link(from, to)
    let left = overtaken
    const letter = letters.find((one) => isOfType(one, type) && left-- === 0)
    if (letter === undefined) return
    letters.splice(letters.indexOf(letter), 1)
    past.push(letter)
    this.arrive(letter, to)
  }

  private repeat(from: Priest, to: Priest, type: LetterType | undefined, back: number): void {
    let left = back
    const letter = this.link(from, to).past.findLast((one) => isOfType(one, type) && left-- === 0)
    if (letter === undefined || from === to) return
    this.tell?.('an old message turns up:')
    this.arrive(letter, to)
  }

  private arrive(letter: Letter, to: Priest): void {
    to.receive(letter)
    // A priest stops when it receives a snapshot, and then starts again at once.
    if (letter.message.type !== 'Snapshot' || to.isRunning) return
    this.cases.add('skips ahead')
    this.start(to, to.latestLevel)
  }

  private lose(from: Priest, to: Priest, count: number): void {
    if (from === to) return
    const { letters, past } = this.link(from, to)
    const lost = letters.splice(0, count === 0 ? letters.length : count)
    past.push(...lost)
    if (lost.length > 0) this.tell?.(`the link from ${from.name} to ${to.name} loses messages: ${lost.length}`)
  }

  /** Whether the next message from `peer` was sent before the priest's oldest message to itself. */
  private isInSameIteration(peer: Priest, priest: Priest, type: LetterType | undefined): boolean {
    const [own] = this.link(priest, priest).letters
    const { letters } = this.link(peer, priest)
    return own !== undefined && letters.some((letter) => isOfType(letter, type) && letter.serial < own.serial)
  }

  private hearItself(priest: Priest): void {
    const { letters } = this.link(priest, priest)
    for (let count = 0; priest.isRunning && letters.length > 0; count++) {
      if (count > OWN_LETTERS_MAX) throw new Error(`ENDLESS: ${priest.name} does not stop sending messages to itself`)
      this.deliver(priest, priest, undefined, 0)
    }
  }

  private forward(priest: Priest): void {
    const { vouchedBallot: ballot, me } = priest.core
    if (ballot === null) return
    this.tell?.(`${priest.name} forwards a read to ${ballot.by.name}`)
    this.send(priest, ballot.by.name, { type: 'Read', vouch: { by: me, ballot }, asked: this.moment })
  }

  /**
   * Safety must not depend on when a ballot begins. A president begins one on `GoAbove`. A follower begins one on a
   * Handover for the ballot that it awaits, which the core does not show, so each possible ballot is tried.
   */
  private stand(priest: Priest, peer: Priest): void {
    const { core } = priest
    if (priest.role === 'candidate' || !core.roll.some(({ birth }) => birth === core.me.birth)) return
    this.tell?.(`${priest.name} is made to stand`)
    const above = peer.core.nextBal ?? core.lastTried
    if (priest.role === 'president' && above !== null) return priest.step({ type: 'GoAbove', ballot: above })
    for (const awaited of new Set([core.presidingBallot, core.nextBal, null])) {
      const message = { type: 'Handover', ballot: awaited as Ballot, heldTo: 0 } as const
      if (priest.role === 'follower') priest.step({ type: 'Received', from: core.me, message })
    }
  }

  // Connections.

  private start(priest: Priest, latestLevel: number): void {
    const peers = this.priests.filter(({ isRunning }) => isRunning)
    // Only a peer can tell that a ledger is an old copy. Without one, the protocol promises nothing.
    if (priest.isRunning || (priest.ledger.isBehind && peers.length === 0)) return
    this.link(priest, priest).letters.length = 0
    priest.start(latestLevel)
    for (const peer of peers) {
      this.greet(priest, peer)
      this.greet(peer, priest)
    }
  }

  /** The handshake of `peer` arrives. Peers remember every batch that a ledger has synced. */
  private greet(priest: Priest, peer: Priest): void {
    priest.step({ type: 'PeerMet', peer: peer.core.me, ...priest.ledger.rememberedAs, level: peer.latestLevel })
  }

  private reconnect(priest: Priest, peer: Priest): void {
    if (peer === priest) return
    this.tell?.(`${priest.name} loses its connection to ${peer.name}`)
    priest.step({ type: 'PeerLost', name: peer.name, refused: !peer.isRunning })
    if (peer.isRunning) this.greet(priest, peer)
  }

  // Ledgers.

  private wipe(priest: Priest): void {
    priest.stop()
    this.tell?.(`the ledger of ${priest.name} is lost`)
    priest.ledger.wipe()
  }

  private damage(priest: Priest, back: number, stops: boolean): void {
    const { state, snapshot } = priest.ledger
    const number = state.writtenTo - back
    if (number <= snapshot.length || !holdsDecree(state, number)) return
    if (stops) priest.stop()
    this.tell?.(`the ledger of ${priest.name} loses decree ${number}`)
    const before = state.holes.find(({ to }) => to === number - 1)
    const behind = state.holes.find(({ from }) => from === number + 1)
    const others = state.holes.filter((hole) => hole !== before && hole !== behind)
    const hole = { from: before?.from ?? number, to: behind?.to ?? number }
    priest.ledger.lose(...[...others, hole].sort((a, b) => a.from - b.from))
  }

  private putBack(priest: Priest, back: number): void {
    const batch = priest.ledger.batch - 1 - back
    // With several old copies, no peer might be left to expose them.
    if (batch < 0 || this.priests.some(({ ledger }) => ledger.isBehind)) return
    priest.stop()
    this.tell?.(`the ledger of ${priest.name} is replaced by a copy from after batch ${batch}`)
    priest.ledger.putBack(batch)
    this.oldCopies.add(priest.ledger.birth)
  }
}

/**
 * Whether a ballot has begun, won, ended or been refused, a president has proposed a decree of its own, a law has
 * changed the roll, or the last decree of a roll has passed.
 */
const isTurningPoint = ({ role, law }: Priest, event: Event, { notices, writes, passed }: Effects): boolean =>
  notices.some((notice) => 'ballot' in notice) ||
  (role === 'president' && event.type !== 'Petition' && writes.some(({ type }) => type === 'Voted')) ||
  (event.type === 'Applied' && event.rolls.length > 0) ||
  passed.some(({ number }) => number + 1 === law.rolls.at(-1)?.from)

const isOfType = ({ message }: Letter, type: LetterType | undefined) => type === undefined || message.type === type

const SAME_BYTES = new TextEncoder().encode('anonymous')

const SEATS: readonly Seat[] = ISLAND_NAMES.map((name, i) => ({
  name,
  incarnation: 1,
  birth: birthOf(`${i + 1}`.padStart(16, '0')),
  weight: 1,
}))
