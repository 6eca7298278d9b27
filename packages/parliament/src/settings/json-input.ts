import { fileText, placeIn, quoted } from '@paxon/wire'

// Reads JSON that a person has written: config files, transactions and imports. `JSON.parse` alone takes the last of
// two equal keys in silence, and its messages quote the text, which may hold a token, often without saying where the
// mistake is. `jsonc-parser` takes some 40 bytes of memory for each escape in a text, which is too much for an import.

/** The reader calls itself for each level. */
export const JSON_DEPTH_MAX = 32

/**
 * `"C:\temp\new"` is valid JSON, with a tab and a line end in it. Texts may have these, so this matches only what has
 * the form of such a path: a drive, and one of JSON's escapes as the beginning of the first name.
 */
const WINDOWS_PATH = /^"[A-Za-z]:\\[bfnrt]\w[^:]*$/

const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|/y
/** How a token begins. */
const TOKEN = /["{}[\]:,]|-?\d|(?:true|false|null)\b/y

/** The advice for a path with single backslashes. */
export const BACKSLASHES = 'write each backslash twice, or write / in its place'

/** @throws RangeError which ends a sentence that begins with the name of the file. It quotes keys, but no values. */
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

  /** Reads a text, a number, `true`, `false` or `null`. */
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

  /** Reads a comma, or the bracket that ends the object or list. */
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

  /** In `{"ttl":10s}` no comma is missing: the value needs quotation marks. */
  protected override mistake(expected: Mistake): RangeError {
    return super.mistake(after(TOKEN, this.text, this.at) > 0 ? expected : 'InvalidSymbol')
  }
}

/** Checks the JSON value between two offsets. @throws RangeError as {@link inputJson} does */
export function refuseWindowsPath(text: string, from: number, to: number): void {
  if (!WINDOWS_PATH.test(text.slice(from, to))) return
  const advice = `${BACKSLASHES}; if you mean a line end, write \\u000a`
  throw new RangeError(`has a path with a control character in ${placeIn(text, from)}: ${advice}`)
}

/** What a person has done, and the advice, by what the reader has expected or found. */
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

/** Where a quotation ends; at or behind the end of the text if it does not. Only double marks have escapes. */
export function closingAfter(text: string, opening: number, mark: string): number {
  let at = opening + 1
  while (at < text.length && text[at] !== mark) at += mark === '"' && text[at] === '\\' ? 2 : 1
  return at
}

/** The end of what a sticky pattern matches from there on; 0 if it does not match. */
export function after(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  pattern.test(text)
  return pattern.lastIndex
}
