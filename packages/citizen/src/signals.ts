import type { Clock } from '@paxon/messenger'
import { isThenable } from '@paxon/wire'
import { onAbort } from './calls/sending-and-retries.ts'

/**
 * Like `AbortSignal.any`, plus `detach` to unsubscribe from the sources. A built-in signal with a listener
 * stays in memory for as long as any source lives.
 */
export function anyOf(sources: readonly (AbortSignal | undefined)[]): { signal: AbortSignal; detach(): void } {
  const any = new AbortController()
  const endings = sources.map((source) => source && whenAborted(source, () => any.abort(source.reason)))
  return {
    signal: any.signal,
    detach() {
      for (const end of endings) end?.()
    },
  }
}

/**
 * Calls back when the signal aborts, or immediately if it already has. @returns a function that cancels the callback
 */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  if (!signal.aborted) return onAbort(signal, callback)
  callback()
  return () => {}
}

/** Waits until the promise has settled, but no longer than `ms`. It never rejects. */
export function atMost(clock: Clock, ms: number, promise: Promise<unknown>): Promise<void> {
  const over = Promise.withResolvers<void>()
  const end = () => over.resolve()
  promise.then(end, end)
  return over.promise.finally(clock.after(ms, end))
}

/** Resolves after a time, or when the signal aborts. */
export async function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const endings = [clock.after(ms, resolve), signal && whenAborted(signal, resolve)]
  await promise
  for (const end of endings) end?.()
}

/**
 * If a user callback returned an array of promises, as from `map(async …)`, waits for them. If one rejects, so does
 * this, but only after all have settled.
 */
export async function allOf(returned: unknown): Promise<void> {
  if (!Array.isArray(returned) || !returned.some(isThenable)) return
  for (const ending of await Promise.allSettled(returned)) if (ending.status === 'rejected') throw ending.reason
}
