import { crc32 } from 'node:zlib'
import { type DurableState, type Identity, invariant } from '@paxon/synod'
import {
  asErrno,
  type Disk,
  type DiskFile,
  isDiskFullError,
  isTemporaryError,
  removeIfThere,
  writeAll,
  writeZeros,
} from '../disk/disk.js'
import { type Batch, type ChainLink, nextLink, zeroSectors } from './batch.js'
import { writeCheckpoint } from './checkpoint.js'
import { BODY_FROM, encodeHeader, encodeSeal, type Kept, pageName, type Seal, sealOffset } from './page.js'

/**
 * How the next page is made: its file is preallocated while the page before it is written, then its first bytes are
 * written, and only then the file gets the name of a page.
 */

/** Whose ledger it is: what stays the same from page to page while the ledger is open. */
export interface Owner {
  readonly me: Identity
  readonly start: number
  readonly since: number
  readonly doubt: string | null
  /** The format of pages, which is the feature level that the parliament has reached. */
  readonly format: number
  /** What is left of a ledger that was cut; null where nothing was. */
  readonly kept: Kept | null
}

/** What a new page begins with. */
export interface PageContents {
  readonly page: number
  readonly owner: Owner
  /** The state before the first batch. */
  readonly state: DurableState
  readonly before: ChainLink
  readonly batch: Batch
}

/** The page that is written in. */
export interface OpenPage {
  readonly page: number
  readonly file: DiskFile
  readonly size: number
}

export interface NewPage extends OpenPage {
  /** Where the first batch begins. */
  readonly batchFrom: number
  /** Where the first batch ends. */
  readonly end: number
  readonly link: ChainLink
}

/** The room for further batches, at least, in a page whose first batch fills the preallocated file. */
const ROOM_BYTES = 64 * 1024

/**
 * Makes a page of a preallocated file: its first batch is written and sealed in it, the file is synced, renamed, and
 * the folder is synced. So a page is there whole or not at all, and a file without a seal never has a page's name.
 */
export function makePage(
  disk: Disk,
  folder: string,
  preallocated: PreallocatedFile,
  contents: PageContents,
  done: (error: NodeJS.ErrnoException | null, made: NewPage | null) => void,
): void {
  const { file } = preallocated
  const fail = (error: unknown): void => {
    file.close()
    done(asErrno(error), null)
  }
  try {
    const { bytes, batchFrom, link } = encodePage(contents, disk.bootId)
    writeAll(file, bytes, 0)
    // A new page costs three syncs, so one that its checkpoint nearly fills would make each batch that slow.
    const least = Math.max(preallocated.size, bytes.length + Math.min(ROOM_BYTES, batchFrom - BODY_FROM))
    const fits = bytes.length <= preallocated.size
    if (fits) writeZeros(file, preallocated.size, least)
    const size = fits ? least : extend(file, bytes.length, batchFrom)
    const made: NewPage = { page: contents.page, file, size, batchFrom, end: bytes.length, link }
    publishPage(disk, folder, file, contents.page, (error) => (error === null ? done(null, made) : fail(error)))
  } catch (error) {
    fail(error)
  }
}

/**
 * Makes room behind a first batch that fills the file. A page with a large checkpoint gets half of the checkpoint's
 * size, since the next page repeats the checkpoint. On a disk that is nearly full the page makes do with {@link
 * ROOM_BYTES}.
 *
 * @returns the size of the page
 */
function extend(file: DiskFile, end: number, checkpointEnd: number): number {
  const size = end + ROOM_BYTES
  writeZeros(file, end, size)
  const wished = Math.max(size, end + Math.ceil(checkpointEnd / 2))
  try {
    writeZeros(file, size, wished)
    return wished
  } catch (error) {
    if (!isDiskFullError(error)) throw error
    file.cut(size)
    return size
  }
}

/** Syncs a file that was written under the preallocated name, gives it the name of the page, and syncs the folder. */
export function publishPage(
  disk: Disk,
  folder: string,
  file: DiskFile,
  page: number,
  done: (error: unknown) => void,
): void {
  file.sync((error) => {
    if (error !== null) return done(error)
    try {
      disk.rename(preallocatedPath(folder), `${folder}/${pageName(page)}`)
    } catch (refused) {
      return done(refused)
    }
    disk.syncFolder(folder, done)
  })
}

