import type { Tx, WriteOptions } from '@paxon/citizen'
import type { Call } from './program.ts'
import type { Replay } from './replay.ts'

export type Lock = NonNullable<WriteOptions['lock']>

/** A unit that must pass in one decree or not at all: a plain write, or one run of a callback that reads and writes. */
export class Attempt {
  /** The unique value that all of this attempt's puts write. */
  readonly value: string
  readonly reads = new Map<string, string | null>()
  /** The values written, by key; null for a deletion. */
  readonly writes = new Map<string, string | null>()
  /** False until the callback has returned. */
  mayPass = false
  private hasFailedRead = false
  private readonly lock: Lock | undefined

  constructor(value: string, lock: Lock | undefined) {
    this.value = value
    this.lock = lock
  }

  async get(tx: Tx, key: string): Promise<void> {
    try {
      const { value } = await tx.get(key)
      if (!this.writes.has(key)) this.reads.set(key, value)
    } catch (error) {
      this.hasFailedRead = true
      throw error
    }
  }

  put(tx: Tx, key: string): void {
    tx.put(key, this.value)
    this.writes.set(key, this.value)
  }

  delete(tx: Tx, key: string): void {
    tx.delete(key)
    this.writes.set(key, null)
  }

  /** Returns the decrees that contain any of this attempt's puts. */
  decreesIn(replay: Replay): number[] {
    return [...new Set([...this.writes].flatMap(([key, value]) => (value === null ? [] : replay.writesOf(key, value))))]
  }

  /**
   * Returns what is wrong, or null. An attempt may pass only once, atomically, with its lock held and its reads still
   * current.
   */
  objection(replay: Replay, [decree, again] = this.decreesIn(replay)): string | null {
    if (decree === undefined) return null
    const passed = `${this.value} has passed as decree ${decree}`
    if (again !== undefined) return `${passed}, and again as decree ${again}`
    if (!this.mayPass || this.hasFailedRead) return `${passed}, although its function has failed`
    for (const [key, value] of this.writes)
      if (replay.valueAfter(decree, key) !== value) return `${passed} without its write of ${key}`
    for (const [key, value] of this.reads)
      if (replay.valueAfter(decree - 1, key) !== value) return `${passed} and lost an update: ${key} was not ${value}`
    return fenceObjection(replay, decree, this.lock)
  }

  /**
   * Whether there is one decree, numbered `from` or later, after which all keys had the values that this attempt read.
   */
  wereTrueTogether(replay: Replay, from: number): boolean {
    const reads = [...this.reads]
    const moments = reads.flatMap(([key]) => replay.changesOf({ key }).map(({ version }) => Math.max(from, version)))
    return [from, ...moments].some((decree) => reads.every(([key, value]) => replay.valueAfter(decree, key) === value))
  }
}

export function fenceObjection(replay: Replay, decree: number, lock: Lock | undefined): string | null {
  const tokens = lock === undefined ? {} : 'tokens' in lock ? lock.tokens : { [lock.name]: lock.token }
  for (const [name, token] of Object.entries(tokens))
    if (!replay.wasHeldAfter(decree - 1, name, token))
      return `the fenced write has passed as decree ${decree}, when token ${token} did not hold ${name} any more`
  return null
}

/** A write of unknown outcome must not pass after a later write or linearizable read of its client has succeeded. */
export const objectionToLatePassing = ({ settledBy }: Call, decree: number): string | null =>
  settledBy !== null && Object(settledBy.result).decree < decree
    ? `it has passed as decree ${decree}, after the later call ${settledBy}`
    : null

/**
 * Checks that only the last attempt of a call can have passed. It must have passed if the call resolved, and must not
 * have if the call reported no effect (outcome `none`).
 */
export function objectionToAttempts(replay: Replay, call: Call, attempts: readonly Attempt[]): string | null {
  for (const attempt of attempts) {
    const [decree] = attempt.decreesIn(replay)
    const isLast = attempt === attempts.at(-1)
    const why = attempt.objection(replay)
    if (why !== null) return why
    if (decree !== undefined && !isLast) return `it went on after ${attempt.value} had passed as decree ${decree}`
    if (decree !== undefined && call.outcome === 'none') return `it has passed as decree ${decree}`
    const late = decree === undefined ? null : objectionToLatePassing(call, decree)
    if (late !== null) return late
    if (!isLast || call.outcome !== 'done' || ![...attempt.writes.values()].includes(attempt.value)) continue
    if (decree === undefined) return 'no decree has its writes'
    if ((Object(call.result).decree ?? decree) !== decree) return `in the ledgers it is decree ${decree}`
  }
  return null
}
