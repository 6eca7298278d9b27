import { crc32 } from 'node:zlib'
import { FIRST_LEVEL } from '@paxon/law'
import { applyRecord, type DurableState, emptyDurableState, type Identity, type Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import type { Disk } from '../disk/disk.js'
import { type Batch, BatchBuilder, CHAIN_START, type ChainLink, sameLink } from '../file/batch.js'
import { copyOfState, writeCheckpoint } from '../file/checkpoint.js'
import { DecreeIndex } from '../file/decree-index.js'
import type { Owner } from '../file/next-page.js'
import { type Header, pageName } from '../file/page.js'
import type { OpeningCase } from '../ledger.js'
import type { SnapshotInfo } from '../snapshots/snapshot-store.js'
import {
  chooseSnapshot,
  goOnFrom,
  isBehind,
  readSnapshotFolder,
  type SnapshotChoice,
  type SnapshotFolder,
  withoutOutdated,
} from './opening-snapshots.js'
import {
  type IntactPage,
  type LedgerFolder,
  latestFormat,
  latestStart,
  readPageHeaders,
  type ScanResult,
  scanPages,
} from './read-pages.js'
import type { PendingBatch } from './torn-write.js'

/**
 * Decides in which state a ledger is when it is opened; docs/internals/LEDGER.md has the table of cases. Nothing is
 * written here: open-ledger.ts does what was decided.
 */

/** What an opening found, and what the page with which it ends begins with. */
export interface Opening {
  readonly case: OpeningCase
  readonly findings: readonly string[]
  readonly owner: Owner
  /** The state before the first batch of the fresh page. */
  readonly state: DurableState
  readonly index: DecreeIndex
  readonly before: ChainLink
  /**
   * The first batch of the fresh page: it repeats the last batch that was found. Nobody knows whether that one was ever
   * synced, since the process may have died between the write and the sync, and the old file may never be synced again.
   */
  readonly batch: Batch
  /** The number of the fresh page: a new one, or that of the last page, which it then replaces. */
  readonly page: number
  /** To be written again first: after a sync that failed, their last batch or their name may be in memory only. */
  readonly pagesToRewrite: readonly IntactPage[]
  /** Pages to be moved into a folder of their own once the fresh page is there. */
  readonly doubted: readonly number[]
  /** Pages that were cut from the ledger, to be removed once the fresh page is there. */
  readonly cutPages: readonly number[]
  /** The sizes of the pages that stay, without the fresh one. */
  readonly pageSizes: ReadonlyMap<number, number>
  readonly snapshots: SnapshotFolder
  /** The snapshot from which the law starts. */
  readonly chosen: SnapshotInfo | null
  /** Whether the ledger held less than that snapshot, and goes on from it. */
  readonly goesOnFromSnapshot: boolean
  /** Where that leaves decrees behind: the pages that stay, and may have the last of them. Null where it does not. */
  readonly sharedPages: readonly number[] | null
}

export interface LedgerFolders {
  readonly pages: string
  readonly snapshots: string
}

/** @param folder the priest's own folder, DIR/NAME, or where else a ledger lies */
export const foldersIn = (folder: string | LedgerFolders): LedgerFolders =>
  typeof folder === 'string' ? { pages: `${folder}/ledger`, snapshots: `${folder}/snapshots` } : folder

/** Who opens the ledger, and where a new birth comes from. */
export interface LedgerOpener {
  readonly name: Name
  readonly drawBirth: () => Identity['birth']
  /** The highest format of pages that is read; default: the highest that this program knows. */
  readonly latestFormat?: number
}

/** The reason for a doubt is kept in page headers, which have one block. */
const DOUBT_CHARACTERS_MAX = 500

/**
 * Reads the folder of a ledger and decides on its case, and reads its snapshots. Yields between pages.
 * @throws ParliamentError USAGE for the folder of another name or a later format, WRONG_PARLIAMENT for pages of two
 *    parliaments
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
    cutPages: [],
    pageSizes: new Map(),
    // Those that are there belong to another birth.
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

/** A ledger that begins, without what only one that goes on can have. */
type Begun = Omit<Opening, 'cutPages' | 'pageSizes' | 'snapshots' | 'chosen' | 'goesOnFromSnapshot' | 'sharedPages'>

const PAGES_GONE = 'pages were put aside here, and those that took their place are gone'

/** Case "foreign". */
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

/** Case "new". */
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

/** Cases "whole", "torn" and "damaged, restated": the ledger goes on with the same birth. */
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
    doubted: found.doubtedPages.map((doubted) => doubted.page),
    cutPages: [...found.cutPages, ...found.currentPages.filter(isCut)].map((old) => old.page),
    pageSizes: new Map(
      found.currentPages.filter((old) => old.page !== page && !isCut(old)).map((old) => [old.page, old.size]),
    ),
    snapshots,
    chosen,
    goesOnFromSnapshot,
    // Behind damage, any number of pages may stay that have only later decrees.
    sharedPages: leavesDecrees ? staying.slice(0, whole.writtenTo < chosen.number ? undefined : 1) : null,
  }
}

