/// <reference lib="esnext.disposable" preserve="true" />

import { badRequest, type Outcome, ParliamentError, quoted } from '@paxon/wire'
import type { LawCalls } from '../calls/law-calls.ts'
import { abortedError, closedError } from '../errors.ts'
import { NO_FENCE } from '../keys/fence.ts'
import { get } from '../keys/get-and-delete.ts'
import { isLease } from '../keys/lease.ts'
import { noteWrite } from '../keys/plain-reads.ts'
import type { Got } from '../keys/results.ts'
import { bodyOf, tryWrite, unchanged, type Write } from '../keys/write.ts'
import { type KeptLease, type LeaseRenewer, ttlFrom } from '../locks/lease-renewer.ts'
import { checkCall } from '../options.ts'
import { type Era, PREMISES, Premise, restingOn } from '../premises.ts'
import { anyOf, whenAborted } from '../signals.ts'
import type { OpenWatches } from '../watches/watch.ts'
import { yielding } from '../yielding.ts'
import {
  type AttemptLimits,
  checkLasting,
  type LastingOptions,
  type LoopParts,
  listenerOf,
  report,
  retrying,
} from './retry-loop.ts'

/** A key that `register` keeps alive. */
export interface Registration<Value = string> {
  /**
   * Changes the value, and resolves when this value or a later one is written. It waits through outages, and while
   * another program owns the key. It rejects if the registration ends first.
   * @param options `signal` ends the wait with `ABORTED`. If the outcome is `unknown`, the value may still be written.
   */
  set(value: Value, options: { readonly signal?: AbortSignal | undefined } | undefined): Promise<void>
  set(value: Value): Promise<void>
  /** Ends the lease, which deletes the key unless another program has written it since. It never rejects. */
  end(): Promise<void>
  /**
   * Resolves after `end`, an abort of `signal`, or the citizen's closing. Rejects on a permanent error such as
   * `FORBIDDEN`, which crashes a Node program unless handled.
   */
  readonly done: Promise<void>
  /** Calls `end` when an `await using` block exits. */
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
  if (isLease(options)) throw badRequest('register keeps a lease of its own: to use yours, call put with { lease }.')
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
  const write = async (next: string, given: unknown) => await kept.set(next, signalIn(given))
  const set = (next: string, given?: unknown) => yielding(parts.clock, write(next, given))
  return { set, end, done: running.then(), [Symbol.asyncDispose]: end }
}

/**
 * Returns the `signal` in the options of `set`. Anything but an object is ignored, since `values.map(registration.set)`
 * passes an index there.
 */
export function signalIn(options: unknown): AbortSignal | undefined {
  if (typeof options !== 'object' || options === null) return undefined
  checkCall('set', options, { signal: true })
  return Object(options).signal
}

/** A call of `set` whose value is not written yet. */
interface Unwritten extends PromiseWithResolvers<void> {
  readonly value: string
  isSent: boolean
  /** Whether a write of this value has ended with an unknown outcome. */
  isDoubtful: boolean
}

const outcomeOf = ({ isSent }: Unwritten): Outcome => (isSent ? 'unknown' : 'none')

/** Returns the error for a `set`. An error of a later request says nothing about an earlier write of the value. */
const errorFor = ({ isDoubtful }: Unwritten, error: unknown): unknown =>
  isDoubtful && error instanceof ParliamentError && error.outcome === 'none'
    ? new ParliamentError(error.code, error.message, 'unknown', { cause: error, reason: error.reason })
    : error

type Writer = Pick<Got, 'version' | 'lease'>

/**
 * Keeps a registered key in place. It writes the key again if it is missing, or if it holds an outdated value or lease
 * of this registration.
 */
