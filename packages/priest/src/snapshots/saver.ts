import { drawable } from '@paxon/law'
import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { messageOf } from '@paxon/wire'
import type { Log } from '../logging/log.ts'
import { type CopiedStore, SnapshotPieces } from './pieces.ts'

interface Snapshot {
  readonly number: number
  readonly pieces: SnapshotPieces
}

/** A snapshot that could not be saved. */
export interface SaveFailure {
  readonly number: number
  /** True if the law failed to serialize its state, false if the disk failed. */
  readonly isOfLaw: boolean
  readonly error: unknown
  /** Monotonic ms. */
  readonly at: number
}

export interface SnapshotSaverOptions {
  readonly store: SnapshotStore
  readonly clock: Clock
  readonly log: Log
  /** Approximate ledger bytes after a given decree. */
  readonly bytesAfter: (number: number) => number
  /** Whether the ledger is waiting for the disk, or an embedding program may be waiting for the event loop. */
  readonly othersMayWait: () => boolean
  readonly onSaved: (info: SnapshotInfo) => void
}

/**
 * While the priest has other work, the saver pauses after each chunk for this multiple of the time that the chunk took.
 */
const REST = 3
/**
 * A disk write of more than this many ms means that the disk is slow. Its duration then lengthens the pause after the
 * chunk, to leave the disk free for the ledger. Faster writes are ignored, since the priest serves clients during them.
 */
const SLOW_MS = 10
/**
 * On a slow disk, the saver pauses between chunks if the priest had other work recently: within this many times the
 * last chunk's duration. So even a client that writes only now and then gets most of the disk's time.
 */
const WORK_COUNTS = 16
/**
 * Once the ledger has grown by this much during a save, the saver stops pausing between chunks. The ledger cannot be
 * truncated until the snapshot is done, and heavy writes can grow it ten times as fast as a pausing saver writes.
 */
let LEDGER_LEAD_BYTES = 32 * 1024 * 1024

/**
 * Writes snapshots of the law while decrees continue to be applied. It serializes and writes one chunk at a time and
 * yields in between, since all priests save simultaneously and may share processors and a disk. A failure loses only
 * that snapshot.
 */
export class SnapshotSaver {
  private readonly options: SnapshotSaverOptions
  private current: (Snapshot & { readonly writer: SnapshotWriter }) | null = null
  /** The snapshot to start after the current one. A later request replaces it. */
  private next: (Snapshot & { readonly mayWrite: () => boolean }) | null = null
  private lastFailure: SaveFailure | null = null
  /** Whether the priest has done other work since the last chunk. */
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
   * Starts or queues a snapshot at decree `number`.
   * @param draw captures the current state; called immediately
   * @param copied the built-in store, whose memory use is tracked; null for other laws
   * @param mayWrite while it returns false, nothing is written, and the captured state waits for a later call of
   * `begin`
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

  /** Abandons the snapshot at decree `number`, if it is still being serialized and a later one is ready to start. */
  skip(number: number): void {
    if (this.current?.number === number && !this.current.pieces.isDrawn && this.next?.mayWrite()) this.goToNext()
  }

  /** Notes that the priest has served a client, so that the saver leaves time for more requests. */
  othersWork(): void {
    this.hadWork = true
  }

  /** Limits the memory that unfinished snapshots keep alive to `roomBytes`. Called after each decree. */
  keepWithin(roomBytes: number): void {
    this.current?.pieces.keepWithin(roomBytes)
    this.next?.pieces.keepWithin(roomBytes)
    // The queued snapshot has begun to buffer chunks in memory. Only one snapshot may do that, so abandon the current
    // one.
    if (this.next?.pieces.isAhead) this.goToNext()
  }

  /** Abandons the current snapshot in favour of the next, which supersedes it. */
  private goToNext(): void {
    this.current?.writer.abandon()
    this.current = null
    this.begin()
  }

  /** Abandons the current and the queued snapshot, for example because the law has diverged. */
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
    const why = messageOf(error)
    const text = `could not save the snapshot of the law as of decree ${number}, and will try the next one: ${why}`
    this.options.log.warn({ event: 'snapshot not saved', number, why }, text)
    if (this.current?.number === number) {
      this.current.writer.abandon()
      this.current = null
    }
    this.begin()
  }
}

drawable((draw) => {
  LEDGER_LEAD_BYTES = draw('LEDGER_LEAD_BYTES', LEDGER_LEAD_BYTES)
})
