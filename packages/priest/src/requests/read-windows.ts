import { READS_BYTES_MAX } from '../request-limits.js'
import type { Requester } from '../requester.js'
import { hasUnread } from '../scheduler.js'
import { type Life, uniqueNumbers } from './forwarding.js'
import type { PendingRequest } from './request.js'

/** What is expected of pages, and of other answers, until a citizen has had one. */
const FIRST_PAGE_BYTES = 512 * 1024
const FIRST_ANSWER_BYTES = 16 * 1024

interface ReadWindow {
  /** What other priests know the citizen by. */
  readonly client: number
  /** Expected of the reads that are under way. */
  bytes: number
  /** Of its last answer of each kind. */
  readonly lastBytes: Record<ReturnType<typeof kindOf>, number>
  /** When it last got an answer, by this priest's clock, ms. */
  answeredAt: number
}

/**
 * Bounds the reads of each citizen that are under way to other priests. An answer that has arrived cannot be held back,
 * and on its way it delays those of all other citizens of this priest. Its size is not known before, so it is expected
 * to be like the last one.
 */
export class ReadWindows {
  private readonly windows = new WeakMap<Requester, ReadWindow>()
  private readonly nextClient: () => number

  constructor(life: Life) {
    this.nextClient = uniqueNumbers(life)
  }

  isFullFor({ requester }: PendingRequest): boolean {
    return (this.windows.get(requester)?.bytes ?? 0) + requester.unreadBytes > READS_BYTES_MAX
  }

  /** The read is forwarded. @returns the number of its citizen */
  enter(request: PendingRequest): number {
    const window = this.windowOf(request.requester)
    request.expectedBytes = request.isVital ? 0 : window.lastBytes[kindOf(request)]
    window.bytes += request.expectedBytes
    return window.client
  }

  /** It is no longer under way. */
  leave(request: PendingRequest): void {
    if (request.expectedBytes === 0) return
    this.windowOf(request.requester).bytes -= request.expectedBytes
    request.expectedBytes = 0
  }

  answered(request: PendingRequest, bytes: number, now: number): void {
    if (request.isVital) return
    const window = this.windowOf(request.requester)
    window.lastBytes[kindOf(request)] = bytes
    window.answeredAt = now
  }

  /** It has spent most of its time here, behind answers to its own citizen. So it is late because of load. */
  hasHeldBack({ requester, deadline, sentAt, tag, message: asked }: PendingRequest): boolean {
    if (tag !== null && deadline - sentAt > asked.left / 2) return false
    const answeredAt = this.windows.get(requester)?.answeredAt ?? Number.NEGATIVE_INFINITY
    return answeredAt > deadline - asked.left || hasUnread(requester)
  }

  private windowOf(citizen: Requester): ReadWindow {
    const known = this.windows.get(citizen)
    if (known !== undefined) return known
    const window = {
      client: this.nextClient(),
      bytes: 0,
      lastBytes: { firstPage: FIRST_PAGE_BYTES, laterPage: FIRST_PAGE_BYTES, other: FIRST_ANSWER_BYTES },
      answeredAt: Number.NEGATIVE_INFINITY,
    }
    this.windows.set(citizen, window)
    return window
  }
}

/** A short first page says nothing of the later ones. */
function kindOf({ message: asked }: PendingRequest): 'firstPage' | 'laterPage' | 'other' {
  if (asked.type !== 'inquiry') return 'other'
  return asked.copy !== undefined ? 'laterPage' : asked.keep === true ? 'firstPage' : 'other'
}
