import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { showInvisible } from '@paxon/wire'
import type { DialFailure } from '../network.ts'

/** Cached, because creating a context parses all its certificate authorities, which takes longer than a handshake. */
const contexts = new WeakMap<readonly string[], SecureContext>()

/** Begins TLS over a socket that is connected to this host. */
export function dialTls(socket: Duplex, host: string, authorities: readonly string[] | undefined): TLSSocket {
  return connect({
    socket,
    host,
    servername: isIP(host) === 0 ? host : '',
    // Verify the certificate even with NODE_TLS_REJECT_UNAUTHORIZED=0. The shared secret is no substitute: a man in the
    // middle could relay its challenge and response between two TLS sessions, and then act as a priest.
    rejectUnauthorized: true,
    ...(authorities === undefined ? {} : { secureContext: contextOf(authorities) }),
  })
}

function contextOf(authorities: readonly string[]): SecureContext {
  const context = contexts.get(authorities) ?? createSecureContext({ ca: [...authorities] })
  contexts.set(authorities, context)
  return context
}

interface TlsError extends Error {
  readonly code?: string | undefined
  readonly reason?: string
}

const CAUSE_LENGTH_MAX = 300

/**
 * Explains a failed TLS handshake and how to fix it. Returns null for an error unrelated to TLS.
 * @param socket shows whether the certificate was rejected, for any of OpenSSL's many reasons
 */
export function tlsFailureText(error: TlsError, socket?: TLSSocket): string | null {
  const { code = '', reason, message } = error
  // The remote side chooses the host names in this text, so truncate and escape it. Prefer `reason` to OpenSSL's full
  // message, which contains varying numbers.
  const cause = showInvisible((reason ?? openSslReason(message) ?? message).slice(0, CAUSE_LENGTH_MAX))
  if (tlsCauseOf(error) === 'plain port')
    return 'this port has no TLS: start its process with --tls-cert and --tls-key, or dial it with ws://'
  if (code === 'CERT_HAS_EXPIRED') return 'its certificate, or that of an authority, has expired: renew it'
  if (code === 'CERT_NOT_YET_VALID') return 'its certificate is not valid yet: compare the clocks of both machines'
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `its certificate is for another name (${cause.trim()}): dial a name that it has, or give it another`
  if (tlsCauseOf(error) === 'unknown authority')
    return `its certificate is from an unknown authority, or lacks an intermediate one (${cause}): ${NAME_THE_AUTHORITY}`
  if (socket?.authorizationError) return `its certificate is not accepted (${cause}): give it another`
  return /^(?:EPROTO|ERR_(?:SSL|TLS)_)/.test(code) ? `TLS has failed (${cause})` : null
}

export function tlsCauseOf({ code = '', reason, message }: TlsError): DialFailure['tlsCause'] {
  if (/wrong version number|packet length too long/.test(reason ?? message)) return 'plain port'
  const isOfAuthority = /SELF_SIGNED_CERT|UNABLE_TO_(?:VERIFY_LEAF|GET_ISSUER)|CERT_SIGNATURE_FAILURE/.test(code)
  return isOfAuthority ? 'unknown authority' : undefined
}

const NAME_THE_AUTHORITY =
  'use the charter or the URL of this parliament, or name the root with --tls-ca FILE, the option tls.ca, or NODE_EXTRA_CA_CERTS=FILE, and put intermediates into its --tls-cert'

const openSslReason = (message: string): string | undefined => /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1]
