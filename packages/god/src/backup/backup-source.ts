import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { LATEST_LEVEL } from '@paxon/law'
import { asErrno, BackupCheck, type BackupHead } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'

/** A backup: a file path, a buffer, or a stream of chunks. It may be compressed with gzip. */
export type BackupFile = string | Uint8Array | AsyncIterable<Uint8Array>

const PIECE_BYTES = 256 * 1024

/** Reads a backup in a single pass, so that it can come from a pipe. */
export class BackupSource {
  private readonly name: string
  private readonly check = new BackupCheck()
  private readonly pieces: AsyncGenerator<Uint8Array, undefined>
  /** The first snapshot bytes, which arrived in the same chunk as the end of the header. */
  private first: Uint8Array = new Uint8Array(0)

  constructor(file: BackupFile) {
    this.name = typeof file === 'string' ? file : 'the backup'
    this.pieces = this.checked(unzipped(piecesOf(file)))
  }

  /**
   * Reads the header.
   *
   * @throws ParliamentError USAGE
   */
  async head(): Promise<BackupHead> {
    while (this.check.head === null) this.first = (await this.pieces.next()).value ?? this.first
    const { level } = this.check.head
    if (level <= LATEST_LEVEL) return this.check.head
    throw new ParliamentError(
      'USAGE',
      `${this.name} has the state of a newer release (feature level ${level}; this program reads up to ${LATEST_LEVEL}): use the command of that release`,
    )
  }

  /**
   * Returns the id of the parliament that was backed up, even if this release cannot restore it; null for no backup.
   * @throws a file system error, since a file that cannot be read may still be a backup
   */
  async parliament(): Promise<string | null> {
    await this.head().catch(({ cause }) => {
      if (cause !== undefined && asErrno(cause).syscall !== undefined) throw cause
    })
    return this.check.head?.parliament ?? null
  }

  /**
   * Yields the snapshot that follows the header.
   *
   * @throws ParliamentError USAGE if the backup is damaged, possibly only after the last chunk
   */
  async *snapshot(onRead?: (bytes: number, of: number) => void): AsyncGenerator<Uint8Array, undefined> {
    const tell = () => onRead?.(this.check.length, this.check.head?.bytes ?? 0)
    tell()
    yield this.first
    for await (const piece of this.pieces) {
      tell()
      yield piece
    }
  }

  /**
   * Returns the error for a snapshot that cannot be decoded. First reads the rest of the backup: if the file is
   * damaged, the check at its end throws a more accurate error.
   */
  async refusalFor({ message }: RangeError): Promise<ParliamentError> {
    for await (const _ of this.pieces);
    return new ParliamentError(
      'USAGE',
      `${this.name} has a state that cannot be read (${message}): take another backup`,
    )
  }

  async close(): Promise<void> {
    await this.pieces.return(undefined)
  }

  private async *checked(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
    try {
      for await (const piece of pieces) yield this.check.add(piece)
      this.check.finish()
    } catch (cause) {
      throw new ParliamentError('USAGE', `${this.name} ${whatIsWrong(cause)}`, 'none', { cause })
    }
  }
}

function whatIsWrong(error: unknown): string {
  if (error instanceof RangeError) return error.message
  const { code, message, syscall } = asErrno(error)
  if (code === 'Z_BUF_ERROR') return 'is cut short, as gzip finds: copy it again, or take another backup'
  if (code?.startsWith('Z_')) return `is damaged, as gzip finds (${message}): take another copy of it`
  if (syscall === undefined) return `cannot be read: ${message}`
  return `cannot be read (${code}): name the file that "parliament backup" has written`
}

async function* piecesOf(file: BackupFile): AsyncGenerator<Uint8Array, undefined> {
  const given = typeof file === 'string' ? createReadStream(file, { highWaterMark: PIECE_BYTES }) : file
  for await (const bytes of given instanceof Uint8Array ? [given] : given) {
    if (!ArrayBuffer.isView(bytes)) throw new TypeError('its pieces are not bytes, so read it without an encoding')
    // Copy, since the source may reuse its buffer for the next chunk.
    for (let at = 0; at < bytes.byteLength; at += PIECE_BYTES)
      yield new Uint8Array(bytes.buffer, bytes.byteOffset + at, Math.min(PIECE_BYTES, bytes.byteLength - at)).slice()
  }
}

/** An uncompressed backup never begins with this byte. */
const GZIP_FIRST_BYTE = 0x1f

async function* unzipped(pieces: AsyncGenerator<Uint8Array, undefined>): AsyncGenerator<Uint8Array, undefined> {
  const { value: first } = await pieces.next()
  if (first === undefined) return
  const all = (async function* () {
    try {
      yield first
      yield* pieces
    } finally {
      await pieces.return(undefined)
    }
  })()
  // `pipeline` propagates errors to its last stream, so the callback can be empty.
  yield* first[0] === GZIP_FIRST_BYTE ? pipeline(all, createGunzip({ chunkSize: PIECE_BYTES }), () => {}) : all
}
