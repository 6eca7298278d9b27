/** The limits of the door. Each is in docs/reference/LIMITS.md or docs/internals/BOUNDS.md. */

const MIB = 1024 * 1024

export const HTTP_LIMITS = {
  /** Connections that have shown a token, or need none. The heap and the limit of open files may allow fewer. */
  connectionsMax: 8_192,
  /** The time for a body, from the end of its headers. */
  bodyMs: 10_000,
  /** The bodies of all requests that have no answer yet. Those of limited writes count apart, and may take as much. */
  bodiesBytesMax: 32 * MIB,
  /** Answers that all callers together have not read. */
  unreadBytesMax: 64 * MIB,
  /** The deadline of a request that names none, as in the library. */
  turnMs: 10_000,
  /** Readings of the history. Each keeps up to 2 MiB of changes for a slow reader. */
  historiesMax: 32,
  /** Readings of the past. Each keeps those of its keys that have changed since a snapshot. */
  pastsMax: 2,
  /** A stream ends when the priest has heard no president for so long. */
  outOfTouchMs: 2_000,
  /** How long a priest that leaves waits for open requests. */
  finishMs: 500,
}
export type HttpLimits = typeof HTTP_LIMITS

/**
 * The routes whose requests stay open for long. One is let in only while all of these together have less than its
 * share of the connections. So watches leave room for locks, and both for writes and renewals.
 */
export const LASTING_SHARES: Readonly<Record<string, number>> = { '/v1/watch': 3 / 4, '/v1/lock': 7 / 8 }
/** A further share of the connections is for the first few such requests of each program. */
export const LASTING_RESERVE = { share: 1 / 16, each: 8 }

/** A request is large if it lists keys, or if its body and the last answer on its connection have more bytes. */
export const LARGE_BYTES = 4 * 1024
/** With so many bytes of large requests of one program under way, its further ones wait. */
export const SHARE_BYTES = MIB
/** What is expected of a page of a list, until its program has got one. */
export const FIRST_PAGE_BYTES = MIB / 2
/** Both kinds of bodies together may take so many times `bodiesBytesMax`, since their values are on the heap too. */
export const ALL_BODIES = 3 / 2
/** A body of up to this size, such as that of a renewal, has room also beyond `bodiesBytesMax`. */
export const SHORT_BODY_BYTES = 1024
/** The part by which the limits on readings are higher for a program that has none under way. */
export const RESERVED_READINGS = 1 / 4

/** A body of JSON. The largest value fits also if all that is not ASCII is written as `\uXXXX`, as Python does. */
export const JSON_BYTES_MAX = 4 * MIB
/** A transaction is 3 deep. */
export const JSON_DEPTH_MAX = 8
/** A transaction has up to 128 steps with 4 fields each. A parsed value takes far more memory than its text. */
export const JSON_VALUES_MAX = 4_096

/**
 * The rest of a body that was refused is read and dropped, for this time and up to this size. Many clients read the
 * answer only when they have sent all, and would see a broken connection instead of the reason.
 */
export const LINGER_MS = 2_000
export const LINGER_BYTES_MAX = 16 * MIB
