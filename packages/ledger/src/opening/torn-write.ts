import { type Disk, errorCode, readSkippingBadSectors, writeAll } from '../disk/disk.ts'
import {
  type Batch,
  batchHeadAt,
  type ChainLink,
  HEAD_BYTES,
  SECTOR_BYTES,
  sameLink,
  zeroSectors,
} from '../file/batch.ts'
import { writeFrame } from '../file/checksummed-frame.ts'
import { BLOCK_BYTES, type Header, layoutOf, readSeal, type Seal, sealOffset } from '../file/page.ts'

/**
 * Distinguishes a torn write from damage in the last page of a ledger.
 *
 * A torn write is a batch whose fsync never completed, because the machine crashed or the fsync failed. It was never
 * acknowledged, so it is safe to discard. Damage is a synced batch that has become unreadable: the priest may have
 * forgotten a vote, so the ledger is "in doubt" and must not vote again.
 */

/** A batch that was read and is not yet part of the state. */
export interface PendingBatch {
  readonly batch: Batch
  readonly page: number
  readonly offset: number
  readonly before: ChainLink
}

/** How far a page could be read: `link` is its last intact batch, which ends at `offset`. */
export interface BatchesRead {
  /** The last intact batch; null if even the page's first batch is damaged. */
  readonly pending: PendingBatch | null
  readonly link: ChainLink
  readonly offset: number
}

export type Verdict =
  /**
   * The ledger can be trusted. `last` is its last batch with a seal (commit record). That batch may or may not have
   * been synced.
   */
  | { readonly doubt: null; readonly last: PendingBatch }
  /** The ledger cannot be trusted: committed data is damaged or missing, and no later checkpoint covers it. */
  | { readonly doubt: string; readonly last: null }

export interface Seals {
  readonly older: Seal
  readonly newest: Seal
}

/**
 * Returns a page's two seals (commit records), or null if one is unreadable or they are not for consecutive batches.
 * Every page is created with both.
 */
export function sealsOf(page: Buffer): Seals | null {
  const even = readSeal(page, sealOffset(0))
  const odd = readSeal(page, sealOffset(1))
  if (even === null || odd === null || even.batch % 2 !== 0 || odd.batch % 2 !== 1) return null
  const [older, newest] = even.batch < odd.batch ? [even, odd] : [odd, even]
  return newest.batch === older.batch + 1 ? { older, newest } : null
}

/**
 * Returns the highest batch number that may have a seal (commit record) in this page. A page has two seals, for
 * consecutive batches. If only one is intact, the other may have been for the next batch.
 */
export function sealedTo(page: Buffer): number {
  const [even, odd] = [readSeal(page, sealOffset(0)), readSeal(page, sealOffset(1))]
  if (even !== null && odd !== null) return Math.max(even.batch, odd.batch)
  const left = even ?? odd
  return left === null ? Number.POSITIVE_INFINITY : left.batch + 1
}

/**
 * Decides whether the ledger's last page can be trusted. Every batch with a seal (commit record) must be intact, except
 * a final one that was never synced.
 * @param read what could be read of the page, up to its newest seal
 * @param where the location to name in the `doubt` message
 * @param isFailedSyncNoted whether the fsync of the batch with this seal is known to have failed
 */
export function judgeLastPage(
  page: Buffer,
  read: BatchesRead,
  seals: Seals,
  bootId: string | null,
  where: string,
  isFailedSyncNoted: (seal: Seal) => boolean,
): Verdict {
  const { pending, link, offset } = read
  if (pending === null) return inDoubt(where, 'its first batch is damaged')
  const { older, newest } = seals
  if (link.batch === newest.batch) {
    const isUnbroken = sameLink(link, newest) && sameLink(pending.before, older)
    if (isUnbroken && newest.end === offset && newest.from === pending.offset) return { doubt: null, last: pending }
    return inDoubt(where, 'the chain of batches is broken')
  }
  if (sameLink(link, older) && offset === newest.from && wasTorn(page, newest, bootId, isFailedSyncNoted))
    return { doubt: null, last: pending }
  return inDoubt(where, `batch ${link.batch + 1}, which is sealed, is damaged`)
}

/**
 * Like {@link judgeLastPage}, for a page that lacks an intact pair of seals. That is damage, unless a power loss has
 * spoilt the block of the seal that was being written. The other seal then names the last batch that must be intact. If
 * the batch after it is intact too, it counts, since its seal may have been synced and spoilt later.
 *
 * @param unreadTo where the last part of the page ends that the disk could not read
 */
