import { ERROR_CODES, type ErrorCode, ParliamentError } from '@paxon/wire'
import { statusOf } from '../src/error-statuses.ts'

test.each(Object.keys(ERROR_CODES) as ErrorCode[])('%s is 504 if and only if its outcome is unknown', (code) => {
  expect(statusOf(new ParliamentError(code, '', 'unknown'))).toBe(504)
  expect(statusOf(new ParliamentError(code, '', 'none'))).toBeLessThan(504)
})
