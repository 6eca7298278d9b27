import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { isOnItsWay, type Name, type TransitOf } from '@paxon/synod'
import { PIECE_BYTES_MAX, type PieceWanted, type SnapshotPart } from './snapshot-messages.js'

export interface SnapshotSenderOptions {
  readonly ledger: Pick<Ledger, 'snapshots'>
  readonly clock: Clock
  /** It must not keep the bytes of a piece, which are only lent. */
  readonly send: (to: Name, part: SnapshotPart) => void
  /** Bytes that the peer has not taken yet. */
  readonly bufferedBytes: (to: Name) => number
  readonly transitOf: TransitOf
  /** Tells the peer what this priest has instead. */
  readonly sendHeld: (to: Name) => void
}

/** A peer that takes a snapshot. */
interface Taker {
  /** The last decree that it does not need any more: that of the snapshot, and later that before its next page. */
  after: number
  /** Lets the snapshot, and the decrees after it, go. */
  release: () => void
  heardAt: number
  /** What it has asked for last; null once that is on its way. */
  wanted: PieceWanted | null
  isReading: boolean
  /** The last piece that it was sent. */
  sent?: { readonly offset: number; readonly at: number }
}

/**
 * After this time without a question, a taker has caught up or fallen silent, ms. In between it opens its ledger again
 * and restores its law, which may take long.
 */
const SILENT_MS = 60_000

/**
 * Gives agreed snapshots to priests that are too far behind. Each is sent one piece at a time, and none while it has
 * not taken what it was sent before. So neither memory nor the heartbeats to it suffer.
 */
export class SnapshotSender {
  private readonly options: SnapshotSenderOptions
  private readonly takers = new Map<Name, Taker>()

  constructor(options: SnapshotSenderOptions) {
    this.options = options
  }

  /** A peer asks for a piece. */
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
   * A peer asks for decrees: if it took a snapshot before, it still needs those after it. What it has got by now may
   * go. Otherwise the ledger would grow for ever if the peer is always a little behind.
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

  /** Called regularly: sends what there was no room for, and lets go what nobody asks for any more. */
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
      // After a temporary error, such as too many open files, the taker asks again.
      if (error === null || isTemporaryError(error.cause)) return
      ledger.snapshots.remove(number)
      sendHeld(to)
    })
  }
}
