import { type ErrorCode, type Outcome, ParliamentError } from '@paxon/wire'

/** The statuses of errors, with what each means. */
export const ERROR_STATUSES = {
  400: 'An argument or the body is wrong.',
  401: 'The token is missing, or is not accepted.',
  403: 'The token has no right to do this, or the origin or the host is not allowed.',
  404: 'There is no such route.',
  405: 'The route has another method.',
  406: 'The value has no form in UTF-8, so only the routes with JSON can return it.',
  408: 'The body did not arrive in time.',
  409: 'Others have held the lock for waitMs.',
  410: 'The lease has ended, or the state of a list or the result of a repeated request is not kept.',
  412: 'If-Match or If-None-Match does not hold, and nothing has changed.',
  413: 'The body, a key or a value is too large, or a list of locks for HTTP/1.0.',
  415: 'The body is compressed.',
  422: 'The law has refused it, or its Idempotency-Key belongs to another request. Nothing has changed.',
  500: 'The priest has failed, which is a bug. The outcome is unknown.',
  503: 'It could not be done now, and nothing has changed. It may be sent again.',
  504: 'The outcome is unknown: the write may have happened, or may still happen.',
} as const
export type ErrorStatus = keyof typeof ERROR_STATUSES

/** HTTP statuses for the errors that a retry would not fix. */
const STATUS_OF_CODE: Partial<Record<ErrorCode, ErrorStatus>> = {
  BAD_REQUEST: 400,
  WRONG_SECRET: 401,
  FORBIDDEN: 403,
  LOCKED: 409,
  LEASE_ENDED: 410,
  STATE_GONE: 410,
  TOO_LARGE: 413,
  REFUSED_BY_LAW: 422,
}

/** An error with an explicit HTTP status. */
export class HttpError extends ParliamentError {
  readonly status: ErrorStatus
  /** Alternating header names and values. */
  readonly headers: readonly string[]

  constructor(
    status: ErrorStatus,
    code: ErrorCode,
    message: string,
    headers: readonly string[] = [],
    outcome?: Outcome,
  ) {
    super(code, message, outcome)
    this.status = status
    this.headers = headers
  }
}

/** The code of {@link KeyReused} in a response. The library has no such code, since its calls need no keys. */
export const KEY_REUSED = 'IDEMPOTENCY_KEY_REUSED'

/** The request's `Idempotency-Key` belongs to another request. */
export class KeyReused extends HttpError {
  constructor() {
    super(422, 'BAD_REQUEST', 'The Idempotency-Key was used for another request: give each request a key of its own.')
  }
}

/** The HTTP endpoint itself is at capacity. The priest counts this among its overload rejections. */
export class DoorFull extends ParliamentError {
  constructor(message: string, retryAfterMs?: number) {
    super('OVERLOADED', message, 'none', { retryAfterMs })
  }
}

/** The caller has no room for another record. Its `reason` is no `ErrorReason`, since the library never meets it. */
export class RecordsFull extends DoorFull {
  static readonly REASON = 'records-full'

  constructor(retryAfterMs = 0) {
    super(
      'There is no room for the record of another Idempotency-Key: try again when older ones have expired.',
      retryAfterMs,
    )
  }
}

/**
 * Returns an error's response headers, as alternating names and values.
 * @param aheadMs how long the account's queued writes will take at its rate limit
 */
export function headersOf(error: ParliamentError, aheadMs: () => number): readonly string[] {
  if (error instanceof HttpError) return error.headers
  const isLimited = error.reason === 'account-limit' && statusOf(error) === 503
  if (!isLimited && !(error instanceof RecordsFull)) return []
  const ms = Math.max(error.retryAfterMs ?? 0, isLimited ? aheadMs() : 0)
  return ['retry-after', String(Math.max(1, Math.ceil(ms / 1_000)))]
}

/**
 * Returns an error's HTTP status. An unknown outcome is 504 whatever the code, because proxies and clients retry a 503
 * without reading its body.
 */
export function statusOf(error: ParliamentError): ErrorStatus {
  if (error instanceof HttpError) return error.status
  return error.outcome === 'unknown' ? 504 : (STATUS_OF_CODE[error.code] ?? 503)
}

/** Formats an error as the CLI does with `--json`. */
export function errorJson(error: ParliamentError) {
  const { code, message, outcome } = error
  const reason = error instanceof RecordsFull ? RecordsFull.REASON : error.reason
  return {
    error: { code: error instanceof KeyReused ? KEY_REUSED : code, message, outcome, ...(reason && { reason }) },
  }
}
