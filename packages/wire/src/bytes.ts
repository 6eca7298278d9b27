/** Declares the text codecs that both Node and browsers have, since this package compiles with the types of neither. */
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array
  encodeInto(text: string, to: Uint8Array): { readonly read: number }
}
declare const TextDecoder: new (label: string, options: { fatal: boolean }) => { decode(bytes: Uint8Array): string }

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true })

export const utf8 = (text: string): Uint8Array => encoder.encode(text)

/**
 * Writes an ASCII string into a buffer of the same length.
 * @returns false if the string is not ASCII, in which case only part of it was written
 */
export const asciiInto = (text: string, to: Uint8Array): boolean => encoder.encodeInto(text, to).read === text.length

/** @throws TypeError when the bytes are not UTF-8 */
export const textOf = (bytes: Uint8Array): string => decoder.decode(bytes)

/** Returns UTF-16 if the bytes begin with its byte order mark, otherwise UTF-8. */
export function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const mark = (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0)
  return mark === 0xfffe ? 'utf-16le' : mark === 0xfeff ? 'utf-16be' : 'utf-8'
}

/** Decodes UTF-8, or UTF-16 with a byte order mark, and strips the mark. Returns null for invalid bytes. */
export function decoded(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes)
  } catch {
    return null
  }
}

/** Like {@link decoded}, but replaces invalid bytes with U+FFFD. */
export const decodedLoosely = (bytes: Uint8Array): string =>
  new TextDecoder(encodingOf(bytes), { fatal: false }).decode(bytes)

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
