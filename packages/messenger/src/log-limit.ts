import type { Clock } from './clocks.js'

export interface LogRule {
  /**
   * A key gets `atOnce` lines in a row, or else 1, and after those one in each pause. Without a pause it gets no more.
   */
  readonly atOnce?: number
  readonly pauseMs?: number
  /** How many keys are remembered. Without this limit, a stranger with many addresses could fill the log. */
  readonly keysMax?: number
  /** After its last line, a key keeps its place among these for so long, or else for one pause. */
  readonly keyMs?: number
}

/** @param more how many events the line counts; 0 for the first event of a key, which has a line of its own */
type WriteLine = (more: number, isOfOtherKeys: boolean) => void

interface Kind {
  loggedAt: number
  /** When the key has all of its lines again, if none is taken until then. */
  fullAt: number
  /** Events since the last line. */
  count: number
  /** Writes the line about the last of them. */
  write?: WriteLine
  cancel?: () => void
}

const NEVER = Number.MAX_SAFE_INTEGER

/**
 * Limits the log lines about something that can happen again and again. Events with the same key share a token bucket.
 * A caller uses either {@link take} or {@link count}.
 */
export class LogLimit {
  private readonly rule: Required<LogRule>
  /** In the order of their last lines. Null stands for all keys that {@link count} has no place for. */
  private readonly kinds = new Map<string | null, Kind>()
  private isClosed = false

  constructor({ atOnce = 1, pauseMs = NEVER, keysMax = NEVER, keyMs = pauseMs }: LogRule) {
    this.rule = { atOnce, pauseMs, keysMax, keyMs }
  }

  /** @returns 0 if no line may be logged now, and otherwise the number of events since the key's last line */
  take(now: number, key = ''): number {
    const { atOnce, pauseMs, keysMax, keyMs } = this.rule
    const kind = this.kinds.get(key) ?? { loggedAt: now, fullAt: now, count: 0 }
    kind.count += 1
    if (kind.fullAt - now > (atOnce - 1) * pauseMs) return 0
    if (!this.kinds.delete(key) && this.kinds.size >= keysMax) {
      const [oldest] = this.kinds
      if (oldest === undefined || now - oldest[1].loggedAt < keyMs) return 0
      this.kinds.delete(oldest[0])
    }
    this.kinds.set(key, { loggedAt: now, fullAt: Math.max(kind.fullAt, now) + pauseMs, count: 0 })
    return kind.count
  }

  /** Takes all lines that are left. */
  exhaust(now: number, key = ''): void {
    this.kinds.set(key, { loggedAt: now, fullAt: now + this.rule.atOnce * this.rule.pauseMs, count: 0 })
  }

  /** Writes the first event of a key at once. Those that follow become one line at the end of each pause. */
  count(clock: Clock, ownKey: string, write: WriteLine): void {
    if (this.isClosed) return
    const key = this.kinds.has(ownKey) || this.kinds.size < this.rule.keysMax ? ownKey : null
    const known = this.kinds.get(key)
    if (known !== undefined) {
      known.count += 1
      known.write = write
      return
    }
    const pause = (): void => {
      const kind: Kind = { loggedAt: clock.now(), fullAt: NEVER, count: 0 }
      this.kinds.set(key, kind)
      kind.cancel = clock.after(this.rule.pauseMs, () => {
        this.kinds.delete(key)
        kind.write?.(kind.count, key === null)
        if (kind.count > 0) pause()
      })
    }
    write(0, false)
    pause()
  }

  /** Writes what {@link count} has held back, and nothing afterwards. No timer is left. */
  close(): void {
    this.isClosed = true
    for (const [key, { cancel, write, count }] of this.kinds) {
      cancel?.()
      write?.(count, key === null)
    }
    this.kinds.clear()
  }
}
