import { badRequest, checkOptionsOf, definedOf, type OptionNames, ParliamentError } from '@paxon/wire'
import type { Clock } from '../clocks.ts'
import { LogLimit } from '../log-limit.ts'
import type { Connection, DialFailure, DialOptions, ListenError, Listener, ListenOptions, Network } from '../network.ts'
import { type Credentials, credentialsFrom } from './certificate-checks.ts'
import { type TlsCertificates, type TlsIdentity, type TlsOptions, type TlsTrust, withTls } from './option-types.ts'
import { handshakeFailure } from './try-certificates.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** A listener warns daily once its certificate expires within this time. */
export const END_WARNING_MS = 14 * DAY_MS
/**
 * At most this many distinct TLS failures are logged per `FAILURES_MS`, counting outgoing and incoming ones separately.
 */
export const FAILURES_LOGGED_MAX = 64
export const FAILURES_MS = 600_000

/** The process that uses a `TlsNetwork`. */
export interface TlsOwner {
  readonly clock: Clock
  /** The process's advertised addresses. Its certificate must cover their hosts. */
  readonly urls?: readonly string[]
  readonly warn?: (fields: Readonly<Record<string, unknown>>, text: string) => void
}

/**
 * A network that dials and listens with the current TLS certificates. Without any it works like the network that it
 * wraps, but still reports dials that fail because of TLS.
 */
export class TlsNetwork implements Network {
  readonly #inner: Network
  readonly #owner: TlsOwner
  #options: TlsOptions
  #credentials: Credentials
  readonly #failedDials = new LogLimit({ pauseMs: FAILURES_MS, keysMax: FAILURES_LOGGED_MAX })
  readonly #failedArrivals = new LogLimit({ pauseMs: FAILURES_MS, keysMax: FAILURES_LOGGED_MAX })
  #warnedOfEndAt = Number.NEGATIVE_INFINITY

  /** @throws ParliamentError USAGE for certificates that cannot be used; BAD_REQUEST for a misspelt option */
  constructor(inner: Network, options: TlsOptions | undefined, owner: TlsOwner) {
    this.#inner = inner
    this.#owner = owner
    this.#options = checked(options || {})
    this.#credentials = credentialsFrom(this.#options, owner.urls ?? [], this.#wallNow())
  }

  /** Whether plain connections are neither accepted nor made. */
  get isRequired(): boolean {
    return this.#credentials.identity !== null && this.#options.allowPlain !== true
  }

  /** The trusted certificate authorities, as PEM; undefined for Node's built-in ones. */
  get authorities(): readonly string[] | undefined {
    return this.#credentials.authorities
  }

  /** The fingerprint of the root in `authorities` that this process's certificate chains to. */
  get issuer(): string | null {
    return this.#credentials.issuer ?? null
  }

  /** The earliest expiry among the certificate and its issuers, in epoch ms; null without a certificate. */
  get endsAt(): number | null {
    return this.#credentials.endsAt
  }

  /**
   * Replaces the given certificates and key for new connections. Open connections are unaffected.
   * @throws ParliamentError as the constructor does; nothing has changed then
   */
  set(certificates: TlsCertificates): void {
    const { cert, key, ca, allowPlain } = checked(certificates)
    if (allowPlain !== undefined && allowPlain !== (this.#options.allowPlain === true))
      throw badRequest('allowPlain cannot be changed at run time: restart with the new value.')
    if (this.#credentials.identity === null && (cert ?? key) !== undefined)
      throw new ParliamentError('USAGE', 'there is no certificate to exchange: give tls.cert and tls.key at the start')
    const options = { ...this.#options, ...definedOf({ cert, key, ca }) }
    this.#credentials = credentialsFrom(options, this.#owner.urls ?? [], this.#wallNow())
    this.#options = options
    this.#warnedOfEndAt = Number.NEGATIVE_INFINITY
    this.#warnOfEnd()
    void this.#warnOfRefusal()
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const url = this.isRequired ? withTls(options.url) : options.url
    const { authorities } = this.#credentials
    return this.#inner.dial({ ...options, url, authorities }, (connection, failure) => {
      if (failure?.kind === 'tls' && this.#failedDials.take(this.#owner.clock.now(), failure.message) > 0)
        this.#owner.warn?.({ event: 'tls failed', url, why: failure.message }, `cannot connect to ${failure.message}`)
      done(connection, failure)
    })
  }

  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    const first = this.#credentials.identity
    if (first === null) return this.#inner.listen(options, done)
    const tls = {
      identity: (): TlsIdentity => this.#credentials.identity ?? first,
      allowsPlain: !this.isRequired,
      onFailure: (remote: string, why: string) => {
        if (this.#failedArrivals.take(this.#owner.clock.now(), `${remote.replace(/:\d+$/, '')} ${why}`) > 0)
          this.#owner.warn?.(
            { event: 'tls failed', remote, why },
            `could not accept a connection from ${remote}: ${why}`,
          )
      },
    }
    this.#inner.listen({ ...options, tls }, (listener, error) => done(listener && this.#watchingEnd(listener), error))
  }

  #watchingEnd(listener: Listener): Listener {
    let cancel = () => {}
    const look = () => {
      this.#warnOfEnd()
      cancel = this.#owner.clock.after(HOUR_MS, look)
    }
    look()
    void this.#warnOfRefusal()
    return {
      port: listener.port,
      close: (done) => {
        cancel()
        listener.close(done)
      },
    }
  }

  #warnOfEnd(): void {
    const { endsAt } = this
    const now = this.#wallNow()
    if (endsAt === null || endsAt - now > END_WARNING_MS || now - this.#warnedOfEndAt < DAY_MS) return
    this.#warnedOfEndAt = now
    const end = new Date(endsAt).toISOString()
    const what = `its certificate, or that of its authority, ${now > endsAt ? 'has ended' : 'ends'} on ${end}`
    this.#owner.warn?.(
      { event: 'certificate ends', end },
      `finds that ${what}: renew it, since nobody can connect after that`,
    )
  }

  async #warnOfRefusal(): Promise<void> {
    const credentials = this.#credentials
    const why = await handshakeFailure(credentials)
    if (why !== null && credentials === this.#credentials)
      this.#owner.warn?.(
        { event: 'certificate refused', why },
        `finds that even clients that trust its authorities cannot connect to it, since ${why}`,
      )
  }

  #wallNow(): number {
    return this.#owner.clock.wallNow?.() ?? Date.now()
  }
}

const OPTIONS: OptionNames<TlsOptions> = { cert: true, key: true, ca: true, allowPlain: true, origins: true }

function checked(options: TlsOptions): TlsOptions {
  const advice = 'Allowed: cert, key, ca, allowPlain. The check of certificates cannot be switched off.'
  checkOptionsOf('TLS', options, OPTIONS, () => advice)
  return options
}

/**
 * Returns only the options that say whom a client trusts. A client presents no certificate, so `cert` and `key` are
 * dropped: a program may pass the same options to its priest and its client.
 */
export function onlyTrust(trust: TlsTrust | undefined): TlsOptions {
  const { ca, origins } = checked(trust || {})
  return { ca, origins }
}
