import { DEADLINE_MS_MAX } from './defaults-and-limits.js'
import type { CallOptions } from './options.js'

// A call such as `update` takes several steps within one deadline. Each step is a call that has the rest of the time.

/** A symbol, since it is no option for programs. */
const WHOLE_MS = Symbol('the deadline of the whole call')
const IS_VITAL = Symbol('the call keeps or frees what the program holds')
const SPARE_MS = Symbol('how much longer than others the call can wait for a busy priest')

export interface StepOptions extends CallOptions {
  readonly [SPARE_MS]?: number
  readonly [IS_VITAL]?: true
  readonly [WHOLE_MS]?: number | undefined
}

/**
 * The options of a step. If its time runs out, its error names the deadline that the program has given.
 * @param whole those of the whole call, which may itself be a step
 */
export const stepOf = (whole: StepOptions & { readonly deadlineMs: number }, leftMs: number): StepOptions => ({
  signal: whole.signal,
  failFast: whole.failFast,
  deadlineMs: Math.min(Math.max(1, leftMs), DEADLINE_MS_MAX),
  [WHOLE_MS]: whole[WHOLE_MS] ?? whole.deadlineMs,
})

/** The deadline of the call that these are the options of a step of; undefined for a call of the program. */
export const wholeMsOf = (options: StepOptions): number | undefined => options[WHOLE_MS]

/** For renewals, releases and the note of `runOnce`, which are not refused for an outage or for other calls. */
export const vital = (options?: CallOptions, spareMs = 0): StepOptions => ({
  ...limitsIn(options),
  failFast: false,
  [IS_VITAL]: true,
  [SPARE_MS]: spareMs,
})

export const spareMsOf = (options: StepOptions): number | undefined => options[SPARE_MS]

export const isVital = (options: StepOptions): boolean => options[IS_VITAL] === true

/** Only what ends a call, without its other options. */
export function limitsIn(options: StepOptions = {}): StepOptions {
  return {
    signal: options.signal,
    deadlineMs: options.deadlineMs,
    failFast: options.failFast,
    [WHOLE_MS]: options[WHOLE_MS],
  }
}
