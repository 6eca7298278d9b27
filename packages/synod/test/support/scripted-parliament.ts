import { RollLaw, raise, readmission, rollStep } from '../../../../testing/synod/roll-law.ts'
import { decreeOf, Transcript } from '../../../../testing/synod/transcript.ts'
import {
  type Bounds,
  ballotText,
  birthOf,
  decreeText,
  type Effects,
  type Event,
  type Identity,
  type LedgerRecord,
  LegislatorCore,
  type Message,
  messageText,
  type Name,
  NOTHING_IN_TRANSIT,
  nameOf,
  runText,
  type Seat,
  sameDecree,
  TIMING,
  type Timing,
  type Transit,
} from '../../src/index.ts'
import { MemoryLedger } from './memory-ledger.ts'
import { Watcher } from './watcher.ts'

const NAMES = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
/** Decrees in one page given to one who catches up. */
const PAGE_DECREES = 3
/** By default a priest that may stand waits only briefly for those that should stand before it. */
const QUICK = { rankMs: 10 }

interface Priest {
  me: Identity
  readonly ledger: MemoryLedger
  core: LegislatorCore
  present: boolean
  /** Messages and pages to send once the ledger is durable up to a position. */
  held: { readonly position: number; readonly act: () => void }[]
  /**
   * Has the passed decrees, which its ledger gives in pages. The core hears of them by
   * {@link ScriptedParliament.apply}.
   */
  law: RollLaw
  /** Tags of petitions that were proposed, by number. Each is answered when the law carries out that number. */
  readonly waiting: Map<number, number>
  /** The highest feature level that its program supports. */
  latestLevel: number
}

export interface ScriptedOptions {
  readonly priests?: number
  readonly alpha?: number
  readonly timing?: Partial<Timing>
  readonly bounds?: Partial<Bounds>
  /** The law carries out what has passed only when {@link ScriptedParliament.apply} is called. */
  readonly slowLaw?: boolean
  /** The highest feature level that the programs support; the parliament begins at 1. Default: 1. */
  readonly latestLevel?: number
  /** The level that must be reached before any petition is proposed. Default: none. */
  readonly leastLevel?: number
  /** A president carries out the change of the roll that a decree `want` asks for. */
  readonly changesRoll?: boolean
  /** The priests that are marked as a last resort. */
  readonly lastResorts?: readonly string[]
  /** No transcript is made, for runs that only the watcher checks. */
  readonly silent?: boolean
}

/**
 * A parliament in which nothing happens by itself. The test says which message arrives, when a ledger is synced and
 * which priest stops. The effects of each step are carried out as the loop of a priest does it.
 */
export class ScriptedParliament {
  /** Monotonic ms, the same for all. */
  now = 1_000
  /** What the messenger of a priest says of a peer. */
  transit: (at: string, peer: string) => Partial<Transit> = () => ({})
  readonly names: readonly Name[]
  readonly timing: Timing
  readonly watcher: Watcher
  readonly transcript: Transcript
  /** Messages on their way, the oldest first. */
  readonly pool: Letter[] = []
  /** How many messages of each type were sent. */
  readonly sent = new Map<Message['type'], number>()
  /**
   * What citizens were answered, by tag: the number as which a petition passed, the number as of which an inquiry is
   * answered, and failures.
   */
  readonly answered = new Map<number, number>()
  readonly confirmed = new Map<number, number>()
  readonly failed = new Map<number, 'unproposed' | 'abandoned'>()
  /** What citizens asked for, by tag. */
  protected readonly asked = new Map<number, string>()
  private readonly options: ScriptedOptions
  private readonly roll: readonly Seat[]
  private readonly alpha: number
  private readonly priests: ReadonlyMap<Name, Priest>
  private readonly queue: { name: string; event: Event; heading: () => void }[] = []

  constructor(options: ScriptedOptions) {
    this.options = options
    this.transcript = new Transcript(options.silent ?? false)
    this.timing = { ...TIMING, ...QUICK, ...options.timing }
    this.names = NAMES.slice(0, options.priests ?? 3).map(nameOf)
    const birth = (i: number) => birthOf(`${i + 1}`.padStart(16, '0'))
    this.roll = this.names.map((name, i) => ({ name, incarnation: 1, birth: birth(i), weight: 1 }))
    this.alpha = options.alpha ?? 64
    this.watcher = new Watcher(this.roll, this.alpha)
    this.priests = new Map(
      this.roll.map((me) => {
        const ledger = new MemoryLedger(me.birth)
        const latestLevel = options.latestLevel ?? 1
        const opened = this.open(me.name, ledger, latestLevel)
        return [me.name, { ledger, present: true, held: [], waiting: new Map(), latestLevel, ...opened }]
      }),
    )
  }

