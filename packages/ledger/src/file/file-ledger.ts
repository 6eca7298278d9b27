import { SNAPSHOTS_LEVEL } from '@paxon/law'
import { type DurableState, heldToOf, invariant, type LedgerRecord, type Run } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { asBuffer, asErrno, type Disk, type DiskFile, writeAll } from '../disk/disk.js'
import { CutError, type Ledger, type Opened, type ReadError } from '../ledger.js'
import { noteFailedSync } from '../opening/torn-write.js'
import { FileNotes } from '../snapshots/file-notes.js'
import { FileSnapshots } from '../snapshots/file-snapshots.js'
import type { SnapshotInfo } from '../snapshots/snapshot-store.js'
import { type Batch, BatchBuilder, type ChainLink, SECTOR_BYTES } from './batch.js'
import { copyOfState } from './checkpoint.js'
import { applyBatch, type DecreeIndex, type DecreeRange, readDecrees } from './decree-index.js'
import {
  FileOperationQueue,
  makePage,
  type NewPage,
  type OpenPage,
  type Owner,
  PagePreallocator,
  removePreallocatedFile,
  sealOf,
} from './next-page.js'
import { encodeSeal, type Kept, pageName, type Seal, sealOffset } from './page.js'

/** What an opening hands over to the ledger that goes on from it. */
export interface FileLedgerOptions {
  readonly disk: Disk
  /** The folder of the pages. */
  readonly folder: string
  readonly snapshotsFolder: string
  /** All that are complete. */
  readonly snapshots: readonly SnapshotInfo[]
  readonly now: () => number
  readonly later: (call: () => void) => void
  /** The size of the pages to come. */
  readonly pageBytes: number
  readonly opened: Opened
  readonly owner: Owner
  /** Belongs to the ledger from here on: nobody else may change it. */
  readonly state: DurableState
  readonly index: DecreeIndex
  readonly page: OpenPage
  /** The end of the last batch in the page. */
  readonly end: number
  /** The last batch. */
  readonly link: ChainLink
  /** The size of each page, in the order of their numbers. */
  readonly pageSizes: ReadonlyMap<number, number>
  readonly unlock: () => void
}

/**
 * What a ledger is doing. Every transition is listed here:
 *
 *     idle ── flush, the batch fits into the page ──▶ writing ── synced ──▶ idle
 *     idle ── flush, it does not fit ──▶ awaiting page ──▶ making page ── synced ──▶ idle
 *     any of these ── a write or sync fails ──▶ failed
 *     idle or failed ── close() was called ──▶ closing ──▶ closed
 *     making page ── abandon() ──▶ abandoning ── the page has its name ──▶ abandoned
 *     any other but closed ── abandon() ──▶ abandoned
 */
type Stage =
  /** No batch is under way. */
  | { readonly kind: 'idle' }
  /** The batch and its seal are written into the page, and one sync makes both durable. */
  | { readonly kind: 'writing'; readonly since: number; readonly seal: Seal }
  /** The page is full, and the file for the next one is not preallocated yet. */
  | { readonly kind: 'awaiting page'; readonly since: number }
  /** The next page is being made with the batch in it: the names in the folder are about to change. */
  | { readonly kind: 'making page'; readonly since: number }
  /** No record is written any more: a sync that fails once and "succeeds" the next time has saved nothing. */
  | { readonly kind: 'failed' }
  /** Nothing more is written. The files are closed after the last operation on them, and then the lock is released. */
  | { readonly kind: 'closing' }
  | { readonly kind: 'closed' }
  /** The lock is held until the page that is being made has its name. */
  | { readonly kind: 'abandoning' }
  | { readonly kind: 'abandoned' }

/** One answer has decrees from so many places in the files at most. */
const RANGES_MAX = 64
/** An answer with so many bytes gets none from a further place: over a slow link a large one takes long. */
const ENOUGH_BYTES = 64 * 1024

const nobody = (): void => undefined

/**
 * A ledger in files. One batch is under way at a time: its records are written, then its seal, then one sync makes both
 * durable. Records that arrive meanwhile gather for the next batch.
 */
