import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Log } from '../logging/log.js'
import { type CopiedStore, SnapshotPieces } from './pieces.js'

interface Snapshot {
  readonly number: number
  readonly pieces: SnapshotPieces
}

/** A snapshot that could not be saved. */
export interface SaveFailure {
  readonly number: number
  /** Whether the law failed to give its state, and not the disk to take it. */
  readonly isOfLaw: boolean
  readonly error: unknown
  /** Monotonic ms. */
  readonly at: number
}

export interface SnapshotSaverOptions {
  readonly store: SnapshotStore
  readonly clock: Clock
  readonly log: Log
  /** About how many bytes of the ledger follow a decree. */
  readonly bytesAfter: (number: number) => number
  /** Whether the ledger waits for the disk, or another program may wait for the event loop. */
  readonly othersMayWait: () => boolean
  readonly onSaved: (info: SnapshotInfo) => void
}

/** While others have work, the saver rests after each piece for this many times as long as the piece took. */
const REST = 3
/**
 * A piece that waits longer than this has probably met a slow disk, ms. A write would notice such a wait. A shorter one
 * does not count as time that the piece took, since the priest serves others meanwhile.
 */
const SLOW_MS = 10
/**
 * So after a slow piece, earlier work counts too, for this many times as long as the piece took. The saver then leaves
 * most of that disk to a client that pauses between its writes.
 */
const WORK_COUNTS = 16
/**
 * Nothing is cut until the snapshot is done, and under heavy writes the ledger grows ten times as fast as a snapshot
 * with rests. So the saver hurries once the ledger has gained more than this. It also hurries while pieces wait in
 * memory.
 */
const LEDGER_LEAD_BYTES = 32 * 1024 * 1024

/**
 * Writes the state of the law to the disk while decrees go on. One piece is drawn and written at a time. Between two of
 * them the priest does its other work: all priests save at the same time, and may share processors and a disk. If
 * anything fails, only this snapshot is lost.
 */
export class SnapshotSaver {
  private readonly options: SnapshotSaverOptions
  private current: (Snapshot & { readonly writer: SnapshotWriter }) | null = null
  /** Begun once the current one is done. Of several only the last one is worth writing. */
  private next: (Snapshot & { readonly mayWrite: () => boolean }) | null = null
  private lastFailure: SaveFailure | null = null
  /** Others have had work since the end of the last piece. */
  private hadWork = false
  private workSeenAt = Number.NEGATIVE_INFINITY

  constructor(options: SnapshotSaverOptions) {
    this.options = options
  }

  get isSaving(): boolean {
    return this.current !== null
  }

  get failure(): SaveFailure | null {
    return this.lastFailure
  }

  /**
   * @param draw takes the state as of now. It is called at once
   * @param copied the built-in law, if that is what it takes a copy of
   * @param mayWrite while it is false, the state waits in memory for a later `begin`
   */
  save(
    number: number,
    draw: () => Iterable<Uint8Array>,
    copied: CopiedStore | null = null,
    mayWrite = () => true,
  ): void {
    const { store } = this.options
    const isThere = this.current?.number === number || store.all.some((info) => info.number === number)
    if (isThere) return
    try {
      this.next = { number, pieces: new SnapshotPieces(draw(), copied), mayWrite }
    } catch (error) {
      return this.failed(number, error, true)
    }
    this.begin()
  }

  /** Gives up the snapshot of this decree, if it is still being drawn and a later one could begin in its place. */
  skip(number: number): void {
    if (this.current?.number === number && !this.current.pieces.isDrawn && this.next?.mayWrite()) this.goToNext()
  }

  /** The priest has worked for somebody else, who may soon want more. */
  othersWork(): void {
    this.hadWork = true
  }

  /** Called after each decree. @param roomBytes how much of the heap earlier states may take */
  keepWithin(roomBytes: number): void {
    this.current?.pieces.keepWithin(roomBytes)
    this.next?.pieces.keepWithin(roomBytes)
    // Only one may wait in memory.
    if (this.next?.pieces.isAhead) this.goToNext()
  }

  /** The later snapshot has all that the earlier one has. */
  private goToNext(): void {
    this.current?.writer.abandon()
    this.current = null
    this.begin()
  }

  /** Gives up what is being written, for example because the law was found wrong. */
  abandon(): void {
    this.next = null
    this.current?.writer.abandon()
    this.current = null
  }

  begin(): void {
    const { next } = this
    if (this.current !== null || next === null || !next.mayWrite()) return
    this.next = null
    const { number, pieces } = next
    try {
      const writer = this.options.store.write(number)
      this.current = { number, pieces, writer }
      this.writeNext(writer, number, pieces)
    } catch (error) {
      this.failed(number, error)
    }
  }

  private writeNext(writer: SnapshotWriter, number: number, pieces: SnapshotPieces): void {
    const { clock, bytesAfter } = this.options
    const begun = clock.now()
    let piece: Uint8Array | null
    try {
      piece = pieces.next()
    } catch (error) {
      return this.failed(number, error, true)
    }
    if (piece === null) return writer.finish((info, error) => this.finished(writer, number, info, error))
    let workedMs = 0
    writer.write(piece, (error) => {
      if (this.current?.writer !== writer) return
      if (error !== null) return this.failed(number, error)
      const goOn = () => {
        if (this.current?.writer === writer) this.writeNext(writer, number, pieces)
      }
      const waitedMs = clock.now() - begun - workedMs
      const tookMs = workedMs + (waitedMs > SLOW_MS ? waitedMs : 0)
      if (!this.hadWorkWithin(tookMs > SLOW_MS ? WORK_COUNTS * tookMs : 0)) return goOn()
      const hurries = pieces.isAhead || bytesAfter(number) > LEDGER_LEAD_BYTES
      clock.after(hurries ? 0 : REST * tookMs, goOn)
    })
    workedMs = clock.now() - begun
  }

  private hadWorkWithin(ms: number): boolean {
    const now = this.options.clock.now()
    if (this.hadWork || this.options.othersMayWait()) this.workSeenAt = now
    this.hadWork = false
    return now - this.workSeenAt <= ms
  }

  private finished(writer: SnapshotWriter, number: number, info: SnapshotInfo | null, error: Error | null): void {
    if (this.current?.writer !== writer) return
    if (info === null) return this.failed(number, error)
    this.current = null
    this.options.log.info(
      { event: 'snapshot saved', number, bytes: info.bytes, digest: info.digest },
      `saved a snapshot of the law as of decree ${number}`,
    )
    this.options.onSaved(info)
    this.begin()
  }

  private failed(number: number, error: unknown, isOfLaw = false): void {
    this.lastFailure = { number, isOfLaw, error, at: this.options.clock.now() }
    const why = error instanceof Error ? error.message : String(error)
    const text = `could not save the snapshot of the law as of decree ${number}, and will try the next one: ${why}`
    this.options.log.warn({ event: 'snapshot not saved', number, why }, text)
    if (this.current?.number === number) {
      this.current.writer.abandon()
      this.current = null
    }
    this.begin()
  }
}
