import { BODY_BYTES_MAX } from '@paxon/citizen'
import { attachedPut, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '@paxon/law'
import { placeIn, quoted } from '@paxon/wire'

/** The maximum number of keys per import. All are held in memory, since all are validated before the first write. */
export const IMPORT_KEYS_MAX = 1_000_000

export const IMPORT_BYTES_MAX = 128 * 1024 * 1024

/** A value up to this length certainly fits into a decree, since JSON needs at most six bytes per UTF-16 code unit. */
export const SHORT_CHARS = BODY_BYTES_MAX / 8

/**
 * Collects and validates the keys and values parsed from an import file. Errors are RangeErrors whose message is meant
 * to follow the file name. They quote keys but not values, which may be secrets.
 */
export class ImportEntries {
  readonly text: string
  /** The entries of the current document; after {@link endLayers}, those of all documents merged. */
  all = new Map<string, string>()
  /** The keys that had a TTL or a lease in the store that they were exported from. `all` has them too. */
  readonly expiring: string[] = []
  /** The first name and the count of settings that were skipped for being `null`, `{}` or `[]`. */
  skipped: { readonly first: string; count: number } | null = null
  /** The first name and the count of env file values that contain a `${VARIABLE}` reference. */
  referring: { readonly first: string; count: number } | null = null
  private readonly prefix: string
  private readonly stripped: string
  /** The offset in `text` of each key of `all`, in the same order. */
  private offsets: number[] = []
  /**
   * The keys of each setting in the current document; a whole list is one setting. Null until `beginLayer` is called.
   */
  private layer: Map<string, string[]> | null = null
  /** The settings of the earlier documents, each with its keys and values. */
  private readonly below = new Map<string, (readonly [string, string])[]>()

  /** @param prefix is prepended to each key, after `stripped` has been removed from its start */
  constructor(text: string, prefix: string, stripped = '') {
    this.text = text
    this.prefix = prefix
    this.stripped = stripped
    // Reject git conflict markers: they are valid lines in a properties file, where the second side would silently win.
    const conflict = text.search(/^<{7} /m)
    if (conflict >= 0 && /^>{7} /m.test(text.slice(conflict)))
      throw this.fault(conflict, 'has a merge conflict', 'resolve it, and remove its markers')
  }

  /**
   * Adds one entry.
   * @param setting what a later document of the file overrides as a whole: the name of the outermost list that contains
   * the entry, or else `name`
   * @returns its key
   */
  add(name: string, value: string, offset: number, ifTwice: 'refuse' | 'replace' = 'refuse', setting = name): string {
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
      if (ifTwice === 'replace') {
        this.all.set(key, value)
        return key
      }
      const first = placeIn(this.text, this.offsets[[...this.all.keys()].indexOf(key)] ?? 0)
      throw this.fault(offset, `has the key ${quoted(name)} twice, in ${first} and`, 'remove one of them')
    }
    if (this.all.size === IMPORT_KEYS_MAX) throw tooManyKeys()
    this.all.set(key, value)
    this.offsets.push(offset)
    this.keysOf(setting)?.push(key)
    return key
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

  /** Merges all documents into `all`, later ones overriding earlier ones. */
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

  /** Records a setting without a value. It writes no key, but still overrides the setting of an earlier document. */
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
