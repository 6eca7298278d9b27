import { AcceptedSecret, type OtherSecret } from './accepted-secret.ts'
import { type AccountSalt, AccountSecrets, type SecretsChange } from './account-secrets.ts'
import { type Mac, type Secret, secretText } from './proofs.ts'

/** The secret that a process dials with, and all that it accepts. They may be replaced while it runs. */
export class Keyring {
  readonly accounts: AccountSecrets
  private readonly mac: Mac
  /** The given secrets, keyed by name and text. This process's own secret comes first. */
  private byIdentity: ReadonlyMap<string, AcceptedSecret>
  private ownIdentity: string
  private ownForDialling: AcceptedSecret

  /** @throws ParliamentError USAGE for a secret that is empty or too short */
  constructor(own: Secret, mac: Mac) {
    const shared = { secret: own, name: null }
    this.mac = mac
    this.ownForDialling = new AcceptedSecret(shared, mac)
    this.ownIdentity = identityOf(shared)
    this.byIdentity = new Map([[this.ownIdentity, new AcceptedSecret(shared, mac)]])
    this.accounts = new AccountSecrets(mac, this.given)
  }

  /**
   * The secret that outgoing connections use. When this process's own secret changes, this object is revoked, even if
   * the old secret is still accepted. Those connections then close and redial with the new secret. Thus
   * {@link connectionsOnOthers} counts only clients that have not switched yet.
   */
  get dialling(): AcceptedSecret {
    return this.ownForDialling
  }

  /**
   * The main secrets and those of the rights file, this process's own first. A secret stays the same object while it is
   * accepted.
   */
  get given(): readonly AcceptedSecret[] {
    return [...this.byIdentity.values()]
  }

  /** All accepted secrets: the given ones, and then those of the accounts. */
  get accepted(): readonly AcceptedSecret[] {
    return [...this.given, ...this.accounts.all]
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
    const mains = this.given.slice(1).filter(({ name }) => name === null)
    const others = mains.flatMap((main) => [main, ...this.accounts.derivedFrom(main)])
    return others.reduce((sum, { connections }) => sum + connections, 0)
  }

  /**
   * Replaces the accounts `names`, by default all, and closes the connections whose secret is no longer accepted.
   * @param salts an account's older salt comes first. An account without any is removed
   */
  setAccounts(salts: readonly AccountSalt[], names?: readonly string[]): SecretsChange {
    return this.accounts.set(salts, names)
  }

  /**
   * Replaces the given secrets, and closes the connections whose secret is left out.
   * @throws ParliamentError USAGE for a secret that is empty or too short; nothing has changed then
   */
  replace(own: Secret, others: readonly OtherSecret[]): void {
    const { byIdentity: before, ownForDialling: dialledBefore, mac } = this
    const shared: OtherSecret = { secret: own, name: null }
    const after = new Map<string, AcceptedSecret>()
    for (const each of [shared, ...others]) {
      const made = new AcceptedSecret(each, mac)
      after.set(identityOf(each), before.get(identityOf(each)) ?? made)
    }
    for (const each of others) Object.assign(after.get(identityOf(each)) ?? {}, { isOlder: each.isOlder ?? false })
    this.byIdentity = after
    this.accounts.setMains(this.given.filter(({ name }) => name === null))
    if (identityOf(shared) !== this.ownIdentity) {
      this.ownIdentity = identityOf(shared)
      this.ownForDialling = new AcceptedSecret(shared, mac)
      dialledBefore.revoke()
    }
    for (const [identity, accepted] of before) if (!after.has(identity)) accepted.revoke()
  }
}

const identityOf = ({ secret, name }: OtherSecret): string => JSON.stringify([name, secretText(secret)])
