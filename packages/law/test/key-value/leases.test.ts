import { bytesOf, jsonOf, petition, textOf } from '../../../../testing/law/helpers.ts'
import {
  DELETED_MAX,
  type Envelope,
  encodeEnvelope,
  getQuestion,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  lockBody,
  putBody,
  renewQuestion,
} from '../../src/index.ts'
import { Store } from './store.ts'

test('the JSON of leases and locks, which never changes', () => {
  const { law } = new Store()
  const texts = (body: Uint8Array, number: number) => [textOf(body), textOf(law.apply(body, number, 50))]
  expect(texts(leaseBody(5_000), 1)).toEqual(['{"op":"lease","ttl":5000}', '{"lease":1}'])
  const request = { lease: 1, permits: 1, value: 'v', wait: true }
  expect(texts(lockBody('l', request), 2)).toEqual([
    '{"op":"lock","lock":"l","lease":1,"permits":1,"value":"v","wait":true}',
    '{"token":2}',
  ])
  expect(texts(putBody('k', 'v', 1), 3)).toEqual(['{"op":"put","lease":1,"key":"k","value":"v"}', '{"version":3}'])
  expect(textOf(law.query(renewQuestion([1, 2])))).toBe(
    '{"leases":[{"lease":1,"locks":[{"lock":"l","token":2}]},null]}',
  )
  expect(textOf(law.snapshot())).toBe('["key-value",1,3,134217728]\n[1,5000]\n[null,"l",1,1,"v",2,50]\n["k","v",3,1]\n')
})

describe('keys of a lease', () => {
  test('end with it; a key belongs to the lease of its last put', () => {
    const store = new Store()
    const [one, two] = [store.lease(), store.lease()]
    for (const key of ['a', 'b', 'c', 'd', 'e']) store.put(key, '', one)
    store.put('b', '')
    store.put('c', '', two)
    store.pass(bytesOf('{"op":"cas","key":"d","if":"","to":"1"}'))
    expect(store.end(one)).toEqual({ ended: true })
    expect(store.keys()).toEqual(['b', 'c', 'd'])
    expect(store.told.at(-1)).toEqual([
      store.number,
      [
        { key: 'a', value: null, version: store.number },
        { key: 'e', value: null, version: store.number },
      ],
    ])
    expect(store.expire(two)).toEqual([two])
    expect(store.keys()).toEqual(['b', 'd'])
    expect(store.end(one)).toEqual({ ended: false })
  })

  test('are refused after its end, and under a lease that never was', () => {
    const store = new Store()
    const lease = store.lease()
    store.end(lease)
    expect(store.put('a', '', lease)).toEqual({ refused: `lease ${lease} has ended` })
    expect(store.put('a', '', 99)).toEqual({ refused: 'lease 99 has ended' })
    expect(store.keys()).toEqual([])
  })

  test('are deleted over several decrees where there are many, from a snapshot too', () => {
    const store = new Store()
    const [large, small] = [store.lease(), store.lease()]
    for (let i = 0; i < 2 * DELETED_MAX + 10; i++) store.put(`large/${i}`, '', large)
    store.put('small', '', small)
    expect(store.law.isUnfinished).toBe(false)
    store.end(large)
    expect([store.law.hasLease(large), store.law.isUnfinished]).toEqual([false, true])
    expect(store.keys()).toHaveLength(DELETED_MAX + 11)
    // Another lease does not wait for it.
    store.end(small)
    expect(store.keys()).not.toContain('small')
    const restored = new Store()
    restored.law.restore(store.law.snapshot())
    restored.number = store.number
    for (const each of [store, restored]) {
      each.expire()
      expect([each.keys().length, each.law.isUnfinished]).toEqual([10, true])
      // The last of them gets another owner.
      each.transact({ then: each.keys().map((key) => ({ put: key, value: 'kept' })) })
      expect([each.keys().length, each.law.isUnfinished]).toEqual([10, false])
    }
    expect(restored.law.snapshot()).toEqual(store.law.snapshot())
  })

  test('are still deleted if a refused transaction has touched the last of them', () => {
    const store = new Store()
    const lease = store.lease()
    for (let i = 0; i <= DELETED_MAX; i++) store.put(`k${String(i).padStart(4, '0')}`, '', lease)
    store.end(lease)
    const last = `k${DELETED_MAX}`
    expect(store.keys()).toEqual([last])
    const refused = { refused: `lease ${lease} has ended` }
    expect(store.transact({ then: [{ delete: last }, { put: 'x', value: '', lease }] })).toEqual(refused)
    expect(store.keys()).toEqual([last])
    expect(store.law.isUnfinished).toBe(true)
    store.expire()
    expect(store.keys()).toEqual([])
    expect(store.law.isUnfinished).toBe(false)
  })
})

