import { base64, decodeUtf8 } from './encoding.ts'

/** Formats clients' bytes and strings for display. The content is untrusted, since any client can choose it. */

/**
 * Matches line breaks, terminal control codes, lone surrogates, invisible characters, and those that change the text
 * direction. Two cases are not matched, because emoji and scripts such as Persian need them: a variation selector after
 * a pictograph or in a keycap, and a joiner between visible non-ASCII characters. A flag such as Scotland's is made of
 * invisible tags, so it is matched as a whole, and kept.
 */
const HIDDEN =
  /\u{1F3F4}\u{E0067}\u{E0062}[\u{E0061}-\u{E007A}]{3}\u{E007F}|[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{DI}](?<!\p{Extended_Pictographic}[\uFE0E\uFE0F]|[\d#*]\uFE0F(?=\u20E3))(?<![^\p{ASCII}\p{DI}]\uFE0F?[\u200C\u200D](?=[^\p{ASCII}\p{DI}]))/gu

/** Escapes a character as JSON does, with a surrogate pair above U+FFFF, so that escaped JSON keeps its value. */
const escaped = (character: string): string =>
  character === '\n'
    ? '\\n'
    : character.replace(/./gs, (half) => `\\u${half.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Escapes control characters and invisible characters in the form `\u001b`, and newlines as `\n`.
 * @param kept control characters to leave unescaped
 */
export const withoutControls = (text: string, kept = ''): string =>
  text.replace(HIDDEN, (found) => (kept.includes(found) || found.startsWith('🏴') ? found : escaped(found)))

/** Returns the first `max` code units of a text, or one less if that would split a surrogate pair. */
export const cutText = (text: string, max: number): string =>
  text.slice(0, (text.codePointAt(max - 1) ?? 0) > 0xffff ? max - 1 : max)

/**
 * Escapes the three Unicode line breaks that JSON allows within strings. Node's `readline` or Python's `splitlines`
 * would split a line at them.
 */
export const escapeLineEnds = (json: string): string => json.replace(/[\u0085\u2028\u2029]/g, escaped)

/** Returns JSON without any line break, for programs that read line by line. */
export const jsonLine = (value: NonNullable<unknown> | null): string => escapeLineEnds(JSON.stringify(value))

/**
 * The JSON form of a custom law's request or answer. `json` or `text` is set if the bytes are JSON or readable text.
 */
export interface OwnBytes {
  readonly b64: string
  /** Set only for objects and arrays. A scalar such as `5` is shown as `text`. */
  readonly json?: object
  readonly text?: string
}

export function ownBytesJson(bytes: Uint8Array): OwnBytes {
  const b64 = base64(bytes)
  const text = decodeUtf8(bytes)
  const json = structureIn(text)
  if (json !== null) return { b64, json }
  return isReadable(text) ? { b64, text } : { b64 }
}

/** Returns the bytes as a string if they are JSON or readable text, and otherwise as `b64 …`. */
export function ownBytesText(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes)
  return text !== null && (isReadable(text) || structureIn(text) !== null) ? text : `b64 ${base64(bytes)}`
}

/**
 * Whether the decoded bytes look like text. Binary data may be valid UTF-8 by chance, so control characters other than
 * tabs and line ends disqualify it.
 */
const isReadable = (text: string | null): text is string =>
  text !== null && !/(?![\t\n\r])[\p{Cc}\p{Zl}\p{Zp}]/u.test(text)

function structureIn(text: string | null): object | null {
  try {
    const json: unknown = JSON.parse(text ?? '')
    // Try `JSON.stringify` too, because very deeply nested JSON can be parsed but not printed again.
    return typeof json === 'object' && json !== null && JSON.stringify(json) !== '' ? json : null
  } catch {
    return null
  }
}
