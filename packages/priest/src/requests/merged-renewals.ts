import { encodeJson, RENEWED_MAX, type RenewAnswer, readQuestion, readRenewAnswer, renewQuestion } from '@paxon/law'
import type { CitizenReply } from '@paxon/wire'
import type { RequestMessage } from './request.ts'

export type Inquiry = Extract<RequestMessage, { type: 'inquiry' }>
type Reply = Extract<CitizenReply, { type: 'answer' | 'error' }>

/** One of the renewals in a merged one: its id, and how many leases it names. */
interface Part {
  readonly id: number
  readonly count: number
}

/** Renewals that can become one, and all their leases in order. */
interface Group {
  readonly first: Inquiry
  readonly parts: Part[]
  readonly leases: number[]
  readonly queues: boolean
  seen: number
  left: number
}

/**
 * Lets a follower forward several lease renewals as one, and splits the president's reply. The merged request is an
 * ordinary renewal that names more leases, so the president needs to know nothing of this.
 */
export class MergedRenewals {
  /** The merged renewals in flight. Each has the id of its first part. */
  private readonly byId = new Map<number, readonly Part[]>()

  /**
   * Returns the requests to forward in place of `renewals`.
   * @param renewals must have one owner, since the president renews only the leases of a request's owner
   */
  merge(renewals: readonly Inquiry[]): readonly Inquiry[] {
    if (renewals.length < 2) return renewals
    const groups: Group[] = []
    for (const asked of renewals) {
      const question = readQuestion(asked.body)
      if (typeof question === 'string' || !('renew' in question)) return renewals
      const { renew, queues = false } = question
      let group = groups.findLast((each) => each.queues === queues)
      if (group === undefined || group.leases.length + renew.length > RENEWED_MAX) {
        group = { first: asked, parts: [], leases: [], queues, seen: 0, left: 0 }
        groups.push(group)
      }
      group.parts.push({ id: asked.id, count: renew.length })
      group.leases.push(...renew)
      group.seen = Math.max(group.seen, asked.seen)
      group.left = Math.max(group.left, asked.left)
    }
    return groups.map(({ first, parts, leases, queues, seen, left }) => {
      if (parts.length === 1) return first
      this.byId.set(first.id, parts)
      return { ...first, seen, left, body: renewQuestion(leases, queues) }
    })
  }

  /**
   * Splits the reply to a merged renewal.
   * @returns null for any other reply. `unanswered` has the ids of the parts that a truncated answer left out.
   */
  split(reply: Reply): { readonly replies: readonly Reply[]; readonly unanswered: readonly number[] } | null {
    const parts = this.byId.get(reply.id)
    if (parts === undefined) return null
    this.byId.delete(reply.id)
    const all = reply.type === 'answer' ? leasesIn(reply.body) : null
    if (reply.type === 'error' || all === null)
      return { replies: parts.map(({ id }) => ({ ...reply, id })), unanswered: [] }
    const replies: Reply[] = []
    const unanswered: number[] = []
    let at = 0
    for (const { id, count } of parts) {
      const leases = all.slice(at, at + count)
      at += count
      if (leases.length === 0) unanswered.push(id)
      else replies.push({ ...reply, id, body: encodeJson({ leases }) })
    }
    return { replies, unanswered }
  }

  /** Forgets the merged renewals of which no part is in flight any more. */
  forgetEnded(isInFlight: (id: number) => boolean): void {
    for (const [id, parts] of this.byId) if (!parts.some((part) => isInFlight(part.id))) this.byId.delete(id)
  }
}

/** Returns null for a refusal or an unreadable answer, which each citizen then gets as it is. */
function leasesIn(body: Uint8Array): RenewAnswer['leases'] | null {
  try {
    const answer = readRenewAnswer(body)
    return 'leases' in answer ? answer.leases : null
  } catch {
    return null
  }
}
