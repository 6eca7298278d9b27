import type { HttpHost } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { DoorFull } from './error-statuses.js'
import { FIRST_PAGE_BYTES, type HttpLimits, SHARE_BYTES } from './limits.js'

/** A step of a request that may take many bytes. */
export interface LargeStep {
  readonly program: string
  /** Of its body and of the answer that is expected; `page` for a page of a list. */
  readonly bytes: number | 'page'
  readonly deadlineMs: number | undefined
  readonly atLeast: number | undefined
  /** It is asked for only if the step has to wait. */
  readonly signal: () => AbortSignal
  /** How many bytes of the answer were written so far. */
  readonly writtenBytes: () => number
  /** The refusal, if the limit of its account has held up the writes ahead of it. */
  readonly heldBy?: () => ParliamentError | null
}

/** What one program has under way. It is kept only while there is something. */
interface Share {
  steps: number
  bytes: number
  /** What its last page counts. */
  pageBytes: number
  /** Each lets a step begin. */
  readonly waiting: Set<() => void>
}

/** A step that has less time left than this, or than half of its deadline, is refused instead of begun, ms. */
const ATTEMPT_MS = 1_000
/**
 * A page counts so many times its bytes. The door reads and writes each entry on the priest's thread, and with several
 * large pages under way, each turn that another request passes through would have one of them.
 */
const PAGE_WEIGHT = 4
/**
 * After a page that fills its program's share, the next step waits for this time, ms. The small requests that have
 * arrived during that page are answered meanwhile, and would otherwise wait for the next one too.
 */
const PAGE_PAUSE_MS = 3

/**
 * Bounds what each program has under way. All callers with the same rights share one citizen, whose calls the priest
 * serves in their order. So the large requests of a program wait here, and those of others find that line short.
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
   * @param work gets the deadline that is left
   * @throws ParliamentError OVERLOADED if its turn does not come in time
   */
  async run<T>(step: LargeStep, work: (deadlineMs: number | undefined) => Promise<T>): Promise<T> {
    // It may wait for its decree until its deadline, and costs nothing meanwhile.
    if ((step.atLeast ?? 0) > this.host.applied()) return work(step.deadlineMs)
    const { program } = step
    const share = this.byProgram.get(program) ?? { steps: 0, bytes: 0, pageBytes: FIRST_PAGE_BYTES, waiting: new Set() }
    this.byProgram.set(program, share)
    share.steps += 1
    let bytes = 0
    const begin = () => {
      bytes = step.bytes === 'page' ? share.pageBytes : step.bytes
      share.bytes += bytes
    }
    try {
      let { deadlineMs } = step
      if (share.bytes < SHARE_BYTES) begin()
      else deadlineMs = await this.turnOf(step, share, begin)
      const before = step.writtenBytes()
      const result = await work(deadlineMs)
      // Nothing is written to a caller that has gone.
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

  /** @returns the deadline that is left */
  private turnOf(step: LargeStep, { waiting }: Share, begin: () => void): Promise<number> {
    const { clock } = this.host
    const { deadlineMs = this.limits.turnMs } = step
    const [signal, deadlineAt] = [step.signal(), clock.now() + deadlineMs]
    signal.throwIfAborted()
    return new Promise((resolve, reject) => {
      const end = (error?: unknown) => {
        waiting.delete(next)
        cancelTimer()
        signal.removeEventListener('abort', aborted)
        if (error !== undefined) return reject(error)
        begin()
        resolve(Math.max(1, Math.ceil(deadlineAt - clock.now())))
      }
      const [next, aborted] = [() => end(), () => end(signal.reason)]
      const cancelTimer = clock.after(deadlineMs - Math.min(ATTEMPT_MS, deadlineMs / 2), () => end(tooLate(step)))
      signal.addEventListener('abort', aborted)
      waiting.add(next)
    })
  }
}

function tooLate({ heldBy }: LargeStep): ParliamentError {
  const cause = heldBy?.()
  if (!cause)
    return new DoorFull(
      'This request has waited too long behind other large requests from the same address and user agent: send fewer at once.',
    )
  const message = `This write has waited too long behind others, since ${cause.message}. Nothing was decreed.`
  return new ParliamentError('OVERLOADED', message, 'none', { cause })
}
