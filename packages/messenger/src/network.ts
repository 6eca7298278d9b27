import type { HttpService } from './http-service.ts'
import type { ListenTls } from './tls/option-types.ts'

/** One frame, in parts that need not be joined before it is sent. */
export type FrameParts = readonly Uint8Array[]

/** Why a connection ended. Codes are those of RFC 6455, and ours from 4000 to 4999 (docs/internals/PROTOCOL.md). */
export interface CloseReason {
  readonly code: number
  readonly reason: string
}

/**
 * A connection delivers frames in order and without loss until it closes. Its owner must set the handlers in the event
 * loop iteration in which it gets the connection. No handler is called synchronously from a method.
 */
export interface Connection {
  /** The address of the other side. At the dialling end it is a URL, with `wss:` only if TLS has verified the host. */
  readonly remote: string
  /**
   * The authentication nonce in the dialler's request, not validated. Null if there was none, and at the dialling end.
   */
  readonly nonce: string | null
  /**
   * The outgoing bytes buffered in this process. Bytes in the kernel do not count, and may still be lost: use `ping` to
   * confirm delivery.
   */
  readonly bufferedBytes: number
  /** The bytes received, including those of an incomplete frame. Undefined in browsers. */
  readonly receivedBytes?: number | undefined
  /**
   * Sends one frame. Its parts must not be changed afterwards. False means that too much is buffered: this frame will
   * be sent, but wait for `onDrain` before sending more. A closed connection ignores the call.
   */
  send(parts: FrameParts): boolean
  /**
   * Sends a ping, so that `onPong` is called once the other side has read everything sent before. A web page cannot
   * send pings: there this does nothing.
   */
  ping(): void
  /**
   * Closes the connection after what was sent before, and receives no more frames. If the other side does not answer
   * within CLOSE_TIMEOUT_MS, the connection is terminated. `onClose` of this side gets the reason given here. A
   * reason of more than 123 bytes is cut.
   * @throws RangeError for a code that may not be sent
   */
  close(code: number, reason: string): void
  /** Closes the connection immediately, without a close frame. */
  terminate(): void
  /**
   * Limits how many more bytes may arrive in total, roughly including frame headers. Exceeding the limit closes the
   * connection (1009) before the excess is buffered. Null removes this limit; `maxFrameBytes` still applies.
   */
  limitIncoming(bytes: number | null): void
  /** Receives each frame. It may be a view of a larger buffer, so copy bytes that are kept for long. */
  onFrame: (frame: Uint8Array) => void
  /** Called exactly once, however the connection ends. */
  onClose: (reason: CloseReason) => void
  onDrain: () => void
  onPong: () => void
  /**
   * Called whenever bytes are read, so that a long frame does not look like silence. Not called in browsers.
   * @param isMidFrame the bytes did not complete a frame
   */
  onBytes?: ((bytes: number, isMidFrame: boolean) => void) | undefined
}

/**
 * Why a dial failed. The kinds:
 *
 * - `refused`: nothing listens at the port.
 * - `unreachable`: no answer in time, or no such host.
 * - `rejected`: a server answered and refused.
 * - `full`: the endpoint is at its connection limit.
 * - `unproved`: the two sides do not share a secret.
 * - `tls`: a certificate was not accepted, or only one side speaks TLS.
 */
export interface DialFailure {
  readonly kind: 'refused' | 'unreachable' | 'rejected' | 'full' | 'unproved' | 'tls'
  readonly message: string
  /** For `rejected`: the HTTP status, if the server has sent one. */
  readonly status?: number
  /** For `tls`: the cause, if it is one that callers handle specially. */
  readonly tlsCause?: 'plain port' | 'unknown authority' | undefined
}

/** The endpoints (doors) of a listener, one per kind of connection. The name is the path of the URL. */
export type DoorName = 'peer' | 'citizen' | 'god'

export interface DialOptions {
  /** `ws://host:port`; the path for `door` is appended. */
  readonly url: string
  readonly door: DoorName
  readonly timeoutMs: number
  /** A larger incoming frame closes the connection (1009). */
  readonly maxFrameBytes: number
  /** The index of the DNS record to try first, modulo the host's number of records. Default 0. */
  readonly record?: number
  /** An alphanumeric authentication nonce to send in the request, see {@link Connection.nonce}. */
  readonly nonce?: string
  /** The PEM certificates of the authorities to trust for `wss://`, instead of Node's built-in ones. */
  readonly authorities?: readonly string[] | undefined
  /**
   * @internal Called at most once, before the dial ends, if the first frame can travel with the proof of the secret.
   * @returns that frame, which is then sent; null if it has more than `bytesMax` bytes
   */
  readonly earlyFrame?: (bytesMax: number) => FrameParts | null
}

/** A handle for a main secret (one with all rights). The object stays the same while the secret is accepted. */
export interface MainSecret {
  readonly isRevoked: boolean
}

/** Describes the secret with which a connection authenticated. */
export interface ProvedSecret {
  /** The account's version, if this is an account's secret; otherwise undefined. */
  readonly version: number | undefined
  /** Whether a newer secret has superseded this one. */
  readonly isOlder: boolean
  /**
   * Whether the secret derives from a main (all-rights) secret other than the one this process dials with. Several main
   * secrets are accepted during a rotation.
   */
  readonly isOfOtherMain: boolean
  /**
   * The main (all-rights) secret behind this one: the secret itself, or the one from which an account's secret derives.
   * Undefined for a secret from the rights file.
   */
  readonly main?: MainSecret | undefined
}

