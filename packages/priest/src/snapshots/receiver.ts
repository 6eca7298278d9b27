import { drawable } from '@paxon/law'
import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { isArriving, type Name, type TransitOf } from '@paxon/synod'
import { messageOf } from '@paxon/wire'
import type { Log } from '../logging/log.ts'
import type { Times } from '../scaled-timeouts.ts'
import { type Held, type Piece, type PieceWanted, startsIn } from './snapshot-messages.ts'

export interface SnapshotReceiverOptions {
  readonly store: SnapshotStore
  readonly clock: Clock
  readonly times: Times
  readonly log: Log
  readonly isConnected: (name: Name) => boolean
  readonly transitOf: TransitOf
  readonly send: (to: Name, part: PieceWanted) => void
  /**
   * The last decree that a useful snapshot must include; null if none is needed. Called repeatedly, since missing
   * decrees may arrive in the meantime.
   */
  readonly neededTo: () => number | null
  /** The number of the snapshot to fetch instead of the newest, if any. */
  readonly preferred?: () => number | undefined
  /** Called once the snapshot is durable and has been read back. */
  readonly onReceived: (info: SnapshotInfo) => void
}

/** A snapshot that is being fetched. */
interface Transfer {
  readonly info: SnapshotInfo
  readonly writer: SnapshotWriter
  /** Bytes received so far. */
  offset: number
  /** The peer asked last, which is used for as long as it answers; null while no peer is available. */
  giver: Name | null
  /** Whether a chunk request is outstanding. False while a received chunk is being written or no peer is available. */
  isAwaited: boolean
}

/** While waiting for a chunk, how often to check whether data is arriving, in ms. */
const LOOK_MS = 100
/** Retry delay in ms after a disk error, or while no peer has the snapshot. */
let RETRY_MS = 5_000
/** A request for a nonexistent snapshot, which makes a priest of any release answer with its snapshot list. */
const LIST_WANTED: PieceWanted = { kind: 'wanted', number: 0, digest: '0'.repeat(32), offset: 0 }

/**
 * Fetches a snapshot from other priests, in chunks. If a peer disconnects, the transfer resumes at the same offset from
 * another that has the same snapshot.
 */
export class SnapshotReceiver {
  private readonly options: SnapshotReceiverOptions
  /** Each peer's latest snapshot list. */
  private readonly held = new Map<Name, Held>()
  private readonly peers = new Set<Name>()
  private cancelListTimer: (() => void) | null = null
  private transfer: Transfer | null = null
  private cancelTimer: () => void = () => {}
  private isStopped = false

  constructor(options: SnapshotReceiverOptions) {
    this.options = options
  }

  /** How much of a snapshot has arrived; null where none is being fetched. */
  get progress(): { readonly number: number; readonly bytes: number; readonly of: number } | null {
    if (this.transfer === null) return null
    const { info, offset } = this.transfer
    return { number: info.number, bytes: offset, of: info.bytes }
  }

  /** The snapshot lists of the connected peers. */
  get lists(): Held[] {
    return [...this.held].flatMap(([name, held]) => (this.options.isConnected(name) ? [held] : []))
  }

  /** Records a peer's snapshot list. */
  heldBy(name: Name, held: Held): void {
    this.held.set(name, held)
    const { transfer } = this
    // Start a transfer if there is none, or switch peers if the one being asked has dropped the snapshot.
    if (transfer === null) this.begin()
    else if (transfer.isAwaited && transfer.giver === name && !this.has(name, transfer.info)) this.ask(transfer, true)
  }

  /**
   * Starts fetching a snapshot, unless a transfer is running or none is needed. A partly downloaded snapshot comes
   * first, then the preferred one, then the newest. Always taking the newest could restart a large download with every
   * new snapshot, so that it never finishes.
   */
  begin(): void {
    const neededTo = this.options.neededTo()
    if (this.transfer !== null || this.isStopped || neededTo === null) return
    const { store, log } = this.options
    const preferred = this.options.preferred?.()
    const rank = ({ number }: SnapshotInfo) => (number === preferred ? Number.MAX_SAFE_INTEGER : number)
    const [chosen] = this.lists
      .flatMap(startsIn)
      .filter(({ number }) => number >= neededTo)
      .sort(
        (a, b) =>
          store.receivedOf(b) - store.receivedOf(a) || rank(b) - rank(a) || (b.bytesAfter ?? 0) - (a.bytesAfter ?? 0),
      )
    if (chosen === undefined) return this.askForListsLater()
    const { bytesAfter, ...info } = chosen
    try {
      const writer = store.receive(info)
      this.transfer = {
        info,
        writer,
        offset: writer.offset,
        giver: null,
        isAwaited: false,
      }
    } catch (error) {
      return this.failed(info, error)
    }
    const { number, bytes } = info
    log.info(
      {
        event: 'fetches snapshot',
        number,
        bytes,
        from: this.transfer.offset,
        ...(preferred !== undefined && { historyBytes: bytesAfter }),
      },
      `fetches a snapshot of the law as of decree ${number}: the decrees that it lacks were cut from the ledgers of others`,
    )
    this.goOn(this.transfer)
  }

