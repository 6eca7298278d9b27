import { bytesOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  freeBody,
  KeyValueLaw,
  type LockRange,
  type LockState,
  type LocksAnswer,
  levelOfOperation,
  levelOfQuestion,
  lockQuestion,
  locksQuestion,
  PERMITS_MAX,
  renewQuestion,
  shareBody,
  stealBody,
} from '../../src/index.ts'
import { LeaseFilter } from '../../src/key-value/old-leases.ts'
import { WAITING_MAX } from '../../src/limits.ts'
import { Store } from './store.ts'

/** A store of feature level 4 with the leases 1 to `count`. */
function storeWith(count: number): Store {
  const store = new Store(new KeyValueLaw(), 4)
  for (let i = 0; i < count; i++) store.lease()
  return store
}

const stateOf = (store: Store) => store.stateOf('l') as LockState
const holdersIn = (store: Store) => stateOf(store).holders.map(({ lease, token }) => [lease, token])
const queueIn = (store: Store) => stateOf(store).waiting.map(({ lease }) => lease)
const REFUSED = { refused: expect.any(String) }

const BODIES = [shareBody('l', { lease: 1, value: 'v', wait: true }), stealBody('l', 1, 'v'), freeBody('l', 1, 7)]

test('the JSON, which never changes', () => {
  expect(
    [...BODIES, locksQuestion({ prefix: 'p' }), lockQuestion('l', 1), renewQuestion([1], true)].map(textOf),
  ).toEqual([
    '{"op":"share","lock":"l","lease":1,"value":"v","wait":true}',
    '{"op":"steal","lock":"l","lease":1,"value":"v"}',
    '{"op":"free","lock":"l","lease":1,"token":7}',
    '{"locks":{"prefix":"p","from":"","skip":0}}',
    '{"lock":"l","lease":1}',
    '{"renew":[1],"queues":true}',
  ])
  expect([...BODIES.map(levelOfOperation), levelOfQuestion(locksQuestion({}))]).toEqual([4, 4, 4, 4])
})

test('at feature level 3 all of it is answered as by a program that does not know it', () => {
  const store = new Store()
  for (const lease of [store.lease(), store.lease()]) store.lock('l', lease)
  const unknown = store.pass(bytesOf('{"op":"other"}'))
  for (const body of BODIES) expect(store.pass(body)).toEqual(unknown)
  expect(store.ask(locksQuestion({}))).toEqual(store.ask(bytesOf('{}')))
  expect(store.ask(lockQuestion('l', 2))).toEqual(store.stateOf('l'))
  expect(Object.keys(stateOf(store))).toEqual(['time', 'permits', 'holders', 'waiting'])
  expect(store.ask(renewQuestion([2], true))).toEqual({ leases: [{ lease: 2, locks: [] }] })
})

test.each([
  '{"op":"share","lock":"l","lease":1,"value":"","wait":"yes"}',
  '{"op":"share","lock":"","lease":1,"value":"","wait":true}',
  '{"op":"share","lock":"l","lease":9,"value":"","wait":true}',
  '{"op":"steal","lock":"l","lease":1,"value":5}',
  '{"op":"steal","lock":"l","lease":9,"value":""}',
  '{"op":"free","lock":"l","lease":2}',
  '{"op":"free","lock":"l","token":3}',
  '{"op":"free","lock":"l","lease":2,"token":"3"}',
])('%s is refused, and nothing changes', (body) => {
  const store = storeWith(2)
  store.lock('l', 2)
  const before = store.law.snapshot()
  expect(store.pass(bytesOf(body))).toEqual(REFUSED)
  expect(store.law.snapshot()).toEqual(before)
})

describe('readers', () => {
  test('at the head of the queue get the lock in one decree, and a writer that waits holds up later ones', () => {
    const store = storeWith(5)
    store.lock('l', 1)
    store.share('l', 2)
    store.share('l', 3)
    store.lock('l', 4)
    expect(store.share('l', 5)).toEqual({ token: null, waiting: 4 })
    store.unlock('l', 1)
    const token = store.number
    expect(stateOf(store)).toMatchObject({ permits: PERMITS_MAX, waitingCount: 2 })
    expect(holdersIn(store)).toEqual([2, 3].map((lease) => [lease, token]))
    expect(store.share('l', 1, { wait: false })).toEqual({ token: null })
    store.unlock('l', 2)
    expect(store.transact({ if: [{ held: 'l', token }], then: [], else: [] })).toMatchObject({ ok: true })
    store.unlock('l', 4)
    expect(holdersIn(store)).toEqual([
      [3, token],
      [5, store.number],
    ])
  })

  test('and requests with permits wait for each other', () => {
    const store = storeWith(3)
    store.share('l', 1)
    expect(store.lock('l', 2, { permits: PERMITS_MAX, wait: false })).toEqual({ token: null })
    store.lock('l', 2, { permits: PERMITS_MAX })
    store.unlock('l', 1)
    expect(store.share('l', 3)).toEqual({ token: null, waiting: 1 })
  })

  test('are 1,000 at most, and further ones wait', () => {
    const store = storeWith(PERMITS_MAX + 3)
    store.lock('l', 1)
    for (let lease = 2; lease <= PERMITS_MAX + 3; lease++) store.share('l', lease)
    store.unlock('l', 1)
    expect([holdersIn(store).length, queueIn(store)]).toEqual([PERMITS_MAX, [1_002, 1_003]])
    store.end(2)
    expect([holdersIn(store).length, queueIn(store)]).toEqual([PERMITS_MAX, [1_003]])
  })

  test('a lease that reads is not told that it may write', () => {
    const store = storeWith(1)
    const answer = store.share('l', 1)
    expect(store.share('l', 1)).toEqual(answer)
    expect(store.lock('l', 1)).toEqual(REFUSED)
  })
})

