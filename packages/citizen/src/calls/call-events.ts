import { diagnosticsChannel } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'

/**
 * What a citizen publishes in Node on the diagnostics channels `paxon:call:start` and `paxon:call:end`. Both get the
 * same object for one call, and all but `kind` is set at its end. It has no key, value or name of a lock.
 */
export interface CallEvent {
  readonly kind: 'connect' | 'petition' | 'inquiry' | 'save' | 'saved' | 'roll' | 'status'
  /** The decree of a write, or as of which a read was answered. */
  decree: number | null
  /** The priest that answered. */
  priest: string | null
  /** How often the call was sent. */
  attempts: number
  /** Null if it succeeded. */
  code: ErrorCode | null
}

const starts = diagnosticsChannel('paxon:call:start')
const ends = diagnosticsChannel('paxon:call:end')

/** @returns null if nobody listens, and for the calls that the library makes to open a session */
export function callStarted(kind: CallEvent['kind'] | 'session'): CallEvent | null {
  if (!(starts.hasSubscribers || ends.hasSubscribers) || kind === 'session') return null
  const event: CallEvent = { kind, decree: null, priest: null, attempts: 0, code: null }
  starts.publish(event)
  return event
}

/** @param error what the caller has got instead of a result, if anything */
export function callEnded(
  { event, attempts }: { readonly event: CallEvent | null; readonly attempts: number },
  answer: { readonly decree?: number; readonly by: string } | null,
  error?: unknown,
): void {
  if (event === null) return
  const code = error instanceof ParliamentError ? error.code : null
  ends.publish(Object.assign(event, { decree: answer?.decree ?? null, priest: answer?.by ?? null, attempts, code }))
}
