import { createHash } from 'node:crypto'
import { type Account, Accounts, type DefinedLaw, isDefinedLaw, type Law, powersOf } from '@paxon/law'
import type { AcceptedSecret, Keyring, SecretsChange } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { Rights } from './rights.ts'
import { type BodyRule, toDefinedLawBody } from './rules.ts'
import { type CheckedSecrets, checkSecretsFor, type Secrets } from './secrets.ts'

/** @param change null if any secret may have changed */
type Listener = (change: SecretsChange | null) => void

/**
 * The secrets that a priest accepts and the rights that each grants. All endpoints consult it, and it may change at any
 * time.
 */
export class Access {
  /**
   * Decides which request bodies a restricted client may send, if the law was made with `defineLaw`. The built-in store
   * has its own rule.
   */
  readonly bodyRule: BodyRule | undefined
  /** Digest of the rights entries and their secrets; null if the priest has no secret. */
  rightsDigest: string | null
  private readonly law: Law | DefinedLaw | undefined
  private readonly keyring: Keyring | null
  private byName: ReadonlyMap<string, Rights> = new Map()
  private accounts = Accounts.NONE
  private readonly byVersion = new Map<number, Rights>()
  private readonly listeners: Listener[] = []

  /**
   * @param keyring null if the priest has no secret
   * @param law the priest's `law` option
   */
  constructor(keyring: Keyring | null, law?: Law | DefinedLaw) {
    this.keyring = keyring
    this.law = law
    this.rightsDigest = keyring && digestOf({ others: [], rights: [] })
    this.bodyRule = isDefinedLaw(law) ? toDefinedLawBody : undefined
  }

  /** All secrets that are accepted now, each with the name of its entry; none where the priest has no secret. */
  get secrets(): readonly AcceptedSecret[] {
    return this.keyring?.accepted ?? []
  }

  /** Number of connections authenticated with a main secret other than the priest's own; null if it has no secret. */
  get connectionsOnOthers(): number | null {
    return this.keyring?.connectionsOnOthers ?? null
  }

  /** The accepted main secrets, the priest's own first. */
  get mainSecrets(): AcceptedSecret[] {
    return this.keyring?.given.filter(({ name }) => name === null) ?? []
  }

  /**
   * While the main secret is being rotated, returns the accepted secret that equals `secret`. Returns undefined if
   * there is no rotation, that is, only one main secret is accepted.
   */
  beingReplaced(secret: string | undefined): AcceptedSecret | undefined {
    return secret !== undefined && this.mainSecrets.length > 1 ? this.keyring?.mainOf(secret) : undefined
  }

  /** The names of the entries of the rights file. */
  get entries(): string[] {
    return [...this.byName.keys()]
  }

  /**
   * Returns a rights entry's rights, or undefined if there is no such entry. The same object is returned until its
   * prefixes change.
   * @param version looks up this account version instead; undefined once it has been revoked
   */
  rightsOf(name: string, version?: number): Rights | undefined {
    return version === undefined ? this.byName.get(name) : this.byVersion.get(version)
  }

  /** Registers a listener that is called after each change, once the removed secrets have been revoked. */
  onChange(listener: Listener): void {
    this.listeners.push(listener)
  }

  /**
   * Adopts the law's current accounts. They are ignored if the priest has no secret, since everything is allowed then.
   */
  setAccounts(accounts: Accounts): void {
    if (this.keyring === null || accounts === this.accounts) return
    const changes = accounts.changesSince(this.accounts)
    this.accounts = accounts
    for (const { before } of changes) for (const { version } of before?.secrets ?? []) this.byVersion.delete(version)
    for (const { now } of changes) if (now !== undefined) this.addRights(now)
    this.keyring.accounts.untagged = accounts.oldest.map(({ name }) => name)
    const change = this.keyring.setAccounts(
      changes.flatMap(({ name, now }) => now?.secrets.map((secret) => ({ name, ...secret })) ?? []),
      changes.map(({ name }) => name),
    )
    for (const listener of this.listeners) listener(change)
  }

  private addRights(account: Account): void {
    const { name, read, write, rate, bandwidth, secrets } = account
    for (const { version } of secrets)
      this.byVersion.set(version, new Rights(name, read, write, { version, rate, bandwidth, ...powersOf(account) }))
  }

  /** Replaces all secrets and rights. @throws ParliamentError USAGE, and then nothing has changed */
  set(secrets: Secrets): void {
    if (this.keyring === null)
      throw new ParliamentError(
        'USAGE',
        'without a secret anybody may do everything, so more secrets and rights would protect nothing: start the priest with the option secret',
      )
    const { others, rights } = checkSecretsFor(secrets, this.law)
    const kept = (entry: Rights) => [this.byName.get(entry.name)].find((before) => before?.equals(entry)) ?? entry
    this.byName = new Map(rights.map((entry) => [entry.name, kept(entry)]))
    this.rightsDigest = digestOf({ others, rights })
    this.keyring.replace(secrets.secret, others)
    for (const listener of this.listeners) listener(null)
  }
}

/**
 * Returns an order-independent digest of the rights entries and their secrets. Main secrets are excluded, since they
 * legitimately differ between priests during a rotation.
 */
export function digestOf({ others, rights }: CheckedSecrets): string {
  const secretsOf = (entry: string) => new Set(others.flatMap(({ name, secret }) => (name === entry ? [secret] : [])))
  const entries = rights.map(({ name, read, write }) =>
    JSON.stringify([name, read, write, [...secretsOf(name)].sort()]),
  )
  return createHash('sha256').update(`paxon rights\n${entries.sort()}`).digest('hex').slice(0, 16)
}
