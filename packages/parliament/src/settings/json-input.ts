import { fileText, placeIn, quoted } from '@paxon/wire'
import { printParseErrorCode, visit } from 'jsonc-parser'

// Reads JSON that a person has written: config files and transactions. `JSON.parse` alone takes the last of two equal
// keys in silence, and its messages quote the text, which may hold a token, often without saying where the mistake is.

/** The parser calls itself for each level. */
export const JSON_DEPTH_MAX = 32

/**
 * `"C:\temp\new"` is valid JSON, with a tab and a line end in it. Texts may have these, so this matches only what has
 * the form of such a path: a drive, and one of JSON's escapes as the beginning of the first name.
 */
const WINDOWS_PATH = /^"[A-Za-z]:\\[bfnrt]\w[^:]*$/

/** The advice for a path with single backslashes. */
export const BACKSLASHES = 'write each backslash twice, or write / in its place'

/** @throws RangeError which ends a sentence that begins with the name of the file. It quotes keys, but no values. */
export function inputJson(bytes: Uint8Array): unknown {
  const text = fileText(bytes)
  if (text.trim() === '') throw new RangeError('is empty: write a JSON object')
  const refuse = (offset: number, what: string, advice: string): never => {
    throw new RangeError(`${what} in ${placeIn(text, offset)}: ${advice}`)
  }
  /** For each object and list that has begun and not ended: its keys so far, and where they stand. */
  const open: Map<string, number>[] = []
  const begin = (offset: number) => {
    if (open.push(new Map()) > JSON_DEPTH_MAX) refuse(offset, `has more than ${JSON_DEPTH_MAX} levels`, 'nest less')
  }
  const end = () => void open.pop()
  visit(
    text,
    {
      onObjectBegin: begin,
      onArrayBegin: begin,
      onObjectEnd: end,
      onArrayEnd: end,
      onObjectProperty: (key, offset) => {
        const first = open.at(-1)?.get(key)
        if (first !== undefined)
          refuse(offset, `has the key ${quoted(key)} twice, in ${placeIn(text, first)} and`, 'remove one of them')
        open.at(-1)?.set(key, offset)
      },
      onLiteralValue: (_value, offset, length) => refuseWindowsPath(text, offset, offset + length),
      onError: (code, offset) => {
        throw jsonMistake(printParseErrorCode(code), text, offset)
      },
    },
    { disallowComments: true },
  )
  return JSON.parse(text)
}

/** Checks the JSON value between two offsets. @throws RangeError as {@link inputJson} does */
export function refuseWindowsPath(text: string, from: number, to: number): void {
  if (!WINDOWS_PATH.test(text.slice(from, to))) return
  const advice = `${BACKSLASHES}; if you mean a line end, write \\u000a`
  throw new RangeError(`has a path with a control character in ${placeIn(text, from)}: ${advice}`)
}

/** The error of {@link inputJson} for what the parser has found at an offset. */
export function jsonMistake(code: ReturnType<typeof printParseErrorCode>, text: string, offset: number): RangeError {
  const [at, what, advice] = mistake(code, text, offset)
  return new RangeError(`is not JSON, since ${what} in ${placeIn(text, at)}: ${advice}`)
}

/** Says what a person has done, where the parser says what it has expected. */
function mistake(
  code: ReturnType<typeof printParseErrorCode>,
  text: string,
  offset: number,
): readonly [offset: number, what: string, advice: string] {
  const before = text.slice(0, offset).trimEnd()
  const found = text.charAt(offset)
  if (found === '') return [before.length, 'it ends too early', 'add the rest, and close each bracket']
  if (code === 'InvalidCommentToken' || found === '#') return [offset, 'it has a comment', 'remove it']
  if (before.endsWith(',') && '}]'.includes(found)) return [before.length - 1, 'it has a trailing comma', 'remove it']
  switch (code) {
    case 'ValueExpected':
      return [offset, 'a value is missing', 'write one']
    case 'CommaExpected':
      return [offset, 'a comma or a closing bracket is missing', 'write it']
    case 'ColonExpected':
      return [offset, 'a colon is missing', 'write one behind the key']
    case 'EndOfFileExpected':
      return [offset, 'it goes on after its end', 'write one object only']
    case 'InvalidEscapeCharacter':
    case 'InvalidUnicode':
      return [offset, 'it has a single backslash in the text', BACKSLASHES]
    case 'UnexpectedEndOfString':
      return [offset, 'a closing quotation mark is missing for the text', 'add it, and write a line end as \\n']
    case 'InvalidCharacter':
      return [offset, 'it has a control character in the text', 'write it as an escape, such as \\t']
    default:
      return [offset, 'it has something unexpected', 'put keys and texts in straight double quotation marks']
  }
}
