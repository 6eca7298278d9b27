import type { Decree, Tag } from '@paxon/synod'
import { type PendingRequest, voids } from './request.ts'

interface OverdueDecree {
  readonly tag: Tag
  readonly number: number
  readonly decree: Decree | null
}

/** A petition that voids others is no retry: it shares its number with a write, and with other such petitions. */
const keyOf = ({ message: asked, owner }: PendingRequest): string | null =>
  asked.type === 'petition' && !voids(asked) ? JSON.stringify([owner, asked.session, asked.seq]) : null

/**
 * Remembers decrees that are still in flight although their petitions have timed out. When the citizen retries, the
 * retry waits for the existing decree. Proposing a second one would only add load to the slow link or disk, and give
 * the same answer.
 */
export class OverdueDecrees {
  private readonly byPetition = new Map<string, OverdueDecree>()
  private readonly law: { readonly number: number }

  constructor(law: OverdueDecrees['law']) {
    this.law = law
  }

  add(request: PendingRequest): void {
    const { tag, number, decree } = request
    const key = keyOf(request)
    if (key !== null && tag !== null && number !== null) this.byPetition.set(key, { tag, number, decree })
  }

  /** Removes and returns the decree of an earlier attempt, unless the law has applied it already. */
  takeFor(retry: PendingRequest): OverdueDecree | null {
    const key = this.byPetition.size === 0 ? null : keyOf(retry)
    if (key === null) return null
    const decree = this.byPetition.get(key)
    this.byPetition.delete(key)
    return decree !== undefined && decree.number > this.law.number ? decree : null
  }

  dropApplied(): void {
    for (const [key, { number }] of this.byPetition) if (number <= this.law.number) this.byPetition.delete(key)
  }

  /**
   * Forgets all decrees. Call it whenever a remembered number may be reused for a different decree. Otherwise a retry
   * would wait for that decree, and then fail with an unknown outcome.
   */
  clear(): void {
    this.byPetition.clear()
  }
}
