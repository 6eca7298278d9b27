import { quoted } from '@paxon/wire'
import { after, JSON_DEPTH_MAX, JsonReader } from '../input/json-input.ts'
import { IMPORT_BYTES_MAX, IMPORT_KEYS_MAX, type ImportEntries, tooManyBytes, tooManyKeys } from './entries.ts'

export interface Field {
  readonly name: string
  readonly value: unknown
  /** Offsets in the text: `at` is the start of the field's name, and `from` and `to` delimit its value. */
  readonly at: number
  readonly from: number
  readonly to: number
}

export interface FlatObject {
  readonly fields: readonly Field[]
  readonly at: number
  /**
   * Where the object is in the text:
   * - `alone`: it is the whole text.
   * - `in a row`: one of several top-level objects.
   * - `in a list`: in a top-level array.
   * - `in a dump`: in the `kvs` of an etcd dump.
   */
  readonly stands: 'alone' | 'in a row' | 'in a list' | 'in a dump'
}

const BLANKS = /[\s\u200B]*/y

/** Matches the start of an etcd dump, even after `jq --sort-keys` or with a shortened header. */
const DUMP =
  /\{\s*(?:"count"\s*:\s*"?\d+"?\s*,\s*)?(?:"header"\s*:\s*\{(?:\s*"cluster_id"|[^{}]{0,300}\}\s*,\s*"kvs")|"kvs"\s*:\s*\[)/y

/** A list whose first object has a key, as cloud services export settings. */
const RECORDS = /\[\s*\{[^{}]{0,1000}"key"\s*:/iy

export class JsonObjects extends JsonReader {
  private readonly entries: ImportEntries
  private readonly separator: string | null
  /**
   * Flattening repeats a parent's path in every key below it. This is the total length of those paths, which is
   * limited.
   */
  private nameChars = 0

  /** @param separator joins nested names into one key; if null, nesting is an error */
  constructor(entries: ImportEntries, separator: string | null) {
    super(entries.text, BLANKS)
    this.entries = entries
    this.separator = separator
  }

  /** Yields each object, whether it is at the top level, in a top-level array, or in an etcd dump. */
  *[Symbol.iterator](): Iterator<FlatObject> {
    const first = this.at
    while (this.at < this.text.length) {
      const { at } = this
      if (this.separator === null && after(DUMP, this.text, at) > at) yield* this.dump()
      else if (this.takes('[')) yield* this.list('in a list')
      else {
        const fields = this.object()
        yield { fields, at, stands: at === first && this.at === this.text.length ? 'alone' : 'in a row' }
      }
    }
  }

  private *list(stands: FlatObject['stands']): Iterable<FlatObject> {
    if (this.takes(']')) return
    do yield { at: this.at, fields: this.object(), stands }
    while (this.goesOn(']'))
  }

  private *dump(): Iterable<FlatObject> {
    this.takes('{')
    do {
      const { at } = this
      const name = this.name()
      if (name === 'kvs' && this.takes('[')) yield* this.list('in a dump')
      else if (name === 'header') this.object()
      else if (name !== 'count' && name !== 'more')
        throw this.entries.fault(
          at,
          `has ${quoted(name)}, unlike a dump of etcd,`,
          'give --separator if it is not such a dump',
        )
      else if (this.field(name, at).value === true)
        throw this.entries.fault(at, 'has only a part of the keys of etcd, as "more" says', 'dump them without --limit')
    } while (this.goesOn('}'))
  }

  private object(): Field[] {
    if (!this.takes('{')) {
      if (!/["[\w-]/.test(this.text.charAt(this.at))) throw this.mistake('InvalidSymbol')
      throw this.entries.fault(this.at, 'has no object', 'write one, such as {"colour":"blue"}')
    }
    const fields: Field[] = []
    if (!this.takes('}')) this.members(fields, '', '}', 1)
    return fields
  }

  /** Adds the fields of an object or a list, up to its closing bracket. Those of a list are named by their index. */
  private members(fields: Field[], path: string, bracket: string, depth: number): void {
    let index = 0
    do {
      const { at } = this
      const name = path + (bracket === '}' ? this.name() : index++)
      const from = this.at
      const closing = this.separator === null ? null : this.takes('{') ? '}' : this.takes('[') ? ']' : null
      if (closing === null) {
        this.nameChars += path.length
        if (this.nameChars > IMPORT_BYTES_MAX) throw tooManyBytes(' in its joined keys')
        if (fields.push(this.field(name, at)) > IMPORT_KEYS_MAX) throw tooManyKeys()
      } else if (this.takes(closing)) this.entries.skip(name)
      else if (depth === JSON_DEPTH_MAX)
        throw this.entries.fault(from, `has more than ${JSON_DEPTH_MAX} levels`, 'nest less')
      else this.members(fields, name + this.separator, closing, depth + 1)
    } while (this.goesOn(bracket))
  }

  private field(name: string, at: number): Field {
    const { text, at: from } = this
    const first = text[from]
    if (first === '{' || first === '[') {
      const advice =
        after(RECORDS, text, from) > from
          ? 'if each of its objects is a key with its value, import that list alone with --format list; --separator / makes a key of each field'
          : 'write a text in quotation marks, or give --separator / to read what is nested as keys'
      throw this.entries.fault(from, `has ${first === '{' ? 'an object' : 'a list'} for ${quoted(name)}`, advice)
    }
    const { value, to } = this.literal()
    return { name, value, at, from, to }
  }
}
