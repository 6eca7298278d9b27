import type { ErrorCode, ErrorReason, ParliamentError } from './error-codes.js'

/**
 * Who tries again after an error.
 * - `call`: one request, until its deadline. `here` means that each priest would say the same, so it stays with its
 *   priest. `elsewhere` means that another priest may do better.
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

const RETRY_RULES: Readonly<Record<ErrorCode, Rule>> = {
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
  LEASE_ENDED: { call: 'ends', release: false, lasting: true },
  LOCKED: { call: 'ends', release: false, lasting: true },
  WRONG_PARLIAMENT: { call: 'ends', release: false, lasting: 'after a restore' },
  // The link has asked all priests before a call hears of a wrong secret.
  WRONG_SECRET: FINAL,
  FORBIDDEN: FINAL,
  REFUSED_BY_LAW: FINAL,
  TOO_LARGE: FINAL,
  BAD_REQUEST: FINAL,
  STATE_GONE: FINAL,
  USAGE: FINAL,
}

/** A function of the program may throw an error with a code of its own. */
const ruleOf = (code: ErrorCode): Rule => RETRY_RULES[code] ?? PASSING

/** These refusals of the law pass once others have made room, so a call that lasts waits for that. */
const NO_ROOM: readonly (ErrorReason | undefined)[] = ['store-full', 'prefix-full', 'lock-queue-full']

export const whereToRetry = (code: ErrorCode): Rule['call'] => ruleOf(code).call

/** Whether a call ends with this error. Any other is retried until the deadline. */
export const endsCall = (code: ErrorCode): boolean => whereToRetry(code) === 'ends'

export const repeatsRelease = (error: ParliamentError): boolean => ruleOf(error.code).release

/** Whether a call that lasts goes on. @param followsRestore the option of its citizen */
export function mayHeal(error: ParliamentError, followsRestore = false): boolean {
  if (error.code === 'REFUSED_BY_LAW' && NO_ROOM.includes(error.reason)) return true
  const { lasting } = ruleOf(error.code)
  return lasting === 'after a restore' ? followsRestore : lasting
}

export const isOutage = (code: ErrorCode): boolean => ruleOf(code).isOutage === true
