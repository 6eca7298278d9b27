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
} from './file/checksummed-frame.js'

/**
 * The file that `parliament backup` writes: `PAXONBAK`, a frame with the head in JSON, and the snapshot as the priests
 * have it. The head says how many bytes the snapshot has and what their digest is, so a file that was cut short or
 * changed is always found. Priests of all releases can begin with it: docs/internals/LEDGER.md has the layout.
 */

/** What a backup is of. */
export interface BackupHead {
  /** The parliament that it was made of. */
  readonly parliament: string
  /** It has the state as of this decree. */
  readonly decree: number
  /** The first half of the SHA-256 of the snapshot, as 32 hex digits. A majority of the priests had the same. */
  readonly digest: string
  /** The length of the snapshot. */
  readonly bytes: number
  readonly level: number
  readonly law: { readonly name: string; readonly version: number }
  readonly alpha: number
  /** The names of its priests. */
  readonly priests: readonly Name[]
}

const MAGIC = Buffer.from('PAXONBAK', 'latin1')
const FORMAT = 1
const DIGEST_DIGITS = 32
/** The head has some 400 bytes, and 31 names of priests at most. A longer one is damaged. */
const HEAD_BYTES_MAX = 64 * 1024

/** What a backup file begins with. The bytes of the snapshot follow, and nothing after them. */
export function backupStart(head: BackupHead): Buffer {
  const json = JSON.stringify({ format: FORMAT, ...head })
  const bytes = Buffer.alloc(MAGIC.length + FRAME_HEAD_BYTES + Buffer.byteLength(json))
  MAGIC.copy(bytes)
  writeFrame(bytes, MAGIC.length, json)
  return bytes
}

/**
 * Checks a backup while its bytes pass in pieces of any size. The message of each RangeError ends a sentence that
 * begins with the name of the file.
 */
export class BackupCheck {
  /** What the backup is of; null until all of the head has passed. */
  head: BackupHead | null = null
  /** How many bytes of the snapshot have passed. */
  length = 0
  private readonly hash = createHash('sha256')
  /** The bytes before the snapshot. */
  private start: Buffer = Buffer.alloc(0)

  /** @returns the part of the piece that belongs to the snapshot. @throws RangeError */
  add(piece: Uint8Array): Uint8Array {
    const snapshot = this.head === null ? this.addToStart(piece) : piece
    this.length += snapshot.length
    if (this.length > (this.head?.bytes ?? 0)) throw new RangeError('is damaged: more bytes follow after its end')
    this.hash.update(snapshot)
    return snapshot
  }

  /** @returns what the backup is of. @throws RangeError where it is not complete, or damaged */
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

/** What a backup may have been turned into, by its first bytes. */
const OTHER_FORMS: Readonly<Record<string, string>> = {
  '28b52ffd': compressedWith('zstd'),
  fd377a58: compressedWith('xz'),
  '425a68': compressedWith('bzip2'),
  fffe5000: 'was turned into text, as PowerShell does with ">": take another backup, with --to',
}

function compressedWith(program: string): string {
  return `is compressed with ${program}: unpack it on the way, "${program} -dc FILE | parliament restore -"`
}

/** @returns no head while a part of it has not come yet */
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

/** @throws MalformedError, and a RangeError for a backup in a later format */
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
