import { type Mac, type Secret, SecretProofs, secretText, secretWeakness } from './proofs.ts'

/** A secret that is accepted in addition to this process's own, and never used to dial. */
export interface OtherSecret {
  readonly secret: Secret
  /** Whose secret this is: an account, or an entry in the rights file. Null for a main secret, which has all rights. */
  readonly name: string | null
  /** For an account: the account version assigned to connections that use this secret. */
  readonly version?: number
  /** Whether the secret's owner (`name`) also has a newer secret. */
  readonly isOlder?: boolean
  /** Whether the secret derives from a main secret other than this process's own. */
  readonly isOfOtherMain?: boolean
  /** For an account: the main secret that it is derived from. */
  readonly derivedFrom?: Secret
}

/**
 * An account's salt. The account's secret is derived from this salt and a main (all-rights) secret, so there is one for
 * each accepted main secret.
 */
export interface AccountSalt {
  readonly name: string
  readonly salt: string
  readonly version: number
  readonly isOlder: boolean
}

/** A secret that authenticates connections, and tracks them so that revoking it closes them. */
export class AcceptedSecret {
  readonly name: string | null
  readonly version: number | undefined
  /** `isOlder` and `isOfOtherMain` are as in {@link OtherSecret}, and may change while connections use the secret. */
  isOlder = false
  isOfOtherMain = false
  /**
   * The main (all-rights) secret behind this one: the secret itself, or the one from which an account's secret derives.
   */
  main: AcceptedSecret | undefined
  readonly proofs: SecretProofs
  /**
   * The secret with its line ends converted to LF or CRLF, as Windows or git may do. A dialler with such a variant is
   * refused, with an error that names the cause.
   */
  readonly withOtherLineEnds: readonly SecretProofs[]
  private readonly holders = new Set<{ readonly end: () => void }>()
  private revoked = false

  constructor({ secret, name, version }: OtherSecret, mac: Mac) {
    this.name = name
    this.version = version
    if (name === null) this.main = this
    this.proofs = new SecretProofs(secret, mac)
    const text = secretText(secret)
    this.withOtherLineEnds = ['\n', '\r\n']
      .map((end) => text.replace(/\r?\n/g, end))
      .filter((other) => other !== text && secretWeakness(other) === null)
      .map((other) => new SecretProofs(other, mac))
  }

  /** Whether the secret has been revoked. This is final: accepting the same secret again creates a new object. */
  get isRevoked(): boolean {
    return this.revoked
  }

  /** How many open connections use this secret. */
  get connections(): number {
    return this.holders.size
  }

  /**
   * Registers a connection that uses this secret, which must not be revoked yet.
   * @param end closes the connection when the secret is revoked
   * @returns a function to call when the connection has closed
   */
  hold(end: () => void): () => void {
    const holder = { end }
    this.holders.add(holder)
    return () => this.holders.delete(holder)
  }

  revoke(): void {
    this.revoked = true
    for (const { end } of [...this.holders]) end()
    this.holders.clear()
  }
}

/** The secret that a process dials with, and all that it accepts. They may be replaced while it runs. */
export class Keyring {
  private readonly mac: Mac
  /** The accepted secrets, keyed by name, version and text. This process's own secret comes first. */
  private byIdentity: ReadonlyMap<string, AcceptedSecret>
  private ownIdentity: string
  private ownForDialling: AcceptedSecret
  private given: readonly [own: Secret, others: readonly OtherSecret[]]
  private salts: readonly AccountSalt[] = []

  /** @throws ParliamentError USAGE for a secret that is empty or too short */
  constructor(own: Secret, mac: Mac) {
    const shared = { secret: own, name: null }
    this.mac = mac
    this.ownForDialling = new AcceptedSecret(shared, mac)
    this.ownIdentity = identityOf(shared)
    this.given = [own, []]
    this.byIdentity = new Map([[this.ownIdentity, new AcceptedSecret(shared, mac)]])
  }

  /**
   * The secret that outgoing connections use. When this process's own secret changes, this object is revoked, even if
   * the old secret is still accepted. Those connections then close and redial with the new secret. Thus
   * {@link connectionsOnOthers} counts only clients that have not switched yet.
   */
  get dialling(): AcceptedSecret {
    return this.ownForDialling
  }

  /** All accepted secrets, this process's own first. A secret stays the same object while it is accepted. */
  get accepted(): readonly AcceptedSecret[] {
    return [...this.byIdentity.values()]
  }

  /** Returns the entry for `secret` if it is an accepted main secret (one with all rights). */
  mainOf(secret: Secret): AcceptedSecret | undefined {
    return this.byIdentity.get(identityOf({ secret, name: null }))
  }

  /**
   * How many connections use a main (all-rights) secret other than this process's own, directly or through an account's
   * secret derived from it.
   */
  get connectionsOnOthers(): number {
    const others = this.accepted.slice(1).filter(({ name, isOfOtherMain }) => name === null || isOfOtherMain)
    return others.reduce((sum, { connections }) => sum + connections, 0)
  }

  /**
   * Replaces the accounts, and closes the connections whose account secret is no longer accepted. Requires a
   * synchronous `Mac`.
   */
  setAccounts(salts: readonly AccountSalt[]): void {
    this.salts = salts
    this.replace(...this.given)
  }

  /**
   * Replaces all secrets, and closes the connections whose secret is left out.
   * @throws ParliamentError USAGE for a secret that is empty or too short; nothing has changed then
   */
  replace(own: Secret, given: readonly OtherSecret[]): void {
    const others = [...given, ...this.secretsOfAccounts(own, given)]
    const { byIdentity: before, ownForDialling: dialledBefore, mac } = this
    const shared: OtherSecret = { secret: own, name: null }
    const after = new Map<string, AcceptedSecret>()
    for (const each of [shared, ...others]) {
      const made = new AcceptedSecret(each, mac)
      after.set(identityOf(each), before.get(identityOf(each)) ?? made)
    }
    for (const each of others) {
      const { isOlder = false, isOfOtherMain = false, derivedFrom = each.secret } = each
      const main = after.get(identityOf({ secret: derivedFrom, name: null }))
      Object.assign(after.get(identityOf(each)) ?? {}, { isOlder, isOfOtherMain, main })
    }
    this.given = [own, given]
    this.byIdentity = after
    if (identityOf(shared) !== this.ownIdentity) {
      this.ownIdentity = identityOf(shared)
      this.ownForDialling = new AcceptedSecret(shared, mac)
      dialledBefore.revoke()
    }
    for (const [identity, accepted] of before) if (!after.has(identity)) accepted.revoke()
  }

  private secretsOfAccounts(own: Secret, others: readonly OtherSecret[]): OtherSecret[] {
    if (this.salts.length === 0) return []
    const mains = new Set(
      [own, ...others.flatMap(({ name, secret }) => (name === null ? [secret] : []))].map(secretText),
    )
    const derived: OtherSecret[] = []
    for (const [at, main] of [...mains].entries()) {
      const proofs = new SecretProofs(main, this.mac)
      for (const { salt, ...account } of this.salts)
        proofs.secretOfAccount(account.name, salt, (secret) =>
          derived.push({ ...account, secret, isOfOtherMain: at > 0, derivedFrom: main }),
        )
    }
    return derived
  }
}

const identityOf = ({ secret, name, version }: OtherSecret): string =>
  JSON.stringify([name, version, secretText(secret)])
