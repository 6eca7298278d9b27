import type { TurnRequest } from '@paxon/wire'
import { DEADLINE_MS_MAX } from './defaults-and-limits.ts'
import type { CallOptions } from './options.ts'
import { PREMISES, type Premises, premisesOf, restingOn } from './premises.ts'

// A call such as `update` takes several steps within one deadline. Each step is a call whose deadline is the remaining
// time.

/** Keys of internal options. They are symbols, so that programs cannot set them. */
const WHOLE_MS = Symbol('the deadline of the whole call')
const IS_VITAL = Symbol('the call keeps or frees what the program holds')
const SPARE_MS = Symbol('how much longer than others the call can wait for a busy priest')
const TURN = Symbol('the turn at keys that a read asks for, or in which a write is made')

export interface StepOptions extends CallOptions {
  readonly [TURN]?: TurnRequest | undefined
  readonly [SPARE_MS]?: number
  readonly [IS_VITAL]?: true
  readonly [WHOLE_MS]?: number | undefined
  readonly [PREMISES]?: Premises
}

/**
 * Returns the options for one step. If the step times out, its error quotes the whole call's deadline.
 * @param whole the options of the whole call, which may itself be a step
 */
export const stepOf = (whole: StepOptions & { readonly deadlineMs: number }, leftMs: number): StepOptions => ({
  signal: whole.signal,
  failFast: whole.failFast,
  deadlineMs: Math.min(Math.max(1, leftMs), DEADLINE_MS_MAX),
  [WHOLE_MS]: whole[WHOLE_MS] ?? whole.deadlineMs,
  [PREMISES]: premisesOf(whole),
})

/** Returns the deadline of the call that a step belongs to; undefined if `options` are not a step's. */
export const wholeMsOf = (options: StepOptions): number | undefined => options[WHOLE_MS]

/**
 * Marks a call that must be sent even during an outage or overload: it is exempt from `failFast` and `CALLS_MAX`. Used
 * for lease renewals, lock releases, and the write with which `runOnce` records its result.
 */
export const vital = (options?: CallOptions, spareMs = 0): StepOptions => ({
  ...limitsIn(options),
  failFast: false,
  [IS_VITAL]: true,
  [SPARE_MS]: spareMs,
})

/** Marks one request as part of a turn at keys (keys/contender.ts). */
export const inTurn = (options: CallOptions, turn: TurnRequest): StepOptions => ({ ...options, [TURN]: turn })

export const turnOf = (options: StepOptions): TurnRequest | undefined => options[TURN]

export const spareMsOf = (options: StepOptions): number | undefined => options[SPARE_MS]

export const isVital = (options: StepOptions): boolean => options[IS_VITAL] === true

/** Copies only the options that can end a call. */
export function limitsIn(options: StepOptions = {}): StepOptions {
  return {
    signal: options.signal,
    deadlineMs: options.deadlineMs,
    failFast: options.failFast,
    [WHOLE_MS]: options[WHOLE_MS],
    [PREMISES]: premisesOf(options),
  }
}

/** Returns a write's options, with the premises of the leases in its other arguments. */
export const limitsOn = (options: CallOptions | undefined, premises: Premises): CallOptions | undefined =>
  premises === undefined
    ? options
    : restingOn<StepOptions>({ ...limitsIn(options ?? {}), [TURN]: turnOf(options ?? {}) }, premises)
