import { drawable } from '@paxon/law'
import type { Client } from '../scheduler.ts'
import { becomesDecree, type PendingRequest } from './request.ts'

/**
 * How many bytes of writes a client may have in flight while other clients read. This holds for write latencies up to
 * WINDOW_MS; at twice that latency, the limit doubles.
 */
let WRITE_WINDOW_BYTES = 128 * 1024
const WINDOW_MS = 8
/**
 * Bytes added to each write's size to account for its fixed cost. With this value a 4 kB write counts about five times
 * as much as a tiny one, which matches their durations.
 */
const WRITE_BYTES = 768
/** For this many ms after a read, more reads are expected. */
const READER_MS = 1_000
/**
 * The lowest write latency is measured over the last two periods of this length. Older values are dropped, since the
 * network may have become slower.
 */
let PERIOD_MS = 2_000
/** A full window of forwarded writes is taken to be parked after this many ms, plus twice the lowest write latency. */
let PARKED_AFTER_MS = 100

/** A client's writes in flight that were sent from `since` to `sentAt`. */
interface Window {
  bytes: number
  readonly since: number
  sentAt: number
}

/**
 * Limits each client's writes in flight while other clients read. A linearizable read queues behind all writes in
 * flight, on the network and in each priest's loop. Without this limit, that could take 100 ms.
 *
 * With distant priests or slow disks, a write spends most of its time in transit or syncing, where it blocks no read.
 * So the limit grows with the lowest recent write latency.
 */
export class WriteWindows {
  private readonly underWay = new Map<Client, Window>()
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
    return (this.underWay.get(client)?.bytes ?? 0) >= WRITE_WINDOW_BYTES * Math.max(1, this.quickestMs / WINDOW_MS)
  }

  /**
   * For a follower, which cannot tell that the president has parked writes for a turn. Those block no read, and must
   * not hold back their client's releases and other keys. So writes stop counting once a full window stands still.
   * @returns when to ask again; null if the request may be forwarded now
   */
  holdsUntil(request: PendingRequest, now: number): number | null {
    const window = this.underWay.get(request.client)
    if (window === undefined || !this.isFullFor(request, now)) return null
    const parkedAt = window.sentAt + PARKED_AFTER_MS + 2 * this.quickestMs
    if (now < parkedAt) return parkedAt
    this.underWay.delete(request.client)
    return null
  }

  private get quickestMs(): number {
    return Math.min(this.quickest.ms, this.quickest.msBefore)
  }

  /** @param sign 1 when the request is sent, -1 when it has finished */
  count({ client, bytes, message, sentAt }: PendingRequest, sign: 1 | -1): void {
    if (!becomesDecree(message)) return
    const window = this.underWay.get(client) ?? { bytes: 0, since: sentAt, sentAt }
    if (sentAt < window.since) return
    window.bytes += sign * (bytes + WRITE_BYTES)
    window.sentAt = Math.max(window.sentAt, sentAt)
    if (window.bytes > 0) this.underWay.set(client, window)
    else this.underWay.delete(client)
  }

  passed(ms: number, now: number): void {
    const { quickest } = this
    if (now - quickest.since > PERIOD_MS) this.quickest = { since: now, ms, msBefore: quickest.ms }
    else quickest.ms = Math.min(quickest.ms, ms)
  }
}

drawable((draw) => {
  WRITE_WINDOW_BYTES = draw('WRITE_WINDOW_BYTES', WRITE_WINDOW_BYTES)
  PERIOD_MS = draw('PERIOD_MS', PERIOD_MS)
  PARKED_AFTER_MS = draw('PARKED_AFTER_MS', PARKED_AFTER_MS)
})
