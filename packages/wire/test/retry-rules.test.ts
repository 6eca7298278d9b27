import {
  ERROR_CODES,
  type ErrorCode,
  endsCall,
  isOutage,
  mayHeal,
  ParliamentError,
  repeatsRelease,
} from '../src/index.ts'

const codesWith = (has: (error: ParliamentError) => boolean) =>
  (Object.keys(ERROR_CODES) as ErrorCode[]).filter((code) => has(new ParliamentError(code, ''))).sort()

test('a call that lasts ends only with what cannot heal', () => {
  const incurable = ['BAD_REQUEST', 'CLOSED', 'FORBIDDEN', 'LAW_NOT_DETERMINISTIC', 'REFUSED_BY_LAW', 'STATE_GONE']
  expect(codesWith((error) => !mayHeal(error, true))).toEqual([...incurable, 'TOO_LARGE', 'USAGE', 'WRONG_SECRET'])
  expect(codesWith((error) => mayHeal(error, true) !== mayHeal(error))).toEqual(['WRONG_PARLIAMENT'])
})

test('everybody goes on through an outage, and nobody with a wrong secret', () => {
  const goOn = (error: ParliamentError) => [!endsCall(error.code), repeatsRelease(error), mayHeal(error)]
  expect(codesWith(({ code }) => isOutage(code))).toHaveLength(7)
  expect(codesWith((error) => isOutage(error.code) && goOn(error).includes(false))).toEqual([])
  expect(goOn(new ParliamentError('WRONG_SECRET', ''))).toEqual([false, false, false])
})

test('a release is repeated after whatever may pass, such as a full disk', () => {
  const final = ['BAD_REQUEST', 'CLOSED', 'FORBIDDEN', 'LEASE_ENDED', 'LOCKED', 'REFUSED_BY_LAW', 'STATE_GONE']
  const more = ['TOO_LARGE', 'USAGE', 'WRONG_PARLIAMENT', 'WRONG_SECRET']
  expect(codesWith((error) => !repeatsRelease(error))).toEqual([...final, ...more])
})

test('an error keeps its reason when it is reworded, and compares and prints as without it', () => {
  const cause = new ParliamentError('REFUSED_BY_LAW', 'full', 'none', { reason: 'store-full' })
  const reworded = new ParliamentError('REFUSED_BY_LAW', 'in other words', 'none', { cause })
  expect([reworded.reason, mayHeal(reworded)]).toEqual(['store-full', true])
  expect('reason' in new ParliamentError('BAD_REQUEST', 'another error', 'none', { cause })).toBe(false)
  expect(JSON.stringify(cause)).toBe(JSON.stringify(new ParliamentError('REFUSED_BY_LAW', 'full')))
})
