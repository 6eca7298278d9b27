import { SECTOR_BYTES } from '../file/batch.ts'
import { BLOCK_BYTES } from '../file/page.ts'
import { asErrno, type Disk, type DiskFile, writeZeros } from './disk.ts'

type Failure = NodeJS.ErrnoException
type Done = (error: Failure | null) => void

export interface SimulatedDiskOptions {
  /** Returns a number in [0, 1), which decides what a crash drops, and how short a short write is. */
  readonly random: () => number
  /** Calls `call` after the simulated time that syncing or reading `bytes` bytes takes. */
  readonly later: (call: () => void, bytes: number) => void
}

/** The files in a folder and below, by their paths within the folder. */
export type FolderCopy = ReadonlyMap<string, Uint8Array>

/**
 * Decides what a power loss leaves of a block that was being written: what it held before, what was written, or the
 * returned bytes, repeated. With 'sectors', a random subset of its sectors is written.
 */
export type BlockFate = (path: string, offset: number) => 'old' | 'new' | 'sectors' | Uint8Array

/** A file creation, rename or removal that no fsync of the folder has made durable yet. */
type NameChange =
  | { readonly folder: string; readonly put: string; readonly file: SimulatedFile; readonly instead: string | null }
  | { readonly folder: string; readonly remove: string }
  /** A folder was renamed. */
  | { readonly folder: string; readonly moved: string; readonly to: string }

/**
 * An in-memory disk that tracks which sectors are synced, and drops a random subset of the others in a crash.
 *
 * One simulated process uses it at a time: {@link kill} kills that process but keeps the page cache, and {@link crash}
 * simulates a power loss. Closing a file twice, or with an operation in flight, throws: on a real disk the descriptor
 * could belong to another file by then.
 */
export class SimulatedDisk implements Disk {
  bootId = 'boot-1'
  /**
   * Whether a write of more than one sector may be partial, as write(2) allows. Its first sector is stored whole, even
   * if the write reports less: a kernel stops a write only between its pages, so a kill never leaves half a seal.
   */
  shortWrites = false
  /** The limit on the total size of all files. */
  capacityBytes = Number.POSITIVE_INFINITY
  /**
   * How many more mutating operations are allowed. At 0 the process is considered dead: operations fail, and no
   * callback runs.
   */
  operationsLeft = Number.POSITIVE_INFINITY
  /** How many mutating operations were performed. */
  operations = 0
  /** How many files the process has open for writing. */
  openFiles = 0
  private readonly random: () => number
  private readonly later: (call: () => void, bytes: number) => void
  private readonly folders = new Set<string>()
  private files = new Map<string, SimulatedFile>()
  private readonly durableFiles = new Map<string, SimulatedFile>()
  private changes: NameChange[] = []
  private readonly locks = new Set<string>()
  /** Incremented when the simulated process dies, so that its pending callbacks are dropped. */
  private life = 0
  private syncsToFail = 0
  private hung: (() => void)[] | null = null

  constructor(options: SimulatedDiskOptions) {
    this.random = options.random
    this.later = options.later
  }

  /**
   * Makes the next fsync of a file or folder fail. As on Linux, the affected bytes stay readable, but no later fsync
   * makes them durable.
   */
  failNextSync(): void {
    this.syncsToFail += 1
  }

  /** Cancels every {@link failNextSync} that has not taken effect yet. */
  failNoSync(): void {
    this.syncsToFail = 0
  }

  /** Simulates a hung disk: no `sync` or `fill` completes until {@link release}. */
  hang(): void {
    this.hung ??= []
  }

  release(): void {
    const ended = this.hung ?? []
    this.hung = null
    for (const end of ended) this.later(end, 0)
  }

  /** Simulates the death of the process. Unsynced writes survive in the page cache. */
  kill(): void {
    this.life += 1
    this.locks.clear()
    this.hung = null
    this.syncsToFail = 0
    this.operationsLeft = Number.POSITIVE_INFINITY
    this.openFiles = 0
  }

