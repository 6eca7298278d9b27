/// <reference lib="esnext.disposable" preserve="true" />
import { type Clock, inBackground } from '@paxon/messenger'
import { badRequest, type Level, nameValue, ParliamentError } from '@paxon/wire'
import { abortedError } from '../errors.ts'
import { type Moment, msSince } from '../moment.ts'
import type { CallOptions } from '../options.ts'
import type { WatchEvent } from './watch-event.ts'

/** Options of `mirror`. */
export interface MirrorOptions extends CallOptions {
  /**
   * With `local`, if no majority answers within 3 s, the mirror starts from one voting priest's state, and is not
   * `inTouch` until a majority confirms it. Default `linearizable`; other levels are refused.
   */
  readonly level?: Level | undefined
}

/** A read-only map of keys and their values that follows the parliament. Its keys are in no particular order. */
export interface Mirror<Value = string> extends ReadonlyMap<string, Value> {
  /**
   * Resolves when the map has everything that had passed when `mirror` was called. With `level: 'local'`, it may
   * resolve with an older state. Until then the map is empty. If it rejects, the mirror has ended.
   */
  readonly ready: Promise<void>
  /**
   * Resolves when the mirror is closed. Rejects if a listener throws or the mirror cannot continue, as with
   * `WRONG_PARLIAMENT` after a restore. An unhandled rejection ends a Node program.
   */
  readonly done: Promise<void>
  /**
   * Whether the map is known to be at most 5 s out of date (longer with `roundTripMs`), as confirmed by a majority.
   * While false, the map keeps its values, which may be stale, and catches up by itself. It is also false while the
   * mirror reloads a state of more than 1 MiB, and while a typed mirror without `onInvalid` has an invalid value.
   */
  readonly inTouch: boolean
  /** The map shows the state as of this decree; 0 before it is ready. */
  readonly decree: number
  /**
   * Calls the listener after each change of the map. Keys that were written together change together. A listener that
   * is added before the mirror is ready is first called with all keys, even if there are none. After an interruption,
   * several decrees may arrive as one change.
   * @returns a function that removes the listener
   */
  onChange(listener: (changes: readonly MirrorChange<Value>[]) => void): () => void
  /**
   * Calls the listener each time that `inTouch` changes, except when the mirror is closed.
   * @returns a function that removes the listener
   */
  onTouch(listener: (inTouch: boolean) => void): () => void
  /** Stops updating the map, which keeps its last values. */
  close(): void
  /** Calls `close` at the end of a `using` or `await using` block. */
  [Symbol.dispose](): void
}

/** How a key of a mirror has changed. */
export interface MirrorChange<Value = string> {
  /** The key that has changed. */
  readonly key: string
  /** Null if the key was deleted. If `null` is a valid value, check with the mirror's `has`. */
  readonly value: Value | null
  /** Null if the key is new. */
  readonly previous: Value | null
}

/** Signals that the preceding events include everything that had passed at `asOf`. */
export interface Confirmed {
  readonly kind: 'confirmed'
  readonly asOf: Moment
}
/** A watch event with typed values. Deletions are marked with `deleted`, since `null` may be a valid value. */
export type KeysEvent<Value> = WatchEvent<
  Value,
  { readonly key: string; readonly value: Value | null; readonly deleted?: boolean }
> & {
  /** The keys of this event whose stored value is invalid, and why. The event has their last valid value or omits them. */
  readonly invalid?: ReadonlyMap<string, Error>
}
export type MirrorEvent<Value = string> = KeysEvent<Value> | Confirmed

/** How a mirror gets typed values. */
export interface Conversion<Value> {
  readonly convert: (event: WatchEvent) => Promise<KeysEvent<Value>>
  /** Whether the program accepts that invalid values are hidden. If not, the mirror is not `inTouch` while it has one. */
  readonly mayHide: boolean
}

export interface KeyMirrorOptions<Value> {
  readonly events: AsyncIterableIterator<MirrorEvent<Value>, undefined>
  readonly clock: Clock
  readonly signal: AbortSignal | undefined
  readonly deadlineMs: number
  /** How long `inTouch` stays true after a confirmation. */
  readonly inTouchMs: number
  /** Whether the mirror may start from a state that no majority has confirmed. */
  readonly isLocal: boolean
  /** See `Conversion`. */
  readonly mayHide: boolean
  /** The error at the deadline if no priest has served the watch. */
  readonly notServed: () => ParliamentError
}

