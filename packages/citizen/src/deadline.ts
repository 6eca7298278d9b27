import { DEADLINE_MS_MAX } from './defaults-and-limits.js'
import type { CallOptions } from './options.js'

// A call such as `update` takes several steps within one deadline. Each step is a call that has the rest of the time.

/** A symbol, since it is no option for programs. */
const WHOLE_MS = Symbol('the deadline of the whole call')

export interface StepOptions extends CallOptions {
  readonly [WHOLE_MS]?: number | undefined
}

/**
 * The options of a step. If its time runs out, its error names the deadline that the program has given.
 * @param whole those of the whole call, which may itself be a step
 */
export const stepOf = (whole: StepOptions & { readonly deadlineMs: number }, leftMs: number): StepOptions => ({
  signal: whole.signal,
  deadlineMs: Math.min(Math.max(1, leftMs), DEADLINE_MS_MAX),
  [WHOLE_MS]: whole[WHOLE_MS] ?? whole.deadlineMs,
})

/** The deadline of the call that these are the options of a step of; undefined for a call of the program. */
export const wholeMsOf = (options: StepOptions): number | undefined => options[WHOLE_MS]

/** Only what ends a call, without its other options. */
export function limitsIn(options: StepOptions = {}): StepOptions {
  return { signal: options.signal, deadlineMs: options.deadlineMs, [WHOLE_MS]: options[WHOLE_MS] }
}
