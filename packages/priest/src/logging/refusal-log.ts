import type { Clock } from '@paxon/messenger'
import type { Log } from './log.js'

/** How long the refusals of one entry are counted before they are logged together, ms. */
export const REFUSALS_MS = 10_000

/** A request that the rights of its entry do not allow. It has no key: the log shows nothing that a citizen wrote. */
export interface Refusal {
  readonly entry: string
  readonly request: string
  readonly remote: string
}

interface Counted {
  count: number
  last: Refusal
  readonly cancel: () => void
}

/** Logs the first refusal of an entry at once, and those that follow as one line every 10 s with their count. */
export class RefusalLog {
  private readonly log: Log
  private readonly clock: Clock
  private readonly byEntry = new Map<string, Counted>()

  constructor(log: Log, clock: Clock) {
    this.log = log
    this.clock = clock
  }

  add(refusal: Refusal): void {
    const counted = this.byEntry.get(refusal.entry)
    if (counted === undefined) return this.logAndCount(1, refusal)
    counted.count += 1
    counted.last = refusal
  }

  /** Logs what was counted, and leaves no timer. */
  close(): void {
    for (const { count, last, cancel } of this.byEntry.values()) {
      cancel()
      if (count > 0) this.write(count, last)
    }
    this.byEntry.clear()
  }

  private logAndCount(count: number, last: Refusal): void {
    this.write(count, last)
    const cancel = this.clock.after(REFUSALS_MS, () => {
      this.byEntry.delete(last.entry)
      if (next.count > 0) this.logAndCount(next.count, next.last)
    })
    const next: Counted = { count: 0, last, cancel }
    this.byEntry.set(last.entry, next)
  }

  private write(count: number, last: Refusal): void {
    const what = count === 1 ? 'a request' : `${count} requests, the last`
    const text = `the rights of the entry ${last.entry} do not allow ${what}: ${last.request} from ${last.remote}`
    this.log.warn({ event: 'forbidden', ...last, count }, text)
  }
}
