import { SNAPSHOTS_LEVEL } from '@paxon/law'
import { applyRecord, type Birth, type DurableState, heldToOf } from '@paxon/synod'
import { type Disk, readOrNull } from '../disk/disk.ts'
import type { DecreeIndex } from '../file/decree-index.ts'
import type { Owner } from '../file/next-page.ts'
import { BLOCK_BYTES } from '../file/page.ts'
import { isIntact, readSnapshotHeader, snapshotFileName, snapshotFileOf } from '../snapshots/snapshot-file.ts'
import { type SnapshotInfo, SnapshotList } from '../snapshots/snapshot-store.ts'

/** Chooses the snapshot from which the law starts, and advances a ledger that is behind that snapshot. */

/** The complete snapshots of a ledger, and what to do with the other files in their folder. */
export interface SnapshotFolder {
  /** The snapshots with a valid header, sorted by decree number. */
  readonly complete: readonly SnapshotInfo[]
  /** File names of snapshots that belong to an earlier, discarded ledger. They are moved aside with its pages. */
  readonly ofOthers: readonly string[]
  /** Snapshots partially received from other priests. */
  readonly received: readonly { readonly number: number; readonly name: string }[]
  /** Files to delete, such as damaged or unfinished snapshots. */
  readonly useless: readonly string[]
  /** Snapshots that the disk could not read. They may be intact, so they stay until they are outdated. */
  readonly unreadable: readonly { readonly number: number; readonly name: string }[]
  /** The files that were completely written, but whose header is damaged or unreadable. */
  readonly withBadHeader: readonly string[]
  readonly findings: readonly string[]
}

export interface SnapshotChoice {
  readonly snapshots: SnapshotFolder
  /** The snapshot from which the law starts; null where there is none. */
  readonly chosen: SnapshotInfo | null
}

/** Classifies the files in a snapshot folder by their names and headers. */
export function readSnapshotFolder(disk: Disk, folder: string, birth: Birth | null): SnapshotFolder {
  const list = new SnapshotList()
  const ofOthers: string[] = []
  const received: { number: number; name: string }[] = []
  const useless: string[] = []
  const unreadable: { number: number; name: string }[] = []
  const withBadHeader: string[] = []
  for (const name of disk.list(folder) ?? []) {
    const file = snapshotFileOf(name)
    if (file?.kind === 'receiving') received.push({ number: file.number, name })
    if (file === null || file.kind === 'receiving') continue
    const block = readOrNull(disk, `${folder}/${name}`, 0, BLOCK_BYTES)
    const header = block && readSnapshotHeader(block)
    const isDamaged = header?.number !== file.number
    if (file.kind !== 'writing' && block === null) unreadable.push({ number: file.number, name })
    else if (file.kind === 'writing' || isDamaged) useless.push(name)
    if (file.kind !== 'writing' && isDamaged) withBadHeader.push(name)
    if (file.kind === 'writing' || isDamaged) continue
    const { number, digest, bytes } = header
    if (header.birth !== birth) ofOthers.push(name)
    // A snapshot's file is renamed once a majority has agreed on it, and a crash can leave both names. Prefer the
    // agreed one.
    else if (list.find(number)?.agreed !== true) list.put({ number, digest, bytes, agreed: file.kind === 'agreed' })
  }
  const findings = withBadHeader.map((name) => `${name}: its header is damaged`)
  return { complete: list.all, ofOthers, received, useless, unreadable, withBadHeader, findings }
}

export const snapshotName = ({ number, agreed }: SnapshotInfo): string =>
  snapshotFileName({ kind: agreed ? 'agreed' : 'saved', number })

/**
 * Finds the newest agreed snapshot that is intact and leaves no gap before the ledger's first decree. Yields between
 * chunks.
 *
 * @param keptFrom the first decree of the ledger
 */
export function* chooseSnapshot(
  disk: Disk,
  folder: string,
  found: SnapshotFolder,
  keptFrom: number,
): Generator<void, SnapshotChoice> {
  const damaged: SnapshotInfo[] = []
  const [useless, unreadable] = [[...found.useless], [...found.unreadable]]
  let chosen: SnapshotInfo | null = null
  for (const info of [...found.complete].reverse()) {
    if (!info.agreed || info.number + 1 < keptFrom) continue
    const name = snapshotName(info)
    const isWhole = yield* isIntact(disk, `${folder}/${name}`, info)
    if (isWhole) {
      chosen = info
      break
    }
    damaged.push(info)
    if (isWhole === null) unreadable.push({ number: info.number, name })
    else useless.push(name)
  }
  const snapshots = {
    ...found,
    complete: found.complete.filter((info) => !damaged.includes(info)),
    useless,
    unreadable,
    findings: [...found.findings, ...damaged.map((info) => `${snapshotName(info)} is damaged`)],
  }
  return { snapshots, chosen }
}

/**
 * Advances `state` and `index` to a snapshot that covers decrees missing from the ledger. The covered decrees have
 * passed, so votes for them are dropped. The ledger is truncated up to the last missing decree.
 * @param freshPage the number of the page that this open will write
 * @returns `owner` with the new truncation point
 */
export function goOnFrom(
  { number }: SnapshotInfo,
  state: DurableState,
  index: DecreeIndex,
  owner: Owner,
  freshPage: number,
): Owner {
  const missingTo = state.writtenTo < number ? number : (state.holes.findLast((hole) => hole.from <= number)?.to ?? 0)
  const from = Math.min(missingTo, number) + 1
  state.holes = state.holes.flatMap((hole) =>
    hole.to > number ? [{ from: Math.max(hole.from, number + 1), to: hole.to }] : [],
  )
  state.writtenTo = Math.max(state.writtenTo, number)
  state.entries.delete(1, number)
  applyRecord(state, { type: 'PassedTo', number })
  index.cutBefore(from)
  const kept = { page: index.firstPageOf(from) ?? freshPage, from }
  return { ...owner, kept, format: Math.max(owner.format, SNAPSHOTS_LEVEL) }
}

/**
 * Marks two kinds of file for deletion:
 * - Snapshots that end before the ledger's first decree with a gap, since the law cannot start from them.
 * - Partial downloads that are not newer than the chosen snapshot.
 */
export function withoutOutdated({ snapshots: folder, chosen }: SnapshotChoice, keptFrom: number): SnapshotFolder {
  const isOutdated = ({ number }: { readonly number: number }): boolean => number + 1 < keptFrom
  return {
    ...folder,
    complete: folder.complete.filter((info) => !isOutdated(info)),
    useless: [
      ...folder.useless,
      ...folder.complete.filter(isOutdated).map(snapshotName),
      ...folder.unreadable.filter(isOutdated).map(({ name }) => name),
      ...folder.received.filter(({ number }) => number <= (chosen?.number ?? 0)).map(({ name }) => name),
    ],
  }
}

/** Whether the ledger lacks decrees that a snapshot includes. */
export const isBehind = (state: DurableState, { number }: SnapshotInfo): boolean => heldToOf(state) < number
