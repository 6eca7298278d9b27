import {
  applyRecord,
  birthOf,
  type Chronicle,
  type Decree,
  decreeText,
  type Effects,
  type Event,
  emptyDurableState,
  heldToOf,
  type LedgerRecord,
  LegislatorCore,
  type Message,
  messageText,
  type Name,
  type Notice,
  noticeText,
  recordText,
  type Seat,
} from '@paxon/synod'
import { Messengers } from '../faults/message-faults.ts'
import type { Chance } from '../world/chance.ts'
import type { StoryEvent } from './events.ts'

/** A message in flight. A duplicate is a separate letter with its own `id`. */
export interface Letter {
  readonly id: number
  readonly from: Name
  readonly to: Name
  readonly message: Message
}

/** An event in the {@link DemoParliament} with its full content, for visualizations. Election messages are left out. */
export type DemoEvent =
  /** The priest has started with only what its ledger holds. It knows the decrees up to `passedTo` to have passed. */
  | { readonly type: 'entered'; readonly priest: Name; readonly passedTo: number }
  | { readonly type: 'left'; readonly priest: Name }
  | { readonly type: 'sent'; readonly letter: Letter }
  | { readonly type: 'arrived'; readonly letter: Letter }
  | { readonly type: 'lost'; readonly letter: Letter }
  /** Caused by calls to `hold` and `release`. */
  | { readonly type: 'held' | 'released'; readonly letter: Letter }
  | { readonly type: 'wrote'; readonly priest: Name; readonly record: LedgerRecord }
  | { readonly type: 'passed'; readonly priest: Name; readonly number: number; readonly decree: Decree }
  | { readonly type: 'noticed'; readonly priest: Name; readonly notice: Notice }

/** Messages that elect and keep a president. The story omits them, since it picks the president at random. */
const ELECTION_MESSAGES: ReadonlySet<Message['type']> = new Set(['Ask', 'AskAnswer', 'Beat', 'BeatAnswer'])

export interface DemoOptions {
  readonly names: readonly Name[]
  readonly chronicle: Chronicle
  readonly tell: (event: StoryEvent) => void
  /** The probability that a letter is lost. Letters are duplicated and delayed with the same probability. */
  readonly unreliable: number
  readonly chance: Chance
  /** Called with every event, even during steps that the story leaves out. */
  readonly watch?: (event: DemoEvent) => void
  /** How many priests count as a quorum. Default: a majority. Half or fewer break condition B2 (quorums intersect). */
  readonly quorum?: number | null
}

/**
 * An in-memory parliament for demonstrating ballots step by step. It executes each `LegislatorCore`'s effects as a
 * priest's main loop does, but syncs writes immediately. Letters (messages) arrive in order unless a fault delays them,
 * and letters to absent priests are lost.
 */
export class DemoParliament {
  /** Monotonic time in milliseconds, the same for all priests. */
  now = 0
  readonly priests: ReadonlyMap<Name, StoryPriest>
  /** The priests that ignore BeginBallot instead of voting. */
  noVoters: ReadonlySet<Name> = new Set()
  /** The decree that a citizen asks for in this ballot. `number` is null until it is proposed. */
  petition: { readonly decree: Uint8Array; number: number | null } | null = null
  private readonly options: DemoOptions
  private readonly messengers: Messengers
  /** The letters in flight, in order of arrival. */
  private readonly letters: Letter[] = []
  /** Delayed letters, which arrive once `letters` is empty. */
  private readonly delayed: Letter[] = []
  /** Letters held back by {@link hold} until {@link release}. */
  private readonly held: Letter[] = []
  private lastLetter = 0
  private isSilent = false

  constructor(options: DemoOptions) {
    const { names, unreliable, chance, quorum } = options
    const roll = rollOf(names)
    const plan = { lose: unreliable, repeat: unreliable, delay: unreliable, delayMs: 0 }
    this.options = options
    this.messengers = new Messengers({ after: (_, deliver) => this.delay(deliver) }, plan, chance)
    this.priests = new Map(
      roll.map((seat) => [seat.name, new StoryPriest(seat, quorum == null ? roll : rollFor(seat, roll, quorum))]),
    )
  }

  priest(name: Name): StoryPriest {
    const priest = this.priests.get(name)
    if (priest === undefined) throw new RangeError(`there is no ${name} in this story`)
    return priest
  }

  /** Runs `act` without reporting story events. */
  silently(act: () => void): void {
    const before = this.isSilent
    this.isSilent = true
    act()
    this.isSilent = before
  }

  /**
   * Delays a message. Calls `deliver` immediately, and moves the message that it adds to `letters` over to `delayed`.
   */
  private delay(deliver: () => void): () => void {
    const before = this.letters.length
    deliver()
    this.delayed.push(...this.letters.splice(before))
    return () => {}
  }

