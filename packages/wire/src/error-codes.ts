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
  /** No president was heard until the deadline. */
  NO_PRESIDENT: 'none',
  /** No majority of the roll answered until the deadline. */
  NO_MAJORITY: 'none',
  /** None of the addresses answered until the deadline. */
  UNREACHABLE: 'none',
  /** A president got the decree, and did not answer until the deadline. */
  OUTCOME_UNKNOWN: 'unknown',
  /**
   * The session ended, because 10,000 others were used since or their answers needed the room. A decree of it may
   * have passed.
   */
  SESSION_ENDED: 'unknown',
  /** More than 1,024 answers of the session, or 16 MiB of them, have not been acknowledged. */
  SESSION_FULL: 'none',
  /** A queue is full and nothing was written. Try again after a pause. */
  OVERLOADED: 'none',
  /** The ledger's disk is nearly full. Petitions are refused, inquiries are still answered. */
  DISK_FULL: 'none',
  /** The law refused the decree, which has a number and changed nothing; or the law threw an error at an inquiry. */
  REFUSED_BY_LAW: 'none',
  /**
   * A lease was lost or has ended, and with it its locks and keys. If that happened while work went on under a lock,
   * the outcome is `unknown`. The client library says this, never a priest.
   */
  LEASE_ENDED: 'none',
  /** Others held the lock for as long as the caller wanted to wait. The client library says this, never a priest. */
  LOCKED: 'none',
  /**
   * A key, value or body is over a limit of docs/reference/LIMITS.md, or the law's answer is. In the latter case the
   * outcome of a decree is `unknown`: it has passed.
   */
  TOO_LARGE: 'none',
  /** An invalid argument, another law than the key-value law, or a priest that god does not know. */
  BAD_REQUEST: 'none',
  /** A peer, citizen or folder belongs to another parliament. */
  WRONG_PARLIAMENT: 'none',
  /** The secret differs from the parliament's, or only one side has one. */
  WRONG_SECRET: 'none',
  /** The rights of the citizen's secret do not allow this. Released citizens do not know the code, and get others. */
  FORBIDDEN: 'none',
  /** No parliament has been founded here yet. */
  UNFOUNDED: 'none',
  /** This priest's law is behind what the citizen has already seen. */
  BEHIND: 'none',
  /**
   * The next page was asked for too late, or its priest is gone: the state that the first page showed is not kept any
   * more. Only citizens that ask for pages get it, since released ones do not know the code.
   */
  STATE_GONE: 'none',
  /** The call was aborted by its caller. */
  ABORTED: 'unknown',
  /** The citizen was closed. */
  CLOSED: 'unknown',
  /** A flag, setting, file or folder is wrong; nothing was started. */
  USAGE: 'none',
  /** The user's law gave different answers to the same decrees, so none of its answers is given any more. */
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

/** What tells apart the causes that one code covers. docs/reference/ERRORS.md explains each, and more may come. */
export type ErrorReason = (typeof ERROR_REASONS)[number]

/** What the calls of the library reject with. Its `message` is for people; `cause` is the last attempt's error. */
export class ParliamentError extends Error {
  override readonly name = 'ParliamentError'
  /** What went wrong. Codes are stable, and docs/reference/ERRORS.md says what to do about each. */
  readonly code: ErrorCode
  /** `none` if the call has changed nothing and never will; `unknown` if its decree may have passed, or may yet. */
  readonly outcome: Outcome
  /**
   * Tells apart what one code covers, such as a full store or a conflict. Many errors have none, and later releases may
   * add more. It is not enumerable, so errors compare and print as they do without it.
   */
  declare readonly reason?: ErrorReason

  /**
   * @param outcome the code's usual one, unless the caller knows more
   * @param options without a `reason`, an error that only rewords a cause of the same code has the reason of that
   */
  constructor(
    code: ErrorCode,
    message: string,
    outcome: Outcome = ERROR_CODES[code],
    options?: { cause?: unknown; reason?: ErrorReason | undefined },
  ) {
    super(message, options)
    this.code = code
    this.outcome = outcome
    const cause = options?.cause
    const value =
      options?.reason ?? (cause instanceof ParliamentError && cause.code === code ? cause.reason : undefined)
    if (value !== undefined) Object.defineProperty(this, 'reason', { value, writable: true, configurable: true })
  }
}

/** Why one side closed a connection: our own WebSocket close codes. docs/internals/PROTOCOL.md explains each. */
export const CLOSE = {
  /** The side that closes is leaving, or it reconnects because what its hello says has changed. */
  GOING: 4000,
  /** A frame could not be decoded, or has an unknown type. */
  BAD_FRAME: 4001,
  /** The two sides have no version in common. */
  VERSION: 4002,
  /** The other side belongs to another parliament or law, or has another name than the one expected at its address. */
  WRONG_PARLIAMENT: 4003,
  /** The handshake did not come in time. */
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
 * A text to be quoted in an error. Of an address, the user name, the password and the token of the chamber page that it
 * may hold are hidden, and so is PEM, which may be a key. Characters that cannot be seen, such as a line end, are
 * written as escapes.
 */
export const hideCredentials = (given: string): string => showInvisible(withoutCredentials(given))

/** Hides each URL of a parliament in a text, also one that is cut off before its `@`, or was taken for a path. */
export const withoutUrls = (text: string): string => text.replace(/paxon:[/\\]{1,2}\w[^\s"']*/gi, 'paxon://********')

/** @param isAddress otherwise it may be a key such as `users/ada@example.org`, and needs `//` or `NAME:` to be one */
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

/** Control, format and ignorable characters, halves of characters, and all white space but the space. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Cs}\p{DI}\p{Z}]/gu
const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** How much of a text an error shows. */
const SHOWN_CHARS_MAX = 60

/** The beginning of a text in quotation marks, such as the name of a lock in an error. */
export function quoted(text: string): string {
  // The sign that marks a password stands behind it, so all of the text is searched. Escapes cost more, and wait for
  // the cut, which leaves room for a character of two halves.
  const beginning = showInvisible(withoutCredentials(text, false).slice(0, SHOWN_CHARS_MAX + 1))
  return `"${beginning.slice(0, SHOWN_CHARS_MAX)}${text.length > SHOWN_CHARS_MAX ? '…' : ''}"`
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
