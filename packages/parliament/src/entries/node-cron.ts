/** The entry point `paxon/node-cron`. */

import type { Citizen } from '@paxon/citizen'
import { checkAdapter } from '../adapter-checks.js'

/** A tick stays claimed for at least this long, so that an instance whose clock is behind does not run it again. */
const TAKEN_MS_MIN = 3_600_000

/**
 * The `RunCoordinator` of node-cron, for tasks with a `name` and `distributed: true`. The first instance that asks for
 * a tick runs it. No other one does, even if the first dies: use `runOnce` for work that must be finished.
 */
export class PaxonCoordinator {
  readonly #citizen: Citizen
  readonly #prefix: string

  /** @param options `prefix` is put before each tick's key. Default `cron/`. */
  constructor(citizen: Citizen, options: { readonly prefix?: string | undefined } = {}) {
    checkAdapter('a PaxonCoordinator', citizen, options)
    this.#citizen = citizen
    this.#prefix = options.prefix ?? 'cron/'
  }

  async shouldRun(key: string, ttlMs: number): Promise<boolean> {
    const taken = { ifAbsent: true, to: '', ttlMs: Math.max(ttlMs, TAKEN_MS_MIN) } as const
    return (await this.#citizen.cas(this.#prefix + key, taken)).ok
  }
}
