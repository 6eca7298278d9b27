import { createHash, type Hash } from 'node:crypto'
import type { Birth } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import {
  asBuffer,
  asErrno,
  type Disk,
  type DiskFile,
  makeSubfolder,
  noSpaceError,
  readLaterOrAgain,
  removeIfThere,
  writeAll,
} from '../disk/disk.ts'
import { FrameBuffer } from '../file/checksummed-frame.ts'
import type { FileOperationQueue } from '../file/next-page.ts'
import { BLOCK_BYTES } from '../file/page.ts'
import { DISK_RESERVE_BYTES } from '../ledger.ts'
import {
  encodePiece,
  encodeSnapshotHeader,
  frameBuffer,
  frameOffset,
  PIECE_BYTES,
  PIECE_FRAME_BYTES,
  readPiece,
  readSnapshotHeader,
  receivedBytes,
  type SnapshotFile,
  type SnapshotHeader,
  snapshotFileName,
  snapshotFileOf,
} from './snapshot-file.ts'
import {
  type KeptHistory,
  type PieceRead,
  type SnapshotInfo,
  SnapshotList,
  type SnapshotStore,
  type SnapshotWriter,
} from './snapshot-store.ts'
import { SyncPace } from './sync-pace.ts'

export interface FileSnapshotsOptions {
  readonly disk: Disk
  /** The folder of the snapshots. It is made when the first one is written. */
  readonly folder: string
  readonly now: () => number
  readonly later: (call: () => void) => void
  /**
   * The ledger's queue of file operations. Sharing it ensures that only one background operation at a time competes
   * with the ledger's own writes.
   */
  readonly fileOperations: FileOperationQueue
  readonly birth: Birth
  /** Returns the id of the ledger's parliament, or null before the founding. */
  readonly parliament: () => string | null
  /** The complete snapshots found when the ledger was opened. */
  readonly found: readonly SnapshotInfo[]
  readonly history: () => KeptHistory
}

type Done = (error: Error | null) => void

/**
 * The snapshots in a priest's folder. File operations run through the shared queue. After `close`, no operation starts
 * and no callback runs, since the folder may belong to whoever reopens the ledger.
 */
export class FileSnapshots implements SnapshotStore {
  private readonly options: FileSnapshotsOptions
  private readonly list: SnapshotList
  private readonly writers: { own: FileWriter | null; received: FileWriter | null } = { own: null, received: null }
  /**
   * A read buffer for reuse; null while it is in use. V8 runs a full garbage collection after every 64 MiB of new
   * buffers, which takes seconds with a large store.
   */
  private spare: Buffer | null = null
  private isClosed = false

  constructor(options: FileSnapshotsOptions) {
    this.options = options
    this.list = new SnapshotList(options.found)
  }

  get all(): readonly SnapshotInfo[] {
    return this.list.all
  }

  /** The first decree that must stay in the ledger. */
  get firstNeeded(): number {
    return this.list.firstNeeded(this.options.history())
  }

  write(number: number): SnapshotWriter {
    this.refuseSecond(this.writers.own)
    this.writers.own = new FileWriter(this.writing({ kind: 'writing', number }), null)
    return this.writers.own
  }

  receive(info: Omit<SnapshotInfo, 'agreed'>): SnapshotWriter {
    this.refuseSecond(this.writers.received)
    const file: SnapshotFile = { kind: 'receiving', number: info.number, digest: info.digest }
    this.removeParts(({ number, digest }) => number !== info.number || digest !== info.digest)
    const writer = new FileWriter(this.writing(file), info)
    // Fail early if the rest will not fit. Otherwise the peer would send the same bytes again and again to a nearly
    // full disk.
    if (this.options.disk.freeBytes(this.options.folder) < DISK_RESERVE_BYTES + info.bytes - writer.offset)
      throw noSpaceError()
    this.writers.received = writer
    return writer
  }

  receivedOf({ number, digest, bytes }: Omit<SnapshotInfo, 'agreed'>): number {
    const path = this.path({ kind: 'receiving', number, digest })
    return Math.min(resumableBytes(this.options.disk, path), bytes)
  }

