import { type Condition, exactJson, KEY_BYTES_MAX } from '@paxon/law'
import { warn } from '@paxon/messenger'
import { badRequest, type OptionNames, ParliamentError, quoted, repeatsRelease, utf8 } from '@paxon/wire'
import { keyTtlFrom, type LawCalls } from '../calls/law-calls.ts'
import { vital } from '../deadline.ts'
import { LockTakenError, lockedError, lockLostError } from '../errors.ts'
import { get } from '../keys/get-and-delete.ts'
import type { BudgetParts } from '../keys/time-budget.ts'
import { type TransactStep, transact } from '../keys/transactions.ts'
import { type CallOptions, checkCall, checkFunction, OF_EVERY_CALL } from '../options.ts'
import { PREMISES, restingOn } from '../premises.ts'
import { repeating } from '../repeating.ts'
import { retryPauseMs } from '../retry-backoff.ts'
import { allOf, whenAborted } from '../signals.ts'
import { type HeldLock, OwnLock } from './held-lock.ts'
import { checkLockName, type LockOptions, type Wish, wishFrom } from './lock-option-checks.ts'
import type { LockTaker } from './locks.ts'
import type { OncePlace, OnceQueues, Parting } from './once-queues.ts'

/** Options of `runOnce`. */
export interface RunOnceOptions extends Omit<LockOptions, 'mode' | 'permits' | 'holdMs'> {
  /** For how long the work counts as done, up to a year. Default: until the key `once/NAME` is deleted. */
  readonly rememberMs?: number | undefined
}

/** The result of `runOnce`. */
export interface RanOnce<T> {
  /** Whether this call ran the work. Otherwise an earlier one did. */
  readonly ran: boolean
  /** What the work returned. */
  readonly result: T
}

/**
 * Thrown when an earlier `runOnce` call did the work but could not store its result. The work is not run again. The
 * code gives the cause: `BAD_REQUEST` if the result was not JSON, `TOO_LARGE`, or `REFUSED_BY_LAW` if the store was
 * full.
 */
export class ResultNotKept extends ParliamentError {
  /** The work is done. No other error has this field. */
  readonly done = true
}

type OnceParts = BudgetParts & { readonly locks: LockTaker; readonly onceQueues: OnceQueues }

export type OnceWork<T> = (held: Pick<HeldLock, 'name' | 'token' | 'signal'>) => T | Promise<T>

const OF_RUN_ONCE: OptionNames<RunOnceOptions> = {
  rememberMs: true,
  ttlMs: true,
  waitMs: true,
  value: true,
  ...OF_EVERY_CALL,
}

const PREFIX = 'once/'
/**
 * Prefix of the completion record ("note") stored in `once/NAME`. The result follows as JSON, unless it is `undefined`.
 */
const DONE = 'done:'
/**
 * Values that mark the work as done when its result could not be stored, each with the error that later callers get.
 */
const WITHOUT_RESULT = {
  'done, no JSON': ['BAD_REQUEST', 'it was not JSON'],
  'done, too large': ['TOO_LARGE', 'it was too large'],
  'done, no room': ['REFUSED_BY_LAW', 'the store or its prefix was full'],
} as const
/**
 * The placeholder stored in `once/NAME` while the work runs. It reserves space: it is at least as long as each
 * `WITHOUT_RESULT` value, so the work can be marked as done even in a full store.
 */
const RESERVED = 'not yet finished'
/**
 * The minimum TTL of the `RESERVED` placeholder. It must not expire while the work runs, even if `rememberMs` is short.
 */
const RESERVED_MS_MIN = 7 * 86_400_000

export async function runOnce<T>(
  parts: OnceParts,
  name: string,
  work: OnceWork<T>,
  options: RunOnceOptions = {},
): Promise<RanOnce<T>> {
  const { calls, onceQueues } = parts
  const { wish, rememberMs } = checked(calls, name, work, options)
  const before = await noteOf(calls, wish)
  if (before !== null) return resultIn(name, before)
  const place = onceQueues.enter(name)
  let parting: Parting = 'still to do'
  try {
    const outcome = await lockOrNote(parts, wish, place).catch((error: ParliamentError) => {
      if (error.code !== 'ABORTED') parting = 'unreachable'
      throw error
    })
    if (outcome === null) throw lockedError(name, wish.waitMs)
    if (typeof outcome === 'string') {
      parting = 'noted'
      return resultIn(name, outcome)
    }
    // If the lock is lost, let the next queued call start at once, since this call's work may never finish.
    whenAborted(outcome.signal, () => place.leave('still to do'))
    const ranOnce = await runUnder(parts, wish, outcome, work, rememberMs)
    parting = 'noted'
    return ranOnce
  } finally {
    place.leave(parting)
  }
}

