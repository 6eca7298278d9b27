import { cutText } from '@paxon/law'

/**
 * What a failed request may have done: `none`, certainly nothing; `unknown`, its decree may have passed or may still
 * pass.
 */
export type Outcome = 'none' | 'unknown'

/**
 * The codes of errors, each with its usual outcome. Codes are stable, messages are for people. docs/reference/ERRORS.md
 * explains each.
 */
export const ERROR_CODES = {
  /** No president was reachable before the deadline. */
  NO_PRESIDENT: 'none',
  /** No majority of the roll answered before the deadline. */
  NO_MAJORITY: 'none',
  /** None of the addresses answered before the deadline. */
  UNREACHABLE: 'none',
  /** A president received the write, but did not answer before the deadline. */
  OUTCOME_UNKNOWN: 'unknown',
  /**
   * The client's session, which deduplicates retried writes, was evicted: 10,000 others were used since, or their
   * stored answers needed the memory. The write may have passed.
   */
  SESSION_ENDED: 'unknown',
  /** More than 1,024 answers of the session, or 16 MiB of them, have not been acknowledged. */
  SESSION_FULL: 'none',
  /** A queue is full and nothing was written. Try again after a pause. */
  OVERLOADED: 'none',
  /** The ledger's disk is nearly full. Writes are refused, but reads are still answered. */
  DISK_FULL: 'none',
  /**
   * The law refused the write, whose decree has a number but changed nothing; or the law threw an error during a read.
   */
  REFUSED_BY_LAW: 'none',
  /**
   * A lease was lost or has ended, along with its locks and keys. If work was running under a lock at the time, the
   * outcome is `unknown`. Raised by the client library, never by a priest.
   */
  LEASE_ENDED: 'none',
  /** Others held the lock for the caller's whole wait. Raised by the client library, never by a priest. */
  LOCKED: 'none',
  /**
   * A key, value, body or the law's answer exceeds a limit in docs/reference/LIMITS.md. If a write's answer does, its
   * decree has passed, and the outcome is `unknown`.
   */
  TOO_LARGE: 'none',
  /** An invalid argument, a law other than the key-value law, or a priest that god (the supervisor) does not know. */
  BAD_REQUEST: 'none',
  /** A peer, citizen or folder belongs to another parliament. */
  WRONG_PARLIAMENT: 'none',
  /** The secret differs from the parliament's, or only one side has one. */
  WRONG_SECRET: 'none',
  /** The citizen's secret lacks the right for this call. */
  FORBIDDEN: 'none',
  /** No parliament has been founded here yet. */
  UNFOUNDED: 'none',
  /** This priest's law is behind what the citizen has already seen. */
  BEHIND: 'none',
  /** A paged read cannot continue: the next page was requested too late, or the priest that kept its state is gone. */
  STATE_GONE: 'none',
  /** The call was aborted by its caller. */
  ABORTED: 'unknown',
  /** The citizen was closed. */
  CLOSED: 'unknown',
  /** A flag, setting, file or folder is wrong; nothing was started. */
  USAGE: 'none',
  /** A user-defined law gave different answers to the same decrees, so all its answers are withheld. */
  LAW_NOT_DETERMINISTIC: 'unknown',
  /** The ledger could not be read, written or synced. */
  LEDGER_FAILED: 'unknown',
  /** An invariant does not hold: this is a bug. */
  INVARIANT_BROKEN: 'unknown',
} as const satisfies Record<string, Outcome>

export type ErrorCode = keyof typeof ERROR_CODES

export const ERROR_REASONS = [
  'store-full',
  'prefix-full',
  'state-full',
  'lock-queue-full',
  'not-a-counter',
  'account-limit',
  'conflict',
  'late-function',
  'late-use',
  'function-threw',
  'too-many-steps',
  'secret-unknown',
] as const

/** Distinguishes the causes that share an error code. docs/reference/ERRORS.md explains each; more may be added. */
export type ErrorReason = (typeof ERROR_REASONS)[number]

/** The error with which the library's calls reject. `message` is for people; `cause` is the last attempt's error. */
export class ParliamentError extends Error {
  override readonly name = 'ParliamentError'
  /** What went wrong. Codes are stable, and docs/reference/ERRORS.md says what to do about each. */
  readonly code: ErrorCode
  /** `none` if the call has changed nothing and never will; `unknown` if its decree may have passed, or may yet. */
  readonly outcome: Outcome
  /**
   * The specific cause within `code`, such as a full store or a conflict. Many errors have none, and later releases may
   * add more. It is not enumerable, so it does not affect how errors compare or print.
   */
  declare readonly reason?: ErrorReason
  /**
   * With the reason `account-limit`: for how many ms the limit was used up when it last refused a write. It is not
   * enumerable.
   */
  declare readonly retryAfterMs?: number

