import type { Clock } from '@paxon/messenger'
import { badRequest, ParliamentError, quoted } from '@paxon/wire'
import type { LawCalls } from '../calls/law-calls.js'
import { onAbort } from '../calls/sending-and-retries.js'
import { limitsIn, type StepOptions, stepOf, wholeMsOf } from '../deadline.js'
import { abortedError } from '../errors.js'
import type { CallOptions } from '../options.js'
import { retryPauseMs } from '../retry-backoff.js'
import type { Turn } from './turns.js'

/** A call stops waiting for others at this part of its deadline, since a later write would have an unknown outcome. */
const WAITS_UNTIL = 19 / 20
/** What a call can do without ends at this part of its deadline, which leaves the rest to its write. */
const SPARE_UNTIL = 2 / 3
/** A function that takes longer loses its turn, since it may hang, or wait for another call with the same key. */
export const TURN_MS = 1_000

export interface BudgetParts {
  readonly calls: LawCalls
  readonly clock: Clock
  readonly chance: () => number
}

/** The deadline and the signal of a call that waits between its requests: for the program, or for other writers. */
export class TimeBudget {
  readonly spareUntil: number
  readonly #parts: BudgetParts
  readonly #limits: StepOptions & { readonly deadlineMs: number }
  readonly #wholeMs: number
  /** A limit that has held up writes after this time has a part in a failure. */
  readonly #slowedFrom: number
  readonly #endsAt: number
  readonly #waitsUntil: number
  /** How many writes have failed because of others, and one of the keys of the last. */
  #collisions = 0
  #key = ''

  /** @param slowedMs for how long the call is slower after the limit of the account has held up a write */
  constructor(parts: BudgetParts, options: CallOptions = {}, slowedMs = 0) {
    const deadlineMs = parts.calls.deadlineMs(options.deadlineMs)
    this.#parts = parts
    this.#limits = { ...limitsIn(options), deadlineMs }
    this.#wholeMs = wholeMsOf(options) ?? deadlineMs
    const now = parts.clock.now()
    this.#slowedFrom = now - slowedMs
    this.#endsAt = now + deadlineMs
    this.#waitsUntil = now + WAITS_UNTIL * deadlineMs
    this.spareUntil = now + SPARE_UNTIL * deadlineMs
  }

  /** The limits of the next request. */
  rest(): CallOptions {
    return stepOf(this.#limits, this.#endsAt - this.#parts.clock.now())
  }

  /** Waits for earlier calls of this citizen. @param key one of those that it waits for */
  awaitTurn<T>(awaited: Promise<T>, key: string): Promise<T> {
    return this.#within(awaited, this.#waitsUntil, () => this.#queueError(key))
  }

  /** For a call whose chain has broken. @throws ParliamentError OVERLOADED if it is too late for another turn */
  checkTurn(key: string): void {
    if (this.#parts.clock.now() >= this.#waitsUntil) throw this.#queueError(key)
  }

  /** Waits for what a function of the program has returned. @param what names that function */
  awaitProgram<T>(what: string, returned: PromiseLike<T>, turn?: Pick<Turn, 'leave'>): Promise<T> {
    const { clock } = this.#parts
    const leftMs = Math.round(Math.max(0, this.#endsAt - clock.now()))
    const late = () =>
      this.#collisions > 0
        ? this.#contentionError()
        : badRequest(
            `${what} has returned nothing in the ${leftMs} ms that were left of ${this.#wholeMs}, so nothing was written: do slow work before the call, or give it a longer deadlineMs.`,
            'late-function',
          )
    return this.#within(returned, this.#endsAt, late).finally(turn && clock.after(TURN_MS, turn.leave))
  }

  /** @throws ParliamentError OVERLOADED if it is too late to write again */
  checkRetry(): void {
    if (this.#collisions > 0 && this.#parts.clock.now() >= this.#waitsUntil) throw this.#contentionError()
  }

  /** Notes that another citizen has written first. The first retry comes at once, and each second one after a pause. */
  async collided(key: string, pauseMsMax = Infinity): Promise<'paused' | 'at once'> {
    const { clock, chance } = this.#parts
    this.#key = key
    if (++this.#collisions % 2 === 1) return 'at once'
    const pauseMs = Math.min(pauseMsMax, retryPauseMs(this.#collisions - 2, chance()))
    if (clock.now() + pauseMs >= this.#waitsUntil) throw this.#contentionError()
    let cancel = () => {}
    const over = new Promise<void>((resolve) => {
      cancel = clock.after(pauseMs, resolve)
    })
    await this.#within(over, this.#endsAt, () => this.#contentionError()).finally(cancel)
    return 'paused'
  }

  /** Waits for something while no request is under way. @param late why the call has failed at `until` */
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

  #queueError(key: string): ParliamentError {
    const what = `Earlier updates of ${quoted(key)} by this citizen have left no time for this one within ${this.#wholeMs} ms`
    return this.#overloaded(what, 'make fewer updates of one key, or give them a longer deadlineMs')
  }

  #contentionError(): ParliamentError {
    const what = `Others have changed ${quoted(this.#key)} during each of ${this.#collisions} attempts in ${this.#wholeMs} ms`
    return this.#overloaded(what, 'try again', 'conflict')
  }

  /** While a write waits for the limit of its account, its condition gets old, and the updates behind it wait too. */
  #overloaded(what: string, advice: string, reason?: 'conflict'): ParliamentError {
    const cause = this.#parts.calls.limitSince(this.#slowedFrom)
    if (cause === null)
      return new ParliamentError('OVERLOADED', `${what}. Nothing was written: ${advice}.`, 'none', { reason })
    const message = `${what}, since a limit that counts each attempt has slowed the writes of this citizen (${cause.message}). Nothing was written.`
    return new ParliamentError('OVERLOADED', message, 'none', { cause })
  }
}
