import { LOCK_TEXT_BYTES_MAX, PERMITS_MAX } from '@paxon/law'
import { badRequest, checkMs, nameValue, type OptionNames, ParliamentError, utf8 } from '@paxon/wire'
import { checkText } from '../calls/law-calls.ts'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.ts'
import type { Times } from '../scaled-timeouts.ts'
import { ttlFrom } from './lease-renewer.ts'

/** `shared` is for readers, who can hold a lock together. A lock is never held in both modes at the same time. */
export type LockMode = 'exclusive' | 'shared'

/** Options of `lock` and `acquire`. */
export interface LockOptions extends CallOptions {
  /**
   * If this program dies, the lock becomes free after this time. Each new president restarts the countdown. Default
   * 10,000 ms; from 1,000 to 86,400,000 (a day). A longer time survives longer network outages. The default and the
   * minimum grow with `roundTripMs`.
   */
  readonly ttlMs?: number | undefined
  /**
   * How long to wait while others hold the lock. Default: forever, or until `signal` aborts. With 0 the call does not
   * wait. During an outage, the call may overrun this by up to `deadlineMs` or 10 s, whichever is less.
   */
  readonly waitMs?: number | undefined
  /**
   * The longest time to hold the lock, counted from the grant. After that, the lock's signal aborts as if it were lost.
   * The lock is released when the work ends, or after another fifth of `ttlMs` at the latest. The call itself still
   * waits for the work. Default: no limit.
   */
  readonly holdMs?: number | undefined
  /** With `shared` this is a reader: it holds the lock together with other readers only. Default `exclusive`. */
  readonly mode?: LockMode | undefined
  /** How many may hold the lock at the same time. Default 1. All who use the lock must give the same number. */
  readonly permits?: number | undefined
  /**
   * A string that others see while this program holds the lock or waits for it, such as its address. Default: empty.
   */
  readonly value?: string | undefined
}

/** A validated lock request, with defaults applied. */
export interface Wish {
  readonly name: string
  readonly ttlMs: number
  readonly waitMs: number
  readonly holdMs: number | undefined
  /** The law's operation that requests the lock. */
  readonly op: 'lock' | 'share' | 'steal'
  readonly permits: number
  readonly value: string
  readonly limits: CallOptions
  /** Whether the lock is for a function of the program, and is released when that ends. False for `acquire`. */
  readonly isForWork: boolean
  /** Set if the lock is for a long-running call such as `lead`. `onQueued` is called when the request has to wait. */
  readonly lasting?: { readonly call: string; onQueued(): void }
}

const OF_LOCK: OptionNames<LockOptions> = {
  ttlMs: true,
  waitMs: true,
  holdMs: true,
  mode: true,
  permits: true,
  value: true,
  ...OF_EVERY_CALL,
}

export function wishFrom(times: Times, name: string, options: LockOptions = {}): Wish {
  checkLockName(name)
  checkCall('a lock', options, OF_LOCK)
  const {
    ttlMs,
    waitMs = Number.POSITIVE_INFINITY,
    mode = 'exclusive',
    permits = 1,
    value = '',
    signal,
    deadlineMs,
    failFast,
  } = options
  if (!(typeof waitMs === 'number' && waitMs >= 0))
    throw badRequest(
      `waitMs is ${nameValue(waitMs)}, and must be a number from 0 on: make it one, as with Number(text).`,
    )
  if (!(Number.isSafeInteger(permits) && permits >= 1 && permits <= PERMITS_MAX))
    throw badRequest(`permits is ${nameValue(permits)}, and must be a whole number from 1 to ${PERMITS_MAX}.`)
  if (mode !== 'exclusive' && mode !== 'shared')
    throw badRequest(`mode is ${nameValue(mode)}, and must be "exclusive" or "shared".`)
  if (mode === 'shared' && permits !== 1)
    throw badRequest(`permits is ${permits}, and a shared lock has none: leave out either permits or mode.`)
  checkLockText('value', value)
  return {
    name,
    ttlMs: ttlFrom(times, ttlMs),
    waitMs,
    holdMs: options.holdMs === undefined ? undefined : checkMs('holdMs', options.holdMs, Number.MAX_SAFE_INTEGER),
    op: mode === 'shared' ? 'share' : 'lock',
    permits,
    value,
    limits: { signal, deadlineMs, failFast },
    isForWork: true,
  }
}

export function checkLockName(name: unknown): void {
  checkLockText('name', name)
  if (name === '') throw badRequest('name is empty: a lock has a name of at least one character.')
}

function checkLockText(what: 'name' | 'value', text: unknown): void {
  checkText(what === 'value' ? 'value of the lock' : what, text)
  // Fast path: JSON needs at most six bytes per UTF-16 code unit.
  if (6 * text.length <= LOCK_TEXT_BYTES_MAX) return
  const bytes = utf8(JSON.stringify(text)).length - 2
  if (bytes > LOCK_TEXT_BYTES_MAX)
    throw new ParliamentError(
      'TOO_LARGE',
      `The ${what} of a lock has ${LOCK_TEXT_BYTES_MAX} bytes at most; this has ${bytes}.`,
    )
}
