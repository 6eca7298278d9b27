import { fileText, placeIn, quoted } from '@paxon/wire'

// Parses hand-written JSON: config files, transactions and imports. `JSON.parse` alone silently keeps the last of
// duplicate keys, and its errors often lack a position and quote the text, which may hold a token. `jsonc-parser` uses
// about 40 bytes per escape in a string, too much for an import.

/** Limits nesting, since the parser is recursive. */
export const JSON_DEPTH_MAX = 32

/**
 * Matches a Windows path with unescaped backslashes: `"C:\temp\new"` is valid JSON, with a tab and a newline. Other
 * strings may contain those, so this requires a drive letter directly followed by an escape.
 */
const WINDOWS_PATH = /^"[A-Za-z]:\\[bfnrt]\w[^:]*$/

const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|/y
/** Matches the start of any JSON token. */
const TOKEN = /["{}[\]:,]|-?\d|(?:true|false|null)\b/y

/** The advice for a path with single backslashes. */
export const BACKSLASHES = 'write each backslash twice, or write / in its place'

/**
 * Parses JSON strictly. @throws RangeError whose message is meant to follow the file name. It quotes keys, but no
 * values.
 */
export function inputJson(bytes: Uint8Array): unknown {
  const text = fileText(bytes)
  if (text.trim() === '') throw new RangeError('is empty: write a JSON object')
  new JsonChecker(text, /[ \t\r\n]*/y).check()
  return JSON.parse(text)
}

/** Reads the tokens of JSON, and throws as {@link inputJson} does. */
export class JsonReader {
  protected readonly text: string
  /** Where the next token begins. */
  protected at: number
  private readonly blanks: RegExp

  /** @param blanks a sticky pattern for what may stand between tokens */
  constructor(text: string, blanks: RegExp) {
    this.text = text
    this.blanks = blanks
    this.at = after(blanks, text, 0)
  }

  /** Reads a name and its colon. */
  protected name(): string {
    if (this.text[this.at] !== '"') throw this.mistake('InvalidSymbol')
    const name = String(this.literal().value)
    if (!this.takes(':')) throw this.mistake('ColonExpected')
    return name
  }

  /** Reads a string, a number, `true`, `false` or `null`. */
  protected literal(): { readonly value: unknown; readonly to: number } {
    const { text, at } = this
    const to = text[at] === '"' ? closingAfter(text, at, '"') + 1 : after(LITERAL, text, at)
    if (to === at) throw this.mistake(/[,}]/.test(text.charAt(at)) ? 'ValueExpected' : 'InvalidSymbol')
    return { value: this.valueUpTo(to), to }
  }

  private valueUpTo(end: number): unknown {
    const json = this.text.slice(this.at, end)
    try {
      const value: unknown = JSON.parse(json)
      this.at = after(this.blanks, this.text, end)
      return value
    } catch {
      if (end > this.text.length || /[\r\n]/.test(json)) throw this.mistake('UnexpectedEndOfString')
      throw this.mistake(/[^ -\uFFFF]/.test(json) ? 'InvalidCharacter' : 'InvalidEscapeCharacter')
    }
  }

  /** Consumes a comma and returns true, or the closing bracket and returns false. */
  protected goesOn(bracket: string): boolean {
    if (this.takes(',')) return true
    if (this.takes(bracket)) return false
    throw this.mistake('CommaExpected')
  }

  protected takes(token: string): boolean {
    if (this.text[this.at] !== token) return false
    this.at = after(this.blanks, this.text, this.at + 1)
    return true
  }

  protected mistake(expected: Mistake): RangeError {
    const [at, what, advice] = explain(expected, this.text, this.at)
    return new RangeError(`is not JSON, since ${what} in ${placeIn(this.text, at)}: ${advice}`)
  }
}

class JsonChecker extends JsonReader {
  check(): void {
    this.value(1)
    if (this.at < this.text.length) throw this.mistake('EndOfFileExpected')
  }

  private value(depth: number): void {
    const { text, at } = this
    const closing = this.takes('{') ? '}' : this.takes('[') ? ']' : null
    if (closing === null && /[\]:]/.test(text.charAt(at))) throw this.mistake('ValueExpected')
    if (closing === null) return refuseWindowsPath(text, at, this.literal().to)
    if (depth > JSON_DEPTH_MAX)
      throw new RangeError(`has more than ${JSON_DEPTH_MAX} levels in ${placeIn(text, at)}: nest less`)
    if (this.takes(closing)) return
    const places = new Map<string, number>()
    do {
      if (closing === '}') this.newKey(places)
      this.value(depth + 1)
    } while (this.goesOn(closing))
  }

  private newKey(places: Map<string, number>): void {
    const { text, at } = this
    const key = this.name()
    const first = places.get(key)
    places.set(key, at)
    if (first === undefined) return
    const both = `in ${placeIn(text, first)} and in ${placeIn(text, at)}`
    throw new RangeError(`has the key ${quoted(key)} twice, ${both}: remove one of them`)
  }

  /** Reports a non-token as an invalid symbol: `{"ttl":10s}` needs quotes, not a comma. */
  protected override mistake(expected: Mistake): RangeError {
    return super.mistake(after(TOKEN, this.text, this.at) > 0 ? expected : 'InvalidSymbol')
  }
}

/** Throws a RangeError if the JSON value between two offsets looks like an unescaped Windows path. */
export function refuseWindowsPath(text: string, from: number, to: number): void {
  if (!WINDOWS_PATH.test(text.slice(from, to))) return
  const advice = `${BACKSLASHES}; if you mean a line end, write \\u000a`
  throw new RangeError(`has a path with a control character in ${placeIn(text, from)}: ${advice}`)
}

/** The description and the advice for each kind of syntax error. */
const MISTAKES = {
  ValueExpected: ['a value is missing', 'write one'],
  CommaExpected: ['a comma or a closing bracket is missing', 'write it'],
  ColonExpected: ['a colon is missing', 'write one after the key'],
  EndOfFileExpected: ['it goes on after its end', 'write one object only'],
  InvalidEscapeCharacter: ['it has a single backslash in the text', BACKSLASHES],
  UnexpectedEndOfString: ['a closing quotation mark is missing for the text', 'add it, and write a line end as \\n'],
  InvalidCharacter: ['it has a control character in the text', 'write it as an escape, such as \\t'],
  InvalidSymbol: ['it has something unexpected', 'put keys and texts in straight double quotation marks'],
} as const
type Mistake = keyof typeof MISTAKES

function explain(mistake: Mistake, text: string, at: number): readonly [at: number, what: string, advice: string] {
  const before = text.slice(0, at).trimEnd()
  const found = text.charAt(at)
  if (found === '') return [before.length, 'it ends too early', 'add the rest, and close each bracket']
  if (/^(?:#|\/[/*])/.test(text.slice(at, at + 2))) return [at, 'it has a comment', 'remove it']
  if (before.endsWith(',') && '}]'.includes(found)) return [before.length - 1, 'it has a trailing comma', 'remove it']
  return [at, ...MISTAKES[mistake]]
}

/**
 * Returns the offset of the closing quote, or at least `text.length` if there is none. Only double quotes allow
 * escapes.
 */
export function closingAfter(text: string, opening: number, mark: string): number {
  let at = opening + 1
  while (at < text.length && text[at] !== mark) at += mark === '"' && text[at] === '\\' ? 2 : 1
  return at
}

/** Returns the offset after a sticky pattern's match at `at`, or 0 if it does not match. */
export function after(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  pattern.test(text)
  return pattern.lastIndex
}
