import { bytesOf, jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  casBody,
  deleteBody,
  endBody,
  KeyValueLaw,
  leaseBody,
  levelOfOperation,
  limitBody,
  limitPrefixBody,
  putBody,
  type TransactOperation,
  transactBody,
} from '../../src/index.ts'
import { LeaseFilter } from '../../src/key-value/old-leases.ts'

class Store {
  readonly law = new KeyValueLaw()
  number = 0

  constructor(level = 5) {
    this.law.founded(level)
  }

  apply = (body: Uint8Array) => jsonOf(this.law.apply(body, ++this.number))
  limit = (prefix: string, bytes: number | null) => this.apply(limitPrefixBody(prefix, bytes))
  put = (key: string, value = '', lease?: number) => this.apply(putBody(key, value, lease))
  transact = (...then: TransactOperation[]) => this.apply(transactBody({ then }))

  get used(): Record<string, number> {
    return Object.fromEntries(this.law.prefixUse.map(({ prefix, usedBytes }) => [prefix, usedBytes]))
  }
}

const WRITTEN = { version: expect.any(Number) }
const full = (prefix: string) => ({ refused: expect.stringContaining(`the prefix "${prefix}" may take`) })

test('the JSON of feature level 5, which never changes', () => {
  const store = new Store()
  const answer = (body: Uint8Array) => textOf(store.law.apply(body, ++store.number))
  const refusal = (why: string) => JSON.stringify({ refused: why })
  expect(textOf(limitPrefixBody('a/', 300))).toBe('{"op":"limitPrefix","prefix":"a/","bytes":300}')
  expect(textOf(limitPrefixBody('a/', null))).toBe('{"op":"limitPrefix","prefix":"a/","bytes":null}')
  store.put('a/1', 'v')
  expect(answer(limitPrefixBody('a/', 300))).toBe('{"limit":300,"previous":null,"used":204}')
  for (const body of [putBody('a/2', 'v'), transactBody({ then: [{ put: 'a/2', value: 'v' }] })])
    expect(answer(body)).toBe(
      refusal(
        'the keys with the prefix "a/" may take 300 bytes of memory, and this would exceed it: delete some, or set a higher limit',
      ),
    )
  expect(textOf(store.law.snapshot())).toBe('["key-value",1,5,134217728,0,0,["a/",300]]\n["a/1","v",1]\n')
  expect(answer(limitPrefixBody('a/', null))).toBe('{"limit":null,"previous":300,"used":204}')
  expect(answer(bytesOf('{"op":"limitPrefix","prefix":"a/","bytes":-1}'))).toBe(
    refusal(
      'the limit of a prefix has "prefix", a string of 1 to 1024 bytes in UTF-8, and "bytes", a whole number from 1, or null to remove the limit',
    ),
  )
  expect(answer(bytesOf('{"op":"other"}'))).toBe(
    refusal(
      'not an operation of this law: "op" is none of put, delete, cas, limit, transact, lease, end, lock, unlock, transact2, share, steal, free, limitPrefix',
    ),
  )
  for (let i = 0; i < 64; i++) store.limit(`${i}/`, 1)
  expect(answer(limitPrefixBody('a/', 1))).toBe(
    refusal('64 prefixes have a limit already: remove one before you set another'),
  )
})

test('a limit counts the keys that are there, refuses what does not fit, and can be removed', () => {
  const store = new Store()
  for (const key of ['a', 'a/1', 'a/2', 'a0']) store.put(key)
  expect(store.limit('a/', 609)).toEqual({ limit: 609, previous: null, used: 406 })
  expect([store.put('a/3', 'x'), store.put('a/3'), store.put('b')]).toEqual([full('a/'), WRITTEN, WRITTEN])
  expect(store.limit('a/', null)).toEqual({ limit: null, previous: 609, used: 609 })
  expect([store.put('a/4'), store.used]).toEqual([WRITTEN, {}])
})

test('each way to grow a full prefix is refused, and changes nothing', () => {
  const store = new Store()
  store.apply(leaseBody(60_000))
  store.put('a/n', '9')
  store.limit('a/', 204)
  const before = textOf(store.law.snapshot())
  const answers = [
    store.put('a/n', '10'),
    store.put('a/n', 'Ā'),
    store.put('a/1', '', 1),
    store.apply(casBody('a/n', { if: '9', to: '10' })),
    store.transact({ increment: 'a/n' }),
    store.transact({ put: 'a/n', value: '9', ttlMs: 1_000 }),
    store.transact({ put: 'b', value: '' }, { deletePrefix: 'a/' }, { put: 'a/n', value: '10' }),
  ]
  expect(answers).toEqual(answers.map(() => full('a/')))
  expect([textOf(store.law.snapshot()), store.used]).toEqual([before, { 'a/': 204 }])
})

