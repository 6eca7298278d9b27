import type { Ballot, Decree, DurableState, Identity, LedgerRecord, Name } from '@paxon/synod'
import { type Disk, errorCode, isFileError, readOrNull, readSkippingBadSectors } from '../disk/disk.js'
import { MalformedError } from '../file/checksummed-frame.js'
import { applyBatch, type DecreeIndex, type DecreeRange, readRuns, type StoredRun } from '../file/decree-index.js'
import { BLOCK_BYTES, type Kept, pageName } from '../file/page.js'
import { isIntact, readSnapshotHeader, readWhole } from '../snapshots/snapshot-file.js'
import type { SnapshotInfo } from '../snapshots/snapshot-store.js'
import { doubtOfPages, foldersIn, type LedgerFolders } from './opening-cases.js'
import { readSnapshotFolder, snapshotName } from './opening-snapshots.js'
import {
  isDoubtedFolder,
  type LedgerFolder,
  type OnBatch,
  readPageHeaders,
  type ScanResult,
  scanPage,
  scanPages,
} from './read-pages.js'

/** Reads a ledger without opening it: to print or audit it, or to find out whose ledger it is. */

/** A decree as a ledger holds it. */
export interface HeldDecree {
  readonly number: number
  /** The ballot of the priest's latest vote for it; null where the priest learnt the decree without a vote. */
  readonly ballot: Ballot | null
  readonly decree: Decree
  readonly passed: boolean
}

