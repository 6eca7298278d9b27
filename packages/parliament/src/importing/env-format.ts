import { VALUE_BYTES_MAX } from '@paxon/law'
import { quoted } from '@paxon/wire'
import { after, closingAfter } from '../input/json-input.ts'
import type { ImportEntries } from './entries.ts'

// Parses .env files. The usual libraries silently skip broken lines, keep the last of duplicate keys, and report no
// positions, so part of a file could be lost unnoticed.

/** Blank space between entries. It includes byte order marks, which end up there when files are concatenated. */
const BLANKS = /[\s\u200B-\u200D\u2060]*/y
const REST_OF_LINE = /[^\r\n]*/y
/** Matches an entry's name, up to and including the equals sign. */
const NAME = /^(?:export\s+)?([^\s="'#“”‘’]+)\s*=/i
const CLOSING: Readonly<Record<string, string>> = { '"': '"', "'": "'", '`': '`', '“': '”', '‘': '’' }
/** The escapes recognized inside double quotes. Any other backslash is kept. */
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }
/** A drive, and then a single backslash that would be read as an escape, as in `C:\temp` and `D:\logs\new`. */
const WINDOWS_PATH = /^[A-Za-z]:\\(?!\\)(?:[nrt]|.*\\[nrt])/
/**
 * Matches the start of `${NAME}` or `${NAME:-default}`. It also matches the escapes of dotenv-expand and Compose, so
 * that `\${NAME}` and `$${NAME}` are skipped.
 */
const REFERENCE_OR_ESCAPE = /(\$\{[A-Za-z_])|\\[\\$]|\$\$/g

export function readEnv(entries: ImportEntries): void {
  const { text } = entries
  for (let at = after(BLANKS, text, 0); at < text.length; at = after(BLANKS, text, at))
    at = text[at] === '#' ? after(REST_OF_LINE, text, at) : readEntry(entries, at)
}

function readEntry(entries: ImportEntries, at: number): number {
  const { text } = entries
  const end = after(REST_OF_LINE, text, at)
  const [head, name] = NAME.exec(text.slice(at, end)) ?? []
  if (head === undefined || name === undefined) {
    const orJson = entries.all.size === 0 ? '; JSON must begin with { or [' : ''
    throw entries.fault(at, 'has no NAME=value', `leave spaces out of the name, and begin a comment with #${orJson}`)
  }
  const rest = text.slice(at + head.length, end)
  const opening = end - rest.trimStart().length
  const mark = CLOSING[text.charAt(opening)]
  if (mark === undefined) {
    const comment = rest.search(/\s#/)
    const value = (comment < 0 ? rest : rest.slice(0, comment)).trim()
    entries.add(name, value, at)
    noteReference(entries, name, value)
    return end
  }
  const closing = closingAfter(text, opening, mark)
  const lastEnd = after(REST_OF_LINE, text, Math.min(closing + 1, text.length))
  if (closing >= text.length || !/^\s*(?:#|$)/.test(text.slice(closing + 1, lastEnd))) {
    const advice = 'close the quotation mark, and write nothing but a comment after it'
    throw entries.fault(opening, `has a value for ${quoted(name)} that does not end with ${mark}`, advice)
  }
  const inner = text.slice(opening + 1, closing)
  // Unescaping at most halves a value, so this one is too long in any case. Let `add` throw now, since unescaping would
  // take a lot of memory.
  if (inner.length > 2 * VALUE_BYTES_MAX) entries.add(name, inner, at)
  if (mark === '"' && WINDOWS_PATH.test(inner))
    throw entries.fault(opening, 'has a path in which \\n, \\r or \\t is an escape', 'put it in single quotation marks')
  const lines = inner.replace(/\r\n?/g, '\n')
  entries.add(name, mark === '"' ? lines.replace(/\\(.)/g, (both, letter) => ESCAPES[letter] ?? both) : lines, at)
  if (mark !== "'" && mark !== '’') noteReference(entries, name, inner)
  return lastEnd
}

/** Counts a value with a `${VARIABLE}`, for a warning. Compose and dotenv-expand expand these, but import does not. */
function noteReference(entries: ImportEntries, name: string, written: string): void {
  if (!written.includes('${')) return
  for (const [, reference] of written.matchAll(REFERENCE_OR_ESCAPE)) {
    if (reference === undefined) continue
    entries.referring ??= { first: name, count: 0 }
    entries.referring.count += 1
    return
  }
}
