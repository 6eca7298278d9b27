import type { Clock } from '@paxon/messenger'
import { badRequest, ParliamentError } from '@paxon/wire'
import type { LawCalls } from '../calls/law-calls.ts'
import { onAbort } from '../calls/sending-and-retries.ts'
import { limitsIn, type StepOptions, stepOf, wholeMsOf } from '../deadline.ts'
import { abortedError } from '../errors.ts'
import type { CallOptions } from '../options.ts'
import { type Era, Premise, restingOn } from '../premises.ts'
import { retryPauseMs } from '../retry-backoff.ts'
import type { Ticket } from './key-queues.ts'
import { textOfName } from './ranges.ts'

/**
 * After this fraction of its deadline, a call stops waiting for other writers and fails. A write sent any later would
 * probably time out with an unknown outcome.
 */
const WAITS_UNTIL = 19 / 20

const NO_MAJORITY = ['NO_MAJORITY', 'no majority answered in time'] as const

export interface BudgetParts {
  readonly calls: LawCalls
  readonly clock: Clock
  readonly chance: () => number
}

/** Enforces the deadline and signal of a call that waits between its requests, for the program or for other writers. */
export class TimeBudget {
  readonly #parts: BudgetParts
  #limits: StepOptions & { readonly deadlineMs: number }
  readonly #wholeMs: number
  /** If the account's rate limit has delayed any write since this time, timeout errors name it as the cause. */
  readonly #slowedFrom: number
  readonly #begunAt: number
  readonly #endsAt: number
  readonly #waitsUntil: number
  /** The number of write conflicts so far; `#key` is the latest key that was found changed. */
  #collisions = 0
  #key: string | undefined
  #slowMs: number | null = null

  /**
   * @param slowedMs a timeout is blamed on the account's rate limit if that limit delayed a write during the call, or
   * up to this many ms before it
   */
  constructor(parts: BudgetParts, options: CallOptions = {}, slowedMs = 0) {
    const deadlineMs = parts.calls.deadlineMs(options.deadlineMs)
    this.#parts = parts
    this.#limits = { ...limitsIn(options), deadlineMs }
    this.#wholeMs = wholeMsOf(options) ?? deadlineMs
    const now = parts.clock.now()
    this.#slowedFrom = now - slowedMs
    this.#begunAt = now
    this.#endsAt = now + deadlineMs
    this.#waitsUntil = now + WAITS_UNTIL * deadlineMs
  }

