import { decodeUtf8 } from '../encoding.ts'
import { decodeEnvelope } from '../executor/envelope.ts'
import { FIRST_LEVEL } from '../feature-level.ts'
import { type Operation, readOperation } from '../operations/operations.ts'
import { encodeJson } from '../plain-json.ts'
import type { Change, KeyChange } from './key-value-law.ts'
import { addTo } from './lists-by-key.ts'

/**
 * A note records which keys a decree changed, omitting what the decree itself shows. It is one of:
 * - empty: nothing changed;
 * - `=`: a put, cas or delete took effect as written;
 * - a JSON array with an item per change. An item is `[key, value]`, or the index of a transaction's put step, counting
 *   `then` and then `else`.
 */
const NO_CHANGE_NOTE: Uint8Array = new Uint8Array(0)
const AS_WRITTEN = Uint8Array.of(0x3d)

type Item = number | readonly [key: string, value: string | null]

/**
 * Encodes a decree's changes as a note, the compact record from which `changesByNote` rebuilds them.
 * @param operation the decree's operation; null if it has none, or if a subclass may have applied a different one
 */
export function noteOf(changes: readonly Change[], operation: Operation | null): Uint8Array {
  if (changes.length === 0) return NO_CHANGE_NOTE
  if (operation !== null && 'key' in operation) return AS_WRITTEN
  const steps = stepsOf(operation)
  const putsOf = new Map<string, { readonly at: number; readonly value: string }[]>()
  for (const [at, step] of steps.entries()) if ('put' in step) addTo(putsOf, step.put, { at, value: step.value })
  const items: Item[] = []
  for (const change of changes) {
    if (!('key' in change)) continue
    const { key, value } = change
    items.push(putsOf.get(key)?.find((put) => put.value === value)?.at ?? [key, value])
  }
  return items.length === 0 ? NO_CHANGE_NOTE : encodeJson(items)
}

/**
 * Reconstructs a decree's changes from its note (the record written by `noteOf`). Returns null if the note cannot
 * belong to this decree.
 */
export function changesByNote(note: Uint8Array, decree: Uint8Array, version: number): KeyChange[] | null {
  if (note.length === 0) return []
  if (note.length === AS_WRITTEN.length) {
    const operation = operationIn(decree)
    if (operation === null || !('key' in operation)) return null
    // Fails to compile if a new operation with a `key` is added, which the next line would mistake for a delete.
    operation.op satisfies 'put' | 'cas' | 'delete'
    const value = operation.op === 'put' ? operation.value : operation.op === 'cas' ? operation.to : null
    return [{ key: operation.key, value, version }]
  }
  const items = JSON.parse(decodeUtf8(note) ?? '') as readonly Item[]
  const steps = items.some((item) => typeof item === 'number') ? stepsOf(operationIn(decree)) : []
  const changes: KeyChange[] = []
  for (const item of items) {
    const step = typeof item === 'number' ? steps[item] : { put: item[0], value: item[1] }
    if (step === undefined || !('put' in step)) return null
    changes.push({ key: step.put, value: step.value, version })
  }
  return changes
}

const stepsOf = (operation: Operation | null) =>
  operation !== null && 'then' in operation ? [...operation.then, ...operation.else] : []

/** Returns the operation of a decree that has changed keys, whatever the feature level was then. */
export function operationIn(decree: Uint8Array): Operation | null {
  const envelope = decodeEnvelope(decree)
  if (envelope?.kind !== 'decree') return null
  const latest = readOperation(envelope.body)
  // Early feature levels ignore the field `lease` of a put, so they have applied puts that are malformed today.
  const operation = typeof latest === 'string' ? readOperation(envelope.body, FIRST_LEVEL) : latest
  return typeof operation === 'string' ? null : operation
}
