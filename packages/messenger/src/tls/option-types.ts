/** The content of a PEM file, as text or bytes. */
export type Pem = string | Uint8Array

/**
 * The most that a certificate with its chain, a key, or a list of authorities may have. All public ones have 220 KB.
 */
export const PEM_BYTES_MAX = 1024 * 1024

/** Whom a client trusts. */
export interface TlsTrust {
  /**
   * The certificates of the authorities to trust, in place of those that Node knows. One text may have several. A
   * browser ignores it, and uses its own authorities.
   */
  readonly ca?: Pem | readonly Pem[] | undefined
}

/** What a priest or god shows and whom it trusts. All of it can be exchanged while it runs. */
export interface TlsCertificates extends TlsTrust {
  /** Its certificate, followed by those of intermediate authorities. */
  readonly cert?: Pem | undefined
  /** The private key of that certificate, without a passphrase. */
  readonly key?: Pem | undefined
}

/** With a certificate, a priest or god requires TLS of all connections, also of those that it dials. */
export interface TlsOptions extends TlsCertificates {
  /** Lets plain connections in too, and dials each address as it is written: for the change from `ws://`. */
  readonly allowPlain?: boolean | undefined
  /** What errors call the three, such as the paths of their files. */
  readonly origins?: TlsOrigins | undefined
}

export type TlsOrigins = { readonly [Name in keyof TlsCertificates]?: string | undefined }

/** A certificate with its key, as clean PEM. */
export interface TlsIdentity {
  readonly cert: string
  readonly key: string
}

/** What a listener needs to serve TLS. */
export interface ListenTls {
  /** Asked for each connection. It gives the same object until the certificate is exchanged. */
  readonly identity: () => TlsIdentity
  readonly allowsPlain: boolean
  /** A handshake has failed, or a plain request was refused. */
  readonly onFailure: (remote: string, why: string) => void
}

/** The same address with TLS. */
export const withTls = (url: string): string => url.replace(/^ws:/, 'wss:')

/**
 * How a client dials the addresses that priests tell it. If it was given only addresses with TLS, it dials these with
 * TLS too: otherwise it would move to a president that advertises `ws://`, and send its values in the clear.
 */
export const learntAddress = (given: readonly string[], url: string): string =>
  given.every((each) => each.startsWith('wss:')) ? withTls(url) : url

/** Whether an error goes back to a dial in which a certificate was not accepted, or only one side spoke TLS. */
export const isOfTls = ({ cause }: Error): boolean =>
  cause instanceof Error ? isOfTls(cause) : (cause as { readonly kind?: string } | undefined)?.kind === 'tls'
