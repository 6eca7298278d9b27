import { SNAPSHOTS_LEVEL } from '@paxon/law'
import { type DurableState, heldToOf, invariant, type LedgerRecord, type Run } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { asBuffer, asErrno, type Disk, type DiskFile, readLaterOrAgain, writeAll } from '../disk/disk.ts'
import { CutError, type Ledger, type Opened, type ReadError } from '../ledger.ts'
import { noteFailedSync } from '../opening/torn-write.ts'
import { FileNotes } from '../snapshots/file-notes.ts'
import { FileSnapshots } from '../snapshots/file-snapshots.ts'
import type { SnapshotInfo } from '../snapshots/snapshot-store.ts'
import { type Batch, BatchBuilder, type ChainLink, SECTOR_BYTES } from './batch.ts'
import { copyOfState } from './checkpoint.ts'
import { applyBatch, type DecreeIndex, type DecreeRange, readDecrees } from './decree-index.ts'
import {
  FileOperationQueue,
  makePage,
  markFollowed,
  type NewPage,
  type OpenPage,
  type Owner,
  PageGoneError,
  PagePreallocator,
  removePreallocatedFile,
  sealOf,
} from './next-page.ts'
import { type Kept, pageName, type Seal, sealOffset } from './page.ts'

/** What `openLedger` passes to the `FileLedger` after recovery. */
export interface FileLedgerOptions {
  readonly disk: Disk
  /** The folder of the pages (log segment files). */
  readonly folder: string
  readonly snapshotsFolder: string
  /** The complete snapshots found on disk. */
  readonly snapshots: readonly SnapshotInfo[]
  readonly now: () => number
  readonly later: (call: () => void) => void
  /** The maximum size to which new pages are preallocated. */
  readonly pageBytes: number
  readonly opened: Opened
  readonly owner: Owner
  /** The recovered state. The ledger takes ownership: the caller must not modify it afterwards. */
  readonly state: DurableState
  readonly index: DecreeIndex
  readonly page: OpenPage
  /** The offset in `page` at which the last batch ends. */
  readonly end: number
  /** The number and chain hash of the last batch. */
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
 *     any of these ── a write or sync fails, or the page is gone ──▶ failed
 *     idle or failed ── close() was called ──▶ closing ──▶ closed
 *     making page ── abandon() ──▶ abandoning ── the step in flight ends ──▶ abandoned
 *     any other but closed ── abandon() ──▶ abandoned
 */
type Stage =
  /** No batch is in flight. */
  | { readonly kind: 'idle' }
  /** The batch and its seal (commit record) are written, and their fsync is in flight. */
  | { readonly kind: 'writing'; readonly since: number; readonly seal: Seal }
  /** The page is full, and the file for the next one is not preallocated yet. */
  | { readonly kind: 'awaiting page'; readonly since: number }
  /** The next page is being written with the batch in it and renamed into place, or the current one is being marked. */
  | { readonly kind: 'making page'; readonly since: number }
  /**
   * A write or fsync failed, and nothing more is written. We must not retry: a second fsync could report success
   * although the data is lost.
   */
  | { readonly kind: 'failed' }
  /** Nothing more is written. The files are closed after the last operation on them, and then the lock is released. */
  | { readonly kind: 'closing' }
  | { readonly kind: 'closed' }
  /** `abandon` was called while a page was being created. The lock is held until its file operations have ended. */
  | { readonly kind: 'abandoning' }
  | { readonly kind: 'abandoned' }

/** How many index ranges one `read` call may combine. Each range costs one disk read. */
const RANGES_MAX = 64
/**
 * Once a `read` has collected this many bytes it reads no further range, since a large reply is slow on a slow link.
 */
const ENOUGH_BYTES = 64 * 1024

const nobody = (): void => undefined

/**
 * The file-backed `Ledger`. One batch is in flight at a time: its records are written, then its seal (commit record),
 * and one fsync makes both durable. Records appended meanwhile form the next batch.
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
  /** Callbacks to run once the lock is released; null until `close` or `abandon` is called. */
  private closers: (() => void)[] | null = null
  private page: OpenPage
  private pageFile: PageFile
  private end: number
  private link: ChainLink
  private readonly pageSizes: Map<number, number>
  /** The arguments of the latest {@link cut} call. The truncation happens only when the next page file begins. */
  private wishedCut = { before: 1, historyBytes: 0 }
  /** The state after all batches written to the current page, including one whose fsync is in flight. */
  private readonly state: DurableState
  private owner: Owner
  /**
   * Whether the next batch must begin a new page file, even if it fits into the current one. Set by `raiseFormat` and
   * `cutNow`.
   */
  private mustRollOver = false
  /** The durable commit index as of the last synced batch. `read` returns no decree above it. */
  private syncedHeldTo: number
  /** Collects the records of the next batch. */
  private nextBatch = new BatchBuilder()
  /** Holds the batch in flight. Swapped with `nextBatch` at each flush, so that both buffers are reused. */
  private currentBatch = new BatchBuilder()
  /** How many records were appended, including those ignored because the ledger was closing or had failed. */
  private appended = 0
  /** The value of `appended` after the last record that was not ignored. */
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
    // A truncation takes effect only with a new page file, so we need disk space for one. Without that space, a restart
    // can still help, since it begins with a small page.
    const hasRoom = freeBytes >= 2 * this.preallocator.sizeAfter(this.page.size)
    if (!hasRoom || this.keptByNextPage() === this.owner.kept) return
    this.mustRollOver = true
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
    this.mustRollOver = true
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
    // If an fsync is in flight, we have to wait anyway, so encode the records now. Otherwise leave that to `flush`, so
    // that encoding does not delay this priest's outgoing messages.
    if (this.syncingSince !== null) this.nextBatch.encode()
    return this.appended
  }

  flush(): void {
    if (this.stage.kind !== 'idle' || (this.nextBatch.isEmpty && !this.mustRollOver)) return
    // Writes and fsyncs succeed on a deleted file too, but the next start would not find the batch.
    const path = `${this.options.folder}/${pageName(this.page.page)}`
    if (this.page.file.isAt?.(path) === false) return this.fail(new PageGoneError(path))
    const batch = this.nextBatch.build(this.link.batch + 1, this.owner.format)
    const { nextBatch } = this
    this.nextBatch = this.currentBatch
    this.currentBatch = nextBatch
    const since = this.options.now()
    const hasRoom = this.end + batch.bytes.length <= this.page.size
    if (hasRoom && !this.mustRollOver) this.writeAndSync(batch, since, this.acceptedTo)
    else this.rollOver(batch, since, this.acceptedTo)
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
   * Extends `run` with the decrees that follow it, reading one index range at a time. If votes arrived out of order,
   * each range may have just one decree. Returning a single range would then cost a peer that is catching up one round
   * trip per decree.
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

  /** Writes a batch and its seal (commit record) into the page, and starts the fsync that makes both durable. */
  private writeAndSync(batch: Batch, since: number, position: number): void {
    const { file, seals } = this.page
    const seal = sealOf(this.link, batch, this.end, this.options.disk.bootId)
    invariant(batch.bytes.length % SECTOR_BYTES === 0, 'a batch shares no sector with the next one')
    invariant(seal.end <= this.page.size, 'a batch is written into room that the page already has')
    this.stage = { kind: 'writing', since, seal }
    try {
      writeAll(file, batch.bytes, seal.from)
      writeAll(file, seals.encode(seal, batch.bytes), sealOffset(seal.batch))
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

  /** Begins the next page (log segment file) with `batch` as its first batch. Both become durable together. */
  private rollOver(batch: Batch, since: number, position: number): void {
    const { disk, folder } = this.options
    const owner = { ...this.owner, kept: this.keptByNextPage() }
    this.mustRollOver = false
    this.stage = { kind: 'awaiting page', since }
    this.preallocator.take((file) => {
      invariant(this.stage.kind === 'awaiting page', 'a ledger that has failed or was abandoned makes no page')
      this.stage = { kind: 'making page', since }
      const contents = { page: this.page.page + 1, owner, state: this.state, before: this.link, batch }
      makePage(disk, folder, file, contents, (error, made) => {
        if (this.stage.kind === 'abandoning') this.releaseAfterPage(made)
        else if (made === null) this.fail(asErrno(error))
        else this.leavePageFor(made, () => this.goOnIn(made, owner.kept, batch, position))
      })
    })
  }

  /** Marks the current page as followed by `next`. That closes its file, so `pageFile` moves on at once. */
  private leavePageFor(next: NewPage, then: () => void): void {
    this.pageFile = new PageFile(next.file)
    markFollowed(this.options.disk, this.options.folder, this.page, (error) => {
      if (this.stage.kind === 'abandoning') this.release('abandoned')
      else if (error === null) then()
      else this.fail(asErrno(error))
    })
  }

  private goOnIn(made: NewPage, kept: Kept | null, batch: Batch, position: number): void {
    this.page = made
    this.pageSizes.set(made.page, made.size)
    this.advance(batch, made.batchFrom, made.link)
    if (kept !== null) this.removeCutPages(kept)
    // A closing ledger needs another page only if it still has something to write.
    if (this.closers === null || !this.nextBatch.isEmpty || this.mustRollOver)
      this.preallocator.prepare(made.size, made.end)
    this.synced(position)
  }

  /**
   * Returns the truncation point to record in the next page's header: the first page and decree to keep. Older pages
   * are removed only after that header is durable. So if a page is missing, recovery can tell whether it was removed on
   * purpose or lost.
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

  /** Returns the oldest page that must be kept to retain `wishedCut.historyBytes` of history. */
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

  /**
   * Removes the pages before `kept.page`, and the snapshots and change records (`notes`) that are now obsolete. If
   * removing a page fails, the next open retries.
   */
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

  /** Reports the batch in flight as durable and starts the next. Does nothing if the ledger failed during the fsync. */
  private synced(position: number): void {
    const since = this.syncingSince
    if (since === null) return
    invariant(position <= this.acceptedTo, 'a record that was ignored is never reported as synced')
    const syncs = this.stage.kind === 'making page' ? 3 : 1
    this.stage = { kind: 'idle' }
    this.syncedHeldTo = heldToOf(this.state)
    this.onSynced(position, this.link.batch, this.options.now() - since, syncs)
    this.flush()
    if (this.closers !== null) this.closeWhenIdle()
  }

  private preallocationFailed(error: NodeJS.ErrnoException): void {
    // A closing ledger has written its last batch and needs no further page, so the error is harmless.
    if (this.stage.kind === 'closing') removePreallocatedFile(this.options.disk, this.options.folder)
    else this.fail(error)
  }

  private fail(error: NodeJS.ErrnoException): void {
    const { stage } = this
    if (stage.kind !== 'idle' && !('since' in stage)) return
    this.stage = { kind: 'failed' }
    const { disk, folder, owner, later } = this.options
    // Delete the preallocated next page first. On a full disk, `noteFailedSync` needs that space for its marker file.
    this.preallocator.close()
    if (!(error instanceof PageGoneError)) removePreallocatedFile(disk, folder)
    if (stage.kind === 'writing') noteFailedSync(disk, folder, { page: this.page.page, start: owner.start }, stage.seal)
    // Report asynchronously: right after the ledger is opened, the caller has not set `onFailed` yet.
    later(() => {
      if (this.stage.kind !== 'abandoning' && this.stage.kind !== 'abandoned') this.onFailed(error)
    })
    if (this.closers !== null) this.closeWhenIdle()
  }

  /**
   * Closes the files after the last operation on them, and then releases the lock. Does nothing while a batch is in
   * flight.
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

  /** Completes an `abandon` that had to wait for a new page. `made` is null if creating the page failed. */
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
      readLaterOrAgain(disk, path, offset, end - offset, (error, bytes) => {
        finished()
        const decrees = error === null ? readDecrees(asBuffer(bytes), range, maxBytes) : []
        if (decrees.length > 0) done({ from, decrees }, null)
        else done({ from, decrees }, unreadableDecree(path, from, error))
      })
    })
  }
}

/**
 * Wraps the current page's file so that it is closed once, and never with an fsync in flight: by the time the fsync
 * runs, the descriptor could belong to another file.
 */
class PageFile {
  private readonly file: DiskFile
  private stage: 'idle' | 'syncing' | 'to be closed' | 'closed' = 'idle'

  constructor(file: DiskFile) {
    this.file = file
  }

  /** Fsyncs the file. If `close` is called meanwhile, `done` is not called. */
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

/** @param cause the disk's error, or null if the read succeeded but the bytes are damaged */
function unreadableDecree(path: string, number: number, cause: Error | null): ParliamentError {
  const why = cause?.message ?? 'its bytes are damaged there'
  return new ParliamentError('LEDGER_FAILED', `decree ${number} cannot be read from ${path}: ${why}`, undefined, {
    cause,
  })
}
