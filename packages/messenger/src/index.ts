/**
 * The package in Node: all that browsers have, with Node's own sockets and platform in their place. It has no code of
 * its own, since a bundle that needed that code would get all modules of this list.
 */
export type { DiagnosticsChannel, Trusting } from './browser.js'
export * from './common.js'
export * from './node-platform.js'
export { thisProgram } from './this-program.js'
export { KeyMismatchError } from './tls/certificate-checks.js'
export { cleanCertificates, cleanPrivateKey } from './tls/clean-pem.js'
export { TlsNetwork } from './tls/network.js'
export { tryCertificates } from './tls/try-certificates.js'
export { slowLookupText } from './websocket/name-lookup.js'
export { WebSocketNetwork } from './websocket/network.js'