  /**
   * @param outcome defaults to the usual outcome of `code`
   * @param options without a `reason` or `retryAfterMs`, the error inherits that of a `cause` with the same code
   */
  constructor(
    code: ErrorCode,
    message: string,
    outcome: Outcome = ERROR_CODES[code],
    options?: { cause?: unknown; reason?: ErrorReason | undefined; retryAfterMs?: number | undefined },
  ) {
    super(message, options)
    this.code = code
    this.outcome = outcome
    const cause = options?.cause instanceof ParliamentError && options.cause.code === code ? options.cause : undefined
    for (const fact of ['reason', 'retryAfterMs'] as const) {
      const value = options?.[fact] ?? cause?.[fact]
      if (value !== undefined) Object.defineProperty(this, fact, { value, writable: true, configurable: true })
    }
  }
}

/** Why one side closed a connection: our own WebSocket close codes. docs/internals/PROTOCOL.md explains each. */
export const CLOSE = {
  /** The closing side is shutting down, or reconnecting because its handshake data has changed. */
  GOING: 4000,
  /** A frame could not be decoded, or has an unknown type. */
  BAD_FRAME: 4001,
  /** The two sides have no version in common. */
  VERSION: 4002,
  /** The other side belongs to another parliament or law, or is not the priest expected at that address. */
  WRONG_PARLIAMENT: 4003,
  /** The handshake timed out. */
  LATE: 4004,
  /** A queue for this connection is full, or there are too many connections. */
  OVERLOADED: 4005,
  /** This priest is absent. */
  ABSENT: 4006,
  /** A newer connection of the same peer replaced this one. */
  REPLACED: 4007,
  /** The secrets differ, or only one side has a secret. */
  UNPROVED: 4008,
} as const

/**
 * Makes a string safe to quote in an error. Masks an address's user name, password and console token, and any PEM,
 * which may be a key. Escapes invisible characters such as newlines.
 */
export const hideCredentials = (given: string): string => showInvisible(withoutCredentials(given))

/** Masks each `paxon://` URL in a string, even one that is cut off before its `@` or was normalized as a file path. */
export const withoutUrls = (text: string): string => text.replace(/paxon:[/\\]{1,2}\w[^\s"']*/gi, 'paxon://********')

/**
 * Masks the credentials in `text`.
 *
 * @param isAddress false if `text` may be a key like `users/ada@example.org`. An `@` then counts as ending credentials
 * only after `//` or `NAME:`.
 */
function withoutCredentials(text: string, isAddress = true): string {
  const given = withoutUrls(text)
  const sign = given.lastIndexOf('@')
  const at = isAddress || /^[^/:]*:|\/\//.test(given.slice(0, Math.max(0, sign))) ? sign : -1
  const slashes = given.indexOf('//')
  const scheme = slashes >= 0 && slashes < at ? given.slice(0, slashes + 2) : ''
  const withoutUser = at < 0 ? given : `${scheme}********${given.slice(at)}`
  return withoutUser.replace(/([#?&]token=|-----BEGIN ).*/s, '$1********')
}

/** @example showInvisible('ws://alpha:4701\r') // → 'ws://alpha:4701\\r' */
export const showInvisible = (text: string): string =>
  text.replace(INVISIBLE, (char) => ESCAPES[char] ?? `\\u{${char.codePointAt(0)?.toString(16)}}`)

/** Control, format and ignorable characters, lone surrogates, and all white space except the space. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Cs}\p{DI}\p{Z}]/gu
const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** How many characters of a string an error message shows. */
const SHOWN_CHARS_MAX = 60

/** Quotes the start of a string for an error message, with credentials masked. */
export function quoted(text: string): string {
  // Mask before truncating, which could cut off the `@` by which a password is recognized. Escape after truncating,
  // which is cheaper. The `+ 1` avoids escaping half of a surrogate pair.
  const beginning = showInvisible(withoutCredentials(text, false).slice(0, SHOWN_CHARS_MAX + 1))
  return `"${cutText(beginning, SHOWN_CHARS_MAX)}${text.length > SHOWN_CHARS_MAX ? '…' : ''}"`
}

/** Names a value of an unexpected type in an error: `the text "5000"`, `null`, `a function`. */
export function nameValue(given: unknown): string {
  if (typeof given === 'string') return `the text ${quoted(given)}`
  if (Array.isArray(given)) return 'a list'
  if (typeof given === 'function') return 'a function'
  if (isThenable(given)) return 'a promise (an await may be missing)'
  return typeof given === 'object' && given !== null ? 'an object' : String(given)
}

export const isThenable = <T>(given: T | PromiseLike<T>): given is PromiseLike<T> =>
  typeof given === 'object' && given !== null && 'then' in given && typeof given.then === 'function'

/** The message of whatever was thrown. It avoids `instanceof Error`, which is false for errors of another realm. */
export const messageOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'message' in error ? String(error.message) : String(error)
