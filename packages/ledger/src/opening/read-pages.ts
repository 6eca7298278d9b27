import { crc32 } from 'node:zlib'
import { LATEST_LEVEL } from '@paxon/law'
import { type DurableState, emptyDurableState } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { asErrno, type Disk, isFileError, readOrNull, readSkippingBadSectors, readWithGaps } from '../disk/disk.ts'
import { type Batch, batchAt, isAllZeros, nextLink, sameLink } from '../file/batch.ts'
import { readCheckpoint } from '../file/checkpoint.ts'
import { nullIfMalformed } from '../file/checksummed-frame.ts'
import { applyBatch, DecreeIndex } from '../file/decree-index.ts'
import type { WholePage } from '../file/next-page.ts'
import {
  BLOCK_BYTES,
  FOLLOWED_MARK,
  type Header,
  isFollowedMark,
  type Kept,
  layoutOf,
  mendTail,
  pageName,
  pageNumber,
  readHeader,
  type Seal,
} from '../file/page.ts'
import { isInArchive } from './archives.ts'
import {
  type BatchesRead,
  isFailedSyncNoted,
  judgeLastPage,
  judgeWithoutSeal,
  type PendingBatch,
  sealedTo,
  sealsOf,
  type Verdict,
} from './torn-write.ts'

/**
 * Reads a ledger's pages: first the header and checkpoint of each ({@link readPageHeaders}), then all batches
 * ({@link scanPages}). torn-write.ts classifies damage in the last page, and opening-cases.ts the ledger as a whole.
 */

/** The result of replaying a ledger's pages. */
export type ScanResult = Verdict & {
  /** The recovered state, with every trusted batch applied except `last`. */
  readonly state: DurableState
  readonly index: DecreeIndex
  /** Descriptions of damage that lost no promise or vote, because a later page's checkpoint repeats them. */
  readonly damaged: readonly string[]
  /**
   * Descriptions of what interrupted writes have left: bytes after the last committed batch, a batch whose fsync never
   * completed, or a spoilt block. Nothing that was acknowledged is lost.
   */
  readonly torn: readonly string[]
  /**
   * Pages whose files cannot be relied on, with the bytes that `index` refers to. They must be rewritten before use:
   * - A block was spoilt, and has been mended from its copy.
   * - The next page is lost, and may have had the only durable copy of their last batch. After a failed fsync, the
   *   batch or the file's name may exist only in the OS cache.
   */
  readonly pagesToRewrite: readonly WholePage[]
  /** The first decree number from which no vote was lost to truncation. */
  readonly votesFrom: number
}

/** Called once for each valid batch, in write order, with its location. */
export type OnBatch = (batch: Batch, page: number, offset: number) => void

/**
 * Replays the batches of one ledger's pages in order. Yields before each page, so that the caller can let other work
 * run.
 *
 * Each page header names the last batch before that page. We read a page only up to the batch that the next intact
 * header names; later ones were discarded, or are repeated in the next page.
 */
export function* scanPages(
  disk: Disk,
  folder: string,
  pages: readonly PageSummary[],
  onBatch: OnBatch = () => {},
): Generator<void, ScanResult> {
  const scan = new PageScanner(disk.bootId, onBatch, keptOf(pages))
  for (const place of pages.keys()) {
    yield
    scanPlace(scan, disk, folder, pages, place)
  }
  return scan.finish()
}

/**
 * Replays only `pages[place]`. The resulting state is still complete, because the page begins with a checkpoint of all
 * earlier pages. But the index covers only this page, and `state.holes` is taken from the checkpoint.
 */
export function scanPage(disk: Disk, folder: string, pages: readonly PageSummary[], place: number): ScanResult {
  const scan = new PageScanner(disk.bootId, () => {}, keptOf(pages), place === 0)
  scanPlace(scan, disk, folder, pages, place)
  return scan.result()
}

/** Returns the truncation point in the last intact header. */
const keptOf = (pages: readonly PageSummary[]): Kept | null =>
  pages.findLast(({ header }) => header !== null)?.header?.kept ?? null

