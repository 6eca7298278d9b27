import { type Mac, type Secret, SecretProofs, secretText, secretWeakness } from './proofs.js'

/** A secret that is accepted besides the own one, and never used to dial. */
export interface OtherSecret {
  readonly secret: Secret
  /** The entry of the rights or the account that it stands for; null for a secret that has all rights. */
  readonly name: string | null
  /** For an account: the version that its connections have. */
  readonly version?: number
  /** Its entry or account has a newer secret. */
  readonly isOlder?: boolean
  /** It is derived from a main secret that is not the own one. */
  readonly isOfOtherMain?: boolean
  /** For an account: the main secret that it is derived from. */
  readonly derivedFrom?: Secret
}

/** From this and each main secret, one secret of an account is derived. */
export interface AccountSalt {
  readonly name: string
  readonly salt: string
  readonly version: number
  readonly isOlder: boolean
}

/** A secret that lets connections in, and knows those that rest on it. */
export class AcceptedSecret {
  readonly name: string | null
  readonly version: number | undefined
  /** These two are as in {@link OtherSecret}, and change while connections rest on it. */
  isOlder = false
  isOfOtherMain = false
  /** The main secret that it is, or is derived from. */
  main: AcceptedSecret | undefined
  readonly proofs: SecretProofs
  /** Of the same lines with other line ends, as Windows or git change them. They let nobody in, but explain why not. */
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

  /** Whether it lets nobody in any more. That is final: the same secret, accepted again, is another object. */
  get isRevoked(): boolean {
    return this.revoked
  }

  /** How many connections rest on it. */
  get connections(): number {
    return this.holders.size
  }

  /**
   * A connection rests on this secret from now on, which must not be revoked yet.
   * @param end closes the connection, when the secret is revoked
   * @returns to be called when the connection has ended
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
  /** By name, version and text. The own secret comes first. */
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
   * What dialled connections rest on. It is revoked as soon as the own secret is another one, so they are dialled again
   * with that, and only clients that have not moved yet count among {@link connectionsOnOthers}.
   */
  get dialling(): AcceptedSecret {
    return this.ownForDialling
  }

  /** The own secret, then the others. One that stays accepted stays the same object. */
  get accepted(): readonly AcceptedSecret[] {
    return [...this.byIdentity.values()]
  }

  /** Undefined unless it is accepted with all rights. */
  mainOf(secret: Secret): AcceptedSecret | undefined {
    return this.byIdentity.get(identityOf({ secret, name: null }))
  }

  /** How many connections rest on a main secret that is not the own one, or on one that is derived from it. */
  get connectionsOnOthers(): number {
    const others = this.accepted.slice(1).filter(({ name, isOfOtherMain }) => name === null || isOfOtherMain)
    return others.reduce((sum, { connections }) => sum + connections, 0)
  }

  /** Replaces the accounts, as {@link replace} does with other secrets. It needs a `Mac` that calls back at once. */
  setAccounts(salts: readonly AccountSalt[]): void {
    this.salts = salts
    this.replace(...this.given)
  }

  /**
   * Replaces all secrets, and closes the connections that rest on those which are left out.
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