class KeptKey {
  readonly #parts: RegisterParts
  readonly #key: string
  readonly #options: LastingOptions
  readonly #ttlMs: number
  /** The value that was last written. */
  #value = ''
  /** Pending `set` calls, oldest first. */
  readonly #unwritten = new Set<Unwritten>()
  #lease: KeptLease | null = null
  /**
   * This registration's leases to which the key may still be attached. A lease that we gave up during an outage may
   * still exist in the parliament for a while.
   */
  readonly #leases = new Map<number | undefined, KeptLease>()
  /**
   * Whose value this registration may overwrite:
   * - at first, anybody's;
   * - after a successful write, its own;
   * - if the first write's outcome is unknown, the value that it tried to replace. Any other value may come from a
   *   newer registration.
   */
  #replaces: Writer | 'anybody' = 'anybody'
  /** The era of the versions and lease ids in `#leases` and `#replaces`. */
  #lineage: Era
  #hasWritten = false
  #isDisplaced = false
  #wake = () => {}
  /** Builds the error for `set`, once the registration has ended. */
  #endError: ((outcome: Outcome) => unknown) | null = null

  constructor(parts: RegisterParts, key: string, options: LastingOptions) {
    this.#parts = parts
    this.#key = key
    this.#lineage = parts.calls.eras().lineage
    this.#options = { ...options, onError: listenerOf(parts, `The registration of ${quoted(key)}`, options) }
    this.#ttlMs = ttlFrom(parts.calls.times(), options.ttlMs)
  }