  transcriptOf(act: () => void): string {
    return this.transcript.of(act)
  }

  quietly(act: () => void): void {
    this.transcript.quietly(act)
  }

  // Letters.

  /** The first such message on its way arrives. `keep`: a copy of it stays on its way. */
  deliver(from: string, to: string, type: Message['type'], { keep = false, nth = 0 } = {}): void {
    const letter = this.letters(from, to, type)[nth]
    if (letter === undefined) throw new Error(`no ${type} is on its way from ${from} to ${to}`)
    this.arrive(letter, keep)
  }

  /** All such messages arrive, in the order in which they were sent. */
  deliverAll(from: string, to: string, type?: Message['type']): void {
    for (const letter of this.letters(from, to, type)) this.arrive(letter, false)
  }

  arrive(letter: Letter, keep: boolean): void {
    if (!keep) this.lose(letter)
    if (!this.priest(letter.to).present) return
    this.transcript.tell(() => `${letter.to} receives from ${letter.from.name}: ${messageText(letter.message)}`)
    this.step(letter.to, { type: 'Received', from: letter.from, message: letter.message })
  }

  lose(letter: Letter): void {
    this.pool.splice(this.pool.indexOf(letter), 1)
  }

  letters(from: string | null, to: string | null, type?: Message['type']): Letter[] {
    return this.pool.filter((letter) => isLike(letter, from, to, type))
  }

  /** All such messages are lost. */
  drop(from: string | null, to: string | null, type?: Message['type']): void {
    for (const letter of this.letters(from, to, type)) this.lose(letter)
  }

  /** Puts a message on its way that nobody has just sent. */
  forge(from: string, to: string, message: Message): void {
    this.pool.push({ from: this.priest(from).me, to: nameOf(to), message })
  }

  // Ledgers.

  /**
   * Everything written is synced, and the messages that waited for it are sent. What a priest sends to
   * itself arrives at once.
   */
  sync(name: string): void {
    const priest = this.priest(name)
    const { ledger, present } = priest
    if (!present || ledger.unsynced.length === 0) return
    this.transcript.tell(() => `${name} syncs`)
    this.harden(priest)
    this.step(name, { type: 'Synced', position: ledger.synced, batch: ledger.batch })
    this.release(priest)
  }

  /** Syncs until nothing is left to sync. */
  settle(name: string): void {
    while (this.priest(name).ledger.unsynced.length > 0) this.sync(name)
  }

  /** The durable records of its ledger. */
  ledger(name: string): readonly LedgerRecord[] {
    return this.priest(name).ledger.durable
  }

  /** Batches that this priest has synced. */
  batches(name: string): number {
    return this.priest(name).ledger.batch
  }

  /** While it is away, its ledger is replaced by a copy from when it had so many batches. */
  putBack(name: string, batch: number): void {
    this.transcript.tell(() => `the ledger of ${name} is put back from a copy made after batch ${batch}`)
    this.ledgerOfAbsent(name).putBack(batch)
  }

  /** The ledger of a priest that is away, for tests that change it. */
  ledgerOfAbsent(name: string): MemoryLedger {
    if (this.isPresent(name)) throw new Error(`${name} is there`)
    return this.priest(name).ledger
  }

  private harden({ me, ledger }: Priest): void {
    for (const record of ledger.sync()) this.watcher.durable(me, record)
  }

  private release(priest: Priest): void {
    const { held, ledger } = priest
    priest.held = held.filter(({ position }) => position > ledger.synced)
    for (const { position, act } of held) if (position <= ledger.synced) act()
  }

  // Presence.

  /**
   * The priest stops, and loses its slips and what was not synced. `kept`: its last writes reached the
   * disk all the same.
   */
  crash(name: string, { kept = false } = {}): void {
    const priest = this.priest(name)
    this.transcript.tell(() => `${name} stops${kept ? ', and what it wrote last is kept' : ''}`)
    if (kept && priest.ledger.unsynced.length > 0) this.harden(priest)
    this.watcher.stopped(priest.me)
    priest.ledger.unsynced = []
    priest.present = false
    priest.held = []
    priest.waiting.clear()
  }

