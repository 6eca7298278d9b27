import { decodeUtf8, joined } from '../encoding.ts'
import type { SavedKey } from '../key-value/changed-keys.ts'
import { isBefore } from '../key-value/key-order.ts'
import { lifeOf } from '../key-value/lifetimes.ts'
import { LINE_END, notASnapshot, parseLine } from '../key-value/snapshot-lines.ts'
import { KEY_VALUE } from '../law.ts'
import { isKey, isValue, isVersion } from '../operations/fields.ts'
import { PieceReader } from '../piece-reader.ts'
import { headWithoutSessions } from './first-state.ts'

/** The binary search stops at a range of this size, where a sequential read is just as cheap. */
const NEAR_BYTES = 16 * 1024

/**
 * Reads keys from a snapshot of the built-in law without restoring it. The snapshot's lines are sorted by key, so a
 * binary search finds one. Each method rejects with a RangeError if the bytes are not such a snapshot.
 */
export class SnapshotKeys {
  private readonly bytes: number
  private readonly readAt: (offset: number) => Promise<Uint8Array>
  /** The offset of the first line after the law's header line; null until it is needed. */
  private start: number | null = null

  /**
   * @param bytes the snapshot's length
   * @param readAt reads a chunk that starts at the given offset
   */
  constructor(bytes: number, readAt: (offset: number) => Promise<Uint8Array>) {
    this.bytes = bytes
    this.readAt = readAt
  }

  /** Returns the offset of a line at or shortly before the first key that is not less than `key`. */
  async seek(key: string): Promise<number> {
    this.start ??= await this.findStart()
    let [low, high] = [this.start, this.bytes]
    while (high - low > NEAR_BYTES) {
      const middle = Math.floor((low + high) / 2)
      const next = middle + (await this.linesAt(middle)).indexOf(LINE_END) + 1
      const [line] = next < high ? await this.keysAt(next) : []
      if (line !== undefined && (line.saved === null || isBefore(line.saved[0], key))) low = next
      else high = middle
    }
    return low
  }

  /**
   * Reads the next lines from `offset`, each with its end offset. The result is empty only at the end of the snapshot.
   * `saved` is null for the lines of leases, locks and idempotency records, which precede all keys.
   */
  async keysAt(offset: number): Promise<Iterable<{ readonly saved: SavedKey | null; readonly end: number }>> {
    const lines = await this.linesAt(offset)
    return (function* () {
      for (let from = 0, end = 0; from < lines.length; from = end) {
        end = lines.indexOf(LINE_END, from) + 1
        yield { saved: keyIn(lines.subarray(from, end)), end: offset + end }
      }
    })()
  }

  /** Reads from `offset` up to a line end, which may cover several lines. */
  private async linesAt(offset: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = []
    for await (const piece of this.piecesFrom(offset)) {
      const end = piece.lastIndexOf(LINE_END) + 1
      if (end > 0) return parts.length === 0 ? piece.subarray(0, end) : joined([...parts, piece.subarray(0, end)])
      parts.push(piece)
    }
    if (parts.length > 0) throw notASnapshot('its last line is cut off')
    return new Uint8Array(0)
  }

  private async *piecesFrom(offset: number): AsyncGenerator<Uint8Array, undefined> {
    for (let at = offset; at < this.bytes;) {
      const piece = await this.readAt(at)
      if (piece.length === 0) throw notASnapshot('it ends too early')
      at += piece.length
      yield piece
    }
  }

  private async findStart(): Promise<number> {
    const reader = new PieceReader(this.piecesFrom(0))
    await headWithoutSessions(reader)
    const lines = await this.linesAt(reader.offset)
    const end = lines.indexOf(LINE_END) + 1
    if (parseLine(decodeUtf8(lines.subarray(0, end)) ?? '')[0] !== KEY_VALUE)
      throw notASnapshot('its header names another law or version')
    return reader.offset + end
  }
}

/** Parses a key's line, and returns null for other lines. `KeyValueLaw.snapshot` documents the format. */
function keyIn(line: Uint8Array): SavedKey | null {
  const [key, value, version, lease = 0, endsAt = 0] = parseLine(decodeUtf8(line) ?? '')
  if (key === null || key === true || typeof key === 'number') return null
  if (!isKey(key) || !isValue(value) || !isVersion(version)) throw notASnapshot('an entry is malformed')
  return [key, value, version, lifeOf(lease !== 0, endsAt !== 0)]
}
