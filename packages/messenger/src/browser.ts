/**
 * The package in browsers, which the condition `browser` of package.json names. Nothing here may import anything of
 * Node's.
 */
import { type ClientWords, optionChecks } from '@paxon/wire'
import type { Clock } from './clocks.js'
import type { Network } from './network.js'
import type { TlsTrust } from './tls/option-types.js'

export { BrowserNetwork as WebSocketNetwork } from './browser/network.js'
export * from './common.js'
export { missingWebMacReason as missingMacReason, webMac as platformMac } from './secret/proofs.js'

/**
 * A page has nothing like the warnings of Node, and this package does not write to the console.
 * @internal
 */
export const warn = (_code: string, _message: string): void => {}

/** @internal */
export const { checkOptionsOf, warnOfIgnored } = optionChecks(warn)

/**
 * Starts work outside of the caller's async context, which timers, sockets and promises would inherit. Otherwise a
 * trace shows work for all callers below one request that has ended. Browsers have no such contexts.
 * @internal
 */
export const inBackground = <T>(start: () => T): T => start()

/**
 * Makes an `AsyncLocalStorage`, which browsers do not have.
 * @internal
 */
export const asyncStorage = <Store>(): {
  run<T>(store: Store, start: () => T): T
  getStore(): Store | undefined
  disable(): void
} | null => null

/**
 * Makes the network of a client trust these authorities.
 * @internal
 */
export type Trusting = (
  inner: Network,
  trust: TlsTrust | undefined,
  clock: Clock,
) => Network & { set(trust: TlsTrust): void; readonly authorities: readonly string[] | undefined }

/**
 * A page cannot choose whom its browser trusts.
 * @internal
 */
export const trusting: Trusting = (inner, trust) => ({
  authorities: [trust?.ca ?? []].flat().filter((pem) => typeof pem === 'string'),
  dial: (options, done) => inner.dial(options, done),
  listen: (options, done) => inner.listen(options, done),
  set() {},
})

/**
 * A page is named after its site. The rest of its address may hold secrets.
 * @internal
 */
export const thisProgram = (): ClientWords => ({
  name: (globalThis as { location?: { host?: string } }).location?.host,
})

/** What is used of a channel of `node:diagnostics_channel`. */
export interface DiagnosticsChannel {
  readonly hasSubscribers: boolean
  publish(message: unknown): void
}

/**
 * In a browser nobody can subscribe.
 * @internal
 */
export const diagnosticsChannel = (_name: string): DiagnosticsChannel => ({ hasSubscribers: false, publish() {} })
