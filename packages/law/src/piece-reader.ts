import { ByteReader, INTEGER_BYTES, joined } from './encoding.ts'

/** A stream of byte chunks, such as a snapshot that is too large to hold in memory. */
export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/**
 * Reads from a stream of chunks of any size, holding one at a time. Each method throws a RangeError if the stream ends
 * too early.
 */
export class PieceReader {
  /** How many bytes were read or skipped. */
  offset = 0
  private readonly pieces: AsyncIterator<Uint8Array> | Iterator<Uint8Array>
  private unread: Uint8Array = new Uint8Array(0)

  constructor(pieces: Pieces) {
    this.pieces = Symbol.asyncIterator in pieces ? pieces[Symbol.asyncIterator]() : pieces[Symbol.iterator]()
  }

  async bytes(count: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = []
    await this.read(count, (part) => parts.push(part))
    return joined(parts)
  }

  /** @throws RangeError if the stream ends too early or the number exceeds `max` */
  async integer(max?: number): Promise<number> {
    return new ByteReader(await this.bytes(INTEGER_BYTES)).integer(max)
  }

  skip(count: number): Promise<void> {
    return this.read(count, () => {})
  }

  /** Yields the unread remainder of the stream. */
  async *rest(): AsyncGenerator<Uint8Array, undefined> {
    yield this.unread
    for (let next = await this.pieces.next(); !next.done; next = await this.pieces.next()) yield next.value
  }

  private async read(count: number, take: (part: Uint8Array) => void): Promise<void> {
    this.offset += count
    let left = count
    while (left > this.unread.length) {
      take(this.unread)
      left -= this.unread.length
      const next = await this.pieces.next()
      if (next.done) throw new RangeError('the bytes end too early')
      this.unread = next.value
    }
    take(this.unread.subarray(0, left))
    this.unread = this.unread.subarray(left)
  }
}
