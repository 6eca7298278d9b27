/** Node's versions of the platform functions in `browser.ts`: HMAC, warnings and diagnostics channels. */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { createHmac } from 'node:crypto'
import { channel } from 'node:diagnostics_channel'
import { doorKeyText } from '@paxon/wire'
import type { asyncStorage as browserStorage, DiagnosticsChannel, Trusting } from './browser.ts'
import { isTimeFrozen } from './real-time.ts'
import { type Mac, type Secret, secretText } from './secret/proofs.ts'
import { onlyTrust, TlsNetwork } from './tls/network.ts'

/** @internal */
export const trusting: Trusting = (inner, trust, clock) => new TlsNetwork(inner, onlyTrust(trust), { clock })

export const nodeMac: Mac = (key, bytes, done) => done(createHmac('sha256', key).update(bytes).digest())
export { nodeMac as platformMac }

export const HTTP_DOOR = 'http'

/**
 * Derives the bearer token that HTTP requests send instead of the secret. The token is valid only for the HTTP API: if
 * it leaks into a proxy's log, it cannot open a WebSocket endpoint.
 */
export const httpToken = (secret: Secret): string =>
  createHmac('sha256', secretText(secret)).update(doorKeyText(HTTP_DOOR)).digest('hex')

/** @internal */
export const diagnosticsChannel = (name: string): DiagnosticsChannel => channel(name)

/** Returns why this platform cannot compute HMACs. Always null in Node. */
export const missingMacReason = (): string | null => null

/** @internal */
export const warn = (code: string, message: string): void => process.emitWarning(`paxon: ${message}`, { code })

if (isTimeFrozen())
  warn(
    'PAXON_FAKE_TIMERS',
    'The timers were faked before this package was imported, so its calls can hang. Fake them after the ' +
      'import, for example in beforeEach. See docs/programs/TESTING.md.',
  )

/**
 * The async context in which this module was loaded. `inBackground` switches to it, since Node has no way to run code
 * outside every context.
 */
const background = new AsyncResource('paxon')

/** @internal */
export const inBackground = <T>(start: () => T): T => background.runInAsyncScope(start)

/** @internal */
export const asyncStorage: typeof browserStorage = <Store>() => new AsyncLocalStorage<Store>()
