import { badRequest, isThenable, ParliamentError } from '@paxon/wire'
import { abortedError } from '../errors.ts'
import { type CallOptions, checkCall, checkFunction, OF_EVERY_CALL } from '../options.ts'
import type { KeyMirror, Mirror } from './mirror.ts'

/** Options of `waitFor`. */
export interface WaitForOptions extends CallOptions {
  /** Ends the wait with `ABORTED` when it aborts. To limit the wait, pass `AbortSignal.timeout(ms)`. */
  readonly signal?: AbortSignal | undefined
  /**
   * How long the first read of the keys may take in ms, up to 3,600,000 (an hour). The call rejects if that read misses
   * the deadline. It never limits the wait for the condition. Default: the citizen's `deadlineMs`.
   */
  readonly deadlineMs?: number | undefined
}

/** Names the way to limit the wait, since the option that looks right, `deadlineMs`, does not. */
const ADVICE =
  'Allowed: signal, failFast, and deadlineMs for the first read. To limit the wait, give signal: AbortSignal.timeout(ms).'

/**
 * Opens a new mirror, and waits until its keys satisfy `condition`. Reusing a mirror of the program's would not do: a
 * condition that throws would end it, and awaiting its `done` here would hide its failure from the program.
 *
 * @returns the new mirror, closed in the state that satisfies the condition
 */
export async function waitFor<Value>(
  open: (options: CallOptions) => KeyMirror<Value>,
  condition: (keys: ReadonlyMap<string, Value>) => boolean,
  options?: WaitForOptions,
): Promise<Mirror<Value>> {
  checkFunction('condition', condition)
  checkCall('waitFor', options, OF_EVERY_CALL, () => ADVICE)
  const { signal, deadlineMs } = options ?? {}
  const mirror = open({ signal, deadlineMs })
  let holds = false
  mirror.onChange(() => {
    const verdict: unknown = condition(mirror)
    if (isThenable(verdict)) {
      Promise.resolve(verdict).catch(() => {})
      throw badRequest('condition has returned a promise: it must return true or false at once, so leave out async.')
    }
    if (!verdict) return
    // The mirror lacks an invalid value or shows an older one, so the condition may be false of the stored keys.
    if (mirror.flaw !== undefined) throw mirror.flaw
    holds = true
    mirror.close()
  })
  // Ignore a rejection of `ready`: `done` rejects with the same error.
  mirror.ready.catch(() => {})
  await mirror.done
  if (holds) return mirror
  if (signal?.aborted) throw abortedError(signal, 'none')
  throw new ParliamentError('CLOSED', 'The citizen was closed before the condition of waitFor held.', 'none')
}
