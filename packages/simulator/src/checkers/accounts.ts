import type { Verdict } from '../outcome.ts'

/** An account's secret and the key prefix it was used for. Once revoked, neither is granted again. */
export interface UsedAccess {
  /** A label for the secret. */
  readonly secret: string
  readonly prefix: string
}

interface Use extends UsedAccess {
  readonly what: string
  readonly decree: number
}

/** A lease that an account has made. */
export interface TeamLease {
  readonly account: string
  readonly id: number
  /** The prefix of a key that is known to be attached. */
  prefix?: string
}

/**
 * Checks that a revoked secret or key prefix stops working. A call that begins after the revocation has returned must
 * not succeed with it. Every successful use must have a lower decree number than the revocation. An account
 * must not end a lease from before its removal, nor one with a key in a prefix that it has lost.
 */
export class AccountChecker {
  private readonly verdict: Verdict
  /** The decree number at which each secret or prefix was revoked. */
  private readonly endings = new Map<string, number>()
  /** The time at which the administrator learnt of each of the `endings`. */
  private readonly endedAt = new Map<string, number>()
  private readonly uses: Use[] = []
  /** When each successful call began and ended. A priest has seen its secret in between. */
  private readonly calls: { readonly secret: string; readonly from: number; readonly to: number }[] = []
  private readonly removals: { readonly account: string; readonly decree: number }[] = []
  private readonly endedLeases: { readonly lease: TeamLease; readonly decree: number }[] = []

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  ended(secretOrPrefix: string, decree: number, now: number): void {
    if (this.endings.has(secretOrPrefix)) return
    this.endings.set(secretOrPrefix, decree)
    this.endedAt.set(secretOrPrefix, now)
  }

  removed(account: string, decree: number): void {
    this.removals.push({ account, decree })
  }

  /** Records that a client of the lease's account has ended it at `decree`. */
  leaseEnded(lease: TeamLease, decree: number): void {
    this.endedLeases.push({ lease, decree })
  }

  /** Whether the revocation of `access` has returned, or had before the time `before`. */
  hasEnded({ secret, prefix }: UsedAccess, before = Number.POSITIVE_INFINITY): boolean {
    return [secret, prefix].some((each) => (this.endedAt.get(each) ?? Number.POSITIVE_INFINITY) < before)
  }

  /**
   * Records that `access` was used successfully at `decree`.
   *
   * @param beganLater whether the call began after the access was revoked, and needed a priest that must know of that
   */
  used(access: UsedAccess, what: string, decree: number, beganLater = false): void {
    this.uses.push({ ...access, what, decree })
    if (beganLater) this.verdict.wrong(`${what} with ${access.secret} began after that access had ended, and succeeded`)
  }

  called(secret: string, from: number, to: number): void {
    this.calls.push({ secret, from, to })
  }

  /** Records that all priests have vouched that nobody used these secrets between two times. */
  unused(secrets: readonly string[], from: number, to: number): void {
    const call = this.calls.find((each) => secrets.includes(each.secret) && each.from > from && each.to < to)
    if (call !== undefined)
      this.verdict.wrong(`${call.secret} was revoked as unused since ${from} ms, and a call began at ${call.from} ms`)
  }

  check(): void {
    for (const use of this.uses)
      if (use.decree >= this.endingOf(use))
        this.verdict.wrong(
          `${use.what} with ${use.secret} has decree ${use.decree}, but that access had ended by decree ${this.endingOf(use)}`,
        )
    for (const { lease, decree } of this.endedLeases) {
      const { account, id, prefix = '' } = lease
      if (this.removals.some((each) => each.account === account && id < each.decree && each.decree < decree))
        this.verdict.wrong(`decree ${decree} has ended the lease ${id}, which a new account ${account} has inherited`)
      if (decree > (this.endings.get(prefix) ?? Number.POSITIVE_INFINITY))
        this.verdict.wrong(`decree ${decree} has deleted a key of the lease ${id} in the lost prefix ${prefix}`)
    }
  }

  private endingOf({ secret, prefix }: UsedAccess): number {
    return Math.min(...[secret, prefix].map((each) => this.endings.get(each) ?? Number.POSITIVE_INFINITY))
  }
}