const DAMAGED = 'its header or what it restates is damaged'

function scanPlace(scan: PageScanner, disk: Disk, folder: string, pages: readonly PageSummary[], place: number): void {
  const summary = pages[place]
  if (summary === undefined) return
  const { page, size, header, refusal } = summary
  const isLast = place === pages.length - 1
  const following = pages[place + 1]
  const isFollowed = following?.page === page + 1 && following.header !== null
  // If the next page is lost, we may rewrite this page from the bytes read here. In that case read it whole or not at
  // all: rewriting it with bad sectors skipped would make a transient read error permanent.
  const read = (path: string) =>
    isLast || isFollowed ? readWithGaps(disk, path, 0, size) : { bytes: readOrNull(disk, path, 0, size), unreadTo: 0 }
  const { bytes, unreadTo } = header === null ? { bytes: null, unreadTo: 0 } : read(`${folder}/${pageName(page)}`)
  if (header === null || bytes === null || !hasIntactCheckpoint(header, bytes)) {
    scan.unreadable(page, isLast, refusal === null ? DAMAGED : `it cannot be read (${refusal})`)
  } else if (isLast) {
    scan.lastPage(header, bytes, unreadTo, (seal) => isFailedSyncNoted(disk, folder, header, seal))
  } else {
    const next = pages.slice(place + 1).find((other) => other.header !== null)
    scan.page(header, bytes, unreadTo, next?.header ?? null, isFollowed)
  }
}

/**
 * Verifies the checkpoint again, although `readPageHeaders` already did: a failing disk may not read it a second time.
 */
export const hasIntactCheckpoint = (header: Header, page: Buffer): boolean =>
  isIntactCheckpoint(header, page.subarray(layoutOf(header.format).bodyFrom, batchesFrom(header)))

/** Returns the offset of a page's first batch. */
export const batchesFrom = ({ format, restatement }: Header): number => layoutOf(format).bodyFrom + restatement.bytes

class PageScanner {
  private readonly bootId: string | null
  private readonly onBatch: OnBatch
  private readonly index = new DecreeIndex()
  private readonly damaged: string[] = []
  private readonly torn: string[] = []
  private readonly pagesToRewrite = new Map<number, Buffer>()
  private state = emptyDurableState()
  private votesFrom = 1
  private verdict: Verdict = { doubt: 'there is no page', last: null }
  private readonly kept: Kept | null
  private isFirst: boolean

  /** @param isFirst whether the scan starts at the ledger's first existing page */
  constructor(bootId: string | null, onBatch: OnBatch, kept: Kept | null, isFirst = true) {
    this.bootId = bootId
    this.onBatch = onBatch
    this.kept = kept
    this.isFirst = isFirst
  }

  unreadable(page: number, isLast: boolean, why: string): void {
    const what = `${pageName(page)}: ${why}`
    this.isFirst = false
    if (isLast) this.verdict = { doubt: what, last: null }
    else this.damaged.push(what)
  }

