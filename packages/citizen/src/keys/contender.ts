import { attachedQuestion, drawable, EMPTY_QUESTION } from '@paxon/law'
import { decodeTurnAnswer, fitTurn, isThenable } from '@paxon/wire'
import type { Caller } from '../calls/caller.ts'
import { inTurn } from '../deadline.ts'
import type { CallOptions } from '../options.ts'
import type { Era } from '../premises.ts'
import type { KeyState } from './chains.ts'
import { get, gotIn } from './get-and-delete.ts'
import type { KeyQueues, Ticket } from './key-queues.ts'
import { rangeNamed } from './ranges.ts'
import type { BudgetParts, TimeBudget } from './time-budget.ts'

/** What a turn lasts beyond twice the time that the last attempt has needed, for a busy process or network. */
let SPARE_MS = 100
/**
 * How long a function may hold up this citizen's next call on the same key. After this the next one starts anyway,
 * since the function may be hung, or waiting for that next call.
 */
let HOLD_UP_MS = 1_000

export interface ContenderParts extends BudgetParts {
  readonly calls: Caller
  readonly keyQueues: KeyQueues
  readonly randomHex: (bytes: number) => string
}

/**
 * The retry loop of `update`, `expire` and `atomically`.
 * @param keys the keys that the call is known to replace, for which it joins this citizen's queues at once
 * @param attempt reads, runs the program's function and commits. It returns null only if it certainly wrote nothing.
 */
export function untilCommitted<T extends object>(
  parts: ContenderParts,
  budget: TimeBudget,
  keys: readonly string[],
  attempt: (contender: Contender) => Promise<T | null>,
): Promise<T> {
  return budget.inOneParliament(async (era) => {
    const contender = new Contender(parts, budget, era, keys)
    try {
      for (;;) {
        const ending = await attempt(contender)
        if (ending !== null) return ending
        budget.checkRetry()
        budget.checkQueue(contender.ticket)
      }
    } finally {
      contender.leave()
    }
  })
}

/**
 * Decides when a call that writes what it has read may make its next attempt, and on which values.
 *
 * The call first waits for this citizen's earlier calls on its keys. After one conflict it retries at once. After more,
 * it asks the president for a turn, in which other clients' writes of those keys wait, and pauses if it gets none.
 *
 * A lost write counts towards the account's rate limit. So if that limit has lately delayed a write, a call asks for a
 * turn as soon as it has waited in a queue or lost once. Otherwise lost writes would use up the limit, and the queues
 * would never shrink.
 */
export class Contender {
  budget: TimeBudget
  ticket: Ticket
  readonly #parts: ContenderParts
  readonly #era: Era
  /** The keys and ranges of the ticket, which a turn holds too. Those that were last found changed come last. */
  #keys: readonly string[]
  /** This call's latest read of each key. */
  readonly #reads = new Map<string, KeyState>()
  /** The id of the turn that this call has asked for, and has neither used nor given back. */
  #turn: number | null = null
  /** How the next attempt follows on the last conflict; null before the first. */
  #retry: 'at once' | 'in a turn' | null = null
  /** Whether the last write was made in a turn. */
  #hadTurn = false
  #pauses = 0
  /** How long the function's last run and the last request took, and when the last write was sent, in ms. */
  #workMs = 0
  #requestMs = 0
  #sentAt = Number.POSITIVE_INFINITY

  constructor(parts: ContenderParts, budget: TimeBudget, era: Era, keys: readonly string[]) {
    this.#parts = parts
    this.#era = era
    this.#keys = keys
    this.budget = budget
    this.ticket = parts.keyQueues.enter(keys, era)
  }

  get isQueued(): boolean {
    return this.#keys.length > 0
  }

