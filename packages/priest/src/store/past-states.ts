import { drawable, isBefore, type SavedKey, SnapshotKeys } from '@paxon/law'
import { isTemporaryError, type SnapshotInfo } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { FairQueue, ROUND_BYTES, type Scheduler } from '../scheduler.ts'
import type { PastSource } from './change-history.ts'
import { concerns, encodeIn, nameIn } from './topics.ts'
import { hasRoom, type Lack, send, type Watch } from './watch-kinds.ts'

export interface PastStatesOptions extends PastSource {
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** Called when a watch has been sent all keys of its snapshot, or with `lack` if it cannot get them. */
  readonly done: (watch: Watch, lack: Lack | null) => void
}

/**
 * How long a snapshot is protected from deletion for watches that read it, in ms, however many they are and however
 * slowly they read.
 */
export const PAST_HOLD_MS = 60_000
/** Approximate size of one event's keys and values, in characters. */
let EVENT_CHARS = 16 * 1024

interface Source {
  readonly number: number
  readonly keys: SnapshotKeys
}

/** How far a watch has got in its snapshot. */
interface Scan {
  readonly source: Source
  /** File offset of the next line; null before the first seek. */
  offset: number | null
}

/**
 * Serves `past` watches, which read the store as of an earlier decree. The priest never builds that state. It sends the
 * changes since an older snapshot (done by `CatchUp`), then the snapshot's keys (done here), and the citizen combines
 * them. The snapshot is read one chunk at a time, paced by the scheduler.
 */
export class PastStates {
  /** Since when a chunk read has been waiting for the disk; null if none is. */
  stuckSince: number | null = null
  private readonly options: PastStatesOptions
  private readonly held = new Map<number, Source & { readonly release: () => void }>()
  private readonly scans = new Map<Watch, Scan>()
  /** The watches that have received all changes and are waiting for the snapshot's keys. */
  private readonly due = new Set<Watch>()
  /** The watches in `due` that had flow-control credit when last checked. */
  private readonly queue = new FairQueue<Watch>(({ watcher }) => watcher)
  private lastRead: { readonly number: number; readonly offset: number; readonly bytes: Uint8Array } | null = null
  /** The snapshot chunk being sent. `busySince` is when work on it began, or resumed after a disk read. */
  private piece: { busySince: number; bytes: number } | 'failed' | null = null

  constructor(options: PastStatesOptions) {
    this.options = options
    const { scheduler } = options
    scheduler.attach(this.queue, {
      serve: (watch) => this.serve(watch),
      isPaused: () => this.piece !== null,
      refill: () => {
        if (this.piece === 'failed') this.piece = null
        for (const watch of this.due)
          if (!scheduler.isBlocked(watch.watcher) && hasRoom(watch)) scheduler.enqueue(this.queue, watch, watch.watcher)
      },
    })
  }

  get readers(): ReadonlySet<Watch> {
    return this.due
  }

  /**
   * Chooses the snapshot from which the state as of `watch.upTo` is reconstructed: the newest one at or before that
   * decree, provided that this priest has all changes after it.
   * @param from the first decree whose changes this priest has
   * @returns `base`: the snapshot's decree, 0 for the empty store, or null if none fits. `oldest`: the decree after the
   * oldest usable snapshot
   */
  begin(watch: Watch, from: number): { readonly base: number | null; readonly oldest: number | null } {
    const agreed = this.options.snapshots.all.filter(({ agreed }) => agreed)
    const starts = [0, ...agreed.map(({ number }) => number)].filter((number) => number + 1 >= from)
    const base = starts.findLast((number) => number <= watch.upTo) ?? null
    const info = agreed.find(({ number }) => number === base)
    if (info !== undefined) this.scans.set(watch, { source: this.hold(info), offset: null })
    return { base, oldest: starts[0] === undefined ? null : starts[0] + 1 }
  }

  /** Starts sending the snapshot's keys to a watch that has received all changes. */
  sendKeys(watch: Watch): void {
    if (!this.scans.has(watch)) return this.options.done(watch, null)
    this.due.add(watch)
    this.options.scheduler.enqueue(this.queue, watch, watch.watcher)
  }

  delete(watch: Watch): void {
    if (!this.scans.delete(watch)) return
    this.due.delete(watch)
    this.queue.delete(watch)
    if (this.scans.size > 0) return
    for (const { release } of this.held.values()) release()
    this.lastRead = this.piece = this.stuckSince = null
  }

