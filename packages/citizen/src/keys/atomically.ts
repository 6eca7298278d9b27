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
  /** Commits only while this lock is held, as for any write. It counts toward the limit on reads and writes. */
  readonly lock?:
    | { readonly name: string; readonly token: number }
    | { readonly tokens: Readonly<Record<string, number>>; readonly name?: undefined; readonly token?: undefined }
    | undefined
}

/**
 * Errors that reject a transaction before its reads are validated. The function may have built a bad transaction only
 * because it saw inconsistent reads, so those are checked before the error is reported.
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
  const ending = await new AtomicCall(parts, options).run(work)
  if ('error' in ending) throw ending.error
  return ending.result
}

/**
 * One call of `atomically`. A citizen's calls that write the same key take turns, to avoid conflicts. This call's keys
 * are known only after its function has run once, so it joins their queues only then.
 */
class AtomicCall {
  readonly #parts: UpdateParts
  readonly #budget: TimeBudget
  readonly #fence: Fence
  readonly #plainReads: PlainReads
  #turn: Turn | undefined
  /**
   * This call's place in a second queue, for calls that read a key with `citizen.get` instead of `tx.get`, and then
   * write it.
   */
  #plainTurn: Turn | undefined
  /**
   * The keys that the function reads through `tx`, and for which the call has queued. It must wait for its turn at
   * these. For keys read with `citizen.get`, it may give up waiting.
   */
  #txKeys: readonly string[] = []
  /**
   * Values that the next attempt can use without reading them again. Each is at least as recent as this call's own read
   * of that key.
   */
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
          // Queue only for keys both read and written: calls that only read a key do not conflict.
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
   * Returns how many more ms this call may spend on conflicts at keys that its function read with `citizen.get` instead
   * of `tx.get`.
   *
   * Checking such reads is optional, and must not make the call miss its deadline: a correct program may merely log the
   * old value. Time is also reserved for the other calls queued at the same keys.
   * @param turnMs how long to assume that each queued call takes, until that has been measured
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
      // The function's reads have the same deadline as the function. If it timed out while waiting for a read, throw
      // that read's error, which names the real cause.
      await Promise.all(underWay)
      throw error
    }
  }

  /** Validates the attempt's reads and commits its writes. @returns the call's result or error; null on a conflict */
  async #confirm<T>(attempt: Attempt, ending: Ending<T>): Promise<Ending<T> | null> {
    const { reads, writes } = attempt
    if ('error' in ending) {
      // The function threw an unknown outcome, so a write that it made outside of `tx` may have passed. Do not run it
      // again, which could repeat that write.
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
    // If the conflict was at a key read with `citizen.get` instead of `tx.get`, this call may need many more runs. So
    // it gives up its turn, and lets the queued calls go first. If it has no time to wait for them, it keeps its turn.
    // The duration of its attempt is then recorded, as an estimate of how fast the queue moves.
    const isPlain = (each: string) => this.#plainReads.hasAdopted(each)
    const pauseMsMax = changed.some(isPlain) ? this.#spareMs(this.#longestRunMs) : Infinity
    const yields = changed.some(isPlain) && pauseMsMax > 0
    const { turns, clock } = this.#parts
    if (yields) this.#turn?.leave()
    else if (pauseMsMax === 0) for (const each of this.#txKeys) turns.backlog.noteTurn(each, clock.now() - begunAt)
    if ((await this.#budget.collided(key, pauseMsMax)) === 'paused') await this.#readAnew(reads)
    const waitsFor = (each: string) => this.#turn?.latest(each) !== undefined
    // Also queue for changed keys that the function only reads. Otherwise this citizen's own updates could keep
    // changing them, and starve this call.
    if (yields || !changed.every((each) => isPlain(each) || waitsFor(each)))
      await this.#takeTurn([...changed, ...[...reads.keys()].filter(waitsFor)], this.#known)
  }

  /**
   * Waits until this call is first in the queues of `keys`.
   *
   * Calls that read a key with `citizen.get` pass through a separate queue first, so only one of them at a time is in
   * the key's main queue. This keeps them from delaying `update` and `tx.get`, which cannot skip the wait.
   * @param reads this call's latest reads, of all keys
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

  /**
   * Waits until this call is first in the queues of `keys`, and refreshes `#known`. If all these keys were read with
   * `citizen.get`, the wait is optional, and ends when the call has no more time to spare.
   */
  async #awaitTurn(turn: Turn, keys: readonly string[]): Promise<void> {
    const reads = this.#known
    const told = (): States => new Map([...reads].map(([key, state]) => [key, turn.latest(key) ?? state]))
    for (const [key, state] of reads) turn.saw(key, state)
    if (!turn.hasBegun()) {
      const isPlain = keys.every((key) => this.#plainReads.hasAdopted(key))
      const cancel = isPlain ? this.#parts.clock.after(this.#spareMs(this.#longestRunMs), turn.leave) : undefined
      await this.#budget.awaitTurn(turn.begun, keys[0] ?? '').finally(cancel)
      // The queues supply the latest values of `keys`. Any other key may have changed during the wait, so read again.
      // That is unnecessary for a key read with `citizen.get` if the function will run again, since it then repeats
      // that get.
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
 * Whether all reads were certainly current at one common decree. If so, no further decree is needed to validate them.
 *
 * A value was current from its version up to the decree of its read. A missing key is known to be missing only at its
 * read, since it may have existed just before. The reads agree if all these ranges overlap.
 */
export function wereTrueTogether(reads: States): boolean {
  const earliest = Math.min(...[...reads.values()].map(({ decree }) => decree))
  return [...reads.values()].every(({ version, decree }) => (version ?? decree) <= earliest)
}

const changedKeys = (before: States, now: States): string[] =>
  [...before.keys()].filter((key) => before.get(key)?.version !== now.get(key)?.version)
