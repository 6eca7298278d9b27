import { DISK_RESERVE_BYTES, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Log } from './logging/log.ts'

/** How often the free space of the disk is read, ms. */
const DISK_CHECK_MS = 500
/**
 * If an fsync has been running this long (ms), the disk may be hanging. The free space is then not read, since that
 * call could block the process.
 */
const HUNG_SYNC_MS = 300

interface DiskSpaceOptions {
  readonly ledger: Pick<Ledger, 'freeBytes' | 'syncingSince'>
  readonly clock: Clock
  readonly log: Log
  readonly onRead: (freeBytes: number) => void
  readonly onChange: (isFull: boolean) => void
}

/**
 * Monitors the free space of the ledger's disk. The last 64 MiB are reserved for promises and votes, so writes are
 * refused before the disk is full.
 */
export class DiskSpace {
  /** The last reading; infinite before the first, or if the disk reports none. */
  freeBytes = Number.POSITIVE_INFINITY
  private readonly options: DiskSpaceOptions
  private checkedAt = Number.NEGATIVE_INFINITY
  private isFull = false

  constructor(options: DiskSpaceOptions) {
    this.options = options
    // The priest can be ready before its first tick, and its status and metrics should already show the free space.
    if (!this.mayHang) this.freeBytes = options.ledger.freeBytes
  }

  private get mayHang(): boolean {
    const { ledger, clock } = this.options
    return ledger.syncingSince !== null && clock.now() - ledger.syncingSince >= HUNG_SYNC_MS
  }

  /** Called with each tick. */
  check(): void {
    const { ledger, clock, log, onChange } = this.options
    const now = clock.now()
    if (now - this.checkedAt < DISK_CHECK_MS || this.mayHang) return
    this.checkedAt = now
    const { freeBytes } = ledger
    this.freeBytes = freeBytes
    this.options.onRead(freeBytes)
    const isFull = freeBytes < DISK_RESERVE_BYTES
    if (isFull === this.isFull) return
    this.isFull = isFull
    if (isFull)
      log.warn(
        { event: 'disk nearly full', freeBytes },
        'finds its disk nearly full: it hands the presidency over if another priest has room, and stops when nothing is left',
      )
    else log.info({ event: 'disk has room', freeBytes }, 'finds that its disk has room again')
    onChange(isFull)
  }
}
