import type { DialOptions } from '../network.js'

/** Settings of Node's WebSocket network. docs/reference/LIMITS.md lists them too. */
export interface WebSocketSettings {
  /**
   * Origins (`https://host:port`) whose web pages may connect, at the citizens' door only. Browsers always name the
   * origin of the page and Node never does, so no page can pass for a priest. By default no origin is allowed, not
   * even that of this port: an attacker can make a name of its own resolve to this address, and then this port would
   * be the page's own origin.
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
   * With more bytes of unfinished frames of all citizens, those who began theirs first are disconnected. Default:
   * 256 MiB.
   */
  readonly arrivingBytesMax: number
}

export const DEFAULT_SETTINGS: WebSocketSettings = {
  allowOrigins: [],
  highWaterBytes: 1024 * 1024,
  requestTimeoutMs: 5_000,
  frameTimeoutMs: 60_000,
  arrivingBytesMax: 256 * 1024 * 1024,
}

export interface DialledUrl {
  /** With the path of the door, for logs and errors. */
  readonly url: string
  /** With the nonce, for the socket. Null where `url` is not a valid address. */
  readonly requested: string | null
}

/**
 * The URL that a dial requests. Addresses come from other programs, and a socket may only get what it can dial: it
 * throws for other texts, and ws would even connect to Unix sockets.
 */
export function dialledUrl({ url, door, nonce }: DialOptions): DialledUrl {
  const whole = `${url.replace(/(?<!\/)\/+$/, '')}/${door}`
  const isAddress = /^wss?:\/\/[^#]+$/.test(whole) && URL.canParse(whole)
  if (!isAddress) return { url: whole, requested: null }
  return { url: whole, requested: nonce === undefined ? whole : `${whole}?nonce=${nonce}` }
}

/**
 * How long a dial may take, ms: `timeoutMs`, or twice that with TLS, whose handshake has as many round trips again as
 * the others of a dial.
 */
export const dialLimitMs = ({ url, timeoutMs }: DialOptions): number =>
  url.startsWith('wss:') ? 2 * timeoutMs : timeoutMs

export const INVALID_ADDRESS = 'not a valid address, write ws://host:port'