export class FileLedger implements Ledger {
  readonly opened: Opened
  onSynced: Ledger['onSynced'] = nobody
  onFailed: Ledger['onFailed'] = nobody
  readonly snapshots: FileSnapshots
  readonly notes: FileNotes
  private historyBytes = 0
  private readonly options: FileLedgerOptions
  private readonly fileOperations = new FileOperationQueue()
  private readonly preallocator: PagePreallocator
  private stage: Stage = { kind: 'idle' }
  /** Whom to call once the lock is released; null until somebody closes or abandons the ledger. */
  private closers: (() => void)[] | null = null
  private page: OpenPage
  private pageFile: PageFile
  private end: number
  private link: ChainLink
  private readonly pageSizes: Map<number, number>
  /** What was last asked for with {@link cut}. */
  private wishedCut = { before: 1, historyBytes: 0 }
  /** Includes the batch under way. */
  private readonly state: DurableState
  private owner: Owner
  /** The next batch must begin a page, because the page that is written in has an older format. */
  private mustTurnPage = false
  /** `heldTo` of the state as of the last synced batch: nothing above it is read back. */
  private syncedHeldTo: number
  /** Takes the records of the next batch. */
  private nextBatch = new BatchBuilder()
  /**
   * Holds the bytes of the batch under way. The two builders change places with each batch, so that their buffers are
   * used again.
   */
  private currentBatch = new BatchBuilder()
  /**
   * How many records were appended. Those that were ignored count too, because the ledger was being closed or had
   * failed.
   */
  private appended = 0
  /** The position of the last record that was not ignored. */
  private acceptedTo = 0

  constructor(options: FileLedgerOptions) {
    this.options = options
    this.opened = options.opened
    this.page = options.page
    this.pageFile = new PageFile(options.page.file)
    this.end = options.end
    this.link = options.link
    this.pageSizes = new Map(options.pageSizes)
    this.state = options.state
    this.owner = options.owner
    this.syncedHeldTo = heldToOf(options.state)
    const { disk, folder, pageBytes, later, snapshotsFolder, snapshots: found } = options
    this.snapshots = new FileSnapshots({
      disk,
      folder: snapshotsFolder,
      now: options.now,
      later,
      fileOperations: this.fileOperations,
      birth: options.opened.me.birth,
      parliament: () => this.state.founding?.parliament ?? null,
      found,
      history: () => ({ bytes: this.historyBytes, keptFrom: this.keptFrom, bytesAfter: (n) => this.bytesAfter(n) }),
    })
    this.notes = new FileNotes({ disk, folder: snapshotsFolder, fileOperations: this.fileOperations })
    this.preallocator = new PagePreallocator(disk, folder, pageBytes, this.fileOperations, (error) =>
      this.preallocationFailed(error),
    )
    this.preallocator.prepare(this.page.size, this.end)
  }

  get durableState(): DurableState {
    return copyOfState(this.state)
  }

  get bytes(): number {
    let bytes = 0
    for (const size of this.pageSizes.values()) bytes += size
    return bytes
  }

  get keptFrom(): number {
    return this.owner.kept?.from ?? 1
  }

  get historyFrom(): number {
    const { keptFrom, snapshots } = this
    if (keptFrom === 1) return 1
    return (snapshots.all.find(({ agreed, number }) => agreed && number + 1 >= keptFrom)?.number ?? this.heldTo) + 1
  }

  bytesAfter(number: number): number {
    return this.options.index.bytesAfter(number)
  }

  keepHistory(bytes: number): void {
    this.historyBytes = bytes
  }

  cutNow(freeBytes: number): void {
    if (this.closers !== null) return
    this.snapshots.removeSuperseded()
    // The page after an opening is small, so a restart helps where there is no room for one of the usual size.
    const hasRoom = freeBytes >= 2 * this.preallocator.sizeAfter(this.page.size)
    if (!hasRoom || this.keptByNextPage() === this.owner.kept) return
    this.mustTurnPage = true
    this.flush()
  }

  get heldTo(): number {
    return this.syncedHeldTo
  }

  get freeBytes(): number {
    return this.options.disk.freeBytes(this.options.folder)
  }

  get syncingSince(): number | null {
    return 'since' in this.stage ? this.stage.since : null
  }

  raiseFormat(format: number): void {
    if (format <= this.owner.format || this.closers !== null) return
    this.owner = { ...this.owner, format }
    this.mustTurnPage = true
  }

  cut(before: number, historyBytes = 0): void {
    this.wishedCut = { before, historyBytes }
  }

