import type { ParliamentError } from '@paxon/wire'

/**
 * Snapshots of the law in a priest's folder. The bytes are the law's own: a store neither knows nor checks what they
 * mean.
 *
 * A snapshot that a priest has written is *agreed* once a majority has one with the same digest. Only agreed ones start
 * a law, are given to other priests, or let decrees go from the ledger.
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
  /** All that are complete on the disk, in the order of their numbers. */
  readonly all: readonly SnapshotInfo[]
  /** Begins a snapshot of this priest's own law. One at a time: an earlier one must be finished or abandoned. */
  write(number: number): SnapshotWriter
  /**
   * For an agreed snapshot that another priest sends. Goes on with what is there of the same number and digest, also
   * after a restart; what is there of any other is removed. One at a time.
   */
  receive(info: Omit<SnapshotInfo, 'agreed'>): SnapshotWriter
  /** With how many bytes {@link receive} would go on. */
  receivedOf(info: Omit<SnapshotInfo, 'agreed'>): number
  /**
   * Reads from an offset on, `maxBytes` at most, and fewer where the snapshot ends or where that is easier to read.
   * Gives no bytes at the end. What it gives was verified against checksums. Never calls back in the same turn.
   */
  read(number: number, offset: number, maxBytes: number, done: PieceRead): void
  /** As {@link read}, but the bytes are valid only until `done` returns, since their buffer is used again. */
  lend(number: number, offset: number, maxBytes: number, done: PieceRead): void
  /**
   * A majority has the same snapshot. `all` tells it once that is durable. The last two agreed ones are kept, and those
   * that the history needs. Does nothing where there is no such snapshot.
   */
  agree(number: number): void
  remove(number: number): void
  /**
   * Keeps a snapshot and all decrees after it, while another priest needs them. Returns the function that lets them go.
   */
  hold(number: number): () => void
  /**
   * For a disk that is short of room, which a slow taker would otherwise fill: the decrees that only holds keep may be
   * cut. The snapshots stay. Returns whether there were such decrees.
   */
  giveUpHeldDecrees(): boolean
}

export interface SnapshotWriter {
  /** Where to go on: the number of bytes that are there already. 0 for a new file. */
  readonly offset: number
  /**
   * Writes the next bytes, in small steps between which the ledger has its turn at the disk. They must not change until
   * `done` is called, and the next piece may only be given then. After an error the snapshot is given up. Never calls
   * back in the same turn.
   */
  write(piece: Uint8Array, done: (error: Error | null) => void): void
  /**
   * Makes the snapshot durable and reads it back; then it is in `all`. A received one must have the promised length and
   * digest, and is agreed. Never calls back in the same turn.
   */
  finish(done: (info: SnapshotInfo | null, error: Error | null) => void): void
  /** Gives the snapshot up. What was received stays, so that {@link SnapshotStore.receive} can go on with it. */
  abandon(): void
}

/** What decides which older snapshots stay. */
export interface KeptHistory {
  /** At least half of so many bytes of the ledger shall follow the oldest state. */
  readonly bytes: number
  readonly keptFrom: number
  readonly bytesAfter: (number: number) => number
}

/** How many agreed snapshots are kept, and how many that no majority has agreed on. */
const KEPT = 2

/** Which snapshots there are, and which of them must stay. */
export class SnapshotList {
  /** In the order of their numbers. */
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

  /** Takes the place of a snapshot with the same number. */
  put(info: SnapshotInfo): void {
    this.infos = [...this.infos.filter(({ number }) => number !== info.number), info].sort(
      (a, b) => a.number - b.number,
    )
  }

  delete(number: number): void {
    this.infos = this.infos.filter((info) => info.number !== number)
  }

  /** @param released is called when the hold ends */
  hold(number: number, released: () => void): () => void {
    const hold = { number, keepsDecrees: true }
    this.holds.add(hold)
    return () => {
      if (this.holds.delete(hold)) released()
    }
  }

  /** The holds that are in the way of a cut keep only their snapshots from now on. @returns whether there were any */
  giveUpHeldDecrees(history: KeptHistory): boolean {
    const first = this.firstOwnNeeded(history)
    const inTheWay = [...this.holds].filter(({ number, keepsDecrees }) => keepsDecrees && number + 1 < first)
    for (const hold of inTheWay) hold.keepsDecrees = false
    return inTheWay.length > 0
  }

  /** Those that may go: all but the last two agreed, the last two that are not agreed, and the history's starts. */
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
   * The same without the holds. It follows the older of the last two agreed snapshots, so that a priest can start even
   * if the newer one is damaged, or an earlier one if that leaves too little history.
   */
  private firstOwnNeeded(history: KeptHistory): number {
    const older = this.agreed.at(-KEPT)
    if (older === undefined) return 1
    const starts = this.startsOf(history)
    const start = starts.findLast(({ bytes }) => bytes >= history.bytes / 2) ?? starts[0] ?? older
    return Math.min(older.number, start.number) + 1
  }

  /**
   * The states from which the history starts, now or after later cuts, with the bytes that follow each. They lie at
   * least half of the history apart, so that there are at most three, however many backups are made.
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
