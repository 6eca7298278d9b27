/** The entry point `paxon/express-rate-limit`. */

import { createHash } from 'node:crypto'
import type { Citizen, TransactStep, Tx } from '@paxon/citizen'
import { KEY_BYTES_MAX, KEY_TTL_MS_MAX } from '@paxon/law'
import { warn } from '@paxon/messenger'
import { checkMs } from '@paxon/wire'
import { checkAdapter } from '../adapter-checks.ts'

interface Counter {
  readonly value: number
  readonly ttlMs?: number | undefined
}

interface Hits {
  totalHits: number
  resetTime: Date
}

/** The parliament may overstate a key's remaining TTL by this much. */
const TTL_SLACK_MS = 1_000
const WARN_EVERY_MS = 60_000

/**
 * A `Store` for express-rate-limit that shares its counters between all servers. Each request costs one durable write.
 * Outside clients control how many keys are created, so limit the prefix's memory with `limitPrefix`.
 */
export class PaxonStore {
  readonly prefix: string
  readonly #citizen: Citizen
  readonly #failFast: boolean
  /** The counters whose window is being shortened. */
  readonly #shortening = new Set<string>()
  #windowMs = 60_000
  #warnedAt = Number.NEGATIVE_INFINITY

  /**
   * @param options `prefix` is put before each client's key, and must be unique to each limiter. Default `rate/`. With
   * `failFast: false`, each request waits for its deadline even while the parliament is known to be unreachable.
   */
  constructor(
    citizen: Citizen,
    options: { readonly prefix?: string | undefined; readonly failFast?: boolean | undefined } = {},
  ) {
    checkAdapter('a PaxonStore', citizen, options, { prefix: true, failFast: true })
    this.#failFast = options.failFast ?? true
    this.#citizen = citizen
    this.prefix = options.prefix ?? 'rate/'
  }

  init({ windowMs }: { readonly windowMs: number; readonly limit?: unknown }): void {
    this.#windowMs = windowMs
    // Validate last: express-rate-limit may just log the error, and must not then continue with the default window.
    checkMs('windowMs', windowMs, KEY_TTL_MS_MAX)
  }

  async get(client: string): Promise<Hits | undefined> {
    const { value, ttlMs } = await this.#citizen.get(this.#keyOf(client))
    return value === null ? undefined : this.#hits(Math.max(0, Number(value)), ttlMs)
  }

  async increment(client: string): Promise<Hits> {
    const key = this.#keyOf(client)
    const { value, ttlMs } = await this.#count(key)
    if (this.#outlastsWindow(ttlMs) && !this.#shortening.has(key)) await this.#shorten(key)
    return this.#hits(value, ttlMs)
  }

  /**
   * Takes back one hit. The window may have expired meanwhile, so this neither creates the key nor leaves it below 0.
   * It never rejects, since express-rate-limit 8.6 would leave the rejection unhandled.
   */
  async decrement(client: string): Promise<void> {
    const key = this.#keyOf(client)
    try {
      const [counter] = (await this.#ifPresent(key, { increment: key, by: -1 })).results
      if (counter === undefined || counter.value >= 0) return
      const { version } = counter
      await this.#citizen.transact({ if: [{ key, version }], then: [{ put: key, value: '0', keepTtl: true }] })
    } catch (error) {
      this.#warn('take a hit back', error as Error)
    }
  }

  async resetKey(client: string): Promise<void> {
    await this.#citizen.delete(this.#keyOf(client))
  }

  /** Whether a counter with this TTL was created with a longer window, or written without a TTL. */
  #outlastsWindow(ttlMs: number | undefined): boolean {
    return ttlMs === undefined || ttlMs > this.#windowMs + TTL_SLACK_MS
  }

  /** Resets a counter's TTL. A plain write could erase a later hit, and a `cas` would lose to a stream of hits. */
  async #shorten(key: string): Promise<void> {
    const shorten = async (tx: Tx) => {
      const { value, ttlMs } = await tx.get(key)
      if (value !== null && this.#outlastsWindow(ttlMs)) tx.put(key, value, { ttlMs: this.#windowMs })
    }
    this.#shortening.add(key)
    await this.#citizen
      .atomically(shorten)
      // If the prefix is at its memory limit, adding a TTL is refused, so delete the counter instead.
      .catch((error) => (error.code === 'REFUSED_BY_LAW' ? this.#citizen.delete(key) : Promise.reject(error)))
      .catch((error) => this.#warn('shorten a window', error))
    this.#shortening.delete(key)
  }

  /**
   * Counts a hit. If a concurrent `decrement` had taken the counter below 0, sets it to 1 so that the hit is not lost.
   */
  async #count(key: string): Promise<Counter> {
    const ttlMs = this.#windowMs
    for (;;) {
      const counter = await this.#citizen.increment(key, { ttlMs, failFast: this.#failFast })
      if (counter.value > 0) return counter
      const { ok } = await this.#citizen.cas(key, { ifVersion: counter.version, to: '1', ttlMs })
      if (ok) return { value: 1, ttlMs }
    }
  }

  #ifPresent<const Step extends TransactStep>(key: string, step: Step) {
    return this.#citizen.transact({ if: [{ key, version: null }], then: [], else: [step] })
  }

  /** Returns a client's key. Clients control their names, so a name that is too long or invalid Unicode is hashed. */
  #keyOf(client: string): string {
    const key = this.prefix + client
    if (Buffer.byteLength(key) <= KEY_BYTES_MAX && !/\p{Surrogate}/u.test(key)) return key
    return `${this.prefix}#${createHash('sha256').update(key, 'utf16le').digest('base64url')}`
  }

  #warn(what: string, { message }: Error): void {
    if (performance.now() - this.#warnedAt < WARN_EVERY_MS) return
    this.#warnedAt = performance.now()
    warn('PAXON_RATE_LIMIT', `The rate limiter of "${this.prefix}" could not ${what}: ${message}`)
  }

  #hits(totalHits: number, leftMs = this.#windowMs): Hits {
    return { totalHits, resetTime: new Date(Date.now() + Math.min(leftMs, this.#windowMs)) }
  }
}