describe('freeing', () => {
  test('removes one holder, and a repeated or late one does not hit the next', () => {
    const store = storeWith(4)
    store.lock('l', 1)
    for (const lease of [2, 3]) store.share('l', lease)
    store.lock('l', 4)
    expect([store.free('l', 1, 5), store.free('l', 1, 5)]).toEqual([{ freed: true }, { freed: false }])
    expect(store.free('l', 2, 9)).toEqual({ freed: true })
    expect([holdersIn(store), queueIn(store)]).toEqual([[[3, 9]], [4]])
    expect(store.free('l', 4, 9)).toEqual({ freed: false })
    store.end(4)
    store.share('l', 2)
    expect(store.free('l', 2, 9)).toEqual({ freed: false })
  })

  test('shows in renewals: a new client sees its queues, and an older one an ended lease, also after a restart', () => {
    const store = storeWith(1)
    store.lock('l', 1)
    store.lock('other', 1)
    const waiter = store.lease()
    store.lock('other', waiter)
    store.free('l', 1, 2)
    const restored = storeWith(0)
    restored.law.restore(store.law.copy().snapshot())
    for (const each of [store, restored]) {
      expect(each.renew(1, waiter)).toEqual({ leases: [null, { lease: waiter, locks: [] }] })
      expect(each.ask(renewQuestion([1, waiter], true))).toEqual({
        leases: [
          { lease: 1, locks: [{ lock: 'other', token: 3 }], queues: [] },
          { lease: waiter, locks: [], queues: ['other'] },
        ],
      })
    }
  })

  test('leaves nothing in a snapshot whose leases are left out', async () => {
    const store = storeWith(2)
    for (const lease of [1, 2]) store.share('l', lease)
    store.free('l', 1, 3)
    const snapshot = async function* () {
      yield store.law.snapshot()
    }
    let text = ''
    for await (const piece of new LeaseFilter(true).pass(snapshot())) text += textOf(piece)
    expect(text).toBe(textOf(storeWith(0).law.snapshot()))
  })
})

describe('a steal', () => {
  test('removes all holders and keeps the queue; its repetition changes nothing', () => {
    const store = storeWith(4)
    for (const lease of [1, 2]) store.share('l', lease)
    store.lock('l', 3)
    expect([store.steal('l', 4), store.steal('l', 4)]).toEqual([{ token: 8 }, { token: 8 }])
    expect([holdersIn(store), queueIn(store)]).toEqual([[[4, 8]], [3]])
    expect(store.unlock('l', 1)).toEqual({ released: false })
    expect(store.renew(1, 2, 3)).toEqual({ leases: [null, null, { lease: 3, locks: [] }] })
  })

  test.each([1, 3])('by lease %i, which reads or waits, leaves it as the only holder with one place', (thief) => {
    const store = storeWith(3)
    const empty = store.law.use.usedBytes
    for (const lease of [1, 2]) store.share('l', lease)
    store.lock('l', 3)
    store.steal('l', thief)
    expect([holdersIn(store), queueIn(store)]).toEqual([[[thief, 7]], thief === 1 ? [3] : []])
    expect(store.renew(thief)).toEqual({ leases: [{ lease: thief, locks: [{ lock: 'l', token: 7 }] }] })
    for (const lease of [1, 3]) store.unlock('l', lease)
    expect([store.law.use.usedBytes, store.law.lockCount]).toEqual([empty, { locks: 0, waiters: 0 }])
  })
})

describe('a queue of the greatest length', () => {
  const store = new Store(new KeyValueLaw(), 4)
  const count = WAITING_MAX + 1
  beforeAll(() => {
    for (let i = 0; i < count; i++) store.law.apply(bytesOf('{"op":"lease","ttl":1000}'), ++store.number)
    for (let lease = 1; lease <= count; lease++) store.lock('l', lease)
    for (const name of ['k', 'l/2', 'm']) store.share(name, 1)
  })

  test('is counted, and a waiter can ask for its own place alone', () => {
    expect(stateOf(store).waitingCount).toBe(WAITING_MAX)
    expect(store.ask(lockQuestion('l', 900))).toMatchObject({ holders: [], waiting: [{ lease: 900 }] })
  })

  test('is listed in pages, which keep to the prefix', () => {
    const pageAt = (range: LockRange) => store.ask(locksQuestion({ ...range, prefix: 'l' })) as LocksAnswer
    const first = pageAt({ from: 'a' })
    const second = pageAt(first.next ?? {})
    expect([first.places[0]?.[0], first.next, second.next]).toEqual(['l', { from: 'l', skip: 10_000 }, null])
    expect(second.places).toEqual([
      ['l', 10_000, count, '', false],
      ['l/2', 0, 1, '', true, store.number - 1, 100],
    ])
  })

  test('is not copied by a grant: a copy of the state keeps only a few nodes for itself', () => {
    const copy = store.law.copy()
    const before = store.law.replacedBytes
    store.unlock('l', 1)
    expect(store.law.replacedBytes - before).toBeLessThan(20_000)
    expect(copy.lockCount.waiters - store.law.lockCount.waiters).toBe(1)
  })
})
