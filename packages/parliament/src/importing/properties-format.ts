import { isUtf8 } from 'node:buffer'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { fileText, placeIn, quoted, shellWord } from '@paxon/wire'
import { after } from '../input/json-input.ts'
import { checkChoice, type Document, documentsText, namesProfile } from './documents.ts'
import type { ImportEntries } from './entries.ts'

// Parses the format of `java.util.Properties.load`. The libraries properties-file and dot-properties are not used,
// since they treat some continuation lines differently.

/** Includes byte order marks, which concatenated files may have between lines. */
const BLANKS = /[ \t\f\r\n\uFEFF]*/y
const REST_OF_LINE = /[^\r\n]*/y
const BREAK_AND_INDENT = /\r?\n?[ \t\f]*/y
const SEPARATOR = /[ \t\f]*[=:]?[ \t\f]*/y
/** Spring's document separator line. Plain Java treats it as a comment. */
const DIVIDER = /(?<![^\r\n])[#!]---[ \t\f]*(?![^\r\n])/y
const LINE_END = /\r?\n?/y
/** Matches a list index, such as the `[0]` in `hosts[0].port`. */
const INDEX = /\[\d{0,9}\]/
const IN_QUOTES = /^(["']).*\1$/s
/** Before any other letter a backslash is dropped. */
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f' }
/** An entry longer than this exceeds the value limit even after unescaping. */
const ENTRY_CHARS_MAX = 7 * VALUE_BYTES_MAX

/** As in Java's resource bundles, a file that is not UTF-8 is ISO 8859-1, unless it has a byte order mark. */
export function propertiesText(bytes: Uint8Array): string {
  if (isUtf8(bytes) || bytes.includes(0)) return fileText(bytes)
  const text = Buffer.from(bytes).toString('latin1')
  return text.startsWith('\xEF\xBB\xBF') ? fileText(bytes) : text
}

interface Choice {
  /** The numbers of the documents to read, or null for all. */
  readonly documents?: ReadonlySet<number> | null
  readonly onNote?: (note: string) => void
}

export function readProperties(entries: ImportEntries, { documents: chosen = null, onNote }: Choice): void {
  const { text } = entries
  const documents: Document[] = []
  const spring = new SpringCount(text)
  let [count, isMiscounted] = [1, false]
  const take = (line: string, at: number) => {
    const keyEnd = keyEndIn(line)
    const isWanted = chosen?.has(count) ?? true
    let document = documents.at(-1)
    if (document?.number !== count) {
      document = { number: count, hasProfile: false }
      documents.push(document)
      if (chosen?.has(count)) entries.beginLayer()
    }
    document.hasProfile ||= namesProfile(line.slice(0, keyEnd))
    const springsNumber = spring.entry()
    isMiscounted ||= chosen !== null && springsNumber !== count && (isWanted || chosen.has(springsNumber))
    if (isWanted) addLine(entries, line, keyEnd, at)
  }
  for (let at = after(BLANKS, text, 0); at < text.length; at = after(BLANKS, text, at)) {
    DIVIDER.lastIndex = at
    const isDivider = DIVIDER.test(text)
    if (isDivider) count += 1
    at = text[at] === '#' || text[at] === '!' ? spring.comment(at, isDivider) : readEntry(entries, at, take)
  }
  entries.endLayers()
  for (const [key, value] of entries.all) {
    if (!IN_QUOTES.test(value)) continue
    onNote?.(`warning: as in Java, quotation marks are a part of a value, such as that of ${quoted(key)}`)
    break
  }
  if (chosen !== null) checkChoice(chosen, documents, count, onNote)
  const doubt = isMiscounted ? miscounted(text, spring.firstIgnored) : chosen === null ? mixed(documents) : null
  if (doubt !== null) throw new RangeError(doubt)
  if (chosen === null && count > 1) onNote?.(`read all ${count} documents of the file as one; --document N chooses one`)
}

const miscounted = (text: string, at: number): string =>
  `has a divider in ${placeIn(text, at)} that Spring does not count, since a comment or an empty document is next to it. So Spring numbers the documents differently than --document: remove that divider or that comment, and count again`

function mixed(documents: readonly Document[]): string | null {
  const ofProfiles = documents.filter(({ hasProfile }) => hasProfile)
  const last = ofProfiles.at(-1)
  if (last === undefined || documents.length === 1) return null
  const example = documents.filter((each) => !each.hasProfile || each === last).map(({ number }) => number)
  return `names a profile in ${documentsText(ofProfiles)}, so its documents do not all belong together: choose the shared ones and those of your profile, as in --document ${shellWord(example.join(','))}`
}

/**
 * Numbers a file's documents as Spring Boot does. A divider is a line `#---` or `!---`. Spring does not count:
 * - a divider directly after a comment with the same marker (`#` or `!`);
 * - a divider that is followed by a comment before the next setting;
 * - an empty document.
 */
class SpringCount {
  /** The offset of the first divider that does not start a document for Spring. */
  firstIgnored = Number.POSITIVE_INFINITY
  private readonly text: string
  private count = 0
  /** The offset of a pending divider, which starts a document if a setting comes next. */
  private open: number | null = null
  /** The marker (`#` or `!`) of the last comment, and the offset of the line after it. */
  private last = { sign: '', next: -1 }

  constructor(text: string) {
    this.text = text
  }

  /** Records a setting, and returns Spring's number for its document. */
  entry(): number {
    if (this.open !== null || this.count === 0) this.count += 1
    this.open = null
    return this.count
  }

  /** Records the comment or divider at `at`, and returns the offset of the end of its line. */
  comment(at: number, isDivider: boolean): number {
    const [sign, end] = [this.text.charAt(at), after(REST_OF_LINE, this.text, at)]
    const divides = isDivider && !(this.last.sign === sign && this.last.next === at)
    const counts = divides && this.count > 0
    const ignored = this.open ?? (isDivider && !counts ? at : null)
    if (ignored !== null) this.firstIgnored = Math.min(this.firstIgnored, ignored)
    this.open = counts ? at : null
    if (!divides) this.last = { sign, next: after(LINE_END, this.text, end) }
    return end
  }
}

/** Reads one logical line; an odd number of trailing backslashes continues it. @returns the offset of its end */
function readEntry(entries: ImportEntries, at: number, take: (line: string, at: number) => void): number {
  const { text } = entries
  let line = ''
  for (let from = at; ;) {
    const end = after(REST_OF_LINE, text, from)
    let backslashes = 0
    while (text[end - 1 - backslashes] === '\\') backslashes += 1
    line += text.slice(from, end - (backslashes % 2))
    if (line.length > ENTRY_CHARS_MAX)
      throw entries.fault(at, 'has too long an entry', `a value may have ${VALUE_BYTES_MAX} bytes`)
    if (line === '') return end
    if (backslashes % 2 === 0 || end === text.length) {
      take(line, at)
      return end
    }
    from = after(BREAK_AND_INDENT, text, end)
  }
}

function keyEndIn(line: string): number {
  let end = 0
  while (end < line.length && !' \t\f=:'.includes(line.charAt(end))) end += line[end] === '\\' ? 2 : 1
  return end
}

function addLine(entries: ImportEntries, line: string, keyEnd: number, at: number): void {
  const unescaped = (part: string) =>
    part.replace(/\\(u[\da-fA-F]{4}|.)/gs, (_, code: string) => {
      if (code === 'u') throw entries.fault(at, 'has \\u without four hex digits', 'write a backslash as \\\\')
      return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code)
    })
  const name = unescaped(line.slice(0, keyEnd))
  entries.add(name, unescaped(line.slice(after(SEPARATOR, line, keyEnd))), at, 'replace', name.split(INDEX, 1)[0])
}
