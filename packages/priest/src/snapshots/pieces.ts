import type { KeyValueLaw } from '@paxon/law'

/** The memory statistics of the store from which a snapshot is taken. */
export type CopiedStore = Pick<KeyValueLaw, 'replacedBytes' | 'use'>

/**
 * Serializes a copy-on-write view of the state into snapshot chunks, normally only as fast as the disk takes them.
 * Meanwhile the view keeps every overwritten value alive, which could double the heap. So under heavy writes, chunks
 * are serialized early and buffered outside the heap, to free the view sooner.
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
   * Serializes chunks early, so that the overwritten values which this snapshot keeps alive stay within `roomBytes`.
   * The work is spread out: it starts when those values fill half of `roomBytes`, is half done at three quarters, and
   * is complete when they fill it.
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
