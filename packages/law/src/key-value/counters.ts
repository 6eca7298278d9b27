import type { Reason } from '../operations/fields.js'

/**
 * Matches integers only as JavaScript prints them. A string such as `007` may not be meant as a number, so it is not
 * incremented.
 */
const WHOLE_NUMBER = /^(?:0|-?[1-9]\d{0,15})$/

/** Returns the key's value plus `by`, or the reason for a refusal. A missing key counts as 0. */
export function incremented(key: string, value: string | undefined, by: number): number | Reason {
  const before = value === undefined ? 0 : WHOLE_NUMBER.test(value) ? Number(value) : Number.NaN
  if (!Number.isSafeInteger(before))
    return `the value of the key ${JSON.stringify(key)} is no whole number up to 2^53 - 1, so "increment" cannot add to it`
  const sum = before + by
  return Number.isSafeInteger(sum)
    ? sum
    : `"by" would take the key ${JSON.stringify(key)} from ${before} beyond 2^53 - 1`
}
