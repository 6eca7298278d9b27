import * as fc from 'fast-check'
import { bytesOf, textOf } from '../../../../testing/law/helpers.ts'
import { attachedBytes, encodeAttached } from '../../src/attached-texts.ts'
import {
  ATTACHED_LEVEL,
  attachedQuestion,
  casBody,
  deleteBody,
  endBody,
  getQuestion,
  isRenewal,
  KeyValueLaw,
  LIST_ENTRIES_MAX,
  type ListAnswer,
  type ListRange,
  leaseBody,
  levelOfOperation,
  levelOfQuestion,
  limitBody,
  listQuestion,
  lockBody,
  lockQuestion,
  PAGE_BYTES_MAX,
  putBody,
  RENEWED_MAX,
  renewQuestion,
  type Transaction,
  transactBody,
  unlockBody,
} from '../../src/index.ts'
import { Store } from './store.ts'

const filled = (...keys: string[]) => {
  const store = new Store()
  for (const key of keys) store.put(key, `value of ${key}`)
  return store
}
const keysIn = (store: Store, range: ListRange) => (store.list(range) as ListAnswer).entries.map(([key]) => key)

test('the JSON of a list, which never changes', () => {
  const { law } = filled('b', 'a')
  expect(textOf(listQuestion({ prefix: '', limit: 1 }))).toBe('{"list":{"prefix":"","limit":1}}')
  expect(textOf(law.query(listQuestion({})))).toBe(
    '{"entries":[["a","value of a",2],["b","value of b",1]],"next":null}',
  )
  expect(textOf(law.query(listQuestion({ keys: true, limit: 1 })))).toBe('{"entries":[["a",null,2]],"next":"a"}')
})

test.each<[ListRange, string[]]>([
  [{}, ['a', 'a/1', 'a/2', 'b', '\uffff', '😀']],
  [{ prefix: 'a/' }, ['a/1', 'a/2']],
  [{ prefix: 'a', after: 'a' }, ['a/1', 'a/2']],
  [{ prefix: 'a', after: 'a/1' }, ['a/2']],
  [{ prefix: 'a', from: 'a/2' }, ['a/2']],
  [{ prefix: 'a', from: 'b' }, []],
  [{ prefix: 'a', after: 'A' }, ['a', 'a/1', 'a/2']],
  [{ from: 'a/2', to: '\uffff' }, ['a/2', 'b']],
  [{ from: 'a/2', to: 'a/2' }, []],
  [{ from: 'c', to: '😀' }, ['\uffff']],
  [{ prefix: 'c' }, []],
])('%j', (range, keys) => {
  expect(keysIn(filled('😀', '\uffff', 'a', 'b', 'a/2', 'a/1'), range)).toEqual(keys)
})

test('pages join to the whole list; only `next` says whether there is more', () => {
  const store = filled('a', 'b', 'c', 'd')
  const pages: string[][] = []
  for (let after: string | null = ''; after !== null;) {
    const page = store.list({ limit: 2, after }) as ListAnswer
    pages.push(page.entries.map(([key]) => key))
    after = page.next
  }
  expect(pages).toEqual([
    ['a', 'b'],
    ['c', 'd'],
  ])
})

test('a page is also cut by bytes, but has one entry at least', () => {
  const store = new Store()
  for (const key of ['a', 'b', 'c']) store.put(key, 'x'.repeat(PAGE_BYTES_MAX / 2))
  expect(store.list()).toMatchObject({ next: 'a' })
  store.put('b', 'x'.repeat(PAGE_BYTES_MAX))
  expect(store.list({ after: 'a' })).toMatchObject({ entries: [['b', expect.any(String), 4]], next: 'b' })
  expect(store.list({ keys: true })).toMatchObject({ next: null })
  for (let i = 0; i < LIST_ENTRIES_MAX; i++) store.put(`${i}`, '')
  const page = store.list({ limit: LIST_ENTRIES_MAX + 1 }) as ListAnswer
  expect([page.entries.length, page.next]).toEqual([LIST_ENTRIES_MAX, '9999'])
})