describe('locks', () => {
  test('waiters get a lock in the order in which they came, by the decree that frees it', () => {
    const store = new Store()
    const [a, b, c, d] = [store.lease(), store.lease(), store.lease(), store.lease()]
    expect(store.lock('l', a, { value: 'A' })).toEqual({ token: 5 })
    expect(store.lock('l', b, { value: 'B' })).toEqual({ token: null, waiting: 1 })
    expect(store.lock('l', c, { value: 'C' })).toEqual({ token: null, waiting: 2 })
    expect(store.lock('l', d, { wait: false })).toEqual({ token: null })
    // Repeated: the same answers, and no second place.
    expect([store.lock('l', a), store.lock('l', c)]).toEqual([{ token: 5 }, { token: null, waiting: 2 }])
    expect(store.stateOf('l')).toEqual({
      time: 1_000,
      permits: 1,
      holders: [{ lease: a, token: 5, value: 'A', since: 500 }],
      waiting: [
        { lease: b, value: 'B' },
        { lease: c, value: 'C' },
      ],
    })
    expect(store.unlock('l', a)).toEqual({ released: true })
    const token = store.number
    expect(store.told.at(-1)).toEqual([token, [{ lock: 'l', holders: [{ token, value: 'B', lease: b }] }]])
    expect(store.lock('l', b)).toEqual({ token })
    expect(store.renew(b, c)).toEqual({
      leases: [
        { lease: b, locks: [{ lock: 'l', token }] },
        { lease: c, locks: [] },
      ],
    })
    expect(store.unlock('l', a)).toEqual({ released: false })
  })

  test('who gives up waiting is out of the queue, or gives back what it was granted meanwhile', () => {
    const store = new Store()
    const [a, b, c] = [store.lease(), store.lease(), store.lease()]
    for (const lease of [a, b, c]) store.lock('l', lease)
    const told = store.told.length
    expect(store.unlock('l', b)).toEqual({ released: true })
    expect(store.told).toHaveLength(told)
    store.unlock('l', a)
    expect(store.stateOf('l')).toMatchObject({ holders: [{ lease: c }], waiting: [] })
    expect(store.unlock('l', c)).toEqual({ released: true })
    expect(store.stateOf('l')).toEqual({ time: expect.any(Number), permits: null, holders: [], waiting: [] })
  })

  test('a lease that ends leaves its locks and its places in queues', () => {
    const store = new Store()
    const [a, b, c] = [store.lease(), store.lease(), store.lease()]
    for (const lease of [a, b, c]) for (const lock of ['l', 'm']) store.lock(lock, lease)
    expect(store.expire(b, a)).toEqual([b, a])
    const holders = [{ token: store.number, value: '', lease: c }]
    expect(store.told.at(-1)?.[1]).toEqual([
      { lock: 'l', holders },
      { lock: 'm', holders },
    ])
    expect(store.lock('l', a)).toEqual({ refused: `lease ${a} has ended` })
    expect(store.unlock('l', a)).toEqual({ released: false })
  })

  test('with several permits each holder has a token of its own, also where several leases end together', () => {
    const store = new Store()
    const leases = Array.from({ length: 7 }, () => store.lease())
    for (const lease of leases) store.lock('l', lease, { permits: 3 })
    const holders = () => (store.stateOf('l') as { holders: { lease: number; token: number }[] }).holders
    expect(holders().map(({ lease }) => lease)).toEqual(leases.slice(0, 3))
    store.expire(...leases.slice(0, 3))
    expect([holders().length, store.law.isUnfinished]).toEqual([1, true])
    store.expire()
    expect([holders().length, store.law.isUnfinished]).toEqual([2, true])
    store.expire()
    expect([holders().length, store.law.isUnfinished]).toEqual([3, false])
    expect(holders().map(({ lease }) => lease)).toEqual(leases.slice(3, 6))
    expect(new Set(holders().map(({ token }) => token)).size).toBe(3)
  })

  test('where the numbers of permits differ, the smallest one holds, and nobody overtakes', () => {
    const store = new Store()
    const [a, b, alone, c, d] = [store.lease(), store.lease(), store.lease(), store.lease(), store.lease()]
    const shared = { permits: 9 }
    expect([store.lock('l', a, shared), store.lock('l', b, shared)]).toEqual([{ token: 6 }, { token: 7 }])
    expect(store.lock('l', alone, { wait: false })).toEqual({ token: null })
    expect(store.lock('l', alone)).toEqual({ token: null, waiting: 1 })
    expect(store.lock('l', c, { ...shared, wait: false })).toEqual({ token: null })
    expect(store.lock('l', c, shared)).toEqual({ token: null, waiting: 2 })
    store.lock('l', d, shared)
    store.unlock('l', a)
    expect(store.stateOf('l')).toMatchObject({ permits: 1, holders: [{ lease: b }] })
    store.unlock('l', b)
    expect(store.stateOf('l')).toMatchObject({ holders: [{ lease: alone }] })
    store.unlock('l', alone)
    expect(store.stateOf('l')).toMatchObject({ permits: 9, holders: [{ lease: c }], waiting: [{ lease: d }] })
    expect(store.law.isUnfinished).toBe(true)
    store.expire()
    expect(store.stateOf('l')).toMatchObject({ holders: [{ lease: c }, { lease: d }], waiting: [] })
  })
})

