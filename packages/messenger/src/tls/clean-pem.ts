import type { Pem } from './option-types.js'
import { certificatesIn, privateKeyIn } from './pem.js'

// Other packages get texts, since programs for browsers compile these declarations without the types of Node.

/**
 * Each certificate of a file as people save it, as clean PEM.
 * @throws ParliamentError USAGE
 * @internal
 */
export const cleanCertificates = (pem: Pem, origin: string): string[] => certificatesIn(pem, origin).map(String)

/**
 * The private key of such a file, as clean PEM.
 * @throws ParliamentError USAGE
 * @internal
 */
export const cleanPrivateKey = (pem: Pem, origin: string): string =>
  String(privateKeyIn(pem, origin).export({ type: 'pkcs8', format: 'pem' }))