test('a page with attached texts ends before the entry whose bytes do not fit, whatever its characters are', async () => {
  const value = fc.tuple(fc.constantFrom('x', '"', 'é', '😀', '\u0001'), fc.constantFrom(0, 1, 10, 40, 300, 1_100))
  const values = fc.array(value, { maxLength: 9 }).map((all) => all.map(([unit, count]) => unit.repeat(count)))
  const check = (texts: string[], limit: number, room: number) => {
    const store = new Store(new KeyValueLaw(), ATTACHED_LEVEL)
    for (const [i, text] of texts.entries()) store.put(`${i}`, text)
    const all = texts.map((text, i) => [`${i}`, text, i + 1] as const)
    let bytes = 0
    const entries = all.filter(([key, text], i) => {
      bytes += attachedBytes(key) + attachedBytes(text) + '[,,1],'.length
      return i === 0 || (i < limit && bytes <= room)
    })
    const next = entries.length < all.length ? entries.at(-1)?.[0] : null
    expect(store.law.queryWithin(room, attachedQuestion({ list: { limit } }))).toEqual(
      encodeAttached({ entries, next }),
    )
  }
  await fc.assert(fc.property(values, fc.integer({ min: 1, max: 10 }), fc.nat(4_000), check), { numRuns: 500 })
})

test('the answer to a renewal is cut by bytes, too, after one lease at least', () => {
  const store = new Store()
  const leases = [store.lease(), store.lease(), store.lease()]
  for (const lease of leases) for (let i = 0; i < 400; i++) store.lock(`${i} ${lease}`.padEnd(1_024, 'x'), lease)
  const { leases: renewed } = store.renew(...leases) as { leases: unknown[] }
  expect(renewed).toHaveLength(2)
})

test.each([
  ['{"list":1}', 'a list has'],
  ['{"list":{"prefix":1}}', 'a list has'],
  ['{"list":{"limit":0}}', 'a list has'],
  ['{"list":{"keys":false}}', 'a list has'],
  ['{"lock":""}', 'the name of a lock'],
  ['{"renew":[]}', '"renew" is not'],
  ['{"renew":[0]}', '"renew" is not'],
  ['{ "renew":[1]}', 'begins with {"renew":'],
  ['{"op":"list"}', 'not a question to this law'],
  ['{}', 'not a question to this law'],
])('a question that is none is refused: %s', (question, reason) => {
  expect(new Store().ask(bytesOf(question))).toEqual({ refused: expect.stringContaining(reason) })
})

test('questions that are none are not built', () => {
  const tooMany = Array.from({ length: RENEWED_MAX + 1 }, (_, i) => i + 1)
  expect(() => renewQuestion(tooMany)).toThrow(RangeError)
  expect(new Store().ask(renewQuestion(tooMany.slice(1)))).toMatchObject({ leases: expect.any(Array) })
  expect(() => listQuestion({ from: 'x'.repeat(1_025) })).toThrow(RangeError)
  expect(() => lockQuestion('')).toThrow(RangeError)
})

test('the level that a body needs is known from its start', () => {
  const then: Transaction = { then: [] }
  const request = { lease: 1, permits: 1, value: '', wait: true }
  const levels = [
    [putBody('lease', 'transact'), 1],
    [putBody('é', ''), 1],
    [deleteBody('k'), 1],
    [casBody('k', { ifVersion: 1, to: '' }), 1],
    [bytesOf(''), 1],
    [limitBody(2 ** 30), 2],
    [putBody('k', 'v', 1), 3],
    [transactBody(then), 3],
    [leaseBody(1_000), 3],
    [endBody(1), 3],
    [lockBody('l', request), 3],
    [unlockBody('l', 1), 3],
  ] as const
  expect(levels.map(([body]) => levelOfOperation(body))).toEqual(levels.map(([, level]) => level))
  const questions = [getQuestion('k'), listQuestion({}), lockQuestion('l'), renewQuestion([1]), bytesOf('{')]
  expect(questions.map(levelOfQuestion)).toEqual([1, 3, 3, 3, 1])
  expect(questions.map(isRenewal)).toEqual([false, false, false, true, false])
})

test('a copy answers as of the decree at which it was made', () => {
  const store = filled('a', 'b')
  const copy = store.law.copy()
  store.transact({ then: [{ delete: 'a' }, { put: 'c', value: '' }] })
  expect(copy).toBeInstanceOf(KeyValueLaw)
  expect(textOf(copy.query(listQuestion({ keys: true })))).toBe('{"entries":[["a",null,1],["b",null,2]],"next":null}')
})

test.each([
  [9, { lifetimes: true }, ['b', '', 3]],
  [10, {}, ['b', '', 3]],
  [10, { lifetimes: true }, ['b', '', 3, 'lease']],
] as const)('at level %d, a list with %j shows a leased key as %j', (level, range, leased) => {
  const store = new Store(new KeyValueLaw(), level)
  store.put('a', '')
  store.put('b', '', store.lease())
  expect(store.list(range)).toEqual({ entries: [['a', '', 1], leased], next: null })
})
