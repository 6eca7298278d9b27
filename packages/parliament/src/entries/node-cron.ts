/** The entry point `paxon/node-cron`. */

import type { Citizen } from '@paxon/citizen'
import { checkAdapter } from '../adapter-checks.ts'

/** A tick stays claimed for at least this long, so that an instance whose clock is behind does not run it again. */
const TAKEN_MS_MIN = 3_600_000

/**
 * node-cron waits 5 s for the coordinator of a background task, and then skips the tick. A later claim would keep all
 * other instances from running it too.
 */
const DEADLINE_MS = 4_000

/**
 * The `RunCoordinator` of node-cron, for tasks with a `name` and `distributed: true`. The first instance that asks for
 * a tick runs it. No other one does, even if the first dies: use `runOnce` for work that must be finished.
 */
export class PaxonCoordinator {
  readonly #citizen: Citizen
  readonly #prefix: string
  readonly #deadlineMs: number

  /**
   * @param options `prefix` is put before each tick's key, by default `cron/`. `deadlineMs` limits the attempt to claim
   * a tick, by default to 4,000. Keep it below 5,000 for background tasks.
   */
  constructor(
    citizen: Citizen,
    options: { readonly prefix?: string | undefined; readonly deadlineMs?: number | undefined } = {},
  ) {
    checkAdapter('a PaxonCoordinator', citizen, options, { prefix: true, deadlineMs: true })
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS
    this.#citizen = citizen
    this.#prefix = options.prefix ?? 'cron/'
  }

  async shouldRun(key: string, ttlMs: number): Promise<boolean> {
    const taken = { ifAbsent: true, to: '', ttlMs: Math.max(ttlMs, TAKEN_MS_MIN) } as const
    return (await this.#citizen.cas(this.#prefix + key, taken, { deadlineMs: this.#deadlineMs })).ok
  }
}
