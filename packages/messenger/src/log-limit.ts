import type { Clock } from './clocks.ts'

export interface LogRule {
  /**
   * The burst size: how many lines a key may log in a row (default 1). After that it gets one line per `pauseMs`, or
   * none if `pauseMs` is unset.
   */
  readonly atOnce?: number
  readonly pauseMs?: number
  /** How many keys are tracked. Without this limit, an attacker with many addresses could fill the log. */
  readonly keysMax?: number
  /** How long after its last line a key keeps its place among the `keysMax` tracked keys. Default: `pauseMs`. */
  readonly keyMs?: number
}

/** @param more how many events the line summarizes; 0 for a key's first event, which gets its own line */
type WriteLine = (more: number, isOfOtherKeys: boolean) => void

interface Kind {
  loggedAt: number
  /** When the key's token bucket will be full again, if it logs nothing until then. */
  fullAt: number
  /** Events since the last line. */
  count: number
  /** Writes the summary line, using the latest suppressed event. */
  write?: WriteLine
  cancel?: () => void
}

const NEVER = Number.MAX_SAFE_INTEGER

/**
 * Rate-limits log lines about a recurring event. Events with the same key share a token bucket. A caller uses either
 * {@link take} or {@link count}.
 */
export class LogLimit {
  private readonly rule: Required<LogRule>
  /**
   * The state per key, least recently logged first. Once `keysMax` keys are tracked, {@link count} lumps all further
   * keys together under the key null.
   */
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

  /** Empties the token bucket of `key`. */
  exhaust(now: number, key = ''): void {
    this.kinds.set(key, { loggedAt: now, fullAt: now + this.rule.atOnce * this.rule.pauseMs, count: 0 })
  }

  /** Logs the first event of a key immediately, and summarizes later ones in one line per `pauseMs`. */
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

  /** Writes the summaries that {@link count} has pending, cancels its timers, and makes it ignore later events. */
  close(): void {
    this.isClosed = true
    for (const [key, { cancel, write, count }] of this.kinds) {
      cancel?.()
      write?.(count, key === null)
    }
    this.kinds.clear()
  }
}
