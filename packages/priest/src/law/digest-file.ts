import { crc32 } from 'node:zlib'
import { type Disk, type DiskFile, isFileError, writeAll } from '@paxon/ledger'
import { type Digest, decodeDigests, encodeDigests } from './digest-comparison.ts'

/** Has the digest as of this priest's last answer. It is written before clients get that answer. */
export const LAST_ANSWERS_FILE = 'last-answers'
/** Has the checksum of the state of a law of bytes, as of its last rest or shutdown. */
export const LAST_STATE_FILE = 'last-state'
const CHECKSUM_BYTES = 4
const FILE_BYTES_MAX = 64

/**
 * A file with one digest of a user's law. It is never synced, so it costs no latency and outlasts a kill, though not a
 * loss of power. An error of the disk only leaves an older digest, or none.
 */
export class DigestFile {
  private readonly disk: Disk
  private readonly path: string
  /** Seeds the checksum, so that the file of an earlier parliament in this folder is ignored. */
  private readonly seed: number
  private file: DiskFile | null = null
  /** The decree of the last digest that was given to `write`; null if none was, and 0 for no digest. */
  private number: number | null = null

  constructor(disk: Disk, path: string, parliament: string) {
    this.disk = disk
    this.path = path
    this.seed = crc32(parliament)
  }

  read(): Digest | null {
    const bytes = this.attempt(() => Buffer.from(this.disk.read(this.path, 0, FILE_BYTES_MAX)))
    if (bytes === null || bytes.length <= CHECKSUM_BYTES) return null
    const body = bytes.subarray(CHECKSUM_BYTES)
    return bytes.readUInt32BE(0) === crc32(body, this.seed) ? (decodeDigests(body)[0] ?? null) : null
  }

  /** @param number the decree of the digest, which is computed only if that has changed */
  write(number: number, digest: () => Digest | null): void {
    if (number === this.number) return
    this.number = number
    const own = digest()
    if (own === null) return
    const body = encodeDigests([own])
    const bytes = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), body])
    bytes.writeUInt32BE(crc32(body, this.seed))
    this.attempt(() => {
      this.file ??= this.open()
      writeAll(this.file, bytes, 0)
    })
  }

  erase(): void {
    if (this.number === 0) return
    this.number = 0
    this.close()
    this.attempt(() => this.disk.remove(this.path))
  }

  close(): void {
    this.file?.close()
    this.file = null
  }

  /** A file with hard links is replaced, since a copy of the folder must not get digests of decrees that it lacks. */
  private open(): DiskFile {
    const { disk, path } = this
    return this.attempt(() => (disk.isShared?.(path) ? null : disk.reopen(path))) ?? disk.create(path)
  }

  private attempt<T>(operation: () => T): T | null {
    try {
      return operation()
    } catch (error) {
      if (!isFileError(error)) throw error
      return null
    }
  }
}
