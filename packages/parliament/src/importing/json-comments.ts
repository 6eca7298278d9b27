import { placeIn } from '@paxon/wire'
import { after, closingAfter } from '../settings/json-input.js'

/** A string, or the beginning of a comment. A `#` or a fence of Markdown counts only at the start of a line. */
const OPENING = /"|\/[/*]|(?<![^\r\n])[ \t]*(?:#|```|~~~)/g
const REST_OF_LINE = /[^\r\n]*/y
const SPACE = 0x20

/**
 * Replaces the comments of JSON by spaces, so that all else keeps its line and column.
 * @returns null if the text has no comments, or if something other than an object or a list follows the first ones
 * @throws RangeError which ends a sentence that begins with the name of the file
 */
export function withoutComments(text: string): string | null {
  // A text of millions of comments would take much more memory as a list of pieces.
  let units: Buffer | null = null
  let hasBegun = false
  for (let at = 0; at < text.length; ) {
    OPENING.lastIndex = at
    const { 0: opening, index: from } = OPENING.exec(text) ?? { 0: '', index: text.length }
    if (!hasBegun) {
      const first = opening === '"' ? text.slice(at, from + 1) : text.slice(at, from)
      hasBegun = /^\s*[{[]/.test(first)
      if (!hasBegun && first.trim() !== '') return null
    }
    if (opening === '') break
    if (opening === '"') {
      at = closingAfter(text, from, '"') + 1
      continue
    }
    at = opening === '/*' ? endOfBlock(text, from) : after(REST_OF_LINE, text, from)
    units ??= Buffer.from(text, 'utf16le')
    for (let each = from; each < at; each++)
      if (text[each] !== '\n' && text[each] !== '\r') units.writeUInt16LE(SPACE, 2 * each)
  }
  return hasBegun && units !== null ? units.toString('utf16le') : null
}

function endOfBlock(text: string, from: number): number {
  const closing = text.indexOf('*/', from + 2)
  if (closing < 0) throw new RangeError(`has a comment without an end in ${placeIn(text, from)}: close it with */`)
  return closing + 2
}
