import { lockQuestion, readLockState } from '@paxon/law'
import { badRequest, nameValue, type OptionAdvice, ParliamentError, quoted } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.ts'
import { stepOf } from '../deadline.ts'
import type { CallOptions } from '../options.ts'

/** Options of every call that writes keys. */
export interface WriteOptions extends CallOptions {
  /**
   * A lock from `lock`, `acquire` or `lead`. The write passes only while the lock is held, and otherwise rejects with
   * `LEASE_ENDED`. In a transaction, each lock counts as one condition. You can also pass the lock itself as the
   * options; its `signal` then aborts the call too.
   */
  readonly lock?:
    | { readonly name: string; readonly token: number }
    | { readonly tokens: Readonly<Record<string, number>> }
    | undefined
}

/** The locks that must still be held for a write to take effect. */
export interface Fence {
  /** One condition per lock. */
  readonly conditions: readonly Held[]
  /** The `lock` option as given. */
  readonly lock: WriteOptions['lock']
}

type Held = { readonly held: string; readonly token: number }

export const NO_FENCE: Fence = { conditions: [], lock: undefined }

/**
 * Parses the option `lock`. Also accepts a lock in place of the options, as in `put(key, value, lock)`.
 * @throws ParliamentError BAD_REQUEST for a malformed lock. Ignoring it would let a program write after losing its
 * lock.
 */
export function fenceIn(options: WriteOptions): Fence {
  const { lock = options } = Object(options)
  const conditions = conditionsOf(lock)
  if (conditions !== null) return { conditions, lock }
  if (lock !== options)
    throw badRequest(`lock is ${nameValue(lock)}: it must be a lock that is held, with its name and token.`)
  return NO_FENCE
}

export const isLock = (given: unknown): boolean => conditionsOf(given) !== null

/** @returns null if `lock` is not a lock */
function conditionsOf(lock: unknown): Held[] | null {
  if (lock === undefined) return null
  const { name, token, tokens } = Object(lock)
  if (token === undefined && tokens === undefined) return null
  const pairs = tokens === undefined ? [[name, token]] : Object.entries(Object(tokens))
  const all = pairs.map(([held, token]) => ({ held, token }))
  const isValid = all.every(({ held, token }) => typeof held === 'string' && Number.isSafeInteger(token))
  return isValid && all.length > 0 ? all : null
}

/** Returns the advice for a lock that is given to a call which cannot check one, as `lock` or as the options. */
export const adviceOnLocks =
  (given: unknown, instead: string): OptionAdvice =>
  (_, value) =>
    isLock(value) || isLock(given) ? `It cannot check a lock: ${instead}.` : undefined

/** Returns options with the time that remains of a write begun at `begunAt`. */
export function restOf(calls: LawCalls, limits: CallOptions | undefined, begunAt: number): CallOptions {
  const deadlineMs = calls.deadlineMs(limits?.deadlineMs)
  return stepOf({ ...limits, deadlineMs }, begunAt + deadlineMs - calls.clock.now())
}

/**
 * Checks that the locks are still held. After a failed write, this shows whether a lost lock was the cause. Tokens are
 * never reused, so a lock that is held now was also held when the write was applied.
 * @throws ParliamentError LEASE_ENDED
 */
export async function checkHeld(calls: LawCalls, { conditions, lock }: Fence, limits: CallOptions): Promise<void> {
  await Promise.all(
    conditions.map(async (condition) => {
      const question = () => encode(() => lockQuestion(condition.held), {})
      const { holders } = await calls.inquiry(question, limits, ({ body }) => decode(readLockState, body, 'none'))
      if (!holders.some(({ token }) => token === condition.token)) throw notHeldError({ conditions: [condition], lock })
    }),
  )
}

export function notHeldError({ conditions, lock }: Fence): ParliamentError {
  const cause: unknown = Object(lock).signal?.reason
  const why = cause instanceof ParliamentError ? ` ${cause.message}` : ''
  const names = conditions.map(({ held }) => quoted(held)).join(' or ')
  const message = `The lock ${names} is not held any more, so this write was refused.${why}`
  return new ParliamentError('LEASE_ENDED', message, 'none', cause === undefined ? undefined : { cause })
}
