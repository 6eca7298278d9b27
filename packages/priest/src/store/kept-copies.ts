import { asPlainJson, hasMore, isPageOfLocks, type KeyValueLaw, readQuestion } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { isEmptyQuestion } from '../rights/rules.js'

/** A state is kept for this time after the last page of it was asked for, ms. */
export const COPY_MS = 60_000
/** The most states that are kept. */
export const COPIES_MAX = 64

interface Copy {
  readonly law: KeyValueLaw
  /** It was kept for a list of locks. Other copies have the keys alone, and cost nothing when locks change. */
  readonly hasLocks: boolean
  /** The parliament time of the state, from which a list of locks tells for how long they are held. */
  readonly time: number
  /** {@link KeptCopies.replacedBytes} when it was copied. The growth since then bounds what only this copy retains. */
  readonly replacedBefore: number
  usedAt: number
  /** Somebody has asked for a later page, and that was not the last one. */
  isReadOn: boolean
}

function canAnswer({ hasLocks }: Copy, question: Uint8Array): boolean {
  const read = readQuestion(question)
  return typeof read !== 'object' || ('locks' in read ? hasLocks : !('lock' in read || 'renew' in read))
}

/**
 * States of the law as of earlier decrees, for the later pages of lists. All priests have the same state as of one
 * decree, so its number identifies a copy. A copy costs nothing at first. It keeps the entries and the nodes of the
 * tree that are replaced later. If these take too much memory, the oldest copies go. If there are too many copies,
 * those go first of which nobody has read a second page, or that were read to their end.
 */
export class KeptCopies {
  private readonly law: KeyValueLaw
  private readonly clock: Clock
  private readonly bytesMax: () => number
  /** The oldest first. */
  private readonly byNumber = new Map<number, Copy>()

  /** @param bytesMax how much memory all copies together may keep for themselves now */
  constructor(law: KeyValueLaw, clock: Clock, bytesMax: () => number) {
    this.bytesMax = bytesMax
    this.law = law
    this.clock = clock
  }

  /**
   * Keeps the present state if it has just given an answer that has a next page.
   * @param number its last decree
   * @param time its parliament time, which a list of keys does not need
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

  /** Asks the state as of a decree. @returns null if it is not kept any more; of locks only their list ever is */
  ask(question: Uint8Array, number: number, room?: number): Uint8Array | null {
    this.dropOld()
    const copy = this.byNumber.get(number)
    if (copy === undefined || !canAnswer(copy, question)) return null
    copy.usedAt = this.clock.now()
    // The feature level may have risen since the copy was made.
    const answer = copy.law.queryWithin(room, copy.law.takesAttached ? question : asPlainJson(question), copy.time)
    // The empty question only keeps the copy, for a reader that is still in its first page.
    if (!isEmptyQuestion(question)) copy.isReadOn = hasMore(answer)
    return answer
  }

  /** Called regularly. */
  dropOld(): void {
    const now = this.clock.now()
    for (const [number, { usedAt }] of this.byNumber) if (now - usedAt >= COPY_MS) this.byNumber.delete(number)
    this.dropCostly()
  }

  /** Called after each decree. */
  dropCostly(): void {
    if (this.byNumber.size === 0) return
    const bytesMax = this.bytesMax()
    const [ofKeys, ofAll] = [this.replacedBytes(false), this.replacedBytes(true)]
    for (const [number, { hasLocks, replacedBefore }] of this.byNumber)
      if ((hasLocks ? ofAll : ofKeys) - replacedBefore > bytesMax) this.byNumber.delete(number)
  }

  private replacedBytes(withLocks: boolean): number {
    return withLocks ? this.law.replacedBytes : this.law.replacedBytesOfKeys
  }

  clear(): void {
    this.byNumber.clear()
  }

  private dropOne(): void {
    const copies = [...this.byNumber].sort(([, a], [, b]) => a.usedAt - b.usedAt)
    const [number] = copies.find(([, { isReadOn }]) => !isReadOn) ?? copies[0] ?? []
    if (number !== undefined) this.byNumber.delete(number)
  }
}
