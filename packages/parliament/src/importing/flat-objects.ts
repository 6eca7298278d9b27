import { quoted } from '@paxon/wire'
import { jsonMistake } from '../settings/json-input.js'
import { after, closingAfter, type Entries, IMPORT_KEYS_MAX, tooManyKeys } from './entries.js'

export interface Field {
  readonly name: string
  readonly value: unknown
  /** Where its name begins, and where its value begins and ends. */
  readonly at: number
  readonly from: number
  readonly to: number
}

export interface FlatObject {
  readonly fields: readonly Field[]
  readonly at: number
  /** `alone`: the whole text. `in a row`: others stand before or behind it. */
  readonly stands: 'alone' | 'in a row' | 'in a list'
}

const BLANKS = /[\s\u200B]*/y
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|/y

/**
 * Reads JSON that consists of objects without anything nested: one, several behind one another, or lists of them. It
 * throws as {@link Entries} does. `JSON.parse` tells no places and hides a key that stands twice, and `jsonc-parser`
 * takes some 40 bytes of memory for each escape in a text.
 */
export class FlatObjects {
  private readonly entries: Entries
  private readonly text: string
  /** Where the next token begins. */
  private at: number

  constructor(entries: Entries) {
    this.entries = entries
    this.text = entries.text
    this.at = after(BLANKS, this.text, 0)
  }

  *[Symbol.iterator](): Iterator<FlatObject> {
    const first = this.at
    while (this.at < this.text.length) {
      const { at } = this
      if (!this.takes('[')) {
        const fields = this.object()
        yield { fields, at, stands: at === first && this.at === this.text.length ? 'alone' : 'in a row' }
      } else if (!this.takes(']')) {
        do yield { at: this.at, fields: this.object(), stands: 'in a list' }
        while (this.goesOn(']'))
      }
    }
  }

  private object(): Field[] {
    if (!this.takes('{')) {
      if (!/["[\w-]/.test(this.text.charAt(this.at))) throw this.mistake('InvalidSymbol')
      throw this.entries.fault(this.at, 'has no object', 'write one, such as {"colour":"blue"}')
    }
    const fields: Field[] = []
    if (this.takes('}')) return fields
    do if (fields.push(this.field()) > IMPORT_KEYS_MAX) throw tooManyKeys()
    while (this.goesOn('}'))
    return fields
  }

  private field(): Field {
    const { text, at } = this
    if (text[at] !== '"') throw this.mistake('PropertyNameExpected')
    const name = String(this.valueUpTo(closingAfter(text, at, '"') + 1))
    if (!this.takes(':')) throw this.mistake('ColonExpected')
    const from = this.at
    const first = text[from]
    if (first === '{' || first === '[') throw noText(this.entries, from, first === '{' ? 'an object' : 'a list', name)
    const to = first === '"' ? closingAfter(text, from, '"') + 1 : after(LITERAL, text, from)
    if (to === from) throw this.mistake(first === ',' || first === '}' ? 'ValueExpected' : 'InvalidSymbol')
    return { name, value: this.valueUpTo(to), at, from, to }
  }

  private valueUpTo(end: number): unknown {
    const json = this.text.slice(this.at, end)
    try {
      const value: unknown = JSON.parse(json)
      this.at = after(BLANKS, this.text, end)
      return value
    } catch {
      if (end > this.text.length || /[\r\n]/.test(json)) throw this.mistake('UnexpectedEndOfString')
      throw this.mistake(/[^ -\uFFFF]/.test(json) ? 'InvalidCharacter' : 'InvalidEscapeCharacter')
    }
  }

  /** Reads a comma, or the bracket that ends the object or list. */
  private goesOn(bracket: string): boolean {
    if (this.takes(',')) return true
    if (this.takes(bracket)) return false
    throw this.mistake('CommaExpected')
  }

  private takes(token: string): boolean {
    if (this.text[this.at] !== token) return false
    this.at = after(BLANKS, this.text, this.at + 1)
    return true
  }

  private mistake(code: Parameters<typeof jsonMistake>[0]): RangeError {
    return jsonMistake(this.text[this.at] === '/' ? 'InvalidCommentToken' : code, this.text, this.at)
  }
}

export const noText = (entries: Entries, at: number, what: string, key: string): RangeError =>
  entries.fault(at, `has ${what} for ${quoted(key)}`, 'values are texts, so write one in quotation marks')
