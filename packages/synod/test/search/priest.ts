import { RollLaw, raise, readmission, rollStep } from '../../../../testing/synod/roll-law.ts'
import {
  type Birth,
  type Decree,
  decreeText,
  type Effects,
  type Event,
  type Identity,
  LegislatorCore,
  type Message,
  messageText,
  type Name,
  noticeText,
  type Seat,
  type Vouch,
} from '../../src/index.ts'
import { MemoryLedger } from '../support/memory-ledger.ts'
import type { Watcher } from '../support/watcher.ts'
import { Grounds } from './grounds.ts'
import type { Guarantees, Moment } from './guarantees.ts'
import { type Setup, speaksAsVoter } from './schedule.ts'

/** A message on its way. Besides those of the core, priests send each other forwarded reads and snapshots. */
export interface Letter {
  readonly from: Identity
  /** Counts the letters of a run in the order in which they were sent. */
  readonly serial: number
  readonly message:
    | Message
    | { readonly type: 'Read'; readonly vouch: Vouch; readonly asked: Moment }
    | { readonly type: 'Snapshot'; readonly decrees: readonly Decree[] }
}

/** What a priest needs of the world around it. */
export interface Surroundings {
  readonly setup: Setup
  readonly founding: readonly Seat[]
  readonly watcher: Watcher
  readonly guarantees: Guarantees
  /** Takes the lines of the story; null if nobody reads them. */
  readonly tell: ((line: string) => void) | null
  send(from: Priest, to: Name, message: Letter['message']): void
  /** Runs one step of the priest's core. */
  step(priest: Priest, event: Event): Effects
}

/**
 * A real `LegislatorCore` with a clock of its own, a ledger in memory and a small law. It carries out the core's
 * effects as `priest/src/loop.ts` does, but a sync ends and the law applies decrees only when the schedule says so.
 */
export class Priest {
  readonly index: number
  readonly name: Name
  readonly ledger: MemoryLedger
  core: LegislatorCore
  law: RollLaw
  isRunning = true
  /** Monotonic ms. */
  now = 1_000
  role: 'follower' | 'candidate' | 'president' = 'follower'
  /** Whether the core has stopped trusting its ledger. The next start gives the ledger a new birth. */
  isInDoubt = false
  /** The highest feature level that its program supports. */
  latestLevel: number
  /** Passed decrees that the law has not applied yet. */
  unapplied: Decree[] = []
  /** The sync in flight: how many records it covers, and when it began. */
  syncing: { readonly records: number; readonly since: number } | null = null
  /** What to do once the ledger is durable up to each position. */
  private afterSync: { readonly position: number; readonly act: () => void }[] = []
  /** A decree that a peer has asked for and the ledger has lost. The core hears of it after the current step. */
  private unreadable: number | null = null
  private readonly world: Surroundings
  private readonly grounds: Grounds

  constructor(world: Surroundings, index: number, name: Name, birth: Birth) {
    this.world = world
    this.index = index
    this.name = name
    this.grounds = new Grounds(name)
    this.ledger = new MemoryLedger(birth)
    this.latestLevel = world.setup.latestLevel
    ;[this.core, this.law] = this.open()
  }

  /** How many rounds of heartbeats that confirm reads its core has in flight. */
  get roundsOfReads(): number {
    return Reflect.get(this.core, 'inquiries').rounds.length
  }

  // Starting and stopping.

  start(latestLevel: number): void {
    this.world.tell?.(
      `${this.name} starts${latestLevel < this.world.setup.latestLevel ? ' with an older program' : ''}`,
    )
    this.latestLevel = latestLevel
    ;[this.core, this.law] = this.open()
    this.isRunning = true
    this.isInDoubt = false
  }

