import { type Clock, warn } from '@paxon/messenger'
import { type ErrorCode, mayHeal, type OptionNames, ParliamentError } from '@paxon/wire'
import type { SearchOptions } from '../connection/priest-search.ts'
import { adviceOnLocks } from '../keys/fence.ts'
import { outsideRuns } from '../keys/plain-reads.ts'
import { checkCall, checkFunction, deadlineFrom, OF_EVERY_CALL } from '../options.ts'
import type { OrderlyEnd } from '../orderly-end.ts'
import { repeating } from '../repeating.ts'
import { anyOf } from '../signals.ts'

/** Options of `lead`, `register` and `consume`, which last through any outage. */
export interface LastingOptions {
  /** How long others wait for this program after it has died, as for a lock. Default 10,000 ms. */
  readonly ttlMs?: number | undefined
  /** The timeout in ms of each request or transaction, after which it is retried. Default: the citizen's deadline. */
  readonly deadlineMs?: number | undefined
  /** Ends the call gracefully. */
  readonly signal?: AbortSignal | undefined
  /**
   * Called promptly for each lost lock or lease and each failed attempt that does not end the call. If it throws, that
   * is an unhandled rejection. Without it, Node warns with `PAXON_RETRYING`.
   */
  readonly onError?: ((error: ParliamentError) => void) | undefined
}

export interface LoopParts {
  readonly clock: Clock
  readonly chance: () => number
  readonly end: OrderlyEnd
  readonly search: Pick<SearchOptions, 'followRestore'>
}

/**
 * The bounds of the exponential backoff. It is longer than an ordinary call's, since a refused attempt may cost a
 * decree.
 */
const PAUSE_MS_MIN = 100
const PAUSE_MS_MAX = 3_000

/**
 * The default listener repeats its warning for an error code only if that code has been absent for this many ms, plus
 * the call's deadline.
 */
const CALM_MS = 60_000

/** @throws ParliamentError BAD_REQUEST, CLOSED */
export function checkLasting({ end }: LoopParts, call: string, options: LastingOptions, more: OptionNames = {}): void {
  const advice = adviceOnLocks(options, 'give it the signal of the lock instead')
  checkCall(call, options, { ttlMs: true, onError: true, ...OF_EVERY_CALL, ...more }, advice)
  if (options.onError !== undefined) checkFunction('onError', options.onError)
  if (options.deadlineMs !== undefined) deadlineFrom(options.deadlineMs)
  end.signal.throwIfAborted()
}

/**
 * Repeats `attempt` until it resolves or fails permanently.
 * @param attempt gets the options for its calls, whose signal aborts with `options.signal` or when the citizen ends
 * @returns undefined once that signal has aborted and the attempt has ended
 */
export async function retrying<T>(
  { clock, chance, end, search }: LoopParts,
  options: LastingOptions,
  attempt: (limits: AttemptLimits) => Promise<T>,
): Promise<T | undefined> {
  const { signal, detach } = anyOf([options.signal, end.signal])
  const limits = { signal, deadlineMs: options.deadlineMs, failFast: false } as const
  let [begunAt, failures] = [0, 0]
  const once = async () => {
    begunAt = clock.now()
    return signal.aborted ? undefined : await attempt(limits)
  }
  const pauseAfter = (error: ParliamentError) => {
    if (signal.aborted || !mayHeal(error, search.followRestore)) return null
    report(options, error)
    if (clock.now() - begunAt > PAUSE_MS_MAX) failures = 0
    return lastingPauseMs(failures++, chance())
  }
  try {
    await clock.eventLoop?.pause()
    return await repeating(clock, once, pauseAfter, signal)
  } catch (error) {
    if (signal.aborted && error instanceof ParliamentError) return undefined
    throw error
  } finally {
    detach()
  }
}

/** @param chance a random number in [0, 1) */
export const lastingPauseMs = (failures: number, chance: number): number =>
  Math.min(PAUSE_MS_MIN * 2 ** failures, PAUSE_MS_MAX) * (0.5 + chance / 2)

export interface AttemptLimits {
  readonly signal: AbortSignal
  readonly deadlineMs: number | undefined
  readonly failFast: false
}

/**
 * Returns the program's `onError`, or a default listener that warns once per streak of errors with the same code.
 * @param subject begins the warning: `The registration of "a"`
 */
export function listenerOf(
  { clock }: Pick<LoopParts, 'clock'>,
  subject: string,
  { onError, deadlineMs = 0 }: LastingOptions,
): (error: ParliamentError) => void {
  if (onError !== undefined) return onError
  const lastAt = new Map<ErrorCode, number>()
  return (error) => {
    const [now, before = Number.NEGATIVE_INFINITY] = [clock.now(), lastAt.get(error.code)]
    lastAt.set(error.code, now)
    if (now - before > CALM_MS + deadlineMs) warn('PAXON_RETRYING', `${subject} goes on trying: ${error.message}`)
  }
}

const heardBy = new WeakMap<object, WeakSet<object>>()

/**
 * Passes `error` to `onError`, unless that error or its cause was already reported. For example, a lost lock is
 * reported at once, and thrown again later. The listener runs asynchronously, so that its exceptions cannot break the
 * retry loop.
 */
export function report({ onError }: LastingOptions, error: ParliamentError): void {
  if (onError === undefined) return
  const heard = heardBy.get(onError) ?? new WeakSet()
  if (heard.has(error) || heard.has(Object(error.cause))) return
  heardBy.set(onError, heard.add(error))
  void outsideRuns(() => Promise.resolve(error).then(onError))
}
