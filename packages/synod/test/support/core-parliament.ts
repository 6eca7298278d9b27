import { decreeOf } from '../../../../testing/synod/transcript.ts'
import { type Ballot, ballotText, type Message } from '../../src/index.ts'
import { type Letter, type ScriptedOptions, ScriptedParliament } from './scripted-parliament.ts'

/**
 * The random number of a priest that waits long before it stands, so that only the priests stand that the test names.
 */
const PATIENT = 0.99
/** How long a message takes in {@link CoreParliament.live}, ms. */
const LETTER_MS = 10

export interface CoreParliamentOptions extends ScriptedOptions {
  /** Says which messages are lost in {@link CoreParliament.live}. */
  readonly loses?: (message: Message) => boolean
  /** How likely a message arrives within 10 ms in {@link CoreParliament.live}; default 1. */
  readonly arrives?: number
  /** How long a message takes in {@link CoreParliament.live}, ms; default and least 10. */
  readonly takesMs?: (message: Message) => number
}

/**
 * A {@link ScriptedParliament} with the steps that tests need most, from one petition to a parliament that runs by
 * itself ({@link live}).
 */
export class CoreParliament extends ScriptedParliament {
  private readonly loses: (message: Message) => boolean
  private readonly arrives: number
  private readonly takesMs: (message: Message) => number
  private readonly sentAt = new WeakMap<Letter, number>()
  private readonly cutLinks = new Set<string>()
  private tags = 0

  constructor(options: CoreParliamentOptions = {}) {
    super(options)
    this.loses = options.loses ?? (() => false)
    this.arrives = options.arrives ?? 1
    this.takesMs = options.takesMs ?? (() => LETTER_MS)
    this.quietly(() => {
      for (const name of this.names) {
        this.meetOthers(name)
        this.tick(name, { chance: PATIENT })
      }
    })
    this.pool.length = 0
  }

  // Time.

  wait(ms: number): void {
    this.now += ms
    this.transcript.tell(() => `${ms} ms go by`)
  }

  tick(name: string, { chance = 0, lateMs = 0, stalledMs = 0 } = {}): void {
    this.transcript.tellBefore(`${name}'s clock ticks`, () => {
      this.step(name, { type: 'Tick', chance, lateMs, stalledMs })
    })
  }

  // Citizens and god.

  /** @returns the tag of the first */
  petition(name: string, ...texts: string[]): number {
    this.transcript.tell(() => `${name} is asked for ${texts.join(', ')}`)
    const first = this.tags + 1
    const petitions = texts.map((text) => ({ decree: decreeOf(text), tag: this.tag(text) }))
    this.step(name, { type: 'Petition', petitions })
    return first
  }

  inquire(name: string, canWait = false): number {
    const tag = this.tag(`inquiry ${this.tags + 1}`)
    this.transcript.tell(() => `${name} is asked inquiry ${tag}`)
    this.step(name, { type: 'Inquiry', tags: [tag], canWait })
    return tag
  }

  private tag(text: string): number {
    this.tags += 1
    this.asked.set(this.tags, text)
    return this.tags
  }

  textOf(tag: number): string {
    return this.asked.get(tag) ?? ''
  }

  /** The priest is told to leave: by SIGTERM, or by god who says that all leave. */
  leave(name: string, { all = false } = {}): void {
    this.transcript.tell(() => `${name} is told to leave`)
    this.step(name, { type: 'Leave', all })
  }

  // Presidents.

  /** Time goes by until this priest stands, because these others hear no president either. */
  elect(name: string, others: readonly string[]): void {
    this.quietly(() => {
      // After ballots that came to nothing its election time is up to four times as long.
      for (let i = 0; i < 4 && !this.standsUnsynced(name); i++) this.waitToStand(name, others)
    })
    if (!this.standsUnsynced(name)) throw new Error(`${name} does not stand`)
    this.transcript.tell(() => `${name} stands for president in ballot ${ballotText(this.core(name).lastTried)}`)
  }