  /** Joins the queues of `keys`, unless the call is in all of them already. */
  enqueue(keys: readonly string[]): void {
    this.#keys = keys
    if (keys.every((key) => this.ticket.has(key))) return
    this.ticket.leave()
    this.ticket = this.#parts.keyQueues.enter(keys, this.#era)
    for (const [key, state] of this.#reads) this.ticket.saw(key, state)
  }

  /** Returns the newest state of a key that this call, or another in its queue, has seen. */
  latest(key: string): KeyState | undefined {
    const [own, queued] = [this.#reads.get(key), this.ticket.latest(key)]
    return (queued?.decree ?? -1) > (own?.decree ?? -1) ? queued : own
  }

  /** Returns a state of a key that is not older than this call. Only the first use of a key reads it. */
  async read(key: string): Promise<KeyState> {
    return (this.#reads.has(key) && this.latest(key)) || (await this.readAnew(key))
  }

  async readAnew(key: string): Promise<KeyState> {
    const [{ calls, clock }, { budget }] = [this.#parts, this]
    const askedAt = clock.now()
    const got = await budget.awaitRead(get(calls, key, budget.rest()))
    this.#requestMs = clock.now() - askedAt
    return this.saw(key, got)
  }

  /** Records a state that a read or a failed write has shown. */
  saw(key: string, state: KeyState): KeyState {
    this.#reads.set(key, state)
    this.ticket.saw(key, state)
    return state
  }

  /** Reads keys again, concurrently, so that they are usually answered as of one decree. */
  async refresh(keys: Iterable<string>): Promise<void> {
    await Promise.all([...keys].map((key) => this.readAnew(key)))
  }

  /**
   * Waits until the call may make an attempt, and reads again what may have changed meanwhile.
   * @returns whether it has waited for another call
   */
  async ready(): Promise<boolean> {
    const { ticket, budget } = this
    const [waits, isLimited] = [ticket.mustWait, this.#parts.calls.isLimited()]
    const hasLost = this.#retry === 'in a turn' || (this.#retry === 'at once' && isLimited)
    if (this.#turn !== null) return false
    if (waits) await budget.awaitQueue(ticket.front(), ticket)
    const wantsTurn = hasLost || (isLimited && ticket.hasWaited)
    const mustRead = wantsTurn || (this.#retry === null && ticket.takeRead())
    const fresh = wantsTurn && !this.#isSlow ? await this.#awaitTurn() : null
    const pauses = hasLost && fresh === null
    if (pauses) await budget.backOff(this.#pauses++)
    // The calls ahead have handed on the keys of the ticket, but know nothing of other keys.
    const isStale = (key: string) => pauses || (ticket.has(key) ? mustRead : waits)
    const stale = [...this.#reads.keys()].filter((key) => isStale(key) && !fresh?.includes(key))
    if (stale.length > 0) await this.refresh(stale)
    return waits || fresh !== null
  }

  /** Runs the program's function, and measures how long a turn must last for it. */
  run<T>(start: () => T | Promise<T>): T | Promise<T> {
    const [{ clock }, { ticket }] = [this.#parts, this]
    const begunAt = clock.now()
    const running = start()
    this.#workMs = clock.now() - begunAt
    if (!isThenable(running)) return running
    const stopTimer = clock.after(HOLD_UP_MS, () => ticket.leave())
    return running.finally(() => {
      stopTimer()
      this.#workMs = clock.now() - begunAt
    })
  }

  /**
   * Returns the options for the attempt's write, which ends its turn if it has one.
   * @throws ParliamentError OVERLOADED if it is too late to write within the budget
   */
  forWrite(limits?: CallOptions): CallOptions {
    if (limits === undefined) this.budget.checkRetry()
    const [id, options] = [this.#turn, limits ?? this.budget.rest()]
    this.#hadTurn = id !== null
    this.#turn = null
    this.#sentAt = this.#parts.clock.now()
    return id === null ? options : inTurn(options, { id, keys: [], ms: 0, waitedMs: 0 })
  }

  /**
   * Records a conflict, once the call has seen the new state of what it has read. Its next turn holds the keys that it
   * replaces and those that have changed. If that has not been enough, the turn holds all that the call reads.
   * @param changed those of `read` that have changed since the attempt read them, as far as known
   */
  lost(changed: readonly string[], read: readonly string[]): void {
    this.#hadTurn ||= this.#turn !== null
    const holdsAll = this.#hadTurn || changed.length === 0
    const isRead = new Set(read)
    // A turn that cannot hold all keys holds the last ones, so those of earlier conflicts must stay near the end.
    const byUrgency = new Set([
      ...changed,
      ...this.#keys.filter((key) => isRead.has(key)).reverse(),
      ...(holdsAll ? read : []),
    ])
    this.#requestMs = Math.max(0, this.#parts.clock.now() - this.#sentAt)
    this.#giveTurnBack()
    this.enqueue([...byUrgency].reverse())
    for (const key of this.#reads.keys()) if (!isRead.has(key)) this.#reads.delete(key)
    this.budget.collided(changed[0], this.#isSlow ? this.#workMs : null)
    this.#retry = this.#retry === null && !this.#hadTurn ? 'at once' : 'in a turn'
  }

  /** Leaves the queues and gives back an unused turn, so that others need not wait. `lost` joins the queues again. */
  leave(): void {
    this.#giveTurnBack()
    this.ticket.leave()
    this.ticket = this.#parts.keyQueues.enter([], this.#era)
  }

  /** Whether the function takes too long for a turn, in which other writes would wait for it. */
  get #isSlow(): boolean {
    return this.#workMs > this.#parts.calls.times().quickMs
  }

  /** Waits for a turn. @returns the keys that its answer has read; null if no turn is offered */
  async #awaitTurn(): Promise<string[] | null> {
    const [{ calls, clock, randomHex }, { budget }] = [this.#parts, this]
    const keys = this.#keys.filter((name) => rangeNamed(name) === null)
    const [ranges, key] = [this.#keys.flatMap((name) => rangeNamed(name) ?? []), keys.at(-1)]
    const [id, askedAt] = [Number.parseInt(randomHex(6), 16), clock.now()]
    const wantedMs = SPARE_MS + 2 * (this.#workMs + this.#requestMs)
    this.#turn = id
    for (;;) {
      // The function may itself wait for a write that its turn holds back. It then still has time to finish.
      const ms = Math.ceil(Math.min(wantedMs, budget.leftMs / 2))
      const turn = fitTurn({ id, keys, ranges, ms, waitedMs: Math.floor(clock.now() - askedAt) }, calls.storeLevel())
      const question = () => (key === undefined ? EMPTY_QUESTION : attachedQuestion({ op: 'get', key }))
      const answer = await budget.awaitRead(calls.inquiry(question, inTurn(budget.rest(), turn), (answer) => answer))
      const body = decodeTurnAnswer(answer.body)
      if (body === 'waiting') continue
      if (body === 'not offered') break
      if (key === undefined) return []
      this.saw(key, gotIn({ ...answer, body }))
      return [key]
    }
    this.#turn = null
    return null
  }

  #giveTurnBack(): void {
    const { calls } = this.#parts
    if (this.#turn === null) return
    const turn = { id: this.#turn, keys: [], ms: 0, waitedMs: 0 }
    const limits = inTurn({ deadlineMs: calls.times().firstTimeoutMs }, turn)
    this.#turn = null
    // If this fails, the turn ends by itself.
    calls.inquiry(() => EMPTY_QUESTION, limits, Boolean).catch(() => {})
  }
}

drawable((draw) => {
  SPARE_MS = draw('SPARE_MS', SPARE_MS)
  HOLD_UP_MS = draw('HOLD_UP_MS', HOLD_UP_MS)
})
