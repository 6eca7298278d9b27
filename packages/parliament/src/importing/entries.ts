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
  readonly all = new Map<string, string>()
  /** How many of them had a TTL or a lease where they come from. */
  expiring = 0
  /** The nested settings without a value: `null`, `{}` and `[]`. */
  skipped: { readonly first: string; count: number } | null = null
  private readonly prefix: string
  /** Where each key of `all` stands in the text, in the same order. */
  private readonly offsets: number[] = []

  /** @param prefix is put before each key */
  constructor(text: string, prefix: string) {
    this.text = text
    this.prefix = prefix
    // The markers are valid lines of a properties file, in which the second side would win.
    const conflict = text.search(/^<{7} /m)
    if (conflict >= 0 && /^>{7} /m.test(text.slice(conflict)))
      throw this.fault(conflict, 'has a merge conflict', 'resolve it, and remove its markers')
  }

  add(name: string, value: string, offset: number, ifTwice: 'refuse' | 'replace' = 'refuse'): void {
    const key = this.prefix + name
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
  }

  skip(name: string): void {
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

export const noSuchDocument = (wanted: number, count: number): RangeError =>
  new RangeError(`has no document ${wanted}: give --document from 1 to ${count}`)

const fits = (key: string, value: string): boolean =>
  Buffer.byteLength(value) <= VALUE_BYTES_MAX && attachedPut(key, value).length <= BODY_BYTES_MAX
