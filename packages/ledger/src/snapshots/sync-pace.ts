/** The target duration of one snapshot fsync, kept short because a ledger fsync may have to wait for it. */
const SYNC_MS = 8
/** The most frames per fsync (4 MiB). More would save almost no time. */
const FRAMES_MAX = 16

/**
 * Decides how many snapshot frames share one fsync: as many as the disk can sync in `SYNC_MS`. On a slow disk that is
 * one.
 */
export class SyncPace {
  private frames = 1
  private unsynced = 0

  /** Counts a written frame, and returns whether an fsync is due. */
  wrote(): boolean {
    this.unsynced += 1
    return this.unsynced >= this.frames
  }

  synced(tookMs: number): void {
    const fitting = tookMs > 0 ? Math.floor((this.unsynced * SYNC_MS) / tookMs) : FRAMES_MAX
    this.frames = Math.max(1, Math.min(fitting, 2 * this.unsynced, FRAMES_MAX))
    this.unsynced = 0
  }
}