test('a write that does not grow a prefix works, also above its limit', () => {
  const store = new Store()
  for (const key of ['a/1', 'a/2', 'a/3']) store.put(key, '10')
  store.limit('a/', 1)
  expect([store.put('a/1', '11'), store.put('a/1', '1')]).toEqual([WRITTEN, WRITTEN])
  expect(store.transact({ increment: 'a/2' }, { put: 'b', value: '' })).toMatchObject({ ok: true })
  expect(store.transact({ put: 'a/4', value: '10' }, { delete: 'a/3' })).toMatchObject({ ok: true })
  expect(store.apply(deleteBody('a/4'))).toEqual({ deleted: true })
})

test('a key counts for every limit that covers it, and for no other', () => {
  const store = new Store()
  for (const prefix of ['a/b/', 'a', 'a/c', 'a/', 'b', '\u{1f600}', '\uffff']) store.limit(prefix, 1_000)
  for (const key of ['a/b/1', 'a/d', 'a', '0', 'c', '\u{1f600}']) store.put(key)
  const used = { a: 609, 'a/': 408, 'a/b/': 205, 'a/c': 0, b: 0, '\u{1f600}': 204, '\uffff': 0 }
  expect(store.used).toEqual(used)
  for (const [prefix, bytes] of Object.entries(used)) {
    store.limit(prefix, null)
    expect(store.limit(prefix, 1_000)).toMatchObject({ used: bytes })
  }
  store.limit('a', 700)
  expect([store.put('a/b/2'), store.transact({ put: 'a/b/2', value: '' })]).toEqual([full('a'), full('a')])
})

test('an undone transaction counts for no limit, whatever has refused it', () => {
  const store = new Store()
  store.apply(limitBody(2 ** 20))
  store.put('a/text', 'text')
  for (const prefix of ['a', 'a/']) store.limit(prefix, 1_000)
  const failing = [{ increment: 'a/1' }, { put: 'b', value: 'x'.repeat(2 ** 20) }, { put: 'b', value: '', lease: 99 }]
  for (const step of failing) {
    expect(store.transact({ put: 'a/1', value: 'x' }, { delete: 'a/text' }, step)).toHaveProperty('refused')
    expect(store.used).toEqual({ a: 210, 'a/': 210 })
  }
})

test.each<[string, (store: Store) => unknown]>([
  ['a delete', (store) => store.apply(deleteBody('a/1'))],
  ['deletePrefix', (store) => store.transact({ deletePrefix: 'a' })],
  ['the end of its lease', (store) => store.apply(endBody(1))],
  ['a lease that expires', ({ law }) => law.expire([1], 9, 0)],
  ['a sweep', (store) => [store.transact({ put: 'a/1', value: '', ttlMs: 10 }), store.law.sweep(9, 100, false)]],
])('a key gives its memory back after %s', (_, remove) => {
  const store = new Store()
  store.apply(leaseBody(60_000))
  store.limit('a/', 1_000)
  store.put('a/1', '', 1)
  expect(store.used).toEqual({ 'a/': 203 })
  remove(store)
  expect(store.used).toEqual({ 'a/': 0 })
})

test('a 65th limit is refused, and the 64 can still be changed', () => {
  const store = new Store()
  for (let i = 0; i < 64; i++) store.limit(`${i}/`, 1)
  expect(store.limit('a/', 1)).toEqual({ refused: expect.stringContaining('64 prefixes') })
  const answers = [store.limit('0/', 2), store.limit('b/', null), store.limit('0/', null), store.limit('a/', 1)]
  expect(answers).toMatchObject([{ limit: 2 }, { previous: null }, { previous: 2 }, { limit: 1 }])
})

test('a snapshot has only the limits, as of its beginning, and a restored law counts anew', async () => {
  const store = new Store()
  store.put('a/1')
  for (const prefix of ['a/', 'a']) store.limit(prefix, 300)
  const pieces = store.law.snapshotInPieces()
  store.limit('a', null)
  const snapshot = Buffer.concat([...pieces])
  expect(textOf(snapshot)).toBe('["key-value",1,5,134217728,0,0,["a",300],["a/",300]]\n["a/1","",1]\n')
  const restored = new Store()
  restored.limit('gone/', 1)
  restored.law.restore(snapshot)
  expect([restored.used, restored.put('a/2')]).toEqual([{ a: 203, 'a/': 203 }, full('a/')])

  const withoutLeases: Uint8Array[] = []
  const state = (async function* () {
    yield Uint8Array.from(snapshot)
  })()
  for await (const piece of new LeaseFilter(true).pass(state)) withoutLeases.push(piece)
  expect(Buffer.concat(withoutLeases)).toEqual(snapshot)
  expect(() => restored.law.restore(bytesOf('["key-value",1,5,null,0,0,["a"]]\n'))).toThrow(RangeError)
})

test('at level 4 the operation is unknown, and answers and snapshots are those of commit 86f9fde1', () => {
  const store = new Store(4)
  store.put('a/1')
  expect(levelOfOperation(limitPrefixBody('a/', 1))).toBe(5)
  expect(store.limit('a/', 2 ** 20)).toEqual({
    refused:
      'not an operation of this law: "op" is none of put, delete, cas, limit, transact, lease, end, lock, unlock, transact2, share, steal, free',
  })
  expect(textOf(store.law.snapshot())).toBe('["key-value",1,4,134217728]\n["a/1","",1]\n')
})
