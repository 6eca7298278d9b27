import { checkOptionsOf, definedOf, namesOf, type Optional } from '@paxon/wire'
import type { DialOptions } from '../network.ts'

/** Settings of Node's WebSocket network. docs/reference/LIMITS.md lists them too. */
export interface WebSocketSettings {
  /**
   * Origins (`https://host:port`) whose web pages may connect, and only to `/citizen`. Browsers always send a page's
   * origin and Node never does, so no page can pose as a priest. By default no origin is allowed, not even this port's
   * own, since an attacker's page could become same-origin through DNS rebinding.
   */
  readonly allowOrigins: readonly string[]
  /** With more bytes buffered, a connection's send() returns false. Default: 1 MiB. */
  readonly highWaterBytes: number
  /**
   * A client that has not sent its whole request within this time is disconnected, after twice the time at the
   * latest. Default: 5,000.
   */
  readonly requestTimeoutMs: number
  /**
   * A client that does not finish a frame within this time is disconnected, after twice the time at the latest.
   * Default: 60,000.
   */
  readonly frameTimeoutMs: number
  /**
   * The cap on the bytes of partially received frames of all citizens. Beyond it, those with the oldest frames are
   * disconnected. Default: 256 MiB.
   */
  readonly arrivingBytesMax: number
}

const DEFAULT_SETTINGS: WebSocketSettings = {
  allowOrigins: [],
  highWaterBytes: 1024 * 1024,
  requestTimeoutMs: 5_000,
  frameTimeoutMs: 60_000,
  arrivingBytesMax: 256 * 1024 * 1024,
}

/** Checks the names of a network's settings, and fills in the defaults. @throws ParliamentError BAD_REQUEST */
export function settingsFrom(given: Optional<WebSocketSettings>): WebSocketSettings {
  checkOptionsOf('a WebSocketNetwork', given, namesOf(DEFAULT_SETTINGS))
  return { ...DEFAULT_SETTINGS, ...definedOf(given) }
}

export interface DialledUrl {
  /** The URL including the endpoint's path, for logs and errors. */
  readonly url: string
  /** The URL to connect to, including the nonce. Null if `url` is invalid. */
  readonly requested: string | null
}

/**
 * Builds and validates the URL of a dial. Addresses come from other programs: a WebSocket throws on an invalid one, and
 * `ws` would even connect to Unix sockets.
 */
export function dialledUrl({ url, door, nonce }: DialOptions): DialledUrl {
  const whole = `${url.replace(/(?<!\/)\/+$/, '')}/${door}`
  const isAddress = /^wss?:\/\/[^#]+$/.test(whole) && URL.canParse(whole)
  if (!isAddress) return { url: whole, requested: null }
  return { url: whole, requested: nonce === undefined ? whole : `${whole}?nonce=${nonce}` }
}

/** Returns the dial timeout in ms: `timeoutMs`, or twice that with TLS, which doubles the round trips of a dial. */
export const dialLimitMs = ({ url, timeoutMs }: DialOptions): number =>
  url.startsWith('wss:') ? 2 * timeoutMs : timeoutMs

export const INVALID_ADDRESS = 'not a valid address, write ws://host:port'
