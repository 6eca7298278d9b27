import type { ParliamentError } from '@paxon/wire'

/**
 * Describes a snapshot of the law in a priest's folder. Its bytes are opaque to the store.
 *
 * A snapshot is *agreed* once a majority has one with the same digest. Only agreed snapshots are used to start a law,
 * are sent to other priests, or allow the ledger to be truncated.
 */

export interface SnapshotInfo {
  /** The last decree that the snapshot includes. */
  readonly number: number
  /** 32 hex digits: the first half of SHA-256 over the bytes. */
  readonly digest: string
  readonly bytes: number
  readonly agreed: boolean
}

export type PieceRead = (bytes: Uint8Array | null, error: ParliamentError | null) => void

export interface SnapshotStore {
  /** The complete snapshots on disk, sorted by decree number. */
  readonly all: readonly SnapshotInfo[]
  /** Begins a snapshot of this priest's own law. One at a time: an earlier one must be finished or abandoned. */
  write(number: number): SnapshotWriter
  /**
   * Begins receiving an agreed snapshot from another priest, one at a time. Resumes a partial file with the same number
   * and digest, even after a restart, and removes other partial files.
   */
  receive(info: Omit<SnapshotInfo, 'agreed'>): SnapshotWriter
  /** Returns the byte offset at which {@link receive} would resume. */
  receivedOf(info: Omit<SnapshotInfo, 'agreed'>): number
  /**
   * Reads up to `maxBytes` at `offset`, verified against checksums. May return fewer bytes, and returns none at the end
   * of the snapshot. Never calls `done` synchronously.
   */
  read(number: number, offset: number, maxBytes: number, done: PieceRead): void
  /** Like {@link read}, but the bytes are valid only until `done` returns, since their buffer is reused. */
  lend(number: number, offset: number, maxBytes: number, done: PieceRead): void
  /**
   * Records that a majority has the same snapshot; `all` reflects this once it is durable. The last two agreed
   * snapshots are kept, plus those that the history needs. Does nothing if there is no such snapshot.
   * @param done called when the attempt has ended, whatever its result
   */
  agree(number: number, done?: () => void): void
  /**
   * Takes a snapshot out of `all`, and deletes its file.
   * @param unreadable the error of the read that made the caller give it up. If the disk failed that read, the file may
   * be intact, and stays for the next start
   */
  remove(number: number, unreadable?: Error | null): void
  /**
   * Pins a snapshot and all decrees after it, while another priest needs them. Returns the function that releases the
   * hold.
   */
  hold(number: number): () => void
  /**
   * Allows truncating the decrees that are kept only because of {@link hold}; the held snapshots stay. Call when disk
   * space is low, since a slow receiver could otherwise fill the disk. Returns whether there were such decrees.
   */
  giveUpHeldDecrees(): boolean
}

export interface SnapshotWriter {
  /** The offset at which writing resumes: the number of bytes already stored, or 0 for a new file. */
  readonly offset: number
  /**
   * Writes the next bytes, in small steps so that the ledger can use the disk in between. Until `done` is called, do
   * not modify `piece` or call `write` again. An error abandons the snapshot. Never calls `done` synchronously.
   */
  write(piece: Uint8Array, done: (error: Error | null) => void): void
  /**
   * Makes the snapshot durable, verifies it by reading it back, and adds it to `all`. A received snapshot must have the
   * announced length and digest, and counts as agreed. Never calls `done` synchronously.
   */
  finish(done: (info: SnapshotInfo | null, error: Error | null) => void): void
  /** Abandons the snapshot. A partially received file stays, so that {@link SnapshotStore.receive} can resume it. */
  abandon(): void
}

/** The inputs that decide which older snapshots are retained for replaying history. */
export interface KeptHistory {
  /**
   * The configured history size. At least half this many bytes of the ledger should remain replayable from the oldest
   * retained snapshot.
   */
  readonly bytes: number
  readonly keptFrom: number
  readonly bytesAfter: (number: number) => number
}

/** How many agreed snapshots are kept, and how many that no majority has agreed on. */
const KEPT = 2

