import { diagnosticsChannel } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'

/**
 * The message that a citizen publishes on Node's diagnostics channels `paxon:call:start` and `paxon:call:end`. Both get
 * the same object for one call; every field but `kind` is filled in when the call ends. It contains no keys, values or
 * lock names.
 */
export interface CallEvent {
  readonly kind: 'connect' | 'petition' | 'inquiry' | 'save' | 'saved' | 'roll' | 'status'
  /** The number of a write's decree, or of the decree as of which a read was answered. */
  decree: number | null
  /** The priest that answered. */
  priest: string | null
  /** How many times the call was sent. */
  attempts: number
  /** The error code; null if the call succeeded. */
  code: ErrorCode | null
}

const starts = diagnosticsChannel('paxon:call:start')
const ends = diagnosticsChannel('paxon:call:end')

/** Publishes a call's start. @returns null without subscribers, and for the library's own calls about sessions */
export function callStarted(kind: CallEvent['kind'] | 'session' | 'void'): CallEvent | null {
  if (!(starts.hasSubscribers || ends.hasSubscribers) || kind === 'session' || kind === 'void') return null
  const event: CallEvent = { kind, decree: null, priest: null, attempts: 0, code: null }
  starts.publish(event)
  return event
}

/** Publishes a call's end. @param error the error that the caller received, if any */
export function callEnded(
  { event, attempts }: { readonly event: CallEvent | null; readonly attempts: number },
  answer: { readonly decree?: number; readonly by: string } | null,
  error?: unknown,
): void {
  if (event === null) return
  const code = error instanceof ParliamentError ? error.code : null
  ends.publish(Object.assign(event, { decree: answer?.decree ?? null, priest: answer?.by ?? null, attempts, code }))
}
