import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { isOnItsWay, type Name, type TransitOf } from '@paxon/synod'
import { PIECE_BYTES_MAX, type PieceWanted, type SnapshotPart } from './snapshot-messages.ts'

export interface SnapshotSenderOptions {
  readonly ledger: Pick<Ledger, 'snapshots'>
  readonly clock: Clock
  /** Must not retain a chunk's bytes, whose buffer is only borrowed. */
  readonly send: (to: Name, part: SnapshotPart) => void
  /** Bytes in the send buffer for a peer. */
  readonly bufferedBytes: (to: Name) => number
  readonly transitOf: TransitOf
  /** Sends the peer this priest's snapshot list. */
  readonly sendHeld: (to: Name) => void
}

/** A peer that is fetching a snapshot. */
interface Taker {
  /**
   * The decrees after this one are kept for the peer. It starts at the snapshot's decree, and advances as the peer
   * catches up.
   */
  after: number
  /** Unpins the snapshot and the decrees after it. */
  release: () => void
  heardAt: number
  /** The peer's pending chunk request; null once it is being served. */
  wanted: PieceWanted | null
  isReading: boolean
  /** The last chunk sent to the peer. */
  sent?: { readonly offset: number; readonly at: number }
}

/**
 * After this many ms without a request, a peer is assumed to have caught up or died. The timeout is long because a peer
 * is silent while it loads the snapshot that it has received.
 */
const SILENT_MS = 60_000

/**
 * Sends agreed snapshots to priests that are too far behind. Each gets one chunk at a time, and none while its send
 * buffer is backed up, which bounds memory and keeps heartbeats flowing.
 */
export class SnapshotSender {
  private readonly options: SnapshotSenderOptions
  private readonly takers = new Map<Name, Taker>()

  constructor(options: SnapshotSenderOptions) {
    this.options = options
  }

  /** Handles a peer's request for a chunk. */
  wanted(from: Name, wanted: PieceWanted): void {
    const { ledger, sendHeld, clock } = this.options
    const { number, digest } = wanted
    if (!ledger.snapshots.all.some((info) => info.agreed && info.number === number && info.digest === digest))
      return sendHeld(from)
    let taker = this.takers.get(from)
    if (taker?.after !== number) {
      taker?.release()
      const release = ledger.snapshots.hold(number)
      taker = { after: number, release, heardAt: 0, wanted: null, isReading: false }
      this.takers.set(from, taker)
    }
    taker.heardAt = clock.now()
    taker.wanted = wanted
    this.sendPiece(from, taker)
  }

  /**
   * Called when a peer asks for the decrees after `after`. If it fetched a snapshot from us, we have kept all later
   * decrees for it. Those up to `after` are now released. Otherwise a peer that stays slightly behind would keep our
   * ledger from ever being truncated.
   */
  pageWanted(from: Name, after: number): void {
    const taker = this.takers.get(from)
    if (taker === undefined) return
    taker.heardAt = this.options.clock.now()
    if (after <= taker.after) return
    const { release } = taker
    taker.release = this.options.ledger.snapshots.hold(after)
    taker.after = after
    release()
  }

  /**
   * Sends the chunks deferred by backpressure, and releases the snapshots and decrees kept for peers that have gone
   * silent.
   */
  tick(now: number): void {
    for (const [name, taker] of this.takers) {
      if (now - taker.heardAt < SILENT_MS) this.sendPiece(name, taker)
      else {
        taker.release()
        this.takers.delete(name)
      }
    }
  }

  stop(): void {
    for (const { release } of this.takers.values()) release()
    this.takers.clear()
  }

  private sendPiece(to: Name, taker: Taker): void {
    const { ledger, send, sendHeld, bufferedBytes, transitOf, clock } = this.options
    const { wanted, sent } = taker
    if (wanted === null || taker.isReading || bufferedBytes(to) > PIECE_BYTES_MAX) return
    const { number, digest, offset } = wanted
    taker.wanted = null
    if (sent?.offset === offset && isOnItsWay(transitOf(to), sent.at)) return
    taker.isReading = true
    ledger.snapshots.lend(number, offset, PIECE_BYTES_MAX, (bytes, error) => {
      taker.isReading = false
      if (this.takers.get(to) !== taker) return
      if (bytes !== null) {
        send(to, { kind: 'piece', number, digest, offset, bytes })
        taker.sent = { offset, at: clock.now() }
        return
      }
      // After a temporary error, such as too many open files, keep the snapshot; the peer will ask again.
      if (error === null || isTemporaryError(error.cause)) return
      ledger.snapshots.remove(number, error)
      sendHeld(to)
    })
  }
}