  /** Simulates a power loss: a random subset of the unsynced changes is lost. */
  crash(fateOf?: BlockFate): void {
    this.kill()
    this.bootId = `boot-${Number(this.bootId.slice('boot-'.length)) + 1}`
    const isKept = this.someOf()
    for (const change of this.changes) {
      if (isKept()) apply(change, this.durableFiles)
      else if ('moved' in change) this.moveFolders(change.to, change.moved)
    }
    this.changes = []
    this.files = new Map(this.durableFiles)
    for (const [path, file] of this.files) {
      if (fateOf !== undefined) file.endBlocks((offset) => fateOf(path, offset))
      file.crash(isKept)
    }
  }

  /**
   * Evicts all clean sectors from the page cache, as under memory pressure, so that the next read returns what is on
   * the disk.
   */
  dropClean(): void {
    for (const file of this.files.values()) file.dropClean()
  }

  /** Makes all that was written durable. */
  settle(): void {
    for (const change of this.changes) apply(change, this.durableFiles)
    this.changes = []
    for (const file of this.files.values()) file.settle()
  }

  /** Injects damage: inverts the bits of `mask` in one byte, on the disk and in the cache. */
  flip(path: string, offset: number, mask: number): void {
    this.file(path).flip(offset, mask)
  }

  /** Injects damage: truncates a file to `size`. */
  cut(path: string, size: number): void {
    this.file(path).cut(size)
  }

  /** Injects damage: removes a file or a whole folder from the disk and the cache. No process may be using it. */
  wipe(path: string): void {
    this.changes = this.changes.filter(
      (change) => !isIn(path, 'put' in change ? change.put : 'to' in change ? change.to : change.remove),
    )
    for (const names of [this.files, this.durableFiles])
      for (const name of [...names.keys()]) if (isIn(path, name)) names.delete(name)
    for (const folder of [...this.folders]) if (isIn(path, folder)) this.folders.delete(folder)
  }

  /** Returns a new disk with only the synced data: what would survive the worst possible crash. */
  asSynced(): SimulatedDisk {
    const disk = new SimulatedDisk({ random: this.random, later: this.later })
    disk.bootId = this.bootId
    for (const folder of this.folders) disk.folders.add(folder)
    for (const [path, file] of this.durableFiles) disk.durableFiles.set(path, file.asSynced())
    disk.files = new Map(disk.durableFiles)
    return disk
  }

  /** Copies the files in a folder and below. */
  copyOf(folder: string): FolderCopy {
    const copy = new Map<string, Uint8Array>()
    for (const [path, file] of this.files)
      if (path.startsWith(`${folder}/`)) copy.set(path.slice(folder.length + 1), file.read(0, file.size))
    return copy
  }

  /** Copies the files in a folder and below with hard links, as `cp -al` does. */
  link(folder: string, to: string): void {
    for (const [path, file] of [...this.files]) {
      if (!isIn(folder, path)) continue
      const name = to + path.slice(folder.length)
      this.makeFolder(folderOf(name))
      for (const names of [this.files, this.durableFiles]) names.set(name, file)
    }
  }

  /** Injects damage: replaces a folder with an old copy. No process may be using it. */
  putBack(folder: string, copy: FolderCopy): void {
    this.wipe(folder)
    for (const [name, bytes] of copy) {
      const path = `${folder}/${name}`
      const file = new SimulatedFile()
      file.write(bytes, 0)
      file.settle()
      this.makeFolder(folderOf(path))
      this.files.set(path, file)
      this.durableFiles.set(path, file)
    }
  }

  absolute(path: string): string {
    return path
  }

  makeFolder(folder: string): void {
    for (let at = folder; at !== ''; at = folderOf(at)) this.folders.add(at)
  }

  list(folder: string): string[] | null {
    if (!this.folders.has(folder)) return null
    const names = [...this.files.keys(), ...this.folders].filter((path) => folderOf(path) === folder)
    return names.map((path) => path.slice(folder.length + 1)).sort()
  }

  read(path: string, offset: number, length: number, into?: Uint8Array): Uint8Array {
    return placed(this.file(path).read(offset, length), into)
  }