/** Tracks the existing snapshots, and decides which must be retained. */
export class SnapshotList {
  /** Sorted by decree number. */
  private infos: readonly SnapshotInfo[]
  private readonly holds = new Set<{ readonly number: number; keepsDecrees: boolean }>()

  constructor(infos: readonly SnapshotInfo[] = []) {
    this.infos = infos
  }

  get all(): readonly SnapshotInfo[] {
    return this.infos
  }

  find(number: number): SnapshotInfo | undefined {
    return this.infos.find((info) => info.number === number)
  }

  /** Adds a snapshot, replacing any with the same number. */
  put(info: SnapshotInfo): void {
    this.infos = [...this.infos.filter(({ number }) => number !== info.number), info].sort(
      (a, b) => a.number - b.number,
    )
  }

  delete(number: number): void {
    this.infos = this.infos.filter((info) => info.number !== number)
  }

  /** Pins a snapshot and the decrees after it until the returned function is called, which then calls `released`. */
  hold(number: number, released: () => void): () => void {
    const hold = { number, keepsDecrees: true }
    this.holds.add(hold)
    return () => {
      if (this.holds.delete(hold)) released()
    }
  }

  /**
   * Stops holds from blocking truncation: they go on pinning their snapshots, but no longer the decrees after them.
   * Returns whether any hold was blocking it.
   */
  giveUpHeldDecrees(history: KeptHistory): boolean {
    const first = this.firstOwnNeeded(history)
    const inTheWay = [...this.holds].filter(({ number, keepsDecrees }) => keepsDecrees && number + 1 < first)
    for (const hold of inTheWay) hold.keepsDecrees = false
    return inTheWay.length > 0
  }

  /**
   * Returns the snapshots that may be deleted. We retain:
   * - the last two that a majority has agreed on;
   * - the last two others, unless they are older than both of those;
   * - those pinned by {@link hold};
   * - those from which history is replayed.
   */
  superseded(history: KeptHistory): readonly SnapshotInfo[] {
    const oldest = this.agreed.at(-KEPT)?.number ?? 0
    const waiting = this.infos.filter(({ agreed }) => !agreed).slice(0, -KEPT)
    const kept = [...this.holds, ...this.startsOf(history)].map(({ number }) => number)
    return this.infos.filter((info) => !kept.includes(info.number) && (info.number < oldest || waiting.includes(info)))
  }

  /** The first decree that must stay in the ledger. */
  firstNeeded(history: KeptHistory): number {
    const held = [...this.holds].filter(({ keepsDecrees }) => keepsDecrees).map(({ number }) => number + 1)
    return Math.min(this.firstOwnNeeded(history), ...held)
  }

  /**
   * Like `firstNeeded`, but ignoring holds. We keep the decrees after the second-newest agreed snapshot, so that a
   * priest can start even if the newest is damaged. If that would leave too little history, we keep those after an
   * earlier snapshot.
   */
  private firstOwnNeeded(history: KeptHistory): number {
    const older = this.agreed.at(-KEPT)
    if (older === undefined) return 1
    const starts = this.startsOf(history)
    const start = starts.findLast(({ bytes }) => bytes >= history.bytes / 2) ?? starts[0] ?? older
    return Math.min(older.number, start.number) + 1
  }

  /**
   * Returns the snapshots to keep as starting points for replaying history, each with the ledger bytes that follow it.
   * Number 0 is the empty state. The first is needed now, the others after later truncations.
   *
   * They are at least half the history size apart. So there are at most three, however many snapshots are taken for
   * backups.
   */
  private startsOf({ bytes: wanted, keptFrom, bytesAfter }: KeptHistory) {
    let starts: { readonly number: number; readonly bytes: number }[] = []
    for (const number of [0, ...this.agreed.map((info) => info.number)]) {
      if (number + 1 < keptFrom) continue
      const [last, bytes] = [starts.at(-1), bytesAfter(number)]
      if (last === undefined || bytes >= wanted) starts = [{ number, bytes }]
      else if (last.bytes - bytes >= wanted / 2) starts.push({ number, bytes })
    }
    return starts
  }

  private get agreed(): readonly SnapshotInfo[] {
    return this.infos.filter(({ agreed }) => agreed)
  }
}
