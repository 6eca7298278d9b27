import { duplexPair } from 'node:stream'
import { createServer } from 'node:tls'
import { type Credentials, credentialsFrom } from './certificate-checks.ts'
import { dialTls, tlsFailureText } from './client.ts'
import type { TlsOptions } from './option-types.ts'

/**
 * Returns why a client that trusts `options.ca` would reject `options.cert`; null if it would not, or there is no
 * certificate.
 * @throws ParliamentError USAGE for errors found without a handshake
 * @internal
 */
export const tryCertificates = async (options: TlsOptions): Promise<string | null> =>
  handshakeFailure(credentialsFrom(options, [], Date.now()))

/**
 * Has OpenSSL verify a certificate in an in-memory handshake. Host names are checked by {@link credentialsFrom}
 * instead.
 */
export async function handshakeFailure({ identity, authorities }: Credentials): Promise<string | null> {
  if (identity === null) return null
  const [there, back] = duplexPair()
  createServer(identity).emit('connection', there)
  const dialler = dialTls(back, 'localhost', authorities)
  const why = await new Promise<string | null>((resolve) => {
    dialler.on('secureConnect', () => resolve(null))
    dialler.on('error', (error: NodeJS.ErrnoException) => {
      // This test dials `localhost`, so a name mismatch is expected. It counts as success: Node compares names only
      // after OpenSSL has accepted the chain.
      if (error.code === 'ERR_TLS_CERT_ALTNAME_INVALID') resolve(null)
      else resolve(tlsFailureText(error, dialler) ?? error.message)
    })
  })
  for (const stream of [dialler, there, back]) stream.destroy()
  return why
}
