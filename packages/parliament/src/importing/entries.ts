import { BODY_BYTES_MAX } from '@paxon/citizen'
import { attachedPut, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '@paxon/law'
import { placeIn, quoted } from '@paxon/wire'

/** The most keys of one import. All are in memory, since all are checked before the first is written. */
export const IMPORT_KEYS_MAX = 1_000_000

/** The most bytes of one import. */
export const IMPORT_BYTES_MAX = 128 * 1024 * 1024

/** JSON needs up to six bytes for a code unit, so shorter values certainly fit into a decree. */
export const SHORT_CHARS = BODY_BYTES_MAX / 8

/**
 * The keys and values of a text that is being read. Each fault is a RangeError, which ends a sentence that begins with
 * the name of the file. It quotes keys but no values, which may be secrets.
 */
export class ImportEntries {
  readonly text: string
  /** Those of the document that is being read, until {@link endLayers} has been called. */
  all = new Map<string, string>()
  /** How many of them had a TTL or a lease where they come from. */
  expiring = 0
  /** The nested settings without a value: `null`, `{}` and `[]`. */
  skipped: { readonly first: string; count: number } | null = null
  /** The values of an env file that refer to a variable. */
  referring: { readonly first: string; count: number } | null = null
  private readonly prefix: string
  private readonly stripped: string
  /** Where each key of `all` stands in the text, in the same order. */
  private offsets: number[] = []
  /** The settings of this document, each with its keys. A whole list is one setting. Null unless there are layers. */
  private layer: Map<string, string[]> | null = null
  /** The settings of the earlier documents, each with its keys and values. */
  private readonly below = new Map<string, (readonly [string, string])[]>()

  /** @param prefix is put before each key, in the place of `stripped` */
  constructor(text: string, prefix: string, stripped = '') {
    this.text = text
    this.prefix = prefix
    this.stripped = stripped
    // The markers are valid lines of a properties file, in which the second side would win.
    const conflict = text.search(/^<{7} /m)
    if (conflict >= 0 && /^>{7} /m.test(text.slice(conflict)))
      throw this.fault(conflict, 'has a merge conflict', 'resolve it, and remove its markers')
  }

  /** @param setting the name of the outermost list that has the key, or else its own */
  add(name: string, value: string, offset: number, ifTwice: 'refuse' | 'replace' = 'refuse', setting = name): void {
    if (!name.startsWith(this.stripped)) {
      const advice = 'give a --strip-prefix that all keys have, or export only the keys with that prefix'
      throw this.fault(
        offset,
        `has the key ${quoted(name)}, which does not begin with ${quoted(this.stripped)},`,
        advice,
      )
    }
    const key = this.prefix + name.slice(this.stripped.length)
    if (key === '') throw this.fault(offset, 'has an empty key', 'give it a name')
    if (Buffer.byteLength(key) > KEY_BYTES_MAX)
      throw this.fault(offset, `has the key ${quoted(key)} of more than ${KEY_BYTES_MAX} bytes`, 'shorten it')
    if (/\p{Surrogate}/u.test(key))
      throw this.fault(offset, 'has a key with half of a character (a lone surrogate)', 'complete or remove it')
    if (value.length > SHORT_CHARS && !fits(key, value)) {
      const limits = `a value may have ${VALUE_BYTES_MAX} bytes, and less if it has a lone surrogate`
      throw this.fault(offset, `has too long a value for ${quoted(name)}`, limits)
    }
    if (this.all.has(key)) {
      if (ifTwice === 'replace') return void this.all.set(key, value)
      const first = placeIn(this.text, this.offsets[[...this.all.keys()].indexOf(key)] ?? 0)
      throw this.fault(offset, `has the key ${quoted(name)} twice, in ${first} and`, 'remove one of them')
    }
    if (this.all.size === IMPORT_KEYS_MAX) throw tooManyKeys()
    this.all.set(key, value)
    this.offsets.push(offset)
    this.keysOf(setting)?.push(key)
  }

  /** Begins a document whose settings replace those of the earlier ones. */
  beginLayer(): void {
    for (const [setting, keys] of this.layer ?? []) {
      this.below.delete(setting)
      this.below.set(
        setting,
        keys.map((key) => [key, this.all.get(key) ?? '']),
      )
    }
    this.layer = new Map()
    this.all = new Map()
    this.offsets = []
  }

  /** Lays the documents over each other, in `all`. */
  endLayers(): void {
    if (this.layer === null) return
    this.beginLayer()
    this.all = new Map([...this.below.values()].flat())
    if (this.all.size > IMPORT_KEYS_MAX) throw tooManyKeys()
  }

  private keysOf(setting: string): string[] | undefined {
    if (this.layer?.has(setting) === false) this.layer.set(setting, [])
    return this.layer?.get(setting)
  }

  /** A setting without a value also replaces that of an earlier document. */
  skip(name: string, setting = name): void {
    this.keysOf(setting)
    this.skipped ??= { first: name, count: 0 }
    this.skipped.count += 1
  }

  fault(offset: number, what: string, advice: string): RangeError {
    return new RangeError(`${what} in ${placeIn(this.text, offset)}: ${advice}`)
  }
}

export const tooManyKeys = (): RangeError =>
  new RangeError(`has more than ${IMPORT_KEYS_MAX} keys: import it in several parts`)

export const tooManyBytes = (where = ''): RangeError =>
  new RangeError(`has more than ${IMPORT_BYTES_MAX / 2 ** 20} MiB${where}: import it in several parts`)

const fits = (key: string, value: string): boolean =>
  Buffer.byteLength(value) <= VALUE_BYTES_MAX && attachedPut(key, value).length <= BODY_BYTES_MAX
