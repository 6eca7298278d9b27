import {
  asBuffer,
  asErrno,
  type Disk,
  errorCode,
  makeSubfolder,
  readLaterOrAgain,
  removeIfThere,
  writeAll,
} from '../disk/disk.ts'
import { FrameBuffer, frameAt } from '../file/checksummed-frame.ts'
import type { FileOperationQueue } from '../file/next-page.ts'

/**
 * Identifies the law's state after decree `number`. The digests show whether stored notes (change records) were written
 * for the same sequence of decrees.
 */
export interface NotedLaw {
  readonly number: number
  readonly digest: string
  readonly decreesDigest: string
}

export interface FileNotesOptions {
  readonly disk: Disk
  /**
   * The folder for the files of notes (change records). It is the snapshot folder, so that the folder fsync for a
   * snapshot also makes the names of earlier note files durable.
   */
  readonly folder: string
  /** Shared with the snapshots, so that notes are synced before a snapshot that is begun after them. */
  readonly fileOperations: FileOperationQueue
}

/** One file of notes (change records), with a line for each decree from `after + 1` to `to`. */
interface Part {
  readonly name: string
  readonly after: number
  readonly to: number
  /** The contents; null once they are written to the file. */
  lines: Buffer | null
}

/** Notes are buffered in memory until they reach this size, or until a snapshot is saved. */
export const NOTES_FILE_BYTES = 256 * 1024
/** The maximum number of files kept in memory for a retry after a failed write. */
const UNWRITTEN_MAX = 16
const FIRST_BYTES = 1024
const LINE_END = 0x0a

const placeOf = ({ number, decreesDigest, digest }: NotedLaw): string =>
  `${number}.${decreesDigest.slice(0, 8)}${digest.slice(0, 8)}`
const NAME = /^notes-(\d+\.[0-9a-f]{16})-(\d+\.[0-9a-f]{16})$/

/**
 * Stores a short note (change record) for each applied decree, so that watches can replay the history.
 *
 * Each file's name has digests of the law's state before and after its decrees. So the files form a chain, in which
 * each begins where the previous one ends. We use only the unbroken chain that ends at the current state. A missing or
 * foreign file therefore shortens the history, and is never mistaken for "nothing changed".
 */
export class FileNotes {
  /** Called when a file is damaged or could not be written, so that the notes only begin after decree `to`. */
  onLost: (to: number, why: string) => void = () => {}
  private readonly options: FileNotesOptions
  private parts: Part[] = []
  /** The newest notes, buffered until they form a `Part`. */
  private open = { after: 0, place: '', lines: Buffer.alloc(0), length: 0 }
  private to = 0
  private lastRead: { readonly part: Part; readonly lines: Buffer } | null = null
  private readonly unwritten: Part[] = []
  private isClosed = false

  constructor(options: FileNotesOptions) {
    this.options = options
  }

  /** The first decree from which every applied decree has a note. */
  get from(): number {
    return (this.parts[0] ?? this.open).after + 1
  }

  /**
   * Resumes from the state `law`. Keeps only the files that lead up to that state without a gap. Notes of later decrees
   * are removed, and written again as the law replays those decrees.
   */
  goOnFrom(law: NotedLaw): void {
    const names = new Set([...this.namesOnDisk(), ...this.parts.map(({ name }) => name)])
    const byEnd = new Map([...names].map((name) => [NAME.exec(name)?.[2], name]))
    this.parts = []
    for (let place = placeOf(law), name = byEnd.get(place); name && names.delete(name); name = byEnd.get(place)) {
      const to = Number.parseInt(place, 10)
      place = NAME.exec(name)?.[1] ?? ''
      this.parts.push({ name, after: Number.parseInt(place, 10), to, lines: null })
    }
    this.parts.reverse()
    for (const name of names) this.remove(name)
    this.begin(law)
  }

  /**
   * Adds the note of the decree that the law has just applied. The note must not contain a newline.
   *
   * @param isSaved whether a snapshot as of this decree is about to begin
   */
  add(law: NotedLaw, note: Uint8Array, isSaved: boolean): void {
    if (law.number !== this.to + 1) return this.goOnFrom(law)
    const { open } = this
    const end = open.length + note.length
    if (end >= open.lines.length) open.lines = Buffer.concat([open.lines], 2 * end + FIRST_BYTES)
    if (note.length === 1) open.lines[open.length] = note[0] ?? 0
    else if (note.length > 0) open.lines.set(note, open.length)
    open.lines[end] = LINE_END
    open.length = end + 1
    this.to += 1
    if (!isSaved && open.length < NOTES_FILE_BYTES) return
    const lines = open.lines.subarray(0, open.length)
    const part = { name: `notes-${open.place}-${placeOf(law)}`, after: open.after, to: this.to, lines }
    this.parts.push(part)
    this.begin(law)
    for (const each of [...this.unwritten.splice(0), part])
      if (each.lines !== null && this.parts.includes(each)) this.write(each, each.lines)
  }

