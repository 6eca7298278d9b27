import { placeIn } from '@paxon/wire'
import { after, closingAfter } from '../input/json-input.ts'

/** A string, a comma, or the beginning of a comment. A `#` or a Markdown fence counts only at the start of a line. */
const OPENING = /[",]|\/[/*]|(?<![^\r\n])[ \t]*(?:#|```|~~~)/g
const REST_OF_LINE = /[^\r\n]*/y
const COMMA_AFTER_VALUE = /[^{[,\s]\s*,$/
const SPACE = 0x20

/**
 * Replaces comments and trailing commas in JSON with spaces, so that everything else keeps its line and column.
 * @returns null if the text has neither, or if it does not begin with an object or array after any leading comments
 * @throws RangeError whose message is meant to follow the file name
 */
export function strictJson(text: string): string | null {
  // A UTF-16 copy that is edited in place. With millions of comments, a list of string slices would take far more
  // memory.
  let units: Buffer | undefined
  const blank = (from: number, to: number) => {
    units ??= Buffer.from(text, 'utf16le')
    for (let each = from; each < to; each++)
      if (text[each] !== '\n' && text[each] !== '\r') units.writeUInt16LE(SPACE, 2 * each)
  }
  /** The last character so far that is neither a space nor in a comment. */
  let last = ''
  /** The offset of `last` if that is a comma after a value. */
  let comma: number | null = null
  for (let at = 0; at < text.length;) {
    OPENING.lastIndex = at
    const { 0: opening, index: from } = OPENING.exec(text) ?? { 0: '', index: text.length }
    const tokens = text.slice(at, opening === '"' || opening === ',' ? from + 1 : from).trim()
    if (tokens !== '') {
      if (last === '' && !/^[{[]/.test(tokens)) return null
      if (comma !== null && /^[}\]]/.test(tokens)) blank(comma, comma + 1)
      comma = opening === ',' && COMMA_AFTER_VALUE.test(last + tokens) ? from : null
      last = tokens.slice(-1)
    }
    if (opening === '') break
    if (opening === ',') at = from + 1
    else if (opening === '"') at = closingAfter(text, from, '"') + 1
    else {
      at = opening === '/*' ? endOfBlock(text, from) : after(REST_OF_LINE, text, from)
      blank(from, at)
    }
  }
  return last === '' ? null : (units?.toString('utf16le') ?? null)
}

function endOfBlock(text: string, from: number): number {
  const closing = text.indexOf('*/', from + 2)
  if (closing < 0) throw new RangeError(`has a comment without an end in ${placeIn(text, from)}: close it with */`)
  return closing + 2
}
