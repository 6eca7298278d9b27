import { KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import {
  birthOf,
  type DurableState,
  type Event,
  emptyDurableState,
  type Founding,
  type Identity,
  LegislatorCore,
  type Message,
  NOTHING_IN_TRANSIT,
  nameOf,
  type Tag,
} from '@paxon/synod'
import type { BookForm } from '../src/index.ts'
import { type LoopListener, PriestLoop } from '../src/index.ts'
import { encodeReadmission } from '../src/law/roll-conversions.ts'
import { TICK_MS } from '../src/loop.ts'
import { Messagebook } from '../src/messagebook/messagebook.ts'
import { simulatedLedger } from './simulated-ledger.ts'

const identity = (name: string, digit: string): Identity => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(digit.repeat(16)),
})
export const ALPHA = identity('alpha', 'a')
export const BETA = identity('beta', 'b')
const GAMMA = identity('gamma', 'c')
const FOUNDING: Founding = {
  parliament: '0'.repeat(32),
  roll: [ALPHA, BETA, GAMMA].map((seat) => ({ ...seat, weight: 1 })),
  alpha: 8,
  law: { name: 'key-value', version: 1 },
  format: 1,
}
export const BALLOT = { round: 1, by: BETA }

/**
 * The loop of alpha with a simulated disk and a messenger in memory. Iterations, timers and syncs happen when the test
 * calls for them.
 */
export class Bench {
  nowMs = 0
  /** What happens, in order. */
  readonly trace: string[] = []
  readonly said: Message[] = []
  readonly broken: Error[] = []
  /** Bytes that no peer has taken yet. */
  bufferedBytes = 0
  oldestSentAt: number | null = null
  timers: { readonly due: number; readonly call: () => void }[] = []
  iterations: (() => void)[] = []
  syncs: (() => void)[] = []
  /** How long the law takes for a decree, ms. */
  rulingMs = 0
  onTick: () => void = () => {}
  onIterationEnds: () => void = () => {}
  readonly core: LegislatorCore
  readonly loop: PriestLoop
  readonly ledger: Ledger

  /** What was written in the messagebook. */
  readonly book: string[] = []
  readonly bookErrors: string[] = []
  readonly messagebook: Messagebook | null
  bookCloses = 0
  private bookIsBroken = false

  constructor({
    book,
    durableState = emptyDurableState(),
  }: { readonly book?: BookForm; readonly durableState?: DurableState } = {}) {
    const clock = {
      now: () => this.nowMs,
      after: (ms: number, call: () => void) => {
        const timer = { due: this.nowMs + ms, call }
        this.timers.push(timer)
        return () => {
          this.timers = this.timers.filter((other) => other !== timer)
        }
      },
    }
    this.ledger = simulatedLedger({ me: ALPHA, later: (call) => this.syncs.push(call), now: clock.now })
    this.core = new LegislatorCore({
      me: ALPHA,
      founding: FOUNDING,
      durableState,
      batch: 0,
      lawAt: 0,
      rolls: [],
      encodeReadmission,
      now: 0,
    })
    const { step } = this.core
    this.core.step = (event: Event, now: number) => {
      if (event.type === 'Tick') this.trace.push(`tick late ${event.lateMs}`)
      else this.trace.push(event.type === 'Received' ? `step ${event.message.type}` : `step ${event.type}`)
      return step.call(this.core, event, now)
    }
    const listener: LoopListener = {
      onProposed: () => {},
      onFailed: (tag: Tag, why) => this.trace.push(`failed ${tag} ${why}`),
      onConfirmed: () => {},
      onApplied: (number) => {
        this.trace.push(`ruling ${number}`)
        this.nowMs += this.rulingMs
      },
      onNotice: () => {},
      onIterationEnds: () => this.onIterationEnds(),
      onIterationEnded: () => this.trace.push('iteration ended'),
      onUnreadable: ({ message }) => this.trace.push(`unreadable: ${message}`),
      onPageWanted: () => undefined,
      onTick: () => this.onTick(),
    }
    this.messagebook = book === undefined ? null : this.openBook(book)
    this.loop = new PriestLoop({
      me: ALPHA,
      core: this.core,
      ledger: this.ledger,
      messenger: {
        send: (to, message) => {
          this.said.push(message)
          this.trace.push(`${message.type} to ${to}`)
        },
        flush: () => this.trace.push('flush'),
        bufferedBytes: () => this.bufferedBytes,
        transitOf: () => ({ ...NOTHING_IN_TRANSIT, oldestSentAt: this.oldestSentAt }),
      },
      law: Object.assign(new LawExecutor(new KeyValueLaw()), { roll: null }),
      clock,
      chance: () => 0.5,
      endOfTurn: (call) => this.iterations.push(call),
      listener,
      messagebook: this.messagebook,
      onBroken: (error) => this.broken.push(error),
    })
    this.ledger.onSynced = (position, batch) => this.loop.onSynced(position, batch)
    for (const peer of [BETA, GAMMA])
      this.loop.post({ type: 'PeerMet', peer, remembers: 0, remembersBefore: 0, remembersLater: false })
    this.iteration()
    this.trace.length = 0
  }