/** One endpoint of a listener: it receives all connections that dial its path, such as `/peer`. */
export interface Door {
  readonly maxFrameBytes: number
  /** With this many connections open, further ones are rejected in the handshake (HTTP 503). */
  readonly maxConnections: number
  /** Called once for each new connection, with its remote address. False rejects it with `TOO_MANY_NEW`. */
  admits?(address: string): boolean
  onConnection(connection: Connection, secret?: ProvedSecret): void
  /**
   * Receives connections whose secret has limited rights. `name` is the secret's account, or its entry in the rights
   * file. An endpoint without this method rejects such secrets.
   */
  onNamedConnection?(connection: Connection, name: string, secret?: ProvedSecret): void
  /**
   * Called before an unknown secret is rejected: it may belong to a new account that this priest has not learnt of yet.
   * The endpoint catches up and calls `done`, and the secret is then checked again.
   *
   * @param done receives whether all secrets that existed at the time of the call are known
   */
  catchUp?(done: (isCaughtUp: boolean) => void): void
  /** Called when a connection has closed and stops counting towards `maxConnections`, just before its `onClose`. */
  onEnded?(connection: Connection): void
}

export interface ListenOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  readonly doors: Partial<Record<DoorName, Door>>
  /**
   * The maximum number of sockets of all kinds. At the limit, a new socket displaces one that no endpoint has accepted
   * yet.
   */
  readonly socketsMax?: number
  /** Ignored by the in-memory network. */
  readonly tls?: ListenTls
  /** Answers GET requests such as `/live` and `/ready`. Null is answered with 404. */
  readonly onGet: (path: string) => HttpAnswer | null
  /** Answers GET requests asynchronously. Null falls through to `onGet`. Ignored by the in-memory network. */
  readonly onGetLater?: (path: string) => Promise<HttpAnswer> | null
  /** Answers POST requests of up to {@link POST_BYTES_MAX} bytes. Without it, only GET and HEAD are served. */
  readonly onPost?: (path: string, request: HttpPost) => Promise<HttpAnswer>
  /** Handles requests under its prefix, taking precedence over the handlers above. */
  readonly http?: HttpService | undefined
}

export interface HttpAnswer {
  readonly status: number
  readonly body: string
  /** Headers besides the usual ones. Without `content-type` the body is plain text. */
  readonly headers?: Readonly<Record<string, string>>
}

export interface HttpPost {
  /** The `Origin` header, which browsers send; null if there is none. */
  readonly origin: string | null
  readonly body: string
}

/** A POST request with a longer body is refused (413). */
export const POST_BYTES_MAX = 4_096

export interface Listener {
  readonly port: number
  /**
   * Accepts no more connections and closes the open ones (1001). Calls back when all have ended and the port is free.
   */
  close(done: () => void): void
}

/** Why listening failed. `code` is Node's error code. */
export interface ListenError extends Error {
  readonly code?: string
}

/** Makes connections: over WebSocket, in memory, or in a simulation. */
export interface Network {
  /**
   * Calls back exactly once, and never before `dial` has returned. The returned function cancels the dial; later
   * calls do nothing.
   */
  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void
  /** Calls back once: with the listener, or with an error that names the address (code `EADDRINUSE` and others). */
  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void
}

/** The close codes of RFC 6455 that networks use themselves. */
export const NETWORK_CLOSE = {
  GOING_AWAY: 1001,
  MALFORMED: 1002,
  NOT_BINARY: 1003,
  /** Never sent: the connection ended without a close frame. */
  BROKEN: 1006,
  TOO_LARGE: 1009,
} as const

/** How long a close frame may stay unanswered before the connection is terminated. */
export const CLOSE_TIMEOUT_MS = 1_000

/** The HTTP status line of an endpoint at its connection limit. Diallers tell the causes of a 503 apart by its text. */
export const FULL = '503 Service Unavailable: all places are taken'
/** The HTTP status line of an endpoint that limits the rate of new connections. */
export const TOO_MANY_NEW = '503 Service Unavailable: too many new connections a second'

/** The reason of a connection that ended without a close frame. */
export const BROKEN: CloseReason = { code: NETWORK_CLOSE.BROKEN, reason: '' }

/** A close frame holds 125 bytes, and two of them are the code. */
const REASON_BYTES_MAX = 123

/**
 * Returns a `CloseReason` that fits into a close frame, truncating `reason` at a character boundary.
 * @throws RangeError for a code that may not be sent
 */
export function closeReason(code: number, reason: string): CloseReason {
  if (!isSendable(code)) throw new RangeError(`close code ${code} may not be sent: use 1000 or 4000 to 4999`)
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX))
  return { code, reason: reason.slice(0, read) }
}

/** By section 7.4 of RFC 6455 the codes 1004 to 1006 and 1015 are never sent. */
function isSendable(code: number): boolean {
  if (!Number.isInteger(code)) return false
  return (code >= 1000 && code <= 1014 && !(code >= 1004 && code <= 1006)) || (code >= 3000 && code <= 4999)
}

/**
 * Whether `host` is a loopback address. The only name that counts is `localhost`, since others may resolve elsewhere.
 */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host)
