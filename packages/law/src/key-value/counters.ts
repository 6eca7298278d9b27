import type { Reason } from '../operations/fields.ts'
import type { CounterCondition } from '../operations/transactions.ts'

/**
 * Matches integers only as JavaScript prints them. A string such as `007` may not be meant as a number, so it is not
 * incremented.
 */
const WHOLE_NUMBER = /^(?:0|-?[1-9]\d{0,15})$/

/** Returns a counter's number, or null if the value is not a counter. A missing key counts as 0. */
function countIn(value: string | undefined): number | null {
  const count = value === undefined ? 0 : WHOLE_NUMBER.test(value) ? Number(value) : null
  return Number.isSafeInteger(count) ? count : null
}

const notACounter = (key: string, so: string): Reason =>
  `the value of the key ${JSON.stringify(key)} is no whole number up to 2^53 - 1, so ${so}`

/** Returns whether the key's value is within the condition's bounds, or the reason for a refusal. */
export function isWithinBounds({ key, below, above }: CounterCondition, value: string | undefined): boolean | Reason {
  const count = countIn(value)
  if (count === null) return notACounter(key, 'a condition cannot compare it')
  return (below === undefined || count < below) && (above === undefined || count > above)
}

/** Returns the key's value plus `by`, or the reason for a refusal. */
export function incremented(key: string, value: string | undefined, by: number): number | Reason {
  const before = countIn(value)
  if (before === null) return notACounter(key, '"increment" cannot add to it')
  const sum = before + by
  return Number.isSafeInteger(sum)
    ? sum
    : `"by" would take the key ${JSON.stringify(key)} from ${before} beyond 2^53 - 1`
}