test('leases and locks count as memory', () => {
  const store = new Store()
  const used = () => (store.pass(bytesOf('{"op":"limit","bytes":1048576}')) as { used: number }).used
  const lease = store.lease()
  const withLease = used()
  expect(withLease).toBeGreaterThan(0)
  store.lock('l', lease, { value: 'v' })
  store.put('k', '', lease)
  expect(used()).toBeGreaterThan(withLease)
  const restored = new Store()
  restored.law.restore(store.law.snapshot())
  expect(restored.pass(bytesOf('{"op":"limit","bytes":1048576}'))).toMatchObject({ used: used() })
  store.end(lease)
  expect(used()).toBe(0)
  let answer: unknown = null
  while (JSON.stringify(answer).includes('refused') === false) answer = store.pass(leaseBody(1_000))
  expect(answer).toEqual({ refused: expect.stringContaining('1048576 bytes of memory') })
  expect(store.number).toBeLessThan(20_000)
})

test('the value of a lock is measured as JSON, so that answers with many of them have a limit', () => {
  const request = { lease: 1, permits: 1, wait: true }
  expect(() => lockBody('l', { ...request, value: '\u0000'.repeat(170) })).not.toThrow()
  expect(() => lockBody('l', { ...request, value: '\u0000'.repeat(171) })).toThrow(RangeError)
})

test.each([
  ['{"op":"lease"}', 'the "ttl"'],
  ['{"op":"lease","ttl":999}', 'the "ttl"'],
  ['{"op":"lease","ttl":86400001}', 'the "ttl"'],
  ['{"op":"lease","ttl":"1000"}', 'the "ttl"'],
  ['{"op":"end"}', 'a lease is'],
  ['{"op":"put","key":"k","value":"v","lease":"1"}', 'a lease is'],
  ['{"op":"lock","lease":1,"permits":1,"value":"","wait":true}', 'the name of a lock'],
  ['{"op":"lock","lock":"","lease":1,"permits":1,"value":"","wait":true}', 'the name of a lock'],
  ['{"op":"lock","lock":"l","lease":1,"permits":0,"value":"","wait":true}', 'the "permits"'],
  ['{"op":"lock","lock":"l","lease":1,"permits":1001,"value":"","wait":true}', 'the "permits"'],
  ['{"op":"lock","lock":"l","lease":1,"permits":1,"wait":true}', 'the value of a lock'],
  ['{"op":"lock","lock":"l","lease":1,"permits":1,"value":""}', '"wait"'],
  ['{"op":"unlock","lock":7,"lease":1}', 'the name of a lock'],
  ['{"op":"unlock","lock":"l"}', 'a lease is'],
  ['{"op":"renew"}', 'not an operation of this law'],
])('refused, and nothing is changed: %s', (body, reason) => {
  const store = new Store()
  store.lease()
  const before = store.law.snapshot()
  expect(store.pass(bytesOf(body))).toEqual({ refused: expect.stringContaining(reason) })
  expect(store.law.snapshot()).toEqual(before)
})

