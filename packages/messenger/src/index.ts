/** The package in Node: all that browsers have, with Node's own sockets, HMAC, warnings and channels in their place. */
import { createHmac } from 'node:crypto'
import { channel } from 'node:diagnostics_channel'
import type { DiagnosticsChannel, Trusting } from './browser.js'
import { warningOnce } from './ignored-options.js'
import type { Mac } from './secret/proofs.js'
import { onlyTrust, TlsNetwork } from './tls/network.js'

export * from './browser.js'
export { TlsNetwork } from './tls/network.js'
export { PEM_BYTES_MAX } from './tls/pem.js'
export { WebSocketNetwork } from './websocket/network.js'

/** @internal */
export const trusting: Trusting = (inner, trust, clock) => new TlsNetwork(inner, onlyTrust(trust), { clock })

export const nodeMac: Mac = (key, bytes, done) => done(createHmac('sha256', key).update(bytes).digest())
export { nodeMac as platformMac }

/** @internal */
export const diagnosticsChannel = (name: string): DiagnosticsChannel => channel(name)

/** Why this platform cannot make proofs, as a sentence. Node always can. */
export const missingMacReason = (): string | null => null

/** @internal */
export const warnOfIgnored = warningOnce((message) => process.emitWarning(message, { code: 'PAXON_IGNORED_OPTION' }))