  private open(): [LegislatorCore, RollLaw] {
    const { setup, founding, watcher } = this.world
    const { alpha, rankMs, bounds } = setup
    const { birth, durableState, held } = this.ledger.open()
    const me = { name: this.name, incarnation: durableState.incarnation ?? 1, birth }
    if (!this.ledger.isBehind) watcher.cameBack(me, durableState)
    for (const [i, decree] of held.entries()) watcher.tookAsPassed(me, i + 1, decree)
    const law = new RollLaw(founding, alpha, setup.firstLevel)
    const rolls = law.apply(held)
    const core = new LegislatorCore({
      me,
      founding: { parliament: '', roll: founding, alpha, law: { name: 'kv', version: 1 }, format: 1 },
      durableState,
      batch: this.ledger.batch,
      lawAt: held.length,
      rolls,
      wasSeatedByLaw: law.hadSeat(birth),
      encodeReadmission: readmission,
      rollChanges: { plan: law.plan, encode: rollStep },
      featureLevel: { now: law.level, latest: this.latestLevel, encodeRaise: raise },
      now: this.now,
      isLastResort: this.index < setup.lastResorts,
      timing: { rankMs },
      bounds,
    })
    return [core, law]
  }

  /** Stops the process. The oldest `kept` of its unsynced records have reached the disk all the same. */
  stop(kept = 0): void {
    if (!this.isRunning) return
    const lost = this.ledger.unsynced.length - kept
    this.world.tell?.(`${this.name} stops${lost > 0 ? `, and loses its last ${lost} unsynced records` : ''}`)
    if (kept > 0) this.harden(kept)
    this.world.watcher.stopped(this.core.me)
    this.world.guarantees.stopped(this.core)
    this.isRunning = false
    this.role = 'follower'
    this.syncing = null
    this.afterSync = []
    this.unapplied = []
  }

  // What can happen to it.

  tick(ms: number, lateMs: number): void {
    this.now += ms
    const stalledMs = this.now - (this.syncing?.since ?? this.now)
    this.step({ type: 'Tick', chance: (this.now % 8) / 8, lateMs, stalledMs })
  }

  /** Asks it for so many writes, or for one with this decree. */
  petition(count: number, decree?: Decree): void {
    const { guarantees, tell } = this.world
    const level = this.law.level < this.latestLevel ? this.law.level : null
    const petitions = Array.from({ length: count }, () => guarantees.petition(this.core, level, decree))
    tell?.(`${this.name} is asked to pass ${petitions.map((one) => decreeText(one.decree)).join(', ')}`)
    this.step({ type: 'Petition', petitions })
  }

  inquire(asked: Moment, canWait: boolean): void {
    const tag = this.world.guarantees.inquiry(this.core, asked)
    this.world.tell?.(`${this.name} is asked for read ${tag}`)
    this.step({ type: 'Inquiry', tags: [tag], canWait })
  }

  receive({ from, serial, message }: Letter): void {
    const { guarantees, watcher, tell } = this.world
    if (speaksAsVoter(message.type)) guarantees.received(this.core, from.birth, serial)
    if (message.type === 'Snapshot') return this.skipAhead(from, message.decrees)
    if (message.type === 'Read') {
      const tag = guarantees.inquiry(this.core, message.asked)
      tell?.(`${this.name} receives from ${from.name}: read ${tag}, with a vouch`)
      return this.step({ type: 'Inquiry', tags: [], vouched: [{ tag, vouch: message.vouch }] })
    }
    tell?.(`${this.name} receives from ${from.name === this.name ? 'itself' : from.name}: ${messageText(message)}`)
    watcher.heard(this.core.me, from, message)
    const { passedTo, lastTried, me } = this.core
    this.step({ type: 'Received', from, message })
    if (message.type === 'Voted' && this.core.passedTo > passedTo) watcher.succeeded(me, passedTo + 1, lastTried)
  }

  /** The core never skips decrees. A priest stops it, stores the snapshot, and is started again from there. */
  private skipAhead(from: Identity, decrees: readonly Decree[]): void {
    if (decrees.length <= this.core.heldTo) return
    this.world.tell?.(`${this.name} receives from ${from.name} a snapshot after decree ${decrees.length}`)
    this.stop(this.ledger.unsynced.length)
    this.ledger.takeSnapshot(decrees)
  }

