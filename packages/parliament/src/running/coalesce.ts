import { setImmediate } from 'node:timers/promises'
import type { Entry, KeyChange, WatchEvent } from '@paxon/citizen'

/** A joined state is given in pieces again, since all of it may be longer than a string can be. */
const PIECE_ENTRIES = 64

/**
 * Joins the events of a watch that have arrived by the time that the next one is asked for. Changes become one, with
 * the last of each key. If a state is among them, they become a state, which includes the changes after it.
 */
export async function* coalesced(events: AsyncIterator<WatchEvent, undefined>): AsyncGenerator<WatchEvent, undefined> {
  let joined = new Joined()
  let isOver = false
  let wake = () => {}
  // A watch sends only what its reader has room for, so it is read on while the command runs.
  const reading = (async () => {
    for (let next = await events.next(); !next.done; next = await events.next()) {
      joined.add(next.value)
      wake()
    }
  })().finally(() => {
    isOver = true
    wake()
  })
  reading.catch(() => {})
  try {
    for (;;) {
      // Events that have arrived together are all read before the next turn of the event loop.
      await setImmediate()
      if (isOver) return void (await reading)
      const due = joined
      if (due.isWhole) {
        joined = new Joined()
        yield* due.events()
      } else
        await new Promise<void>((resolve) => {
          wake = resolve
        })
    }
  } finally {
    await events.return?.()
  }
}

class Joined {
  /** There is something to tell, and no piece of a state is missing. */
  isWhole = false
  private isState = false
  private isUnconfirmed = false
  private decree = 0
  private cursor = ''
  private readonly last = new Map<string, KeyChange>()

  add(event: WatchEvent): void {
    // Another `seen` follows soon, so one behind a change is left out.
    if (event.kind === 'seen' && !this.isQuiet) return
    this.cursor = event.cursor
    this.isWhole = event.kind !== 'state' || !event.more
    this.decree = event.decree
    if (event.kind === 'seen') return
    if (event.kind === 'state' && event.first) {
      this.isState = true
      this.isUnconfirmed = event.unconfirmed === true
      this.last.clear()
    }
    for (const change of event.kind === 'state' ? event.entries : event.changes) {
      // So that changes stay in the order of their decrees.
      this.last.delete(change.key)
      this.last.set(change.key, change)
    }
  }

  private get isQuiet(): boolean {
    return !this.isState && this.last.size === 0
  }

  *events(): Iterable<WatchEvent> {
    const { decree, cursor } = this
    if (this.isQuiet) return yield { kind: 'seen', decree, cursor }
    const changes = [...this.last.values()]
    if (!this.isState) return yield { kind: 'change', decree, cursor, changes }
    const entries = inOrderOfBytes(changes.filter((change): change is Entry => change.value !== null))
    for (let at = 0; at === 0 || at < entries.length; at += PIECE_ENTRIES) {
      const end = at + PIECE_ENTRIES
      yield {
        kind: 'state',
        decree,
        cursor,
        entries: entries.slice(at, end),
        first: at === 0,
        more: end < entries.length,
        ...(this.isUnconfirmed && { unconfirmed: true }),
      }
    }
  }
}

const inOrderOfBytes = (entries: readonly Entry[]): Entry[] =>
  entries
    .map((entry) => ({ entry, bytes: Buffer.from(entry.key) }))
    .sort((a, b) => a.bytes.compare(b.bytes))
    .map(({ entry }) => entry)
