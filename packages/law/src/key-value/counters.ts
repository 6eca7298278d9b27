import type { Reason } from '../operations/fields.js'

/** As JavaScript writes whole numbers. Any other text may mean something else to whoever wrote it. */
const WHOLE_NUMBER = /^(?:0|-?[1-9]\d{0,15})$/

/** What an increment makes of the value of a key, or why it cannot. A key that does not exist counts as 0. */
export function incremented(key: string, value: string | undefined, by: number): number | Reason {
  const before = value === undefined ? 0 : WHOLE_NUMBER.test(value) ? Number(value) : Number.NaN
  if (!Number.isSafeInteger(before))
    return `the value of the key ${JSON.stringify(key)} is no whole number up to 2^53 - 1, so "increment" cannot add to it`
  const sum = before + by
  return Number.isSafeInteger(sum)
    ? sum
    : `"by" would take the key ${JSON.stringify(key)} from ${before} beyond 2^53 - 1`
}
