import { applyRecord, heldToOf } from '@paxon/synod'
import { messageOf, ParliamentError } from '@paxon/wire'
import { type Disk, isFileError } from '../disk/disk.ts'
import type { Opened } from '../ledger.ts'
import type { SnapshotStore } from '../snapshots/snapshot-store.ts'
import { foldersIn, type Opening, readOpening } from './opening-cases.ts'

interface OpenLedger {
  readonly heldTo: number
  readonly opened: Pick<Opened, 'me'>
  readonly snapshots: Pick<SnapshotStore, 'all'>
}

/**
 * Reads an open ledger's files as its next start would, and writes nothing. Yields between pages. The priest may go on
 * writing, so a file that it removes meanwhile can cause a finding that a second reading does not repeat.
 *
 * @param folder the priest's own folder, DIR/NAME
 * @returns why a start would lose the vote or need another priest's data; null if it would have the whole state
 */
export function* readBack(disk: Disk, folder: string, ledger: OpenLedger): Generator<void, string | null> {
  const { heldTo, opened, snapshots } = ledger
  const agreedAt = snapshots.all.findLast(({ agreed }) => agreed)?.number ?? 0
  let opening: Opening
  try {
    opening = yield* readOpening(disk, foldersIn(folder), { name: opened.me.name, drawBirth: () => opened.me.birth })
  } catch (error) {
    if (isFileError(error) || error instanceof ParliamentError) return messageOf(error)
    throw error
  }
  const { state, batch, chosen, owner, findings } = opening
  for (const { record } of batch.records) applyRecord(state, record)
  const startsFrom = chosen?.number ?? 0
  const keepsVote = opening.case !== 'in doubt' && opening.case !== 'new'
  const hasSnapshot = startsFrom >= Math.max(agreedAt, (owner.kept?.from ?? 1) - 1)
  // A block of the last page is mended from a copy that later writes replace.
  const isMended = opening.pagesToRewrite.some(({ page }) => page + 1 === opening.page)
  if (keepsVote && !isMended && hasSnapshot && heldToOf(state) >= heldTo) return null
  return findings.join('; ') || 'some of its files are gone'
}
