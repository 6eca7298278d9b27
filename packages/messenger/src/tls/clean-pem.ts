import type { Pem } from './option-types.ts'
import { certificatesIn, privateKeyIn } from './pem.ts'

// These wrappers return strings rather than Node's crypto objects, since browser projects compile their declarations
// without Node's types.

/**
 * Returns each certificate in a loosely formatted PEM file, as normalized PEM.
 * @throws ParliamentError USAGE
 * @internal
 */
export const cleanCertificates = (pem: Pem, origin: string): string[] => certificatesIn(pem, origin).map(String)

/**
 * Returns the private key in a loosely formatted PEM file, as normalized PEM.
 * @throws ParliamentError USAGE
 * @internal
 */
export const cleanPrivateKey = (pem: Pem, origin: string): string =>
  String(privateKeyIn(pem, origin).export({ type: 'pkcs8', format: 'pem' }))
