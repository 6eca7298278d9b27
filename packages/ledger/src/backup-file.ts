import { createHash } from 'node:crypto'
import { isName, type Name } from '@paxon/synod'
import {
  asArray,
  asInteger,
  asObject,
  asString,
  FRAME_HEAD_BYTES,
  frameAt,
  frameBytes,
  MalformedError,
  nullIfMalformed,
  parseJson,
  writeFrame,
} from './file/checksummed-frame.ts'

/**
 * The file that `parliament backup` writes: `PAXONBAK`, a frame with a JSON header, and the snapshot's bytes. The
 * header has the snapshot's length and digest, so a truncated or modified file is detected. Any release that supports
 * the backup's format and feature level can restore it. See docs/internals/LEDGER.md for the layout.
 */

/** The header of a backup file, which describes the snapshot in it. */
export interface BackupHead {
  /** The id of the parliament that was backed up. */
  readonly parliament: string
  /** The last decree that the snapshot includes. */
  readonly decree: number
  /** The first half of the snapshot's SHA-256, as 32 hex digits. A majority of the priests agreed on it. */
  readonly digest: string
  /** The length of the snapshot in bytes. */
  readonly bytes: number
  readonly level: number
  readonly law: { readonly name: string; readonly version: number }
  readonly alpha: number
  /** The names of its priests. */
  readonly priests: readonly Name[]
  /** Where its priests were, so that `adopt` can see whether they still run. */
  readonly addresses?: readonly string[]
}

const MAGIC = Buffer.from('PAXONBAK', 'latin1')
const FORMAT = 1
const DIGEST_DIGITS = 32
/** A longer header is treated as damaged. A real one has about 500 bytes, and describes at most 31 priests. */
const HEAD_BYTES_MAX = 64 * 1024

/** Encodes the start of a backup file. The rest of the file is the snapshot. */
export function backupStart(head: BackupHead): Buffer {
  const json = JSON.stringify({ format: FORMAT, ...head })
  const bytes = Buffer.alloc(MAGIC.length + FRAME_HEAD_BYTES + Buffer.byteLength(json))
  MAGIC.copy(bytes)
  writeFrame(bytes, MAGIC.length, json)
  return bytes
}

/**
 * Verifies a backup file that is streamed through it in chunks of any size. The message of each RangeError is worded to
 * follow the file's name.
 */
export class BackupCheck {
  /** The backup's header; null until it has been read completely. */
  head: BackupHead | null = null
  /** Bytes of the snapshot seen so far. */
  length = 0
  private readonly hash = createHash('sha256')
  /** The bytes before the snapshot. */
  private start: Buffer = Buffer.alloc(0)

  /** Consumes the next chunk, and returns the part that belongs to the snapshot. @throws RangeError */
  add(piece: Uint8Array): Uint8Array {
    const snapshot = this.head === null ? this.addToStart(piece) : piece
    this.length += snapshot.length
    if (this.length > (this.head?.bytes ?? 0)) throw new RangeError('is damaged: more bytes follow after its end')
    this.hash.update(snapshot)
    return snapshot
  }

  /** Returns the header after the last chunk. @throws RangeError if the backup is incomplete or damaged */
  finish(): BackupHead {
    const { head, length, start } = this
    if (start.length === 0) throw new RangeError('is empty: the backup was never written')
    if (head === null) throw cutShort('it ends within its header')
    if (length < head.bytes)
      throw cutShort(`${head.bytes - length} of its ${start.length + head.bytes} bytes are missing`)
    if (this.hash.copy().digest('hex').slice(0, DIGEST_DIGITS) !== head.digest)
      throw new RangeError('is damaged: its bytes have changed since it was written, so take another copy of it')
    return head
  }

  private addToStart(piece: Uint8Array): Uint8Array {
    const bytes = Buffer.concat([this.start, piece])
    const { head, from } = readStart(bytes)
    this.head = head
    this.start = bytes.subarray(0, from)
    return bytes.subarray(from)
  }
}

/** Error messages for a backup that was compressed or re-encoded, keyed by the file's first bytes in hex. */
const OTHER_FORMS: Readonly<Record<string, string>> = {
  '28b52ffd': compressedWith('zstd'),
  fd377a58: compressedWith('xz'),
  '425a68': compressedWith('bzip2'),
  fffe5000: 'was turned into text, as PowerShell does with ">": take another backup, with --to',
}

function compressedWith(program: string): string {
  return `is compressed with ${program}: unpack it on the way, "${program} -dc FILE | parliament restore -"`
}

/** Parses the start of a backup file. `head` is null if more bytes are needed. */
function readStart(file: Buffer): { readonly head: BackupHead | null; readonly from: number } {
  const magic = file.subarray(0, MAGIC.length)
  if (!magic.equals(MAGIC.subarray(0, magic.length))) {
    const form = Object.entries(OTHER_FORMS).find(([first]) => magic.toString('hex').startsWith(first))
    throw new RangeError(
      form?.[1] ?? 'is not a backup of a parliament: name a file that "parliament backup" has written',
    )
  }
  const at = MAGIC.length
  const end = at + (file.length < at + FRAME_HEAD_BYTES ? FRAME_HEAD_BYTES : frameBytes(file, at))
  if (file.length < end && end <= HEAD_BYTES_MAX) return { head: null, from: file.length }
  const frame = frameAt(file, at, Math.min(file.length, at + HEAD_BYTES_MAX))
  const head = frame && nullIfMalformed(() => readHead(frame.head))
  if (frame === null || head === null)
    throw new RangeError('is damaged: its beginning has changed since it was written')
  return { head, from: frame.end }
}

/** @throws MalformedError, or `NewerBackupError` for a backup in a newer format */
function readHead(text: string): BackupHead {
  const json = asObject(parseJson(text))
  const format = asInteger(json.format, 1)
  const level = asInteger(json.level, 1)
  if (format > FORMAT)
    throw new NewerBackupError(
      `was written by a newer release (format ${format}; this program reads ${FORMAT}): use the command of that release`,
    )
  const law = asObject(json.law)
  return {
    parliament: asString(json.parliament),
    decree: asInteger(json.decree, 0),
    digest: asString(json.digest),
    bytes: asInteger(json.bytes, 0),
    level,
    law: { name: asString(law.name), version: asInteger(law.version, 1) },
    alpha: asInteger(json.alpha, 1),
    priests: asArray(json.priests).map(nameFrom),
    ...(json.addresses !== undefined && { addresses: asArray(json.addresses).map((url) => asString(url)) }),
  }
}

function nameFrom(json: unknown): Name {
  const name = asString(json)
  if (isName(name)) return name
  throw new MalformedError(`"${name}" is not a valid priest name`)
}

const cutShort = (why: string) => new RangeError(`is cut short: ${why}, so copy it again, or take another backup`)

/** The backup may be intact, but has a format that this release does not read. */
export class NewerBackupError extends RangeError {}
