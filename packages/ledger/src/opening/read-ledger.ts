import type { DurableState, Identity, LedgerRecord, Name } from '@paxon/synod'
import { type Disk, errorCode, isFileError, readOrNull, readSkippingBadSectors } from '../disk/disk.ts'
import { MalformedError } from '../file/checksummed-frame.ts'
import { applyBatch, type DecreeRange, readRuns, type StoredRun } from '../file/decree-index.ts'
import { BLOCK_BYTES, type Kept, pageName } from '../file/page.ts'
import type { HeldDecree } from '../ledger.ts'
import { isIntact, readSnapshotHeader, readWhole } from '../snapshots/snapshot-file.ts'
import type { SnapshotInfo } from '../snapshots/snapshot-store.ts'
import { doubtOfPages, foldersIn, type LedgerFolders, nextPageGone } from './opening-cases.ts'
import { readSnapshotFolder, snapshotName } from './opening-snapshots.ts'
import {
  isDoubtedFolder,
  type LedgerFolder,
  type OnBatch,
  readPageHeaders,
  type ScanResult,
  scanPage,
  scanPages,
} from './read-pages.ts'
import { Salvage } from './salvage.ts'

/** Read-only access to a ledger, without taking its lock: to print or audit it, or to find out whose it is. */

/** A read-only view of a ledger at one point in time. */
export interface LedgerReading {
  /** The ledger's identity; null if no page header is readable. */
  readonly me: Identity | null
  /** The parliament's id; null until it is founded. */
  readonly parliament: string | null
  readonly start: number
  /** The first decree retained after truncation; 1 if the ledger was never truncated. */
  readonly keptFrom: number
  /**
   * The first decree number from which all votes are still stored; 1 if the ledger was never truncated. Between
   * {@link keptFrom} and this number, votes in earlier ballots may be gone.
   */
  readonly votesFrom: number
  /** The ledger's complete snapshots, judged by their headers only. {@link readSnapshot} reads the contents. */
  readonly snapshots: readonly SnapshotInfo[]
  readonly durableState: DurableState
  /**
   * Why the priest's next start would discard this ledger as untrustworthy (case "in doubt" in
   * docs/internals/LEDGER.md), or null. It ignores `Doubted` records, which show in `durableState.doubted`.
   */
  readonly doubt: string | null
  /**
   * Whether the only reason for `doubt` is that the newest pages are missing. The rest is then a true earlier state of
   * the ledger. A copy of a folder looks like that too, if its priest began a page while the copy was being made.
   */
  readonly endsEarly: boolean
  /**
   * Why the previous ledger was discarded, if one was. `durableState.doubted` has the same text until a new `Doubted`
   * record replaces it.
   */
  readonly earlierDoubt: string | null
  /** The number of the last valid batch; 0 if there is none. */
  readonly batch: number
  /**
   * Descriptions of damage and unreadable files, each naming the file. Iterating {@link decrees} may add more. Torn
   * writes are not listed, since they were never acknowledged.
   */
  readonly findings: readonly string[]
  /** The pages that the operating system refused to read. They also appear in `findings`. */
  readonly refused: readonly RefusedPage[]
  /** Whether the running priest has truncated decrees since reading began, in which case {@link decrees} omits them. */
  readonly wasCutSince: boolean
  /** Yields the decrees in order from {@link keptFrom} on, skipping numbers that the ledger does not hold. */
  decrees(): Generator<HeldDecree>
}

/** A page that cannot be read, such as a folder or a broken link with the name of one. */
export interface RefusedPage {
  /** The file name. */
  readonly page: string
  /** The error of the file system. */
  readonly why: string
}

/** A record, and where it is written. */
export interface WrittenRecord {
  readonly record: LedgerRecord
  readonly batch: number
  /** The file name of the page. */
  readonly page: string
  /** Where the record begins in the page. */
  readonly offset: number
}

/** A visitor that receives all records of a ledger in write order. */
export interface RecordReader {
  /** Called when reading begins, or restarts because the priest wrote concurrently. Discard the records seen so far. */
  begin(): void
  /** Called at a gap: records before the next one were lost to damage or truncation. */
  missing(): void
  see(written: WrittenRecord): void
}

