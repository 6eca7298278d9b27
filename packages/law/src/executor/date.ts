import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.js'

/**
 * From feature level 6 on, a president notes its date before the envelope of each decree that can change a key: the
 * version of envelopes, {@link DATED}, and the Unix time in ms. Only `history` reads it. No law sees it.
 *
 * One note cannot serve the decrees after it. Those of two presidents may pass in any mixture, so each would have to
 * name its presidency, which takes no fewer bytes than its date.
 */
export interface DateNote {
  readonly date: number
  /** A decree that would be longer than this with the note gets none. */
  readonly decreeBytesMax: number
}

const VERSION = 1
/** Stands where other envelopes have their kind. */
const DATED = 32
const DATE_AT = 2
export const DATE_BYTES = DATE_AT + INTEGER_BYTES

/** Whether a note can have this number, and `Date` can show it. */
export const isDate = (ms: number): boolean => Number.isInteger(ms) && ms >= 0 && ms <= 8.64e15

/** Where the envelope of a decree begins: 0 unless a date stands before it. */
export const envelopeAt = (decree: Uint8Array): number =>
  decree[1] === DATED && decree[0] === VERSION ? DATE_BYTES : 0

/** @returns the offset of the envelope that follows */
export function writeDate(bytes: Uint8Array, at: number, date: number): number {
  bytes[at] = VERSION
  bytes[at + 1] = DATED
  writeInteger(bytes, at + DATE_AT, date)
  return at + DATE_BYTES
}

/** When the president proposed a decree, by its own clock; null where it has not noted that. */
export function readDate(decree: Uint8Array): number | null {
  const date = envelopeAt(decree) === 0 ? -1 : readInteger(decree, DATE_AT)
  return isDate(date) ? date : null
}