export function judgeWithoutSeal(
  { format }: Header,
  page: Buffer,
  { pending, link, offset }: BatchesRead,
  unreadTo: number,
  bootId: string | null,
  where: string,
): Verdict {
  const left = readSeal(page, sealOffset(0)) ?? readSeal(page, sealOffset(1))
  const wasSpoilt =
    layoutOf(format).copiesTail &&
    left !== null &&
    isOfOtherBoot(left, bootId) &&
    isSpoilt(page, sealOffset(left.batch + 1))
  if (!wasSpoilt || pending === null) return inDoubt(where, 'a seal is damaged')
  // What the disk could not read may be an intact, synced batch.
  const endsTorn = sameLink(left, link) && unreadTo <= offset && mayBeTorn(page, offset)
  if (endsTorn || sameLink(left, pending.before)) return { doubt: null, last: pending }
  return inDoubt(where, 'a seal and a batch are damaged')
}

const SEAL_FIELDS = ['"batch"', '"chain"', '"zeros"', '"boot"']
const HEAD_FIELDS = ['"batch"', '"bytes"']

/** Whether nothing is left of the seal at `offset`. A few flipped bits are damage, and no sign of a power loss. */
function isSpoilt(page: Buffer, offset: number): boolean {
  const sector = page.subarray(offset, offset + SECTOR_BYTES)
  return !SEAL_FIELDS.some((field) => sector.includes(field))
}

/**
 * Whether a power loss explains that there is no intact batch at `from`. It leaves unwritten sectors, or noise in whole
 * blocks. A batch that has neither was written completely, and may have been synced.
 */
function mayBeTorn(page: Buffer, from: number): boolean {
  const head = batchHeadAt(page, from)
  if (head === null) return !HEAD_FIELDS.some((field) => page.subarray(from, from + HEAD_BYTES).includes(field))
  if (zeroSectors(page.subarray(from, head.end)) > 0) return true
  // The block with the head is no noise, nor is one that ends with zeros.
  for (let at = from - (from % BLOCK_BYTES) + BLOCK_BYTES; at < head.end; at += BLOCK_BYTES)
    if (zeroSectors(page.subarray(at, at + BLOCK_BYTES)) === 0) return true
  return false
}

const isOfOtherBoot = ({ boot }: Seal, bootId: string | null): boolean =>
  boot !== null && bootId !== null && boot !== bootId

const inDoubt = (where: string, what: string): Verdict => ({ doubt: `${where}: ${what}`, last: null })

/**
 * Whether a batch looks torn, which means that its fsync never completed and nothing in it was acknowledged. The sign
 * is that its seal is on disk, while some of its sectors are still zeros. A disk fault that zeroes synced sectors just
 * before a reboot looks the same.
 *
 * Unsynced sectors can only vanish through a reboot or a failed fsync. So we require another boot id, or a record of
 * that failure. Without either, the zeros are damage.
 */
function wasTorn(page: Buffer, seal: Seal, bootId: string | null, isFailedSyncNoted: (seal: Seal) => boolean): boolean {
  if (seal.end > page.length || zeroSectors(page.subarray(seal.from, seal.end)) <= seal.zeros) return false
  return isOfOtherBoot(seal, bootId) || isFailedSyncNoted(seal)
}

/**
 * The path of a marker file that names the batch whose fsync failed. After such a failure the OS marks the sectors
 * clean and may evict them. Without the marker, the next open in the same boot would mistake the missing sectors for
 * damage. Every open removes the marker before the priest answers anything.
 */
const failedSyncPath = (folder: string): string => `${folder}/unsynced`

type PageIdentity = Pick<Header, 'page' | 'start'>

/**
 * Encodes the failed-fsync marker. It includes `start` (the open count) because a replacement page reuses the page
 * number.
 */
function encodeNote({ page, start }: PageIdentity, { batch, chain, boot }: Seal): Buffer {
  const sector = Buffer.alloc(SECTOR_BYTES)
  writeFrame(sector, 0, JSON.stringify({ page, start, batch, chain, boot }))
  return sector
}

/**
 * Writes the marker for a failed fsync, best effort. It is not synced, since it is valid only until the next reboot. If
 * the write fails, the next open may distrust the ledger.
 */
export function noteFailedSync(disk: Disk, folder: string, page: PageIdentity, seal: Seal): void {
  try {
    const file = disk.create(failedSyncPath(folder))
    try {
      writeAll(file, encodeNote(page, seal), 0)
    } finally {
      file.close()
    }
  } catch {}
}

/** Whether the failed-fsync marker names exactly this batch, and was written since the last boot. */
export function isFailedSyncNoted(disk: Disk, folder: string, page: PageIdentity, seal: Seal): boolean {
  if (seal.boot === null || seal.boot !== disk.bootId) return false
  try {
    return readSkippingBadSectors(disk, failedSyncPath(folder), 0, SECTOR_BYTES).equals(encodeNote(page, seal))
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return false
    throw error
  }
}

/**
 * Removes the failed-fsync marker. @throws the disk's error if the marker remains; the priest must then not answer
 * anything
 */
export function removeFailedSyncNote(disk: Disk, folder: string): void {
  try {
    disk.remove(failedSyncPath(folder))
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error
  }
}
