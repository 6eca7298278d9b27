import { isUtf8 } from 'node:buffer'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { fileText } from '@paxon/wire'
import { after } from '../settings/json-input.js'
import { type ImportEntries, noSuchDocument } from './entries.js'

// Reads what `java.util.Properties.load` reads. The libraries properties-file and dot-properties differ from it in some
// continued lines.

const BLANKS = /[ \t\f\r\n]*/y
const REST_OF_LINE = /[^\r\n]*/y
const BREAK_AND_INDENT = /\r?\n?[ \t\f]*/y
const SEPARATOR = /[ \t\f]*[=:]?[ \t\f]*/y
/** A line that divides the documents of Spring. For Java it is a comment. */
const DIVIDER = /(?<![^\r\n])[#!]---[ \t\f]*(?![^\r\n])/y
/** Before any other letter a backslash is dropped. */
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }
/** A longer entry is too long whatever its escapes are. */
const ENTRY_CHARS_MAX = 7 * VALUE_BYTES_MAX

/** As in Java's resource bundles, a file that is not UTF-8 is ISO 8859-1, unless it has a byte order mark. */
export function propertiesText(bytes: Uint8Array): string {
  if (isUtf8(bytes) || bytes.includes(0)) return fileText(bytes)
  const text = Buffer.from(bytes).toString('latin1')
  return text.startsWith('\xEF\xBB\xBF') ? fileText(bytes) : text
}

/** @param document null for all of them. @throws RangeError as {@link ImportEntries} does */
export function readProperties(entries: ImportEntries, document: number | null, onNote?: (note: string) => void): void {
  const { text } = entries
  let count = 1
  for (let at = after(BLANKS, text, 0); at < text.length; at = after(BLANKS, text, at)) {
    DIVIDER.lastIndex = at
    if (DIVIDER.test(text)) count += 1
    const isComment = text[at] === '#' || text[at] === '!'
    at = isComment ? after(REST_OF_LINE, text, at) : readEntry(entries, at, (document ?? count) === count)
  }
  if (document !== null && document > count) throw noSuchDocument(document, count)
  if (document === null && count > 1)
    onNote?.(`read all ${count} documents of the file as one; --document N chooses one`)
}

/** A line that ends with an odd number of backslashes goes on in the next. @returns the end of the last line */
function readEntry(entries: ImportEntries, at: number, isWanted: boolean): number {
  const { text } = entries
  let line = ''
  for (let from = at; ; ) {
    const end = after(REST_OF_LINE, text, from)
    let backslashes = 0
    while (text[end - 1 - backslashes] === '\\') backslashes += 1
    line += text.slice(from, end - (backslashes % 2))
    if (line.length > ENTRY_CHARS_MAX)
      throw entries.fault(at, 'has too long an entry', `a value may have ${VALUE_BYTES_MAX} bytes`)
    if (line === '') return end
    if (backslashes % 2 === 0 || end === text.length) {
      if (isWanted) addLine(entries, line, at)
      return end
    }
    from = after(BREAK_AND_INDENT, text, end)
  }
}

function addLine(entries: ImportEntries, line: string, at: number): void {
  const unescaped = (part: string) =>
    part.replace(/\\(u[\da-fA-F]{4}|.)/gs, (_, code: string) => {
      if (code === 'u') throw entries.fault(at, 'has \\u without four hex digits', 'write a backslash as \\\\')
      return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code)
    })
  let keyEnd = 0
  while (keyEnd < line.length && !' \t\f=:'.includes(line.charAt(keyEnd))) keyEnd += line[keyEnd] === '\\' ? 2 : 1
  entries.add(unescaped(line.slice(0, keyEnd)), unescaped(line.slice(after(SEPARATOR, line, keyEnd))), at, 'replace')
}