  /** Starts and connects all priests, with the longest election timeouts. */
  enterAll(): void {
    this.loseAll()
    for (const priest of this.priests.values()) this.open(priest)
    for (const one of this.priests.values()) {
      for (const other of this.priests.values()) if (one !== other) this.meet(one, other)
      // Skip the tick for a sole priest, which would stand for president immediately.
      if (this.priests.size > 1) this.tick(one, PATIENT)
    }
  }

  /** Starts one priest, and connects it to those present. */
  enter(name: Name): void {
    const priest = this.priest(name)
    this.open(priest)
    for (const other of this.priests.values()) {
      if (other === priest || other.core === null) continue
      this.meet(priest, other)
      this.meet(other, priest)
    }
    if (this.priests.size > 1) this.tick(priest, PATIENT)
  }

  private open(priest: StoryPriest): void {
    priest.enter(this.now)
    this.watch({ type: 'entered', priest: priest.seat.name, passedTo: priest.law.length })
  }

  private meet(one: StoryPriest, other: StoryPriest): void {
    this.step(one, { type: 'PeerMet', peer: other.seat, remembers: 0, remembersBefore: 0, remembersLater: false })
  }

  leave(name: Name): void {
    const priest = this.priest(name)
    if (priest.core === null) return
    priest.leave()
    this.options.chronicle.stopped(name)
    this.watch({ type: 'left', priest: name })
  }

  tick(priest: StoryPriest, chance: number): void {
    this.step(priest, { type: 'Tick', chance, lateMs: 0, stalledMs: 0 })
  }

  /**
   * Delivers letters (messages) until none is in flight, dropping election messages. Yields after each one, so that the
   * caller may hold, lose or repeat others.
   */
  *deliverAll(): Generator<void> {
    do {
      for (let letter = this.letters.shift(); letter !== undefined; letter = this.letters.shift()) {
        if (ELECTION_MESSAGES.has(letter.message.type)) continue
        if (this.priest(letter.to).core === null) {
          this.watch({ type: 'lost', letter })
          continue
        }
        this.arrive(letter)
        yield
      }
      const late = this.delayed.shift()
      if (late !== undefined) this.letters.push(late)
    } while (this.letters.length > 0)
  }

  private drop(letter: Letter | undefined): void {
    if (letter !== undefined) this.watch({ type: 'lost', letter })
  }

  /** All letters in flight, in order of arrival, with the held ones last. */
  get onTheWay(): readonly Letter[] {
    return [...this.letters, ...this.delayed, ...this.held]
  }

  /** Holds a letter back until it is released. */
  hold(id: number): void {
    const letter = this.take(id)
    if (letter === null) return
    this.held.push(letter)
    this.watch({ type: 'held', letter })
  }

  /** Makes a letter the next one to arrive. */
  release(id: number): void {
    const letter = this.take(id)
    if (letter === null) return
    this.letters.unshift(letter)
    this.watch({ type: 'released', letter })
  }

  /** Drops a letter. */
  lose(id: number): void {
    this.drop(this.take(id) ?? undefined)
  }

  /** Duplicates a letter. */
  repeat(id: number): void {
    for (const list of [this.letters, this.delayed, this.held]) {
      const at = list.findIndex((letter) => letter.id === id)
      const letter = list[at]
      if (letter !== undefined) list.splice(at + 1, 0, this.copyOf(letter))
    }
  }

  private copyOf(letter: Omit<Letter, 'id'>): Letter {
    this.lastLetter += 1
    const copy = { ...letter, id: this.lastLetter }
    this.watch({ type: 'sent', letter: copy })
    return copy
  }

  private take(id: number): Letter | null {
    for (const list of [this.letters, this.delayed, this.held]) {
      const at = list.findIndex((letter) => letter.id === id)
      if (at >= 0) return list.splice(at, 1)[0] ?? null
    }
    return null
  }

  /**
   * Fakes the pre-vote (the paper, section 3.3.1): all other priests answer `asker`'s Ask by saying that they know no
   * live president, so that `asker` begins a ballot.
   */
  answerAsks(asker: StoryPriest): void {
    const ask = this.letters.find(({ from, message }) => from === asker.seat.name && message.type === 'Ask')?.message
    this.loseAll()
    if (ask?.type !== 'Ask') return
    for (const { seat, core } of this.priests.values()) {
      if (seat === asker.seat || core === null) continue
      const { nextBal: promised, heldTo } = core
      const answer: Message = { type: 'AskAnswer', round: ask.round, role: 'legislator', hears: null, promised, heldTo }
      this.step(asker, { type: 'Received', from: seat, message: answer })
    }
  }

