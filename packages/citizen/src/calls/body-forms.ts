import { asPlainJson, isAttachedForm } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { BODY_BYTES_MAX } from '../defaults-and-limits.ts'
import type { Call } from './call.ts'

// A call's body is encoded before we know which priest will get it. It uses the compact "attached" form: JSON, followed
// by its long strings as raw bytes. If the priest turns out to run another law than the built-in one, this file
// converts the body to plain JSON.

/**
 * Bodies given to `propose` or `inquire` that happen to look like our compact "attached" encoding. They are the user's
 * own bytes, and must never be converted to plain JSON.
 */
const given = new WeakSet<Uint8Array>()

/** Marks user-supplied bytes, so that `detach` never converts them. */
export function asGiven(bytes: Uint8Array): Uint8Array {
  if (isAttachedForm(bytes)) given.add(bytes)
  return bytes
}

const isAttached = (bytes: Uint8Array): boolean => isAttachedForm(bytes) && !given.has(bytes)

/**
 * Converts a call's body from the compact "attached" encoding to plain JSON, for a priest that lacks that encoding. The
 * call must not be in flight.
 * @returns an error if the result is too large, otherwise null
 */
export function detach(call: Call): ParliamentError | null {
  const { operation } = call
  if (operation.kind === 'inquiry' && isAttached(operation.question))
    call.operation = { ...operation, question: asPlainJson(operation.question) }
  if (operation.kind !== 'petition' || !isAttached(operation.body)) return null
  const body = asPlainJson(operation.body)
  call.operation = { ...operation, body }
  if (body.length <= BODY_BYTES_MAX) return null
  return new ParliamentError(
    'TOO_LARGE',
    `Key and value have ${body.length} bytes as JSON, where a quote or a newline has two; ${BODY_BYTES_MAX} are the most for a priest with a subclass of the store.`,
  )
}

/**
 * Whether a body would exceed the size limit as plain JSON. JSON escaping makes a body at most six times larger, so
 * small bodies skip the conversion.
 */
export const needsAttaching = (body: Uint8Array): boolean =>
  6 * body.length > BODY_BYTES_MAX && asPlainJson(body).length > BODY_BYTES_MAX
