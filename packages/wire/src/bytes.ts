import { decodeUtf8, encodeUtf8, encodeUtf8Into } from '@paxon/law'

/** Both Node and browsers have it, but this package compiles with the types of neither. */
declare const TextDecoder: new (label: string, options: { fatal: boolean }) => { decode(bytes: Uint8Array): string }

export { joined } from '@paxon/law'
export const utf8 = encodeUtf8

/**
 * Writes an ASCII string into a buffer of the same length.
 * @returns false if the string is not ASCII, in which case only part of it was written
 */
export const asciiInto = (text: string, to: Uint8Array): boolean => encodeUtf8Into(text, to).read === text.length

/** @throws TypeError when the bytes are not UTF-8 */
export function textOf(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes)
  if (text === null) throw new TypeError('the bytes are not UTF-8')
  return text
}

/** Returns UTF-16 if the bytes begin with its byte order mark, otherwise UTF-8. */
export function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const mark = (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0)
  return mark === 0xfffe ? 'utf-16le' : mark === 0xfeff ? 'utf-16be' : 'utf-8'
}

/**
 * Decodes what a person has saved: UTF-8, or UTF-16 with a byte order mark, which is stripped.
 * @param fatal whether invalid bytes make the result null, instead of becoming U+FFFD
 */
export function decoded(bytes: Uint8Array, fatal = true): string | null {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes)
  } catch {
    return null
  }
}

/**
 * Concatenates `parts` into `target` at offset `at`. Parts that are adjacent in one buffer are still copied separately,
 * since detecting that costs more than copying a decree.
 * @param target must be large enough for all parts
 * @returns the offset after the last part
 */
export function copyParts(target: Uint8Array, at: number, parts: readonly Uint8Array[]): number {
  let end = at
  for (const part of parts) {
    target.set(part, end)
    end += part.length
  }
  return end
}

/** The length of all parts together. */
export function bytesOf(parts: readonly Uint8Array[]): number {
  let bytes = 0
  for (const part of parts) bytes += part.length
  return bytes
}