  read(number: number, offset: number, maxBytes: number, done: PieceRead): void {
    this.lend(number, offset, maxBytes, (bytes, error) => done(bytes && new Uint8Array(bytes), error))
  }

  lend(number: number, offset: number, maxBytes: number, done: PieceRead): void {
    const { disk, later } = this.options
    const info = this.list.find(number)
    const answer = (bytes: Uint8Array | null, why = '', cause: Error | null = null): void => {
      if (this.isClosed) return
      const error = () =>
        new ParliamentError('LEDGER_FAILED', `snapshot ${number} cannot be read at ${offset}: ${why}`, undefined, {
          cause,
        })
      done(bytes, bytes === null ? error() : null)
    }
    if (info === undefined) return later(() => answer(null, 'there is none'))
    if (offset >= info.bytes) return later(() => answer(new Uint8Array(0)))
    const pieceAt = offset - (offset % PIECE_BYTES)
    this.run((finished) => {
      const buffer = this.spare ?? frameBuffer()
      this.spare = null
      const arrived = (error: Error | null, bytes: Uint8Array): void => {
        // `finished` may start the next read synchronously. That read must not reuse `buffer` while we still need its
        // bytes, so `buffer` goes back into `spare` only at the end.
        finished()
        const piece = error === null ? readPiece(asBuffer(bytes), pieceAt, info.bytes) : null
        if (piece === null) answer(null, error?.message ?? 'its bytes are damaged there', error)
        else answer(piece.subarray(offset - pieceAt, offset - pieceAt + maxBytes))
        this.spare = buffer
      }
      // Look up the path only when the read starts, since the file is renamed once a majority has agreed on the
      // snapshot.
      readLaterOrAgain(disk, this.pathOf(info.number), frameOffset(offset), PIECE_FRAME_BYTES, arrived, buffer)
    })
  }

  agree(number: number, done?: () => void): void {
    if (this.list.find(number)?.agreed !== false) return done?.()
    const { disk, folder } = this.options
    this.run((release) => {
      const finished = (): void => {
        release()
        done?.()
      }
      const info = this.list.find(number)
      if (info?.agreed !== false) return finished()
      try {
        disk.rename(this.path({ kind: 'saved', number }), this.path({ kind: 'agreed', number }))
      } catch {
        return finished()
      }
      disk.syncFolder(folder, (error) => {
        // The snapshot may have been removed during the fsync.
        if (error === null && this.list.find(number) === info) this.keep({ ...info, agreed: true })
        if (error !== null && !this.isClosed && !undoAgreement(disk, folder, number)) this.list.delete(number)
        // Release the queue only after updating `list`: the next operation may read the snapshot under its new name.
        finished()
      })
    })
  }

  remove(number: number, unreadable?: Error | null): void {
    this.list.delete(number)
    if (unreadable?.cause) return
    for (const kind of ['saved', 'agreed'] as const) this.removeFile({ kind, number })
  }

  hold(number: number): () => void {
    return this.list.hold(number, () => this.removeSuperseded())
  }

  giveUpHeldDecrees(): boolean {
    return this.list.giveUpHeldDecrees(this.options.history())
  }

  /** Stops starting file operations. Must be called before the ledger's lock is released. */
  close(): void {
    this.isClosed = true
    for (const writer of [this.writers.own, this.writers.received]) writer?.close()
  }

  private writing(file: SnapshotFile): WritingOptions {
    const { disk, folder, now, later, birth, parliament } = this.options
    return {
      disk,
      folder,
      now,
      later,
      path: this.path(file),
      number: file.number,
      run: (operation) => this.run(operation),
      headerOf: ({ number, digest, bytes }) => ({ number, digest, bytes, parliament: parliament(), birth }),
      publish: (info, isWanted, done) => this.publish(file, info, isWanted, done),
      removeFile: () => this.removeFile(file),
    }
  }

