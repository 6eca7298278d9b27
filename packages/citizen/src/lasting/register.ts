/// <reference lib="esnext.disposable" preserve="true" />
import { attachedTransaction } from '@paxon/law'
import { ParliamentError, quoted } from '@paxon/wire'
import { encode, type LawCalls } from '../calls/law-calls.js'
import { abortedError, closedError } from '../errors.js'
import { get } from '../keys/get-and-delete.js'
import type { Got } from '../keys/results.js'
import { transact } from '../keys/transactions.js'
import { type KeptLease, type LeaseRenewer, ttlFrom } from '../locks/lease-renewer.js'
import { anyOf, settleable } from '../signals.js'
import type { OpenWatches } from '../watches/watch.js'
import { yielding } from '../yielding.js'
import {
  type AttemptLimits,
  checkLasting,
  type LastingOptions,
  type LoopParts,
  report,
  retrying,
} from './retry-loop.js'

/** A key that `register` keeps there. */
export interface Registration<Value = string> {
  /**
   * Changes the value, and resolves when this one or a later one is written. It waits through an outage, and while
   * another program has the key. It rejects if the registration ends first.
   */
  set(value: Value): Promise<void>
  /** Ends the lease, which deletes the key unless another program has written it since. It never rejects. */
  end(): Promise<void>
  /**
   * Resolves after `end`, the `signal` or the end of the citizen. Rejects with an error that cannot heal, such as
   * `FORBIDDEN`. Unless you handle that, it ends a Node program.
   */
  readonly done: Promise<void>
  /** Calls `end` where the block of `await using` ends. */
  [Symbol.asyncDispose](): Promise<void>
}

export interface RegisterParts extends LoopParts {
  readonly calls: LawCalls
  readonly leases: LeaseRenewer
  readonly watches: OpenWatches
}

export async function register(
  parts: RegisterParts,
  key: string,
  value: string,
  options: LastingOptions = {},
): Promise<Registration> {
  checkLasting(parts, 'register', options)
  const kept = new KeptKey(parts, key, options)
  const written = kept.set(value)
  const ending = new AbortController()
  const { signal, detach } = anyOf([options.signal, ending.signal])
  const running = kept.run(signal).finally(detach)
  const ended = running.catch(() => {})
  await written.catch((error) => ended.then(() => Promise.reject(error)))
  const end = () => {
    ending.abort()
    return ended
  }
  const set = async (next: string) => await kept.set(next)
  return { set: (next) => yielding(parts.clock, set(next)), end, done: running.then(), [Symbol.asyncDispose]: end }
}

type Writer = Pick<Got, 'version' | 'lease'>

/** Writes a key whenever it is absent, or is this registration's own and out of date. */
class KeptKey {
  readonly #parts: RegisterParts
  readonly #key: string
  readonly #options: LastingOptions
  readonly #ttlMs: number
  /** The value that was last written. */
  #value = ''
  /** The calls of `set` whose values are not written yet, the oldest first. */
  readonly #unwritten: (ReturnType<typeof settleable> & { readonly value: string })[] = []
  #lease: KeptLease | null = null
  /** The leases that the key may have from this registration. A lost one lives on for a while after an outage. */
  readonly #leases = new Map<number | undefined, KeptLease>()
  /**
   * Whose value may be replaced: at first anybody's, and later that of the last own write. If the first write has an
   * unknown outcome, it stays the one that it was to replace, since any other may be a successor's.
   */
  #replaces: Writer | 'anybody' = 'anybody'
  #hasWritten = false
  #isDisplaced = false
  #wake = () => {}
  #ending: { readonly error: unknown } | null = null

  constructor(parts: RegisterParts, key: string, options: LastingOptions) {
    this.#parts = parts
    this.#key = key
    this.#options = options
    this.#ttlMs = ttlFrom(parts.calls.times(), options.ttlMs)
  }

