import { isAttachedForm, jsonPartOf, parseAttached } from '../attached-texts.ts'
import { decodeUtf8, encodeUtf8, joined } from '../encoding.ts'
import type { Refusal } from './answers.ts'
import { startsWith } from './fields.ts'

/**
 * The format of an operation that takes effect once, however often and by whichever session it is sent. The HTTP API
 * uses it for the header `Idempotency-Key`. Such an operation has a last field `"once":TAG`. The tag consists of an id,
 * which stands for the caller's key, and a fingerprint of the caller's request.
 */

export const ONCE_ID_CHARS = 16
export const FINGERPRINT_CHARS = 8

export interface Tag {
  readonly id: string
  readonly fingerprint: string
}

const TAG = new RegExp(`^[\\w-]{${ONCE_ID_CHARS}} [\\w-]{${FINGERPRINT_CHARS}}$`)

export const isTag = (tag: Record<keyof Tag, unknown>): tag is Tag =>
  typeof tag.id === 'string' && typeof tag.fingerprint === 'string' && TAG.test(`${tag.id} ${tag.fingerprint}`)

const FIELD = encodeUtf8(',"once":"')
/** The length of the field with its value, and the closing brace of the operation. */
const TAIL_BYTES = FIELD.length + ONCE_ID_CHARS + FINGERPRINT_CHARS + 2
const TAIL = /^[\w-]+"}$/

/** Adds a tag to an encoded operation. */
export function withTag(body: Uint8Array, { id, fingerprint }: Tag): Uint8Array {
  const end = jsonPartOf(body).length
  return joined([body.subarray(0, end - 1), FIELD, encodeUtf8(`${id}${fingerprint}"}`), body.subarray(end)])
}

/** Returns an operation's tag, or null. The tag is found by its position, so a president need not parse the body. */
export function tagOf(body: Uint8Array): Tag | null {
  const end = isAttachedForm(body) ? jsonPartOf(body).length : body.length
  if (end < TAIL_BYTES || body[end - TAIL_BYTES] !== FIELD[0]) return null
  const tail = body.subarray(end - TAIL_BYTES, end)
  const text = (startsWith(tail, FIELD) && decodeUtf8(tail.subarray(FIELD.length))) || ''
  return TAIL.test(text) ? { id: text.slice(0, ONCE_ID_CHARS), fingerprint: text.slice(ONCE_ID_CHARS, -2) } : null
}

/**
 * The answers to a tagged operation that was not carried out. They are refusals, so that whoever reads a ledger knows
 * that the decree has changed nothing.
 */
export type OnceRefusal = Repeated | { readonly refused: typeof ID_REUSED } | NoRoom

interface NoRoom {
  readonly refused: typeof NO_ROOM_FOR_RECORD
  /** From `PACKED_RECORDS_LEVEL` on: in how many ms the oldest record ends. There is no room before that. */
  readonly retryMs?: number
}

export interface Repeated extends Refusal {
  readonly refused: typeof REPEATED
  /** The decree that has carried the operation out. */
  readonly decree: number
  /** The decree of the attempt before this one. */
  readonly askedIn: number
  /** The first answer, or what is left of one that was too large to keep. */
  readonly answer: object | LostAnswer
}

export interface LostAnswer {
  readonly lost: true
  /** Whether the conditions held. */
  readonly ok: boolean
  /** The version in the result of a transaction's first step, if that has one. */
  readonly version?: number | undefined
}

export const REPEATED = 'once: an earlier decree has carried this out'
export const ID_REUSED = 'once: the id belongs to another request'
export const NO_ROOM_FOR_RECORD = 'once: there is no room for another record'

const REFUSAL_START = encodeUtf8('{"refused":"once: ')

export const isOnceRefusal = (answer: Uint8Array): boolean => startsWith(answer, REFUSAL_START)

/** Parses the answer to a tagged operation; returns null if it is the answer of the operation itself. */
export const readOnceRefusal = (answer: Uint8Array): OnceRefusal | null =>
  isOnceRefusal(answer) ? (parseAttached(answer) as OnceRefusal) : null