function encodePage(
  contents: PageContents,
  boot: string | null,
): { bytes: Buffer; batchFrom: number; link: ChainLink } {
  const { page, owner, state, before, batch } = contents
  const { format, ...whose } = owner
  const checkpoint = writeCheckpoint(state)
  const batchFrom = BODY_FROM + checkpoint.length
  const bytes = Buffer.alloc(batchFrom + batch.bytes.length)
  encodeHeader({
    format,
    page,
    ...whose,
    parliament: state.founding?.parliament ?? null,
    before,
    restatement: { bytes: checkpoint.length, crc: crc32(checkpoint) },
  }).copy(bytes)
  const older: Seal = { ...before, from: batchFrom, end: batchFrom, zeros: 0, boot }
  encodeSeal(older).copy(bytes, sealOffset(older.batch))
  const newest = sealOf(before, batch, batchFrom, boot)
  encodeSeal(newest).copy(bytes, sealOffset(newest.batch))
  checkpoint.copy(bytes, BODY_FROM)
  batch.bytes.copy(bytes, batchFrom)
  return { bytes, batchFrom, link: newest }
}

export function sealOf(before: ChainLink, batch: Batch, from: number, boot: string | null): Seal {
  const { chain } = nextLink(before, batch)
  return { batch: batch.number, chain, from, end: from + batch.bytes.length, zeros: zeroSectors(batch.bytes), boot }
}

/**
 * A file of zeros that is no page yet. Syncing bytes that the disk has room for already is fastest, and cannot fail
 * because the disk is full.
 */
export interface PreallocatedFile {
  readonly file: DiskFile
  readonly size: number
}

/** The one name under which pages are made. A file that is found there is removed. */
export const preallocatedPath = (folder: string): string => `${folder}/blank`

/**
 * Gives back the room of a preallocated file that becomes no page: others on that disk may need it, and its priest may
 * never start again. To be called only while the ledger's lock is held, since afterwards the file may belong to another
 * opening. If the removal fails or does not reach the disk, the next opening removes the file.
 */
export const removePreallocatedFile = (disk: Disk, folder: string): void =>
  removeIfThere(disk, preallocatedPath(folder))

/** Preallocates a file before it returns, without a sync: for the page with which an opening ends. */
export function preallocateNow(disk: Disk, folder: string, size: number): PreallocatedFile {
  const file = disk.create(preallocatedPath(folder))
  try {
    writeZeros(file, 0, size)
  } catch (error) {
    file.close()
    throw error
  }
  return { file, size }
}

/** How many zeros are written and synced at a time. Between two such steps a batch has its turn at the disk. */
const STEP_BYTES = 256 * 1024
/**
 * So many steps are taken as one where they are all due. With large values a batch fills several times as much of the
 * page as one step does of the next, and each full page would have to wait.
 */
const STEPS_AT_ONCE_MAX = 8

/**
 * How many times the size of the page before it a file may have: an opening ends with a small page, and the pages after
 * it grow.
 */
const GROWTH = 2
/** The next file is ready when this part of the page before it is used. */
const READY_PART = 0.75

/**
 * Preallocates the file of the next page while the current page is written, in small synced steps that keep pace with
 * the page. So a full page hardly ever has to wait for the next one. If little is written, there are few steps, and
 * most batches have the disk to themselves.
 */
export class PagePreallocator {
  private readonly disk: Disk
  private readonly folder: string
  private readonly sizeMax: number
  private readonly fileOperations: FileOperationQueue
  private readonly onFailed: (error: NodeJS.ErrnoException) => void
  private ready: PreallocatedFile | null = null
  /** Who waits for the file; null while nobody does. */
  private taker: ((file: PreallocatedFile) => void) | null = null
  private isClosed = false
  /** The size of the file that is yet to be created; null where none is. */
  private sizeToCreate: number | null = null
  /** The file that is being filled with zeros. */
  private filling: { readonly file: DiskFile; readonly size: number; filledTo: number; isStepping: boolean } | null =
    null
  /** How many bytes of the file are due for each byte that is written into the page. */
  private bytesPerPageByte = 0
  private dueBytes = 0
  /** The next step, while it waits for its turn at the disk. */
  private queuedStep: ((done: () => void) => void) | null = null

  constructor(
    disk: Disk,
    folder: string,
    sizeMax: number,
    fileOperations: FileOperationQueue,
    onFailed: (error: NodeJS.ErrnoException) => void,
  ) {
    this.disk = disk
    this.folder = folder
    this.sizeMax = sizeMax
    this.fileOperations = fileOperations
    this.onFailed = onFailed
  }

  /**
   * Begins the next file, for a current page of this size that is written up to `pageEnd`. The file before must have
   * been taken and renamed.
   */
  prepare(pageSize: number, pageEnd: number): void {
    invariant(this.ready === null && this.filling === null, 'one file at a time is prepared as the next page')
    const size = this.sizeAfter(pageSize)
    this.bytesPerPageByte = size / (READY_PART * pageSize)
    this.dueBytes = pageEnd * this.bytesPerPageByte
    this.sizeToCreate = size
    this.proceed()
  }