  /** @throws ParliamentError synchronously for an invalid value, so that it does not end the registration */
  set(value: string, signal?: AbortSignal): Promise<void> {
    if (this.#endError !== null) throw this.#endError('none')
    bodyOf(this.#writeOf(value, Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER))
    const call = { ...Promise.withResolvers<void>(), value, isSent: false, isDoubtful: false }
    this.#unwritten.add(call)
    noteWrite(this.#key)
    this.#wake()
    if (signal === undefined) return call.promise
    const stopListening = whenAborted(signal, () => {
      // A value that was already sent may have been written, so keep it pending. If we dropped it, a later rewrite
      // could revert the key to the previous value.
      if (!call.isSent) this.#unwritten.delete(call)
      call.reject(abortedError(signal, outcomeOf(call)))
    })
    return call.promise.finally(stopListening)
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      await retrying(this.#parts, { ...this.#options, signal }, (limits) => this.#keep(limits))
      this.#endError = signal.aborted ? (outcome) => abortedError(signal, outcome) : closedError
    } catch (error) {
      this.#endError = () => error
      throw error
    } finally {
      for (const call of this.#unwritten) call.reject(errorFor(call, this.#endError?.(outcomeOf(call))))
      this.#unwritten.clear()
      const deadlineMs = Math.min(this.#ttlMs, this.#parts.calls.deadlineMs(this.#options.deadlineMs))
      const leases = [...new Set([this.#lease, ...this.#leases.values()])]
      await Promise.all(leases.map((lease) => lease && this.#parts.leases.dispose(lease, deadlineMs)))
    }
  }

  /** Maintains the key under one lease, until something fails. */
  async #keep(limits: AttemptLimits): Promise<never> {
    const { leases, watches } = this.#parts
    if (this.#lease === null || this.#lease.signal.aborted) this.#lease = await this.#beginLease(limits)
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
        const news = Promise.withResolvers<void>()
        this.#wake = news.resolve
        if (await this.#reconcile(lease, limits)) await news.promise
      }
      throw limits.signal.aborted ? abortedError(limits.signal, 'none') : signal.reason
    } catch (error) {
      if (!(error instanceof ParliamentError && error.code === 'LEASE_ENDED')) throw error
      leases.ended(lease)
      throw lease.signal.reason ?? error
    } finally {
      watching.abort()
      detach()
    }
  }

  async #beginLease(limits: AttemptLimits): Promise<KeptLease> {
    const lease = await this.#parts.leases.begin(this.#ttlMs, limits)
    const { signal } = lease
    whenAborted(signal, () => signal.reason.code === 'LEASE_ENDED' && report(this.#options, signal.reason))
    return lease
  }

  #writeOf(text: string, version: number | null, lease: number): Write {
    const [value, lifetime] = [
      { kind: 'put', text },
      { kind: 'lease', lease },
    ] as const
    return { key: this.#key, value, lifetime, condition: unchanged(version, false), fence: NO_FENCE }
  }

  /** Writes the key if needed. @returns false on a conflict or a refused value */
  async #reconcile(lease: KeptLease, given: AttemptLimits): Promise<boolean> {
    const [key, { calls }] = [this.#key, this.#parts]
    const limits = restingOn(given, [...lease[PREMISES], new Premise('WRONG_PARLIAMENT')])
    const got = await get(calls, key, limits)
    if (this.#lineage.isOver) {
      // A newly founded parliament has nothing of ours, so begin as a new registration, unless we were displaced.
      this.#lineage = calls.eras().lineage
      this.#leases.clear()
      this.#replaces = this.#isDisplaced ? { version: null } : 'anybody'
    }
    const replaces = this.#replaces
    const isKnown = replaces !== 'anybody' && isOfSameWriter(got, replaces)
    // If the key's version is older than our own last write, the parliament must have been restored from a backup.
    const isRestored = replaces !== 'anybody' && got.version !== null && got.version < (replaces.version ?? 0)
    const isOwn = isKnown || this.#leases.has(got.lease) || (isRestored && !this.#isDisplaced)
    const mayWrite = replaces === 'anybody' || got.version === null || isOwn
    if (!mayWrite && !this.#isDisplaced) report(this.#options, displacedError(key, got))
    this.#isDisplaced = !mayWrite
    const unwritten = [...this.#unwritten]
    const latest = unwritten.at(-1)
    const isCurrent = latest === undefined && isKnown && !isRestored && replaces.lease === lease.id
    if (!mayWrite || isCurrent) return true
    const value = latest?.value ?? this.#value
    if (latest !== undefined) latest.isSent = true
    this.#leases.set(lease.id, lease)
    const write = this.#writeOf(value, got.version, lease.id)
    const { ok, decree } = await tryWrite(calls, write, limits).catch((error: ParliamentError) => {
      if (replaces === 'anybody' && error.outcome === 'unknown') this.#replaces = got
      if (latest !== undefined && error.outcome === 'unknown') latest.isDoubtful = true
      if (error.code !== 'TOO_LARGE' || latest === undefined || !this.#hasWritten) throw error
      // The value is too large: reject only this `set`, and keep the previous value. `set` cannot detect this in
      // advance, since a subclass of the store has a lower limit.
      this.#unwritten.delete(latest)
      latest.reject(errorFor(latest, error))
      return { ok: false, decree: 0 }
    })
    if (!ok) return false
    this.#value = value
    this.#hasWritten = true
    this.#replaces = { version: decree, lease: lease.id }
    // The key has the new lease, so ending earlier leases cannot delete it.
    for (const [id, earlier] of this.#leases)
      if (earlier !== lease && this.#leases.delete(id)) void this.#parts.leases.abandon(earlier)
    for (const call of unwritten) if (this.#unwritten.delete(call)) call.resolve()
    return true
  }
}

/**
 * Whether two reads of the key show the same writer: they have the same version, or the same lease. Below feature level
 * 4, reads report no lease.
 */
const isOfSameWriter = (a: Writer, b: Writer): boolean =>
  a.version === b.version || (a.lease !== undefined && a.lease === b.lease)

function displacedError(key: string, { lease }: Writer): ParliamentError {
  const advice = lease === undefined ? ' It shows no lease now, so delete it to give it back to the registration.' : ''
  return new ParliamentError(
    'LOCKED',
    `Somebody else has written ${quoted(key)}, so this registration waits until the key is absent.${advice}`,
  )
}
