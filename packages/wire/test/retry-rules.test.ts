import {
  ERROR_CODES,
  type ErrorCode,
  endsCall,
  isOutage,
  mayHeal,
  ParliamentError,
  repeatsRelease,
  troubleOf,
  withTrouble,
} from '../src/index.js'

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

test('an error keeps its trouble when it is reworded, and does not show it', () => {
  const cause = withTrouble('no room', new ParliamentError('REFUSED_BY_LAW', 'full'))
  expect(mayHeal(new ParliamentError('REFUSED_BY_LAW', 'in other words', 'none', { cause }))).toBe(true)
  expect(troubleOf(new ParliamentError('BAD_REQUEST', 'another error', 'none', { cause }))).toBe('BAD_REQUEST')
  expect({ ...cause }).toEqual({ ...new ParliamentError('REFUSED_BY_LAW', 'full') })
})
