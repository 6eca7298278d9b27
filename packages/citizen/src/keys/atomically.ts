import { warn } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'
import { storedIn } from '../calls/law-calls.js'
import { checkFunction } from '../options.js'
import { Attempt, type Ending, type TxCall } from './attempt.js'
import { checkHeld, type Fence, NO_FENCE, type WriteOptions } from './fence.js'
import { PlainReads } from './plain-reads.js'
import { TimeBudget } from './time-budget.js'
import { type TransactStep, transact } from './transactions.js'
import type { KeyState, Turn } from './turns.js'
import { readState, type UpdateParts } from './updates.js'
import { termsOf } from './write-options.js'

/** Options of `atomically`. */
export interface AtomicallyOptions extends WriteOptions {
  /** As for every write. It counts as one of the reads. */
  readonly lock?:
    | { readonly name: string; readonly token: number }
    | { readonly tokens: Readonly<Record<string, number>>; readonly name?: undefined; readonly token?: undefined }
    | undefined
}

/** These refuse a transaction before its conditions are looked at, so reads that never were true may be the cause. */
const REFUSED_UNCHECKED: readonly ErrorCode[] = ['BAD_REQUEST', 'TOO_LARGE', 'FORBIDDEN']

const ATOMICALLY: TxCall = {
  name: 'atomically',
  ownSteps: 0,
  onLate: ({ message }) => warn('PAXON_LATE_WRITE', message),
}

type States = ReadonlyMap<string, KeyState>

/** Runs a function until all that it has read is still true when its writes pass. */
export async function atomically<T>(
  parts: UpdateParts,
  work: (tx: Attempt) => T | Promise<T>,
  options?: AtomicallyOptions,
): Promise<T> {
  checkFunction('The work of atomically', work)
  const ending = await new AtomicCall(parts, options).run(work)
  if ('error' in ending) throw ending.error
  return ending.result
}

/** One call of `atomically`. Its keys are only known once its function has run, so it takes its turn after that. */
class AtomicCall {
  readonly #parts: UpdateParts
  readonly #budget: TimeBudget
  readonly #fence: Fence
  readonly #plainReads: PlainReads
  #turn: Turn | undefined
  /** Its place among the calls that replace a key after a plain get. */
  #plainTurn: Turn | undefined
  /** The keys at which it cannot do without a turn, since it reads them through `tx`. */
  #txKeys: readonly string[] = []
  /** What the next attempt need not read. None of it is older than a read of this call. */
  #known: States = new Map()
  #longestRunMs = 0

  constructor(parts: UpdateParts, options: AtomicallyOptions | undefined) {
    this.#fence = termsOf('atomically', options).fence
    this.#parts = parts
    this.#budget = new TimeBudget(parts, options)
    this.#plainReads = new PlainReads(parts)
  }

  async run<T>(work: (tx: Attempt) => T | Promise<T>): Promise<Ending<T>> {
    try {
      for (;;) {
        const begunAt = this.#parts.clock.now()
        const { attempt, ending } = await this.#attempt(work)
        const { reads, writes } = attempt
        if ('result' in ending && this.#turn === undefined) {
          // Calls that only read the same key do not collide, so they do not wait for each other.
          const replaced = [...reads.keys()].filter((key) => writes.has(key))
          if (replaced.length > 0) await this.#takeTurn(replaced, reads)
          if (replaced.length > 0 && changedKeys(reads, this.#known).length > 0) continue
        }
        const confirmed = await this.#confirm(attempt, ending)
        if (confirmed !== null) return confirmed
        await this.#prepareRetry(reads, begunAt)
      }
    } finally {
      this.#plainReads.close()
      this.#leave()
    }
  }

  #leave(): void {
    this.#turn?.leave()
    this.#plainTurn?.leave()
  }

  #saw(key: string, state: KeyState): void {
    this.#turn?.saw(key, state)
    this.#plainTurn?.saw(key, state)
  }

