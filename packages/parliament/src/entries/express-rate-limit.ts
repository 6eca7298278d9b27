/** The entry point `paxon/express-rate-limit`. */

import { createHash } from 'node:crypto'
import type { Citizen, TransactStep } from '@paxon/citizen'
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

const WARN_EVERY_MS = 60_000

/**
 * A `Store` for express-rate-limit that shares its counters between all servers. Each request costs one durable write.
 * Outside clients control how many keys are created, so limit the prefix's memory with `limitPrefix`.
 */
export class PaxonStore {
  readonly prefix: string
  readonly #citizen: Citizen
  readonly #failFast: boolean
  #windowMs = 60_000
  #warnedAt = Number.NEGATIVE_INFINITY

  /**
   * @param options `prefix` is put before each client's key. Default `rate/`. Limiters with the same prefix and window
   * share their counts. With `failFast: false`, each request waits for its deadline even while the parliament is known
   * to be unreachable.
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
    const { value, ttlMs } = await this.#count(this.#keyOf(client))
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
      this.#warn(error as Error)
    }
  }

  async resetKey(client: string): Promise<void> {
    await this.#citizen.delete(this.#keyOf(client))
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

  /**
   * Returns a client's key. It ends with the window, since a short window would otherwise reset the count of a long
   * one. Clients control their names, so a name that is too long or invalid Unicode is hashed.
   */
  #keyOf(client: string): string {
    const key = `${this.prefix}${client}@${this.#windowMs}`
    if (Buffer.byteLength(key) <= KEY_BYTES_MAX && !/\p{Surrogate}/u.test(key)) return key
    return `${this.prefix}#${createHash('sha256').update(key, 'utf16le').digest('base64url')}`
  }

  #warn({ message }: Error): void {
    if (performance.now() - this.#warnedAt < WARN_EVERY_MS) return
    this.#warnedAt = performance.now()
    warn('PAXON_RATE_LIMIT', `The rate limiter of "${this.prefix}" could not take a hit back: ${message}`)
  }

  #hits(totalHits: number, leftMs = this.#windowMs): Hits {
    return { totalHits, resetTime: new Date(Date.now() + Math.min(leftMs, this.#windowMs)) }
  }
}