  /** Renames a written and verified file to its snapshot name, fsyncs the folder, and adds it to `list`. */
  private publish(file: SnapshotFile, info: SnapshotInfo, isWanted: () => boolean, done: Done): void {
    const { disk, folder } = this.options
    const { number, agreed } = info
    this.run((finished) => {
      const end = (error: unknown): void => {
        if (error !== null || !isWanted()) this.unpublish(info)
        else {
          if (agreed) this.removeFile({ kind: 'saved', number })
          this.keep(info)
        }
        finished()
        if (isWanted()) done(error === null ? null : asErrno(error))
      }
      if (!isWanted()) return finished()
      // While replaying decrees after a restart, this priest may rewrite a snapshot that is already agreed. Discard the
      // duplicate.
      if (!agreed && this.list.find(number)?.agreed === true) {
        this.removeFile(file)
        finished()
        return done(null)
      }
      try {
        disk.rename(this.path(file), this.path({ kind: agreed ? 'agreed' : 'saved', number }))
      } catch (error) {
        finished()
        return done(asErrno(error))
      }
      disk.syncFolder(folder, end)
    })
  }

  /** Gives up a new file, which may have replaced that of a listed snapshot. */
  private unpublish({ number, digest, agreed }: SnapshotInfo): void {
    const before = this.list.find(number)
    if (before?.agreed === agreed && before.digest !== digest) this.list.delete(number)
    this.removeFile({ kind: agreed ? 'agreed' : 'saved', number })
  }

  private keep(info: SnapshotInfo): void {
    this.list.put(info)
    this.removeSuperseded()
    if (!info.agreed) return
    this.run((finished) => {
      try {
        this.removeParts(({ number }) => number <= info.number)
      } catch {
        // Ignore the error: the next snapshot or open removes the partial files.
      }
      finished()
    })
  }

  removeSuperseded(): void {
    for (const { number } of this.list.superseded(this.options.history())) this.remove(number)
  }

  /**
   * Queues the removal of a file. It stays if a listed snapshot has that name by then. If the removal fails, the next
   * open removes the file.
   */
  private removeFile(file: SnapshotFile): void {
    this.run((finished) => {
      const path = this.path(file)
      const isListed = this.list.find(file.number) !== undefined && this.pathOf(file.number) === path
      if (!isListed) removeIfThere(this.options.disk, path)
      finished()
    })
  }

  /** Removes the partially received snapshots that `isUseless` selects. */
  private removeParts(isUseless: (part: Pick<SnapshotInfo, 'number' | 'digest'>) => boolean): void {
    const { disk, folder } = this.options
    for (const name of disk.list(folder) ?? []) {
      const file = snapshotFileOf(name)
      if (file?.kind === 'receiving' && isUseless(file)) removeIfThere(disk, `${folder}/${name}`)
    }
  }

  private refuseSecond(writer: FileWriter | null): void {
    if (writer?.isOver === false) throw new Error('another snapshot is being written: finish or abandon that one first')
  }

  private run(operation: (finished: () => void) => void): void {
    this.options.fileOperations.run((finished) => (this.isClosed ? finished() : operation(finished)))
  }

  private path(file: SnapshotFile): string {
    return `${this.options.folder}/${snapshotFileName(file)}`
  }

  private pathOf(number: number): string {
    return this.path({ kind: this.list.find(number)?.agreed === true ? 'agreed' : 'saved', number })
  }
}

/**
 * Renames `N.snapshot` to `N.saved`, and returns whether the rename has worked. After a failed fsync of the folder, the
 * name `N.snapshot` may exist only in the OS cache, and no later fsync would make it durable. The file is not deleted,
 * since it may be the last copy from which a paused law can start.
 *
 * If the rename fails too, the next start trusts `N.snapshot`. After a power loss the priest may then lack its
 * snapshot, and must get one from a peer.
 */
export function undoAgreement(disk: Disk, folder: string, number: number): boolean {
  const pathAs = (kind: 'agreed' | 'saved'): string => `${folder}/${snapshotFileName({ kind, number })}`
  try {
    disk.rename(pathAs('agreed'), pathAs('saved'))
    return true
  } catch {
    return false
  }
}

