import { warn } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'
import { storedIn } from '../calls/law-calls.js'
import { checkFunction } from '../options.js'
import type { Era } from '../premises.js'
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
  /** Commits only while this lock is held, as for any write. It counts toward the limit on reads and writes. */
  readonly lock?:
    | { readonly name: string; readonly token: number }
    | { readonly tokens: Readonly<Record<string, number>>; readonly name?: undefined; readonly token?: undefined }
    | undefined
}

/**
 * Errors with which a transaction is refused before its reads are validated. Inconsistent reads may have led the
 * function to build the bad transaction. So the reads are checked first, and a conflict causes a retry instead of the
 * error.
 */
const REFUSED_UNCHECKED: readonly ErrorCode[] = ['BAD_REQUEST', 'TOO_LARGE', 'FORBIDDEN']

const ATOMICALLY: TxCall = {
  name: 'atomically',
  ownSteps: 0,
  onLate: ({ message }) => warn('PAXON_LATE_WRITE', message),
}

type States = ReadonlyMap<string, KeyState>

/** Runs `work` repeatedly until its reads are still current when its writes pass. */
export async function atomically<T>(
  parts: UpdateParts,
  work: (tx: Attempt) => T | Promise<T>,
  options?: AtomicallyOptions,
): Promise<T> {
  checkFunction('The work of atomically', work)
  const { fence } = termsOf('atomically', options)
  const budget = new TimeBudget(parts, options)
  return await budget.inOneParliament(async (era) => {
    const ending = await new AtomicCall(parts, fence, budget, era).run(work)
    if ('error' in ending) throw ending.error
    return ending.result
  })
}

/**
 * One call of `atomically`, in one parliament. To avoid conflicts, a citizen's calls that write the same key wait in a
 * queue for that key. This call joins the queues after the first run of its function, which reveals the keys.
 */
class AtomicCall {
  readonly #parts: UpdateParts
  readonly #budget: TimeBudget
  readonly #fence: Fence
  readonly #era: Era
  readonly #plainReads: PlainReads
  #turn: Turn | undefined
  /**
   * This call's place in an extra queue, used only for keys that the function read with `citizen.get` instead of
   * `tx.get`.
   */
  #plainTurn: Turn | undefined
  /** The keys that this call has queued for, without those that the function read with `citizen.get`. */
  #txKeys: readonly string[] = []
  /**
   * Cached values that the next run of the function gets instead of reading the keys again. None is older than this
   * call's own last read of its key.
   */
  #known: States = new Map()
  #longestRunMs = 0

  constructor(parts: UpdateParts, fence: Fence, budget: TimeBudget, era: Era) {
    this.#fence = fence
    this.#era = era
    this.#parts = parts
    this.#budget = budget
    this.#plainReads = new PlainReads(parts)
  }

