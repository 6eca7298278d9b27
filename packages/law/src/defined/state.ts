import { decodeUtf8, encodeUtf8, utf8Length } from '../encoding.js'
import { exactJsonUpTo, InexactJson } from '../exact-json.js'
import { Digest } from '../executor/digest.js'
import { isPromise } from '../executor/users-code.js'
import { compare, ENTRY_BYTES, memoryOf } from '../key-value/entries.js'
import { Tree } from '../key-value/tree.js'
import { KEY_BYTES_MAX, MEMORY_MAX_DEFAULT, VALUE_BYTES_MAX } from '../limits.js'
import { type Failure, isRefused } from './messages.js'

/**
 * The state of a law of {@link defineLaw}: a map from texts to JSON, in the order in which `<` compares the keys. It
 * can be used only until its command or question returns. If it throws, the call fails and changes nothing, even where
 * the command catches the error.
 */
export interface State<Value = unknown> extends Iterable<[key: string, value: Value]> {
  /** The number of this command's decree, which makes a unique id. A question gets that of the last command. */
  readonly decree: number
  /**
   * The parliament's own clock at that decree, in ms. It begins near 0, never falls, and stands still while nobody
   * presides, so compare it only with itself. A question at the level `decree` gets the time of its own decree. At the
   * other levels, and in `migrate`, it is the time of the last command that succeeded, however long ago that was.
   */
  readonly time: number
  /** How many keys there are. */
  readonly size: number
  /** Returns `undefined` or a copy of the value, so a change to it counts only after {@link set}. */
  get(key: string): Value | undefined
  /** Whether the key has a value. */
  has(key: string): boolean
  /** Stores a copy. A key has up to 1,024 bytes, and a value up to 1 MiB as JSON. It throws in a question. */
  set(key: string, value: Value): void
  /** Returns whether the key had a value. It throws in a question. */
  delete(key: string): boolean
  /** Goes through the keys with a prefix. The loop may write: it skips keys that it has added or deleted. */
  keys(prefix?: string): IterableIterator<string>
  /** The same with the present value of each key. */
  entries(prefix?: string): IterableIterator<[key: string, value: Value]>
}

/** All that the law keeps. */
export interface Contents {
  /** The values are JSON texts, so no object that a command holds is a part of the state. */
  entries: {
    get(key: string): string | undefined
    set(key: string, json: string): void
    delete(key: string): void
    keys(from: string): Iterable<string>
    entries(): Iterable<[key: string, json: string]>
    clone(): Contents['entries']
  }
  size: number
  used: number
  limit: number
  decree: number
  time: number
}

export function entriesOf(keys: string[], jsons: string[]): Contents['entries'] {
  const entries = new Tree<string, string>(compare)
  entries.load(keys, jsons)
  return entries
}

export function emptyContents(): Contents {
  return {
    entries: entriesOf([], []),
    size: 0,
    used: 0,
    limit: MEMORY_MAX_DEFAULT,
    decree: 0,
    time: 0,
  }
}

/** Shorter values fit into what an entry is counted as, however the engine stores them. */
const COPIED_FROM = 128

export const bytesOfEntry = (key: string, json: string | undefined): number =>
  json === undefined ? 0 : memoryOf(key) + memoryOf(json) + ENTRY_BYTES

/** An error whose text is the same on all priests, so that the caller may get it. */
export class CallFailure extends Error {
  override readonly name = 'CallFailure'
  readonly failure: Failure

  constructor(error: Failure['error'], why: string, path?: Failure['path']) {
    super(why)
    this.failure = path === undefined ? { error, why } : { error, why, path }
  }
}

/**
 * Whether the state or a refusal is the source of an error. If nobody catches one, it was thrown in a timer or a
 * promise that a command has left behind, and the law is intact.
 */
export const isOfFinishedCall = (thrown: unknown): boolean => isRefused(thrown) || Object(thrown).name === 'CallFailure'

/** The JSON of a stored value or a result. @throws CallFailure */
export function jsonOf(value: unknown, what: string): string {
  try {
    const json = exactJsonUpTo(VALUE_BYTES_MAX, value, what)
    if (json !== null && utf8Length(json) <= VALUE_BYTES_MAX) return json
  } catch (error) {
    if (!(error instanceof InexactJson)) throw error
    const path = error.path.slice(0, 12).map((step) => (typeof step === 'string' ? step.slice(0, 64) : step))
    throw new CallFailure('failed', `${what} ${hasPromises(value) ? 'is a promise, or has one' : 'is no JSON'}`, path)
  }
  throw new CallFailure('too large', `${what} has more than ${VALUE_BYTES_MAX} bytes as JSON`)
}

/** Finds all, as from `map` with an async function, and handles their rejections, which would end the process. */
export function hasPromises(value: unknown): boolean {
  const parts = new Set([value])
  let found = false
  for (const part of parts) {
    if (isPromise(part)) found = true
    else if (typeof part === 'object' && part !== null)
      for (const field of Object.values(part)) if (Object(field) === field) parts.add(field)
  }
  return found
}

const GET_SIZE = Symbol('size')
/** All states share this getter. With one of its own, V8 would make a slow dictionary of each. */
const SIZE = {
  enumerable: true,
  configurable: true,
  get(this: { [GET_SIZE](): number }) {
    return this[GET_SIZE]()
  },
}

