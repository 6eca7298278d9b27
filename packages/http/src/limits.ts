/** The limits of the HTTP API. docs/reference/LIMITS.md lists those that users meet. */

const MIB = 1024 * 1024

export const HTTP_LIMITS = {
  /** Connections that have shown a token, or need none. Heap size and the open file limit may lower this. */
  connectionsMax: 8_192,
  /** The time allowed for receiving a body, from the end of the headers. */
  bodyMs: 10_000,
  /** Total body size of unanswered requests. Rate-limited writes have a separate budget of the same size. */
  bodiesBytesMax: 32 * MIB,
  /** Total response bytes that callers have not read yet. */
  unreadBytesMax: 64 * MIB,
  /** The size of a list of locks for a caller with HTTP/1.0, which is held until it is whole. It counts as unread. */
  wholeListBytesMax: 16 * MIB,
  /** The default request deadline, as in the client library. */
  queueMs: 10_000,
  /** Concurrent `/v1/history` requests. Each buffers up to 2 MiB of changes for a slow reader. */
  historiesMax: 32,
  /** Concurrent `/v1/past` requests. Each buffers its keys that have changed since a snapshot. */
  pastsMax: 2,
  /** Watches end when the priest has not heard from a president for this long. */
  outOfTouchMs: 2_000,
  /** How long a priest that is shutting down waits for open requests. */
  finishMs: 500,
}
export type HttpLimits = typeof HTTP_LIMITS

/**
 * Limits for long-lived requests, as fractions of all connections. A watch is admitted only while long-lived requests
 * use less than 3/4, a lock request less than 7/8. So watches leave room for locks, and both leave room for writes and
 * lease renewals.
 */
export const LASTING_SHARES: Readonly<Record<string, number>> = { '/v1/watch': 3 / 4, '/v1/lock': 7 / 8 }
/** An extra fraction of the connections, reserved for each client program's first few long-lived requests. */
export const LASTING_RESERVE = { share: 1 / 16, each: 8 }

/** A request is large if it lists keys, or if its body plus the connection's last response exceed this size. */
export const LARGE_BYTES = 4 * 1024
/** Once a client program has this many bytes of large requests in flight, its further ones wait. */
export const SHARE_BYTES = MIB
/** The assumed cost of a list page, until the client program has received one. */
export const FIRST_PAGE_BYTES = MIB / 2
/**
 * Rate-limited writes have their own budget of `bodiesBytesMax`. But all bodies together may use only this multiple of
 * it, since their parsed values take heap too.
 */
export const ALL_BODIES = 3 / 2
/** Bodies up to this size, such as lease renewals, are accepted even beyond `bodiesBytesMax`. */
export const SHORT_BODY_BYTES = 1024
/** `historiesMax` and `pastsMax` are higher by this fraction for a client program with no such request in flight. */
export const RESERVED_READINGS = 1 / 4

/** The limit for a JSON body. The largest value fits even with all non-ASCII escaped as `\uXXXX`, as Python does. */
export const JSON_BYTES_MAX = 4 * MIB
/** A transaction nests 3 levels deep. */
export const JSON_DEPTH_MAX = 8
/** A transaction has up to 2,048 steps with 5 fields each. A parsed value takes far more memory than its text. */
export const JSON_VALUES_MAX = 16_384

/**
 * The rest of a rejected body is read and discarded, up to this time and size. Many clients read the response only
 * after sending everything, and would otherwise see a broken connection instead of the error.
 */
export const LINGER_MS = 2_000
export const LINGER_BYTES_MAX = 16 * MIB

/** The longest `Idempotency-Key`. */
export const IDEMPOTENCY_KEY_CHARS_MAX = 255
