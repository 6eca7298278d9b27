import { base64, decodeUtf8 } from './encoding.js'

/** Bytes and texts of clients, as people are shown them. Any client chooses what is in them. */

/**
 * Characters that end a line, that a terminal takes for a command, that cannot be seen, or that turn the text around.
 * Emoji and scripts such as Persian need two kinds, which are left out where they do that job: the selector behind a
 * picture, and a joiner between visible characters beyond ASCII.
 */
const HIDDEN =
  /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{DI}](?<!\p{Extended_Pictographic}[\uFE0E\uFE0F])(?<![^\p{ASCII}\p{DI}]\uFE0F?[\u200C\u200D](?=[^\p{ASCII}\p{DI}]))/gu

/** As JSON writes it, with two halves beyond U+FFFF, so that escaped JSON stays the same value. */
const escaped = (character: string): string =>
  character === '\n'
    ? '\\n'
    : character.replace(/./gs, (half) => `\\u${half.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * The text with control characters and invisible ones written as `\u001b`, and line ends as `\n`.
 * @param kept control characters that stay as they are
 */
export const withoutControls = (text: string, kept = ''): string =>
  text.replace(HIDDEN, (character) => (kept.includes(character) ? character : escaped(character)))

/** JSON allows three line ends within strings. Node's `readline` or Python's `splitlines` would cut a line there. */
export const escapeLineEnds = (json: string): string => json.replace(/[\u0085\u2028\u2029]/g, escaped)

/** JSON for programs that read line by line. It has no line end. */
export const jsonLine = (value: NonNullable<unknown> | null): string => escapeLineEnds(JSON.stringify(value))

/** What a law of the user's own writes and reads. `json` or `text` is there if the bytes are such. */
export interface OwnBytes {
  readonly b64: string
  /** Only objects and arrays: a text such as `5` stays a text. */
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

/** The bytes as they are where they are JSON or text, else `b64 …`. */
export function ownBytesText(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes)
  return text !== null && (isReadable(text) || structureIn(text) !== null) ? text : `b64 ${base64(bytes)}`
}

/** Numbers in binary form may be UTF-8 by chance. They have control characters then, which a text does not have. */
const isReadable = (text: string | null): text is string =>
  text !== null && !/(?![\t\n\r])[\p{Cc}\p{Zl}\p{Zp}]/u.test(text)

function structureIn(text: string | null): object | null {
  try {
    const json: unknown = JSON.parse(text ?? '')
    // Very deep JSON can be parsed, but not printed again.
    return typeof json === 'object' && json !== null && JSON.stringify(json) !== '' ? json : null
  } catch {
    return null
  }
}
