import { type Clock, warn } from '@paxon/messenger'
import type { Entry } from '../keys/list.ts'
import type { Conversion, Mirror } from '../watches/mirror.ts'
import type { WatchEvent } from '../watches/watch-event.ts'
import type { Decoded, InvalidValue, JsonCodec } from './json-codec.ts'

/** A change to a typed key. `deleted` distinguishes a deletion from a stored `null`. */
export type JsonChange<Value> = { readonly key: string; readonly version: number } & (
  | { readonly deleted: false; readonly value: Value }
  | { readonly deleted: true; readonly value: null }
)
export type JsonEvent<Value> = WatchEvent<Value, JsonChange<Value>>

/** A mirror of typed keys. */
export interface JsonMirror<Value> extends Mirror<Value> {
  /** The keys whose stored value is invalid now. The map has the last valid value of each, if it has seen one. */
  readonly invalid: ReadonlySet<string>
}

/** Decodes a stored value. Null means that it is skipped. */
type Read<Value> = (key: string, text: string) => Promise<Decoded<Value> | null>

/** Limits the warnings about invalid values, so that a prefix full of unrelated data does not flood the log. */
const WARNINGS_A_MINUTE = 10

/** Decodes the entries of lists, watches and mirrors. */
export class TypedReader<Value> {
  readonly #prefix: string
  readonly #codec: JsonCodec<Value>
  readonly #clock: Clock
  readonly #onInvalid: ((error: InvalidValue) => unknown) | undefined
  #warnings = { minute: -1, count: 0 }

  constructor(prefix: string, codec: JsonCodec<Value>, clock: Clock, onInvalid?: (error: InvalidValue) => unknown) {
    this.#prefix = prefix
    this.#codec = codec
    this.#clock = clock
    this.#onInvalid = onInvalid
  }

  /** Decodes entries and strips the key prefix. @throws InvalidValue unless there is `onInvalid` */
  async listed(entries: readonly Entry[], read = this.#read): Promise<Entry<Value>[]> {
    const all = entries.map(async (entry) => {
      const decoded = entry.value === undefined ? undefined : await read(entry.key, entry.value)
      const typed = { ...entry, key: entry.key.slice(this.#prefix.length), ...(decoded && { value: decoded.value }) }
      return decoded === null ? [] : [typed as Entry<Value>]
    })
    return (await Promise.all(all)).flat()
  }

  /** @throws InvalidValue unless there is `onInvalid` */
  async event(event: WatchEvent, read = this.#read): Promise<JsonEvent<Value>> {
    if (event.kind === 'seen') return event
    if (event.kind === 'state') return { ...event, entries: await this.listed(event.entries, read) }
    const changes = event.changes.map(async ({ key, value, version }): Promise<JsonChange<Value>[]> => {
      if (value === null) return [{ key: key.slice(this.#prefix.length), value, version, deleted: true }]
      return (await this.listed([{ key, value, version }], read)).map((entry) => ({ ...entry, deleted: false }))
    })
    return { ...event, changes: (await Promise.all(changes)).flat() }
  }

  /**
   * Returns an event decoder for one mirror. It remembers each key's last valid value, and substitutes it for an
   * invalid one, even when the full state is resent. If a key's JSON is unchanged, it returns the same object, so the
   * mirror reports no change.
   */
  forMirror(): Conversion<Value> {
    const good = new Map<string, Decoded<Value>>()
    /** While a full state is arriving: the known keys that it has not included yet. */
    let missing = new Set<string>()
    const convert = async (event: WatchEvent) => {
      const invalid = new Map<string, InvalidValue>()
      if (event.kind === 'state' && event.first) missing = new Set(good.keys())
      const typed = await this.event(event, async (key, text) => {
        missing.delete(key)
        try {
          if (good.get(key)?.text !== text) good.set(key, await this.#codec.decode(key, text))
        } catch (error) {
          invalid.set(key.slice(this.#prefix.length), error as InvalidValue)
          this.#report(error as InvalidValue)
        }
        return good.get(key) ?? null
      })
      if (event.kind === 'state' && !event.more) for (const key of missing) good.delete(key)
      for (const { key, value } of event.kind === 'change' ? event.changes : []) if (value === null) good.delete(key)
      return { ...typed, invalid }
    }
    return { convert, mayHide: this.#onInvalid !== undefined }
  }

  /** What ends normally is taken for complete, so an invalid value is skipped only if the program has asked for that. */
  readonly #read: Read<Value> = async (key, text) => {
    try {
      return await this.#codec.decode(key, text)
    } catch (error) {
      if (this.#onInvalid === undefined) throw error
      this.#report(error as InvalidValue)
      return null
    }
  }

  #report(error: InvalidValue): void {
    const listener = this.#onInvalid ?? (() => this.#warn(error.message))
    new Promise((resolve) => resolve(listener(error))).catch((thrown) =>
      this.#warn(`${error.message} The listener onInvalid then threw: ${thrown}`),
    )
  }

  #warn(message: string): void {
    const minute = Math.floor(this.#clock.now() / 60_000)
    if (minute !== this.#warnings.minute) this.#warnings = { minute, count: 0 }
    if (++this.#warnings.count <= WARNINGS_A_MINUTE) warn('PAXON_INVALID_VALUE', message)
  }
}