/**
 * If a priest writes while its ledger is read, the last page may be found half written. The ledger is then read again,
 * at most this many times.
 */
const ATTEMPTS_MAX = 5

/**
 * Reads the ledger of a priest, which may be running. Takes no lock and writes nothing. Damage and unreadable pages are
 * reported in the result, not thrown.
 *
 * @param folder the priest's own folder, DIR/NAME, or one of {@link doubtedLedgersIn}
 * @param reader receives every stored record, except those of earlier, discarded ledgers
 * @returns null if there is no ledger
 * @throws ParliamentError USAGE for a ledger in another format
 * @throws the file system's error if the folder itself cannot be read
 */
export function readLedger(disk: Disk, folder: string | LedgerFolders, reader?: RecordReader): LedgerReading | null {
  const { pages } = foldersIn(folder)
  for (let left = ATTEMPTS_MAX - 1; ; left--) {
    try {
      // A running priest may just have moved a page, so retry on a read error. Only the last attempt records it as a
      // finding.
      const found = runToEnd(readPageHeaders(disk, pages, left === 0 ? 'note' : 'throw'))
      if (found.pages.length === 0) return null
      const onBatch = batchesFor(reader)
      const scanned = runToEnd(scanPages(disk, pages, found.currentPages, onBatch))
      const doubt = scanned.doubt ?? (found.lastHeader && doubtOfPages(found, found.lastHeader))
      if (doubt === null || left === 0) return readingOf(disk, folder, found, scanned, doubt, onBatch)
    } catch (error) {
      if (!isFileError(error) || left === 0) throw error
    }
  }
}

/**
 * Returns the folders of ledgers that a priest has discarded as untrustworthy ("in doubt"). Their replacement began
 * empty, so they may hold votes and passed decrees that exist nowhere else.
 */
export function doubtedLedgersIn(disk: Disk, folder: string): readonly LedgerFolders[] {
  const { pages } = foldersIn(folder)
  const names = (disk.list(pages) ?? []).filter(isDoubtedFolder)
  return names.map((name) => ({ pages: `${pages}/${name}`, snapshots: `${pages}/${name}` }))
}

/**
 * Returns the reason with which a discarded ledger's last run marked it as untrustworthy. Null if it was discarded for
 * damage, or its last page is unreadable.
 * @param pages the folder of one of {@link doubtedLedgersIn}
 */
export const doubtRecordedIn = (disk: Disk, pages: string): string | null =>
  nullIfRefused(() => {
    const { currentPages, lastHeader } = runToEnd(readPageHeaders(disk, pages, 'note'))
    const { last, state, index } = scanPage(disk, pages, currentPages, currentPages.length - 1)
    if (last !== null) applyBatch(state, index, last.batch, last.page, last.offset)
    return state.doubted === lastHeader?.doubt ? null : state.doubted
  })

/**
 * Returns the decrees in the intact batches of a ledger's damaged pages, sorted by number. {@link readLedger} reads such
 * a page only up to the damage. A decree counts as passed only if no lost record can have replaced it.
 *
 * @param folder as for {@link readLedger}
 * @throws the file system's error if a page cannot be opened
 */
export function salvageDecrees(disk: Disk, folder: string | LedgerFolders): HeldDecree[] {
  const { pages } = foldersIn(folder)
  const { currentPages, lastHeader } = runToEnd(readPageHeaders(disk, pages))
  const salvage = new Salvage()
  for (const { page, size } of currentPages)
    salvage.addPage(readSkippingBadSectors(disk, `${pages}/${pageName(page)}`, 0, size))
  return salvage.decreesFrom(lastHeader?.kept?.from ?? 1)
}

/** Calls `reader.begin`, and returns a callback that feeds each batch's records to `reader`. */
function batchesFor(reader: RecordReader | undefined): OnBatch {
  if (reader === undefined) return () => {}
  let last = 0
  reader.begin()
  return (batch, page, at) => {
    if (batch.number !== last + 1) reader.missing()
    last = batch.number
    for (const { record, offset } of batch.records)
      reader.see({ record, batch: batch.number, page: pageName(page), offset: at + offset })
  }
}

/**
 * Lists a ledger's complete snapshots, judged by their headers only.
 *
 * @param folder as for {@link readLedger}
 * @throws the file system's error if they cannot be read
 */