  append(records: readonly LedgerRecord[]): number {
    this.appended += records.length
    if (this.closers === null && this.stage.kind !== 'failed') {
      for (const record of records) this.nextBatch.add(record)
      this.acceptedTo = this.appended
    }
    // While the disk is busy there is time to encode. Otherwise flush() does it: messages to other priests must not
    // wait for it.
    if (this.syncingSince !== null) this.nextBatch.encode()
    return this.appended
  }

  flush(): void {
    if (this.stage.kind !== 'idle' || (this.nextBatch.isEmpty && !this.mustTurnPage)) return
    const batch = this.nextBatch.build(this.link.batch + 1, this.owner.format)
    const { nextBatch } = this
    this.nextBatch = this.currentBatch
    this.currentBatch = nextBatch
    const since = this.options.now()
    const hasRoom = this.end + batch.bytes.length <= this.page.size
    if (hasRoom && !this.mustTurnPage) this.writeAndSync(batch, since, this.acceptedTo)
    else this.turnPage(batch, since, this.acceptedTo)
  }

  read(after: number, maxBytes: number, done: (run: Run, error: ReadError | null) => void): void {
    const from = after + 1
    if (from < this.keptFrom) {
      const error = new CutError(from, this.keptFrom)
      return this.options.later(() => done({ from, decrees: [] }, error))
    }
    if (this.rangeFrom(from) === null) this.options.later(() => done({ from, decrees: [] }, null))
    else this.readOn({ from, decrees: [] }, maxBytes, RANGES_MAX, done)
  }

  private rangeFrom(from: number): DecreeRange | null {
    const range = from <= this.syncedHeldTo ? this.options.index.find(from) : null
    return range && { ...range, from, to: Math.min(range.to, this.syncedHeldTo) }
  }

  /**
   * Adds decrees of the ranges that follow. Votes that came in another order than that of their numbers leave ranges of
   * single decrees, and a peer on a long way would need a round trip for each.
   */
  private readOn(
    run: Run,
    bytesLeft: number,
    rangesLeft: number,
    done: (run: Run, error: ReadError | null) => void,
  ): void {
    const range = rangesLeft > 0 && bytesLeft > 0 ? this.rangeFrom(run.from + run.decrees.length) : null
    if (range === null) return done(run, null)
    this.readRange(range, bytesLeft, ({ decrees }, error) => {
      if (run.decrees.length === 0 && error !== null) return done(run, error)
      const bytes = decrees.reduce((sum, { length }) => sum + length, 0)
      if (error !== null || (run.decrees.length > 0 && bytes > bytesLeft)) return done(run, null)
      this.readOn(
        { from: run.from, decrees: [...run.decrees, ...decrees] },
        Math.min(bytesLeft, ENOUGH_BYTES) - bytes,
        decrees.length < range.to - range.from + 1 ? 0 : rangesLeft - 1,
        done,
      )
    })
  }

  close(done: () => void): void {
    const { kind } = this.stage
    if (kind === 'closed' || kind === 'abandoned') return this.options.later(done)
    if (this.closers !== null) {
      this.closers.push(done)
      return
    }
    this.closers = [done]
    this.flush()
    this.closeWhenIdle()
  }

  abandon(): void {
    const { kind } = this.stage
    if (kind === 'closed' || kind === 'abandoning' || kind === 'abandoned') return
    this.stage = { kind: 'abandoning' }
    this.closers ??= []
    this.preallocator.close()
    this.snapshots.close()
    this.notes.close()
    this.pageFile.close()
    if (kind !== 'making page') this.release('abandoned')
  }

  /** Writes a batch and its seal into the page, and begins the sync that makes both durable. */
  private writeAndSync(batch: Batch, since: number, position: number): void {
    const { file } = this.page
    const seal = sealOf(this.link, batch, this.end, this.options.disk.bootId)
    invariant(batch.bytes.length % SECTOR_BYTES === 0, 'a batch shares no sector with the next one')
    invariant(seal.end <= this.page.size, 'a batch is written into room that the page already has')
    this.stage = { kind: 'writing', since, seal }
    try {
      writeAll(file, batch.bytes, seal.from)
      writeAll(file, encodeSeal(seal), sealOffset(seal.batch))
    } catch (error) {
      this.fail(asErrno(error))
      return
    }
    this.pageFile.sync((error) => {
      if (error === null) this.synced(position)
      else this.fail(error)
    })
    this.advance(batch, seal.from, seal)
    this.preallocator.written(batch.bytes.length)
  }

