import type { Accounts } from '@paxon/law'
import { type CitizenReply, isAccountLimit } from '@paxon/wire'
import { isStoreRefusal } from '../requests/client-record.js'
import type { PendingRequest } from '../requests/request.js'

export interface TeamCount {
  /** Those that the law has carried out, also if their condition has failed. */
  writes: number
  writtenBytes: number
  /** Those that were answered, without renewals and checks. */
  reads: number
  /** Tries of writes that the limit of the account has refused. */
  limited: number
  /** Requests that the store has refused, as when a quota is full. */
  refused: number
}

/** What has come of the requests of each account. A forwarded one counts only where it came in, so sums are right. */
export class TeamCounts {
  /** Has each present account, and no other. */
  byAccount: ReadonlyMap<string, TeamCount> = new Map()

  follow(accounts: Accounts): void {
    const none = () => ({ writes: 0, writtenBytes: 0, reads: 0, limited: 0, refused: 0 })
    this.byAccount = new Map(accounts.all.map(({ name }) => [name, this.byAccount.get(name) ?? none()]))
  }

  replied({ stamp, owner, requester, message, isVital }: PendingRequest, reply: CitizenReply): void {
    const count = stamp === undefined || owner === null || requester.isPriest ? undefined : this.byAccount.get(owner)
    if (count === undefined) return
    if (reply.type === 'error' && isAccountLimit(reply)) count.limited += 1
    if (reply.type !== 'answer') return
    if (isStoreRefusal(reply.body)) count.refused += 1
    else if (message.type === 'inquiry' && !isVital) count.reads += 1
    // A client says farewell with an empty petition.
    else if (message.type === 'petition' && message.body.length > 0) {
      count.writes += 1
      count.writtenBytes += message.body.length
    }
  }
}
