import { badRequest, checkOptionsOf, isThenable, nameValue, quoted } from '@paxon/wire'
import { checkKeys, checkText, type Stored } from '../calls/law-calls.ts'
import { type AtomicallyOptions, atomically } from '../keys/atomically.ts'
import { Attempt, refuseOptions, type Tx, type TxListOptions } from '../keys/attempt.ts'
import type { ContenderParts } from '../keys/contender.ts'
import { type ExpireOptions, expire } from '../keys/expire.ts'
import type { WriteOptions } from '../keys/fence.ts'
import { deleteKey, get } from '../keys/get-and-delete.ts'
import {
  type Entry,
  type KeyEntry,
  type KeyRange,
  type ListOptions,
  type ListReader,
  list,
  type Page,
  type PageOptions,
  page,
} from '../keys/list.ts'
import { noteGet } from '../keys/plain-reads.ts'
import {
  deletePrefix,
  type PrefixDeleted,
  type PutAll,
  type PutAllOptions,
  pairsOf,
  putAll,
} from '../keys/put-all-and-delete-prefix.ts'
import { type CasChange, cas, put, type Swapped } from '../keys/put-cas-increment.ts'
import type { Deleted, Got, Put } from '../keys/results.ts'
import { TimeBudget } from '../keys/time-budget.ts'
import { checkChange, type Updated, type UpdateOptions, update } from '../keys/updates.ts'
import { type KeyTtl, type PutOptions, termsOf } from '../keys/write-options.ts'
import { type RegisterParts, type Registration, register, signalIn } from '../lasting/register.ts'
import type { LastingOptions } from '../lasting/retry-loop.ts'
import type { Watched } from '../options.ts'
import { type CallOptions, checkFunction, checkSignal, type InquiryOptions } from '../options.ts'
import type { Mirror, MirrorOptions } from '../watches/mirror.ts'
import { type WaitForOptions, waitFor } from '../watches/wait-for.ts'
import { converted, topicFrom, type Watching, type WatchOptions } from '../watches/watch.ts'
import type { WatchEvent } from '../watches/watch-event.ts'
import { yielding, yieldingItems } from '../yielding.ts'
import {
  andThen,
  type Decoded,
  type InvalidValue,
  JsonCodec,
  jsonOf,
  type Soon,
  type StandardSchema,
} from './json-codec.ts'
import { withStoredDigits } from './stored-digits.ts'
import { type JsonChange, type JsonMirror, TypedReader } from './typed-entries.ts'
import { TypedUpdate, updateRefusal } from './typed-update.ts'

/** Options of `json`. */
export interface JsonOptions {
  /**
   * Called for each invalid stored value in a list, page, watch or mirror, which then skips it. Without it, a list,
   * page or watch throws, as does a `waitFor` whose condition holds. A mirror is then not `inTouch`, and warns with
   * `PAXON_INVALID_VALUE`, up to ten times a minute.
   */
  readonly onInvalid?: ((error: InvalidValue) => unknown) | undefined
}

const UNCLEAR_DIGITS =
  'has more digits than JavaScript keeps, and cannot be traced to one stored number. Store such numbers as strings.'

type JsonParts = ContenderParts & RegisterParts

/**
 * Typed access to the keys under one prefix, from {@link Citizen.json}. The methods match a citizen's, with keys
 * relative to the prefix. Writes take the schema's input and store it unchanged. Reads return the schema's output.
 * Writes are sent in call order, even if the schema is asynchronous.
 */
export class JsonKeys<Input, Output = Input> {
  readonly #parts: JsonParts
  readonly #prefix: string
  readonly #codec: JsonCodec<Output>
  readonly #reader: TypedReader<Output>
  /** Resolves when all writes that await validation are sent or have failed. Null if there are none. */
  #sending: Promise<unknown> | null = null

  /** @internal */
  constructor(parts: JsonParts, prefix: string, schema?: StandardSchema<Input, Output>, options: JsonOptions = {}) {
    checkText('prefix', prefix)
    checkKeys('the prefix', { prefix }, ['prefix'])
    checkOptionsOf('json', options, { onInvalid: true })
    const { onInvalid } = options
    if (onInvalid !== undefined && typeof onInvalid !== 'function')
      throw badRequest(`onInvalid is ${nameValue(onInvalid)}: it must be a function.`)
    this.#parts = parts
    this.#prefix = prefix
    this.#codec = new JsonCodec(schema)
    this.#reader = new TypedReader(prefix, this.#codec, parts.clock, onInvalid)
  }

