import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.ts'

/**
 * From feature level 6 on, the president prefixes each decree that can change a key with its wall-clock time: the
 * envelope version, {@link DATED}, and the Unix time in ms. Only `history` reads the date. No law sees it.
 *
 * One date cannot serve several decrees, because the decrees of two presidents may pass interleaved. Each would have to
 * name its president's ballot, which takes at least as many bytes as a date.
 */
export interface DateNote {
  readonly date: number
  /** The decree size limit. The date is omitted if it would make the decree longer than this. */
  readonly decreeBytesMax: number
}

const VERSION = 1
/** Marks a date prefix. It takes the place of an envelope's kind byte. */
const DATED = 32
const DATE_AT = 2
export const DATE_BYTES = DATE_AT + INTEGER_BYTES

/** Whether `ms` is a Unix time that a decree can carry and `Date` can represent. */
export const isDate = (ms: number): boolean => Number.isInteger(ms) && ms >= 0 && ms <= 8.64e15

/** Returns the offset of a decree's envelope: 0 unless the decree has a date prefix. */
export const envelopeAt = (decree: Uint8Array): number =>
  decree[1] === DATED && decree[0] === VERSION ? DATE_BYTES : 0

/** Writes a date prefix, and returns the offset for the envelope that follows. */
export function writeDate(bytes: Uint8Array, at: number, date: number): number {
  bytes[at] = VERSION
  bytes[at + 1] = DATED
  writeInteger(bytes, at + DATE_AT, date)
  return at + DATE_BYTES
}

/** Returns the president's Unix time in ms when it proposed the decree, or null if the decree has no date. */
export function readDate(decree: Uint8Array): number | null {
  const date = envelopeAt(decree) === 0 ? -1 : readInteger(decree, DATE_AT)
  return isDate(date) ? date : null
}