  /** While it is away, its folder is removed. */
  wipe(name: string): void {
    this.transcript.tell(() => `the ledger of ${name} is lost`)
    this.ledgerOfAbsent(name).wipe()
  }

  /** The priest starts again with what its ledger holds. `meets`: the others connect to it. */
  restart(name: string, { meets = true, latestLevel = this.options.latestLevel ?? 1 } = {}): void {
    const priest = this.priest(name)
    Object.assign(priest, this.open(priest.me.name, priest.ledger, latestLevel), { present: true, latestLevel })
    this.transcript.tell(() => {
      const { lastTried, nextBal, heldTo } = priest.core
      return `${name} comes back: lastTried ${ballotText(lastTried)}, nextBal ${ballotText(nextBal)}, holds up to ${heldTo}`
    })
    if (meets) this.meetOthers(name)
  }

  /** Two priests connect, and each says how much it remembers of the other's ledger. */
  meet(name: string, peer: string): void {
    const [a, b] = [this.priest(name), this.priest(peer)]
    this.step(name, { type: 'PeerMet', peer: b.me, ...a.ledger.rememberedAs, level: b.latestLevel })
    this.step(peer, { type: 'PeerMet', peer: a.me, ...b.ledger.rememberedAs, level: a.latestLevel })
  }

  protected meetOthers(name: string): void {
    for (const other of this.names) if (other !== name && this.isPresent(other)) this.meet(name, other)
  }

  /** The others find that this priest's address refuses connections. Its last messages are lost. */
  miss(name: string): void {
    this.drop(name, null)
    for (const other of this.names) if (other !== name) this.refuse(other, name)
  }

  /** `name` finds that the address of `peer` refuses connections. */
  refuse(name: string, peer: string): void {
    this.step(name, { type: 'PeerLost', name: nameOf(peer), refused: true })
  }

  private gone(priest: Priest): void {
    if (priest.ledger.unsynced.length > 0) this.harden(priest)
    this.release(priest)
    this.watcher.stopped(priest.me)
    priest.present = false
  }

  /** The law of this priest carries out all that has passed. */
  apply(name: string): void {
    const { law } = this.priest(name)
    const upTo = law.decrees.length
    if (this.options.slowLaw === true) this.transcript.tell(() => `the law of ${name} reaches ${upTo}`)
    const plan = this.options.changesRoll === true ? law.plan : null
    this.step(name, { type: 'Applied', upTo, rolls: law.rolls.slice(1), level: law.level, plan })
  }

  // What can be looked at.

  readonly core = (name: string): LegislatorCore => this.priest(name).core

  readonly priestOf = (name: string): Identity => this.priest(name).me

  isPresent(name: string): boolean {
    return this.priest(name).present
  }

  /** The decrees that this priest's law has carried out. */
  law(name: string): string[] {
    return this.priest(name).law.decrees.map(decreeText)
  }

  /** The feature level that its law has reached. */
  level(name: string): number {
    return this.priest(name).law.level
  }

  presidents(): Name[] {
    return this.names.filter((name) => this.isPresent(name) && this.core(name).presides)
  }

  // What the loop of a priest does.

  /**
   * A step may cause further steps of the same priest, by messages to itself and by its law. They follow
   * after it, in order.
   */
  step(name: string, event: Event, heading: () => void = () => {}): void {
    this.queue.push({ name, event, heading })
    if (this.queue.length > 1) return
    for (let next = this.queue[0]; next !== undefined; next = this.queue[0]) {
      const priest = this.priest(next.name)
      next.heading()
      if (priest.present) {
        const { event } = next
        if (event.type === 'Received') this.watcher.heard(priest.me, event.from, event.message)
        this.carryOut(priest, priest.core.step(event, this.now))
      }
      this.queue.shift()
    }
  }

  private carryOut(priest: Priest, effects: Effects): void {
    const { me, ledger, held } = priest
    ledger.write(effects.writes)
    const { position } = ledger
    this.transcript.tellEffects(me.name, effects, (tag) => this.asked.get(tag) ?? '', position === ledger.synced)
    this.answer(priest, effects)
    for (const { to, message } of effects.now) this.send(priest, to, message)
    for (const { to, message } of effects.afterSync) held.push({ position, act: () => this.send(priest, to, message) })
    for (const { to, after } of effects.pages) held.push({ position, act: () => this.give(priest, to, after) })
    this.release(priest)
    this.passed(priest, effects.passed)
    if (effects.notices.some(({ event }) => event === 'left')) this.gone(priest)
  }

