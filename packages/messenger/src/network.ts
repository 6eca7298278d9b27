import type { HttpService } from './http-service.js'
import type { ListenTls } from './tls/option-types.js'

/** One frame, in parts that need not be joined before it is sent. */
export type FrameParts = readonly Uint8Array[]

/** Why a connection ended. Codes are those of RFC 6455, and ours from 4000 to 4999 (docs/internals/PROTOCOL.md). */
export interface CloseReason {
  readonly code: number
  readonly reason: string
}

/**
 * A connection delivers frames in order and without loss until it closes. Its owner has to set the handlers in the
 * same turn of the event loop in which it gets the connection. No handler is called while the owner is calling one of
 * the methods.
 */
export interface Connection {
  /** The address of the other side, for logs. */
  readonly remote: string
  /**
   * The nonce that the dialler named in its request, unchecked. Null where it named none, and for the dialler itself.
   */
  readonly nonce: string | null
  /**
   * How many bytes wait in this process. Those that the kernel has taken do not count, and may be lost: `ping` finds
   * out.
   */
  readonly bufferedBytes: number
  /** How many bytes have arrived, also of a frame that is not complete. A web page cannot tell. */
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
  /** Ends the connection at once, without a close frame. */
  terminate(): void
  /**
   * Limits how many bytes may still arrive, roughly including the framing of the network. One byte more ends the
   * connection (1009) before it is buffered. Null takes the limit away; that of a single frame remains.
   */
  limitIncoming(bytes: number | null): void
  /** The owner may keep the bytes, but they may be a view of a larger buffer: copy what is kept for long. */
  onFrame: (frame: Uint8Array) => void
  /** Called exactly once, however the connection ends. */
  onClose: (reason: CloseReason) => void
  onDrain: () => void
  onPong: () => void
  /**
   * Called whenever bytes have been read, so that a long frame does not look like silence. A web page cannot tell.
   * @param isMidFrame they have completed no frame
   */
  onBytes?: ((bytes: number, isMidFrame: boolean) => void) | undefined
}

/**
 * Why a connection could not be made. `refused`: the host answered that nothing listens at the port. `unreachable`:
 * there was no answer in time, or no such host. `rejected`: a server answered, and refused. `full`: it refused because
 * the door has as many connections as it may have. `unproved`: the two sides do not have the same secret.
 * `tls`: a certificate was not accepted, or only one side speaks TLS.
 */
export interface DialFailure {
  readonly kind: 'refused' | 'unreachable' | 'rejected' | 'full' | 'unproved' | 'tls'
  readonly message: string
  /** For `rejected`: the HTTP status, if the server has sent one. */
  readonly status?: number
  /** For `tls`: the causes that callers tell apart. */
  readonly tlsCause?: 'plain port' | 'unknown authority' | undefined
}

/** What a connection is for. Each kind has a door of its own, which is the path of the URL. */
export type DoorName = 'peer' | 'citizen' | 'god'

export interface DialOptions {
  /** `ws://host:port`; the path for the door is added. */
  readonly url: string
  readonly door: DoorName
  readonly timeoutMs: number
  /** A larger incoming frame closes the connection (1009). */
  readonly maxFrameBytes: number
  /** If the host's name has several records, the one to try first, counted round and round. Default 0. */
  readonly record?: number
  /** Letters and digits that the request names, see {@link Connection.nonce}. */
  readonly nonce?: string
  /** The certificates of the authorities to trust for `wss://`, as PEM, in place of those that Node knows. */
  readonly authorities?: readonly string[] | undefined
}

/** A main secret. It is the same object for as long as it is accepted. */
export interface MainSecret {
  readonly isRevoked: boolean
}

/** What a door knows of the secret that a connection has proved. */
export interface ProvedSecret {
  /** Of the account; undefined for any other secret. */
  readonly version: number | undefined
  /** Whether there is a newer secret now. */
  readonly isOlder: boolean
  /** Whether it is derived from a main secret that is only accepted now. */
  readonly isOfOtherMain: boolean
  /** The main secret that it is, or is derived from; undefined for an entry. */
  readonly main?: MainSecret | undefined
}

/** One endpoint of a listener: it receives all connections that dial its path, such as `/peer`. */
export interface Door {
  readonly maxFrameBytes: number
  /** With this many connections open, further ones are rejected in the handshake (HTTP 503). */
  readonly maxConnections: number
  /**
   * Asked once for each new connection, with the address it comes from. False rejects it in the handshake (HTTP 503).
   */
  admits?(address: string): boolean
  onConnection(connection: Connection, secret?: ProvedSecret): void
  /**
   * Gets the connections that have proved the secret of an entry of the rights or of an account. Such a secret does not
   * open a door that lacks this.
   */
  onNamedConnection?(connection: Connection, name: string, secret?: ProvedSecret): void
  /**
   * Asked before a proof is refused, since the secret may be that of a new account. The proof is then tried again.
   * @param done gets whether all secrets that existed at this call are known now
   */
  catchUp?(done: (isCaughtUp: boolean) => void): void
  /** A connection has ended and no longer counts. Its own `onClose` is called right after. */
  onEnded?(connection: Connection): void
}

export interface ListenOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  readonly doors: Partial<Record<DoorName, Door>>
  /** The most sockets of all kinds. Those that have not been let in at any door make room for new ones. */
  readonly socketsMax?: number
  /** Only a real network has TLS. */
  readonly tls?: ListenTls
  /** Answers GET requests such as `/live` and `/ready`. Null is answered with 404. */
  readonly onGet: (path: string) => HttpAnswer | null
  /** Asked before `onGet`, for answers that are not there at once. Only a real network serves them. */
  readonly onGetLater?: (path: string) => Promise<HttpAnswer> | null
  /** Answers POST requests with up to {@link POST_BYTES_MAX}. Without it, only GET and HEAD are served. */
  readonly onPost?: (path: string, request: HttpPost) => Promise<HttpAnswer>
  /** Gets its requests before all of these. */
  readonly http?: HttpService | undefined
}

export interface HttpAnswer {
  readonly status: number
  readonly body: string
  /** Headers besides the usual ones. Without `content-type` the body is plain text. */
  readonly headers?: Readonly<Record<string, string>>
}

export interface HttpPost {
  /** The web page that the request comes from, as browsers name it; null where no browser has sent it. */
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

/** Why listening failed. `code` is the one of Node's errors. */
export interface ListenError extends Error {
  readonly code?: string | undefined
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

/**
 * How a full door rejects a connection: as an HTTP status, so that a dialler can tell it from the 503 for too many new
 * connections a second.
 */
export const FULL = '503 Service Unavailable: all places are taken'

/** The reason of a connection that ended without a close frame. */
export const BROKEN: CloseReason = { code: NETWORK_CLOSE.BROKEN, reason: '' }

/** A close frame holds 125 bytes, and two of them are the code. */
const REASON_BYTES_MAX = 123

/**
 * A reason that fits into a close frame. One that is too long is cut between two characters.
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
 * Whether only this machine can reach what listens at a host. Every name but `localhost` may lead to another address.
 */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host)