/**
 * One call's use of the contents. Its writes are gathered, and reach the tree only with {@link commit}. To write to a
 * clone instead would copy the nodes on the way to each key, which doubles the time of a command in a large state.
 */
export class StateAccess {
  readonly wrote = new Digest()
  readonly #contents: Contents
  readonly #mayWrite: boolean
  /** `undefined` stands for a deleted key. */
  readonly #pending = new Map<string, string | undefined>()
  /** A command may always use as much as there was, so that a state above its limit can shrink. */
  readonly #usedMax: number
  readonly #onLateUse: (error: Error) => void
  #isOver = false
  /** What the first failed step threw. A stack overflow may have left a write half done. */
  #thrown: unknown = null

  /** @param contents a shallow copy, whose fields are changed */
  constructor(contents: Contents, mayWrite: boolean, onLateUse: (error: Error) => void) {
    this.#onLateUse = onLateUse
    this.#contents = contents
    this.#mayWrite = mayWrite
    this.#usedMax = Math.max(contents.limit, contents.used)
  }

  /** Lends the state to `work`. @throws what the state has thrown meanwhile, or else what `work` throws */
  lend<T>(work: (state: State) => T): T {
    try {
      const result = work(this.#state())
      if (this.#thrown === null) return result
    } catch (thrown) {
      if (this.#thrown === null) throw thrown
    } finally {
      this.#isOver = true
    }
    throw this.#thrown
  }

  /** Changes the tree that was given, and returns the contents that take the place of the given ones. */
  commit(): Contents {
    const { entries } = this.#contents
    for (const [key, json] of this.#pending) {
      if (json === undefined) entries.delete(key)
      else entries.set(key, json)
    }
    this.#pending.clear()
    return this.#contents
  }

  #state(): State {
    const { decree, time } = this.#contents
    const state = Object.defineProperty({ decree, time }, 'size', SIZE) as State
    Object.defineProperty(state, GET_SIZE, { value: () => this.#step('', () => this.#contents.size) })
    state.get = (key) => this.#get(key)
    state.has = (key) => this.#has(key)
    state.set = (key, value) =>
      void this.#step(key, () => this.#write(key, jsonOf(value, `the value of ${shown(key)}`)))
    state.delete = (key) => this.#step(key, () => this.#write(key, undefined))
    state.keys = (prefix) => this.#keys(prefix)
    state.entries = (prefix) => this.#entries(prefix)
    state[Symbol.iterator] = () => this.#entries()
    return state
  }

  #get(key: string): unknown {
    const json = this.#step(key, () => this.#read(key))
    return json === undefined ? undefined : JSON.parse(json)
  }

  #has(key: string): boolean {
    return this.#step(key, () => this.#read(key) !== undefined)
  }

  #read(key: string): string | undefined {
    return this.#pending.has(key) ? this.#pending.get(key) : this.#contents.entries.get(key)
  }

  /** A tree with the writes so far, which later ones do not change. The law's own tree stays as it is. */
  #view(): Contents['entries'] {
    this.#contents.entries = this.#contents.entries.clone()
    return this.commit().entries.clone()
  }

  *#keys(prefix = ''): Generator<string, undefined> {
    for (const key of this.#step(prefix, () => this.#view().keys(prefix))) {
      if (!key.startsWith(prefix)) return
      if (this.#has(key)) yield key
    }
  }

  *#entries(prefix = ''): Generator<[string, unknown], undefined> {
    for (const key of this.#keys(prefix)) yield [key, this.#get(key)]
  }

  /** @returns whether the key had a value */
  #write(key: string, json: string | undefined): boolean {
    if (!this.#mayWrite) throw new CallFailure('failed', 'a question cannot write')
    if (utf8Length(key) > KEY_BYTES_MAX)
      throw new CallFailure('too large', `the key ${shown(key)} has more than ${KEY_BYTES_MAX} bytes`)
    const contents = this.#contents
    const before = this.#read(key)
    contents.used += bytesOfEntry(key, json) - bytesOfEntry(key, before)
    if (contents.used > this.#usedMax)
      throw new CallFailure('failed', `the state is full, since its memory limit is ${contents.limit} bytes`)
    const keyJson = JSON.stringify(key)
    const bytes = encodeUtf8(keyJson + (json ?? ''))
    // A part of a text with a wide character has two bytes for each of its own, and so has its JSON. A copy has one.
    const copy =
      json !== undefined && json.length > COPIED_FROM ? decodeUtf8(bytes.subarray(utf8Length(keyJson))) : null
    // The key is made anew, since a part of a long text would keep the whole text in memory.
    this.#pending.set(JSON.parse(keyJson), copy ?? json)
    contents.size += Number(json !== undefined) - Number(before !== undefined)
    this.wrote.addBytes(bytes)
    return before !== undefined
  }

  #step<T>(key: unknown, step: () => T): T {
    if (this.#isOver) {
      const error = new CallFailure('failed', 'the state was used after its command or question had returned')
      this.#onLateUse(error)
      throw error
    }
    try {
      if (typeof key !== 'string') throw new CallFailure('failed', `a key must be a string, and one is ${typeof key}`)
      return step()
    } catch (thrown) {
      this.#thrown ??= thrown
      throw thrown
    }
  }
}

const shown = (key: string): string => JSON.stringify(key.slice(0, 64))
