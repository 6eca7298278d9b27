/** What programs import as `paxon/express-rate-limit`. */

import type { Citizen } from '@paxon/citizen'
import { checkAdapter } from '../adapter-checks.js'

interface Hits {
  totalHits: number
  resetTime: Date
}

/**
 * A `Store` of express-rate-limit that counts for all servers together. Each request costs a synced write. Strangers
 * choose how many keys there are, so give the prefix a limit with `limitPrefix`.
 */
export class PaxonStore {
  readonly prefix: string
  readonly #citizen: Citizen
  #windowMs = 60_000

  /** @param options `prefix` begins the key of each client, and each limiter needs its own. Default `rate/`. */
  constructor(citizen: Citizen, options: { readonly prefix?: string | undefined } = {}) {
    checkAdapter('a PaxonStore', citizen, options)
    this.#citizen = citizen
    this.prefix = options.prefix ?? 'rate/'
  }

  init({ windowMs }: { readonly windowMs: number }): void {
    this.#windowMs = windowMs
  }

  async get(key: string): Promise<Hits | undefined> {
    const { value, ttlMs } = await this.#citizen.get(this.prefix + key)
    return value === null ? undefined : this.#hits(Number(value), ttlMs)
  }

  async increment(key: string): Promise<Hits> {
    const { value, ttlMs } = await this.#citizen.increment(this.prefix + key, { ttlMs: this.#windowMs })
    return this.#hits(value, ttlMs)
  }

  /** The window may have ended meanwhile, so this neither creates the key nor goes below 0. */
  async decrement(key: string): Promise<void> {
    await this.#citizen.update(this.prefix + key, (old) => old && String(Math.max(0, Number(old) - 1)))
  }

  async resetKey(key: string): Promise<void> {
    await this.#citizen.delete(this.prefix + key)
  }

  #hits(totalHits: number, leftMs = this.#windowMs): Hits {
    return { totalHits, resetTime: new Date(Date.now() + Math.min(leftMs, this.#windowMs)) }
  }
}
