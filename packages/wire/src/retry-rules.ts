import type { ErrorCode, ParliamentError } from './error-codes.js'

/** What the library knows of an error beyond its public code. */
export type Trouble =
  /** `REFUSED_BY_LAW`: the store, a prefix or the queue of a lock is full. */
  | 'no room'
  /** `BAD_REQUEST`: a function of the program has not returned in its time. */
  | 'late'
  /** `BAD_REQUEST`: a transaction has too many reads and writes. */
  | 'too many steps'
  /** `OVERLOADED`: somebody else has changed what a transaction has read. */
  | 'conflict'

/**
 * Who tries again after an error.
 * - `call`: one request, until its deadline. `here` means that each priest would say the same.
 * - `release`: what gives back a lock or a lease, or notes the work of `runOnce`. It has no deadline.
 * - `lasting`: `lead`, `register`, `consume` and the commit of its batch, and commands that run until they are stopped.
 * - `isOutage`: the parliament has given no answer, which a command may tell apart from a refusal.
 */
interface Rule {
  readonly call: 'ends' | 'here' | 'elsewhere'
  readonly release: boolean
  readonly lasting: boolean | 'after a restore'
  readonly isOutage?: true
}

const OUTAGE: Rule = { call: 'elsewhere', release: true, lasting: true, isOutage: true }
const PASSING: Rule = { call: 'elsewhere', release: true, lasting: true }
const FINAL: Rule = { call: 'ends', release: false, lasting: false }

const RETRY_RULES: Readonly<Record<ErrorCode | Trouble, Rule>> = {
  NO_PRESIDENT: OUTAGE,
  NO_MAJORITY: OUTAGE,
  UNREACHABLE: OUTAGE,
  OUTCOME_UNKNOWN: OUTAGE,
  UNFOUNDED: OUTAGE,
  BEHIND: OUTAGE,
  OVERLOADED: { call: 'here', release: true, lasting: true, isOutage: true },
  SESSION_FULL: { call: 'here', release: true, lasting: true },
  // One priest has stopped, or has ended the request.
  LEDGER_FAILED: PASSING,
  INVARIANT_BROKEN: PASSING,
  ABORTED: PASSING,
  CLOSED: { call: 'elsewhere', release: false, lasting: false },
  LAW_NOT_DETERMINISTIC: { call: 'elsewhere', release: true, lasting: false },
  // The same request would fail again, but a new one may pass.
  SESSION_ENDED: { call: 'ends', release: true, lasting: true },
  DISK_FULL: { call: 'ends', release: true, lasting: true },
  'no room': { call: 'ends', release: false, lasting: true },
  LEASE_ENDED: { call: 'ends', release: false, lasting: true },
  conflict: { call: 'ends', release: false, lasting: true },
  LOCKED: { call: 'ends', release: false, lasting: true },
  WRONG_PARLIAMENT: { call: 'ends', release: false, lasting: 'after a restore' },
  // The link has asked all priests before a call hears of a wrong secret.
  WRONG_SECRET: FINAL,
  FORBIDDEN: FINAL,
  REFUSED_BY_LAW: FINAL,
  TOO_LARGE: FINAL,
  BAD_REQUEST: FINAL,
  late: FINAL,
  'too many steps': FINAL,
  STATE_GONE: FINAL,
  USAGE: FINAL,
}

/** A function of the program may throw an error with a code of its own. */
const ruleOf = (row: ErrorCode | Trouble): Rule => RETRY_RULES[row] ?? PASSING

/** Not a field of the error, since programs compare and print those. */
const troubles = new WeakMap<ParliamentError, Trouble>()

export function withTrouble(trouble: Trouble, error: ParliamentError): ParliamentError {
  troubles.set(error, trouble)
  return error
}

/** The row of an error. One that only rewords its cause has the row of that. */
export function troubleOf(error: ParliamentError): ErrorCode | Trouble {
  const cause = error.cause as ParliamentError | undefined
  return troubles.get(error) ?? (cause && cause.code === error.code ? troubleOf(cause) : error.code)
}

export const whereToRetry = (code: ErrorCode): Rule['call'] => ruleOf(code).call

/** Whether a call ends with this error. Any other is retried until the deadline. */
export const endsCall = (code: ErrorCode): boolean => whereToRetry(code) === 'ends'

export const repeatsRelease = (error: ParliamentError): boolean => ruleOf(troubleOf(error)).release

/** Whether a call that lasts goes on. @param followsRestore the option of its citizen */
export function mayHeal(error: ParliamentError, followsRestore = false): boolean {
  const { lasting } = ruleOf(troubleOf(error))
  return lasting === 'after a restore' ? followsRestore : lasting
}

export const isOutage = (code: ErrorCode): boolean => ruleOf(code).isOutage === true