  /** Delivers heartbeats and their answers, so that the president knows who is present. All other letters are lost. */
  exchangeBeats(president: StoryPriest): void {
    this.silently(() => {
      this.tick(president, 0)
      for (const type of ['Beat', 'BeatAnswer']) {
        const wanted = this.letters.filter(({ message }) => message.type === type)
        this.loseAll()
        for (const letter of wanted) if (this.priest(letter.to).core !== null) this.arrive(letter)
      }
      this.loseAll()
    })
  }

  /** Runs one heartbeat exchange. The president resends unanswered messages, and learns who follows it. */
  beat(president: StoryPriest): void {
    this.tick(president, 0)
    for (const type of ['Beat', 'BeatAnswer']) {
      for (const letter of this.letters.filter(({ message }) => message.type === type)) {
        this.take(letter.id)
        if (this.priest(letter.to).core !== null) this.silently(() => this.arrive(letter))
      }
    }
  }

  /** Drops all letters in flight, except held ones. */
  loseAll(): void {
    for (const letter of [...this.letters.splice(0), ...this.delayed.splice(0)]) this.drop(letter)
  }

  /**
   * Makes this priest begin a ballot: advances time until its election timeout expires, and fakes the others' pre-vote
   * answers.
   *
   * @param whose 'all' advances every clock; 'own' only this priest's, so that the others still trust their president
   * @throws Error if the priest does not begin a ballot in time
   */
  stand(name: Name, whose: 'all' | 'own'): void {
    const priest = this.priest(name)
    const before = priest.core?.lastTried ?? null
    const others = this.letters.splice(0)
    for (let waited = 0; priest.core?.lastTried === before; waited += STEP_MS) {
      if (waited > WAIT_MS_MAX) throw new Error(`${name} did not stand for president within ${WAIT_MS_MAX} ms`)
      if (whose === 'all') this.now += STEP_MS
      else priest.aheadMs += STEP_MS
      this.tick(priest, 0)
      if (priest.core?.lastTried === before) this.answerAsks(priest)
    }
    this.letters.unshift(...others)
  }

  step(priest: StoryPriest, event: Event): void {
    const { core } = priest
    if (core !== null) this.execute(priest, core.step(event, this.now + priest.aheadMs))
  }

  private arrive(letter: Letter): void {
    const { from, to: name, message } = letter
    const text = messageText(message)
    this.watch({ type: 'arrived', letter })
    if (message.type === 'BeginBallot' && this.noVoters.has(name))
      return this.tell({ event: 'votes no', priest: name, from, text })
    this.tell({ event: 'hears', priest: name, from, type: message.type, text })
    this.options.chronicle.received(name, from, message)
    this.step(this.priest(name), { type: 'Received', from: this.priest(from).seat, message })
  }

  private execute(priest: StoryPriest, effects: Effects): void {
    const { chronicle } = this.options
    const { name } = priest.seat
    for (const notice of effects.notices) {
      this.tell({ event: 'notices', priest: name, text: noticeText(notice) })
      this.watch({ type: 'noticed', priest: name, notice })
    }
    for (const { number } of effects.proposed) if (this.petition !== null) this.petition.number = number
    this.say(priest, effects.now)
    for (const { number, decree } of effects.passed) {
      priest.law.push(decree)
      chronicle.passed(name, number, decree)
      this.tell({ event: 'passed', priest: name, number, decree: decreeText(decree) })
      this.watch({ type: 'passed', priest: name, number, decree })
    }
    if (effects.writes.length > 0) {
      const synced = priest.write(effects.writes)
      for (const record of effects.writes) {
        chronicle.recordDurable(name, record)
        this.tell({ event: 'writes', priest: name, text: recordText(record) })
        this.watch({ type: 'wrote', priest: name, record })
      }
      this.step(priest, synced)
    }
    this.say(priest, effects.afterSync)
    for (const { to, after } of effects.pages) this.sendPage(priest, to, after)
    if (effects.passed.length > 0) this.step(priest, { type: 'Applied', upTo: priest.law.length, rolls: [] })
  }

  private say(priest: StoryPriest, said: readonly { readonly to: Name; readonly message: Message }[]): void {
    const { name } = priest.seat
    const groups: { readonly to: string[]; readonly text: string }[] = []
    const lost: StoryEvent[] = []
    for (const { to, message } of said) {
      this.options.chronicle.sent(name, message)
      const isSent = this.send({ from: name, to, message })
      if (ELECTION_MESSAGES.has(message.type)) continue
      const text = messageText(message)
      if (!isSent) lost.push({ event: 'loses', from: name, to, text })
      const last = groups[groups.length - 1]
      if (last?.text === text) last.to.push(to)
      else groups.push({ to: [to], text })
    }
    for (const { to, text } of groups) this.tell({ event: 'says', priest: name, to, text })
    for (const event of lost) this.tell(event)
  }