  /**
   * How much longer plain gets may hold up this call. They must not cost it its deadline, because nobody knows whether
   * its writes depend on them: a correct program may only log the value that it replaces. The calls that
   * need the same turn also need time, since they cannot run side by side.
   * @param turnMs the length of a turn in a queue whose pace is unknown
   */
  #spareMs(turnMs = 0): number {
    const { turns, clock } = this.#parts
    const queueMs = Math.max(0, ...this.#txKeys.map((key) => turns.backlog.othersMs(key, turnMs)))
    return Math.max(0, this.#budget.spareUntil - queueMs - this.#longestRunMs - clock.now())
  }

  async #attempt<T>(work: (tx: Attempt) => T | Promise<T>) {
    const underWay = new Set<Promise<unknown>>()
    const readKey = async (key: string) => {
      const known = this.#known.get(key)
      if (known !== undefined) return known
      const read = readState(this.#parts, key, this.#budget.rest())
      underWay.add(read)
      return await read
    }
    const attempt = new Attempt(readKey, this.#fence.conditions.length, ATOMICALLY)
    const begunAt = this.#parts.clock.now()
    const running = this.#plainReads.beginRun(() => attempt.run(work))
    try {
      const turns = this.#turn && { leave: () => this.#leave() }
      const ending = await this.#budget.awaitProgram('The function of atomically', running, turns)
      this.#longestRunMs = Math.max(this.#longestRunMs, this.#parts.clock.now() - begunAt)
      this.#plainReads.endRun('result' in ending ? attempt : null, this.#spareMs() === 0)
      return { attempt, ending }
    } catch (error) {
      attempt.end(error)
      // A read has the same deadline. If the function waits for one, its error tells the cause.
      await Promise.all(underWay)
      throw error
    }
  }

  /** Writes what the function wants. @returns how the call ends; null if a condition does not hold */
  async #confirm<T>(attempt: Attempt, ending: Ending<T>): Promise<Ending<T> | null> {
    const { reads, writes } = attempt
    if ('error' in ending) {
      // It comes from another call within the function, which would be repeated with it.
      if (ending.error instanceof ParliamentError && ending.error.outcome === 'unknown') return ending
      return wereTrueTogether(reads) || (await this.#pass(reads, NO_FENCE, [])) !== null ? ending : null
    }
    if (writes.size === 0 && this.#fence.conditions.length === 0 && wereTrueTogether(reads)) return ending
    try {
      const steps = [...writes].map(([key, put]) => put ?? { delete: key })
      const decree = await this.#pass(reads, this.#fence, steps)
      if (decree === null) return null
      this.#tellTurn(attempt, decree)
      return ending
    } catch (error) {
      const isTooLarge = error instanceof ParliamentError && error.code === 'TOO_LARGE'
      if (isTooLarge && this.#plainReads.withdrawOne(attempt)) return await this.#confirm(attempt, ending)
      const isUnchecked = error instanceof ParliamentError && REFUSED_UNCHECKED.includes(error.code)
      if (isUnchecked) return await this.#confirm(attempt, { error })
      throw error
    }
  }

  /** @returns the number of the decree, or null if a condition does not hold */
  async #pass(reads: States, fence: Fence, then: readonly TransactStep[]): Promise<number | null> {
    this.#budget.checkRetry()
    const conditions = [...[...reads].map(([key, { version }]) => ({ key, version })), ...fence.conditions]
    try {
      const { ok, decree } = await transact(this.#parts.calls, { if: conditions, then }, this.#budget.rest())
      return ok ? decree : null
    } catch (error) {
      if (then.length > 0 || !(error instanceof ParliamentError) || error.outcome === 'none') throw error
      const code = error.code === 'OUTCOME_UNKNOWN' ? 'NO_MAJORITY' : error.code
      const message = `The parliament has not confirmed the reads of atomically (${error.code}). Nothing was written.`
      throw new ParliamentError(code, message, 'none', { cause: error })
    }
  }

  /** Lets the next in the queues begin with the state that this call leaves. */
  #tellTurn({ reads, writes }: Attempt, decree: number): void {
    for (const [key, read] of reads) {
      const put = writes.get(key)
      const ttlMs = put?.keepTtl ? read.ttlMs : put?.ttlMs
      const written = storedIn({ value: put?.value ?? null, version: decree, ...(ttlMs !== undefined && { ttlMs }) })
      this.#saw(key, { ...(put === undefined ? read : written), decree })
    }
  }

  async #prepareRetry(reads: States, begunAt: number): Promise<void> {
    await checkHeld(this.#parts.calls, this.#fence, this.#budget.rest())
    await this.#readAnew(reads)
    const changed = changedKeys(reads, this.#known)
    const [key = reads.keys().next().value ?? ''] = changed
    // After a conflict of a plain get, the calls that wait go first, since this one may need many more runs.
    // It keeps its place if it has no time to wait for them, and then its own attempts tell the pace of the queue.
    const isPlain = (each: string) => this.#plainReads.hasAdopted(each)
    const pauseMsMax = changed.some(isPlain) ? this.#spareMs(this.#longestRunMs) : Infinity
    const yields = changed.some(isPlain) && pauseMsMax > 0
    const { turns, clock } = this.#parts
    if (yields) this.#turn?.leave()
    else if (pauseMsMax === 0) for (const each of this.#txKeys) turns.backlog.noteTurn(each, clock.now() - begunAt)
    if ((await this.#budget.collided(key, pauseMsMax)) === 'paused') await this.#readAnew(reads)
    const waitsFor = (each: string) => this.#turn?.latest(each) !== undefined
    // This citizen's own writes of a key that the function only reads may leave no gap, unless it has a turn there too.
    if (yields || !changed.every((each) => isPlain(each) || waitsFor(each)))
      await this.#takeTurn([...changed, ...[...reads.keys()].filter(waitsFor)], this.#known)
  }

  /**
   * Calls with plain gets first wait for each other. So `update` and `tx.get`, which cannot do without their turn, find
   * only one of them ahead.
   * @param reads what this call has read last, of these keys and others
   */
  async #takeTurn(keys: readonly string[], reads: States): Promise<void> {
    this.#turn?.leave()
    this.#known = reads
    const plain = keys.filter((key) => this.#plainReads.hasAdopted(key))
    this.#txKeys = keys.filter((key) => !plain.includes(key))
    if (plain.length > 0 && this.#plainTurn === undefined) {
      this.#plainTurn = this.#parts.plainTurns.enter(plain)
      const { backlog } = this.#parts.turns
      for (const key of this.#txKeys) backlog.add(key)
      try {
        await this.#awaitTurn(this.#plainTurn, plain)
      } finally {
        for (const key of this.#txKeys) backlog.remove(key)
      }
    }
    const wanted = this.#txKeys.length > 0 ? this.#txKeys : plain
    this.#turn = this.#parts.turns.enter(wanted)
    await this.#awaitTurn(this.#turn, wanted)
  }

  /** A turn that only plain gets need is given up when the call has no more time to spare. */
  async #awaitTurn(turn: Turn, keys: readonly string[]): Promise<void> {
    const reads = this.#known
    const told = (): States => new Map([...reads].map(([key, state]) => [key, turn.latest(key) ?? state]))
    for (const [key, state] of reads) turn.saw(key, state)
    if (!turn.hasBegun()) {
      const isPlain = keys.every((key) => this.#plainReads.hasAdopted(key))
      const cancel = isPlain ? this.#parts.clock.after(this.#spareMs(this.#longestRunMs), turn.leave) : undefined
      await this.#budget.awaitTurn(turn.begun, keys[0] ?? '').finally(cancel)
      // Of a key without a queue, nobody has told what happened during the wait.
      // A new run repeats its plain gets anyway.
      const runsAgain = changedKeys(reads, told()).length > 0
      const isUnknown = (key: string) => !keys.includes(key) && !(runsAgain && this.#plainReads.hasAdopted(key))
      if (turn.readsAnew || [...reads.keys()].some(isUnknown)) return await this.#readAnew(reads)
    }
    this.#known = told()
  }

  /** The reads travel together, so they are mostly answered as of one decree. */
  async #readAnew(reads: States): Promise<void> {
    const read = async (key: string) => [key, await readState(this.#parts, key, this.#budget.rest())] as const
    this.#known = new Map(await Promise.all([...reads.keys()].map(read)))
    for (const [key, state] of this.#known) this.#saw(key, state)
  }
}

/**
 * Whether the reads themselves prove a moment at which all were true, which saves a decree. A value was there from its
 * version until its read. An absent key is only known to be absent as of its read: it may have come and gone.
 */
export function wereTrueTogether(reads: States): boolean {
  const earliest = Math.min(...[...reads.values()].map(({ decree }) => decree))
  return [...reads.values()].every(({ version, decree }) => (version ?? decree) <= earliest)
}

const changedKeys = (before: States, now: States): string[] =>
  [...before.keys()].filter((key) => before.get(key)?.version !== now.get(key)?.version)