/** What a reader sees of a ledger, as it was at one moment. */
export interface LedgerReading {
  /** Null where no header can be read. */
  readonly me: Identity | null
  /** Null while unfounded. */
  readonly parliament: string | null
  readonly start: number
  /** The first decree that is kept: 1 if none was cut. */
  readonly keptFrom: number
  /**
   * All votes for decrees from this number on are there: 1 if none was cut. For decrees between {@link keptFrom} and
   * this one, votes in earlier ballots may have been cut.
   */
  readonly votesFrom: number
  /** The complete snapshots of this ledger, by their headers. {@link readSnapshot} reads the rest of one. */
  readonly snapshots: readonly SnapshotInfo[]
  readonly durableState: DurableState
  /**
   * Why the next start of the priest would find this ledger in doubt (docs/internals/LEDGER.md); null where it would
   * not. A record `Doubted` is not looked at here: `durableState` has it.
   */
  readonly doubt: string | null
  /** Why the ledger before this one was put aside. `durableState.doubted` repeats it until there is a new doubt. */
  readonly earlierDoubt: string | null
  /** The last batch that counts; 0 where there is none. */
  readonly batch: number
  /**
   * Damage and files that cannot be read, as sentences that name the file. {@link decrees} adds to them what it finds.
   * A torn write is not among them, since it never counted.
   */
  readonly findings: readonly string[]
  /** The pages that the system does not let us read. They are among the findings too. */
  readonly refused: readonly RefusedPage[]
  /**
   * Whether the priest, which is running, has cut decrees since the reading began. {@link decrees} leaves them out then.
   */
  readonly wasCutSince: boolean
  /** In order of their numbers, from {@link keptFrom} on. Numbers that the ledger does not hold are left out. */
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

/** Is called with all records of a ledger, in the order in which they were written. */
export interface RecordReader {
  /** Reading begins, or begins again because the priest has written meanwhile. Forget what was seen before. */
  begin(): void
  /** Records that were written before the next one seen are gone: by damage, or because the ledger was cut. */
  missing(): void
  see(written: WrittenRecord): void
}

/**
 * If a priest writes while its ledger is read, the last page may be found half written. The ledger is then read again,
 * at most this many times.
 */
const ATTEMPTS_MAX = 5

/**
 * Reads the ledger of a priest, which may be running. Takes no lock and writes nothing. Damage and pages that cannot be
 * read are reported in the result, not thrown.
 * @param folder the priest's own folder, DIR/NAME, or one of {@link doubtedLedgersIn}
 * @param reader is called with every record of the current birth that is there
 * @returns null where there is no ledger
 * @throws ParliamentError USAGE for a ledger in another format
 * @throws the error of the file system where the folder itself cannot be read
 */
export function readLedger(disk: Disk, folder: string | LedgerFolders, reader?: RecordReader): LedgerReading | null {
  const { pages } = foldersIn(folder)
  for (let left = ATTEMPTS_MAX - 1; ; left--) {
    try {
      // A page that cannot be read may just have been moved.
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
 * The ledgers that a priest has put aside because they were in doubt. The one that took their place began without
 * decrees, so these may have votes and passed decrees that are nowhere else.
 */
export function doubtedLedgersIn(disk: Disk, folder: string): readonly LedgerFolders[] {
  const { pages } = foldersIn(folder)
  const names = (disk.list(pages) ?? []).filter(isDoubtedFolder)
  return names.map((name) => ({ pages: `${pages}/${name}`, snapshots: `${pages}/${name}` }))
}

/** Begins a reader, and gives it the records of each batch. */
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
 * The complete snapshots of a ledger, by their headers.
 * @param folder that of the ledger, as for {@link readLedger}
 * @throws the error of the file system where they cannot be read
 */
export function snapshotsIn(disk: Disk, folder: string | LedgerFolders, me: Identity | null): readonly SnapshotInfo[] {
  for (let left = ATTEMPTS_MAX - 1; ; left--) {
    try {
      return readSnapshotFolder(disk, foldersIn(folder).snapshots, me?.birth ?? null).complete
    } catch (error) {
      // A running priest renames each snapshot twice, and removes old ones.
      if (errorCode(error) !== 'ENOENT' || left === 0) throw error
    }
  }
}

const snapshotsOf = (disk: Disk, folder: string | LedgerFolders, me: Identity | null): readonly SnapshotInfo[] =>
  nullIfRefused(() => snapshotsIn(disk, folder, me)) ?? []

/**
 * Reads a snapshot as a whole.
 * @param folder that of the ledger, as for {@link readLedger}
 * @returns null where it is damaged, cannot be read or is not there any more
 */
export function readSnapshot(disk: Disk, folder: string | LedgerFolders, info: SnapshotInfo): Uint8Array | null {
  const path = `${foldersIn(folder).snapshots}/${snapshotName(info)}`
  return nullIfRefused(() => readWhole(disk, path, info.bytes))
}

/** What is left of the snapshots of a ledger. */
export interface SnapshotCheck {
  readonly intact: readonly SnapshotInfo[]
  /** The names of damaged files. */
  readonly damaged: readonly string[]
}

/**
 * Reads all snapshots of a ledger whole. Its priest may be running, and replace some meanwhile.
 * @param folder that of the ledger, as for {@link readLedger}
 * @returns null where they cannot be read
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
 * Gives the records of a ledger to a reader page by page, and pauses before each page: for whoever reads several
 * ledgers side by side.
 * @param birth of the ledger that is meant. Of another one that has taken its place, no records are given
 * @throws the error of the file system where a page cannot be read, or is not there any more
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
 * Opens a ledger to take its decrees in order. At first only the last page is read, since it restates all that is not a
 * passed decree. The other pages are read as their decrees are taken. `findings` are complete once all were taken; if
 * they are asked for earlier, the whole ledger is read.
 *
 * A ledger that is known to be damaged is read as a whole at first. If a page has damage that its priest has not met
 * yet, `durableState` still has the decrees in it as held.
 * @returns null where there is no ledger
 * @throws what {@link readLedger} does
 */
export function openReading(disk: Disk, folder: string): LedgerReading | null {
  const opened = nullIfRefused(() => readLastPage(disk, `${folder}/ledger`))
  if (opened === null) return readLedger(disk, folder)
  const { me, start, keptFrom, earlierDoubt, pages, state, batch, index } = opened
  const indexOf = (place: number): DecreeIndex | null => {
    if (place === pages.length - 1) return index
    const page = nullIfRefused(() => scanPage(disk, `${folder}/ledger`, pages, place))
    return page === null || page.damaged.length > 0 ? null : page.index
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
        const lying = indexOf(place)
        if (lying === null) {
          // What the page has lost may have been learnt again, and lie in any later page.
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
  /** The last batch that counts. */
  readonly batch: number
  /** The decrees that lie in this page. */
  readonly index: DecreeIndex
}

/** @returns null where the last page alone does not say what the ledger holds */
function readLastPage(disk: Disk, folder: string): LastPage | null {
  const found = runToEnd(readPageHeaders(disk, folder))
  const { currentPages: pages, lastHeader } = found
  if (lastHeader === null || !isUnbroken(pages, lastHeader.kept) || doubtOfPages(found, lastHeader) !== null)
    return null
  const { last, state, index } = scanPage(disk, folder, pages, pages.length - 1)
  if (last === null || state.holes.length > 0) return null
  applyBatch(state, index, last.batch, last.page, last.offset)
  const { me, start, kept, doubt } = lastHeader
  return { me, start, keptFrom: kept?.from ?? 1, earlierDoubt: doubt, pages, state, batch: last.batch.number, index }
}

/** Whether all pages of a birth that were not cut are there, with intact headers. */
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
    // A header says of which parliament the priest was when the page was made. One that was founded since is found in
    // the records.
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

/** For where a page may just be being moved, or the system does not let us read it: others are told why. */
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
  // A priest does not start while a page cannot be read, and goes on with its ledger once it can.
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
    earlierDoubt: found.lastHeader?.doubt ?? null,
    batch: last?.batch.number ?? 0,
    findings: met.findings,
    get wasCutSince() {
      return met.wasCutSince
    },
    refused: found.pages.flatMap(({ page, refusal }) =>
      refusal === null ? [] : [{ page: pageName(page), why: refusal }],
    ),
    decrees: () => heldDecrees(disk, foldersIn(folder).pages, index, state.passedTo, met),
  }
}

/** What is met while decrees are taken. */
interface Met {
  readonly findings: string[]
  wasCutSince: boolean
}

function* heldDecrees(
  disk: Disk,
  folder: string,
  index: DecreeIndex,
  passedTo: number,
  met: Met,
): Generator<HeldDecree> {
  for (const range of index.all()) {
    for (const { from, ballot, decrees } of readRange(disk, folder, range, met)) {
      for (const [place, decree] of decrees.entries()) {
        const number = from + place
        yield { number, ballot, decree, passed: number <= passedTo }
      }
    }
  }
}

/** Whether the priest, which is running, does not need a page any more that it had when the reading began. */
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
