/** The package in Node: all that browsers have, with Node's own sockets, HMAC and warnings in the place of theirs. */
import { createHmac } from 'node:crypto'
import { warningOnce } from './ignored-options.js'
import type { Mac } from './secret/proofs.js'

export * from './browser.js'
export { WebSocketNetwork } from './websocket/network.js'

export const nodeMac: Mac = (key, bytes, done) => done(createHmac('sha256', key).update(bytes).digest())
export { nodeMac as platformMac }

/** Why this platform cannot make proofs, as a sentence. Node always can. */
export const missingMacReason = (): string | null => null

/** @internal */
export const warnOfIgnored = warningOnce((message) => process.emitWarning(message, { code: 'PAXON_IGNORED_OPTION' }))
