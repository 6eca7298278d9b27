import { createHash } from 'node:crypto'
import type { WatchEvent } from '@paxon/citizen'

/** What the command of `watch` has been told of the keys. It keeps a digest for each, since values may be large. */
export class KnownKeys {
  /** Null before the first state. */
  private told: Map<string, string> | null = null
  private arriving = new Map<string, string>()

  /** Whether this is a change, or the end of a state that differs from what was told. */
  isNews(event: Exclude<WatchEvent, { kind: 'seen' }>): boolean {
    if (event.kind === 'state' && event.first) this.arriving = new Map()
    const { told, arriving } = this
    const [keys, entries] = event.kind === 'state' ? [arriving, event.entries] : [told, event.changes]
    for (const { key, value: text, version } of entries)
      if (text === null) keys?.delete(key)
      else keys?.set(key, createHash('sha256').update(`${version} ${text}`).digest('base64'))
    if (event.kind === 'change') return true
    if (event.more) return false
    this.told = arriving
    return told?.size !== arriving.size || [...arriving].some(([key, digest]) => told.get(key) !== digest)
  }
}
