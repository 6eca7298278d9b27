import { bytesOf, jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import { DELETED_MAX, encodeEnvelope, KeyValueLaw, LawExecutor, limitBody, transactBody } from '../../src/index.ts'
import { Store } from './store.ts'

const LONG = 'x'.repeat(700_000)

test('the JSON of a transaction and its answer, which never changes', () => {
  const { law } = new Store()
  const body = transactBody({
    if: [{ key: 'a', is: null }],
    then: [{ put: 'a', value: '1' }, { get: 'a' }, { delete: 'a' }, { deletePrefix: 'a' }],
  })
  expect(textOf(body)).toBe(
    '{"op":"transact","if":[{"key":"a","is":null}],"then":[{"put":"a","value":"1"},{"get":"a"},{"delete":"a"},{"deletePrefix":"a"}],"else":[]}',
  )
  expect(textOf(law.apply(body, 7))).toBe(
    '{"ok":true,"results":[{"version":7},{"value":"1","version":7},{"deleted":true},{"deleted":0,"more":false}]}',
  )
})

test('if all conditions hold, `then` is carried out, otherwise `else`; all keys get the same version', () => {
  const store = new Store()
  store.put('a', '1')
  store.put('b', '2')
  const swap = {
    if: [
      { key: 'a', version: 1 },
      { key: 'b', is: '2' },
    ],
    then: [
      { put: 'a', value: '2' },
      { put: 'b', value: '1' },
    ],
    else: [{ get: 'a' }],
  }
  expect(store.transact(swap)).toEqual({ ok: true, results: [{ version: 3 }, { version: 3 }] })
  expect(store.transact(swap)).toEqual({ ok: false, results: [{ value: '2', version: 3 }] })
  expect(store.transact({ if: [{ key: 'c', is: null }], then: [] })).toEqual({ ok: true, results: [] })
  expect(store.transact({ if: [{ key: 'c', version: 3 }], then: [] })).toEqual({ ok: false, results: [] })
})

test('a refused transaction leaves everything as it was, and tells nobody of a change', () => {
  const store = new Store()
  const [lease, ended] = [store.lease(), store.lease()]
  store.end(ended)
  store.put('a', '1', lease)
  store.put('b/1', '2')
  const used = store.pass(limitBody(1024 * 1024))
  const steps = [{ put: 'a', value: '3' }, { delete: 'a' }, { deletePrefix: 'b/' }, { put: 'b/1', value: LONG }]
  const before = store.law.snapshot()
  const told = store.told.length
  expect(store.transact({ then: [...steps, { put: 'c', value: '', lease: ended }] })).toEqual({
    refused: 'lease 2 has ended',
  })
  expect(store.transact({ then: [...steps, { put: 'c', value: LONG }] })).toEqual({
    refused: expect.stringContaining('1048576 bytes of memory'),
  })
  expect(store.law.snapshot()).toEqual(before)
  expect(store.told).toHaveLength(told)
  // The key still belongs to its lease, and what is counted is the same.
  expect(store.pass(limitBody(1024 * 1024))).toEqual(used)
  store.end(lease)
  expect(store.keys()).toEqual(['b/1'])
})

test('only what is there after the last operation counts against the limits', () => {
  const store = new Store(new KeyValueLaw(2))
  store.put('a', LONG)
  store.put('b', '')
  store.pass(limitBody(1024 * 1024))
  const moved = { then: [{ put: 'c', value: LONG }, { delete: 'a' }] }
  expect(store.transact(moved)).toMatchObject({ ok: true })
  expect(store.transact({ then: [{ put: 'd', value: '' }] })).toEqual({
    refused: 'there are 2 keys already: delete one before you put a new one',
  })
  expect(store.keys()).toEqual(['b', 'c'])
})

test('one decree deletes a bounded number of keys, and says whether more are left', () => {
  const store = new Store()
  for (let i = 0; i < DELETED_MAX + 5; i++) store.put(`a/${i}`, '')
  store.put('b', '')
  const both = { then: [{ deletePrefix: 'a/1' }, { deletePrefix: 'a/' }, { deletePrefix: 'b' }] }
  const withOne = Array.from({ length: DELETED_MAX + 5 }, (_, i) => `${i}`).filter((name) =>
    name.startsWith('1'),
  ).length
  expect(store.transact(both)).toEqual({
    ok: true,
    results: [
      { deleted: withOne, more: false },
      { deleted: DELETED_MAX - withOne, more: true },
      { deleted: 0, more: true },
    ],
  })
  expect(store.transact(both)).toMatchObject({ results: [{}, { deleted: 5, more: false }, { deleted: 1 }] })
  expect(store.keys()).toEqual([])
})

test('the values that a transaction gets must fit into an answer', () => {
  const store = new Store()
  store.put('a', LONG)
  const get = { get: 'a' }
  expect(store.transact({ then: [get, get] })).toMatchObject({ ok: true })
  expect(store.transact({ then: [{ put: 'b', value: '' }, get, get, get] })).toEqual({
    refused: expect.stringContaining('get fewer at once'),
  })
  expect(store.keys()).toEqual(['a'])
})

test('`held` compares the lock and the token', () => {
  const store = new Store()
  const [first, second] = [store.lease(), store.lease()]
  store.lock('l', first)
  store.lock('l', second)
  const write = (held: string, token: number) => store.transact({ if: [{ held, token }], then: [] })
  expect(write('l', 3)).toMatchObject({ ok: true })
  expect(write('m', 3)).toMatchObject({ ok: false })
  expect(write('l', 4)).toMatchObject({ ok: false })
  store.unlock('l', first)
  expect(write('l', 3)).toMatchObject({ ok: false })
  expect(write('l', store.number - 1)).toMatchObject({ ok: true })
})

test.each<[object, string | RegExp]>([
  [{}, /^a transaction has "then"/],
  [{ then: {} }, /^a transaction has "then"/],
  [{ then: [], else: null }, /^a transaction has "then"/],
  [{ then: [{ get: 'a' }, { get: '' }] }, /^"then" 2 of the transaction: the key/],
  [{ then: [{ get: 'a', put: 'b' }] }, /^"then" 1 .*exactly one/],
  [{ then: [null] }, /^"then" 1 .*exactly one/],
  [{ then: [{ put: 'a' }] }, /^"then" 1 .*a value/],
  [{ then: [], else: [{ put: 'a', value: '', lease: 0 }] }, /^"else" 1 .*a lease/],
  [{ then: [{ deletePrefix: '' }] }, /^"then" 1 .*the key/],
  [{ if: [{}], then: [] }, /^"if" 1 .*the key/],
  [{ if: [{ key: 'a' }], then: [] }, /^"if" 1 .*neither/],
  [{ if: [{ key: 'a', is: '', version: 1 }], then: [] }, /^"if" 1 .*neither/],
  [{ if: [{ key: 'a', version: '1' }], then: [] }, /^"if" 1 .*neither/],
  [{ if: [{ held: 'a' }], then: [] }, /^"if" 1 .*neither/],
])('refused by the law, and a RangeError where it is built: %j', (transaction, reason) => {
  const body = bytesOf(JSON.stringify({ op: 'transact', ...transaction }))
  expect(jsonOf(new Store().law.apply(body, 1))).toEqual({ refused: expect.stringMatching(reason) })
  expect(() => transactBody(transaction as { then: [] })).toThrow(reason)
})

test('a transaction that is as large as it may be is read', () => {
  const store = new Store()
  const value = 'v'.repeat(100)
  const then = Array.from({ length: 128 }, (_, i) => ({ put: `k${i}`, value, lease: 1 }))
  store.lease()
  expect(store.transact({ then })).toMatchObject({ ok: true })
})

test('through the executor: a transaction is answered once, and its changes are told together', () => {
  const law = new KeyValueLaw()
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level: 3 })
  const told: unknown[] = []
  law.onChanges = (number, changes) => told.push([number, changes])
  executor.apply(1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  const body = transactBody({
    then: [{ put: 'a', value: '1' }, { put: 'a', value: '2' }, { put: 'b', value: '' }, { delete: 'b' }],
  })
  const decree = encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body })
  const answer = executor.apply(2, decree)
  expect(executor.apply(3, decree)).toEqual(answer)
  expect(told).toEqual([[2, [{ key: 'a', value: '2', version: 2 }]]])
})
