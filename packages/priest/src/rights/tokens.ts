import { hash as digest } from 'node:crypto'
import { type AcceptedSecret, HTTP_DOOR, hexOf, type SecretsChange } from '@paxon/messenger'
import type { Bearer } from '../http-host.ts'
import type { Access } from './access.ts'

/** If the priest has no secret, a caller without a token has all rights and is never revoked. */
const ANYBODY: Bearer = { entry: null, hold: () => () => {} }

/** Maps HTTP bearer tokens to the currently accepted secrets. */
export class Tokens {
  private readonly access: Access
  /** Keyed by the token's hash, so that lookup timing does not reveal how close a guess was. */
  private readonly byHash = new Map<string, Bearer>()
  /** The same for the tokens of accounts. */
  private readonly ofAccounts = new Map<string, Bearer>()
  /**
   * Hashes of the tokens that a client would get if its secret file had the other line endings (CRLF or LF). Used to
   * recognize that mistake.
   */
  private readonly ofOtherLineEnds = new Set<string>()
  /** One callback per connection of a rights entry, which closes it if the entry's prefixes have changed. */
  private readonly checks = new Set<() => void>()

  constructor(access: Access) {
    this.access = access
    this.read()
    access.onChange((change) => {
      if (change === null) this.read()
      else this.follow(change)
      for (const check of [...this.checks]) check()
    })
  }

  get areNeeded(): boolean {
    return this.byHash.size > 0
  }

  bearerOf(token: string | undefined): Bearer | null {
    if (token === undefined) return this.areNeeded ? null : ANYBODY
    const hash = hashOf(token)
    return this.ofAccounts.get(hash) ?? this.byHash.get(hash) ?? null
  }

  hasOtherLineEnds(token: string): boolean {
    return this.ofOtherLineEnds.has(hashOf(token))
  }

  private read(): void {
    this.byHash.clear()
    this.ofOtherLineEnds.clear()
    this.ofAccounts.clear()
    const { secrets } = this.access
    this.follow({ added: secrets, revoked: [] })
    for (const proofs of secrets.flatMap(({ withOtherLineEnds }) => withOtherLineEnds))
      withTokenHash(proofs, (hash) => this.ofOtherLineEnds.add(hash))
  }

  /** An account that loses a right keeps its token under a new version, so the revoked secrets go first. */
  private follow({ added, revoked }: SecretsChange): void {
    const mapOf = ({ version }: AcceptedSecret) => (version === undefined ? this.byHash : this.ofAccounts)
    for (const secret of revoked) withTokenHash(secret.proofs, (hash) => mapOf(secret).delete(hash))
    for (const secret of added) withTokenHash(secret.proofs, (hash) => mapOf(secret).set(hash, this.bearerFor(secret)))
  }

  private bearerFor(secret: AcceptedSecret): Bearer {
    const { name, version } = secret
    const limits = () => (name === null ? null : (this.access.rightsOf(name, version)?.account ?? null))
    return { entry: name, secret, limits, hold: (end) => this.hold(secret, end) }
  }

  private hold(secret: AcceptedSecret, end: () => void): () => void {
    const { name, version } = secret
    const release = secret.hold(end)
    // The rest of this method ends the connection if its prefixes change, which only an entry of the rights file needs.
    // For an account, losing a prefix revokes the secret, and that already calls `end`.
    if (name === null || version !== undefined) return release
    const rights = this.access.rightsOf(name)
    const check = () => this.access.rightsOf(name) === rights || end()
    this.checks.add(check)
    return () => {
      release()
      this.checks.delete(check)
    }
  }
}

/** In Node, this calls `use` synchronously. */
const withTokenHash = (proofs: AcceptedSecret['proofs'], use: (hash: string) => void): void =>
  proofs.keyOf(HTTP_DOOR, (key) => use(hashOf(hexOf(key))))

const hashOf = (token: string): string => digest('sha256', token, 'base64')