  size(path: string): number {
    return this.file(path).size
  }

  isShared(path: string): boolean {
    const file = this.file(path)
    return [...this.files].some(([name, other]) => other === file && name !== path)
  }

  create(path: string): DiskFile {
    if (this.files.has(path)) this.remove(path)
    const file = new SimulatedFile()
    this.change({ folder: folderOf(path), put: path, file, instead: null })
    return this.handle(file)
  }

  reopen(path: string): DiskFile {
    return this.handle(this.file(path))
  }

  rename(from: string, to: string): void {
    if (this.folders.has(from)) {
      if ((this.list(to) ?? []).length > 0) throw failure('ENOTEMPTY', to)
      this.change({ folder: folderOf(to), moved: from, to })
      return this.moveFolders(from, to)
    }
    this.change({ folder: folderOf(to), put: to, file: this.file(from), instead: from })
  }

  remove(path: string): void {
    this.file(path)
    this.change({ folder: folderOf(path), remove: path })
  }

  syncFolder(folder: string, done: Done): void {
    const begun = new Set(this.changes.filter((change) => change.folder === folder))
    this.sync(done, (isSaved) => {
      if (isSaved) for (const change of begun) apply(change, this.durableFiles)
      this.changes = this.changes.filter((change) => !begun.has(change))
    })
  }

  /** Returns the unused capacity, which is the same for every folder. */
  freeBytes(_folder?: string): number {
    return this.capacityBytes - this.usedBytes
  }

  get usedBytes(): number {
    let used = 0
    for (const file of this.files.values()) used += file.size
    return used
  }

  lock(path: string): (() => void) | null {
    if (this.locks.has(path)) return null
    this.locks.add(path)
    const { life } = this
    return () => {
      if (life === this.life) this.locks.delete(path)
    }
  }

  readLater(
    path: string,
    offset: number,
    length: number,
    done: (error: Failure | null, bytes: Uint8Array) => void,
    into?: Uint8Array,
  ): void {
    // A real read may overwrite `into` at any moment. Fill it with garbage to expose callers that still use it.
    into?.fill(0xa5, 0, length)
    const { life } = this
    this.later(() => {
      if (life !== this.life) return
      const file = this.files.get(path)
      if (file === undefined) done(failure('ENOENT', path), new Uint8Array(0))
      else done(null, placed(file.read(offset, length), into))
    }, length)
  }

  private handle(file: SimulatedFile): DiskFile {
    const { life } = this
    let isOpen = true
    this.openFiles += 1
    let underWay = 0
    const begun = (done: Done): Done => {
      if (!isOpen) throw failure('EBADF', 'it is closed')
      underWay += 1
      return (error) => {
        underWay -= 1
        done(error)
      }
    }
    const beginChange = (): void => {
      if (life !== this.life) throw failure('EBADF', 'the process that opened it is dead')
      if (!isOpen) throw failure('EBADF', 'it is closed')
      this.countOperation()
    }
    const handle: DiskFile = {
      write: (bytes, offset) => {
        beginChange()
        const isShort = this.shortWrites && bytes.length > SECTOR_BYTES
        const length = isShort ? 1 + Math.floor(this.random() * bytes.length) : bytes.length
        if (this.usedBytes + offset + length - file.size > this.capacityBytes)
          throw failure('ENOSPC', 'the disk is full')
        file.write(bytes.subarray(0, Math.max(length, SECTOR_BYTES)), offset)
        return length
      },
      sync: (done) => {
        const sectors = file.unsynced()
        const end = (isSaved: boolean) => file.synced(sectors, isSaved ? all : this.someOf())
        this.sync(begun(done), end, sectors.length * SECTOR_BYTES)
      },
      fill: (from, to, done) => {
        const filled = begun(done)
        this.soon(() => {
          try {
            writeZeros(handle, from, to)
          } catch (error) {
            if (this.operationsLeft > 0) filled(asErrno(error))
            return
          }
          handle.sync(filled)
        }, 0)
      },
      isAt: (path) => this.files.get(path) === file,
      cut: (size) => {
        beginChange()
        file.cut(size)
      },
      close: () => {
        if (life !== this.life) return
        if (!isOpen) throw failure('EBADF', 'it is closed already')
        if (underWay > 0) throw failure('EBADF', 'it is closed under what is under way on it')
        isOpen = false
        this.openFiles -= 1
      },
    }
    return handle
  }

