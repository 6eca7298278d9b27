import type { Account, Accounts } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'

/** A request that would become a decree. */
export interface LimitedRequest {
  readonly stamp: number | undefined
  readonly message: {
    readonly type: string
    readonly body?: Uint8Array
    readonly session?: number
    readonly opensFrom?: number
  }
  /** Whether the reply has been sent. */
  readonly done: boolean
}

export interface AccountLimitsOptions {
  readonly clock: Clock
  readonly accounts: () => Accounts
  readonly hasSession: (id: number) => boolean
  /** Returns an id for the lock or lease of `owner` that a request body releases; null if it releases nothing. */
  readonly freedBy: (body: Uint8Array, owner: Account) => string | null
}

/**
 * An account that is over its rate limit may still open one session per this many ms, since a client needs a session to
 * release a lock or lease.
 */
const SPARE_SESSION_MS = 1_000

/**
 * Petitions that void uncertain writes are exempt from the rate limit, since reads and releases wait for them. Beyond
 * its limit, an account may send this many a second, so that it cannot fill the ledgers with them.
 */
const SPARE_VOIDINGS = 200
/** A voiding counts once more for each this many bytes of its list. */
const VOIDING_BYTES = 128

/** A token bucket that holds one second's allowance and may go negative. */
class Bucket {
  private left = Number.POSITIVE_INFINITY
  private filledAt = 0

  /** Refills the bucket and reports whether it is empty. @param limit per second; null for unlimited */
  isEmpty(limit: number | null, now: number): boolean {
    const earned = (limit ?? 0) * (Math.max(0, now - this.filledAt) / 1_000)
    this.left = limit === null ? Number.POSITIVE_INFINITY : Math.min(limit, this.left + earned)
    this.filledAt = now
    return this.left <= 0
  }

  /** Returns in how many whole ms the bucket will admit a write, as of the last refill. */
  emptyForMs(limit: number | null): number {
    return limit === null || this.left > 0 ? 0 : Math.floor((-1_000 * this.left) / limit) + 1
  }

  take(cost: number): void {
    this.left -= cost
  }
}

class Use {
  readonly writes = new Bucket()
  readonly bytes = new Bucket()
  /** Requests to release a lock or lease that were let through despite the rate limit, keyed by that lock or lease. */
  readonly releases = new Map<string, LimitedRequest>()
  /** The voiding petitions that were let through despite the rate limit. */
  readonly voidings = new Bucket()
  readonly turns = new Bucket()
  spareSessionAt = Number.NEGATIVE_INFINITY

  sparesVoiding(body: Uint8Array | undefined, now: number): boolean {
    if (this.voidings.isEmpty(SPARE_VOIDINGS, now)) return false
    this.voidings.take(1 + (body?.length ?? 0) / VOIDING_BYTES)
    return true
  }
}

/** Enforces the accounts' write rate limits at the president. docs/internals/ACCOUNTS.md has the rules. */
export class AccountLimits {
  private readonly options: AccountLimitsOptions
  private readonly uses = new Map<string, Use>()
  /** `Accounts.removedAt` when `uses` was last cleared of removed accounts. */
  private removedAt = 0

  constructor(options: AccountLimitsOptions) {
    this.options = options
  }

  /**
   * Charges a request to its account. @returns an error instead if it exceeds a limit or its account version was
   * revoked
   */
  charge(request: LimitedRequest, isVoiding = false): ParliamentError | null {
    const { stamp, message } = request
    const accounts = this.options.accounts()
    // `stamp` is the account version that the client authenticated with. If it is newer than any we know, as can happen
    // to a new president, let the request through. The law checks it when applying the decree.
    if (stamp === undefined || stamp > accounts.lastVersion) return null
    const account = accounts.withVersion(stamp)
    if (account === undefined) return staleStamp()
    const { name, rate, bandwidth } = account
    if (rate === null && bandwidth === null) return null
    const use = this.uses.get(name) ?? this.newUse(name, accounts)
    const now = this.options.clock.now()
    const [isTooOften, isTooMuch] = [use.writes.isEmpty(rate, now), use.bytes.isEmpty(bandwidth, now)]
    const isOver = isTooOften || isTooMuch
    if (isOver && !this.isSpared(request, isVoiding, account, use, now))
      return new ParliamentError(
        'OVERLOADED',
        `the account ${name} is limited to ${isTooOften ? `${rate} writes` : `${bandwidth} bytes`} a second; write less, or have the limit raised`,
        'none',
        {
          reason: 'account-limit',
          retryAfterMs: Math.max(use.writes.emptyForMs(rate), use.bytes.emptyForMs(bandwidth)),
        },
      )
    if (isOver && isVoiding) return null
    use.writes.take(1)
    use.bytes.take(message.body?.length ?? 0)
    return null
  }

  /**
   * Counts a request for a turn at keys. A turn delays others even if no write follows, so an account gets only as many
   * as it may write. @returns whether it may have this one
   */
  admitsTurn({ stamp }: LimitedRequest): boolean {
    const accounts = this.options.accounts()
    const account = stamp === undefined ? undefined : accounts.withVersion(stamp)
    if (account === undefined || account.rate === null) return true
    const { turns } = this.uses.get(account.name) ?? this.newUse(account.name, accounts)
    if (turns.isEmpty(account.rate, this.options.clock.now())) return false
    turns.take(1)
    return true
  }

  private newUse(name: string, accounts: Accounts): Use {
    if (accounts.removedAt !== this.removedAt)
      for (const known of this.uses.keys()) if (accounts.named(known) === undefined) this.uses.delete(known)
    this.removedAt = accounts.removedAt
    const use = new Use()
    this.uses.set(name, use)
    return use
  }

  /** Whether a request may pass although its account is over a limit. */
  private isSpared(request: LimitedRequest, isVoiding: boolean, account: Account, use: Use, now: number): boolean {
    const { type, body, session = 0, opensFrom } = request.message
    // A voiding or a release can open a session too, and each new session may evict that of another account.
    const mayOpen = type === 'session' || (opensFrom !== undefined && !this.options.hasSession(session))
    if (mayOpen && now - use.spareSessionAt < SPARE_SESSION_MS) return false
    const isSpared =
      type === 'session' || (isVoiding ? use.sparesVoiding(body, now) : this.sparesRelease(request, account, use))
    if (isSpared && mayOpen) use.spareSessionAt = now
    return isSpared
  }

  private sparesRelease(request: LimitedRequest, account: Account, use: Use): boolean {
    const { type, body } = request.message
    const freed = type === 'petition' && body !== undefined ? this.options.freedBy(body, account) : null
    if (freed === null) return false
    // Forget the release requests that have been answered. They are answered roughly in order, so stop at the first
    // open one.
    for (const [key, earlier] of use.releases) {
      if (!earlier.done) break
      use.releases.delete(key)
    }
    // Let only one release request per lock or lease bypass the rate limit. Otherwise a client could send any number of
    // copies before the law has applied the first.
    if (use.releases.get(freed)?.done === false) return false
    use.releases.set(freed, request)
    return true
  }
}

/**
 * The error for a request from a revoked account version. Clients of all releases retry after BEHIND, and are then
 * checked against the current account.
 */
export const staleStamp = (): ParliamentError =>
  new ParliamentError('BEHIND', 'the account was changed or removed while this request was on its way')