  piece({ number, digest, offset, bytes }: Piece): void {
    const { transfer } = this
    if (transfer === null || !transfer.isAwaited || transfer.offset !== offset || bytes.length === 0) return
    if (transfer.info.number !== number || transfer.info.digest !== digest) return
    if (offset + bytes.length > transfer.info.bytes) return
    transfer.isAwaited = false
    this.cancelTimer()
    transfer.writer.write(bytes, (error) => {
      if (this.transfer !== transfer) return
      if (error !== null) return this.failed(transfer.info, error)
      transfer.offset += bytes.length
      this.goOn(transfer)
    })
  }

  /** Called when a peer connects. */
  peerMet(name: Name): void {
    this.peers.add(name)
    this.askForListsLater()
    const { transfer } = this
    if (transfer?.giver === null && this.has(name, transfer.info)) this.ask(transfer, false)
  }

  /** Called when the connection to a peer is lost. */
  peerLost(name: Name): void {
    this.peers.delete(name)
    const { transfer } = this
    if (transfer?.isAwaited && transfer.giver === name) this.ask(transfer, true)
  }

  stop(): void {
    this.isStopped = true
    this.cancelListTimer?.()
    this.cancelTimer()
    this.transfer?.writer.abandon()
    this.transfer = null
  }

  /**
   * While no peer offers the snapshot that we need, keeps asking the peers for their snapshot lists. A list may have
   * been dropped by a full send queue, and peers resend it only when it changes or they reconnect.
   */
  private askForListsLater(): void {
    const { clock, send, neededTo } = this.options
    const isStalled = () => this.transfer === null && !this.isStopped && neededTo() !== null
    if (this.cancelListTimer !== null || !isStalled()) return
    this.cancelListTimer = clock.after(RETRY_MS, () => {
      this.cancelListTimer = null
      if (isStalled()) for (const name of this.peers) send(name, LIST_WANTED)
      this.askForListsLater()
    })
  }

  private goOn(transfer: Transfer): void {
    const { info, writer, offset } = transfer
    if (info.number < (this.options.neededTo() ?? Number.POSITIVE_INFINITY)) {
      // The missing decrees have arrived in the meantime, so this snapshot is not needed.
      writer.abandon()
      this.transfer = null
    } else if (offset < info.bytes) this.ask(transfer, false)
    else
      writer.finish((received, error) => {
        if (this.transfer !== transfer) return
        if (received === null) return this.failed(info, error)
        this.transfer = null
        this.options.log.info(
          { event: 'snapshot received', number: info.number, bytes: info.bytes },
          `received the snapshot of the law as of decree ${info.number}`,
        )
        this.options.onReceived(received)
      })
  }

  /** Requests the next chunk. @param another the last peer has not answered, so try a different one if possible */
  private ask(transfer: Transfer, another: boolean): void {
    this.cancelTimer()
    const { clock, send, isConnected } = this.options
    const { info, offset, giver } = transfer
    const names = [...this.held.keys()].filter((name) => isConnected(name) && this.has(name, info))
    const last = giver === null ? -1 : names.indexOf(giver)
    const name = names[last < 0 || another ? (last + 1) % names.length : last]
    transfer.isAwaited = name !== undefined
    transfer.giver = name ?? null
    if (name === undefined) {
      // No connected peer has this snapshot. Resume if one returns; otherwise choose again, possibly a later snapshot.
      this.cancelTimer = clock.after(RETRY_MS, () => this.beginAgain())
      return
    }
    send(name, { kind: 'wanted', number: info.number, digest: info.digest, offset })
    this.wait(transfer, name, this.options.times.pieceMsMin)
  }

  private wait(transfer: Transfer, giver: Name, leftMs: number): void {
    const { clock, transitOf } = this.options
    if (leftMs <= 0) return this.ask(transfer, true)
    this.cancelTimer = clock.after(LOOK_MS, () =>
      this.wait(transfer, giver, isArriving(transitOf(giver), clock.now()) ? leftMs : leftMs - LOOK_MS),
    )
  }

  private failed({ number }: SnapshotInfo, error: unknown): void {
    const why = messageOf(error)
    this.options.log.warn(
      { event: 'snapshot not received', number, why },
      `could not receive the snapshot as of decree ${number}, and tries again: ${why}`,
    )
    this.cancelTimer()
    this.cancelTimer = this.options.clock.after(RETRY_MS, () => this.beginAgain())
  }

  private beginAgain(): void {
    this.transfer?.writer.abandon()
    this.transfer = null
    this.begin()
  }

  private has(name: Name, { number, digest }: SnapshotInfo): boolean {
    const snapshots = this.held.get(name)?.snapshots ?? []
    return snapshots.some((info) => info.agreed && info.number === number && info.digest === digest)
  }
}

drawable((draw) => {
  RETRY_MS = draw('RETRY_MS', RETRY_MS)
})
