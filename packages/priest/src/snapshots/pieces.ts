import type { KeyValueLaw } from '@paxon/law'

/** The memory statistics of the store from which a snapshot is taken. */
export type CopiedStore = Pick<KeyValueLaw, 'replacedBytes' | 'use'>

/**
 * Serializes a copy-on-write view of the state into snapshot chunks, on demand. The view keeps alive every value that
 * later decrees replace, which can double the heap. If values are replaced faster than the disk accepts chunks, chunks
 * are serialized early and buffered off-heap, so that the view can be freed.
 */
export class SnapshotPieces {
  /** Null once all chunks are serialized, which frees the view. */
  private pieces: Iterator<Uint8Array> | null
  private readonly store: CopiedStore | null
  private readonly replacedBefore: number
  private readonly storeBytes: number
  private readonly ahead: Uint8Array[] = []
  private drawnBytes = 0

  /** @param store null for a user-defined law, whose memory use is unknown */
  constructor(pieces: Iterable<Uint8Array>, store: CopiedStore | null) {
    this.pieces = pieces[Symbol.iterator]()
    this.store = store
    this.replacedBefore = store?.replacedBytes ?? 0
    this.storeBytes = store?.use.usedBytes ?? 0
  }

  /** Whether serialized chunks are buffered in memory. */
  get isAhead(): boolean {
    return this.ahead.length > 0
  }

  get isDrawn(): boolean {
    return this.pieces === null
  }

  /** Returns the next chunk, or null after the last. @throws what the law throws */
  next(): Uint8Array | null {
    return this.ahead.shift() ?? this.draw()
  }

  /**
   * Keeps the replaced values that the view holds on to within `roomBytes`, by serializing chunks early. That starts
   * when they reach half of `roomBytes` and is complete when they reach all of it, which spreads the work over many
   * decrees.
   */
  keepWithin(roomBytes: number): void {
    if (this.store === null) return
    const due = (2 * (this.store.replacedBytes - this.replacedBefore)) / Math.max(1, roomBytes) - 1
    while (this.pieces !== null && (due >= 1 || this.drawnBytes < due * this.storeBytes)) {
      // Copy the chunk, since its underlying buffer may be twice as large.
      const piece = this.draw()?.slice()
      if (piece !== undefined) this.ahead.push(piece)
    }
  }

  private draw(): Uint8Array | null {
    const piece = this.pieces?.next()
    if (piece === undefined || piece.done === true) {
      this.pieces = null
      return null
    }
    this.drawnBytes += piece.value.length
    return piece.value
  }
}