  /**
   * Runs the steps of a call that writes what it computes from its reads. All requests with `rest()` go to one
   * parliament. If the citizen switches to another and nothing was written, `steps` begins again there.
   */
  async inOneParliament<T>(steps: (parliament: Era) => Promise<T>): Promise<T> {
    const { calls, clock } = this.#parts
    const given = this.#limits
    for (;;) {
      const { parliament } = calls.eras()
      this.#limits = restingOn(given, [new Premise('WRONG_PARLIAMENT', parliament)])
      try {
        return await steps(parliament)
      } catch (error) {
        const mayHaveWritten = error instanceof ParliamentError && error.outcome === 'unknown'
        if (!parliament.isOver || mayHaveWritten || given.signal?.aborted || clock.now() >= this.#waitsUntil)
          throw error
      }
    }
  }

  get leftMs(): number {
    return Math.max(0, this.#endsAt - this.#parts.clock.now())
  }

  /** Returns the next request's options, with the remaining time. */
  rest(): CallOptions {
    return stepOf(this.#limits, this.leftMs)
  }

  /** Waits for this citizen's calls that are ahead of `ticket`. */
  awaitQueue<T>(awaited: Promise<T>, ticket: Ticket): Promise<T> {
    return this.#within(awaited, this.#waitsUntil, () => this.#queueError(ticket))
  }

  /** @throws ParliamentError OVERLOADED if the calls ahead of `ticket` have left no time for another attempt */
  checkQueue(ticket: Ticket): void {
    if (this.#parts.clock.now() >= this.#waitsUntil) throw this.#queueError(ticket)
  }

  /** Awaits the result of a program's function within the deadline. @param what names the function in errors */
  awaitProgram<T>(what: string, returned: PromiseLike<T>): Promise<T> {
    const leftMs = Math.round(this.leftMs)
    // Conflicts are to blame only if they have used up most of the time.
    const late = () =>
      this.#collisions > 0 && 2 * leftMs < this.#endsAt - this.#begunAt
        ? this.#contentionError()
        : (this.#outageError() ??
          badRequest(
            `${what} has returned nothing in the ${leftMs} ms that were left of ${this.#wholeMs}, so nothing was written: do slow work before the call, or give it a longer deadlineMs.`,
            'late-function',
          ))
    return this.#within(returned, this.#endsAt, late)
  }

  /** @throws ParliamentError OVERLOADED if it is too late to write again */
  checkRetry(): void {
    if (this.#collisions > 0 && this.#parts.clock.now() >= this.#waitsUntil) throw this.#contentionError()
  }

  /**
   * Records a write conflict, for the error at the deadline.
   * @param key a key that has changed, if one is known
   * @param slowMs how long the function took, if that is too long for a turn
   */
  collided(key: string | undefined, slowMs: number | null): void {
    this.#key = key ?? this.#key
    this.#slowMs = slowMs
    this.#collisions += 1
  }

  /** Awaits a read. If conflicts or an outage have left too little time for it, the error names that cause. */
  awaitRead<T>(read: Promise<T>): Promise<T> {
    if (this.#collisions > 0) return this.#within(read, this.#waitsUntil, () => this.#contentionError())
    if (2 * this.leftMs >= this.#endsAt - this.#begunAt) return read
    return read.catch((error) => Promise.reject((this.leftMs === 0 && this.#outageError()) || error))
  }

  /** Pauses before another attempt, the longer the more `pauses` came before. */
  async backOff(pauses: number): Promise<void> {
    const { clock, chance } = this.#parts
    const late = () => this.#contentionError()
    const pauseMs = retryPauseMs(pauses, chance())
    if (clock.now() + pauseMs >= this.#waitsUntil) throw late()
    let cancel = () => {}
    const over = new Promise<void>((resolve) => {
      cancel = clock.after(pauseMs, resolve)
    })
    await this.#within(over, this.#endsAt, late).finally(cancel)
  }

  /**
   * Awaits `awaited`, but rejects at `until` or on an abort. No write may be in flight, since the errors say that
   * nothing was written.
   * @param late builds the timeout error
   */
  #within<T>(awaited: PromiseLike<T>, until: number, late: () => ParliamentError): Promise<T> {
    const { clock } = this.#parts
    const { signal } = this.#limits
    const endings: (() => void)[] = []
    return new Promise<T>((resolve, reject) => {
      awaited.then(resolve, reject)
      endings.push(clock.after(Math.max(0, until - clock.now()), () => reject(late())))
      if (signal?.aborted) reject(abortedError(signal, 'none'))
      else if (signal !== undefined) endings.push(onAbort(signal, () => reject(abortedError(signal, 'none'))))
    }).finally(() => {
      for (const end of endings) end()
    })
  }

  #queueError(ticket: Ticket): ParliamentError {
    const what = `Earlier updates of ${textOfName(ticket.awaitedKey)} by this citizen have left no time for this one within ${this.#wholeMs} ms`
    return this.#overloaded(what, 'make fewer updates of one key, or give them a longer deadlineMs')
  }

  #contentionError(): ParliamentError {
    const key = this.#key === undefined ? 'a key that the function reads' : textOfName(this.#key)
    const what = `Others have changed ${key} during each of ${this.#collisions} attempts in ${this.#wholeMs} ms`
    if (this.#slowMs === null) return this.#overloaded(what, 'try again', 'conflict')
    const slow = `the function took ${Math.round(this.#slowMs)} ms, and gets a turn at its keys only if it takes at most ${this.#parts.calls.times().quickMs} ms`
    return this.#overloaded(
      `${what}: ${slow}`,
      'do slow work before the call, or let all writers take a lock',
      'conflict',
    )
  }

  /** Returns the error for a call that has lost most of its time to an outage; null for any other. */
  #outageError(): ParliamentError | null {
    const cause = this.#parts.calls.outageSince(this.#begunAt)
    if (cause === null) return null
    // An unknown outcome is that of another call's write, so its message would mislead.
    const [code, why] = cause.outcome === 'none' ? [cause.code, cause.message] : NO_MAJORITY
    const message = `The parliament did not answer for most of ${this.#wholeMs} ms (${why}). Nothing was written: "parliament status" shows who is absent.`
    return new ParliamentError(code, message, 'none', { cause })
  }

  /**
   * Builds an OVERLOADED error, unless an outage is the real cause. If the account's rate limit has delayed writes, the
   * error names it: a delayed write is more likely to conflict, and holds up the updates behind it.
   */
  #overloaded(what: string, advice: string, reason?: 'conflict'): ParliamentError {
    const outage = this.#outageError()
    if (outage !== null) return outage
    const cause = this.#parts.calls.limitSince(this.#slowedFrom)
    if (cause === null)
      return new ParliamentError('OVERLOADED', `${what}. Nothing was written: ${advice}.`, 'none', { reason })
    const message = `${what}, since a limit that counts each attempt has slowed the writes of this citizen (${cause.message}). Nothing was written.`
    return new ParliamentError('OVERLOADED', message, 'none', { cause })
  }
}