  private sync(done: Done, end: (isSaved: boolean) => void, bytes = 0): void {
    if (this.operationsLeft <= 0) return
    this.countOperation()
    this.soon(() => {
      const isSaved = this.syncsToFail === 0
      if (!isSaved) this.syncsToFail -= 1
      end(isSaved)
      done(isSaved ? null : failure('EIO', 'the sync failed'))
    }, bytes)
  }

  /**
   * Runs `act` later, as a thread pool would: even if the ledger was abandoned meanwhile, but not after the process has
   * died.
   */
  private soon(act: () => void, bytes: number): void {
    const { life } = this
    const attempt = (): void => {
      if (life !== this.life || this.operationsLeft <= 0) return
      if (this.hung === null) act()
      else this.hung.push(attempt)
    }
    this.later(attempt, bytes)
  }

  private moveFolders(from: string, to: string): void {
    for (const folder of [...this.folders]) {
      if (!isIn(from, folder)) continue
      this.folders.delete(folder)
      this.folders.add(to + folder.slice(from.length))
    }
  }

  private change(change: NameChange): void {
    this.countOperation()
    apply(change, this.files)
    this.changes.push(change)
  }

  private countOperation(): void {
    if (this.operationsLeft <= 0) throw failure('EIO', 'the process is dead')
    this.operationsLeft -= 1
    this.operations += 1
  }

  /**
   * Returns a predicate that is true at random, to select sectors. Each predicate has its own random probability, so
   * that selecting all sectors or none is likely too.
   */
  private someOf(): () => boolean {
    const share = this.random()
    return () => this.random() < share
  }

  private file(path: string): SimulatedFile {
    const file = this.files.get(path)
    if (file === undefined) throw failure('ENOENT', path)
    return file
  }
}

const all = (): boolean => true

function placed(bytes: Uint8Array, into: Uint8Array | undefined): Uint8Array {
  into?.set(bytes)
  return into?.subarray(0, bytes.length) ?? bytes
}

function apply(change: NameChange, files: Map<string, SimulatedFile>): void {
  if ('remove' in change) {
    files.delete(change.remove)
    return
  }
  if ('moved' in change) {
    for (const [path, file] of [...files]) {
      if (!isIn(change.moved, path)) continue
      files.delete(path)
      files.set(change.to + path.slice(change.moved.length), file)
    }
    return
  }
  if (change.instead !== null && files.get(change.instead) === change.file) files.delete(change.instead)
  files.set(change.put, change.file)
}

/** Whether `path` is `folder` or lies inside it. */
const isIn = (folder: string, path: string): boolean => path === folder || path.startsWith(`${folder}/`)

const folderOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')))

const failure = (code: string, what: string): Failure => Object.assign(new Error(`${code}: ${what}`), { code })

/** A growable byte array. Bytes that were never written read as zeros. */
class Image {
  /** The backing array, all zeros from `size` on. */
  private bytes = new Uint8Array(SECTOR_BYTES)
  size = 0

  read(offset: number, length: number): Uint8Array {
    return this.bytes.slice(offset, Math.min(this.size, offset + length))
  }

  write(bytes: Uint8Array, offset: number): void {
    this.growTo(offset + bytes.length)
    this.bytes.set(bytes, offset)
  }

  /** Copies a range from another image to the same offset, stopping at that image's end. */
  copy(from: Image, offset: number, length: number): void {
    this.write(from.bytes.subarray(offset, Math.min(from.size, offset + length)), offset)
  }

  /** Like `copy`, but copies zeros beyond the end of `from`, which must have reserved that capacity. */
  copyAll(from: Image, offset: number, length: number): void {
    this.write(from.bytes.subarray(offset, offset + length), offset)
  }