  /**
   * Queues a message, which may be lost, duplicated or delayed. Messages to self and election messages bypass these
   * faults.
   *
   * @returns false if the message is lost
   */
  private send(letter: Omit<Letter, 'id'>): boolean {
    const onTheWay = () => this.letters.length + this.delayed.length
    const before = onTheWay()
    const deliver = (delivered: Omit<Letter, 'id'>) => void this.letters.push(this.copyOf(delivered))
    if (letter.from === letter.to || ELECTION_MESSAGES.has(letter.message.type)) deliver(letter)
    else this.messengers.carry(letter, deliver)
    return onTheWay() > before
  }

  private sendPage(priest: StoryPriest, to: Name, after: number): void {
    const { core, law } = priest
    if (core === null) return
    const message: Message = { type: 'Page', from: after + 1, decrees: law.slice(after), passedTo: core.passedTo }
    this.say(priest, [{ to, message }])
  }

  private watch(event: DemoEvent): void {
    if (!('letter' in event) || !ELECTION_MESSAGES.has(event.letter.message.type)) this.options.watch?.(event)
  }

  private tell(event: StoryEvent): void {
    if (!this.isSilent) this.options.tell(event)
  }
}

/** The random value for a Tick that gives a priest its longest election timeout. */
const PATIENT = 0.99

/**
 * The election timeout: long enough that only the chosen priest stands for president, and short enough that a ballot
 * fails soon.
 */
export const ELECTION_MS = 600
/** The clock step while waiting for a priest to stand for president. */
const STEP_MS = 10
/** The longest wait for a priest to stand for president. */
const WAIT_MS_MAX = 20 * ELECTION_MS
const TIMING = { electionMs: ELECTION_MS, rankMs: 1 }
const ALPHA = 64

const rollOf = (names: readonly Name[]): Seat[] =>
  names.map((name, index) => ({ name, incarnation: 1, birth: birthOf(`${index + 1}`.padStart(16, '0')), weight: 1 }))

/**
 * Returns a roll in which `me` sees any `quorum` priests, itself included, as a majority. Majorities are counted by
 * weight, so this raises the weight of `me`.
 */
const rollFor = (me: Seat, roll: readonly Seat[], quorum: number): Seat[] =>
  roll.map((seat) => (seat === me ? { ...seat, weight: Math.max(1, roll.length + 2 - 2 * quorum) } : seat))

/** A priest in a story: the real `LegislatorCore` with an in-memory ledger, which survives when the priest leaves. */
export class StoryPriest {
  readonly seat: Seat
  /** All decrees from number 1 that this priest knows to have passed. */
  law: Decree[] = []
  /** How far this priest's clock is ahead of the others. */
  aheadMs = 0
  private readonly roll: readonly Seat[]
  private readonly records: LedgerRecord[] = []
  private batch = 0
  private position = 0
  private legislator: LegislatorCore | null = null

  constructor(seat: Seat, roll: readonly Seat[]) {
    this.seat = seat
    this.roll = roll
  }

  /** Null while the priest is absent. */
  get core(): LegislatorCore | null {
    return this.legislator
  }

  /** Starts the priest from its ledger. @param now monotonic time in milliseconds */
  enter(now: number): void {
    const durableState = emptyDurableState()
    for (const record of this.records) applyRecord(durableState, record)
    this.law = this.law.slice(0, heldToOf(durableState))
    this.position = 0
    this.legislator = new LegislatorCore({
      me: this.seat,
      founding: {
        parliament: '0'.repeat(32),
        roll: this.roll,
        alpha: ALPHA,
        law: { name: 'kv', version: 1 },
        format: 1,
      },
      durableState,
      batch: this.batch,
      lawAt: this.law.length,
      rolls: [],
      encodeReadmission: () => {
        throw new Error('no readmission is needed in a story, since its priests never lose their ledgers')
      },
      now: now + this.aheadMs,
      timing: TIMING,
    })
  }

  /** Stops the priest, which forgets everything that is not in its ledger. */
  leave(): void {
    this.legislator = null
  }

  /** Writes and syncs records. @returns the Synced event for the core */
  write(records: readonly LedgerRecord[]): {
    readonly type: 'Synced'
    readonly position: number
    readonly batch: number
  } {
    this.records.push(...records)
    this.position += records.length
    this.batch += 1
    return { type: 'Synced', position: this.position, batch: this.batch }
  }
}
