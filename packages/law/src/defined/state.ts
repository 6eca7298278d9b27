import { decodeUtf8, encodeUtf8, utf8Length } from '../encoding.ts'
import { exactJsonUpTo, InexactJson } from '../exact-json.ts'
import { Digest } from '../executor/digest.ts'
import { isPromise } from '../executor/users-code.ts'
import { ENTRY_BYTES, memoryOf } from '../key-value/entries.ts'
import { Tree } from '../key-value/tree.ts'
import { KEY_BYTES_MAX, MEMORY_MAX_DEFAULT, VALUE_BYTES_MAX } from '../limits.ts'
import { compare } from '../sorted.ts'
import { type Failure, isRefused } from './messages.ts'

/**
 * The state of a {@link defineLaw} law: a map from strings to JSON values, with the keys ordered as by `<`. It is valid
 * only until its command or question returns. If one of its methods throws, the call fails and changes nothing, even if
 * the command catches the error.
 */
export interface State<Value = unknown> extends Iterable<[key: string, value: Value]> {
  /** The number of this command's decree, usable as a unique id. A question sees the number of the last command. */
  readonly decree: number
  /**
   * The parliament's own clock at that decree, in ms. It starts near 0, never decreases, and stops while there is no
   * president, so do not compare it with other clocks. A question at the read level `decree` sees the time of its own
   * decree. Other questions, and `migrate`, see the time of the last successful command, however long ago that was.
   */
  readonly time: number
  /** The number of keys. */
  readonly size: number
  /** Returns a copy of the value, or `undefined`. Changes to the copy are stored only by {@link set}. */
  get(key: string): Value | undefined
  /** Whether the key has a value. */
  has(key: string): boolean
  /**
   * Stores a copy of the value. A key may have up to 1,024 bytes, and a value up to 1 MiB as JSON. Throws in a
   * question.
   */
  set(key: string, value: Value): void
  /** Deletes the key, and returns whether it had a value. Throws in a question. */
  delete(key: string): boolean
  /** Iterates over the keys with a prefix. The loop may write, and skips keys that it has added or deleted. */
  keys(prefix?: string): IterableIterator<string>
  /** Like {@link keys}, with the current value of each key. */
  entries(prefix?: string): IterableIterator<[key: string, value: Value]>
}

/** The complete state of a `defineLaw` law. */
export interface Contents {
  /** Values are stored as JSON strings, so that a command cannot mutate the state through an object that it holds. */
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

/**
 * Values longer than this are copied, so that V8 stores them compactly. Shorter ones stay within the memory charged for
 * an entry even without that.
 */
const COPIED_FROM = 128

export const bytesOfEntry = (key: string, json: string | undefined): number =>
  json === undefined ? 0 : memoryOf(key) + memoryOf(json) + ENTRY_BYTES

/** An error whose message is the same on all priests, so that it is safe to include in the replicated answer. */
export class CallFailure extends Error {
  override readonly name = 'CallFailure'
  readonly failure: Failure

  constructor(error: Failure['error'], why: string, path?: Failure['path']) {
    super(why)
    this.failure = path === undefined ? { error, why } : { error, why, path }
  }
}

/**
 * Whether an error is a `Refused` or was thrown by a {@link State}. During a call, such errors are always caught. So an
 * uncaught one came from a timer or promise that outlived its command, and the law is intact.
 */
export const isOfFinishedCall = (thrown: unknown): boolean => isRefused(thrown) || Object(thrown).name === 'CallFailure'

/** Serialises a stored value or a result. @throws CallFailure if it is not valid JSON, or is too large */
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

/**
 * Whether `value` is or contains a promise, as from `map` with an async function. Visits all of them to suppress their
 * rejections, which would otherwise crash the process.
 */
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
/** The `size` getter that all states share. With a getter per state, V8 would make each a slow dictionary object. */
const SIZE = {
  enumerable: true,
  configurable: true,
  get(this: { [GET_SIZE](): number }) {
    return this[GET_SIZE]()
  },
}

/**
 * Gives one command or question access to the law's state. Writes are buffered until {@link commit}, so a failed call
 * changes nothing. Cloning the tree would achieve that too, but it copies the nodes on the path to each key, which
 * doubles a command's time in a large state.
 */
export class StateAccess {
  readonly wrote = new Digest()
  readonly #contents: Contents
  readonly #mayWrite: boolean
  /** The buffered writes. `undefined` marks a deleted key. */
  readonly #pending = new Map<string, string | undefined>()
  /** The memory limit, or the usage before the call if that is higher, so that a state above its limit can shrink. */
  readonly #usedMax: number
  readonly #onLateUse: (error: Error) => void
  #isOver = false
  /**
   * The first error that a state method threw. It fails the call even if the command catches it, because a stack
   * overflow may have left a write half done.
   */
  #thrown: unknown = null

  /** @param contents a shallow copy, since its fields are mutated */
  constructor(contents: Contents, mayWrite: boolean, onLateUse: (error: Error) => void) {
    this.#onLateUse = onLateUse
    this.#contents = contents
    this.#mayWrite = mayWrite
    this.#usedMax = Math.max(contents.limit, contents.used)
  }

  /**
   * Runs `work` with a {@link State} that is valid until `work` returns.
   * @throws the first error of a state method, even if `work` caught it, or else what `work` throws
   */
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

  /** Applies the buffered writes to the tree in place, and returns the law's new contents. */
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

  /**
   * Returns a copy of the tree with the writes so far, unaffected by later ones. The law's own tree is not modified.
   */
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

  /** Buffers a write, or a deletion if `json` is undefined. Returns whether the key had a value. */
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
    // Copy long values to save memory. ASCII text sliced from a string with wide characters takes two bytes per
    // character in V8, even after `JSON.stringify`. A freshly decoded copy takes one.
    const copy =
      json !== undefined && json.length > COPIED_FROM ? decodeUtf8(bytes.subarray(utf8Length(keyJson))) : null
    // Copy the key, since a slice of a long string would keep the whole string in memory.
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
