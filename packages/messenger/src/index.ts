/**
 * Package messenger is the transport between priests (replicas), citizens (clients) and god (the supervisor). It hides
 * sockets and timers behind `Network` and `Clock`, so that the same code runs in Node, in browsers and in the
 * deterministic simulator.
 *
 * A `Network` dials and listens. A listener has one `Door` (endpoint) per kind of caller, and each `Connection`
 * delivers frames in order until it closes. Networks wrap each other: a server typically uses an `AuthenticatedNetwork`
 * over a `TlsNetwork` over a `WebSocketNetwork`, and a simulation uses a `MemoryNetwork` at the bottom.
 *
 * `Messenger` keeps one priest connected to its peers. It may drop messages, which Paxos tolerates. To drive it:
 *
 * 1. Pass its `door` to `Network.listen`, and the peers' URLs to `setAddresses`. It dials and redials by itself.
 * 2. Queue messages with `send` or `forward`, and call `flush` after each batch of events.
 * 3. Handle `onFrame`, `onConnected` and `onLost`.
 *
 * The folders:
 *
 * - peers/: `Messenger`, with its handshakes, send queues and detection of dead connections
 * - websocket/ and browser/: the real networks of Node and of web pages
 * - memory/: the in-memory network, with fault injection
 * - secret/: mutual authentication with a shared secret, and secret rotation
 * - tls/: certificates and TLS handshakes
 *
 * Read network.ts first, then clocks.ts and peers/messenger.ts. See also:
 *
 * - docs/internals/PROTOCOL.md: "Proving the secret", "Messages on their way" and "Close codes"
 * - docs/internals/README.md: the vocabulary
 *
 * This file is the entry point for Node, and browser.ts the one for browsers. It must only re-export, since a bundle
 * that needed code from it would include every module listed here.
 */
export type { DiagnosticsChannel, Trusting } from './browser.ts'
export * from './common.ts'
export * from './node-platform.ts'
export { thisProgram } from './this-program.ts'
export { KeyMismatchError } from './tls/certificate-checks.ts'
export { cleanCertificates, cleanPrivateKey } from './tls/clean-pem.ts'
export { TlsNetwork } from './tls/network.ts'
export { tryCertificates } from './tls/try-certificates.ts'
export { slowLookupText } from './websocket/name-lookup.ts'
export { WebSocketNetwork } from './websocket/network.ts'
