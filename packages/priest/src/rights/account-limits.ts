import type { Account, Accounts } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { accountLimitText, ParliamentError } from '@paxon/wire'

/** A request that would become a decree. */
export interface LimitedRequest {
  readonly stamp: number | undefined
  readonly message: { readonly type: string; readonly body?: Uint8Array }
  /** It has had its reply. */
  readonly done: boolean
}

export interface AccountLimitsOptions {
  readonly clock: Clock
  readonly accounts: () => Accounts
  /** Names the lock or the lease of this owner that a body gives back; null if it frees nothing. */
  readonly freedBy: (body: Uint8Array, owner: string) => string | null
}

/** A client must open a session before it can release anything. So one may pass the limit in this time, ms. */
const SPARE_SESSION_MS = 1_000

/** Holds what a limit allows in one second, and may go into debt. */
class Bucket {
  private left = Number.POSITIVE_INFINITY
  private filledAt = 0

  /** @param limit for each second; null for none */
  isEmpty(limit: number | null, now: number): boolean {
    const earned = (limit ?? 0) * (Math.max(0, now - this.filledAt) / 1_000)
    this.left = limit === null ? Number.POSITIVE_INFINITY : Math.min(limit, this.left + earned)
    this.filledAt = now
    return this.left <= 0
  }

  take(cost: number): void {
    this.left -= cost
  }
}

class Use {
  readonly writes = new Bucket()
  readonly bytes = new Bucket()
  /** The releases that have passed the limit, by what they free. */
  readonly releases = new Map<string, LimitedRequest>()
  spareSessionAt = Number.NEGATIVE_INFINITY
}

/** How much each account has written through this president. docs/internals/ACCOUNTS.md has the rules. */
export class AccountLimits {
  private readonly options: AccountLimitsOptions
  private readonly uses = new Map<string, Use>()

  constructor(options: AccountLimitsOptions) {
    this.options = options
  }

  /** Counts a request. @returns its refusal instead, if it is beyond a limit or its version has ended */
  charge(request: LimitedRequest): ParliamentError | null {
    const { stamp, message } = request
    const accounts = this.options.accounts()
    // A new president's law may lack the version. The executor judges the stamp then.
    if (stamp === undefined || stamp > accounts.lastVersion) return null
    const account = accounts.withVersion(stamp)
    if (account === undefined) return staleStamp()
    const { name, rate, bandwidth } = account
    if (rate === null && bandwidth === null) return null
    const use = this.uses.get(name) ?? this.newUse(name, accounts)
    const now = this.options.clock.now()
    const [isTooOften, isTooMuch] = [use.writes.isEmpty(rate, now), use.bytes.isEmpty(bandwidth, now)]
    if ((isTooOften || isTooMuch) && !this.isSpared(request, account, use, now))
      return new ParliamentError(
        'OVERLOADED',
        accountLimitText(name, isTooOften ? `${rate} writes` : `${bandwidth} bytes`),
      )
    use.writes.take(1)
    use.bytes.take(message.body?.length ?? 0)
    return null
  }

  private newUse(name: string, accounts: Accounts): Use {
    for (const known of this.uses.keys()) if (accounts.named(known) === undefined) this.uses.delete(known)
    const use = new Use()
    this.uses.set(name, use)
    return use
  }

  private isSpared(request: LimitedRequest, { name }: Account, use: Use, now: number): boolean {
    const { type, body } = request.message
    if (type === 'session' && now - use.spareSessionAt >= SPARE_SESSION_MS) {
      use.spareSessionAt = now
      return true
    }
    const freed = type === 'petition' && body !== undefined ? this.options.freedBy(body, name) : null
    if (freed === null) return false
    // Replies come in about the order of the decrees.
    for (const [key, earlier] of use.releases) {
      if (!earlier.done) break
      use.releases.delete(key)
    }
    // Until the law has carried a release out, any number of copies would seem to free something too.
    if (use.releases.get(freed)?.done === false) return false
    use.releases.set(freed, request)
    return true
  }
}

/** Clients of all releases repeat a call after this code, and then meet the account as it is now. */
export const staleStamp = (): ParliamentError =>
  new ParliamentError('BEHIND', 'the account was changed or removed while this request was on its way')
