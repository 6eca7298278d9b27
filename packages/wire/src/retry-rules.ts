import type { ErrorCode, ErrorReason, ParliamentError } from './error-codes.ts'

/**
 * Which kinds of operation retry after an error code:
 *
 * - `call`: a single request, until its deadline. `here` retries at the same priest, since all would answer alike.
 *   `elsewhere` tries another priest. `ends` does not retry.
 * - `release`: releasing a lock or lease, or recording the work of `runOnce`. These have no deadline.
 * - `lasting`: long-running operations: `lead`, `register`, `consume` and its batch commit, and commands that run until
 *   stopped.
 *
 * `isOutage` marks the codes which mean that the parliament did not answer, rather than refused.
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

const RETRY_RULES: Readonly<Record<ErrorCode, Rule>> = {
  NO_PRESIDENT: OUTAGE,
  NO_MAJORITY: OUTAGE,
  UNREACHABLE: OUTAGE,
  OUTCOME_UNKNOWN: OUTAGE,
  UNFOUNDED: OUTAGE,
  BEHIND: OUTAGE,
  OVERLOADED: { call: 'here', release: true, lasting: true, isOutage: true },
  SESSION_FULL: { call: 'here', release: true, lasting: true },
  // These errors are local to one priest, which has stopped or aborted the request.
  LEDGER_FAILED: PASSING,
  INVARIANT_BROKEN: PASSING,
  ABORTED: PASSING,
  CLOSED: { call: 'elsewhere', release: false, lasting: false },
  LAW_NOT_DETERMINISTIC: { call: 'elsewhere', release: true, lasting: false },
  // The same request would fail again, but a new one may pass.
  SESSION_ENDED: { call: 'ends', release: true, lasting: true },
  DISK_FULL: { call: 'ends', release: true, lasting: true },
  LEASE_ENDED: { call: 'ends', release: false, lasting: true },
  LOCKED: { call: 'ends', release: false, lasting: true },
  WRONG_PARLIAMENT: { call: 'ends', release: false, lasting: 'after a restore' },
  // The client has already tried all priests before a call fails with a wrong secret.
  WRONG_SECRET: FINAL,
  FORBIDDEN: FINAL,
  REFUSED_BY_LAW: FINAL,
  TOO_LARGE: FINAL,
  BAD_REQUEST: FINAL,
  STATE_GONE: FINAL,
  USAGE: FINAL,
}

/** Treats an unknown code as transient, since a user's callback may throw an error with its own code. */
const ruleOf = (code: ErrorCode): Rule => RETRY_RULES[code] ?? PASSING

/** These refusals clear once others free up space, so long-running operations keep retrying. */
const NO_ROOM: readonly (ErrorReason | undefined)[] = ['store-full', 'prefix-full', 'lock-queue-full']

export const whereToRetry = (code: ErrorCode): Rule['call'] => ruleOf(code).call

/** Whether this error is final for a call. Any other is retried until the deadline. */
export const endsCall = (code: ErrorCode): boolean => whereToRetry(code) === 'ends'

export const repeatsRelease = (error: ParliamentError): boolean => ruleOf(error.code).release

/**
 * Whether a long-running operation retries after `error`.
 *
 * @param followsRestore whether the citizen accepts a parliament restored from a backup
 */
export function mayHeal(error: ParliamentError, followsRestore = false): boolean {
  if (error.code === 'REFUSED_BY_LAW' && NO_ROOM.includes(error.reason)) return true
  const { lasting } = ruleOf(error.code)
  return lasting === 'after a restore' ? followsRestore : lasting
}

export const isOutage = (code: ErrorCode): boolean => ruleOf(code).isOutage === true
