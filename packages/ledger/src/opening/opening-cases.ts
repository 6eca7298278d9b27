import { crc32 } from 'node:zlib'
import { FIRST_LEVEL } from '@paxon/law'
import { applyRecord, type DurableState, emptyDurableState, type Identity, type Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import type { Disk } from '../disk/disk.ts'
import { type Batch, BatchBuilder, CHAIN_START, type ChainLink, sameLink } from '../file/batch.ts'
import { copyOfState, writeCheckpoint } from '../file/checkpoint.ts'
import { DecreeIndex } from '../file/decree-index.ts'
import type { Owner, PageOfFormat, WholePage } from '../file/next-page.ts'
import { type Header, layoutOf, pageName } from '../file/page.ts'
import type { OpeningCase } from '../ledger.ts'
import type { SnapshotInfo } from '../snapshots/snapshot-store.ts'
import {
  chooseSnapshot,
  goOnFrom,
  isBehind,
  readSnapshotFolder,
  type SnapshotChoice,
  type SnapshotFolder,
  withoutOutdated,
} from './opening-snapshots.ts'
import {
  type LedgerFolder,
  latestFormat,
  latestStart,
  readPageHeaders,
  type ScanResult,
  scanPages,
} from './read-pages.ts'
import type { PendingBatch } from './torn-write.ts'

/**
 * Classifies a ledger when it is opened, and plans its recovery; docs/internals/LEDGER.md has the table of cases.
 * Nothing is written here: open-ledger.ts executes the plan.
 */

/**
 * The recovery plan. Every open writes one fresh page (log segment file); this has what was found on disk, and what
 * goes into that page.
 */
export interface Opening {
  readonly case: OpeningCase
  readonly findings: readonly string[]
  readonly owner: Owner
  /** The state before the first batch of the fresh page. */
  readonly state: DurableState
  readonly index: DecreeIndex
  readonly before: ChainLink
  /**
   * The first batch of the new page: a copy of the last batch found on disk. The original may not be durable, since the
   * process may have died before its fsync. The old file may never be synced again.
   */
  readonly batch: Batch
  /** The number of the fresh page: a new one, or that of the last page, which it then replaces. */
  readonly page: number
  /** Pages to copy into new files first. {@link ScanResult.pagesToRewrite} says why. */
  readonly pagesToRewrite: readonly WholePage[]
  /** Pages to mark as followed by another once the fresh page is durable. */
  readonly pagesToMark: readonly PageOfFormat[]
  /** Pages of an untrusted ledger, to be moved into their own folder once the fresh page is durable. */
  readonly doubted: readonly number[]
  /** Truncated pages, to be removed once the fresh page is durable. */
  readonly cutPages: readonly number[]
  /** The sizes of the pages that stay, without the fresh one. */
  readonly pageSizes: ReadonlyMap<number, number>
  readonly snapshots: SnapshotFolder
  /** The snapshot from which the law starts. */
  readonly chosen: SnapshotInfo | null
  /** Whether the ledger lacks some of the decrees up to the `chosen` snapshot, and so skips ahead to that snapshot. */
  readonly goesOnFromSnapshot: boolean
  /**
   * Set if skipping ahead to the snapshot drops stored decrees; otherwise null. It lists the pages that stay in the
   * ledger but may also hold dropped decrees. An archive needs copies of those pages.
   */
  readonly sharedPages: readonly number[] | null
}

export interface LedgerFolders {
  readonly pages: string
  readonly snapshots: string
}

/**
 * Returns the paths of a ledger's page and snapshot folders. @param folder the priest's folder, DIR/NAME, or both paths
 */
export const foldersIn = (folder: string | LedgerFolders): LedgerFolders =>
  typeof folder === 'string' ? { pages: `${folder}/ledger`, snapshots: `${folder}/snapshots` } : folder

/** The name of the priest that opens the ledger, and the generator of a new birth (storage id). */
export interface LedgerOpener {
  readonly name: Name
  readonly drawBirth: () => Identity['birth']
  /** The highest page format to accept; default: the highest that this program knows. */
  readonly latestFormat?: number
}

/**
 * The maximum length of the text that says why a ledger was discarded. It is stored in page headers, which must fit
 * into one block.
 */
const DOUBT_CHARACTERS_MAX = 500

/**
 * Reads a ledger's pages and snapshots, and returns the recovery plan. Yields between pages.
 *
 * @throws ParliamentError USAGE for another priest's folder or a newer format, WRONG_PARLIAMENT for pages of two
 * parliaments
 */
export function* readOpening(
  disk: Disk,
  { pages: folder, snapshots: snapshotsFolder }: LedgerFolders,
  opener: LedgerOpener,
): Generator<void, Opening> {
  const found = yield* readPageHeaders(disk, folder, 'throw', opener.latestFormat)
  refuseForeign(folder, found, opener.name)
  const anew = (begun: Begun): Opening => ({
    ...begun,
    pagesToMark: [],
    cutPages: [],
    pageSizes: new Map(),
    // The ledger has a new birth (storage id), so any snapshots found belong to an earlier ledger.
    snapshots: readSnapshotFolder(disk, snapshotsFolder, begun.owner.me.birth),
    chosen: null,
    goesOnFromSnapshot: false,
    sharedPages: null,
  })
  if (found.pages.length === 0)
    return anew(found.nextPage === 1 ? newLedger(opener) : inDoubt(found, null, opener, PAGES_GONE))
  const scanned = yield* scanPages(disk, folder, found.currentPages)
  if (found.lastHeader === null || scanned.doubt !== null)
    return anew(inDoubt(found, scanned, opener, scanned.doubt ?? 'no header can be read'))
  const doubt = doubtOfPages(found, found.lastHeader) ?? recordedDoubt(scanned, found.lastHeader)
  if (doubt !== null) return anew(inDoubt(found, scanned, opener, doubt))
  const { me, kept } = found.lastHeader
  const snapshots = readSnapshotFolder(disk, snapshotsFolder, me.birth)
  const choice = yield* chooseSnapshot(disk, snapshotsFolder, snapshots, kept?.from ?? 1)
  return continued(found, scanned, scanned.last, found.lastHeader, choice)
}

/** The plan for a ledger that starts empty: `Opening` without the fields about existing pages and snapshots. */
type Begun = Omit<
  Opening,
  'pagesToMark' | 'cutPages' | 'pageSizes' | 'snapshots' | 'chosen' | 'goesOnFromSnapshot' | 'sharedPages'
>

const PAGES_GONE = 'pages were put aside here, and those that took their place are gone'

/** Case "foreign": throws if the pages belong to another priest, or to several parliaments. */
function refuseForeign(folder: string, found: LedgerFolder, name: Name): void {
  const parliaments = new Set<string>()
  for (const { header } of found.pages) {
    if (header === null) continue
    if (header.me.name !== name)
      throw new ParliamentError(
        'USAGE',
        `${folder} is the ledger of ${header.me.name}, not of ${name}: give ${name} another folder`,
      )
    if (header.parliament !== null) parliaments.add(header.parliament)
  }
  if (parliaments.size > 1)
    throw new ParliamentError(
      'WRONG_PARLIAMENT',
      `${folder} has pages of different parliaments (${[...parliaments].join(', ')}): take out those that were put there`,
    )
}

/** Case "new": plans the first page of an empty folder. */
const newLedger = (opener: LedgerOpener): Begun => ({
  case: 'new',
  findings: [],
  owner: {
    me: { name: opener.name, incarnation: 1, birth: opener.drawBirth() },
    start: 1,
    since: 1,
    doubt: null,
    format: FIRST_LEVEL,
    kept: null,
  },
  state: emptyDurableState(),
  index: new DecreeIndex(),
  before: CHAIN_START,
  batch: emptyBatch(),
  page: 1,
  pagesToRewrite: [],
  doubted: [],
})

/**
 * Plans the recovery of a ledger that has lost no promise or vote, and so keeps its identity. These are the cases
 * "whole", "torn" and "damaged, restated".
 */
function continued(
  found: LedgerFolder,
  scanned: ScanResult,
  last: PendingBatch,
  header: Header,
  choice: SnapshotChoice,
): Opening {
  const { state, index, damaged, torn, pagesToRewrite } = scanned
  const { chosen } = choice
  const whole = stateWithLastBatch(scanned)
  const goesOnFromSnapshot = chosen !== null && isBehind(whole, chosen)
  const isRepeated = !goesOnFromSnapshot && repeatsLastPage(found, scanned, last, header)
  const page = isRepeated ? header.page : found.nextPage
  const before: Owner = {
    me: withSeatedIncarnation(header.me, whole),
    start: latestStart(found) + 1,
    since: header.since,
    doubt: header.doubt,
    format: latestFormat(found),
    kept: header.kept,
  }
  const owner = goesOnFromSnapshot ? goOnFrom(chosen, state, index, before, page) : before
  const snapshots = withoutOutdated(choice, owner.kept?.from ?? 1)
  const isCut = (old: { readonly page: number }): boolean => old.page < (owner.kept?.page ?? 0)
  const leavesDecrees = goesOnFromSnapshot && whole.writtenTo >= (header.kept?.from ?? 1)
  const staying = found.currentPages.filter((old) => !isCut(old)).map((old) => old.page)
  return {
    case: damaged.length > 0 ? 'damaged, restated' : torn.length > 0 ? 'torn' : 'whole',
    findings: [...damaged, ...torn, ...snapshots.findings],
    owner,
    state,
    index,
    before: last.before,
    batch: last.batch,
    page,
    pagesToRewrite: pagesToRewrite.filter((old) => !isCut(old)),
    pagesToMark: pagesToMarkBefore(page, found),
    doubted: found.doubtedPages.map((doubted) => doubted.page),
    cutPages: [...found.cutPages, ...found.currentPages.filter(isCut)].map((old) => old.page),
    pageSizes: new Map(
      found.currentPages.filter((old) => old.page !== page && !isCut(old)).map((old) => [old.page, old.size]),
    ),
    snapshots,
    chosen,
    goesOnFromSnapshot,
    // If the ledger ends before the snapshot, an archive copies all remaining pages. If it only has a damaged gap, copy
    // just the first: there may be any number of others, with only later decrees.
    sharedPages: leavesDecrees ? staying.slice(0, whole.writtenTo < chosen.number ? undefined : 1) : null,
  }
}

/**
 * Returns the pages before `freshPage` that may lack a durable mark. An earlier release marked none, and the mark of
 * the page just before may exist only in the OS cache. Truncated pages count too, since a power loss can undo their
 * removal.
 */
function pagesToMarkBefore(freshPage: number, { cutPages, currentPages }: LedgerFolder): PageOfFormat[] {
  const older = [...cutPages, ...currentPages].filter(({ page, isMarked }) => page < freshPage && isMarked !== null)
  return older.filter((each) => !each.isMarked || each === older.at(-1)).flatMap(({ header }) => header ?? [])
}

/**
 * Whether the last page holds exactly what the new page of this open would. The new page then replaces it. Without
 * this, a priest that is killed again and again during startup would fill its disk with one page per start.
 */
function repeatsLastPage(found: LedgerFolder, scanned: ScanResult, last: PendingBatch, header: Header): boolean {
  const { state, torn } = scanned
  const isSound = [torn, found.doubtedPages].every(({ length }) => length === 0)
  if (!isSound || !sameLink(last.before, header.before)) return false
  const checkpoint = writeCheckpoint(state, layoutOf(header.format).checkpointUnit)
  return checkpoint.length === header.restatement.bytes && crc32(checkpoint) === header.restatement.crc
}

/**
 * Plans the recovery of a ledger that may have lost a promise or vote (case "in doubt"). It restarts empty, under a new
 * random id (birth). No roll has that id, so the priest is a learner and neither promises nor votes.
 *
 * We keep only the founding and the addresses, to find the parliament, and what the priest knew of its peers' ledgers.
 */
function inDoubt(found: LedgerFolder, scanned: ScanResult | null, opener: LedgerOpener, why: string): Begun {
  const { lastHeader, pages, nextPage } = found
  const doubt = `of birth ${lastHeader?.me.birth ?? 'unknown'}: ${why}`.slice(0, DOUBT_CHARACTERS_MAX)
  const known = scanned === null ? emptyDurableState() : stateWithLastBatch(scanned)
  return {
    case: 'in doubt',
    findings: [doubt, ...(scanned?.damaged ?? [])],
    owner: {
      me: { name: opener.name, incarnation: (lastHeader?.me.incarnation ?? 1) + 1, birth: opener.drawBirth() },
      start: latestStart(found) + 1,
      since: nextPage,
      doubt,
      format: latestFormat(found),
      kept: null,
    },
    state: {
      ...emptyDurableState(),
      founding: known.founding,
      addresses: known.addresses,
      peerLedgers: known.peerLedgers,
      doubted: doubt,
    },
    index: new DecreeIndex(),
    before: CHAIN_START,
    batch: emptyBatch(),
    page: nextPage,
    pagesToRewrite: [],
    doubted: pages.map(({ page }) => page),
  }
}

/**
 * Returns `me` with the incarnation from the `Seated` record, if any. The priest may have joined the roll after the
 * page header was written.
 */
const withSeatedIncarnation = (me: Identity, { incarnation }: DurableState): Identity =>
  incarnation === null ? me : { ...me, incarnation }

/** Returns the reason why the pages, even if each is intact, do not form one ledger. Null if they do form one. */
export const doubtOfPages = (found: LedgerFolder, lastHeader: Header): string | null =>
  newestPagesGone(found, lastHeader) ?? mixedBirths(found, lastHeader) ?? nextPageGone(found) ?? unreadableMark(found)

/** Detects that the last page's mark is unreadable. It could hide a lost page, even if a later read succeeds. */
function unreadableMark({ pages }: LedgerFolder): string | null {
  const last = pages.at(-1)
  return last?.isMarked === null ? `${pageName(last.page)}: the sector of its mark cannot be read` : null
}

/** Detects that the last page is marked as followed by one that is not there. */
export const nextPageGone = ({ lostPage }: LedgerFolder): string | null =>
  lostPage === null ? null : `${pageName(lostPage)} is missing, and any page after it`

/**
 * Detects that only pages of an earlier, discarded ledger are left: a crash interrupted moving them aside, and the
 * newer ledger's pages were lost later. The old pages may be intact, but lack the promises made since.
 */
const newestPagesGone = (found: LedgerFolder, lastHeader: Header): string | null =>
  found.lastBirthAt > lastHeader.since ? PAGES_GONE : null

/** Detects a page with another birth (storage id) among this ledger's pages, for instance one copied in by hand. */
function mixedBirths(found: LedgerFolder, lastHeader: Header): string | null {
  const stray = found.currentPages.find(({ header }) => header !== null && header.me.birth !== lastHeader.me.birth)
  return stray === undefined ? null : `${pageName(stray.page)} is of another birth`
}

/**
 * Returns the reason in a `Doubted` record that was written since this ledger began, or null. A priest writes such a
 * record when it must not vote with this ledger again: a peer remembers more of the ledger than it holds, or another
 * ledger has taken its place on the roll.
 */
function recordedDoubt(scanned: ScanResult, lastHeader: Header): string | null {
  const { doubted } = stateWithLastBatch(scanned)
  return doubted === lastHeader.doubt ? null : doubted
}

function stateWithLastBatch(scanned: ScanResult): DurableState {
  const state = copyOfState(scanned.state)
  for (const { record } of scanned.last?.batch.records ?? []) applyRecord(state, record)
  return state
}

const emptyBatch = (): Batch => new BatchBuilder().build(CHAIN_START.batch + 1)
