import { createHash } from 'node:crypto'
import type { KeyChange, WatchEvent } from '@paxon/citizen'

/** Tracks the keys that the command of `watch` has already seen. It stores hashes, since values may be large. */
export class KnownKeys {
  private readonly comparesValues: boolean
  private told = new Map<string, string>()
  /**
   * Whether a full state has arrived. A watch that resumes from a cursor starts without one, and we then know only the
   * keys that have changed.
   */
  private hasState = false
  private arriving = new Map<string, string>()

  /** With `comparesValues`, rewriting the same value does not count as a change. */
  constructor({ comparesValues = false } = {}) {
    this.comparesValues = comparesValues
  }

  /**
   * Records an event, and returns whether the command should run for it. That is the case if some key differs from what
   * the command last saw. A state that comes in chunks is judged at its last chunk.
   */
  isNews(event: Exclude<WatchEvent, { kind: 'seen' }>): boolean {
    if (event.kind === 'change') return event.changes.map((change) => this.noteChange(change)).includes(true)
    if (event.first) this.arriving = new Map()
    const { told, arriving, hasState } = this
    for (const entry of event.entries) arriving.set(entry.key, this.digestOf(entry))
    if (event.more) return false
    this.told = arriving
    this.hasState = true
    return !hasState || told.size !== arriving.size || [...arriving].some(([key, digest]) => told.get(key) !== digest)
  }

  private noteChange(change: KeyChange): boolean {
    const before = this.told.get(change.key)
    if (change.value === null) return this.told.delete(change.key) || !this.hasState || !this.comparesValues
    const digest = this.digestOf(change)
    this.told.set(change.key, digest)
    return digest !== before || !this.comparesValues
  }

  private digestOf({ value, version }: KeyChange): string {
    return createHash('sha256')
      .update(`${this.comparesValues ? '' : version} ${value}`)
      .digest('base64')
  }
}