export function snapshotsIn(disk: Disk, folder: string | LedgerFolders, me: Identity | null): readonly SnapshotInfo[] {
  for (let left = ATTEMPTS_MAX - 1; ; left--) {
    try {
      return readSnapshotFolder(disk, foldersIn(folder).snapshots, me?.birth ?? null).complete
    } catch (error) {
      // Retry on ENOENT: a running priest renames each snapshot twice, and removes old ones.
      if (errorCode(error) !== 'ENOENT' || left === 0) throw error
    }
  }
}

const snapshotsOf = (disk: Disk, folder: string | LedgerFolders, me: Identity | null): readonly SnapshotInfo[] =>
  nullIfRefused(() => snapshotsIn(disk, folder, me)) ?? []

/**
 * Reads a whole snapshot into memory.
 *
 * @param folder as for {@link readLedger}
 * @returns null if it is damaged, unreadable or gone
 */
export function readSnapshot(disk: Disk, folder: string | LedgerFolders, info: SnapshotInfo): Uint8Array | null {
  const path = `${foldersIn(folder).snapshots}/${snapshotName(info)}`
  return nullIfRefused(() => readWhole(disk, path, info.bytes))
}

/** The result of {@link checkSnapshots}. */
export interface SnapshotCheck {
  readonly intact: readonly SnapshotInfo[]
  /** The names of damaged files. */
  readonly damaged: readonly string[]
}

/**
 * Verifies the checksums of all snapshots of a ledger. The priest may be running and replacing snapshots meanwhile.
 *
 * @param folder as for {@link readLedger}
 * @returns null if they cannot be read
 */
export function checkSnapshots(disk: Disk, folder: string | LedgerFolders, me: Identity | null): SnapshotCheck | null {
  const { snapshots } = foldersIn(folder)
  return nullIfRefused(() => {
    for (let left = ATTEMPTS_MAX - 1; ; left--) {
      const { complete, withBadHeader } = readSnapshotFolder(disk, snapshots, me?.birth ?? null)
      const intact = complete.filter((info) => runToEnd(isIntact(disk, `${snapshots}/${snapshotName(info)}`, info)))
      const damaged = [...withBadHeader, ...complete.filter((info) => !intact.includes(info)).map(snapshotName)]
      const there = disk.list(snapshots) ?? []
      const stillDamaged = damaged.filter((name) => there.includes(name))
      if (stillDamaged.length === damaged.length || left === 0) return { intact, damaged: stillDamaged }
    }
  })
}

/**
 * Feeds a ledger's records to `reader`, yielding before each page so that several ledgers can be read side by side.
 *
 * @param birth the expected ledger's storage id. If another ledger has replaced it, no records are delivered
 * @throws the file system's error if a page is unreadable or gone
 */
export function* readRecords(
  disk: Disk,
  folder: string,
  birth: Identity['birth'] | null,
  reader: RecordReader,
): Generator<void, void> {
  const pages = `${folder}/ledger`
  const found = runToEnd(readPageHeaders(disk, pages, 'note'))
  const onBatch = batchesFor(reader)
  if ((found.lastHeader?.me.birth ?? null) !== birth) return
  const { last } = yield* scanPages(disk, pages, found.currentPages, onBatch)
  if (last !== null) onBatch(last.batch, last.page, last.offset)
}

/**
 * A lazy {@link readLedger} for iterating over decrees in order. At first it reads only the last page (log segment
 * file), whose checkpoint has everything but the passed decrees. Other pages are read as iteration reaches them.
 *
 * - `findings` is complete after iteration. Accessing it earlier reads the whole ledger.
 * - A ledger with known damage is read completely up front.
 * - If a page has damage that the priest has not noticed yet, `durableState` still counts its decrees as held.
 * @returns null if there is no ledger
 * @throws the same errors as {@link readLedger}
 */
