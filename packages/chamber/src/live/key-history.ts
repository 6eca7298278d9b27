import type { Citizen, Got, HistoryChange, HistoryReach } from '@paxon/citizen'

/** The page keeps about so many characters of a history, and drops the oldest changes beyond that. */
const LETTERS_MAX = 64 * 2 ** 20
const sizeOf = ({ key, value }: HistoryChange): number => 200 + key.length + (value?.length ?? 0)

export interface Past {
  /** The latest first. */
  readonly changes: readonly HistoryChange[]
  readonly reach: HistoryReach
  /** The history has older changes than the page keeps. */
  readonly isCut: boolean
}

/** The changes of a key. It is read before them, so a write that they do not show makes `now` out of date. */
export async function readKeyPast(citizen: Citizen, key: string, signal: AbortSignal): Promise<Past & { now: Got }> {
  const now = await citizen.get(key, { signal })
  const history = citizen.history({ key }, { signal })
  const kept = new LatestChanges<HistoryChange>()
  for await (const change of history) kept.add(change, change)
  return { now, ...kept.result, reach: await history.reach() }
}

/** The deletions of the keys with a prefix that have not been written since. */
export async function readDeleted(citizen: Citizen, prefix: string, signal: AbortSignal): Promise<Past> {
  const history = citizen.history({ prefix }, { signal })
  const kept = new LatestChanges<string>()
  for await (const change of history) {
    kept.remove(change.key)
    if (change.value === null) kept.add(change.key, change)
  }
  return { ...kept.result, reach: await history.reach() }
}

/** What the change at this place has replaced: null if the key did not exist, and undefined if that is out of reach. */
export function valueBefore({ changes, reach, isCut }: Past, place: number): string | null | undefined {
  const earlier = changes[place + 1]
  if (earlier !== undefined) return earlier.value
  return reach.from <= 1 && !isCut ? null : undefined
}

class LatestChanges<Id> {
  private readonly changes = new Map<Id, HistoryChange>()
  private letters = 0
  private isCut = false

  get result(): Omit<Past, 'reach'> {
    return { changes: [...this.changes.values()].reverse(), isCut: this.isCut }
  }

  add(id: Id, change: HistoryChange): void {
    this.changes.set(id, change)
    this.letters += sizeOf(change)
    if (this.letters <= LETTERS_MAX) return
    this.isCut = true
    // A map is slow to find its first entry after many deletions, so many are dropped at once.
    for (const oldest of this.changes.keys()) if (this.letters > 0.75 * LETTERS_MAX) this.remove(oldest)
  }

  remove(id: Id): void {
    const change = this.changes.get(id)
    if (change !== undefined) this.letters -= sizeOf(change)
    this.changes.delete(id)
  }
}
