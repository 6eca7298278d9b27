import { type Clock, warn } from '@paxon/messenger'
import type { Entry } from '../keys/list.ts'
import type { WatchEvent } from '../watches/watch-event.ts'
import type { Decoded, InvalidValue, JsonCodec } from './json-codec.ts'

/** A change to a typed key. `deleted` distinguishes a deletion from a stored `null`. */
export type JsonChange<Value> = { readonly key: string; readonly version: number } & (
  | { readonly deleted: false; readonly value: Value }
  | { readonly deleted: true; readonly value: null }
)
export type JsonEvent<Value> = WatchEvent<Value, JsonChange<Value>>

/** Limits the warnings about invalid values, so that a prefix full of unrelated data does not flood the log. */
const WARNINGS_A_MINUTE = 10

/** Decodes the entries of lists, watches and mirrors. */
export class TypedReader<Value> {
  readonly #prefix: string
  readonly #codec: JsonCodec<Value>
  readonly #clock: Clock
  readonly #onInvalid: (error: InvalidValue) => unknown
  readonly #hasListener: boolean
  #warnings = { minute: -1, count: 0 }

  constructor(prefix: string, codec: JsonCodec<Value>, clock: Clock, onInvalid?: (error: InvalidValue) => unknown) {
    this.#prefix = prefix
    this.#codec = codec
    this.#clock = clock
    this.#hasListener = onInvalid !== undefined
    this.#onInvalid = onInvalid ?? (({ message }) => this.#warn(message))
  }

  /**
   * Decodes the entries of a list. A list that ends normally is taken for complete, so it skips an invalid value only
   * if the program has asked for that with `onInvalid`.
   * @throws InvalidValue
   */
  listed(entries: readonly Entry[]): Promise<Entry<Value>[]> {
    return this.#entries(entries, this.#hasListener ? this.#read : async (key, text) => this.#codec.decode(key, text))
  }

  /** Decodes entries and strips the key prefix. By default, invalid values are reported and skipped. */
  async #entries(entries: readonly Entry[], read = this.#read): Promise<Entry<Value>[]> {
    const all = entries.map(async (entry) => {
      const decoded = entry.value === undefined ? undefined : await read(entry.key, entry.value)
      const typed = { ...entry, key: entry.key.slice(this.#prefix.length), ...(decoded && { value: decoded.value }) }
      return decoded === null ? [] : [typed as Entry<Value>]
    })
    return (await Promise.all(all)).flat()
  }

  async event(event: WatchEvent, read = this.#read): Promise<JsonEvent<Value>> {
    if (event.kind === 'seen') return event
    if (event.kind === 'state') return { ...event, entries: await this.#entries(event.entries, read) }
    const changes = event.changes.map(async ({ key, value, version }): Promise<JsonChange<Value>[]> => {
      if (value === null) return [{ key: key.slice(this.#prefix.length), value, version, deleted: true }]
      return (await this.#entries([{ key, value, version }], read)).map((entry) => ({ ...entry, deleted: false }))
    })
    return { ...event, changes: (await Promise.all(changes)).flat() }
  }

  /**
   * Returns an event decoder for one mirror. It remembers each key's last valid value, and substitutes it for an
   * invalid one, even when the full state is resent. If a key's JSON is unchanged, it returns the same object, so the
   * mirror reports no change.
   * @param hidden kept up to date with the keys whose stored value is invalid, unless there is `onInvalid`
   */
  forMirror(hidden?: Map<string, InvalidValue>): (event: WatchEvent) => Promise<JsonEvent<Value>> {
    const good = new Map<string, Decoded<Value>>()
    /** While a full state is arriving: the known keys that it has not included yet. */
    let missing = new Set<string>()
    const read = async (key: string, text: string) => {
      const last = good.get(key)
      hidden?.delete(key)
      const decoded = last?.text === text ? last : ((await this.#read(key, text, hidden)) ?? last)
      if (decoded !== undefined) good.set(key, decoded)
      missing.delete(key)
      return decoded ?? null
    }
    return async (event) => {
      if (event.kind === 'state' && event.first) {
        missing = new Set(good.keys())
        hidden?.clear()
      }
      const typed = await this.event(event, read)
      if (event.kind === 'state' && !event.more) for (const key of missing) good.delete(key)
      for (const { key, value } of event.kind === 'change' ? event.changes : []) {
        if (value !== null) continue
        good.delete(key)
        hidden?.delete(key)
      }
      return typed
    }
  }

  readonly #read = async (
    key: string,
    text: string,
    hidden?: Map<string, InvalidValue>,
  ): Promise<Decoded<Value> | null> => {
    try {
      return await this.#codec.decode(key, text)
    } catch (error) {
      if (!this.#hasListener) hidden?.set(key, error as InvalidValue)
      new Promise((resolve) => resolve(this.#onInvalid(error as InvalidValue))).catch((thrown) =>
        this.#warn(`${(error as InvalidValue).message} The listener onInvalid then threw: ${thrown}`),
      )
      return null
    }
  }

  #warn(message: string): void {
    const minute = Math.floor(this.#clock.now() / 60_000)
    if (minute !== this.#warnings.minute) this.#warnings = { minute, count: 0 }
    if (++this.#warnings.count <= WARNINGS_A_MINUTE) warn('PAXON_INVALID_VALUE', message)
  }
}
