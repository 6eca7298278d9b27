import type { KeyValueLaw } from '@paxon/law'

/** The store that a snapshot has a copy of. */
export type CopiedStore = Pick<KeyValueLaw, 'replacedBytes' | 'use'>

/**
 * The pieces of one snapshot, while they are drawn from a copy of the state. That copy keeps in the heap whatever later
 * decrees replace, up to a second store. If they do so faster than the disk takes the pieces, these are drawn ahead,
 * and wait outside of the heap.
 */
export class SnapshotPieces {
  /** Null once all are drawn, which frees the copy. */
  private pieces: Iterator<Uint8Array> | null
  private readonly store: CopiedStore | null
  private readonly replacedBefore: number
  private readonly storeBytes: number
  private readonly ahead: Uint8Array[] = []
  private drawnBytes = 0

  /** @param store null for a law of the user's own, of whose memory nothing is known */
  constructor(pieces: Iterable<Uint8Array>, store: CopiedStore | null) {
    this.pieces = pieces[Symbol.iterator]()
    this.store = store
    this.replacedBefore = store?.replacedBytes ?? 0
    this.storeBytes = store?.use.usedBytes ?? 0
  }

  /** Whether pieces wait in memory. */
  get isAhead(): boolean {
    return this.ahead.length > 0
  }

  get isDrawn(): boolean {
    return this.pieces === null
  }

  /** @returns null after the last piece @throws what the law throws */
  next(): Uint8Array | null {
    return this.ahead.shift() ?? this.draw()
  }

  /**
   * Begins to draw ahead when the copy keeps half of this, and has drawn everything before it keeps more. So the work
   * is spread over many decrees.
   */
  keepWithin(roomBytes: number): void {
    if (this.store === null) return
    const due = (2 * (this.store.replacedBytes - this.replacedBefore)) / Math.max(1, roomBytes) - 1
    while (this.pieces !== null && (due >= 1 || this.drawnBytes < due * this.storeBytes)) {
      // A copy, since the buffer of a piece may be twice as long as the piece.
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