  /** Stops waiting for the disk. @returns the waiting watches, which the caller must end */
  giveUp(): Watch[] {
    this.piece = this.stuckSince = null
    return [...this.due]
  }

  private serve(watch: Watch): void {
    const { clock, scheduler } = this.options
    const scan = this.scans.get(watch)
    if (this.queue.length === 0 && !hasRoom(watch)) this.stuckSince = null
    if (scan === undefined || !hasRoom(watch)) return
    scheduler.enqueue(this.queue, watch, watch.watcher)
    const piece = { busySince: clock.now(), bytes: 0 }
    this.piece = piece
    void this.sendSome(watch, scan, piece)
      .then(
        () => false,
        (error: Error) => this.failed(watch, scan, error),
      )
      .then((isTemporary) => {
        // Charge every chunk at least a client's whole credit for one round. Clients then take turns at the disk, even
        // if a chunk yields few keys.
        if (!isTemporary)
          scheduler.charge(watch.watcher, Math.max(ROUND_BYTES, piece.bytes), clock.now() - piece.busySince)
        if (this.piece !== piece) return
        this.piece = isTemporary ? 'failed' : null
        if (isTemporary) scheduler.lookLater()
        else if (this.due.size > 0) scheduler.wake()
        else this.lastRead = null
      })
  }

  private async sendSome(watch: Watch, scan: Scan, sent: { bytes: number }): Promise<void> {
    const { keys, number } = scan.source
    const [name, isOwn] = [nameIn(watch.topic), concerns(watch.topic)]
    scan.offset ??= await keys.seek(name)
    const lines = await keys.keysAt(scan.offset)
    if (!this.due.has(watch)) return
    const page: SavedKey[] = []
    let [chars, isOver] = [0, true]
    const flush = () => {
      if (page.length > 0) send(watch, number, encodeIn(watch.attached, page.splice(0)))
      sent.bytes += chars
      chars = 0
    }
    for (const { saved, end } of lines) {
      const isWanted = saved !== null && isOwn({ key: saved[0] })
      isOver = saved !== null && !isWanted && !isBefore(saved[0], name)
      if (isOver) break
      scan.offset = end
      if (!isWanted) continue
      page.push(saved)
      chars += saved[0].length + saved[1].length
      if (chars < EVENT_CHARS) continue
      flush()
      if (!hasRoom(watch)) break
    }
    flush()
    if (isOver) this.options.done(watch, null)
  }

  /** Handles a failed snapshot read. @returns whether to retry */
  private failed(watch: Watch, { source }: Scan, error: Error): boolean {
    const { snapshots, onUnreadable, done } = this.options
    if (isTemporaryError(error.cause)) return true
    this.stuckSince = null
    const isCut = !snapshots.all.some(({ number }) => number === source.number)
    if (!isCut) onUnreadable(error)
    if (this.due.has(watch)) done(watch, isCut ? 'cut' : 'damaged')
    return false
  }

  /**
   * Pins a snapshot for `PAST_HOLD_MS`; later readers do not extend that. Afterwards, reading continues for as long as
   * the snapshot exists.
   */
  private hold({ number, bytes }: SnapshotInfo): Source {
    const known = this.held.get(number)
    if (known !== undefined) return known
    const letGo = this.options.snapshots.hold(number)
    const release = () => {
      cancel()
      this.held.delete(number)
      letGo()
    }
    const cancel = this.options.clock.after(PAST_HOLD_MS, release)
    const source = { number, keys: new SnapshotKeys(bytes, (offset) => this.read(number, offset)), release }
    this.held.set(number, source)
    return source
  }

  private async read(number: number, offset: number): Promise<Uint8Array> {
    const last = this.lastRead
    if (last?.number === number && offset >= last.offset && offset < last.offset + last.bytes.length)
      return last.bytes.subarray(offset - last.offset)
    this.stuckSince ??= this.options.clock.now()
    const bytes = await new Promise<Uint8Array>((resolve, reject) =>
      this.options.snapshots.read(number, offset, Number.POSITIVE_INFINITY, (read, error) =>
        read === null ? reject(error) : resolve(read),
      ),
    )
    this.stuckSince = null
    if (this.piece !== null && this.piece !== 'failed') this.piece.busySince = this.options.clock.now()
    if (this.scans.size > 0) this.lastRead = { number, offset, bytes }
    return bytes
  }
}

drawable((draw) => {
  EVENT_CHARS = draw('EVENT_CHARS', EVENT_CHARS)
})