  /**
   * Replays a page other than the last. Afterwards, decrees above `state.writtenTo` are dropped from the index: if the
   * page is damaged, a lost record may have replaced them.
   *
   * @param unreadTo see {@link readWithGaps}
   * @param next the header of the next page that has an intact one
   * @param isFollowed whether `next` belongs to the very next page. If not, this page's last batch may never have been
   * synced here, but only as a copy in the lost page (simulation seed 10407363)
   */
  page(header: Header, bytes: Buffer, unreadTo: number, next: Header | null, isFollowed: boolean): void {
    // Do not replay a batch that was written but never got its seal (commit record). Normally the next page's header
    // names the last valid batch. If that page is lost, use this page's own seals (simulation seed 10453253).
    const upTo = Math.min(
      next?.before.batch ?? Number.POSITIVE_INFINITY,
      isFollowed ? Number.POSITIVE_INFINITY : sealedTo(bytes),
    )
    // A mended page is rewritten, which would destroy the batches that the disk has failed to read only this time.
    const mendedFrom = unreadTo === 0 || isWholeIfMended(header, bytes, upTo) ? mendTail(bytes) : null
    const { pending, link, offset } = this.readBatches(header, bytes, upTo, mendedFrom)
    if (pending !== null) {
      this.apply(pending)
      // The next page is lost, so is our last batch durable? It is if another batch follows, since a batch is written
      // only after the previous one was synced. Otherwise rewrite the page.
      if (!isFollowed && batchAt(bytes, offset, link.batch + 1) === null) this.pagesToRewrite.set(header.page, bytes)
    }
    this.index.cutAfter(this.state.writtenTo)
    if (next === null || sameLink(link, next.before)) return
    this.damaged.push(
      `${pageName(header.page)} at ${offset}: batches ${link.batch + 1} to ${next.before.batch} are damaged or missing`,
    )
    // The batch numbers match but the chain hashes differ, so this is not the page originally written here. Ignore its
    // decrees.
    if (link.batch === next.before.batch) this.index.forget(header.page)
  }

  lastPage(header: Header, bytes: Buffer, unreadTo: number, isFailedSyncNoted: (seal: Seal) => boolean): void {
    const seals = sealsOf(bytes)
    const read = this.readBatches(header, bytes, seals?.newest.batch ?? Number.POSITIVE_INFINITY, mendTail(bytes))
    const where = `${pageName(header.page)} at ${read.offset}`
    this.verdict =
      seals === null
        ? judgeWithoutSeal(header, bytes, read, unreadTo, this.bootId, where)
        : judgeLastPage(bytes, read, seals, this.bootId, where, isFailedSyncNoted)
    if (this.verdict.last === null) {
      if (read.pending !== null) this.apply(read.pending)
    } else if (seals === null) {
      this.torn.push(`${where}: a power loss has spoilt a seal`)
    } else if (read.link.batch !== seals.newest.batch || !isAllZeros(bytes.subarray(read.offset))) {
      this.torn.push(`${where}: cut, it was never synced`)
    }
  }

  /** Returns the result, with `state.holes` recomputed from the index. Call after the last page. */
  finish(): ScanResult {
    const result = this.result()
    this.state.holes = this.index.missing(this.state.writtenTo, this.kept?.from)
    return result
  }

  result(): ScanResult {
    if (this.kept !== null) this.index.cutBefore(this.kept.from)
    const { verdict, state, index, damaged, torn, votesFrom } = this
    const pagesToRewrite = [...this.pagesToRewrite].map(([page, bytes]) => ({ page, bytes }))
    return { ...verdict, state, index, damaged, torn, pagesToRewrite, votesFrom }
  }

  /**
   * Reads the checkpoint and the batches up to number `upTo`. Applies all but the last batch, which is returned as
   * `pending`.
   * @param mendedFrom the result of {@link mendTail}
   */
  private readBatches(header: Header, bytes: Buffer, upTo: number, mendedFrom: number | null): BatchesRead {
    if (this.isFirst && header.before.batch > 0 && header.page !== this.kept?.page)
      this.damaged.push(`${pageName(header.page)}: the pages before it are missing`)
    this.isFirst = false
    const { bodyFrom } = layoutOf(header.format)
    const bodyEnd = batchesFrom(header)
    const { state, runs } = readCheckpoint(bytes.subarray(bodyFrom, bodyEnd))
    this.state = state
    if (header.page === this.kept?.page) this.votesFrom = Math.max(this.kept.from, lastNumberIn(state) + 1)
    for (const { offset, end, ...run } of runs)
      this.index.put({ ...run, page: header.page, offset: bodyFrom + offset, end: bodyFrom + end })
    let pending: PendingBatch | null = null
    let link = header.before
    let offset = bodyEnd
    while (link.batch < upTo) {
      const batch = batchAt(bytes, offset, link.batch + 1)
      if (batch === null) break
      if (pending !== null) this.apply(pending)
      pending = { batch, page: header.page, offset, before: link }
      link = nextLink(link, batch)
      offset += batch.bytes.length
    }
    // If reading has ended before the mended block, leave the file alone: what seems damaged may be readable next time.
    if (mendedFrom !== null && mendedFrom < offset) {
      this.pagesToRewrite.set(header.page, bytes)
      this.torn.push(`${pageName(header.page)} at ${mendedFrom}: a spoilt block was mended from its copy`)
    }
    return { pending, link, offset }
  }

