import Bank, { bytesOf, read } from '../../../testing/law/bytes-bank.js'

test('a law of bytes: a payment that a number cannot hold is refused, and nobody loses anything', () => {
  const bank = new Bank()
  const pay = (from: string | null, to: string, amount: number) => read(bank.apply(bytesOf({ from, to, amount }))).ok
  const balance = (account: string) => read(bank.query(bytesOf({ account }))).balance
  expect(pay(null, 'ada', Number.MAX_SAFE_INTEGER)).toBe(true)
  expect(pay(null, 'bob', 5)).toBe(true)
  expect(pay('bob', 'ada', 1)).toBe(false)
  expect([balance('ada'), balance('bob')]).toEqual([Number.MAX_SAFE_INTEGER, 5])
  expect(pay('ada', 'bob', 1)).toBe(true)
})
