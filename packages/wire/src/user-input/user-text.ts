import { decoded } from '../bytes.ts'
import { showInvisible } from '../error-codes.ts'

/**
 * Parses text that people write in settings, files and arguments, tolerating the variations that editors, Windows and
 * shells introduce.
 */

/** White space, and the zero-width characters that come with text copied from a web page. */
const BLANK = /[\s\u200B-\u200D\u2060\uFEFF]/
const IN_QUOTES = /^(?:"([^"]*)"|'([^']*)'|\u201C([^\u201D]*)\u201D|\u2018([^\u2019]*)\u2019)$/u

/**
 * Strips surrounding white space and quotes from a setting. Env files preserve both, and the Windows command line
 * preserves single quotes.
 */
export function cleanText(text: string): string {
  const trimmed = withoutBlanks(text)
  const inner = IN_QUOTES.exec(trimmed)
    ?.slice(1)
    .find((part) => part !== undefined)
  return inner === undefined ? trimmed : withoutBlanks(inner)
}

function withoutBlanks(text: string): string {
  let from = 0
  let to = text.length
  while (from < to && BLANK.test(text.charAt(from))) from++
  while (from < to && BLANK.test(text.charAt(to - 1))) to--
  return text.slice(from, to)
}

/** A comma, or white space before an address or a name. */
const BETWEEN_PARTS = /,|(?<!\s)\s+(?=\w+:\/\/|[\w-]+(?:[\s,]|$))/

/**
 * Splits a list of addresses or names. Empty parts, as after a trailing comma, are dropped.
 * @example listOf('ws://a:1, ws://b:1,') // → ['ws://a:1', 'ws://b:1']
 */
export const listOf = (text: string): readonly string[] =>
  cleanText(text)
    .split(BETWEEN_PARTS)
    .map(cleanText)
    .filter((part) => part !== '')

/**
 * Decodes a file: UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it.
 * @throws RangeError whose message is meant to follow the file's name
 */
export function fileText(bytes: Uint8Array): string {
  const valid = decoded(bytes)
  const text = valid ?? decoded(bytes, false) ?? ''
  // Reject zero bytes: UTF-16 without a byte order mark is mostly valid UTF-8, with a zero in each character.
  const zero = text.indexOf('\0')
  if (valid !== null && zero < 0) return text
  const cause =
    zero < 0
      ? `a character of another encoding in ${placeIn(text, text.indexOf('\uFFFD'))}`
      : `a zero byte in ${placeIn(text, zero)}, as UTF-16 has`
  throw new RangeError(`is not text: it has ${cause}, so save all of it as UTF-8`)
}

/** Formats an offset in `text` as editors do: `line 3, column 7`. */
export function placeIn(text: string, offset: number): string {
  // Scan rather than split, since an array of all lines may take many times the memory of the text.
  let line = 1
  let lineStart = 0
  for (let at = 0; at < offset; at++) {
    if (text[at] !== '\n' && text[at] !== '\r') continue
    if (text[at] === '\r' || text[at - 1] !== '\r') line += 1
    lineStart = at + 1
  }
  return `line ${line}, column ${offset - lineStart + 1}`
}

/**
 * Parses a JSON file.
 *
 * @throws RangeError as {@link fileText} does, or with the position of a syntax error
 */
export function fileJson(bytes: Uint8Array): unknown {
  const text = fileText(bytes)
  try {
    return JSON.parse(text)
  } catch (error) {
    const { message } = error as Error
    const at = /position (\d+)$/.exec(message)?.[1]
    const line = at === undefined ? '' : `, in ${placeIn(text, Number(at))}`
    throw new RangeError(`is not JSON: ${showInvisible(message)}${line}`)
  }
}