  /**
   * Reads a value. Use `version` to distinguish a stored `null` from a missing key.
   * @throws InvalidValue if the stored value does not match the schema, or has an integer that would be rounded
   */
  async get(key: string, options?: InquiryOptions): Promise<Got<Output>> {
    const whole = this.#whole(key)
    const budget = new TimeBudget(this.#parts, { deadlineMs: options?.deadlineMs, signal: options?.signal })
    const { end, calls } = this.#parts
    const got = await end.admit(() => noteGet(this.#parts, whole, get(calls, whole, options)))
    return await this.#typed(whole, got, budget)
  }

  /**
   * Writes a value. `-0` becomes `0`, and properties that are `undefined` are left out.
   * @throws InvalidValue if JSON would change or drop anything else, such as `NaN` or a `Date`, or the schema
   * refuses it
   */
  put(key: string, value: Input, options?: PutOptions & KeyTtl): Promise<Put> {
    return this.#inOrder(
      () => this.#codec.encode(this.#whole(key), value),
      options,
      ({ text }, rest) => put(this.#parts.calls, this.#prefix + key, text, rest),
    )
  }

  /** Validates all values, then writes them. */
  putAll(entries: Iterable<readonly [key: string, value: Input]>, options?: PutAllOptions): Promise<PutAll> {
    const encode = async ([key, value]: readonly [string, Input]) =>
      [this.#whole(key), (await this.#codec.encode(this.#whole(key), value)).text] as const
    return this.#inOrder(
      () => Promise.all([...pairsOf(entries)].map(encode)),
      options,
      (texts) => putAll(this.#parts.calls, texts, options),
    )
  }

  /** Deletes a key, whatever its value. */
  delete(key: string, options?: WriteOptions): Promise<Deleted> {
    const send = (whole: string, rest?: WriteOptions) => deleteKey(this.#parts.calls, whole, rest)
    return this.#inOrder(() => this.#whole(key), options, send)
  }

  /** Deletes the keys that begin with `prefix`, which must not be empty. */
  deletePrefix(prefix: string, options?: WriteOptions): Promise<PrefixDeleted> {
    const send = (whole: string) => deletePrefix(this.#parts.calls, whole, options)
    return this.#inOrder(() => this.#whole(prefix, 'prefix'), options, send)
  }

  /**
   * Compare and set. `if` may be the value as written or as `get` returned it, in any property order. Use `ifVersion`
   * if the schema converts values. `to` replaces the whole value.
   * @throws InvalidValue if `to` is invalid, or if the condition fails and the stored value is invalid
   */
  cas(key: string, change: CasChange<Input>, options?: PutOptions): Promise<Swapped<Output>> {
    let plain: Partial<CasChange> & { readonly if?: string }
    const encode = () => {
      termsOf('cas', options)
      const { if: expected, to, ...others } = Object(change)
      plain = { ...others, ...(expected !== undefined && { if: jsonOf(this.#whole(key), expected) }) }
      return this.#codec.encode(this.#whole(key), to)
    }
    return this.#inOrder(encode, options, async ({ text: to, value }, rest): Promise<Swapped<Output>> => {
      const [whole, budget] = [this.#whole(key), new TimeBudget(this.#parts, rest)]
      const swap = (more?: object) =>
        cas(this.#parts.calls, whole, { ...plain, to, ...more } as CasChange, { ...rest, ...budget.rest() })
      let swapped = await swap()
      // The law compares JSON as strings, so `{"a":1,"b":2}` does not match `{"b":2,"a":1}`. If the stored value is in
      // fact the expected one, retry with the exact stored string.
      while (
        !swapped.ok &&
        swapped.value !== null &&
        plain.if !== undefined &&
        (await budget.awaitProgram(schemaOf(whole), this.#codec.matches(whole, swapped.value, plain.if)))
      )
        swapped = await swap({ if: swapped.value })
      return swapped.ok ? { ...swapped, value } : { ...(await this.#typed(whole, swapped, budget)), ok: false }
    })
  }

  /**
   * Reads, changes and writes a key, and retries if somebody else wrote it in between. Stored fields that the schema
   * does not know, or that `change` returns unchanged, are preserved, numbers digit for digit. Everything else is
   * treated as the schema's input.
   * @param change gets the value, or null if there is none, and returns the new one, or null to delete the key. For a
   * stored `null`, `exists` is true, and returning null keeps it.
   * @throws InvalidValue if the stored or new value is invalid, or if an untouched field cannot be preserved
   */
  update(
    key: string,
    change: (old: Output | null, exists: boolean) => Input | null | Promise<Input | null>,
    options?: UpdateOptions,
  ): Promise<Updated<Output>> {
    const send = async (whole: string, rest?: UpdateOptions) => {
      checkChange(change)
      let last = null as Decoded<Output> | null
      const changeText = async (text: string | null) => {
        const old = text === null ? null : await this.#codec.decode(whole, text)
        const typed =
          old === null || this.#codec.isExact(old) ? null : new TypedUpdate(this.#codec, whole, old, this.#parts.clock)
        const to = await change(old === null ? null : old.value, old !== null)
        if (to === null) last = old?.value === null ? old : null
        else last = await (typed?.encode(to) ?? this.#codec.encode(whole, to))
        if (last === null || text === null) return last?.text ?? null
        return withStoredDigits(last.text, text, (path) => updateRefusal(whole, path, UNCLEAR_DIGITS))
      }
      const updated = await update(this.#parts, whole, changeText, rest)
      return (last === null ? updated : { ...updated, value: last.value }) as Updated<Output>
    }
    return this.#inOrder(() => this.#whole(key), options, send)
  }

  /**
   * {@link Citizen.expire} for a typed value. The stored JSON is unchanged.
   * @throws InvalidValue if the stored value is invalid; nothing is written
   */
  expire(key: string, options: ExpireOptions): Promise<Updated<Output>> {
    const send = async (whole: string, rest = options): Promise<Updated<Output>> => {
      let typed: Output | null = null
      const updated = await expire(this.#parts, whole, rest, async (stored, budget) => {
        typed = (await this.#typed(whole, stored, budget)).value
      })
      return updated.value === null ? updated : { ...updated, value: typed as Output }
    }
    return this.#inOrder(() => this.#whole(key), options, send)
  }

  /** {@link Citizen.register} with a typed value. */
  async register(key: string, value: Input, options?: LastingOptions): Promise<Registration<Input>> {
    const write = <T>(typed: Input, send: (text: string) => Promise<T>, signal?: AbortSignal) =>
      this.#inOrder(
        () => this.#codec.encode(this.#whole(key), typed),
        signal && { signal },
        ({ text }) => send(text),
      )
    const plain = await write(value, (text) => register(this.#parts, this.#whole(key), text, options))
    const set = async (next: Input, given?: unknown) => {
      const signal = signalIn(given)
      return await write(next, (text) => plain.set(text, { signal }), signal)
    }
    return { ...plain, set: (next: Input, given?: unknown) => yielding(this.#parts.clock, set(next, given)) }
  }

  /** {@link Citizen.atomically}, restricted to these keys. */
  atomically<T>(work: (tx: Tx<Input, Output>) => T | Promise<T>, options?: AtomicallyOptions): Promise<T> {
    return this.#parts.end.admit(() => {
      checkFunction('The work of atomically', work)
      return atomically(this.#parts, (tx) => work(this.in(tx)), options)
    })
  }

  /**
   * Returns typed access to these keys within a transaction of {@link Citizen.atomically}, which may use other keys
   * too.
   */
  in(tx: Tx): Tx<Input, Output> {
    if (!(tx instanceof Attempt))
      throw badRequest(`tx is ${nameValue(tx)}: it must be what citizen.atomically gives to its function.`)
    return {
      get: (key, options?: unknown) => {
        refuseOptions('get', options)
        return tx.getWith(this.#whole(key), (stored) => this.#typed(this.#whole(key), stored))
      },
      list: (what: KeyRange, options: TxListOptions = {}) =>
        tx.listWith(this.#range(what), options, (entry) => this.#reader.listed([entry])),
      put: (key, value, options) => {
        const whole = this.#whole(key)
        const text = andThen(this.#codec.encode(whole, value), (encoded) => encoded.text)
        tx.putLater(whole, text, options)
      },
      delete: (key, options?: unknown) => tx.delete(this.#whole(key), options),
    }
  }

  /**
   * Iterates over the keys, by default all.
   * @throws InvalidValue in the loop, at an invalid value. With `onInvalid` it is skipped, but counts toward `limit`.
   */
  list(what: KeyRange, options: ListOptions & { readonly values: false }): AsyncIterableIterator<KeyEntry, undefined>
  list(what?: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry<Output>, undefined>
  list(what?: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry<Output>, undefined> {
    return this.#entries(yieldingItems(this.#parts.clock, list(this.#lists, this.#range(what), options)))
  }

  /** Reads one page of what `list` yields. @throws InvalidValue as `list` */
  page(what: KeyRange, options: PageOptions & { readonly values: false }): Promise<Page<KeyEntry>>
  page(what?: KeyRange, options?: PageOptions): Promise<Page<Entry<Output>>>
  async page(what?: KeyRange, options?: PageOptions): Promise<Page<Entry<Output>>> {
    const read = await page(this.#lists, this.#range(what), options)
    return { ...read, entries: await this.#reader.listed(read.entries) }
  }

  /**
   * Watches the keys, by default all.
   * @throws InvalidValue in the loop, in place of an event with an invalid value. With `onInvalid` it is skipped.
   */
  watch(what?: Watched, options?: WatchOptions): Watching<WatchEvent<Output, JsonChange<Output>>> {
    return converted(this.#parts.watches.watch(this.#topic(what), options), (event) => this.#reader.event(event))
  }

  /**
   * Returns a read-only map that tracks the keys, by default all. A key whose value becomes invalid keeps its last
   * valid one, and is listed in `invalid`. Without `onInvalid`, the mirror is not `inTouch` meanwhile.
   */
  mirror(what?: Watched, options?: MirrorOptions): JsonMirror<Output> {
    return this.#parts.watches.mirror(this.#topic(what), options, this.#reader.forMirror())
  }

  /**
   * {@link Citizen.waitFor} with a {@link mirror} of these keys. `{ prefix: '' }` means all of them.
   * @throws InvalidValue if the condition holds while one of the values is invalid, unless there is `onInvalid`
   */
  waitFor(
    what: Watched,
    condition: (keys: ReadonlyMap<string, Output>) => boolean,
    options?: WaitForOptions,
  ): Promise<Mirror<Output>> {
    const { watches, clock } = this.#parts
    const open = (limits: CallOptions) => watches.mirror(this.#topic(what), limits, this.#reader.forMirror())
    return yielding(clock, waitFor(open, condition, options))
  }

  get #lists(): ListReader {
    const { calls, end } = this.#parts
    return { calls, ask: (...call) => end.admit(() => calls.list(...call)), prefix: this.#prefix }
  }

  #whole(key: string, name = 'key'): string {
    checkText(name, key, true)
    if (key !== '') return this.#prefix + key
    throw badRequest(`The ${name} behind ${quoted(this.#prefix)} is empty: see whether a variable is not set.`)
  }

  #range(what: KeyRange = {}): KeyRange {
    checkKeys('the range of keys', what, ['prefix', 'from', 'to'])
    const [from, to] = [what.from, what.to].map((key) => (key === undefined ? key : this.#prefix + key))
    return { prefix: this.#prefix + (what.prefix ?? ''), from, to }
  }

  #topic(what: Watched = { prefix: '' }): Watched {
    const topic = topicFrom(what)
    return 'key' in topic ? { key: this.#prefix + topic.key } : { prefix: this.#prefix + topic.prefix }
  }

  async *#entries(plain: AsyncIterable<Entry>): AsyncGenerator<Entry<Output>, undefined> {
    for await (const entry of plain) yield* await this.#reader.listed([entry])
  }

  async #typed<S extends Stored>(key: string, stored: S, budget?: TimeBudget) {
    const soon = stored.value === null ? { value: null } : this.#codec.decode(key, stored.value)
    const { value } = await (budget && isThenable(soon) ? budget.awaitProgram(schemaOf(key), soon) : soon)
    return { ...stored, value } as Omit<S, keyof Stored> & Stored<Output>
  }

  /** Sends a write once its value is validated and all earlier writes are sent, which is usually immediately. */
  #inOrder<Checked, Options extends CallOptions, Result>(
    check: () => Soon<Checked>,
    options: Options | undefined,
    send: (checked: Checked, rest: Options | undefined) => Promise<Result>,
  ): Promise<Result> {
    return this.#parts.end.admit(() => {
      const checked = check()
      const before = this.#sending
      if (before === null && !isThenable(checked)) return send(checked, options)
      const sent = this.#after(Promise.all([checked, before]), options).then(({ ready: [value], rest }) => ({
        result: send(value, rest),
      }))
      const sending = Promise.allSettled([before, sent]).then(() => {
        if (this.#sending === sending) this.#sending = null
      })
      this.#sending = sending
      return sent.then(({ result }) => result)
    })
  }

  /** Awaits `awaited` within the call's deadline and signal. `rest` is `options` with the remaining time. */
  async #after<T, Options extends CallOptions>(awaited: Promise<T>, options: Options | undefined) {
    awaited.catch(() => {})
    if (options !== undefined && typeof options !== 'object')
      throw badRequest(`The options are ${nameValue(options)}: they must be an object.`)
    checkSignal(options?.signal)
    const budget = new TimeBudget(this.#parts, options ?? {})
    const ready = await budget.awaitProgram(schemaOf(this.#prefix), awaited)
    return { ready, rest: { ...options, ...budget.rest() } as Options }
  }
}

const schemaOf = (key: string): string => `The schema of ${quoted(key)}`