export function openReading(disk: Disk, folder: string): LedgerReading | null {
  const opened = nullIfRefused(() => readLastPage(disk, `${folder}/ledger`))
  if (opened === null) return readLedger(disk, folder)
  const { me, start, keptFrom, earlierDoubt, pages, state, batch, scanned } = opened
  const scanOf = (place: number): ScanResult | null => {
    if (place === pages.length - 1) return scanned
    const page = nullIfRefused(() => scanPage(disk, `${folder}/ledger`, pages, place))
    return page === null || page.damaged.length > 0 ? null : page
  }
  let findings: readonly string[] | null = null
  let wasCutSince = false
  return {
    me,
    parliament: state.founding?.parliament ?? null,
    start,
    keptFrom,
    snapshots: snapshotsOf(disk, folder, me),
    durableState: state,
    doubt: null,
    endsEarly: false,
    earlierDoubt,
    batch,
    refused: [],
    get votesFrom() {
      return keptFrom === 1 ? 1 : (readLedger(disk, folder)?.votesFrom ?? 1)
    },
    get findings() {
      findings ??= readLedger(disk, folder)?.findings ?? []
      return findings
    },
    get wasCutSince() {
      return wasCutSince
    },
    *decrees() {
      const met: Met = { findings: [], wasCutSince: false }
      let taken = 0
      for (const place of pages.keys()) {
        const lying = scanOf(place)
        if (lying === null) {
          // This page is damaged. The priest may have fetched the lost decrees again and written them to any later
          // page, so fall back to reading the whole ledger.
          const whole = readLedger(disk, folder)
          for (const held of whole?.decrees() ?? []) if (held.number > taken) yield held
          findings = whole?.findings ?? []
          wasCutSince = whole === null || whole.keptFrom > keptFrom || whole.wasCutSince
          return
        }
        for (const held of heldDecrees(disk, `${folder}/ledger`, lying, state.passedTo, met)) {
          taken = held.number
          yield held
        }
      }
      findings = met.findings
      wasCutSince = met.wasCutSince
    },
  }
}

interface LastPage {
  readonly me: Identity
  readonly start: number
  readonly keptFrom: number
  readonly earlierDoubt: string | null
  readonly pages: LedgerFolder['currentPages']
  readonly state: DurableState
  /** The number of the last valid batch. */
  readonly batch: number
  /** The scan of this page, with its last batch applied. */
  readonly scanned: ScanResult
}

/** Recovers the ledger's state from its last page alone. Returns null if that page is not sufficient. */
function readLastPage(disk: Disk, folder: string): LastPage | null {
  const found = runToEnd(readPageHeaders(disk, folder))
  const { currentPages: pages, lastHeader } = found
  if (lastHeader === null || !isUnbroken(pages, lastHeader.kept) || doubtOfPages(found, lastHeader) !== null)
    return null
  const scanned = scanPage(disk, folder, pages, pages.length - 1)
  const { last, state, index } = scanned
  if (last === null || state.holes.length > 0) return null
  applyBatch(state, index, last.batch, last.page, last.offset)
  const { me, start, kept, doubt } = lastHeader
  return { me, start, keptFrom: kept?.from ?? 1, earlierDoubt: doubt, pages, state, batch: last.batch.number, scanned }
}

/** Whether all retained pages of the ledger are present, with intact headers. */
const isUnbroken = (pages: LedgerFolder['currentPages'], kept: Kept | null): boolean =>
  (pages[0]?.header?.before.batch === 0 || pages[0]?.page === kept?.page) &&
  pages.every(({ page, header }, place) => header !== null && page === (pages[0]?.page ?? 0) + place)

/**
 * The id of the parliament to which a ledger belongs, by its last intact page. The priest may be running.
 * @param folder the priest's own folder, DIR/NAME
 * @returns null where there is no ledger, it has no parliament yet, or it cannot be read at the moment
 * @throws ParliamentError USAGE for a ledger in another format
 */
export const parliamentIn = (disk: Disk, folder: string): string | null =>
  nullIfRefused(() => {
    const { lastHeader } = runToEnd(readPageHeaders(disk, `${folder}/ledger`))
    // The header has no parliament if the page was created before the founding. In that case search the records.
    return lastHeader === null ? null : (lastHeader.parliament ?? readLedger(disk, folder)?.parliament ?? null)
  })

/** The id of the parliament to which a snapshot's file belongs; null where its header cannot be read. */
export function parliamentOfSnapshot(disk: Disk, path: string): string | null {
  const block = nullIfRefused(() => readOrNull(disk, path, 0, BLOCK_BYTES))
  return (block && readSnapshotHeader(block))?.parliament ?? null
}

