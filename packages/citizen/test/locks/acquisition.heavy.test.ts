import type { Citizen } from '@paxon/citizen'
import { ACQUIRE_LEVEL } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, said } from '../../../../testing/citizen/citizen.ts'
import {
  errorReply,
  FakeParliament,
  FakePriest,
  type Script,
  serving,
  withStore,
} from '../../../../testing/citizen/fake-priest.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { World } from '../../../../testing/citizen/world.ts'

/** A request for a lock begins its own lease, if it finds none to share. */

const HOUR = { ttlMs: 3_600_000 }

async function setUp(...options: Parameters<typeof twoPrograms>) {
  const programs = await twoPrograms(...options)
  const { island, ada, bob, soon } = programs
  await soon(Promise.all([ada.put('ada', ''), bob.put('bob', '')]))
  await island.pass(100)
  const delay = (toPriestMs: number, backMs: number) => {
    island.delayMs = (from, to) => (from === 'ada' ? toPriestMs : to === 'ada' ? backMs : 0)
  }
  return { ...programs, delay, usedBytes: () => island.president.status.store?.usedBytes }
}

test('a free lock takes one request, and later locks share its lease', async () => {
  const { island, ada, soon, delay, holders } = await setUp()
  delay(50, 50)
  const begunAt = island.clock.now()
  await soon(ada.acquire('a', { value: 'me' }).then(() => ada.acquire('b')))
  expect(island.clock.now() - begunAt).toBeLessThan(250)
  const [a] = await holders('a')
  expect([a.value, await holders('b')]).toMatchObject(['me', [{ lease: a.lease }]])
})

test('readers and holders of permits get what they ask for', async () => {
  const { ada, bob, soon, holders } = await setUp()
  for (const one of [ada, bob]) await soon(one.acquire('read', { mode: 'shared', ttlMs: 20_000, waitMs: 0 }))
  for (const one of [ada, bob]) await soon(one.acquire('two', { permits: 2, ttlMs: 30_000, waitMs: 0 }))
  expect([await holders('read'), await holders('two')]).toMatchObject([{ length: 2 }, { length: 2 }])
})

test('locks that are asked for together share one lease', async () => {
  const { ada, soon, holders } = await setUp()
  const names = ['a', 'b', 'c']
  await soon(Promise.all(names.map((name) => ada.acquire(name))))
  const leases = new Set()
  for (const name of names) leases.add((await holders(name))[0].lease)
  expect(leases.size).toBe(1)
})

test.each<[string, (ada: Citizen) => unknown]>([
  ['with no lease', () => {}],
  ['with a spare lease', (ada) => ada.lock('l', () => {})],
  ['beside a request for another lock', (ada) => void ada.acquire('free')],
  ['beside a failed try', (ada) => void ada.acquire('taken', { waitMs: 0 })],
  [
    'beside a request that is aborted',
    (ada) => {
      const stop = new AbortController()
      ada.acquire('free', { signal: stop.signal }).catch(() => {})
      queueMicrotask(() => queueMicrotask(() => stop.abort()))
    },
  ],
])('calls for one lock get it in their order, %s', async (_, before) => {
  const { ada, bob, soon } = await setUp()
  await soon(bob.acquire('taken'))
  const prepared = before(ada)
  if (prepared instanceof Promise) await soon(prepared)
  const order: number[] = []
  await soon(Promise.all([1, 2, 3].map((n) => ada.lock('l', () => order.push(n)))))
  expect(order).toEqual([1, 2, 3])
})

test('a failed try does not use up the deadline of a request beside it', async () => {
  const { ada, bob, soon, delay } = await setUp({ deadlineMs: 900 })
  await soon(bob.acquire('other'))
  delay(250, 250)
  const got = await soon(
    Promise.all([ada.acquire('other', { waitMs: 0 }), ada.acquire('l'), ada.acquire('m', { waitMs: 0 })]),
  )
  expect(got.map((held) => held?.name)).toEqual([undefined, 'l', 'm'])
})

test('a failed try leaves no lease, and many tries do not pass one at a time', async () => {
  const { island, ada, bob, soon, delay, usedBytes } = await setUp()
  const names = Array.from({ length: 20 }, (_, i) => `lock/${i}`)
  await soon(Promise.all(names.map((name) => bob.acquire(name))))
  const before = usedBytes()
  expect([await soon(ada.acquire('lock/0', { waitMs: 0 })), usedBytes()]).toEqual([null, before])
  delay(50, 50)
  const begunAt = island.clock.now()
  const got = await soon(Promise.all([...names, 'free'].map((name) => ada.acquire(name, { waitMs: 0 }))))
  expect(got.map((held) => held?.name)).toEqual([...names.map(() => undefined), 'free'])
  expect(island.clock.now() - begunAt).toBeLessThan(400)
})

test('a waiter gets the lock when its holder releases it', async () => {
  const { island, ada, bob, soon } = await setUp()
  const first = await soon(bob.acquire('l'))
  const waiting = ada.acquire('l')
  await island.pass(30_000)
  await soon(first.release())
  expect((await soon(waiting)).token).toBeGreaterThan(first.token)
})

test('a request that is aborted before its answer frees the lock within one more write', async () => {
  const { island, ada, delay, holders, usedBytes } = await setUp()
  const before = usedBytes()
  delay(10, 500)
  const stop = new AbortController()
  const asking = failure(island, ada.acquire('l', { ...HOUR, signal: stop.signal }))
  await island.until(() => usedBytes() !== before)
  stop.abort()
  expect(await asking).toEqual(said('ABORTED', 'unknown'))
  await island.pass(30)
  expect([await holders('l'), usedBytes()]).toEqual([[], before])
})

