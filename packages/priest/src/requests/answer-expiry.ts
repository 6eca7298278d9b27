import type { LawExecutor } from '@paxon/law'
import type { LegislatorCore } from '@paxon/synod'
import type { OwnDecrees, Proposer } from '../own-decrees.js'

/** How long an answer is kept that nobody acknowledges. No call has a longer deadline, so none still waits for it. */
const ANSWERS_KEPT_MS = 3_600_000
/** How often a priest notes its last decree in that time. */
const MARKS = 60

interface ExpiryOptions {
  readonly core: Pick<LegislatorCore, 'presides' | 'refusesForDiskSpace'>
  readonly executor: Pick<LawExecutor, 'number' | 'canForget'>
  readonly own: OwnDecrees
  readonly keptMs: number | undefined
}

/**
 * Lets the answers of dead clients expire, which would otherwise keep deleted data in every snapshot and backup. Each
 * priest notes by its own clock which decrees are old, so that a new president need not begin to count again.
 */
export class AnswerExpiry {
  private readonly options: ExpiryOptions
  /** The last decree at each of the recent marks, the oldest first. */
  private readonly marks: number[] = []
  private nextMarkAt = Number.NEGATIVE_INFINITY
  /** It needs no news: if the decree is lost, the next mark brings another. */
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

  /** Called at the end of each turn, before petitions take the room. */
  proposeDue(): void {
    const { core, own } = this.options
    const upTo = this.dueUpTo
    if (upTo === undefined || !core.presides || !own.hasRoom || core.refusesForDiskSpace) return
    this.dueUpTo = undefined
    own.propose(this.proposer, { kind: 'forget', upTo })
  }
}
