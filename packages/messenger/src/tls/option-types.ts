/** The content of a PEM file, as text or bytes. */
export type Pem = string | Uint8Array

/** The maximum size of a certificate chain, key or list of authorities. All public authorities together take 220 KB. */
export const PEM_BYTES_MAX = 1024 * 1024

/** The certificate authorities that a client trusts. */
export interface TlsTrust {
  /**
   * The certificates of the authorities to trust, instead of Node's built-in ones. One PEM value may contain several.
   * Browsers ignore this option.
   */
  readonly ca?: Pem | readonly Pem[] | undefined
}

/**
 * The certificate, key and trusted authorities of a priest or god (the supervisor). All can be replaced at run time.
 */
export interface TlsCertificates extends TlsTrust {
  /** The server certificate, followed by those of intermediate authorities. */
  readonly cert?: Pem | undefined
  /** The private key of that certificate, without a passphrase. */
  readonly key?: Pem | undefined
}

/** With a certificate, a priest or god requires TLS of all connections, also of those that it dials. */
export interface TlsOptions extends TlsCertificates {
  /** Also accepts plain connections, and dials `ws://` addresses without TLS. Meant for migrating to TLS. */
  readonly allowPlain?: boolean | undefined
  /** The names that error messages use for `cert`, `key` and `ca`, such as their file paths. */
  readonly origins?: TlsOrigins | undefined
}

export type TlsOrigins = { readonly [Name in keyof TlsCertificates]?: string | undefined }

/** A certificate with its key, as normalized PEM. */
export interface TlsIdentity {
  readonly cert: string
  readonly key: string
}

/** What a listener needs to serve TLS. */
export interface ListenTls {
  /** Called for each connection. Returns the same object until the certificate is replaced. */
  readonly identity: () => TlsIdentity
  readonly allowsPlain: boolean
  /** A handshake has failed, or a plain request was refused. */
  readonly onFailure: (remote: string, why: string) => void
}

/** The same address with TLS. */
export const withTls = (url: string): string => url.replace(/^ws:/, 'wss:')

/**
 * Returns the URL to dial for an address that a client learnt from a priest. If all the client's configured addresses
 * (`given`) use TLS, `url` is upgraded to `wss://`. Otherwise the client could follow a president that advertises
 * `ws://`, and send its values in the clear.
 */
export const learntAddress = (given: readonly string[], url: string): string =>
  given.every((each) => each.startsWith('wss:')) ? withTls(url) : url

/**
 * Whether an error's root cause is a dial that failed on a rejected certificate, or because only one side spoke TLS.
 */
export const isOfTls = ({ cause }: Error): boolean =>
  cause instanceof Error ? isOfTls(cause) : (cause as { readonly kind?: string } | undefined)?.kind === 'tls'