/** Reads the completion record. @returns null if the work is not done yet */
async function noteOf(calls: LawCalls, { name, limits }: Wish): Promise<string | null> {
  const { value } = await get(calls, PREFIX + name, limits)
  return value === RESERVED ? null : value
}

/**
 * Waits behind this citizen's other callers, and then for the lock.
 * @returns the lock, the completion record if the work was done meanwhile, or null after `waitMs`
 */
async function lockOrNote(
  { calls, locks, clock }: OnceParts,
  wish: Wish,
  place: OncePlace,
): Promise<OwnLock | string | null> {
  const giveUpAt = clock.now() + wish.waitMs
  const leftMs = () => Math.max(0, giveUpAt - clock.now())
  while (!place.isDue()) {
    await place.wait(leftMs(), wish.limits.signal)
    const isLast = leftMs() === 0
    const note = await noteOf(calls, wish)
    if (note !== null || (isLast && !place.isDue())) return note
  }
  return (await locks.take({ ...wish, waitMs: leftMs() })) ?? (await noteOf(calls, wish))
}

/** Runs the work unless it has been recorded as done meanwhile, and releases the lock. */
async function runUnder<T>(
  parts: OnceParts,
  wish: Wish,
  held: OwnLock,
  work: OnceWork<T>,
  rememberMs: number | undefined,
): Promise<RanOnce<T>> {
  const { calls } = parts
  const { name, token, signal } = held
  const key = PREFIX + name
  const fenced = (step: TransactStep, limits: CallOptions) =>
    transact(calls, { if: [{ held: name, token }], then: [step] }, restingOn(limits, held[PREMISES]))
  try {
    const meanwhile = await noteOf(calls, wish)
    if (meanwhile !== null) return resultIn(name, meanwhile)
    const ttlMs = rememberMs && Math.max(rememberMs, RESERVED_MS_MIN)
    const reserved = signal.aborted ? null : await fenced({ put: key, value: RESERVED, ttlMs }, wish.limits)
    if (!reserved?.ok || signal.aborted)
      throw new ParliamentError('LEASE_ENDED', `The lock ${quoted(name)} was lost before the work began.`, 'none')
    let result: T
    let knowsSignal = false
    try {
      const lock = {
        name,
        token,
        get signal() {
          knowsSignal = true
          return signal
        },
      }
      result = await work(Object.defineProperty(lock, PREMISES, { value: held[PREMISES] }))
      await allOf(result)
    } catch (error) {
      // The work failed, so delete the placeholder. Errors are ignored, since a leftover placeholder blocks nobody.
      if (!signal.aborted) await fenced({ delete: key }, vital({ deadlineMs: wish.limits.deadlineMs })).catch(() => {})
      throw signal.aborted ? lockLostError(held, error) : error
    }
    // The lock's signal has aborted. Work that has read its `signal` may have stopped halfway because of that, so do
    // not record it as done.
    if (knowsSignal && signal.aborted) throw lockLostError(held)
    const write: NoteWriter = async (value, refused) => {
      // The placeholder may have been deleted, or replaced by an attempt of this write whose answer was lost.
      const replaceable = [[{ key, version: reserved.decree }], [{ key, is: null }], [{ key, is: value }]]
      const cases = refused === undefined ? [[]] : replaceable
      const step = { put: key, value, ttlMs: rememberMs }
      if (await writeNote(parts, wish, held, reserved.decree, step, cases)) return 'written'
      const limits = vital({ deadlineMs: wish.limits.deadlineMs })
      return refused !== undefined && (await noteOf(calls, { ...wish, limits })) === refused
        ? 'kept before'
        : 'lock lost'
    }
    const isNoted = await note(name, result, write).catch((cause: ParliamentError) => {
      const message = `The work of ${quoted(name)} has run, but may not be noted as done: ${cause.message}`
      throw new ParliamentError(cause.code, message, 'unknown', { cause })
    })
    if (!isNoted) throw lockLostError(held)
    return { ran: true, result }
  } finally {
    await held.release()
  }
}

/**
 * Records the work as done, even if the caller's signal has aborted.
 *
 * It retries while the lock is held. It tries once more after the lock's signal aborts, since the parliament keeps the
 * lock a little longer. If the lease has expired, it tries to retake the lock and write then.
 * @param reservedIn the key's version when our work began. If it has changed, another caller has started the work.
 * @param cases lists of conditions, of which one must hold besides the lock
 * @returns false if the lock was freed, somebody else may have started the work, or no case holds
 */
