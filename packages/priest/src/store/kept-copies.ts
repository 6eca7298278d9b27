import { drawable, hasMore, isPageOfLocks, type KeyValueLaw, readQuestion } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { isEmptyQuestion } from '../rights/rules.ts'

/** A copy is kept for this many ms after its last use. */
export let COPY_MS = 60_000
/** Bounds only the time for scanning the copies, since `dropCostly` bounds their memory. */
export let COPIES_MAX = 1_024

interface Copy {
  readonly law: KeyValueLaw
  /**
   * Whether the copy includes the locks, which only a list of locks needs. A copy without them uses no extra memory
   * when locks change.
   */
  readonly hasLocks: boolean
  /** The timestamp of the copied state. A list of locks uses it to compute how long each lock has been held. */
  readonly time: number
  /**
   * The total of overwritten bytes ({@link KeptCopies.replacedBytes}) when the copy was made. Its growth since then
   * bounds the memory that the copy keeps alive.
   */
  readonly replacedBefore: number
  usedAt: number
  /** Whether a client is paging through this copy: it has read a later page, but not the last. */
  isReadOn: boolean
}

function canAnswer({ hasLocks }: Copy, question: Uint8Array): boolean {
  const read = readQuestion(question)
  return typeof read !== 'object' || ('locks' in read ? hasLocks : !('lock' in read || 'renew' in read))
}

/**
 * Copy-on-write views of the store at earlier decrees, from which the later pages of lists are served. A decree number
 * identifies a copy, since all priests have the same state at that decree.
 *
 * A copy is small at first, but retains the entries and tree nodes that are later replaced. If those take too much
 * memory, the oldest copies are dropped. If there are too many copies, `dropOne` chooses.
 */
export class KeptCopies {
  private readonly law: KeyValueLaw
  private readonly clock: Clock
  private readonly bytesMax: () => number
  /** The oldest first. */
  private readonly byNumber = new Map<number, Copy>()
  /** Lower bounds of `replacedBefore`, for copies without and with locks. They spare most decrees a scan. */
  private leastBefore = { ofKeys: 0, ofAll: 0 }

  /** @param bytesMax returns how much memory all copies together may currently retain */
  constructor(law: KeyValueLaw, clock: Clock, bytesMax: () => number) {
    this.bytesMax = bytesMax
    this.law = law
    this.clock = clock
  }

  /**
   * Keeps a copy of the current state if `answer`, just computed from it, is a list with a next page.
   * @param number the last applied decree
   * @param time the state's timestamp, needed only for a list of locks
   */
  keepFor(answer: Uint8Array, number: number, time = 0): void {
    if (!hasMore(answer)) return
    const usedAt = this.clock.now()
    const copy = this.byNumber.get(number)
    const hasLocks = isPageOfLocks(answer)
    if (copy !== undefined && (copy.hasLocks || !hasLocks)) copy.usedAt = usedAt
    else {
      if (copy === undefined && this.byNumber.size >= COPIES_MAX) this.dropOne()
      const law = hasLocks ? this.law.copy() : this.law.copyOfKeys()
      const isReadOn = copy?.isReadOn ?? false
      this.byNumber.set(number, { law, hasLocks, time, replacedBefore: this.replacedBytes(hasLocks), usedAt, isReadOn })
    }
  }

  /**
   * Answers a query from the copy at decree `number`.
   * @returns null if the copy is gone, or the query is about a single lock or a renewal, or lists locks that the copy
   * lacks
   */
  ask(question: Uint8Array, number: number, room?: number): Uint8Array | null {
    this.dropCostly()
    const copy = this.byNumber.get(number)
    if (copy === undefined || this.clock.now() - copy.usedAt >= COPY_MS || !canAnswer(copy, question)) return null
    copy.usedAt = this.clock.now()
    const answer = copy.law.queryWithin(room, question, copy.time)
    // An empty query only keeps the copy alive, for a client that is still processing its first page.
    if (!isEmptyQuestion(question)) copy.isReadOn = hasMore(answer)
    return answer
  }

  /** Drops the copies that have expired or retain too much memory. Called periodically. */
  dropOld(): void {
    const now = this.clock.now()
    for (const [number, { usedAt }] of this.byNumber) if (now - usedAt >= COPY_MS) this.byNumber.delete(number)
    this.dropCostly()
  }

  /** Drops the copies that retain too much memory. Called after each decree. */
  dropCostly(): void {
    if (this.byNumber.size === 0) return
    const bytesMax = this.bytesMax()
    const [ofKeys, ofAll] = [this.replacedBytes(false), this.replacedBytes(true)]
    if (Math.max(ofKeys - this.leastBefore.ofKeys, ofAll - this.leastBefore.ofAll) <= bytesMax) return
    const least = { ofKeys, ofAll }
    for (const [number, { hasLocks, replacedBefore }] of this.byNumber) {
      const kind = hasLocks ? 'ofAll' : 'ofKeys'
      if ((hasLocks ? ofAll : ofKeys) - replacedBefore > bytesMax) this.byNumber.delete(number)
      else least[kind] = Math.min(least[kind], replacedBefore)
    }
    this.leastBefore = least
  }

  private replacedBytes(withLocks: boolean): number {
    return withLocks ? this.law.replacedBytes : this.law.replacedBytesOfKeys
  }

  clear(): void {
    this.byNumber.clear()
    this.leastBefore = { ofKeys: 0, ofAll: 0 }
  }

  /**
   * Drops the least recently used copy of the larger group: those that a client is paging through, or the others. So a
   * flood of first pages does not end a slow list, and lists that were abandoned halfway do not crowd out new ones.
   */
  private dropOne(): void {
    const readOn = [...this.byNumber.values()].filter(({ isReadOn }) => isReadOn).length
    const isOfReadOn = 2 * readOn > this.byNumber.size
    let oldest = { number: 0, usedAt: Number.POSITIVE_INFINITY }
    for (const [number, { isReadOn, usedAt }] of this.byNumber)
      if (isReadOn === isOfReadOn && usedAt < oldest.usedAt) oldest = { number, usedAt }
    this.byNumber.delete(oldest.number)
  }
}

drawable((draw) => {
  COPY_MS = draw('COPY_MS', COPY_MS)
  COPIES_MAX = draw('COPIES_MAX', COPIES_MAX)
})