  private apply(pending: PendingBatch): void {
    this.onBatch(pending.batch, pending.page, pending.offset)
    applyBatch(this.state, this.index, pending.batch, pending.page, pending.offset)
  }
}

/** Whether the seals' copies would make all batches up to number `upTo` readable. Leaves `page` as it is. */
function isWholeIfMended(header: Header, page: Buffer, upTo: number): boolean {
  const mended = Buffer.from(page)
  mendTail(mended)
  for (let number = header.before.batch + 1, offset = batchesFrom(header); number <= upTo; number++) {
    const batch = batchAt(mended, offset, number)
    if (batch === null) return false
    offset += batch.bytes.length
  }
  return true
}

/** Returns the highest decree number that the priest has voted for or learnt. */
const lastNumberIn = ({ writtenTo, entries }: DurableState): number => {
  let last = writtenTo
  for (const { to } of entries.within()) last = Math.max(last, to)
  return last
}

/** What is known of a page after reading only its header and checkpoint. */
export interface PageSummary {
  readonly page: number
  /** The file's size in bytes. */
  readonly size: number
  /** Null where the header or the checkpoint is damaged. */
  readonly header: Header | null
  /** The error message if the operating system refused to read the file; otherwise null. */
  readonly refusal: string | null
  /**
   * Whether the page has the {@link FOLLOWED_MARK}. Null if its header or that sector is unreadable; such a page needs
   * no mark, since it could not pass for an intact last page.
   */
  readonly isMarked: boolean | null
}

/** The pages in the folder of a ledger. */
export interface LedgerFolder {
  /** All pages, sorted by number. */
  readonly pages: readonly PageSummary[]
  /** The newest intact page header, which identifies the ledger; null if there is none. */
  readonly lastHeader: Header | null
  /** The retained pages of the ledger that `lastHeader` identifies, including damaged ones. */
  readonly currentPages: readonly PageSummary[]
  /** Truncated pages that a crash kept from being removed. */
  readonly cutPages: readonly PageSummary[]
  /** Pages of earlier, discarded ledgers that a crash kept from being moved into their own folder. */
  readonly doubtedPages: readonly PageSummary[]
  /**
   * The first page number of the ledger that replaced the last discarded one: the highest N of the `doubted-N` folders,
   * or 0 if there are none.
   */
  readonly lastBirthAt: number
  /** The number of the page that followed the last of `pages` and is gone; null if none is known to be. */
  readonly lostPage: number | null
  /** A page number that was never used, not even in a `doubted-N` folder. */
  readonly nextPage: number
}

/**
 * Returns the name of the folder for an untrusted ledger's pages. `since` is the first page of the ledger that replaced
 * it.
 */
export const doubtedFolderName = (since: number): string => `doubted-${since}`
const DOUBTED_FOLDER_NAME = /^doubted-(\d+)$/
export const isDoubtedFolder = (name: string): boolean => DOUBTED_FOLDER_NAME.test(name)

/**
 * Reads the header and the checkpoint of each page, and yields after each.
 *
 * @param refused what to do if the operating system refuses to read a page, such as a broken link or a folder with a
 * page's name. Recovery must use 'throw', since the page may be only temporarily inaccessible. A read-only caller can
 * use 'note' and continue.
 * @throws ParliamentError USAGE for pages of another format
 */
