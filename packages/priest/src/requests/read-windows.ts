import { drawable } from '@paxon/law'
import { READS_BYTES_MAX } from '../request-limits.ts'
import type { Requester } from '../requester.ts'
import { hasUnread } from '../scheduler.ts'
import { type Life, uniqueNumbers } from './forwarding.ts'
import { type PendingRequest, turnAskedBy } from './request.ts'

/** Assumed sizes of a list page and of any other answer, until the citizen has received one. */
let FIRST_PAGE_BYTES = 512 * 1024
let FIRST_ANSWER_BYTES = 16 * 1024

interface ReadWindow {
  /** The number that identifies this citizen to other priests. */
  readonly client: number
  /** Expected total size of the answers to reads in flight. */
  bytes: number
  /** Size of the citizen's last answer of each kind. */
  readonly lastBytes: Record<ReturnType<typeof kindOf>, number>
  /** Time of the citizen's last answer, in ms on this priest's clock. */
  answeredAt: number
}

/**
 * Limits how many reads of one citizen a follower has forwarded at a time. Once requested, answers cannot be throttled,
 * and large ones delay everybody else's on the connection from the president. The limit is in bytes, and each answer is
 * assumed to be as large as the previous one.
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

  /** Counts a read that is being forwarded. @returns the number that identifies its citizen */
  enter(request: PendingRequest): number {
    const window = this.windowOf(request.requester)
    // A read that waits for a turn must not keep its citizen's other reads from being forwarded.
    request.expectedBytes = request.isVital || turnAskedBy(request.message) ? 0 : window.lastBytes[kindOf(request)]
    window.bytes += request.expectedBytes
    return window.client
  }

  /** Subtracts a finished read from the bytes that its citizen expects. */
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

  /**
   * Whether a read timed out because of its citizen's limit on forwarded reads. That is assumed if it spent at least
   * half its time queued here, while the citizen was still receiving earlier answers.
   */
  hasHeldBack({ requester, deadline, sentAt, tag, message: asked }: PendingRequest): boolean {
    if (tag !== null && deadline - sentAt > asked.left / 2) return false
    const answeredAt = this.windows.get(requester)?.answeredAt ?? Number.NEGATIVE_INFINITY
    return answeredAt > deadline - asked.left || hasUnread(requester)
  }

  private windowOf(citizen: Requester): ReadWindow {
    return this.windows.getOrInsertComputed(citizen, () => ({
      client: this.nextClient(),
      bytes: 0,
      lastBytes: { firstPage: FIRST_PAGE_BYTES, laterPage: FIRST_PAGE_BYTES, other: FIRST_ANSWER_BYTES },
      answeredAt: Number.NEGATIVE_INFINITY,
    }))
  }
}

/** First and later list pages are estimated separately, since a short first page does not predict later ones. */
function kindOf({ message: asked }: PendingRequest): 'firstPage' | 'laterPage' | 'other' {
  if (asked.type !== 'inquiry') return 'other'
  return asked.copy !== undefined ? 'laterPage' : asked.keep === true ? 'firstPage' : 'other'
}

drawable((draw) => {
  FIRST_PAGE_BYTES = draw('FIRST_PAGE_BYTES', FIRST_PAGE_BYTES)
  FIRST_ANSWER_BYTES = draw('FIRST_ANSWER_BYTES', FIRST_ANSWER_BYTES)
})
