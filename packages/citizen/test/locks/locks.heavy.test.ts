import type { Citizen, Leader } from '@paxon/citizen'
import { MemoryNetwork, type Network } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Locks, leases and elections with real priests, which tell waiters of their turn and end what nobody renews. */

const NAMES = ['alpha', 'beta', 'gamma'] as const
const TTL = 2_000

/** Citizens on hosts of their own, and a function that cuts one off from all priests. */
async function setUp(count = 2) {
  const island = await Island.founded(...NAMES)
  const citizens = Array.from({ length: count }, (_, i) =>
    citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, `citizen-${i}`) }),
  )
  const cut = (i: number) => {
    for (const name of NAMES) {
      island.hub.cut(name, `citizen-${i}`)
      island.hub.cut(`citizen-${i}`, name)
    }
  }
  const [ada, bob] = citizens
  if (ada === undefined || bob === undefined) throw new Error('there must be two citizens')
  return {
    island,
    citizens,
    ada,
    bob,
    cut,
    pause: (ms: number) => new Promise<void>((done) => island.clock.after(ms, done)),
  }
}

test('who waits is told of its turn at once, and waiting costs no decrees', async () => {
  const { island, ada, bob } = await setUp()
  const held = await settled(island, ada.acquire('l'))
  const waiting = bob.acquire('l')
  await island.pass(500)
  const { passed } = island.president.status
  await island.pass(3_000)
  expect(island.president.status.passed).toBe(passed)
  const releasedAt = island.clock.now()
  void held.release()
  const next = await settled(island, waiting)
  expect(island.clock.now() - releasedAt).toBeLessThan(100)
  expect(next.token).toBeGreaterThan(held.token)
  // One decree has freed the lock and named the next holder.
  expect(next.token).toBe(passed + 1)
})

test('who waits is told at once also if no priest had served its watch by the deadline', async () => {
  const { island, ada } = await setUp()
  const inner = new MemoryNetwork(island.hub, 'bob')
  let isFull = false
  const network: Network = {
    dial: (options, done) => {
      if (!isFull) return inner.dial(options, done)
      return island.clock.after(1, () => done(null, { kind: 'unreachable', message: 'full' }))
    },
    listen: (options, done) => inner.listen(options, done),
  }
  const bob = citizenOf(island, NAMES, { network, deadlineMs: 1_000 })
  await settled(island, bob.put('x', 'y'))
  const held = await settled(island, ada.acquire('l'))
  // Bob has a connection for its calls, and gets none for its watch.
  isFull = true
  const waiting = bob.acquire('l', { ttlMs: 3_600_000 })
  await island.pass(2_000)
  isFull = false
  await island.pass(2_000)
  void held.release()
  expect((await settled(island, waiting, 1_000)).token).toBeGreaterThan(held.token)
})

test('20 contenders with 10 ms of work each are done within a second, one after another', async () => {
  const { island, citizens, pause } = await setUp(20)
  await Promise.all(citizens.map((citizen) => settled(island, citizen.put('x', 'y'))))
  let working = 0
  const work = async () => {
    working += 1
    expect(working).toBe(1)
    await pause(10)
    working -= 1
  }
  const beganAt = island.clock.now()
  await settled(island, Promise.all(citizens.map((citizen) => citizen.lock('l', work))))
  expect(island.clock.now() - beganAt).toBeLessThan(1_000)
})

test('a lock outlives the president, and its token stays', async () => {
  const { island, ada, bob } = await setUp()
  const held = await settled(island, ada.acquire('l', { ttlMs: 10_000 }))
  const waiting = bob.acquire('l')
  await island.pass(500)
  island.president.kill()
  await island.pass(20_000)
  expect(held.signal.aborted).toBe(false)
  const still = ada.transact({ if: [{ held: 'l', token: held.token }], then: [] })
  expect(await settled(island, still)).toMatchObject({ ok: true })
  void held.release()
  expect((await settled(island, waiting)).token).toBeGreaterThan(held.token)
})