interface WritingOptions {
  readonly disk: Disk
  readonly folder: string
  readonly path: string
  readonly number: number
  readonly now: () => number
  readonly later: (call: () => void) => void
  /** Adds an operation to the ledger's queue of file operations. */
  readonly run: (operation: (finished: () => void) => void) => void
  readonly headerOf: (info: Omit<SnapshotInfo, 'agreed'>) => SnapshotHeader
  /** Renames the verified file to its snapshot name, unless `isWanted` returns false by then. */
  readonly publish: (info: SnapshotInfo, isWanted: () => boolean, done: Done) => void
  readonly removeFile: () => void
}

/**
 * Writes one snapshot file, a frame (checksummed chunk) at a time.
 * - A snapshot from another priest: each frame is synced before the next is written, so that the transfer can resume
 *   after a crash.
 * - This priest's own: several frames may share an fsync, since an unfinished file is deleted after a crash.
 */
class FileWriter implements SnapshotWriter {
  readonly offset: number
  /** Finished, abandoned or failed: nothing more is written. */
  isOver = false
  /** Whether this priest's own snapshot was abandoned. It is then not published, even if completely written. */
  private isGivenUp = false
  private readonly options: WritingOptions
  /** The number, digest and size that the sending priest announced; null for this priest's own snapshot. */
  private readonly promised: Omit<SnapshotInfo, 'agreed'> | null
  /** The running digest of the written bytes. Used only for this priest's own snapshot. */
  private readonly hash = createHash('sha256')
  private readonly frames = new FrameBuffer()
  /** The buffer for the next frame. Its first `gathered` bytes are filled. */
  private readonly piece = Buffer.allocUnsafe(PIECE_BYTES)
  private gathered = 0
  private readonly pace = new SyncPace()
  /** Where in the snapshot the next frame begins. */
  private writtenTo: number
  private file: DiskFile | null = null
  /** Whether a file operation is in flight, during which the file must not be closed. */
  private isBusy = false

  constructor(options: WritingOptions, promised: Omit<SnapshotInfo, 'agreed'> | null) {
    this.options = options
    this.promised = promised
    this.offset = promised === null ? 0 : Math.min(resumableBytes(options.disk, options.path), promised.bytes)
    this.writtenTo = this.offset
  }

  write(piece: Uint8Array, done: Done): void {
    const { now, later } = this.options
    const taken = Math.min(piece.length, PIECE_BYTES - this.gathered)
    this.piece.set(piece.subarray(0, taken), this.gathered)
    this.gathered += taken
    if (this.gathered < PIECE_BYTES) return later(() => this.isOver || done(null))
    const written = (error: Error | null): void => {
      if (error !== null || taken === piece.length) done(error)
      else this.write(piece.subarray(taken), done)
    }
    this.step((file, end) => {
      this.writeFrame(file)
      if (this.promised === null && !this.pace.wrote()) return later(() => end(null))
      const begun = now()
      file.sync((error) => {
        this.pace.synced(now() - begun)
        end(error)
      })
    }, written)
  }

  finish(done: (info: SnapshotInfo | null, error: Error | null) => void): void {
    this.step(
      (file, end) => {
        if (this.gathered > 0) this.writeFrame(file)
        writeAll(file, encodeSnapshotHeader(this.options.headerOf(this.infoOfWritten())), 0)
        file.sync(end)
      },
      (error) => {
        if (error === null) this.readBack(done)
        else done(null, error)
      },
    )
  }

  abandon(): void {
    this.close()
    if (this.promised !== null || this.isGivenUp) return
    this.isGivenUp = true
    this.options.removeFile()
  }

  /** Stops writing and closes the file, without removing it. */
  close(): void {
    this.isOver = true
    if (this.isBusy) return
    this.file?.close()
    this.file = null
  }