  /** @throws ParliamentError at once for a value that can never be written, so that the registration goes on */
  set(value: string): Promise<void> {
    if (this.#ending !== null) throw this.#ending.error
    const [key, most] = [this.#key, Number.MAX_SAFE_INTEGER]
    encode(
      () => attachedTransaction({ if: [{ key, version: most }], then: [{ put: key, value, lease: most }], else: [] }),
      {
        key,
        value,
      },
    )
    const call = settleable()
    this.#unwritten.push({ ...call, value })
    this.#wake()
    return call.promise
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      await retrying(this.#parts, { ...this.#options, signal }, (limits) => this.#keep(limits))
      this.#ending = { error: signal.aborted ? abortedError(signal, 'unknown') : closedError('unknown') }
    } catch (error) {
      this.#ending = { error }
      throw error
    } finally {
      for (const { reject } of this.#unwritten.splice(0)) reject(this.#ending?.error)
      const deadlineMs = Math.min(this.#ttlMs, this.#parts.calls.deadlineMs(this.#options.deadlineMs))
      const leases = [...new Set([this.#lease, ...this.#leases.values()])]
      await Promise.all(leases.map((lease) => lease && this.#parts.leases.dispose(lease, deadlineMs)))
    }
  }

  /** Keeps the key under one lease, until something fails. */
  async #keep(limits: AttemptLimits): Promise<never> {
    const { leases, watches } = this.#parts
    if (this.#lease === null || this.#lease.signal.aborted) this.#lease = await leases.begin(this.#ttlMs, limits)
    const lease = this.#lease
    const watching = new AbortController()
    const { signal, detach } = anyOf([limits.signal, lease.signal, watching.signal])
    const watch = async () => {
      for await (const { kind } of watches.watch({ key: this.#key }, { signal })) if (kind !== 'seen') this.#wake()
    }
    watch()
      .catch((error) => watching.abort(error))
      .finally(() => this.#wake())
    try {
      while (!signal.aborted) {
        const news = settleable()
        this.#wake = news.resolve
        if (await this.#reconcile(lease, limits)) await news.promise
      }
      throw limits.signal.aborted ? abortedError(limits.signal, 'none') : signal.reason
    } catch (error) {
      if (error instanceof ParliamentError && error.code === 'LEASE_ENDED') leases.ended(lease)
      throw error
    } finally {
      watching.abort()
      detach()
    }
  }

  /** Writes the key if it should. @returns false if somebody has written it in between, or a value was refused */
  async #reconcile(lease: KeptLease, limits: AttemptLimits): Promise<boolean> {
    const [key, { calls }, replaces] = [this.#key, this.#parts, this.#replaces]
    const got = await get(calls, key, limits)
    const isKnown = replaces !== 'anybody' && isOfSameWriter(got, replaces)
    const mayWrite = replaces === 'anybody' || isKnown || got.version === null || this.#leases.has(got.lease)
    if (!mayWrite && !this.#isDisplaced) report(this.#options, displacedError(key))
    this.#isDisplaced = !mayWrite
    const [value, count] = [this.#unwritten.at(-1)?.value ?? this.#value, this.#unwritten.length]
    if (!mayWrite || (count === 0 && isKnown && replaces.lease === lease.id)) return true
    this.#leases.set(lease.id, lease)
    const request = { if: [{ key, version: got.version }], then: [{ put: key, value, lease }] }
    const { ok, decree } = await transact(calls, request, limits).catch((error: ParliamentError) => {
      if (replaces === 'anybody' && error.outcome === 'unknown') this.#replaces = got
      if (error.code !== 'TOO_LARGE' || count === 0 || !this.#hasWritten) throw error
      // Only the priest knows whether the value must fit as JSON. The one before it stays.
      for (const { reject } of this.#unwritten.splice(count - 1, 1)) reject(error)
      return { ok: false, decree: 0 }
    })
    if (!ok) return false
    this.#value = value
    this.#hasWritten = true
    this.#replaces = { version: decree, lease: lease.id }
    // The key has moved, so the end of an earlier lease no longer deletes it.
    for (const [id, earlier] of this.#leases)
      if (earlier !== lease && this.#leases.delete(id)) void this.#parts.leases.abandon(earlier)
    for (const { resolve } of this.#unwritten.splice(0, count)) resolve()
    return true
  }
}

/** Below feature level 4 a read tells no lease, so the version has to do. */
const isOfSameWriter = (a: Writer, b: Writer): boolean =>
  a.version === b.version || (a.lease !== undefined && a.lease === b.lease)

const displacedError = (key: string): ParliamentError =>
  new ParliamentError(
    'LOCKED',
    `Somebody else has written ${quoted(key)}, so this registration waits until the key is absent.`,
  )
