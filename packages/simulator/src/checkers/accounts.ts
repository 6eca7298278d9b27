import type { Verdict } from '../outcome.js'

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

/**
 * Checks that a revoked secret or key prefix stops working. A call that begins after the revocation has returned must
 * not succeed with it. Every successful use must have a lower decree number than the revocation.
 */
export class AccountChecker {
  private readonly verdict: Verdict
  /** The decree number at which each secret or prefix was revoked. */
  private readonly endings = new Map<string, number>()
  private readonly uses: Use[] = []

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  ended(secretOrPrefix: string, decree: number): void {
    if (!this.endings.has(secretOrPrefix)) this.endings.set(secretOrPrefix, decree)
  }

  hasEnded(access: UsedAccess): boolean {
    return this.endingOf(access) !== Number.POSITIVE_INFINITY
  }

  /**
   * Records that `access` was used successfully at `decree`.
   *
   * @param beganLater whether the call needed a majority and began after the access was revoked
   */
  used(access: UsedAccess, what: string, decree: number, beganLater = false): void {
    this.uses.push({ ...access, what, decree })
    if (beganLater) this.verdict.wrong(`${what} with ${access.secret} began after that access had ended, and succeeded`)
  }

  check(): void {
    for (const use of this.uses)
      if (use.decree >= this.endingOf(use))
        this.verdict.wrong(
          `${use.what} with ${use.secret} has decree ${use.decree}, but that access had ended by decree ${this.endingOf(use)}`,
        )
  }

  private endingOf({ secret, prefix }: UsedAccess): number {
    return Math.min(...[secret, prefix].map((each) => this.endings.get(each) ?? Number.POSITIVE_INFINITY))
  }
}