  async run<T>(work: (tx: Attempt) => T | Promise<T>): Promise<Ending<T>> {
    try {
      for (;;) {
        const begunAt = this.#parts.clock.now()
        const { attempt, ending } = await this.#attempt(work)
        const { reads, writes } = attempt
        if ('result' in ending && this.#turn === undefined) {
          // Wait in line only for keys that the function both reads and writes. Calls that only read a key do not
          // conflict with each other.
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
   * Returns how many ms this call can spare for validating reads made with `citizen.get` instead of `tx.get`.
   *
   * That validation is optional, since the program may only be logging the value. So it must leave enough time for this
   * call's write, and for the other calls queued for the same keys.
   * @param turnMs the assumed duration of each queued call, until that has been measured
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
      // The function may have timed out because one of its reads did. If so, throw the read's error, which names the
      // real cause.
      await Promise.all(underWay)
      throw error
    }
  }

  /** Validates the attempt's reads and commits its writes. @returns the call's result or error; null on a conflict */
  async #confirm<T>(attempt: Attempt, ending: Ending<T>): Promise<Ending<T> | null> {
    const { reads, writes } = attempt
    if ('error' in ending) {
      // The function threw an error with the outcome `unknown`, so a write that it made outside of `tx` may have
      // passed. Do not retry, since that could repeat the write.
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
      // A refusal with the outcome `unknown` answers a retry, whose first attempt may have passed.
      if (!(error instanceof ParliamentError) || error.outcome === 'unknown') throw error
      const hasShrunk = error.code === 'TOO_LARGE' && this.#plainReads.withdrawOne(attempt)
      if (hasShrunk) return await this.#confirm(attempt, ending)
      if (REFUSED_UNCHECKED.includes(error.code)) return await this.#confirm(attempt, { error })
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

  /** Passes the committed values to the calls queued for these keys, so that they need not read them. */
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
    // A conflict at a key read with `citizen.get` (not `tx.get`) may take many retries. If there is time to spare,
    // leave the queue, so that the calls behind this one can go first. Otherwise stay in front, and record how long
    // this attempt took, for estimates of the queue's speed.
    const isPlain = (each: string) => this.#plainReads.hasAdopted(each)
    const pauseMsMax = changed.some(isPlain) ? this.#spareMs(this.#longestRunMs) : Infinity
    const yields = changed.some(isPlain) && pauseMsMax > 0
    const { turns, clock } = this.#parts
    if (yields) this.#turn?.leave()
    else if (pauseMsMax === 0) for (const each of this.#txKeys) turns.backlog.noteTurn(each, clock.now() - begunAt)
    if ((await this.#budget.collided(key, pauseMsMax)) === 'paused') await this.#readAnew(reads)
    const waitsFor = (each: string) => this.#turn?.latest(each) !== undefined
    // Also queue for changed keys that the function only reads. Otherwise this citizen's own updates could keep
    // changing those keys, and this call would never commit.
    if (yields || !changed.every((each) => isPlain(each) || waitsFor(each)))
      await this.#takeTurn([...changed, ...[...reads.keys()].filter(waitsFor)], this.#known)
  }

  /**
   * Waits until this call is first in the queues of `keys`.
   *
   * Keys read with `citizen.get` have an extra queue in front of the main one. It admits one call at a time, so that
   * such calls cannot fill the main queue and delay `update` and `tx.get`.
   * @param reads this call's latest reads, of all keys
   */
  async #takeTurn(keys: readonly string[], reads: States): Promise<void> {
    this.#turn?.leave()
    this.#known = reads
    const plain = keys.filter((key) => this.#plainReads.hasAdopted(key))
    this.#txKeys = keys.filter((key) => !plain.includes(key))
    if (plain.length > 0 && this.#plainTurn === undefined) {
      this.#plainTurn = this.#parts.plainTurns.enter(plain, this.#era)
      const { backlog } = this.#parts.turns
      for (const key of this.#txKeys) backlog.add(key)
      try {
        await this.#awaitTurn(this.#plainTurn, plain)
      } finally {
        for (const key of this.#txKeys) backlog.remove(key)
      }
    }
    const wanted = this.#txKeys.length > 0 ? this.#txKeys : plain
    this.#turn = this.#parts.turns.enter(wanted, this.#era)
    await this.#awaitTurn(this.#turn, wanted)
  }

  /**
   * Waits until this call is first in the queues of `keys`, and refreshes `#known`. If the function read all these keys
   * with `citizen.get`, the call stops waiting when its deadline gets close.
   */
  async #awaitTurn(turn: Turn, keys: readonly string[]): Promise<void> {
    const reads = this.#known
    const told = (): States => new Map([...reads].map(([key, state]) => [key, turn.latest(key) ?? state]))
    for (const [key, state] of reads) turn.saw(key, state)
    if (!turn.hasBegun()) {
      const isPlain = keys.every((key) => this.#plainReads.hasAdopted(key))
      const cancel = isPlain ? this.#parts.clock.after(this.#spareMs(this.#longestRunMs), turn.leave) : undefined
      await this.#budget.awaitTurn(turn.begun, keys[0] ?? '').finally(cancel)
      // The calls ahead of us have reported the latest values of `keys`. Other keys may have changed during the wait,
      // so read again if there are any. A key read with `citizen.get` does not count if the function will rerun and
      // read it anyway.
      const runsAgain = changedKeys(reads, told()).length > 0
      const isUnknown = (key: string) => !keys.includes(key) && !(runsAgain && this.#plainReads.hasAdopted(key))
      if (turn.readsAnew || [...reads.keys()].some(isUnknown)) return await this.#readAnew(reads)
    }
    this.#known = told()
  }

  /** Reads all keys again, concurrently, so that they are usually answered as of one decree. */
  async #readAnew(reads: States): Promise<void> {
    const read = async (key: string) => [key, await readState(this.#parts, key, this.#budget.rest())] as const
    this.#known = new Map(await Promise.all([...reads.keys()].map(read)))
    for (const [key, state] of this.#known) this.#saw(key, state)
  }
}

/**
 * Whether there is one decree at which all these reads were current. If so, they are consistent, and need no further
 * validation.
 *
 * For example, a value with version 5 that was read at decree 9 was current from 5 to 9. For a missing key, the range
 * is only the decree of its read. All these ranges must overlap.
 */
export function wereTrueTogether(reads: States): boolean {
  const earliest = Math.min(...[...reads.values()].map(({ decree }) => decree))
  return [...reads.values()].every(({ version, decree }) => (version ?? decree) <= earliest)
}

const changedKeys = (before: States, now: States): string[] =>
  [...before.keys()].filter((key) => before.get(key)?.version !== now.get(key)?.version)