  /** The page is full: the batch becomes the first of the next page, and is durable together with it. */
  private turnPage(batch: Batch, since: number, position: number): void {
    const { disk, folder } = this.options
    const owner = { ...this.owner, kept: this.keptByNextPage() }
    this.mustTurnPage = false
    this.stage = { kind: 'awaiting page', since }
    this.preallocator.take((file) => {
      invariant(this.stage.kind === 'awaiting page', 'a ledger that has failed or was abandoned makes no page')
      this.stage = { kind: 'making page', since }
      const contents = { page: this.page.page + 1, owner, state: this.state, before: this.link, batch }
      makePage(disk, folder, file, contents, (error, made) => {
        if (this.stage.kind === 'abandoning') this.releaseAfterPage(made)
        else if (made === null) this.fail(asErrno(error))
        else this.goOnIn(made, owner.kept, batch, position)
      })
    })
  }

  private goOnIn(made: NewPage, kept: Kept | null, batch: Batch, position: number): void {
    this.pageFile.close()
    this.page = made
    this.pageFile = new PageFile(made.file)
    this.pageSizes.set(made.page, made.size)
    this.advance(batch, made.batchFrom, made.link)
    if (kept !== null) this.removeCutPages(kept)
    // Once the ledger is being closed, only what has gathered already can still need another page.
    if (this.closers === null || !this.nextBatch.isEmpty || this.mustTurnPage)
      this.preallocator.prepare(made.size, made.end)
    this.synced(position)
  }

  /**
   * What the header of the next page says of earlier pages. They are removed only once that page is durable. So a page
   * that is missing was either cut, and the last header says so, or it is damage.
   */
  private keptByNextPage(): Kept | null {
    const { kept, format } = this.owner
    const { index } = this.options
    const before = Math.min(this.wishedCut.before, this.snapshots.firstNeeded, this.syncedHeldTo + 1)
    if (format < SNAPSHOTS_LEVEL || before <= this.keptFrom) return kept
    const page = Math.min(index.firstPageOf(before) ?? Number.POSITIVE_INFINITY, this.firstPageOfHistory())
    const [first = page] = this.pageSizes.keys()
    if (page <= first) return kept
    const from = index.unbrokenFrom(before, page)
    invariant(
      from <= before && page <= this.page.page + 1,
      'a cut keeps the next page, and all decrees that are needed',
    )
    return { page, from }
  }

  /** The first of the newest pages that have the wished number of bytes together. */
  private firstPageOfHistory(): number {
    let first = this.page.page + 1
    let bytes = 0
    for (const page of [...this.pageSizes.keys()].reverse()) {
      if (bytes >= this.wishedCut.historyBytes) break
      bytes += this.options.index.usedBytesOf(page)
      first = page
    }
    return first
  }

  /** If a removal fails, the next opening removes the page. */
  private removeCutPages(kept: Kept): void {
    const { disk, folder, index } = this.options
    this.owner = { ...this.owner, kept }
    index.cutBefore(kept.from)
    this.snapshots.removeSuperseded()
    this.notes.cut(kept.from)
    for (const page of this.pageSizes.keys()) {
      if (page >= kept.page) return
      this.fileOperations.run((finished) => {
        if (this.stage.kind !== 'closed' && this.stage.kind !== 'abandoning' && this.stage.kind !== 'abandoned') {
          try {
            disk.remove(`${folder}/${pageName(page)}`)
            this.pageSizes.delete(page)
          } catch {}
        }
        finished()
      })
    }
  }

  private advance(batch: Batch, from: number, link: ChainLink): void {
    invariant(batch.number === this.link.batch + 1 && link.batch === batch.number, 'the chain of batches has no gap')
    applyBatch(this.state, this.options.index, batch, this.page.page, from)
    this.end = from + batch.bytes.length
    this.link = link
    this.currentBatch.clear()
  }

  /** The batch under way is durable, unless the ledger failed while its sync was under way. */
  private synced(position: number): void {
    const since = this.syncingSince
    if (since === null) return
    invariant(position <= this.acceptedTo, 'a record that was ignored is never reported as synced')
    const syncs = this.stage.kind === 'making page' ? 2 : 1
    this.stage = { kind: 'idle' }
    this.syncedHeldTo = heldToOf(this.state)
    this.onSynced(position, this.link.batch, this.options.now() - since, syncs)
    this.flush()
    if (this.closers !== null) this.closeWhenIdle()
  }