  /**
   * Reads the notes of up to `count` decrees after decree `after`. May return fewer, and returns none below
   * {@link from}. After an `error` of the disk, a later call may succeed. May call `done` synchronously.
   */
  read(after: number, count: number, done: (notes: readonly Uint8Array[], error?: Error) => void): void {
    if (after + 1 < this.from) return done([])
    const { open, lastRead } = this
    const part = this.parts.find(({ to }) => to > after)
    if (part === undefined) return done(linesIn(open.lines.subarray(0, open.length), after - open.after, count))
    const lines = lastRead?.part === part ? lastRead.lines : part.lines
    if (lines !== null) return done(linesIn(lines, after - part.after, count))
    const { disk, folder } = this.options
    const path = `${folder}/${part.name}`
    const load = (end: (error: unknown) => void): void =>
      readLaterOrAgain(disk, path, 0, disk.size(path), (error, bytes) => {
        if (error !== null) return end(error)
        const frame = frameAt(asBuffer(bytes), 0, bytes.length)
        if (frame?.head === headOf(part)) this.lastRead = { part, lines: asBuffer(frame.body) }
        else this.lose(part, 'its bytes are damaged')
        end(null)
      })
    this.run(load, (error) => {
      if (errorCode(error) === 'ENOENT') this.lose(part, asErrno(error).message)
      // Any other error says nothing about the file's bytes, so the file stays.
      else if (error !== null) return done([], asErrno(error))
      this.read(after, count, done)
    })
  }

  /** Removes the files whose notes are all for decrees below `before`. */
  cut(before: number): void {
    for (const { name, to } of this.parts) if (to < before) this.remove(name)
    this.parts = this.parts.filter(({ to }) => to >= before)
  }

  /** Stops starting file operations, since the folder may next belong to whoever reopens the ledger. */
  close(): void {
    this.isClosed = true
  }

  private begin(law: NotedLaw): void {
    this.to = law.number
    this.open = { after: law.number, place: placeOf(law), lines: Buffer.alloc(0), length: 0 }
  }

  private namesOnDisk(): string[] {
    try {
      return (this.options.disk.list(this.options.folder) ?? []).filter((name) => NAME.test(name))
    } catch {
      return []
    }
  }

  private write(part: Part, lines: Buffer): void {
    const { disk, folder } = this.options
    const store = (end: (error: unknown) => void): void => {
      makeSubfolder(disk, folder)
      const frames = new FrameBuffer()
      frames.add(headOf(part), [lines])
      const file = disk.create(`${folder}/${part.name}`)
      const written = (error: unknown) => {
        file.close()
        if (error === null) part.lines = null
        end(error)
      }
      try {
        writeAll(file, frames.view(), 0)
      } catch (error) {
        return written(error)
      }
      file.sync(written)
    }
    this.run(store, (error) => {
      if (error === null) return
      if (this.unwritten.length < UNWRITTEN_MAX) this.unwritten.push(part)
      else this.lose(part, asErrno(error).message)
    })
  }

  /** Drops a file of notes, and all earlier ones, since the history must have no gap. */
  private lose(part: Part, why: string): void {
    if (!this.parts.includes(part)) return
    this.cut(part.to + 1)
    this.onLost(part.to, `${part.name}: ${why}`)
  }

  /** Queues a read or write of one file of notes. `done` is not called after {@link close}. */
  private run(operation: (end: (error: unknown) => void) => void, done: (error: unknown) => void): void {
    this.options.fileOperations.run((finished) => {
      if (this.isClosed) return finished()
      const end = (error: unknown) => {
        finished()
        if (!this.isClosed) done(error)
      }
      try {
        operation(end)
      } catch (error) {
        end(error)
      }
    })
  }

  private remove(name: string): void {
    const { disk, folder, fileOperations } = this.options
    fileOperations.run((finished) => {
      if (!this.isClosed) removeIfThere(disk, `${folder}/${name}`)
      finished()
    })
  }
}

const headOf = ({ name }: Part): string => JSON.stringify({ name })

function linesIn(bytes: Buffer, skipped: number, count: number): Uint8Array[] {
  const lines: Uint8Array[] = []
  for (let at = 0, from = 0, line = 0; at < bytes.length && lines.length < count; at++) {
    if (bytes[at] !== LINE_END) continue
    if (line++ >= skipped) lines.push(new Uint8Array(bytes.buffer, bytes.byteOffset + from, at - from))
    from = at + 1
  }
  return lines
}
