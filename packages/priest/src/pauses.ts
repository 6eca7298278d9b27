import type { Clock } from '@paxon/messenger'

/** A pause of this length could hold a request back until the record of its `Idempotency-Key` has ended. */
const LONG_PAUSE_MS = 60_000
/** After waking, a priest needs at most this long to read what has waited in its sockets. */
const DRAINING_MS = 10_000

/** Notices that the process has stood still for long, so that a request which it reads now may be that old. */
export class Pauses {
  private readonly clock: Clock
  /** Both clocks at the last tick. The monotonic one stops while the machine sleeps. */
  private ticked: { readonly now: number; readonly wall: number } | null = null
  private wokeAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Whether a long pause has just ended, even if no tick has come since. */
  get hasJustWoken(): boolean {
    this.notice()
    return this.clock.now() - this.wokeAt < DRAINING_MS
  }

  tick(): void {
    this.ticked = this.notice()
  }

  private notice() {
    const { clock, ticked } = this
    const now = clock.now()
    const wall = clock.wallNow?.() ?? now
    if (ticked === null) return { now, wall }
    // A second stall must not use up the time for reading the sockets, so it begins that time anew.
    const pauseMs = ticked.now - this.wokeAt < DRAINING_MS ? DRAINING_MS / 2 : LONG_PAUSE_MS
    if (Math.max(now - ticked.now, wall - ticked.wall) > pauseMs) this.wokeAt = now
    return { now, wall }
  }
}
