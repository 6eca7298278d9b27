import { EMPTY_QUESTION, KeyValueLaw, LATEST_LEVEL, listQuestion, lockQuestion, putBody } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { COPIES_MAX, COPY_MS, KeptCopies } from '../../src/store/kept-copies.ts'

const COPIES_BYTES_MAX = 32 * 1024 * 1024
const PAGE = listQuestion({ limit: 1 })

function setUp() {
  const clock = new ManualClock()
  const law = new KeyValueLaw()
  law.founded(LATEST_LEVEL)
  let number = 0
  const put = (key: string, value = 'v') => {
    number += 1
    law.apply(putBody(key, value), number)
  }
  for (const key of ['a', 'b', 'c']) put(key)
  const copies = new KeptCopies(law, clock, () => COPIES_BYTES_MAX)
  const keep = () => {
    copies.keepFor(law.query(PAGE), number)
    return number
  }
  return { clock, law, copies, put, keep, number: () => number }
}

test('a state is kept for 60 s after its last page', () => {
  const { clock, copies, put, keep } = setUp()
  const number = keep()
  const before = Buffer.from(copies.ask(PAGE, number) ?? [])
  put('a', 'changed')
  clock.advance(COPY_MS - 1)
  expect(Buffer.from(copies.ask(PAGE, number) ?? [])).toEqual(before)
  clock.advance(COPY_MS - 1)
  expect(copies.ask(PAGE, number)).not.toBeNull()
  clock.advance(COPY_MS)
  expect(copies.ask(PAGE, number)).toBeNull()
})

test('nothing is kept for an answer that is complete', () => {
  const { law, copies, number } = setUp()
  copies.keepFor(law.query(listQuestion({ limit: 3 })), number())
  expect(copies.ask(PAGE, number())).toBeNull()
})

test('where too many are kept, those go first of which nobody has read a second page', () => {
  const { clock, copies, put, keep } = setUp()
  const first = keep()
  copies.ask(PAGE, first)
  // Another reader of this state is still in its first page.
  copies.ask(EMPTY_QUESTION, first)
  const numbers = Array.from({ length: COPIES_MAX }, () => {
    clock.advance(1)
    put('a')
    return keep()
  })
  expect(copies.ask(PAGE, first)).not.toBeNull()
  expect(numbers.filter((number) => copies.ask(PAGE, number) === null)).toEqual(numbers.slice(0, 1))
})

test('states that were read to their end do not displace new ones', () => {
  const { clock, copies, put, keep } = setUp()
  const keepNext = () => {
    clock.advance(1)
    put('a')
    return keep()
  }
  for (let i = 0; i < COPIES_MAX; i++) copies.ask(listQuestion({ after: 'a' }), keepNext())
  for (const number of [keepNext(), keepNext()]) expect(copies.ask(PAGE, number)).not.toBeNull()
})

test('lists that were abandoned after a later page do not displace new ones', () => {
  const { clock, copies, put, keep } = setUp()
  const keepNext = () => {
    clock.advance(1)
    put('a')
    return keep()
  }
  for (let i = 0; i < COPIES_MAX; i++) copies.ask(PAGE, keepNext())
  const fleet = Array.from({ length: COPIES_MAX / 2 - 1 }, keepNext)
  expect(fleet.filter((number) => copies.ask(PAGE, number) === null)).toEqual([])
})

test('a state is not kept any more when 32 MiB of it were replaced or deleted', () => {
  const { copies, put, keep } = setUp()
  const value = 'x'.repeat(1024 * 1024)
  const keys = Array.from({ length: COPIES_BYTES_MAX / value.length + 1 }, (_, i) => `k${i}`)
  for (const key of keys) put(key, value)
  const number = keep()
  for (let i = 0; i < 100; i++) put('a', value)
  expect(copies.ask(PAGE, number)).not.toBeNull()
  for (const key of keys) put(key)
  expect(copies.ask(PAGE, number)).toBeNull()
})

test('a state that has outlived an older one is still dropped at its own 32 MiB', () => {
  const { copies, put, keep } = setUp()
  const keys = Array.from({ length: 60 }, (_, i) => `k${i}`)
  for (const key of keys) put(key, 'x'.repeat(1024 * 1024))
  const numbers: number[] = []
  const kept = [0, 20, 40].map((from) => {
    numbers.push(keep())
    for (const key of keys.slice(from, from + 20)) put(key)
    return numbers.filter((number) => copies.ask(PAGE, number) !== null)
  })
  expect(kept).toEqual(numbers.map((number) => [number]))
})

test('a kept state does not say that a lock is free: it has none', () => {
  const { copies, keep } = setUp()
  expect(copies.ask(lockQuestion('l'), keep())).toBeNull()
})