test('the abort of one request does not fail another that has waited for its lease', async () => {
  const { island, ada, soon, delay, holders } = await setUp()
  delay(10, 10)
  const stop = new AbortController()
  ada.acquire('a', { ...HOUR, deadlineMs: 90, signal: stop.signal }).catch(() => {})
  const other = ada.acquire('b', { ...HOUR, deadlineMs: 90 })
  await island.pass(5)
  stop.abort()
  const { token } = await soon(other)
  expect([await holders('a'), await holders('b')]).toMatchObject([[], [{ token }]])
})

test('a web lock whose request was aborted is free for the next request, also if its end is refused once', async () => {
  const world = new World(1)
  let ends = 0
  const script: Script = (request, priest, connection) => {
    const body = request.type === 'petition' ? Buffer.from(request.body) : ''
    if (body.includes('"abandon"') && ends++ === 0) return errorReply(request.id, 'OVERLOADED')
    const reply = serving(request, priest, connection)
    return body.includes('"wait":true') ? null : reply
  }
  const alpha = new FakePriest(world, 'alpha', new FakeParliament(undefined, ACQUIRE_LEVEL), {
    script: withStore(script),
  })
  const { locks } = world.citizen({ at: alpha.url })
  const stop = new AbortController()
  locks.request('l', { signal: stop.signal }, () => {}).catch(() => {})
  await world.pass(100)
  stop.abort()
  expect([await world.until(locks.request('l', { ifAvailable: true }, (lock) => lock?.name)), ends]).toEqual(['l', 2])
})

test('a request whose answer is lost in an outage frees the lock afterwards', async () => {
  const { island, ada, holders } = await setUp()
  island.hub.cut('alpha', 'ada')
  expect(await failure(island, ada.acquire('l', HOUR))).toEqual(said('OUTCOME_UNKNOWN', 'unknown'))
  island.hub.mend('alpha', 'ada')
  await island.pass(15_000)
  expect(await holders('l')).toEqual([])
})

test.each([
  ['arrives in time', 100],
  ['comes too late', 1_500],
])('a client that ends while its answer %s leaves no lock', async (_, backMs) => {
  const { island, ada, soon, delay, holders } = await setUp({ deadlineMs: 1_000 })
  delay(0, backMs)
  ada.acquire('l', { ...HOUR, deadlineMs: 20_000 }).catch(() => {})
  await island.pass(10)
  expect(await holders('l')).toHaveLength(1)
  await soon(ada[Symbol.asyncDispose]())
  await island.pass(100)
  expect(await holders('l')).toEqual([])
})

// After 900 ms, the lease is renewed before the lock is handed over.
test.each([700, 900])(
  'a lock counts as lost before another gets it, however late its answer was: %d ms',
  async (ms) => {
    const { island, ada, bob, soon, cut, delay } = await setUp()
    delay(0, ms)
    const asking = ada.acquire('l', { ttlMs: 2_000 })
    await island.pass(100)
    delay(0, 700)
    await island.pass(ms - 50)
    island.hub.cut('ada', 'alpha')
    const held = await soon(asking)
    cut('ada')
    let lostAt = Number.POSITIVE_INFINITY
    held.signal.onabort = () => {
      lostAt = island.clock.now()
    }
    await soon(bob.acquire('l'))
    expect(island.clock.now() - lostAt).toBeGreaterThanOrEqual(400)
  },
)

test.each([
  ['is renewed before its work begins', 7_900, true],
  ['is taken anew if it has expired', 14_000, false],
])('a lock whose answer an outage has delayed %s', async (_, outageMs, isSame) => {
  const { island, ada, soon, holders } = await setUp()
  island.hub.cut('alpha', 'ada')
  const asking = ada.acquire('l', { deadlineMs: 30_000, waitMs: 0 })
  await island.pass(100)
  const [first] = await holders('l')
  await island.pass(outageMs - 100)
  island.hub.mend('alpha', 'ada')
  const held = await soon(asking)
  island.hub.cut('alpha', 'ada')
  await island.pass(7_000)
  expect([held.token === first.token, held.signal.aborted]).toEqual([isSame, false])
})

test('a lock that was freed while its answer was late is not handed over', async () => {
  const { island, ada, bob, soon, holders } = await setUp()
  island.hub.cut('alpha', 'ada')
  const asking = ada.acquire('l', { waitMs: 0 })
  await island.pass(100)
  const [{ token }] = await holders('l')
  await soon(bob.freeLock('l', { token }))
  await soon(bob.acquire('l'))
  await island.pass(5_000)
  island.hub.mend('alpha', 'ada')
  expect(await soon(asking)).toBeNull()
})

test('the first call of a new client takes a lock below the feature level of that operation too', async () => {
  const { island, soon, holders } = await twoPrograms({}, { holdLevel: 10 })
  const newcomer = citizenOf(island, ['alpha'], { network: new MemoryNetwork(island.hub, 'newcomer') })
  const { token } = await soon(newcomer.acquire('l'))
  expect([island.president.status.level, await holders('l')]).toMatchObject([10, [{ token }]])
})

test('a client that ends in an outage waits to free the lock of an unanswered request', async () => {
  const { island, ada, soon, cut, mend, holders } = await setUp()
  island.hub.cut('alpha', 'ada')
  const asking = ada.acquire('l', { ...HOUR, deadlineMs: 20_000 }).catch(() => {})
  await island.pass(100)
  expect(await holders('l')).toHaveLength(1)
  cut('ada')
  const ending = ada[Symbol.asyncDispose]()
  await soon(asking)
  await island.pass(100)
  mend('ada')
  await soon(ending)
  await island.pass(100)
  expect(await holders('l')).toEqual([])
})
