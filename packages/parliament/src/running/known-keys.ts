import { createHash } from 'node:crypto'
import type { KeyChange, WatchEvent } from '@paxon/citizen'

/** What the command of `watch` has been told of the keys. It keeps a digest for each, since values may be large. */
export class KnownKeys {
  private readonly comparesValues: boolean
  private told = new Map<string, string>()
  /** Before the first state, as after a cursor, only the keys that have changed are known. */
  private hasState = false
  private arriving = new Map<string, string>()

  /** With `comparesValues`, a new version of the same value is no news. */
  constructor({ comparesValues = false } = {}) {
    this.comparesValues = comparesValues
  }

  /** Whether this is a change, or the end of a state, that differs from what was told. */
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

  /** @returns whether it is news */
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