/**
 * The name of the priest whose ledger is in a folder, by its last intact page.
 * @returns null where there is no ledger, or it cannot be read at the moment
 * @throws ParliamentError USAGE for a ledger in another format
 */
export const ownerIn = (disk: Disk, folder: string): Name | null =>
  nullIfRefused(() => runToEnd(readPageHeaders(disk, `${folder}/ledger`, 'note')).lastHeader?.me.name ?? null)

/**
 * Returns the result of `read`, or null on a file system error, such as a page that was just moved or is not
 * accessible. Other code reports the reason.
 */
function nullIfRefused<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (!isFileError(error)) throw error
    return null
  }
}

function runToEnd<T>(steps: Generator<void, T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function readingOf(
  disk: Disk,
  folder: string | LedgerFolders,
  found: LedgerFolder,
  scanned: ScanResult,
  doubt: string | null,
  onBatch: OnBatch,
): LedgerReading {
  const { state, index, last, damaged } = scanned
  const met: Met = { findings: [...damaged, ...(doubt === null ? [] : [doubt])], wasCutSince: false }
  // If the OS only denies access to the last page, the ledger is not discarded. The priest refuses to start, and
  // continues normally once the page is readable.
  const isRefused = typeof found.currentPages.at(-1)?.refusal === 'string'
  if (last !== null) {
    onBatch(last.batch, last.page, last.offset)
    applyBatch(state, index, last.batch, last.page, last.offset)
  }
  return {
    me: found.lastHeader?.me ?? null,
    parliament: state.founding?.parliament ?? null,
    start: found.lastHeader?.start ?? 0,
    keptFrom: found.lastHeader?.kept?.from ?? 1,
    votesFrom: scanned.votesFrom,
    snapshots: snapshotsOf(disk, folder, found.lastHeader?.me ?? null),
    durableState: state,
    doubt: isRefused ? null : doubt,
    endsEarly: doubt !== null && doubt === nextPageGone(found),
    earlierDoubt: found.lastHeader?.doubt ?? null,
    batch: last?.batch.number ?? 0,
    findings: met.findings,
    get wasCutSince() {
      return met.wasCutSince
    },
    refused: found.pages.flatMap(({ page, refusal }) =>
      refusal === null ? [] : [{ page: pageName(page), why: refusal }],
    ),
    decrees: () => heldDecrees(disk, foldersIn(folder).pages, scanned, state.passedTo, met),
  }
}

/** Problems encountered while iterating over decrees. */
interface Met {
  readonly findings: string[]
  wasCutSince: boolean
}

function* heldDecrees(
  disk: Disk,
  folder: string,
  { index, pagesToRewrite }: ScanResult,
  passedTo: number,
  met: Met,
): Generator<HeldDecree> {
  for (const range of index.all()) {
    const mended = pagesToRewrite.find(({ page }) => page === range.page)?.bytes.subarray(range.offset, range.end)
    for (const { from, ballot, decrees } of mended ? readRuns(mended, range) : readRange(disk, folder, range, met)) {
      for (const [place, decree] of decrees.entries()) {
        const number = from + place
        yield { number, ballot, decree, passed: number <= passedTo }
      }
    }
  }
}

/** Whether the running priest has truncated `page` since reading began. */
const isCutSince = (disk: Disk, folder: string, page: number): boolean =>
  page < (nullIfRefused(() => runToEnd(readPageHeaders(disk, folder, 'note')).lastHeader?.kept?.page) ?? 0)

function* readRange(disk: Disk, folder: string, range: DecreeRange, met: Met): Generator<StoredRun> {
  const { page, offset, end, from, to } = range
  try {
    yield* readRuns(readSkippingBadSectors(disk, `${folder}/${pageName(page)}`, offset, end - offset), range)
  } catch (error) {
    if (!(error instanceof MalformedError) && !isFileError(error)) throw error
    if (errorCode(error) === 'ENOENT' && isCutSince(disk, folder, page)) met.wasCutSince = true
    else met.findings.push(`${pageName(page)} at ${offset}: decrees ${from} to ${to} cannot be read`)
  }
}