/**
 * Whether the last page holds byte for byte what the fresh one will, and nothing else. Then the fresh page replaces it:
 * a priest that is started and killed again and again while it replays its law must not fill its disk with a page for
 * each start.
 */
function repeatsLastPage(found: LedgerFolder, scanned: ScanResult, last: PendingBatch, header: Header): boolean {
  const { state, torn } = scanned
  const isSound = [torn, found.doubtedPages].every(({ length }) => length === 0)
  if (!isSound || !sameLink(last.before, header.before)) return false
  const checkpoint = writeCheckpoint(state)
  return checkpoint.length === header.restatement.bytes && crc32(checkpoint) === header.restatement.crc
}

/**
 * Case "in doubt": the ledger gets a new birth. That is on no roll, so the priest neither promises nor votes with it.
 * Only the founding and the addresses are kept, which tell the learner to which parliament it belongs and whom it can
 * ask, and how far the ledgers of its peers had got.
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

/** The law gave this birth a seat after the header was written, and the incarnation comes with the seat. */
const withSeatedIncarnation = (me: Identity, { incarnation }: DurableState): Identity =>
  incarnation === null ? me : { ...me, incarnation }

/** Why pages do not belong together, although each of them may be intact; null where they do. */
export const doubtOfPages = (found: LedgerFolder, lastHeader: Header): string | null =>
  newestPagesGone(found, lastHeader) ?? mixedBirths(found, lastHeader)

/**
 * The pages of the last birth are gone, and older pages are left that a crash kept from being moved away. These may be
 * intact, and yet do not know the promises that were made since.
 */
const newestPagesGone = (found: LedgerFolder, lastHeader: Header): string | null =>
  found.lastBirthAt > lastHeader.since ? PAGES_GONE : null

/** A page of another birth was put among the pages of this one, by hand for instance. */
function mixedBirths(found: LedgerFolder, lastHeader: Header): string | null {
  const stray = found.currentPages.find(({ header }) => header !== null && header.me.birth !== lastHeader.me.birth)
  return stray === undefined ? null : `${pageName(stray.page)} is of another birth`
}

/**
 * Why this birth must not vote any more, by a record `Doubted`: a peer remembers more of it than the ledger holds, or
 * its seat was given to another ledger.
 */
function recordedDoubt(scanned: ScanResult, lastHeader: Header): string | null {
  const { doubted } = stateWithLastBatch(scanned)
  return doubted === lastHeader.doubt ? null : doubted
}

/** The state including the last batch. */
function stateWithLastBatch(scanned: ScanResult): DurableState {
  const state = copyOfState(scanned.state)
  for (const { record } of scanned.last?.batch.records ?? []) applyRecord(state, record)
  return state
}

const emptyBatch = (): Batch => new BatchBuilder().build(CHAIN_START.batch + 1)
