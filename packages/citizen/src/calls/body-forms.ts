import { asPlainJson, isAttachedForm } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { BODY_BYTES_MAX } from '../defaults-and-limits.js'
import type { Call } from './call.js'

// Calls are encoded with attached texts before their priest is known. One that does not take these gets JSON.

/** Bytes of the program itself that only look like that form. */
const given = new WeakSet<Uint8Array>()

/** These bytes reach every priest unchanged. */
export function asGiven(bytes: Uint8Array): Uint8Array {
  if (isAttachedForm(bytes)) given.add(bytes)
  return bytes
}

const isAttached = (bytes: Uint8Array): boolean => isAttachedForm(bytes) && !given.has(bytes)

/** Turns the body of a call that is at no priest into JSON. @returns the error if that is too large */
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
    `Key and value have ${body.length} bytes as JSON, where a quote or a newline has two; ${BODY_BYTES_MAX} are the most for a priest before 0.7, or one with a subclass of the store.`,
  )
}

/** Whether a body is too large for such a priest. A byte takes at most six in JSON. */
export const needsAttaching = (body: Uint8Array): boolean =>
  6 * body.length > BODY_BYTES_MAX && asPlainJson(body).length > BODY_BYTES_MAX
