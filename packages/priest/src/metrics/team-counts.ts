import { Accounts, REPEATED, readOnceRefusal } from '@paxon/law'
import { type CitizenReply, isAccountLimit } from '@paxon/wire'
import { isStoreRefusal } from '../requests/client-record.ts'
import type { PendingRequest } from '../requests/request.ts'

export interface TeamCount {
  /** Writes applied by the law, including those whose condition failed. */
  writes: number
  writtenBytes: number
  /** Answered reads, excluding lease renewals and connectivity checks. */
  reads: number
  /** Write attempts refused by the account's rate limit. */
  limited: number
  /** Requests that the store has refused, as when a quota is full. */
  refused: number
}

/**
 * Request outcomes per account. A forwarded request counts only at the client's own priest, so sums across priests are
 * right.
 */
export class TeamCounts {
  /** Has exactly the accounts that currently exist. */
  readonly byAccount = new Map<string, TeamCount>()
  private accounts = Accounts.NONE

  follow(accounts: Accounts): void {
    for (const { name, before, now } of accounts.changesSince(this.accounts)) {
      if (now === undefined) this.byAccount.delete(name)
      if (before === undefined)
        this.byAccount.set(name, { writes: 0, writtenBytes: 0, reads: 0, limited: 0, refused: 0 })
    }
    this.accounts = accounts
  }

  replied({ stamp, owner, requester, message, isVital }: PendingRequest, reply: CitizenReply): void {
    const count = stamp === undefined || owner === null || requester.isPriest ? undefined : this.byAccount.get(owner)
    if (count === undefined) return
    if (reply.type === 'error' && isAccountLimit(reply)) count.limited += 1
    if (reply.type !== 'answer') return
    // The law answers a replay with a refusal, but its caller gets the first result.
    if (readOnceRefusal(reply.body)?.refused === REPEATED) return
    if (isStoreRefusal(reply.body)) count.refused += 1
    else if (message.type === 'inquiry' && !isVital) count.reads += 1
    // An empty petition only says that the client is closing, and is not a write.
    else if (message.type === 'petition' && message.body.length > 0) {
      count.writes += 1
      count.writtenBytes += message.body.length
    }
  }
}
