import { createHash } from 'node:crypto'
import { type AcceptedSecret, HTTP_DOOR, hexOf } from '@paxon/messenger'
import type { Bearer } from '../http-host.js'
import type { Access } from './access.js'

/** Where there is no secret, whoever shows no token has all rights for ever. */
const ANYBODY: Bearer = { entry: null, hold: () => () => {} }

/** Which of the secrets that are accepted now a token of HTTP belongs to. */
export class Tokens {
  private readonly access: Access
  /** By the hash of the token, so that the time of a lookup says nothing of how near a guess was. */
  private readonly byHash = new Map<string, Bearer>()
  /** The hashes of tokens that would be accepted if the file of their secret had the priest's line ends. */
  private readonly ofOtherLineEnds = new Set<string>()
  /** For each connection of an entry: closes it if the prefixes of the entry are not what they were. */
  private readonly checks = new Set<() => void>()

  constructor(access: Access) {
    this.access = access
    this.read()
    access.onChange(() => {
      this.read()
      for (const check of [...this.checks]) check()
    })
  }

  get areNeeded(): boolean {
    return this.byHash.size > 0
  }

  bearerOf(token: string | undefined): Bearer | null {
    if (token === undefined) return this.areNeeded ? null : ANYBODY
    return this.byHash.get(hashOf(token)) ?? null
  }

  hasOtherLineEnds(token: string): boolean {
    return this.ofOtherLineEnds.has(hashOf(token))
  }

  private read(): void {
    this.byHash.clear()
    this.ofOtherLineEnds.clear()
    // In Node the key is there within the call.
    for (const secret of this.access.secrets)
      secret.proofs.keyOf(HTTP_DOOR, (key) => this.byHash.set(hashOf(hexOf(key)), this.bearerFor(secret)))
    for (const proofs of this.access.secrets.flatMap(({ withOtherLineEnds }) => withOtherLineEnds))
      proofs.keyOf(HTTP_DOOR, (key) => this.ofOtherLineEnds.add(hashOf(hexOf(key))))
  }

  private bearerFor(secret: AcceptedSecret): Bearer {
    const { name, version } = secret
    const limits = () => (name === null ? null : (this.access.rightsOf(name, version)?.account ?? null))
    return { entry: name, secret, limits, hold: (end) => this.hold(secret, end) }
  }

  private hold(secret: AcceptedSecret, end: () => void): () => void {
    const { name, version } = secret
    const release = secret.hold(end)
    // An account that loses a prefix gets new versions, and so its accepted secrets are revoked.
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

const hashOf = (token: string): string => createHash('sha256').update(token).digest('base64')
