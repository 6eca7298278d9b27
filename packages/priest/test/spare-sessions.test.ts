import { type Accounts, voidingBody } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { AccountLimits } from '../src/rights/account-limits.ts'

const ACCOUNT = { name: 'team', rate: 1, bandwidth: null }

test.each([
  ['voidings', true],
  ['releases', false],
])('beyond its rate limit, the %s of an account open one session a second', (_, isVoiding) => {
  const clock = new ManualClock()
  const accounts = { lastVersion: 1, removedAt: 0, withVersion: () => ACCOUNT } as unknown as Accounts
  let locks = 0
  const limits = new AccountLimits({
    clock,
    accounts: () => accounts,
    hasSession: () => false,
    freedBy: () => `lock ${locks++}`,
  })
  const passes = (opensFrom?: number) => {
    const message = { type: 'petition', body: voidingBody([1]), opensFrom }
    return limits.charge({ stamp: 1, message, done: false }, isVoiding) === null
  }
  limits.charge({ stamp: 1, message: { type: 'inquiry' }, done: false })
  expect([passes(1), passes(1), passes(), passes()]).toEqual([true, false, true, true])
  clock.advance(999)
  limits.charge({ stamp: 1, message: { type: 'inquiry' }, done: false })
  expect(passes(1)).toBe(false)
  clock.advance(1)
  expect(passes(1)).toBe(true)
})
