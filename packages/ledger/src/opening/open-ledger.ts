import type { DurableState, Identity, Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import {
  asErrno,
  type Disk,
  type DiskFile,
  errorCode,
  isDiskFullError,
  isFileError,
  readSkippingBadSectors,
} from '../disk/disk.ts'
import { applyBatch } from '../file/decree-index.ts'
import { FileLedger } from '../file/file-ledger.ts'
import {
  makePage,
  markFollowed,
  type NewPage,
  type PageOfFormat,
  preallocateNow,
  removePreallocatedFile,
  type WholePage,
  writePage,
} from '../file/next-page.ts'
import { pageName } from '../file/page.ts'
import { undoAgreement } from '../snapshots/file-snapshots.ts'
import { snapshotFileOf } from '../snapshots/snapshot-file.ts'
import { archiveOf } from './archives.ts'
import { foldersIn, type Opening, readOpening } from './opening-cases.ts'
import { doubtedFolderName } from './read-pages.ts'
import { removeFailedSyncNote } from './torn-write.ts'

export interface OpenOptions {
  readonly disk: Disk
  /** The priest's own folder, DIR/NAME. It holds the lock file, and the pages in the subfolder `ledger`. */
  readonly folder: string
  readonly name: Name
  /**
   * Generates the random 64-bit id (birth) of a new ledger. Called if the folder is empty or the ledger in it cannot be
   * trusted.
   */
  readonly drawBirth: () => Identity['birth']
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number
  /**
   * Schedules a callback asynchronously, like `setImmediate`. Used to let other work run between pages during recovery,
   * and to answer reads that find nothing.
   */
  readonly later: (call: () => void) => void
  /** The size of a page; {@link PAGE_BYTES} by default. */
  readonly pageBytes?: number
  /**
   * Polled between the steps of recovery. Once it returns false, the lock is released and `openLedger` fails with
   * ABORTED.
   */
  readonly isWanted?: () => boolean
  /** The highest page format to accept; default: the highest that this program knows. */
  readonly latestFormat?: number
  /** Whether to archive pages that a peer's snapshot replaces, instead of removing them. */
  readonly keepsAll?: boolean
}

export const PAGE_BYTES = 8 * 1024 * 1024
/**
 * The size of the page that each open creates. It is small so that a priest that restarts repeatedly does not fill its
 * disk.
 */
const FIRST_PAGE_BYTES = 256 * 1024

export type OpenResult =
  | { readonly ok: true; readonly ledger: FileLedger }
  /**
   * - USAGE: another process has the ledger open, the folder is that of another priest, or it cannot be written.
   * - WRONG_PARLIAMENT: the folder has pages of two parliaments.
   * - LEDGER_FAILED: the disk failed.
   * - ABORTED: `isWanted` returned false.
   */
  | { readonly ok: false; readonly error: ParliamentError }

/**
 * Opens and recovers a priest's ledger, or creates one in an empty folder.
 *
 * The last batch of records that we read may exist only in the OS cache. Syncing its file again is not enough: after a
 * failed fsync, no later one makes the data durable. So opening always writes and syncs a fresh page (log segment
 * file), with a checkpoint of the state and a copy of that batch. Only then may the priest answer anything.
 */
export function openLedger(options: OpenOptions, done: (result: OpenResult) => void): void {
  new LedgerOpening(options, done).begin()
}

/** Runs the steps of one `openLedger` call. The lock is taken first, and released if any step fails. */
class LedgerOpening {
  private readonly options: OpenOptions
  private readonly done: (result: OpenResult) => void
  private readonly folder: string
  private readonly snapshotsFolder: string
  private unlock: (() => void) | null = null
  /** The fresh page's open file, once that page is durable. */
  private freshFile: DiskFile | null = null

  constructor(options: OpenOptions, done: (result: OpenResult) => void) {
    this.options = options
    this.done = done
    const { pages, snapshots } = foldersIn(options.folder)
    this.folder = pages
    this.snapshotsFolder = snapshots
  }

  begin(): void {
    const { disk, folder } = this.options
    this.attempt(() => {
      this.unlock = lockFolder(disk, folder, this.folder)
      if (this.unlock === null)
        throw new ParliamentError('USAGE', `${folder} is open in another process: end that one first`)
      this.readOn(readOpening(disk, foldersIn(folder), this.options))
    })
  }

  private readOn(reading: Generator<void, Opening>): void {
    this.attempt(() => {
      const next = reading.next()
      if (next.done === true) this.rewritePages(next.value, next.value.pagesToRewrite)
      else this.options.later(() => this.readOn(reading))
    })
  }

  /**
   * Copies the given pages into new files before anything depends on them. An fsync of the old files may have failed, or
   * a power loss has spoilt a block of them.
   */
  private rewritePages(opening: Opening, [next, ...rest]: readonly WholePage[]): void {
    if (next === undefined) return this.attempt(() => this.syncSnapshots(opening))
    this.writePage(this.folder, next, () => this.rewritePages(opening, rest))
  }

  private writePage(folder: string, page: WholePage, then: () => void): void {
    this.attempt(() =>
      writePage(this.options.disk, folder, page, (error) => (error === null ? then() : this.fail(error))),
    )
  }

  /**
   * Fsyncs the snapshot folder. The previous process may have died after renaming the chosen snapshot, before the name
   * was durable. It must be durable before we write the new page, which may drop the decrees that the snapshot covers.
   */
  private syncSnapshots(opening: Opening): void {
    const { disk } = this.options
    const { chosen, goesOnFromSnapshot } = opening
    if (chosen === null) return this.makeFreshPage(opening)
    disk.syncFolder(this.snapshotsFolder, (error) => {
      if (error === null) return this.attempt(() => this.beginArchive(opening))
      // Retrying the fsync would not make the snapshot's name durable, so the next start must not go on from it.
      // Nothing depends on it yet.
      if (goesOnFromSnapshot) undoAgreement(disk, this.snapshotsFolder, chosen.number)
      this.fail(error)
    })
  }

  private archiveFor({ owner }: Opening): string {
    return archiveOf(this.options.folder, owner.kept?.from ?? 1, owner.me.birth).folder
  }

  /**
   * Creates the archive folder for old pages, if one is needed. This comes before the new page that truncates them: if
   * we crash later, the next open sees the folder, and archives those pages instead of deleting them.
   */
  private beginArchive(opening: Opening): void {
    const { disk, keepsAll } = this.options
    if (!keepsAll || opening.sharedPages === null) return this.makeFreshPage(opening)
    const { pages, snapshots } = foldersIn(this.archiveFor(opening))
    disk.makeFolder(snapshots)
    disk.makeFolder(pages)
    const copy = ([page, ...rest]: readonly number[]): void => {
      if (page === undefined) return this.makeFreshPage(opening)
      const path = `${this.folder}/${pageName(page)}`
      const bytes = readSkippingBadSectors(disk, path, 0, disk.size(path))
      this.writePage(pages, { page, bytes }, () => this.attempt(() => copy(rest)))
    }
    copy(opening.sharedPages)
  }

  private makeFreshPage(opening: Opening): void {
    const { disk, pageBytes = PAGE_BYTES } = this.options
    const preallocated = preallocateNow(disk, this.folder, Math.min(FIRST_PAGE_BYTES, pageBytes))
    makePage(disk, this.folder, preallocated, opening, (error, made) => {
      if (made === null) return this.fail(error)
      this.freshFile = made.file
      this.markPages(opening.pagesToMark, () =>
        this.tidyUp(opening, (refused) => (refused === null ? this.finish(opening, made) : this.fail(refused))),
      )
    })
  }

  private markPages([page, ...rest]: readonly PageOfFormat[], then: () => void): void {
    if (page === undefined) return then()
    const marked = (error: unknown) => (error === null ? this.markPages(rest, then) : this.fail(error))
    this.attempt(() => markFollowed(this.options.disk, this.folder, page, marked))
  }

  /**
   * Cleans up once the new page is durable:
   * - Removes the marker file of a failed fsync.
   * - Removes or archives truncated files.
   * - Moves the files of a discarded (doubted) ledger into their own folder, where they can still be read.
   *
   * After a crash, the next open finishes the job.
   */
  private tidyUp(opening: Opening, done: (error: Error | null) => void): void {
    const { doubted, owner, snapshots, cutPages } = opening
    const archive = foldersIn(this.archiveFor(opening))
    const { disk } = this.options
    const doubtedFolder = `${this.folder}/${doubtedFolderName(owner.since)}`
    const isMoving = doubted.length + snapshots.ofOthers.length > 0
    const changed = isMoving ? [doubtedFolder, this.folder] : []
    try {
      removeFailedSyncNote(disk, this.folder)
      const isArchived = owner.kept !== null && disk.list(archive.pages) !== null
      if (isArchived) changed.push(archive.pages, archive.snapshots)
      for (const name of cutPages.map(pageName))
        if (isArchived) disk.rename(`${this.folder}/${name}`, `${archive.pages}/${name}`)
        else disk.remove(`${this.folder}/${name}`)
      for (const name of snapshots.useless) {
        const [path, file] = [`${this.snapshotsFolder}/${name}`, snapshotFileOf(name)]
        const isOlder = file?.kind === 'agreed' && file.number + 1 < (owner.kept?.from ?? 1)
        if (isArchived && isOlder) disk.rename(path, `${archive.snapshots}/${name}`)
        else disk.remove(path)
      }
      if (isMoving) disk.makeFolder(doubtedFolder)
      for (const page of doubted) disk.rename(`${this.folder}/${pageName(page)}`, `${doubtedFolder}/${pageName(page)}`)
      for (const name of snapshots.ofOthers) disk.rename(`${this.snapshotsFolder}/${name}`, `${doubtedFolder}/${name}`)
    } catch (error) {
      return done(asErrno(error))
    }
    const sync = ([folder, ...rest]: readonly string[]): void =>
      folder === undefined
        ? done(null)
        : disk.syncFolder(folder, (error) => (error === null ? sync(rest) : done(error)))
    sync(changed)
  }

  private finish(opening: Opening, made: NewPage): void {
    const { disk, now, later, pageBytes = PAGE_BYTES } = this.options
    const { state, index, owner, batch, snapshots, chosen } = opening
    applyBatch(state, index, batch, made.page, made.batchFrom)
    copyDecrees(state)
    const ledger = new FileLedger({
      disk,
      folder: this.folder,
      snapshotsFolder: this.snapshotsFolder,
      snapshots: snapshots.complete,
      now,
      later,
      pageBytes,
      opened: {
        case: opening.case,
        findings: opening.findings,
        me: owner.me,
        parliament: state.founding?.parliament ?? null,
        start: owner.start,
        batch: made.link.batch,
        format: owner.format,
        snapshot: chosen,
        lacksSnapshot: (owner.kept?.from ?? 1) > (chosen?.number ?? 0) + 1,
        ...(this.options.keepsAll && opening.sharedPages !== null && { archive: this.archiveFor(opening) }),
      },
      owner,
      state,
      index,
      page: made,
      end: made.end,
      link: made.link,
      pageSizes: new Map([...opening.pageSizes, [made.page, made.size]]),
      unlock: () => this.unlock?.(),
    })
    this.done({ ok: true, ledger })
  }

  /**
   * Runs one step of the opening, or aborts if `isWanted` returns false. No disk operation may be in flight when this
   * is called.
   */
  private attempt(act: () => void): void {
    const { folder, isWanted = () => true } = this.options
    try {
      if (!isWanted())
        throw new ParliamentError(
          'ABORTED',
          `the opening of ${folder} was ended: its ledger is not needed any more`,
          'none',
        )
      act()
    } catch (error) {
      this.fail(error)
    }
  }

  private fail(cause: unknown): void {
    this.freshFile?.close()
    // A `ParliamentError` can mean that the folder belongs to another priest, so leave its files untouched in that
    // case.
    if (this.unlock !== null && !(cause instanceof ParliamentError))
      removePreallocatedFile(this.options.disk, this.folder)
    this.unlock?.()
    const error =
      cause instanceof ParliamentError
        ? cause
        : new ParliamentError('LEDGER_FAILED', `${this.folder} cannot be opened: ${asErrno(cause).message}`, 'none', {
            cause,
          })
    this.done({ ok: false, error })
  }
}

/**
 * Error codes for a failing disk or exhausted file descriptors. Apart from these and a full disk, a file error means
 * that the folder is unsuitable for a ledger.
 */
const DISK_CODES: readonly (string | null)[] = ['EIO', 'EMFILE', 'ENFILE']

/**
 * Makes the folders and takes the kernel lock.
 * @returns null when another process holds the lock, else the function that releases it
 * @throws ParliamentError USAGE where nothing can be made or written
 */
function lockFolder(disk: Disk, folder: string, pagesFolder: string): (() => void) | null {
  try {
    // Call `makeFolder` even for a folder that exists: its creator may have been killed before the directory entry was
    // durable.
    disk.makeFolder(folder)
    disk.makeFolder(pagesFolder)
    disk.keepOutOfGit?.(folder, () => true)
    return disk.lock(`${folder}/lock`, 'signed')
  } catch (error) {
    const code = errorCode(error)
    if (!isFileError(error) || DISK_CODES.includes(code) || isDiskFullError(error)) throw error
    throw new ParliamentError(
      'USAGE',
      `${folder} cannot be the folder of a priest (${asErrno(error).message}): give another one with the option \`dir\`, or see who owns it`,
      'none',
      { cause: error },
    )
  }
}

/**
 * Replaces the decrees in `state` with copies. They are views into whole pages, and would otherwise keep those pages in
 * memory.
 */
function copyDecrees(state: DurableState): void {
  for (const { from, to, value } of state.entries.within())
    state.entries.set(from, { ...value, decree: new Uint8Array(value.decree) }, to)
}
