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
import { HOUSEKEEPING } from './recent-writes.js'

/** The page keeps about so many characters of a history, and drops the oldest changes beyond that. */
const LETTERS_MAX = 64 * 2 ** 20
const sizeOf = ({ key, value }: HistoryChange): number => 200 + key.length + (value?.length ?? 0)

export interface Past<Change extends HistoryChange = HistoryChange> {
  /** The latest first. */
  readonly changes: readonly Change[]
  readonly reach: HistoryReach
  /** The history has older changes than the page keeps. */
  readonly isCut: boolean
}

export interface KeyPast extends Past {
  /** It is read before the changes, so a write that they do not show makes it out of date. */
  readonly now: Got
  /** What the oldest of the changes has replaced, as for {@link valueBefore}. */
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
    // Priests before 0.8 refuse the question.
    if (error instanceof ParliamentError && ['STATE_GONE', 'BAD_REQUEST'].includes(error.code)) return undefined
    throw error
  }
}

/** The first change of a decree without its value, and how many keys that has written and deleted. */
export type FolderChange = HistoryChange & { written: number; deleted: number }

/** The decrees by which somebody has changed keys with a prefix. */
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

/** The decrees that have come in quick succession with the change at this place. */
export function burstAround({ changes }: Past, place: number): Span {
  const isClose = (at: number) => isInOneBurst(changes[at + 1], changes[at])
  let [latest, oldest] = [place, place]
  while (isClose(latest - 1)) latest--
  while (isClose(oldest)) oldest++
  return { from: changes[oldest]?.decree ?? 0, to: changes[latest]?.decree ?? 0 }
}

export interface DeletedPast extends Past {
  /** The decrees that have deleted as many keys as one can, so that a later one may have deleted the rest. */
  readonly full: ReadonlySet<number>
}

/** The deletions of the keys with a prefix that have not been written since. */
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

/** The latest deletion of some keys, which stands for all of them. */
export interface Deletion extends HistoryChange {
  /** The latest first. There are several only where a folder was deleted. */
  readonly keys: readonly HistoryChange[]
  /** They all begin with this. */
  readonly folder: string
  /** It may have more keys than the page has kept. */
  readonly isCut: boolean
}

/** A large folder is deleted in many decrees, and the history does not name it. So it is guessed from the keys. */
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

/** What the change at this place has replaced: null if the key did not exist, and undefined if that is out of reach. */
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
    // A map is slow to find its first entry after many deletions, so many are dropped at once.
    for (const oldest of this.changes.keys()) if (this.letters > 0.75 * LETTERS_MAX) this.remove(oldest)
  }

  remove(id: Id): void {
    const change = this.changes.get(id)
    if (change !== undefined) this.letters -= sizeOf(change)
    this.changes.delete(id)
  }
}
