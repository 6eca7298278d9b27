import { type Disk, SimulatedDisk, type SimulatedDiskOptions } from '@paxon/ledger'
import type { DiskPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { Scheduler } from './scheduler.ts'

interface DiskWatcher {
  readonly beforeRename: (from: string, to: string) => void
  /** Called when the priest takes the lock of its ledger. */
  readonly beforeOpening: () => void
}

/** A disk that reports some operations before they happen, and can delay a read. */
export class WatchedDisk extends SimulatedDisk {
  private readonly watcher: DiskWatcher
  private delay: ((read: () => void) => void) | null = null

  constructor(options: SimulatedDiskOptions, watcher: DiskWatcher) {
    super(options)
    this.watcher = watcher
  }

  /** Hands the end of the next read to `delay`. Null withdraws that. */
  delayNextRead(delay: ((read: () => void) => void) | null): void {
    this.delay = delay
  }

  override readLater(...[path, offset, length, done, into]: Parameters<Disk['readLater']>): void {
    const { delay } = this
    this.delay = null
    super.readLater(path, offset, length, delay === null ? done : (...read) => delay(() => done(...read)), into)
  }

  override rename(from: string, to: string): void {
    this.watcher.beforeRename(from, to)
    super.rename(from, to)
  }

  override lock(path: string): (() => void) | null {
    this.watcher.beforeOpening()
    return super.lock(path)
  }
}

/** The most that one operation takes while {@link DiskLatency.slowdown} is above 1. */
const SLOW_MS_MAX = 1_500

/** How long the operations of a disk take. */
export class DiskLatency {
  /** The factor by which a fault slows the disk. It does not apply to the time that bytes take. */
  slowdown = 1
  /** If set, each operation takes this much longer, and random slowness is off. */
  steadyExtraMs: number | null = null
  private readonly scheduler: Pick<Scheduler, 'now'>
  private readonly plan: DiskPlan
  private readonly chance: Chance
  /** When the disk finishes transferring the bytes of earlier operations. */
  private busyUntil = 0

  constructor(scheduler: Pick<Scheduler, 'now'>, plan: DiskPlan, chance: Chance) {
    this.scheduler = scheduler
    this.plan = plan
    this.chance = chance
  }

  /** How many virtual milliseconds a sync or a read of this many bytes takes if it starts now. */
  operationMs(bytes: number): number {
    const { syncMs, slowProbability, slowMs } = this.plan
    const factor = this.chance.between(0.5, 1.5)
    const isSlow = this.steadyExtraMs === null && slowProbability > 0 && this.chance.happens(slowProbability)
    const ms = factor * (isSlow ? slowMs : syncMs) + (this.steadyExtraMs ?? 0)
    // The cap makes operations that began on a slowed disk finish soon after the fault ends.
    return this.bytesMs(bytes) + (this.slowdown === 1 ? ms : Math.max(ms, Math.min(ms * this.slowdown, SLOW_MS_MAX)))
  }

  private bytesMs(bytes: number): number {
    const { bytesPerMs } = this.plan
    if (bytesPerMs === null) return 0
    const { now } = this.scheduler
    this.busyUntil = Math.max(now, this.busyUntil) + bytes / bytesPerMs
    return this.busyUntil - now
  }
}