/** Maintains a map from the events of a watch. */
export class KeyMirror<Value> implements Mirror<Value> {
  readonly ready: Promise<void>
  readonly done: Promise<void>
  readonly #options: KeyMirrorOptions<Value>
  readonly #readiness = Promise.withResolvers<void>()
  readonly #ending = Promise.withResolvers<void>()
  #state: 'new' | 'ready' | 'over' = 'new'
  /** What the program sees. */
  #shown = new Map<string, Value>()
  #shownDecree = 0
  #shownInvalid = new Map<string, Error>()
  /**
   * The map that events are applied to. It is `#shown`, except before the mirror is ready and while a state is loading.
   */
  #values: Map<string, Value> | null = null
  /** The keys of `#values` whose stored value is invalid. It becomes `#shownInvalid` with `#values`. */
  #invalid = new Map<string, Error>()
  #decree = 0
  /** Whether all pages of the latest state have arrived. */
  #isWhole = false
  #confirmedAsOf: Moment | null = null
  #toldInTouch = false
  /** Cancels the deadline timer or, once the mirror is ready, the timer that resets `inTouch`. */
  #stopTimer: () => void
  readonly #changeListeners = new Set<(changes: readonly MirrorChange<Value>[]) => void>()
  readonly #touchListeners = new Set<(inTouch: boolean) => void>()