  private openBook(form: BookForm): Messagebook {
    const append = (parts: readonly Uint8Array[]) => {
      if (this.bookIsBroken) throw new Error('no space')
      this.trace.push('book')
      this.book.push(...Buffer.concat(parts).toString().split('\n').slice(0, -1))
    }
    const close = (): void => {
      this.bookCloses += 1
    }
    return new Messagebook({
      file: { seq: 0, at: () => 7, append, close },
      form,
      founding: FOUNDING,
      durableState: emptyDurableState(),
      start: 1,
      boot: null,
      core: this.core,
      onFailed: (error) => this.bookErrors.push(error.message),
    })
  }

  breakBook(): void {
    this.bookIsBroken = true
  }

  /** The lines written since the last call. */
  bookLines(): Record<string, unknown>[] {
    return this.book.splice(0).map((line) => JSON.parse(line))
  }

  /** Makes alpha president: beta hands over, promises and votes, and alpha's first olive-day decree passes. */
  preside(): void {
    this.hear({ type: 'Beat', ballot: BALLOT, beat: 1, majority: true, upTo: 0, batch: 0 })
    this.hear({ type: 'Handover', ballot: BALLOT, heldTo: 0 })
    for (let iterations = 0; iterations < 4; iterations++) {
      this.iteration()
      this.sync()
    }
    const ballot = this.core.lastTried
    if (ballot === null) throw new Error('alpha does not stand')
    this.hear({ type: 'LastVote', ballot, after: 0, passedTo: 0, from: 1, to: null, votes: [], passed: [] })
    this.iteration()
    this.sync()
    this.iteration()
    this.hear({ type: 'Voted', ballot, from: 1, to: 1 })
    this.iteration()
    this.sync()
    this.iteration()
    this.sleep()
    this.iteration()
  }

  /** Time passes until the next timer, which an idle loop sets further ahead than a tick. */
  sleep(): void {
    this.nowMs = Math.min(...this.timers.map(({ due }) => due))
    this.fire()
  }

  hear(message: Message): void {
    this.loop.post({ type: 'Received', from: BETA, message })
  }

  iteration(): void {
    for (const call of this.iterations.splice(0)) call()
  }

  /** The sync under way ends. */
  sync(): void {
    for (const call of this.syncs.splice(0)) call()
  }

  /** The next tick comes in time. */
  tick(): void {
    this.nowMs += TICK_MS
    this.fire()
  }

  /** Fires all timers that are due, as after a pause of the process. */
  fire(): void {
    const due = this.timers.filter((timer) => timer.due <= this.nowMs)
    this.timers = this.timers.filter((timer) => timer.due > this.nowMs)
    for (const timer of due) timer.call()
  }

  taken(): string[] {
    return this.trace.splice(0)
  }
}
