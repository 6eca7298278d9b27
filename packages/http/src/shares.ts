import type { HttpHost } from '@paxon/priest'
import type { ParliamentError } from '@paxon/wire'
import { DoorFull } from './error-statuses.ts'
import { FIRST_PAGE_BYTES, type HttpLimits, SHARE_BYTES } from './limits.ts'
import { waitedTooLong, waitInQueue } from './queue-wait.ts'

/** A potentially large call made for a request. */
export interface LargeStep {
  readonly program: string
  /** The body size plus the expected response size; `page` for a list page. */
  readonly bytes: number | 'page'
  readonly deadlineMs: number | undefined
  readonly atLeast: number | undefined
  /** Called only if the step has to wait. */
  readonly signal: () => AbortSignal
  /** How many bytes of the answer were written so far. */
  readonly writtenBytes: () => number
  /** Returns the rejection, if the account's rate limit has delayed the writes ahead of this one. */
  readonly heldBy?: () => ParliamentError | null
}

/** One client program's large steps, running or waiting. Deleted when there are none. */
interface Share {
  steps: number
  bytes: number
  /** The size of this program's last list page, times `PAGE_WEIGHT`. It is the estimated cost of its next page. */
  pageBytes: number
  /** Callbacks that each start a waiting step. */
  readonly waiting: Set<() => void>
}

/**
 * A list page is charged this multiple of its size. Each entry is parsed and serialized on the priest's thread, so
 * several large pages in flight would slow every event loop iteration that other requests need.
 */
const PAGE_WEIGHT = 4
/**
 * After a list page that has used up its program's quota, wait this many ms before that program's next one. Small
 * requests that arrived meanwhile can then finish first.
 */
const PAGE_PAUSE_MS = 3

/**
 * Limits the bytes of large requests in flight per client program. Callers with the same rights share one `Citizen`,
 * whose calls are served in order, so queueing large requests here keeps that shared queue short.
 */
export class Shares {
  private readonly host: Pick<HttpHost, 'clock' | 'applied'>
  private readonly limits: HttpLimits
  private readonly byProgram = new Map<string, Share>()

  constructor(host: Pick<HttpHost, 'clock' | 'applied'>, limits: HttpLimits) {
    this.host = host
    this.limits = limits
  }

  /**
   * Runs `work` once the program's quota allows.
   * @param work gets the remaining deadline
   * @throws ParliamentError OVERLOADED if the step cannot start in time
   */
  async run<T>(step: LargeStep, work: (deadlineMs: number | undefined) => Promise<T>): Promise<T> {
    // A read of a future decree bypasses the quota: it may wait until its deadline, and costs nothing meanwhile.
    if ((step.atLeast ?? 0) > this.host.applied()) return work(step.deadlineMs)
    const { program } = step
    const share = this.byProgram.getOrInsertComputed(program, () => ({
      steps: 0,
      bytes: 0,
      pageBytes: FIRST_PAGE_BYTES,
      waiting: new Set(),
    }))
    share.steps += 1
    let bytes = 0
    const begin = () => {
      bytes = step.bytes === 'page' ? share.pageBytes : step.bytes
      share.bytes += bytes
    }
    try {
      let { deadlineMs } = step
      if (share.bytes < SHARE_BYTES) begin()
      else deadlineMs = await this.waitFor(step, share, begin)
      const before = step.writtenBytes()
      const result = await work(deadlineMs)
      // Keep the old estimate if nothing was written because the caller disconnected.
      if (step.bytes === 'page') share.pageBytes = PAGE_WEIGHT * (step.writtenBytes() - before) || share.pageBytes
      return result
    } finally {
      const pauses = step.bytes === 'page' && bytes >= SHARE_BYTES && share.waiting.size > 0
      if (pauses) this.host.clock.after(PAGE_PAUSE_MS, () => this.end(program, share, bytes))
      else this.end(program, share, bytes)
    }
  }

  private end(program: string, share: Share, bytes: number): void {
    share.bytes -= bytes
    share.steps -= 1
    if (share.steps === 0) this.byProgram.delete(program)
    for (const next of share.waiting) {
      if (share.bytes >= SHARE_BYTES) break
      next()
    }
  }

  /** Waits for quota, and returns the remaining deadline. */
  private waitFor(step: LargeStep, { waiting }: Share, begin: () => void): Promise<number> {
    const { clock } = this.host
    const { deadlineMs = this.limits.queueMs } = step
    const deadlineAt = clock.now() + deadlineMs
    return waitInQueue(clock, waiting, { signal: step.signal(), deadlineAt, begin, tooLate: () => tooLate(step) })
  }
}

function tooLate({ heldBy }: LargeStep): ParliamentError {
  const cause = heldBy?.()
  if (cause) return waitedTooLong(cause)
  return new DoorFull(
    'This request has waited too long behind other large requests from the same address and user agent: send fewer at once.',
  )
}