  constructor(options: KeyMirrorOptions<Value>) {
    this.#options = options
    this.ready = this.#readiness.promise
    this.done = this.#ending.promise
    this.#stopTimer = options.clock.after(options.deadlineMs, () =>
      // At the deadline, a `local` mirror that has a complete state starts with it, although no majority has confirmed
      // it. Any other mirror fails.
      options.isLocal && this.#isWhole ? this.#begin(null) : this.#fail(this.#lateError()),
    )
    inBackground(() => this.#follow()).then(
      () => this.close(),
      (error) => this.#fail(error),
    )
  }

  get inTouch(): boolean {
    if (this.#confirmedAsOf === null || this.flaw !== undefined) return false
    return msSince(this.#confirmedAsOf, this.#options.clock) < this.#options.inTouchMs
  }

  get invalid(): ReadonlySet<string> {
    return new Set(this.#shownInvalid.keys())
  }

  /** The error of an invalid value that the map hides against the program's will. */
  get flaw(): Error | undefined {
    return this.#options.mayHide || this.#shownInvalid.size === 0 ? undefined : this.#shownInvalid.values().next().value
  }

  get decree(): number {
    return this.#shownDecree
  }

  onChange(listener: (changes: readonly MirrorChange<Value>[]) => void): () => void {
    return listen(this.#changeListeners, listener)
  }

  onTouch(listener: (inTouch: boolean) => void): () => void {
    return listen(this.#touchListeners, listener)
  }

  close(): void {
    if (this.#state === 'over') return
    this.#end()
    const { signal } = this.#options
    // The program closed the mirror and may never await `ready`, so avoid an unhandled rejection.
    this.ready.catch(() => {})
    this.#readiness.reject(
      signal?.aborted
        ? abortedError(signal, 'none')
        : new ParliamentError('CLOSED', 'The mirror was closed before it was ready.', 'none'),
    )
    this.#ending.resolve()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  get size(): number {
    return this.#shown.size
  }

  get(key: string): Value | undefined {
    return this.#shown.get(key)
  }

  has(key: string): boolean {
    return this.#shown.has(key)
  }

  keys() {
    return this.#shown.keys()
  }

  values() {
    return this.#shown.values()
  }

  entries() {
    return this.#shown.entries()
  }

  [Symbol.iterator]() {
    return this.#shown.entries()
  }

  forEach(call: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void, thisArg?: unknown): void {
    for (const [key, value] of this.#shown) call.call(thisArg, value, key, this)
  }

  /** `console.log` shows the keys. */
  [Symbol.for('nodejs.util.inspect.custom')](): ReadonlyMap<string, Value> {
    return new Map(this.#shown)
  }

  async #follow(): Promise<void> {
    for await (const event of this.#options.events) {
      if (this.#state === 'over') return
      if (event.kind === 'confirmed') this.#confirmed(event)
      else this.#apply(event)
      this.#tellTouch()
    }
  }

  #apply(event: KeysEvent<Value>): void {
    const values = event.kind === 'state' && event.first ? new Map<string, Value>() : this.#values
    if (values === null) return
    this.#values = values
    this.#decree = event.decree
    this.#noteInvalid(event)
    if (event.kind === 'state') {
      for (const { key, value } of event.entries) values.set(key, value)
      this.#isWhole = !event.more
      if (this.#state !== 'ready') return event.unconfirmed && !event.more ? this.#begin(null) : undefined
      // The map is being reloaded because changes were skipped. The remaining pages may take long, so clear `inTouch`
      // meanwhile.
      if (event.more) this.#setConfirmed(null)
      else this.#show(values)
      return
    }
    const changes: MirrorChange<Value>[] = []
    for (const { key, value, deleted = value === null } of event.kind === 'change' ? event.changes : []) {
      if (deleted ? !values.has(key) : isAt(values, key, value)) continue
      changes.push({ key, value, previous: values.get(key) ?? null })
      if (deleted) values.delete(key)
      else values.set(key, value as Value)
    }
    if (this.#state !== 'ready') return
    this.#shownDecree = this.#decree
    if (changes.length > 0) this.#tell(this.#changeListeners, changes)
  }

  #noteInvalid(event: KeysEvent<Value>): void {
    if (event.kind === 'state' && event.first) this.#invalid = new Map()
    if (event.kind === 'change') for (const { key } of event.changes) this.#invalid.delete(key)
    for (const [key, error] of event.invalid ?? []) this.#invalid.set(key, error)
  }

  #confirmed({ asOf }: Confirmed): void {
    if (this.#state === 'new') this.#begin(asOf)
    else this.#setConfirmed(asOf)
  }

  #begin(confirmedAsOf: Moment | null): void {
    if (this.#values === null) return
    this.#confirmedAsOf = confirmedAsOf
    this.#readiness.resolve()
    this.#show(this.#values)
    // A listener may have closed the mirror.
    if (this.#state === 'ready') this.#setConfirmed(confirmedAsOf)
  }

  /** Replaces the visible map with a complete state, and reports the differences to the listeners. */
  #show(values: Map<string, Value>): void {
    const changes: MirrorChange<Value>[] = []
    for (const [key, previous] of this.#shown) if (!values.has(key)) changes.push({ key, value: null, previous })
    for (const [key, value] of values)
      if (!isAt(this.#shown, key, value)) changes.push({ key, value, previous: this.#shown.get(key) ?? null })
    const isFirst = this.#state === 'new'
    this.#state = 'ready'
    this.#shown = values
    this.#shownInvalid = this.#invalid
    this.#shownDecree = this.#decree
    if (isFirst || changes.length > 0) this.#tell(this.#changeListeners, changes)
  }

  #setConfirmed(asOf: Moment | null): void {
    const { clock, inTouchMs } = this.#options
    this.#stopTimer()
    this.#confirmedAsOf = asOf
    if (asOf !== null)
      this.#stopTimer = clock.after(Math.max(0, inTouchMs - msSince(asOf, clock)), () => this.#setConfirmed(null))
    this.#tellTouch()
  }

  #tellTouch(): void {
    if (this.inTouch === this.#toldInTouch) return
    this.#toldInTouch = !this.#toldInTouch
    this.#tell(this.#touchListeners, this.#toldInTouch)
  }

  #tell<T>(listeners: ReadonlySet<(news: T) => void>, news: T): void {
    try {
      for (const listener of [...listeners]) if (listeners.has(listener)) listener(news)
    } catch (error) {
      this.#fail(error)
    }
  }

  /**
   * Ends the mirror with an error, and rejects `ready` and `done`. If both are pending, only `ready` can cause an
   * unhandled rejection.
   */
  #fail(error: unknown): void {
    if (this.#state === 'over') return
    if (this.#state === 'new') this.done.catch(() => {})
    this.#state = 'over'
    this.#setConfirmed(null)
    this.#end()
    this.#readiness.reject(error)
    this.#ending.reject(error)
  }

  #end(): void {
    this.#state = 'over'
    this.#stopTimer()
    this.#confirmedAsOf = null
    this.#changeListeners.clear()
    this.#touchListeners.clear()
    void this.#options.events.return?.()
  }

  #lateError(): ParliamentError {
    const { notServed, deadlineMs } = this.#options
    if (this.#values === null) return notServed()
    return new ParliamentError(
      'NO_MAJORITY',
      `The mirror has not got a whole state that a majority has confirmed in ${deadlineMs} ms. See whether a majority of the priests runs, or give a large state a longer deadlineMs.`,
    )
  }
}

const isAt = (values: ReadonlyMap<string, unknown>, key: string, value: unknown): boolean =>
  Object.is(values.get(key), value) && values.has(key)

function listen<T>(listeners: Set<(news: T) => void>, listener: (news: T) => void): () => void {
  if (typeof listener !== 'function') throw badRequest(`The listener is ${nameValue(listener)}: it must be a function.`)
  listeners.add(listener)
  return () => void listeners.delete(listener)
}