  private waitToStand(name: string, others: readonly string[]): void {
    this.now += this.timing.electionMs
    this.dropAsking(name)
    this.tick(name)
    for (const other of others) {
      this.deliverAll(name, other, 'Ask')
      this.deliverAll(other, name, 'AskAnswer')
    }
    for (let i = 0; i < 50 && !this.standsUnsynced(name); i++) {
      this.now += 10
      this.tick(name)
    }
    this.dropAsking(name)
  }

  private dropAsking(name: string): void {
    this.drop(name, null, 'Ask')
    this.drop(null, name, 'AskAnswer')
  }

  private standsUnsynced(name: string): boolean {
    let synced: Ballot | null = null
    for (const record of this.ledger(name)) if (record.type === 'LastTried') synced = record.ballot
    return this.core(name).lastTried !== synced
  }

  /**
   * Steps 1 to 3, which the transcript leaves out: the priest presides by the LastVotes of these others, and its
   * olive-day is on its way.
   */
  preside(name: string, others: readonly string[]): void {
    this.quietly(() => {
      this.elect(name, others)
      this.settle(name)
      for (const other of others) {
        this.deliver(name, other, 'NextBallot')
        this.settle(other)
        this.deliverAll(other, name, 'LastVote')
        this.settle(name)
      }
    })
    if (!this.core(name).presides) throw new Error(`${name} does not preside`)
  }

  /** Steps 4 and 5 for these priests: each receives the BeginBallots on their way and votes, and its votes arrive. */
  vote(president: string, ...voters: string[]): void {
    for (const voter of voters) {
      this.deliverAll(president, voter, 'BeginBallot')
      this.settle(voter)
      this.deliverAll(voter, president, 'Voted')
    }
    this.settle(president)
  }

  /** The priest presides by these others, and they have passed its olive-day. The transcript leaves that out. */
  install(name: string, others: readonly string[]): void {
    this.preside(name, others)
    this.quietly(() => this.vote(name, ...others))
  }

  // Running by itself.

  /** Every message arrives and every write is synced, until nothing more happens. No time goes by. */
  settleAll(): void {
    for (;;) {
      for (const name of this.names) this.settle(name)
      const [letter] = this.pool
      if (letter === undefined) return
      this.arrive(letter, false)
    }
  }

  /** Messages between these two are lost from now on. `oneWay`: only those from the first to the second. */
  cut(a: string, b: string, oneWay = false): void {
    this.cutLinks.add(`${a} ${b}`)
    if (!oneWay) this.cutLinks.add(`${b} ${a}`)
  }

  heal(): void {
    this.cutLinks.clear()
  }

  isCut(letter: Letter): boolean {
    return this.cutLinks.has(`${letter.from.name} ${letter.to}`)
  }

  private isDue(letter: Letter): boolean {
    const sentAt = this.sentAt.get(letter) ?? this.now - LETTER_MS
    this.sentAt.set(letter, sentAt)
    return this.now - sentAt >= this.takesMs(letter.message)
  }

  /**
   * The parliament runs by itself for so long, or until a condition holds. Clocks tick every 10 ms, messages take 10
   * ms, and ledgers are synced at once.
   * @returns whether the condition held
   */
  live(ms: number, chance: () => number, until: () => boolean = () => false): boolean {
    for (const end = this.now + ms; this.now < end;) {
      if (until()) return true
      this.now += LETTER_MS
      const arriving = this.pool.filter((letter) => this.isDue(letter))
      for (const name of this.names) if (this.isPresent(name)) this.tick(name, { chance: chance() })
      for (const letter of arriving) {
        if (this.arrives < 1 && chance() >= this.arrives) continue
        if (this.isCut(letter) || this.loses(letter.message)) this.lose(letter)
        else this.arrive(letter, false)
      }
      for (const name of this.names) {
        this.settle(name)
        this.apply(name)
      }
    }
    return until()
  }
}