export function* readPageHeaders(
  disk: Disk,
  folder: string,
  refused: 'throw' | 'note' = 'throw',
  latestFormat = LATEST_LEVEL,
): Generator<void, LedgerFolder> {
  const names = disk.list(folder) ?? []
  const pages: PageSummary[] = []
  let lastBirthAt = 0
  for (const name of names) {
    const page = pageNumber(name)
    if (page !== null)
      pages.push((refused === 'note' ? summarizeIfAllowed : summarizePage)(disk, folder, page, latestFormat))
    lastBirthAt = Math.max(lastBirthAt, Number(DOUBTED_FOLDER_NAME.exec(name)?.[1] ?? 0))
    yield
  }
  pages.sort((a, b) => a.page - b.page)
  const lastHeader = pages.findLast(({ header }) => header !== null)?.header ?? null
  const since = lastHeader?.since ?? 0
  const keptFrom = Math.max(since, lastHeader?.kept?.page ?? 0)
  const lostPage = pageLostAfter(disk, folder, pages.at(-1))
  return {
    pages,
    lastHeader,
    currentPages: pages.filter(({ page }) => page >= keptFrom),
    cutPages: pages.filter(({ page }) => page >= since && page < keptFrom),
    doubtedPages: pages.filter(({ page }) => page < since),
    lastBirthAt,
    lostPage,
    nextPage: Math.max(lastBirthAt, lostPage ?? pages.at(-1)?.page ?? 0) + 1,
  }
}

/** Returns the number of the page after `last`, if `last` is marked as followed and no later page exists. */
function pageLostAfter(disk: Disk, folder: string, last: PageSummary | undefined): number | null {
  // An archive's last page is followed by a page of the live ledger.
  if (last?.isMarked !== true || isInArchive(disk, folder)) return null
  // List the folder again, since a running priest may have begun a page meanwhile. That page got its name before the
  // mark was written.
  const isFollowed = (disk.list(folder) ?? []).some((name) => (pageNumber(name) ?? 0) > last.page)
  return isFollowed ? null : last.page + 1
}

function summarizePage(disk: Disk, folder: string, page: number, latestFormat: number): PageSummary {
  const path = `${folder}/${pageName(page)}`
  const size = disk.size(path)
  const header = readHeader(readSkippingBadSectors(disk, path, 0, BLOCK_BYTES))
  if (header === null) return { page, size, header, refusal: null, isMarked: null }
  if (header.format > latestFormat)
    throw new ParliamentError(
      'USAGE',
      `${path} has format ${header.format}, this program reads formats up to ${latestFormat}: start the newer release that wrote it`,
    )
  const { bodyFrom, markOffset } = layoutOf(header.format)
  const checkpoint = readSkippingBadSectors(disk, path, bodyFrom, header.restatement.bytes)
  const isReadable =
    isIntactCheckpoint(header, checkpoint) &&
    header.page === page &&
    nullIfMalformed(() => readCheckpoint(checkpoint)) !== null
  const mark = isReadable ? readOrNull(disk, path, markOffset, FOLLOWED_MARK.length) : null
  return {
    page,
    size,
    header: isReadable ? header : null,
    refusal: null,
    isMarked: mark && isFollowedMark(mark),
  }
}

function summarizeIfAllowed(disk: Disk, folder: string, page: number, latestFormat: number): PageSummary {
  try {
    return summarizePage(disk, folder, page, latestFormat)
  } catch (error) {
    if (!isFileError(error)) throw error
    return { page, size: 0, header: null, refusal: asErrno(error).message, isMarked: null }
  }
}

/** Whether `found` has the checkpoint's length and CRC as given in the header. */
const isIntactCheckpoint = ({ restatement: { bytes, crc } }: Header, found: Buffer): boolean =>
  found.length === bytes && crc32(found) === crc

/** The highest format of any page; 1 where there is none. */
export const latestFormat = (found: LedgerFolder): number =>
  found.pages.reduce((format, { header }) => Math.max(format, header?.format ?? 1), 1)

/** Returns the highest `start` (how often the ledger was opened) in any intact header; 0 if there is none. */
export const latestStart = (found: LedgerFolder): number =>
  found.pages.reduce((start, { header }) => Math.max(start, header?.start ?? 0), 0)