  /**
   * A citizen is answered when the number of its petition is carried out, so another decree as this number would
   * be a wrong answer.
   */
  private answer({ me, waiting }: Priest, { proposed, failed, passed, confirmed }: Effects): void {
    for (const { tag, number } of proposed) waiting.set(number, tag)
    for (const { tag, why } of failed) {
      this.failed.set(tag, why)
      for (const [number, other] of waiting) if (other === tag) waiting.delete(number)
    }
    for (const { number, decree } of passed) {
      const tag = waiting.get(number)
      if (tag === undefined) continue
      waiting.delete(number)
      if (!sameDecree(decreeOf(this.asked.get(tag) ?? ''), decree))
        throw new Error(`${me.name} answers ${tag} by another decree`)
      this.answered.set(tag, number)
    }
    for (const { tag, atLeast } of confirmed) this.confirmed.set(tag, atLeast)
  }

  private send({ me }: Priest, to: Name, message: Message): void {
    this.watcher.said(me, message)
    if (to === me.name) {
      const heading = () => this.transcript.tell(() => `${to} receives from itself: ${messageText(message)}`)
      return this.step(to, { type: 'Received', from: me, message }, heading)
    }
    this.sent.set(message.type, (this.sent.get(message.type) ?? 0) + 1)
    this.pool.push({ from: me, to, message })
  }

  private give(priest: Priest, to: Name, after: number): void {
    // Behind lost decrees the ledger holds more than the law has carried out.
    const held = to === priest.me.name ? priest.ledger.held : priest.law.decrees
    const decrees = held.slice(after, after + PAGE_DECREES)
    const run = { from: after + 1, decrees }
    this.transcript.tell(() => `  ${priest.me.name} gives ${to} from its ledger: ${runText(run)}`)
    this.send(priest, to, { type: 'Page', ...run, passedTo: priest.core.passedTo })
  }

  private passed({ me, law }: Priest, passed: Effects['passed']): void {
    for (const { number, decree } of passed) {
      if (number !== law.decrees.length + 1) throw new Error(`${me.name} was given ${number} to apply out of order`)
      law.apply([decree])
      this.watcher.tookAsPassed(me, number, decree)
    }
    if (passed.length > 0 && this.options.slowLaw !== true) this.apply(me.name)
  }

  private open(name: Name, ledger: MemoryLedger, latest: number): Pick<Priest, 'me' | 'core' | 'law'> {
    const { birth, durableState, held } = ledger.open()
    const me = { name, incarnation: 1, birth }
    if (!ledger.isBehind) this.watcher.cameBack(me, durableState)
    for (const [i, decree] of held.entries()) this.watcher.tookAsPassed(me, i + 1, decree)
    const law = new RollLaw(this.roll, this.alpha)
    const rolls = law.apply(held)
    const core = new LegislatorCore({
      me,
      transitOf: (peer) => ({ ...NOTHING_IN_TRANSIT, ...this.transit(name, peer) }),
      founding: {
        parliament: '0'.repeat(32),
        roll: this.roll,
        alpha: this.alpha,
        law: { name: 'kv', version: 1 },
        format: 1,
      },
      durableState,
      batch: ledger.batch,
      lawAt: held.length,
      rolls,
      encodeReadmission: readmission,
      ...(this.options.changesRoll === true ? { rollChanges: { plan: law.plan, encode: rollStep } } : {}),
      featureLevel: { now: law.level, least: this.options.leastLevel ?? 0, latest, encodeRaise: raise },
      now: this.now,
      timing: this.timing,
      isLastResort: this.options.lastResorts?.includes(name) === true,
      ...(this.options.bounds === undefined ? {} : { bounds: this.options.bounds }),
    })
    return { me, core, law }
  }

  private priest(name: string): Priest {
    const priest = this.priests.get(nameOf(name))
    if (priest === undefined) throw new Error(`there is no ${name} in this chamber`)
    return priest
  }
}

/** A message on its way from one priest to another. */
export interface Letter {
  readonly from: Identity
  readonly to: Name
  readonly message: Message
}

/** Null and undefined match any sender, receiver or type. */
export const isLike = (letter: Letter, from: string | null, to: string | null, type?: Message['type']): boolean =>
  (from === null || letter.from.name === from) &&
  (to === null || letter.to === to) &&
  (type === undefined || letter.message.type === type)
