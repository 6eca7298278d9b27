import type { LawExecutor } from '@paxon/law'
import type { LegislatorCore } from '@paxon/synod'
import type { OwnDecrees, Proposer } from '../own-decrees.ts'

/** How long an unacknowledged answer is kept. No call has a longer deadline, so no retry can still need it. */
const ANSWERS_KEPT_MS = 3_600_000
/** How many times per `ANSWERS_KEPT_MS` a priest records its last applied decree. */
const MARKS = 60

interface ExpiryOptions {
  readonly core: Pick<LegislatorCore, 'presides' | 'refusesForDiskSpace'>
  readonly executor: Pick<LawExecutor, 'number' | 'canForget'>
  readonly own: OwnDecrees
  readonly keptMs: number | undefined
}

/**
 * Expires the answers that the law caches for clients' retries. A client normally acknowledges its answers, which frees
 * them. Without expiry, a dead client's answers would stay in every snapshot and backup, even if the data in them was
 * deleted. Followers track the answers' age too, so a new president need not start over.
 */
export class AnswerExpiry {
  private readonly options: ExpiryOptions
  /** The last applied decree number at regular intervals, oldest first. */
  private readonly marks: number[] = []
  private nextMarkAt = Number.NEGATIVE_INFINITY
  /** No callbacks are needed: if the `forget` decree is lost, the next interval proposes another. */
  private readonly proposer: Proposer = {}
  private dueUpTo: number | undefined

  constructor(options: ExpiryOptions) {
    this.options = options
  }

  tick(now: number): void {
    if (now < this.nextMarkAt) return
    const { core, executor, keptMs = ANSWERS_KEPT_MS } = this.options
    this.nextMarkAt = now + keptMs / MARKS
    const old = this.marks.push(executor.number) > MARKS ? this.marks.shift() : undefined
    this.dueUpTo = old !== undefined && core.presides && executor.canForget(old) ? old : undefined
  }

  /**
   * Proposes a `forget` decree, which drops old cached answers, if one is due. Called at the end of each loop
   * iteration, before petitions fill the pipeline.
   */
  proposeDue(): void {
    const { core, own } = this.options
    const upTo = this.dueUpTo
    if (upTo === undefined || !core.presides || !own.hasRoom || core.refusesForDiskSpace) return
    this.dueUpTo = undefined
    own.propose(this.proposer, { kind: 'forget', upTo })
  }
}
