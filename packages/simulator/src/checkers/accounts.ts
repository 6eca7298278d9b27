import type { Verdict } from '../outcome.js'

/** A secret of an account, used for keys with one prefix. Neither is ever given out again once it has ended. */
export interface UsedAccess {
  /** A name for the secret. */
  readonly secret: string
  readonly prefix: string
}

interface Use extends UsedAccess {
  readonly what: string
  readonly decree: number
}

/**
 * Holds accounts to their promise: once a change that ends a secret or a prefix has returned, no later call succeeds
 * with it, and nothing from that decree on is written with it or shown to it.
 */
export class AccountChecker {
  private readonly verdict: Verdict
  /** By secret or prefix, the decree that its ending has returned. */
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
   * A call has succeeded, or a write or an event was found.
   * @param beganLater it needed a majority, and began after its access had ended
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
