/** A sync of the ledger may have to wait for one of a snapshot, so that should take no longer than this, ms. */
const SYNC_MS = 8
/** 4 MiB. More frames save next to nothing. */
const FRAMES_MAX = 16

/** Decides how many frames share a sync: as many as the disk takes in a short time. On a slow disk that is one. */
export class SyncPace {
  private frames = 1
  private unsynced = 0

  /** A frame was written. @returns whether a sync is due */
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