  /** The size of the file that follows a page of this size. */
  sizeAfter(pageSize: number): number {
    return Math.min(this.sizeMax, GROWTH * pageSize)
  }

  /** Must be called with the number of bytes that were written into the current page. */
  written(bytes: number): void {
    this.dueBytes += bytes * this.bytesPerPageByte
    this.proceed()
  }

  /** Calls `taker` at once if the file is ready, and else as soon as it is. */
  take(taker: (file: PreallocatedFile) => void): void {
    invariant(this.taker === null, 'one batch at a time waits for the next page')
    this.taker = taker
    this.handOver()
    this.proceed()
  }

  /**
   * No further step is begun. One that is under way closes its file when it ends, and may still fail. May be called
   * again.
   */
  close(): void {
    this.isClosed = true
    this.ready?.file.close()
    this.ready = null
    if (this.filling === null || this.filling.isStepping) return
    this.filling.file.close()
    this.filling = null
  }

  /** Begins the next step if it is due. */
  private proceed(): void {
    if (this.isClosed) return
    if (this.sizeToCreate !== null) this.create(this.sizeToCreate)
    const { filling } = this
    // A batch that waits for its page has no sync under way, so the step takes that place and does not queue.
    if (this.taker !== null && this.queuedStep !== null) return this.queuedStep(() => {})
    if (filling === null || filling.isStepping) return
    if (filling.filledTo >= this.dueBytes && this.taker === null) return
    filling.isStepping = true
    const step = (done: () => void): void => {
      if (this.queuedStep !== step) return done()
      this.queuedStep = null
      const due = Math.ceil((this.dueBytes - filling.filledTo) / STEP_BYTES)
      const steps = Math.min(Math.max(1, due), STEPS_AT_ONCE_MAX)
      const to = Math.min(filling.filledTo + steps * STEP_BYTES, filling.size)
      const stepped = (error: NodeJS.ErrnoException | null): void => {
        filling.isStepping = false
        this.stepped(filling.file, to, error)
        done()
      }
      if (this.isClosed) return stepped(null)
      filling.file.fill(filling.filledTo, to, stepped)
    }
    this.queuedStep = step
    this.fileOperations.run(step)
    if (this.taker !== null) step(() => {})
  }

  /**
   * Where the process has no file descriptor left, the next batch tries again. If a batch already waits for the page,
   * there is no next one: then a sync of the folder is asked for, which needs a descriptor too and waits until there is
   * one.
   */
  private create(size: number): void {
    try {
      this.filling = { file: this.disk.create(preallocatedPath(this.folder)), size, filledTo: 0, isStepping: false }
      this.sizeToCreate = null
    } catch (error) {
      if (!isTemporaryError(error)) this.createFailed(error)
      else if (this.taker !== null)
        this.disk.syncFolder(this.folder, (failed) => (failed === null ? this.proceed() : this.createFailed(failed)))
    }
  }

  private createFailed(error: unknown): void {
    this.sizeToCreate = null
    this.onFailed(asErrno(error))
  }

  private stepped(file: DiskFile, to: number, error: NodeJS.ErrnoException | null): void {
    const { filling } = this
    if (filling === null) return
    if (this.isClosed || error !== null) {
      this.filling = null
      file.close()
      if (error !== null) this.onFailed(error)
      return
    }
    filling.filledTo = to
    if (to < filling.size) return this.proceed()
    this.filling = null
    this.ready = { file, size: filling.size }
    this.handOver()
  }

  private handOver(): void {
    const { ready, taker } = this
    if (ready === null || taker === null) return
    this.ready = this.taker = null
    taker(ready)
  }
}

/**
 * Does one file operation after another: reads, the steps of preallocation and those of snapshots. The batch under way
 * does not queue here, so a ledger has at most two operations at once. Node has four threads for them, and needs the
 * same threads to resolve names.
 */
export class FileOperationQueue {
  private readonly waiting: ((done: () => void) => void)[] = []
  private isBusy = false

  /** The operation must call `done` once, at once or later. */
  run(operation: (done: () => void) => void): void {
    this.waiting.push(operation)
    this.next()
  }

  private next(): void {
    // Operations that end at once are run in a loop, since thousands of them would overflow the stack.
    while (!this.isBusy) {
      const operation = this.waiting.shift()
      if (operation === undefined) return
      this.isBusy = true
      let hasReturned = false
      operation(() => {
        this.isBusy = false
        if (hasReturned) this.next()
      })
      hasReturned = true
    }
  }
}