  cut(size: number): void {
    if (size >= this.size) return
    this.bytes.fill(0, size, this.size)
    this.size = size
  }

  flip(offset: number, mask: number): void {
    if (offset < this.size) this.bytes[offset] = (this.bytes[offset] ?? 0) ^ mask
  }

  /** Ensures a capacity of `bytes`. Reserving up front avoids a copy at each growth step. */
  reserve(bytes: number): void {
    if (bytes <= this.bytes.length) return
    const larger = new Uint8Array(Math.max(bytes, 2 * this.bytes.length))
    larger.set(this.bytes.subarray(0, this.size))
    this.bytes = larger
  }

  private growTo(size: number): void {
    if (size <= this.size) return
    this.reserve(size)
    this.size = size
  }
}

/**
 * A file's two versions: the page cache, which the process sees, and the disk's contents. They differ in unsynced
 * sectors.
 */
class SimulatedFile {
  private readonly cache = new Image()
  private readonly durable = new Image()
  private readonly dirty = new Set<number>()

  get size(): number {
    return this.cache.size
  }

  read(offset: number, length: number): Uint8Array {
    return this.cache.read(offset, length)
  }

  write(bytes: Uint8Array, offset: number): void {
    this.cache.write(bytes, offset)
    const end = offset + bytes.length
    for (let at = offset - (offset % SECTOR_BYTES); at < end; at += SECTOR_BYTES) this.dirty.add(at)
  }

  unsynced(): readonly number[] {
    return [...this.dirty]
  }

  /**
   * Completes an fsync of `sectors`. Sectors that `isKept` rejects do not reach the disk but are still marked clean, so
   * no later fsync writes them.
   */
  synced(sectors: readonly number[], isKept: () => boolean): void {
    this.durable.reserve(this.cache.size)
    for (const at of sectors) {
      this.dirty.delete(at)
      if (isKept()) this.durable.copy(this.cache, at, SECTOR_BYTES)
    }
  }

  /** Returns a new file with only the durable contents. */
  asSynced(): SimulatedFile {
    const file = new SimulatedFile()
    for (const image of [file.cache, file.durable]) image.copy(this.durable, 0, this.durable.size)
    return file
  }

  settle(): void {
    this.synced(this.unsynced(), () => true)
  }

  /** Gives each block that has unsynced sectors its fate in a power loss. */
  endBlocks(fateOf: (offset: number) => ReturnType<BlockFate>): void {
    for (const from of new Set(this.unsynced().map((at) => at - (at % BLOCK_BYTES)))) {
      const fate = fateOf(from)
      if (fate === 'sectors') continue
      const sectors = Array.from({ length: BLOCK_BYTES / SECTOR_BYTES }, (_, place) => from + place * SECTOR_BYTES)
      this.synced(
        sectors.filter((at) => this.dirty.has(at)),
        () => fate !== 'old',
      )
      if (typeof fate !== 'string')
        this.durable.write(Buffer.alloc(Math.min(BLOCK_BYTES, this.size - from), fate), from)
    }
  }

  /** Simulates a power loss: `isKept` decides whether each unsynced sector survives. */
  crash(isKept: () => boolean): void {
    this.synced(this.unsynced(), isKept)
    this.cache.cut(0)
    this.cache.copy(this.durable, 0, this.durable.size)
  }

  /** Evicts the clean sectors from the cache, so that the next read returns what is on the disk. */
  dropClean(): void {
    this.durable.reserve(this.cache.size)
    for (let at = 0; at < this.cache.size; at += SECTOR_BYTES)
      if (!this.dirty.has(at)) this.cache.copyAll(this.durable, at, Math.min(SECTOR_BYTES, this.cache.size - at))
  }

  flip(offset: number, mask: number): void {
    this.cache.flip(offset, mask)
    this.durable.flip(offset, mask)
  }

  cut(size: number): void {
    for (const image of [this.cache, this.durable]) image.cut(size)
    for (const at of this.unsynced()) if (at >= size) this.dirty.delete(at)
  }
}