  endSync(): void {
    const { syncing, ledger } = this
    if (syncing === null) return
    this.world.tell?.(`${this.name} syncs`)
    this.harden(syncing.records)
    this.syncing = null
    this.step({ type: 'Synced', position: ledger.synced, batch: ledger.batch })
  }

  private harden(records: number): void {
    for (const record of this.ledger.sync(records)) this.world.watcher.durable(this.core.me, record)
  }

  apply(count = this.unapplied.length): void {
    const { law, core, world } = this
    if (this.unapplied.length === 0) return
    const rollsBefore = law.rolls.length
    for (const decree of this.unapplied.splice(0, count)) {
      world.guarantees.applied(core, law.decrees.length + 1, decree, law.level)
      law.apply([decree])
    }
    const { level, plan } = law
    const upTo = law.decrees.length
    if (world.setup.hasSlowLaws) world.tell?.(`the law of ${this.name} reaches decree ${upTo}`)
    this.step({
      type: 'Applied',
      upTo,
      rolls: law.rolls.slice(rollsBefore),
      behind: this.unapplied.length,
      level,
      plan,
    })
  }

  // The effects of a step.

  step(event: Event): void {
    if (!this.isRunning) return
    const { world, ledger, core } = this
    const effects = world.step(this, event)
    if (world.tell !== null) for (const line of linesOf(effects)) world.tell(`    ${this.name} ${line}`)
    ledger.write(effects.writes)
    if (ledger.unsynced.length > 0) this.syncing ??= { records: ledger.unsynced.length, since: this.now }
    this.sendMessages(effects)
    for (const { number, decree } of effects.passed) {
      if (number !== this.law.decrees.length + this.unapplied.push(decree))
        throw new Error(`ORDER: ${this.name} is given decree ${number} out of order`)
      world.watcher.tookAsPassed(core.me, number, decree)
    }
    this.grounds.stepped(event, effects)
    world.guarantees.stepped(core, effects)
    for (const { event } of effects.notices) {
      if (event === 'stood') this.role = 'candidate'
      else if (event === 'presides') this.role = 'president'
      else if (event === 'resigned') this.role = 'follower'
      else if (event === 'in doubt') this.isInDoubt = true
      else if (event === 'left') this.stop(ledger.unsynced.length)
    }
    if (!world.setup.hasSlowLaws) this.apply()
    const number = this.unreadable
    this.unreadable = null
    if (number !== null) this.step({ type: 'Unreadable', number })
  }

  private sendMessages({ now, afterSync, pages }: Effects): void {
    const { world, ledger } = this
    const { position } = ledger
    for (const { to, message } of now) world.send(this, to, message)
    for (const { to, message } of afterSync) this.afterSync.push({ position, act: () => world.send(this, to, message) })
    for (const { to, after } of pages) this.afterSync.push({ position, act: () => this.sendPage(to, after) })
    while (this.afterSync[0] !== undefined && this.afterSync[0].position <= ledger.synced) this.afterSync.shift()?.act()
  }

  private sendPage(to: Name, after: number): void {
    const { world, ledger } = this
    const decrees = ledger.page(after, world.setup.pageDecrees)
    world.send(this, to, { type: 'Page', from: after + 1, decrees, passedTo: this.core.passedTo })
    if (decrees.length > 0 || to === this.name) return
    const { snapshot, state } = ledger
    if (snapshot.length > after) world.send(this, to, { type: 'Snapshot', decrees: snapshot })
    else if (after < state.writtenTo) this.unreadable = after + 1
  }
}

/** What a reader of the story needs to know of a step. Its messages are told when they arrive. */
const linesOf = ({ notices, proposed, passed, failed, confirmed }: Effects): string[] => [
  ...notices.map(noticeText),
  ...proposed.map(({ tag, number }) => `proposes request ${tag} as decree ${number}`),
  ...passed.map(({ number, decree }) => `takes ${decreeText(decree)} as passed, as decree ${number}`),
  ...failed.map(({ tag, why }) => `fails request ${tag} as ${why}`),
  ...confirmed.map(({ tag, atLeast }) => `confirms read ${tag} as of decree ${atLeast}`),
]
