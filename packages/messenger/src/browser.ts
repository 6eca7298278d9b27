/** The browser entry point, selected by the `browser` condition in package.json. It must not import Node modules. */
import type { ClientWords } from '@paxon/wire'
import type { Clock } from './clocks.ts'
import type { Network } from './network.ts'
import type { TlsTrust } from './tls/option-types.ts'

export { BrowserNetwork as WebSocketNetwork } from './browser/network.ts'
export * from './common.ts'
export { missingWebMacReason as missingMacReason, webMac as platformMac } from './secret/proofs.ts'

/**
 * Does nothing: browsers have no `process.emitWarning`, and this package does not write to the console.
 * @internal
 */
export const warn = (_code: string, _message: string): void => {}

/**
 * Calls `start`. In Node it does so outside the caller's async context, which timers and sockets created by `start`
 * would inherit. A tracer would then attribute shared background work to that one caller's request. Browsers have no
 * async contexts.
 *
 * @internal
 */
export const inBackground = <T>(start: () => T): T => start()

/**
 * Creates an `AsyncLocalStorage` in Node. Returns null in browsers, which have none.
 * @internal
 */
export const asyncStorage = <Store>(): {
  run<T>(store: Store, start: () => T): T
  getStore(): Store | undefined
} | null => null

/**
 * Wraps a client's network so that it trusts the certificate authorities in `trust`.
 * @internal
 */
export type Trusting = (
  inner: Network,
  trust: TlsTrust | undefined,
  clock: Clock,
) => Network & { set(trust: TlsTrust): void; readonly authorities: readonly string[] | undefined }

/**
 * Leaves dials unchanged, since a page cannot choose which certificate authorities its browser trusts.
 * @internal
 */
export const trusting: Trusting = (inner, trust) => ({
  authorities: [trust?.ca ?? []].flat().filter((pem) => typeof pem === 'string'),
  dial: (options, done) => inner.dial(options, done),
  listen: (options, done) => inner.listen(options, done),
  set() {},
})

/**
 * Identifies a web page to priests by its host. The rest of its URL may contain secrets.
 * @internal
 */
export const thisProgram = (): ClientWords => ({
  name: (globalThis as { location?: { host?: string } }).location?.host,
})

/** The subset of a `node:diagnostics_channel` channel that is used. */
export interface DiagnosticsChannel {
  readonly hasSubscribers: boolean
  publish(message: unknown): void
}

/**
 * Returns a channel without subscribers, since browsers have no diagnostics channels.
 * @internal
 */
export const diagnosticsChannel = (_name: string): DiagnosticsChannel => ({ hasSubscribers: false, publish() {} })
