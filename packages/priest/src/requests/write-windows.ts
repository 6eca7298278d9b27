import type { Client } from '../scheduler.js'
import { becomesDecree, type PendingRequest } from './request.js'

/** What a client may have under way beside readers, where the quickest write takes up to WINDOW_MS. */
const WRITE_WINDOW_BYTES = 128 * 1024
const WINDOW_MS = 8
/** What the work for a write costs beside its bytes: one of 4 kB takes five times as long as a tiny one. */
const WRITE_BYTES = 768
/** For so long after a read, more are expected, ms. */
const READER_MS = 1_000
/** The quickest write is that of this period and the one before, since the way to a majority can become longer. */
const PERIOD_MS = 2_000

/**
 * Bounds the writes of each client that are under way while other clients read. A linearizable read waits behind all
 * writes that are under way: on the links, and in the turns of each priest. The president's own window lets that take
 * 100 ms, which is right for writers alone. Where priests are far apart or disks are slow, a write spends its time
 * where it holds nobody up, so the window grows in proportion to the quickest one.
 */
export class WriteWindows {
  private readonly underWay = new Map<Client, number>()
  private quickest = {
    since: Number.NEGATIVE_INFINITY,
    ms: Number.POSITIVE_INFINITY,
    msBefore: Number.POSITIVE_INFINITY,
  }
  private reader: Client | null = null
  private readAt = Number.NEGATIVE_INFINITY
  /** When a client other than `reader` last read. */
  private otherReadAt = Number.NEGATIVE_INFINITY

  read(client: Client, now: number): void {
    if (client !== this.reader) this.otherReadAt = this.readAt
    this.reader = client
    this.readAt = now
  }

  isFullFor({ client }: PendingRequest, now: number): boolean {
    if (now - (client === this.reader ? this.otherReadAt : this.readAt) > READER_MS) return false
    const quickestMs = Math.min(this.quickest.ms, this.quickest.msBefore)
    return (this.underWay.get(client) ?? 0) >= WRITE_WINDOW_BYTES * Math.max(1, quickestMs / WINDOW_MS)
  }

  /** @param sign 1 if it is under way from now on, and -1 if it is no longer */
  count({ client, bytes, message }: PendingRequest, sign: 1 | -1): void {
    if (!becomesDecree(message)) return
    const total = (this.underWay.get(client) ?? 0) + sign * (bytes + WRITE_BYTES)
    if (total > 0) this.underWay.set(client, total)
    else this.underWay.delete(client)
  }

  passed(ms: number, now: number): void {
    const { quickest } = this
    if (now - quickest.since > PERIOD_MS) this.quickest = { since: now, ms, msBefore: quickest.ms }
    else quickest.ms = Math.min(quickest.ms, ms)
  }
}
