import { setImmediate } from 'node:timers/promises'
import type { Entry, KeyChange, WatchEvent } from '@paxon/citizen'

/**
 * Merges the watch events that arrive while the consumer is busy. Changes merge into one event with each key's last
 * change. If a full state of the watched keys arrives, later changes are applied to that state.
 * @param isOwed whether the consumer has failed to handle the last event, which then comes again with later changes
 */
export async function* coalesced(events: AsyncIterator<WatchEvent>, isOwed: () => boolean): AsyncGenerator<WatchEvent> {
  let joined = new Joined()
  let isOver = false
  let news = Promise.withResolvers<void>()
  // Keep reading while the consumer is busy, since flow control would otherwise hold the events back.
  const reading = (async () => {
    for (let next = await events.next(); !next.done; next = await events.next()) {
      joined.add(next.value)
      news.resolve()
    }
  })().finally(() => {
    isOver = true
    news.resolve()
  })
  reading.catch(() => {})
  try {
    for (;;) {
      // Yield to the event loop, so that events that arrived together are all merged first.
      await setImmediate()
      if (isOver) return void (await reading)
      const due = joined
      if (due.isWhole) {
        joined = new Joined()
        yield due.event
        if (isOwed()) joined = due.followedBy(joined)
      } else {
        news = Promise.withResolvers()
        await news.promise
      }
    }
  } finally {
    await events.return?.()
  }
}

class Joined {
  /** Whether there is an event to emit, with no chunk of a state missing. */
  isWhole = false
  private isState = false
  private doubt: { readonly unconfirmed?: true } = {}
  private decree = 0
  private cursor = ''
  private readonly last = new Map<string, KeyChange>()

  add(event: WatchEvent): void {
    // A `seen` event only advances the cursor. Drop it if a change or a state is still waiting to be emitted; another
    // `seen` comes soon.
    if (event.kind === 'seen' && !this.isQuiet) return
    this.cursor = event.cursor
    this.isWhole = event.kind !== 'state' || !event.more
    this.decree = event.decree
    if (event.kind === 'seen') return
    if (event.kind === 'state' && event.first) {
      this.isState = true
      this.doubt = event.unconfirmed ? { unconfirmed: true } : {}
      this.last.clear()
    }
    for (const change of event.kind === 'state' ? event.entries : event.changes) {
      // Delete first, so that the map's order stays the order of the decrees.
      this.last.delete(change.key)
      this.last.set(change.key, change)
    }
  }

  private get isQuiet(): boolean {
    return !this.isState && this.last.size === 0
  }

  followedBy(later: Joined): Joined {
    if (later.isState) return later
    if (later.isWhole) this.add(later.event)
    return this
  }

  get event(): WatchEvent {
    const { decree, cursor } = this
    if (this.isQuiet) return { kind: 'seen', decree, cursor }
    const changes = [...this.last.values()]
    if (!this.isState) return { kind: 'change', decree, cursor, changes }
    const entries = inOrderOfBytes(changes.filter((change): change is Entry => change.value !== null))
    return { kind: 'state', decree, cursor, entries, first: true, more: false, ...this.doubt }
  }
}

const inOrderOfBytes = (entries: readonly Entry[]): Entry[] =>
  entries
    .map((entry) => ({ entry, bytes: Buffer.from(entry.key) }))
    .sort((a, b) => a.bytes.compare(b.bytes))
    .map(({ entry }) => entry)
