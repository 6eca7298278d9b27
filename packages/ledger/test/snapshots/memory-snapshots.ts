import { createHash } from 'node:crypto'
import { ParliamentError } from '@paxon/wire'
import {
  type SnapshotInfo,
  SnapshotList,
  type SnapshotStore,
  type SnapshotWriter,
} from '../../src/snapshots/snapshot-store.js'

/** The snapshots of a ledger in memory. */
export class MemorySnapshots implements SnapshotStore {
  private readonly later: (call: () => void) => void
  private readonly list = new SnapshotList()
  private readonly contents = new Map<number, Buffer>()
  /** What was received of a snapshot that is not complete yet. */
  private part: { readonly number: number; readonly digest: string; pieces: Uint8Array[] } | null = null

  constructor(later: (call: () => void) => void) {
    this.later = later
  }

  get all(): readonly SnapshotInfo[] {
    return this.list.all
  }

  /** The first decree that must stay in the ledger. */
  get firstNeeded(): number {
    return this.list.firstNeeded
  }

  write(number: number): SnapshotWriter {
    const pieces: Uint8Array[] = []
    return this.writer(pieces, (bytes) => ({ number, digest: digestOf(bytes), bytes: bytes.length, agreed: false }))
  }

  receive(promised: Omit<SnapshotInfo, 'agreed'>): SnapshotWriter {
    const { number, digest } = promised
    if (this.part?.number !== number || this.part.digest !== digest) this.part = { number, digest, pieces: [] }
    return this.writer(this.part.pieces, (bytes) => {
      this.part = null
      const isRight = bytes.length === promised.bytes && digestOf(bytes) === digest
      return isRight ? { ...promised, agreed: true } : null
    })
  }

  receivedOf({ number, digest }: Omit<SnapshotInfo, 'agreed'>): number {
    const { part } = this
    return part?.number === number && part.digest === digest ? lengthOf(part.pieces) : 0
  }

  read(
    number: number,
    offset: number,
    maxBytes: number,
    done: (bytes: Uint8Array | null, error: ParliamentError | null) => void,
  ): void {
    const found = this.contents.get(number)
    this.later(() => {
      if (found === undefined) done(null, new ParliamentError('LEDGER_FAILED', `there is no snapshot ${number}`))
      else done(new Uint8Array(found.subarray(offset, offset + maxBytes)), null)
    })
  }

  agree(number: number): void {
    const info = this.list.find(number)
    if (info !== undefined) this.keep({ ...info, agreed: true })
  }

  remove(number: number): void {
    this.list.delete(number)
    this.contents.delete(number)
  }

  hold(number: number): () => void {
    return this.list.hold(number, () => this.removeSuperseded())
  }

  private writer(pieces: Uint8Array[], infoOf: (bytes: Buffer) => SnapshotInfo | null): SnapshotWriter {
    let isOpen = true
    return {
      offset: lengthOf(pieces),
      write: (piece, done) => {
        if (isOpen) pieces.push(new Uint8Array(piece))
        this.later(() => isOpen && done(null))
      },
      finish: (done) => {
        this.later(() => {
          if (!isOpen) return
          isOpen = false
          const bytes = Buffer.concat(pieces)
          const info = infoOf(bytes)
          if (info === null) return done(null, new Error('the received snapshot has another digest than promised'))
          if (info.agreed || this.list.find(info.number)?.agreed !== true) {
            this.contents.set(info.number, bytes)
            this.keep(info)
          }
          done(info, null)
        })
      },
      abandon: () => {
        isOpen = false
      },
    }
  }

  private keep(info: SnapshotInfo): void {
    this.list.put(info)
    this.removeSuperseded()
  }

  private removeSuperseded(): void {
    for (const { number } of this.list.superseded) this.remove(number)
  }
}

const lengthOf = (pieces: readonly Uint8Array[]): number => pieces.reduce((bytes, piece) => bytes + piece.length, 0)

const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex').slice(0, 32)