  private preallocationFailed(error: NodeJS.ErrnoException): void {
    // The last batch is written, so no other page is needed.
    if (this.stage.kind === 'closing') removePreallocatedFile(this.options.disk, this.options.folder)
    else this.fail(error)
  }

  private fail(error: NodeJS.ErrnoException): void {
    const { stage } = this
    if (stage.kind !== 'idle' && !('since' in stage)) return
    this.stage = { kind: 'failed' }
    const { disk, folder, owner, later } = this.options
    // This comes before the note, which needs the room on a full disk.
    this.preallocator.close()
    removePreallocatedFile(disk, folder)
    if (stage.kind === 'writing') noteFailedSync(disk, folder, { page: this.page.page, start: owner.start }, stage.seal)
    // Not at once: in the turn in which the ledger was opened, nobody has set `onFailed` yet.
    later(() => {
      if (this.stage.kind !== 'abandoning' && this.stage.kind !== 'abandoned') this.onFailed(error)
    })
    if (this.closers !== null) this.closeWhenIdle()
  }

  /**
   * Closes the files after the last operation on them, and then releases the lock. Does nothing while a batch is under
   * way.
   */
  private closeWhenIdle(): void {
    if (this.stage.kind !== 'idle' && this.stage.kind !== 'failed') return
    this.stage = { kind: 'closing' }
    this.preallocator.close()
    this.fileOperations.run((done) => {
      if (this.stage.kind === 'closing') {
        this.snapshots.close()
        this.notes.close()
        this.pageFile.close()
        this.release('closed')
      }
      done()
    })
  }

  /** The ledger was abandoned while this page was being made; null where it could not be made. */
  private releaseAfterPage(made: NewPage | null): void {
    if (made === null) removePreallocatedFile(this.options.disk, this.options.folder)
    this.release('abandoned')
    made?.file.close()
  }

  private release(kind: 'closed' | 'abandoned'): void {
    invariant(
      this.stage.kind === 'closing' || this.stage.kind === 'abandoning',
      'the lock is released once, at the end',
    )
    this.stage = { kind }
    this.options.unlock()
    for (const call of this.closers ?? []) this.options.later(call)
  }

  private readRange(
    range: DecreeRange,
    maxBytes: number,
    done: (run: Run, error: ParliamentError | null) => void,
  ): void {
    const { page, offset, end, from } = range
    const { disk, folder } = this.options
    const path = `${folder}/${pageName(page)}`
    this.fileOperations.run((finished) => {
      disk.readLater(path, offset, end - offset, (error, bytes) => {
        finished()
        const decrees = error === null ? readDecrees(asBuffer(bytes), range, maxBytes) : []
        if (decrees.length > 0) done({ from, decrees }, null)
        else done({ from, decrees }, unreadableDecree(path, from, error))
      })
    })
  }
}

/**
 * The file of the page that is written in. It is closed once, and never while a sync is under way on it: by the time of
 * the sync the descriptor could belong to another file.
 */
class PageFile {
  private readonly file: DiskFile
  private stage: 'idle' | 'syncing' | 'to be closed' | 'closed' = 'idle'

  constructor(file: DiskFile) {
    this.file = file
  }

  /** Calls nobody back once the file is to be closed. */
  sync(done: (error: NodeJS.ErrnoException | null) => void): void {
    invariant(this.stage === 'idle', 'a page is synced only while it is open, for one batch at a time')
    this.stage = 'syncing'
    this.file.sync((error) => {
      const isToBeClosed = this.stage === 'to be closed'
      this.stage = 'idle'
      if (isToBeClosed) this.close()
      else done(error)
    })
  }

  close(): void {
    if (this.stage === 'syncing') this.stage = 'to be closed'
    if (this.stage !== 'idle') return
    this.stage = 'closed'
    this.file.close()
  }
}

/** @param cause null where the disk gave bytes, and these are damaged */
function unreadableDecree(path: string, number: number, cause: Error | null): ParliamentError {
  const why = cause?.message ?? 'its bytes are damaged there'
  return new ParliamentError('LEDGER_FAILED', `decree ${number} cannot be read from ${path}: ${why}`, undefined, {
    cause,
  })
}
