import { AcceptedSecret } from './accepted-secret.ts'
import type { Mac } from './proofs.ts'

/** An account's salt, from which one secret is derived for each accepted main secret. */
export interface AccountSalt {
  readonly name: string
  readonly salt: string
  readonly version: number
}

/** The secrets that a change has begun and ceased to accept. */
export interface SecretsChange {
  readonly added: readonly AcceptedSecret[]
  readonly revoked: readonly AcceptedSecret[]
}

interface Derived extends Omit<AccountSalt, 'name'> {
  readonly secret: AcceptedSecret
  readonly tag: string
}

/**
 * The secrets of the accounts. Each is derived once, and found by its tag, so neither a connection nor a change of one
 * account costs more with more accounts. Requires a synchronous `Mac` once there is an account.
 */
export class AccountSecrets {
  /** The accounts that also serve diallers that send no tag. */
  untagged: readonly string[] = []
  private readonly mac: Mac
  /** This process's own comes first. */
  private mains: readonly AcceptedSecret[]
  /** The salts of each account, the older one first, and the secrets that they yield. */
  private readonly byName = new Map<string, { salts: readonly AccountSalt[]; derived: readonly Derived[] }>()
  private readonly byTag = new Map<string, AcceptedSecret>()

  constructor(mac: Mac, mains: readonly AcceptedSecret[]) {
    this.mac = mac
    this.mains = mains
  }

  get isEmpty(): boolean {
    return this.byName.size === 0
  }

  /** Whether some account serves only diallers that send a tag. */
  get needTags(): boolean {
    return this.byName.size > this.untagged.length
  }

  get all(): AcceptedSecret[] {
    return [...this.byTag.values()]
  }

  derivedFrom(main: AcceptedSecret): AcceptedSecret[] {
    return this.all.filter((secret) => secret.main === main)
  }

  /** Returns the secrets against which to check a proof that came with `tag`, or without one. */
  candidatesFor(tag: string | undefined): AcceptedSecret[] {
    if (tag !== undefined) return [this.byTag.get(tag) ?? []].flat()
    return this.untagged.flatMap((name) => this.byName.get(name)?.derived.map(({ secret }) => secret) ?? [])
  }

  /** See `Keyring.setAccounts`. */
  set(all: readonly AccountSalt[], names: Iterable<string> = this.byName.keys()): SecretsChange {
    const changed = Map.groupBy(all, ({ name }) => name)
    for (const name of names) if (!changed.has(name)) changed.set(name, [])
    const added: AcceptedSecret[] = []
    const revoked: AcceptedSecret[] = []
    for (const [name, salts] of changed) {
      const before = this.byName.get(name)?.derived ?? []
      const derived = this.mains.flatMap((main) => salts.flatMap((salt) => this.derive(salt, main, before)))
      for (const { tag } of before) this.byTag.delete(tag)
      for (const { tag, secret, version } of derived) {
        secret.isOlder = version !== salts.at(-1)?.version
        secret.isOfOtherMain = secret.main !== this.mains[0]
        this.byTag.set(tag, secret)
      }
      if (salts.length === 0) this.byName.delete(name)
      else this.byName.set(name, { salts, derived })
      for (const each of derived) if (!before.includes(each)) added.push(each.secret)
      for (const each of before) if (!derived.includes(each)) revoked.push(each.secret)
    }
    for (const secret of revoked) secret.revoke()
    return { added, revoked }
  }

  /** @param mains the accepted main secrets, this process's own first */
  setMains(mains: readonly AcceptedSecret[]): void {
    if (mains.length === this.mains.length && mains.every((main, at) => main === this.mains[at])) return
    this.mains = mains
    this.set([...this.byName.values()].flatMap(({ salts }) => salts))
  }

  /** Returns the one secret that `salt` and `main` yield, from `known` if it is there. */
  private derive({ name, salt, version }: AccountSalt, main: AcceptedSecret, known: readonly Derived[]) {
    const found = known.filter((each) => each.secret.main === main && each.salt === salt && each.version === version)
    if (found.length === 0)
      main.proofs.secretOfAccount(name, salt, (text) => {
        const secret = new AcceptedSecret({ secret: text, name }, this.mac, version)
        secret.main = main
        secret.proofs.tag((tag) => found.push({ salt, version, secret, tag }))
      })
    return found
  }
}