test('the next holder works only after one that is cut off was told to stop', async () => {
  const { island, ada, bob, cut } = await setUp()
  const held = await settled(island, ada.acquire('l', { ttlMs: TTL }))
  const waiting = bob.acquire('l', { ttlMs: TTL })
  await island.pass(5 * TTL)
  expect(held.signal.aborted).toBe(false)
  const cutAt = island.clock.now()
  cut(0)
  let toldAt = Number.POSITIVE_INFINITY
  held.signal.addEventListener('abort', () => {
    toldAt = island.clock.now()
  })
  await settled(island, waiting)
  expect(toldAt).toBeLessThanOrEqual(cutAt + 0.8 * TTL + 1)
  expect(island.clock.now()).toBeGreaterThan(toldAt + 0.1 * TTL)
  expect(island.clock.now()).toBeLessThan(cutAt + 2 * TTL)
})

test('the keys of a lease are deleted when its owner is gone, and not before', async () => {
  const { island, ada, bob, cut } = await setUp()
  const lease = await settled(island, ada.lease({ ttlMs: TTL }))
  await settled(island, ada.put('nodes/a', 'here', { lease }))
  await island.pass(3 * TTL)
  expect(await settled(island, bob.get('nodes/a'))).toMatchObject({ value: 'here' })
  cut(0)
  await island.pass(2 * TTL)
  expect(await settled(island, bob.get('nodes/a'))).toMatchObject({ value: null })
  expect(lease.signal.aborted).toBe(true)
})

test('leaders() gives each leader once, and null while there is none, until its signal aborts', async () => {
  const { island, ada, bob, pause } = await setUp()
  const end = new AbortController()
  const seen: (Leader | null)[] = []
  const following = (async () => {
    for await (const leader of ada.leaders('l', { signal: end.signal })) seen.push(leader)
  })()
  await island.until(() => seen.length === 1)
  const tokens: number[] = []
  const lead = (citizen: Citizen, value: string) =>
    citizen.lock(
      'l',
      async ({ token }) => {
        tokens.push(token)
        await pause(100)
      },
      { value },
    )
  await settled(island, Promise.all([lead(ada, 'ada'), lead(bob, 'bob')]))
  await island.until(() => seen.length === 4)
  end.abort()
  await settled(island, following)
  const [first, second] = tokens
  expect(seen).toEqual([null, { value: 'ada', token: first }, { value: 'bob', token: second }, null])
})

test('leaders() can be left while the same program goes on leading', async () => {
  const { island, ada } = await setUp()
  const leaders = ada.leaders('l')
  expect((await settled(island, leaders.next())).value).toBeNull()
  const next = leaders.next()
  const left = Promise.all([next, leaders.return?.()])
  expect(await settled(island, left)).toEqual([
    { done: true, value: undefined },
    { done: true, value: undefined },
  ])
})

describe('with priests that are 300 ms apart', () => {
  const WRITE_MS = 600

  let island: Island
  let ada: Citizen
  beforeAll(async () => {
    island = await Island.founded(...NAMES)
    const isPriest = (host: string) => NAMES.some((name) => name === host)
    island.delayMs = (from, to) => (isPriest(from) && isPriest(to) ? WRITE_MS / 2 : 0)
    // The sudden distance causes an election.
    await island.pass(6_000)
    // At the president a lease begins in time, and only its first renewal is too late.
    ada = citizenOf(island, [island.president.name])
    await settled(island, ada.acquire('taken', { ttlMs: 600_000 }))
  })

  test.each([
    ['free', undefined],
    ['tried', 0],
    ['taken', undefined],
  ])('a ttlMs of 1 s is refused after a few decrees: the lock %s, waitMs is %s', async (name, waitMs) => {
    const before = island.president.status.passed
    const refused = await failure(island, ada.acquire(name, { ttlMs: 1_000, waitMs }))
    expect(refused).toEqual(said('LEASE_ENDED', 'none', /1000 ms.*ttlMs/))
    expect(island.president.status.passed - before).toBeLessThan(20)
  })

  test('a ttlMs of ten times what a write takes is granted, and kept', async () => {
    const held = await settled(island, ada.acquire('kept', { ttlMs: 10 * WRITE_MS }))
    await island.pass(8_000)
    expect(await settled(island, held.release())).toBe(true)
  })
})
