import {
  type Citizen,
  commonPrefix,
  type Got,
  type HistoryChange,
  type HistoryReach,
  isInOneBurst,
  ParliamentError,
  type Span,
} from '@paxon/citizen'
import { DELETED_MAX } from '@paxon/law'
import { HOUSEKEEPING } from './recent-writes.ts'

/** The approximate number of characters of history to keep. The oldest changes are dropped first. */
const LETTERS_MAX = 64 * 2 ** 20
const sizeOf = ({ key, value }: HistoryChange): number => 200 + key.length + (value?.length ?? 0)

export interface Past<Change extends HistoryChange = HistoryChange> {
  /** Sorted newest first. */
  readonly changes: readonly Change[]
  readonly reach: HistoryReach
  /** Whether older changes were dropped to save memory. */
  readonly isCut: boolean
}

export interface KeyPast extends Past {
  /**
   * The key's current value and version, read before `changes`. So if `changes` misses a later write, this version is
   * stale too, and a conditional write cannot overwrite a value that the user has not seen.
   */
  readonly now: Got
  /** The value that the oldest change replaced; see {@link valueBefore}. */
  readonly earliest: string | null | undefined
}

export async function readKeyPast(citizen: Citizen, key: string, signal: AbortSignal): Promise<KeyPast> {
  const now = await citizen.get(key, { signal })
  const history = citizen.history({ key }, { signal })
  const kept = new LatestChanges<HistoryChange>()
  for await (const change of history) kept.add(change, change)
  const past = { now, ...kept.result, reach: await history.reach() }
  const oldest = past.changes.at(-1)
  if (oldest === undefined || (past.reach.from <= 1 && !past.isCut)) return { ...past, earliest: null }
  return { ...past, earliest: await readValueBefore(citizen, oldest, signal) }
}

async function readValueBefore(citizen: Citizen, { key, decree }: HistoryChange, signal: AbortSignal) {
  try {
    let value: string | null = null
    for await (const entry of citizen.past({ key }, { before: decree, signal })) value = entry.value
    return value
  } catch (error) {
    // `BAD_REQUEST` means that the parliament has not come to `decree`.
    if (error instanceof ParliamentError && ['STATE_GONE', 'BAD_REQUEST'].includes(error.code)) return undefined
    throw error
  }
}

/** A decree's first change, without its value, and how many keys the decree wrote and deleted. */
export type FolderChange = HistoryChange & { written: number; deleted: number }

/** Reads the decrees that changed keys under `prefix`, except for expiries. */
export async function readFolderPast(
  citizen: Citizen,
  prefix: string,
  signal: AbortSignal,
): Promise<Past<FolderChange>> {
  const history = citizen.history({ prefix }, { signal })
  const kept = new LatestChanges<number, FolderChange>()
  let last: FolderChange | undefined
  for await (const change of history) {
    if (HOUSEKEEPING.includes(change.operation)) continue
    if (last?.decree !== change.decree) {
      last = { ...change, value: change.value === null ? null : '', written: 0, deleted: 0 }
      kept.add(change.decree, last)
    }
    last[change.value === null ? 'deleted' : 'written'] += 1
  }
  return { ...kept.result, reach: await history.reach() }
}

/** Returns the range of decrees that came in quick succession around `changes[place]`. */
export function burstAround({ changes }: Past, place: number): Span {
  const isClose = (at: number) => isInOneBurst(changes[at + 1], changes[at])
  let [latest, oldest] = [place, place]
  while (isClose(latest - 1)) latest--
  while (isClose(oldest)) oldest++
  return { from: changes[oldest]?.decree ?? 0, to: changes[latest]?.decree ?? 0 }
}

export interface DeletedPast extends Past {
  /** The decrees that deleted as many keys as one decree may. A later decree may have continued the same deletion. */
  readonly full: ReadonlySet<number>
}

/** Reads from the history the deletions under `prefix`, leaving out keys that were written again afterwards. */
export async function readDeleted(citizen: Citizen, prefix: string, signal: AbortSignal): Promise<DeletedPast> {
  const history = citizen.history({ prefix }, { signal })
  const kept = new LatestChanges<string>()
  const full = new Set<number>()
  let last = { decree: 0, changes: 0 }
  for await (const change of history) {
    kept.remove(change.key)
    if (change.value === null) kept.add(change.key, change)
    if (last.decree !== change.decree) last = { decree: change.decree, changes: 0 }
    if (++last.changes === DELETED_MAX) full.add(change.decree)
  }
  return { ...kept.result, full, reach: await history.reach() }
}

/** A group of deleted keys, represented by its latest change. */
export interface Deletion extends HistoryChange {
  /** Sorted newest first. Only a folder deletion has several. */
  readonly keys: readonly HistoryChange[]
  /** The common prefix of `keys`. */
  readonly folder: string
  /** Whether `keys` may be incomplete. */
  readonly isCut: boolean
}

/**
 * Groups deletions by folder. Deleting a large folder takes many decrees, and the history does not name the folder, so
 * it is guessed from the keys.
 */
export function byFolders(past: DeletedPast): Past<Deletion> {
  type Growing = HistoryChange & { keys: HistoryChange[]; folder: string; isCut: boolean }
  const deletions: Growing[] = []
  let open: Growing | undefined
  for (const change of past.changes) {
    const later = open?.keys.at(-1)
    if (open !== undefined && later !== undefined && change.operation === later.operation) {
      const folder = folderOf(commonPrefix([open.folder, change.key]))
      const goesOn = past.full.has(change.decree) && folder !== '' && isInOneBurst(change, later)
      if (change.decree === later.decree || goesOn) {
        open.keys.push(change)
        open.folder = folder
        continue
      }
    }
    const deletion = { ...change, keys: [change], folder: folderOf(change.key), isCut: false }
    deletions.push(deletion)
    if (change.operation === 'deletePrefix') open = deletion
  }
  if (open !== undefined) open.isCut = past.isCut && isInOneBurst(past.changes.at(-1), open.keys.at(-1))
  return { ...past, changes: deletions }
}

const folderOf = (key: string): string => key.slice(0, Math.max(key.lastIndexOf('/'), key.lastIndexOf(':')) + 1)

/**
 * Returns the value that `changes[place]` replaced: null if the key did not exist, undefined if the history does not
 * reach back that far.
 */
export function valueBefore({ changes, earliest }: KeyPast, place: number): string | null | undefined {
  const earlier = changes[place + 1]
  return earlier === undefined ? earliest : earlier.value
}

class LatestChanges<Id, Change extends HistoryChange = HistoryChange> {
  private readonly changes = new Map<Id, Change>()
  private letters = 0
  private isCut = false

  get result(): Omit<Past<Change>, 'reach'> {
    return { changes: [...this.changes.values()].reverse(), isCut: this.isCut }
  }

  add(id: Id, change: Change): void {
    this.changes.set(id, change)
    this.letters += sizeOf(change)
    if (this.letters <= LETTERS_MAX) return
    this.isCut = true
    // Evict in bulk, since a Map is slow to find its first entry after many deletions.
    for (const oldest of this.changes.keys()) if (this.letters > 0.75 * LETTERS_MAX) this.remove(oldest)
  }

  remove(id: Id): void {
    const change = this.changes.get(id)
    if (change !== undefined) this.letters -= sizeOf(change)
    this.changes.delete(id)
  }
}
