import { KeyValueLaw, LATEST_LEVEL, leaseBody, lockBody, putBody } from '@paxon/law'
import { CHAIN, FENCED, LOCK, SwitchChecker, valueFrom, type Which } from '../src/checkers/switches.ts'
import { Verdict } from '../src/outcome.ts'

function parliaments() {
  const verdict = new Verdict(() => {})
  const checker = new SwitchChecker(verdict)
  const parliament = (which: Which) => {
    const law = new KeyValueLaw()
    law.founded(LATEST_LEVEL)
    checker.observe(law, which)
    let number = 0
    const apply = (body: Uint8Array) => {
      law.apply(body, ++number)
      return number
    }
    return {
      put: (key: string, value: string) => apply(putBody(key, value)),
      /** @returns the fencing token */
      lock: (value: string) =>
        apply(lockBody(LOCK, { lease: apply(leaseBody(5_000)), permits: 1, value, wait: false })),
    }
  }
  return { verdict, checker, former: parliament('former'), next: parliament('new') }
}

test('a write must replace the value that it has read', () => {
  const { verdict, former, next } = parliaments()
  const first = valueFrom('a', null)
  former.put(CHAIN, first)
  former.put(CHAIN, valueFrom('b', first))
  expect(verdict.why).toBeNull()
  next.put(CHAIN, valueFrom('c', first))
  expect(verdict.why).toMatch(/new parliament has written c a .* had the value null/)
})

test('a write must not pass in both parliaments', () => {
  const { verdict, former, next } = parliaments()
  for (const { put } of [former, next]) put(CHAIN, valueFrom('a', null))
  expect(verdict.why).toMatch(/so has the other one/)
})

test('a fenced write needs a lock of the parliament that applies it', () => {
  const { verdict, former, next } = parliaments()
  former.lock('old')
  next.lock('fresh')
  next.put(FENCED, valueFrom('a', 'fresh'))
  expect(verdict.why).toBeNull()
  next.put(FENCED, valueFrom('b', 'old'))
  expect(verdict.why).toMatch(/a lock that it has not granted/)
})

test('a lock must have been granted to the request that gets it', () => {
  const { verdict, checker, former, next } = parliaments()
  const token = former.lock('old')
  expect([checker.granterOf('old', token), checker.granterOf('fresh', next.lock('fresh'))]).toEqual(['former', 'new'])
  expect(verdict.why).toBeNull()
  checker.granterOf('later', token)
  expect(verdict.why).toMatch(/not its own/)
})
