import { type Mac, type Secret, SecretProofs, secretText, secretWeakness } from './proofs.ts'

/** A secret that is accepted in addition to this process's own, and never used to dial. */
export interface OtherSecret {
  readonly secret: Secret
  /** Whose secret this is: an entry in the rights file. Null for a main secret, which has all rights. */
  readonly name: string | null
  /** Whether the secret's owner (`name`) also has a newer secret. */
  readonly isOlder?: boolean
}

/** A secret that authenticates connections, and tracks them so that revoking it closes them. */
export class AcceptedSecret {
  readonly name: string | null
  /** For an account: the version assigned to connections that use this secret. */
  readonly version: number | undefined
  /** Whether the secret's owner (`name`) also has a newer secret. */
  isOlder = false
  /** Whether this is an account's secret that derives from a main secret other than this process's own. */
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

  constructor({ secret, name }: OtherSecret, mac: Mac, version?: number) {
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