  private writeFrame(file: DiskFile): void {
    const { disk, folder } = this.options
    // Keep `DISK_RESERVE_BYTES` free for promises and votes, which matter more than a snapshot.
    if (disk.freeBytes(folder) < DISK_RESERVE_BYTES + PIECE_FRAME_BYTES) throw noSpaceError()
    const piece = this.piece.subarray(0, this.gathered)
    writeAll(file, encodePiece(this.frames, this.writtenTo, piece), frameOffset(this.writtenTo))
    if (this.promised === null) this.hash.update(piece)
    this.writtenTo += this.gathered
    this.gathered = 0
  }

  private infoOfWritten(): SnapshotInfo {
    const { promised, writtenTo: bytes } = this
    const { number } = this.options
    if (promised === null) return { number, digest: digestOf(this.hash.copy()), bytes, agreed: false }
    if (bytes !== promised.bytes)
      throw new Error(`the received snapshot ${number} has ${bytes} bytes instead of ${promised.bytes}`)
    return { ...promised, agreed: true }
  }

  /**
   * Reads the file back to verify its header, checksums and digest, and then publishes it. A successful write alone is
   * not trusted.
   */
  private readBack(done: (info: SnapshotInfo | null, error: Error | null) => void): void {
    const info = this.infoOfWritten()
    const hash = createHash('sha256')
    const buffer = frameBuffer()
    const publish = (): void => {
      this.close()
      this.options.publish(
        info,
        () => !this.isGivenUp,
        (error) => done(error === null ? info : null, error),
      )
    }
    const readFrom = (offset: number): void => {
      if (offset >= info.bytes) return publish()
      this.step(
        (_, end) => this.readPiece(info, offset, hash, buffer, end),
        (error) => (error === null ? readFrom(offset + PIECE_BYTES) : done(null, error)),
      )
    }
    this.step(
      (_, end) => this.checkHeader(end),
      (error) => (error === null ? readFrom(0) : done(null, error)),
    )
  }

  private checkHeader(end: Done): void {
    const { disk, path } = this.options
    readLaterOrAgain(disk, path, 0, BLOCK_BYTES, (error, bytes) => {
      const isDamaged = error === null && readSnapshotHeader(asBuffer(bytes)) === null
      end(isDamaged ? new Error(`${path} was written, and its header is damaged when it is read back`) : error)
    })
  }

  private readPiece(info: SnapshotInfo, offset: number, hash: Hash, buffer: Buffer, end: Done): void {
    const { disk, path } = this.options
    const arrived = (error: Error | null, bytes: Uint8Array): void => {
      if (error !== null) return end(error)
      const piece = readPiece(asBuffer(bytes), offset, info.bytes)
      if (piece === null) return end(new Error(`${path} was written, and is damaged at ${offset} when it is read back`))
      hash.update(piece)
      const isRight = offset + PIECE_BYTES < info.bytes || digestOf(hash) === info.digest
      end(isRight ? null : new Error(`${path} was read back, and has another digest than ${info.digest}`))
    }
    readLaterOrAgain(disk, path, frameOffset(offset), PIECE_FRAME_BYTES, arrived, buffer)
  }

  private step(act: (file: DiskFile, end: Done) => void, done: Done): void {
    const { run, later, removeFile } = this.options
    run((finished) => {
      if (this.isOver) return finished()
      this.isBusy = true
      const end = (error: unknown): void => {
        this.isBusy = false
        finished()
        if (this.isOver) return this.close()
        if (error === null) return done(null)
        this.close()
        removeFile()
        done(asErrno(error))
      }
      try {
        this.file ??= this.open()
        act(this.file, end)
      } catch (error) {
        later(() => end(error))
      }
    })
  }

  private open(): DiskFile {
    const { disk, folder, path } = this.options
    if (this.offset > 0) return disk.reopen(path)
    makeSubfolder(disk, folder)
    return disk.create(path)
  }
}

const digestOf = (hash: Hash): string => hash.digest('hex').slice(0, 32)

/** Returns where a transfer into `path` resumes. A file with hard links is begun anew, to leave its other names alone. */
function resumableBytes(disk: Disk, path: string): number {
  try {
    return disk.isShared?.(path) ? 0 : receivedBytes(disk.size(path))
  } catch {
    return 0
  }
}