async function writeNote(
  { calls, locks, clock, chance }: OnceParts,
  wish: Wish,
  held: OwnLock,
  reservedIn: number,
  step: Extract<TransactStep, { readonly put: string }>,
  cases: readonly (readonly Condition[])[],
): Promise<boolean> {
  const limits = vital({ deadlineMs: wish.limits.deadlineMs })
  // The token and `reservedIn` still identify our work after a restore, but not after a new founding.
  const resting = restingOn(limits, OwnLock.placeOf(held).lease[PREMISES])
  const write = async ({ name, token }: HeldLock, ...more: readonly Condition[]) =>
    (await transact(calls, { if: [{ held: name, token }, ...more], then: [step] }, resting)).ok
  let isLast = false
  const attempt = async () => {
    isLast = held.signal.aborted
    for (const conditions of cases) if (await write(held, ...conditions)) return true
    return false
  }
  const pauseAfter = (error: ParliamentError, failures: number) =>
    !isLast && repeatsRelease(error) ? retryPauseMs(failures, chance()) : null
  if (await repeating(clock, attempt, pauseAfter)) return true
  // The write was refused, so the lock is lost. Call `release` so that `held.signal` shows whether the lease expired,
  // as it can while the work blocks the event loop.
  await held.release()
  const hasRunOut = held.signal.aborted && !(held.signal.reason instanceof LockTakenError)
  const again = hasRunOut ? await locks.take({ ...wish, waitMs: 0, limits }) : null
  return again !== null && (await write(again, { key: step.put, version: reservedIn }).finally(() => again.release()))
}

/** @throws ParliamentError BAD_REQUEST, TOO_LARGE */
function checked(calls: LawCalls, name: string, work: unknown, options: RunOnceOptions) {
  checkLockName(name)
  try {
    if (utf8(PREFIX + name).length > KEY_BYTES_MAX)
      throw new ParliamentError('TOO_LARGE', `The name may have ${KEY_BYTES_MAX - PREFIX.length} bytes at most.`)
    checkFunction('work', work)
    checkCall('runOnce', options, OF_RUN_ONCE)
    const { rememberMs, ttlMs, waitMs, value, signal, deadlineMs, failFast } = options
    return {
      wish: wishFrom(calls.times(), name, { ttlMs, waitMs, value, signal, deadlineMs, failFast }),
      rememberMs: rememberMs === undefined ? undefined : keyTtlFrom('rememberMs', rememberMs),
    }
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
    throw new ParliamentError(error.code, `${error.message} The work of ${quoted(name)} was not run.`, 'none')
  }
}

/**
 * Writes a completion record.
 * @param refused the record with the result, if writing that has just been refused. An earlier attempt whose answer was
 * lost may have stored it all the same, so `note` must not replace it.
 */
type NoteWriter = (note: string, refused?: string) => Promise<'written' | 'kept before' | 'lock lost'>

/** Records the work as done, with its result if that can be stored. @returns whether the lock was still held */
async function note(name: string, result: unknown, write: NoteWriter): Promise<boolean> {
  const without = async (why: keyof typeof WITHOUT_RESULT, { message }: Error, refused?: string) => {
    const ending = await write(why, refused)
    if (ending === 'written')
      warn(
        'PAXON_RESULT_NOT_KEPT',
        `The work of ${quoted(name)} is done, but later callers get an error instead of its result: ${message}`,
      )
    return ending
  }
  let json: string
  try {
    json = result === undefined ? '' : exactJson(result, 'the result')
  } catch (error) {
    return (await without('done, no JSON', error as Error)) !== 'lock lost'
  }
  const ending = await write(DONE + json).catch((error: ParliamentError) => {
    if (error.code === 'TOO_LARGE') return without('done, too large', error, DONE + json)
    if (error.code === 'REFUSED_BY_LAW') return without('done, no room', error, DONE + json)
    throw error
  })
  return ending !== 'lock lost'
}

/** Reports whether a key and value are a completion record or reservation of `runOnce`. */
export const isNote = (key: string, value: string): boolean =>
  key.startsWith(PREFIX) && (value.startsWith(DONE) || value === RESERVED || Object.hasOwn(WITHOUT_RESULT, value))

function resultIn<T>(name: string, note: string): RanOnce<T> {
  if (Object.hasOwn(WITHOUT_RESULT, note)) {
    const [code, why] = WITHOUT_RESULT[note as keyof typeof WITHOUT_RESULT]
    const message = `The work of ${quoted(name)} is done and is not run again, but its result was not kept: ${why}.`
    throw new ResultNotKept(code, message, 'none')
  }
  try {
    if (note === DONE) return { ran: false, result: undefined as T }
    if (note.startsWith(DONE)) return { ran: false, result: JSON.parse(note.slice(DONE.length)) }
  } catch {
    // The value is not valid JSON, so something other than `runOnce` wrote it.
  }
  throw badRequest(`The key ${quoted(PREFIX + name)} was not written by runOnce: delete it, or choose another name.`)
}
