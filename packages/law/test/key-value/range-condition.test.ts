import * as fc from 'fast-check'
import { bytesOf, jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  attachedTransaction,
  deleteBody,
  endBody,
  KeyValueLaw,
  leaseBody,
  levelOfOperation,
  listQuestion,
  lockBody,
  putBody,
  RANGE_KEYS_MAX,
  rangeCondition,
  transactBody,
} from '../../src/index.ts'

function storeAt(level = 11) {
  const law = new KeyValueLaw()
  law.founded(level)
  let number = 0
  const apply = (body: Uint8Array) => jsonOf(law.apply(body, ++number, number))
  const list = (range) => jsonOf(law.query(listQuestion(range))).entries.map(([key, , version]) => ({ key, version }))
  return {
    law,
    apply,
    list,
    sweep: () => law.sweep(++number, number, false),
    holds: (...ranges) => apply(transactBody({ if: ranges, then: [] })).ok,
    raw: (op, ...conditions) => apply(bytesOf(JSON.stringify({ op, if: conditions, then: [] }))),
  }
}

test('a range condition has fixed bytes, and no lower level takes it for another condition', () => {
  const range = { newest: 7, count: 2, to: 'a/z', from: 'a/b', prefix: 'a/' }
  const body = transactBody({ if: [range], then: [] })
  expect([textOf(body), levelOfOperation(body)]).toEqual([
    '{"op":"transact5","if":[{"prefix":"a/","from":"a/b","to":"a/z","count":2,"newest":7}],"then":[],"else":[]}',
    11,
  ])
  expect(storeAt(10).apply(body).refused).toMatch(/"op" is none of .*, transact4, freeToken$/)
  expect(storeAt(11).raw('transact4', range)).toHaveProperty('refused')
})

test('it holds exactly if the range has the keys and versions that were listed', () => {
  const key = fc.constantFrom('a', 'a/', 'a/1', 'a/2', 'a/\uffff', 'a/😀', 'a/\u{10ffff}', 'a/\u{10ffff}1', 'a0', 'b')
  const step = fc.oneof(
    fc.record({ put: key, value: fc.constantFrom('1', 'x') }),
    fc.record({ put: key, value: fc.constant('1'), keepTtl: fc.constant(true) }),
    fc.record({ put: key, value: fc.constant('1'), ttlMs: fc.integer({ min: 1, max: 4 }) }),
    fc.record({ put: key, value: fc.constant('1'), lease: fc.constant(1) }),
    fc.record({ increment: key }),
    fc.record({ delete: key }),
    fc.record({ deletePrefix: key }),
  )
  // An increment of "x", or a put for the ended lease, undoes the steps before it.
  const change = fc.oneof(
    { weight: 6, arbitrary: fc.array(step, { maxLength: 3 }).map((then) => (s) => s.apply(transactBody({ then }))) },
    key.map((name) => (s) => s.apply(lockBody(name, { lease: 1, permits: 1, value: '', wait: false }))),
    fc.constantFrom(
      (s) => s.sweep(),
      (s) => s.apply(endBody(1)),
      (s) => s.law.restore(s.law.snapshot()),
    ),
  )
  const bounds = fc.record({ prefix: key, from: key, to: key }, { requiredKeys: [] })
  const changes = fc.array(change, { maxLength: 10 })
  return fc.assert(
    fc.property(bounds, changes, changes, (range, before, after) => {
      const store = storeAt()
      store.apply(leaseBody(1_000))
      for (const each of before) each(store)
      const listed = store.list(range)
      for (const each of after) {
        each(store)
        const isSame = JSON.stringify(store.list(range)) === JSON.stringify(listed)
        expect(store.holds(rangeCondition(range, listed))).toBe(isSame)
      }
    }),
    { numRuns: 500 },
  )
})

test('a new key in place of a deleted one fails it, and so does the deletion of an older key', () => {
  const { apply, list, holds } = storeAt()
  for (const key of ['a', 'b']) apply(putBody(key, ''))
  const listed = rangeCondition({}, list({}))
  apply(deleteBody('a'))
  expect(holds(listed)).toBe(false)
  apply(putBody('c', ''))
  expect(holds(listed)).toBe(false)
})

test('a range can end just after the longest key', () => {
  const { apply, holds } = storeAt()
  const longest = 'k'.repeat(1_024)
  for (const key of [longest, 'l']) apply(putBody(key, ''))
  expect(holds({ to: `${longest}\0`, count: 1, newest: 1 })).toBe(true)
})

test('the ranges of one transaction share one limit', () => {
  const { apply, holds, raw } = storeAt()
  for (let at = 0; at < RANGE_KEYS_MAX / 2; at++) apply(putBody(`k${at}`, ''))
  const all = { count: RANGE_KEYS_MAX / 2, newest: RANGE_KEYS_MAX / 2 }
  const one = { prefix: 'k0', count: 1, newest: 1 }
  expect(holds(all, all)).toBe(true)
  expect(raw('transact5', all, all, one).refused).toMatch(/10001 keys, and may have 10000/)
  expect(() => holds(all, all, one)).toThrow(RangeError)
})

test('a transaction may consist of 2,048 ranges with long bounds', () => {
  const bound = 'k'.repeat(150)
  const ranges = Array(2_048).fill({ prefix: bound, from: bound, to: `${bound}z`, count: 0, newest: 0 })
  const answer = storeAt().law.apply(attachedTransaction({ if: ranges, then: [] }), 1)
  expect(textOf(answer)).toContain('"ok":true')
})

test.each([
  { count: 1 },
  { count: 1, newest: 0 },
  { count: 0, newest: 1 },
  { count: -1, newest: 1 },
  { count: '1', newest: 1 },
  { count: 0, newest: 0, prefix: null },
  { count: 0, newest: 0, to: 'k'.repeat(1_026) },
  { count: 0, newest: 0, key: 'k', is: null },
])('the malformed range %# is refused', (range) => {
  expect(storeAt().raw('transact5', range).refused).toMatch(/^"if" 1 of the transaction/)
})
