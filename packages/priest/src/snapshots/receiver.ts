import type { SnapshotInfo, SnapshotStore, SnapshotWriter } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import { isArriving, type Name, type TransitOf } from '@paxon/synod'
import type { Log } from '../logging/log.js'
import type { Times } from '../scaled-timeouts.js'
import { type Held, type Piece, type PieceWanted, startsIn } from './snapshot-messages.js'

export interface SnapshotReceiverOptions {
  readonly store: SnapshotStore
  readonly clock: Clock
  readonly times: Times
  readonly log: Log
  readonly isConnected: (name: Name) => boolean
  readonly transitOf: TransitOf
  readonly send: (to: Name, part: PieceWanted) => void
  /**
   * A snapshot is of use if it includes the decrees up to this number, at least; null where none is needed. Asked
   * often, since pages of decrees may arrive meanwhile.
   */
  readonly neededTo: () => number | null
  /** The number of the snapshot to take, where that is not simply the newest. */
  readonly preferred?: () => number | undefined
  /** The snapshot is durable and was read back. */
  readonly onReceived: (info: SnapshotInfo) => void
}

/** A snapshot that is being fetched. */
interface Transfer {
  readonly info: SnapshotInfo
  readonly writer: SnapshotWriter
  /** How many bytes are there. */
  offset: number
  /** Who was asked last, and is asked again as long as it answers; null while nobody can be asked. */
  giver: Name | null
  /** Whether a piece is awaited: not while the last one is being written, nor while nobody can be asked. */
  isAwaited: boolean
}

/** How often the wait for a piece looks whether it may be arriving, ms. */
const LOOK_MS = 100
/** After an error of the disk, and while nobody has the snapshot, the next attempt waits for so long, ms. */
const RETRY_MS = 5_000
/** A priest of any release answers with its list if it is asked for a snapshot that it lacks. */
const LIST_WANTED: PieceWanted = { kind: 'wanted', number: 0, digest: '0'.repeat(32), offset: 0 }

/**
 * Fetches a snapshot from other priests, piece by piece. If a priest goes, the next one that has the same snapshot is
 * asked from the same offset on.
 */
export class SnapshotReceiver {
  private readonly options: SnapshotReceiverOptions
  /** What the peers have told last. */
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

  /** The lists of the peers that are connected. */
  get lists(): Held[] {
    return [...this.held].flatMap(([name, held]) => (this.options.isConnected(name) ? [held] : []))
  }

  /** A peer tells what it has. */
  heldBy(name: Name, held: Held): void {
    this.held.set(name, held)
    const { transfer } = this
    // The peer that was asked does not have the snapshot any more.
    if (transfer === null) this.begin()
    else if (transfer.isAwaited && transfer.giver === name && !this.has(name, transfer.info)) this.ask(transfer, true)
  }

  /**
   * Begins to fetch a snapshot that any peer has, unless one is being fetched or none is of use: the one of which most
   * is there already, or else the preferred or the newest. Otherwise a large one might never arrive, since there is
   * soon a later one.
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

  /** A peer can be reached again. */
  peerMet(name: Name): void {
    this.peers.add(name)
    this.askForListsLater()
    const { transfer } = this
    if (transfer?.giver === null && this.has(name, transfer.info)) this.ask(transfer, false)
  }

  /** Nothing can be sent to a peer any more. */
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

  /** Peers send their lists only when they connect or have news, and a full queue drops them. */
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
      // Pages of decrees were faster.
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

  /** @param another whoever was asked last has not answered, so another priest is asked if there is one */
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
      // Whoever comes back goes on with it. If others have only later ones by then, one of those is fetched.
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
    const why = error instanceof Error ? error.message : String(error)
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