describe('through the executor', () => {
  const parliament = (level: number) => {
    const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
    const pass = (envelope: Envelope | Uint8Array) =>
      executor.apply(executor.number + 1, envelope instanceof Uint8Array ? envelope : encodeEnvelope(envelope))
    pass({ kind: 'session', time: 0, uniqueId: 0 })
    return { executor, pass }
  }

  test('an expiry of an earlier president has no effect, also after a restart from a snapshot', () => {
    const { executor, pass } = parliament(3)
    pass({ kind: 'presides', ballot: [3, 'beta', 1] })
    pass(petition(1, 1, leaseBody(1_000)))
    const restored = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 3 })
    restored.restore(executor.snapshot())
    for (const each of [executor, restored]) {
      const expire = (...ballot: [number, string, number]) =>
        each.apply(each.number + 1, encodeEnvelope({ kind: 'expire', ballot, leases: [3] }))
      const none = { kind: 'expired', leases: [] }
      expect([expire(2, 'gamma', 1), expire(3, 'alpha', 9)]).toEqual([none, none])
      expect(expire(3, 'beta', 1)).toEqual({ kind: 'expired', leases: [3] })
      expect(expire(3, 'beta', 1)).toEqual(none)
    }
    expect(restored.digest).toBe(executor.digest)
    expect(restored.snapshot()).toEqual(executor.snapshot())
  })

  test('an expiry moves the time only from level 11 on, and only if its president is the latest', () => {
    const after = (level: number, round: number) => {
      const { executor, pass } = parliament(level)
      pass({ kind: 'presides', ballot: [3, 'beta', 1] })
      return [pass({ kind: 'expire', time: 500, ballot: [round, 'beta', 1], leases: [] }).kind, executor.time]
    }
    expect([after(10, 3), after(11, 2), after(11, 3)]).toEqual([
      ['unreadable', 0],
      ['expired', 0],
      ['expired', 500],
    ])
  })

  test('below level 3 everything is answered as by a program that does not know it', () => {
    const decrees = [
      petition(1, 1, leaseBody(1_000)),
      petition(1, 2, putBody('k', 'v', 7)),
      encodeEnvelope({ kind: 'presides', ballot: [3, 'beta', 1] }),
      encodeEnvelope({ kind: 'expire', ballot: [3, 'beta', 1], leases: [1] }),
      encodeEnvelope({ kind: 'inquire', time: 0, uniqueId: 0, body: renewQuestion([1]) }),
    ]
    for (const [level, ops] of [
      [1, 'put, delete, cas'],
      [2, 'put, delete, cas, limit'],
    ] as const) {
      const { executor, pass } = parliament(level)
      const outcomes = decrees.map(pass)
      expect(outcomes.map(({ kind }) => kind)).toEqual(['answered', 'answered', 'unreadable', 'unreadable', 'answered'])
      const answers = outcomes.flatMap((outcome) => (outcome.kind === 'answered' ? [jsonOf(outcome.bytes)] : []))
      expect(answers).toEqual([
        { refused: `not an operation of this law: "op" is none of ${ops}` },
        { version: 3 },
        { refused: 'not a question to this law: "op" is not get' },
      ])
      expect(executor.inquire(getQuestion('k'))).toMatchObject({ kind: 'answered' })
    }
  })
})
