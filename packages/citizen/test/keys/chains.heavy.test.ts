import type { Citizen, CitizenOptions } from '@paxon/citizen'
import { KeyValueLaw } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.ts'
import { Island } from '../../../../testing/priest/island.ts'

const ROUND_TRIP_MS = 40
const plusOne = (old: string | null) => String(Number(old ?? 0) + 1)
const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i))
const burst = (citizen: Citizen, count: number) => times(count, () => citizen.update('n', plusOne))
const valuesOf = (results: readonly { value: string | null }[]) => results.map(({ value }) => Number(value))

/** Three priests with disks that take no time. */
async function setUp() {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  for (const name of island.names) island.host(name).syncMs = () => 0
  island.delayMs = () => ROUND_TRIP_MS / 2
  const done = <T>(call: Promise<T>) => settled(island, call, 120_000)
  let count = 0
  const citizen = async (more: Partial<CitizenOptions> = {}) => {
    const network = new MemoryNetwork(island.hub, `citizen-${++count}`)
    const one = citizenOf(island, [island.president.name], { network, chance: island.chance, ...more })
    // This opens the session, and has the president make its first sweep.
    await done(one.increment('warm'))
    return one
  }
  const sleep = (ms: number) => new Promise<void>((resolve) => island.clock.after(ms, resolve))
  const roundTrips = async (work: () => Promise<unknown>) => {
    const began = island.clock.now()
    return Math.round(((await done(work().then(() => island.clock.now()))) - began) / ROUND_TRIP_MS)
  }
  /** A put that passes between the reads of updates that begin now and their first write. */
  const interfere = (rival: Citizen, value: string) => sleep(ROUND_TRIP_MS).then(() => rival.put('n', value))
  return { island, done, citizen, sleep, roundTrips, interfere, ada: await citizen(), bob: await citizen() }
}

test('each update of a chain has its own decree, version, event and line in the history', async () => {
  const { done, ada, bob, roundTrips } = await setUp()
  const mirror = bob.mirror({ prefix: 'n' })
  await done(mirror.ready)
  const seen: unknown[] = []
  mirror.onChange(() => seen.push(mirror.get('n')))
  let results: Awaited<ReturnType<Citizen['update']>>[] = []
  expect(await roundTrips(async () => (results = await Promise.all(burst(ada, 32))))).toBe(4)
  const first = results[0]?.decree ?? 0
  expect(results).toEqual(times(32, (i) => ({ decree: first + i, version: first + i, value: `${i + 1}` })))
  const history = async () => {
    const lines: unknown[] = []
    for await (const { decree, value, operation } of bob.history({ key: 'n' })) lines.push([decree, value, operation])
    return lines
  }
  expect(await done(history())).toEqual(results.map(({ version, value }) => [version, value, 'cas']))
  expect(seen).toEqual(results.map(({ value }) => value))
})

test.each([
  ['33 updates, since the next chain reads anew', 8, 33, 1],
  ['96 updates', 12, 96, 1],
  ['4 values of 20,000 characters', 8, 4, 20_000],
  ['4 values of 40,000 characters, which go one by one', 10, 4, 40_000],
])('%s take %i round trips', async (_, expected, count, length) => {
  const { ada, roundTrips } = await setUp()
  const change = (old: string | null) => plusOne(old).padStart(length, '0')
  expect(await roundTrips(() => Promise.all(times(count, () => ada.update('n', change))))).toBe(expected)
})

test("after a rival's write of the same value, each function runs once more, in the order of the calls", async () => {
  const { done, ada, bob, interfere } = await setUp()
  const change = jest.fn(plusOne)
  void interfere(bob, '1')
  const results = await done(Promise.all(times(8, () => ada.update('n', change))))
  expect(valuesOf(results)).toEqual(times(8, (i) => i + 2))
  expect(change).toHaveBeenCalledTimes(16)
})

test('a function that throws or changes nothing counts only once the value that it has seen is committed', async () => {
  const { done, ada, bob, interfere } = await setUp()
  const fail = (old: string | null) => Promise.reject(new Error(`${old}`))
  const updates = () =>
    Promise.all([
      ada.update('n', plusOne),
      ada.update('n', fail).catch(({ message }) => ({ value: message })),
      ada.update('n', (old) => old),
      ada.update('n', plusOne),
    ])
  expect(valuesOf(await done(updates()))).toEqual([1, 1, 1, 2])
  void interfere(bob, '10')
  expect(valuesOf(await done(updates()))).toEqual([11, 11, 11, 12])
})

test('an abort of a write under way loses no other update, and lets none pass twice', async () => {
  const { done, ada, sleep } = await setUp()
  const user = new AbortController()
  const append = (letter: string, signal?: AbortSignal) => ada.update('n', (old) => (old ?? '') + letter, { signal })
  const all = [append('a'), append('b', user.signal), append('c'), append('d')]
  void sleep(2.2 * ROUND_TRIP_MS).then(() => user.abort())
  expect(await done(Promise.allSettled(all))).toMatchObject([
    { value: { value: 'a' } },
    { reason: { code: 'ABORTED', outcome: 'unknown' } },
    { value: { value: 'abc' } },
    { value: { value: 'abcd' } },
  ])
})

test('an update whose predecessor is aborted before it is sent starts over', async () => {
  const { done, island } = await setUp()
  // Once the priest's offer is too old, the writes wait in the client's queue for a session.
  const ada = citizenOf(island, [island.president.name])
  await done(ada.status())
  await island.pass(10_000)
  const user = new AbortController()
  const first = ada
    .update('n', () => 'never', { signal: user.signal })
    .catch(({ code, outcome }) => `${code} ${outcome}`)
  const seen: unknown[] = []
  const second = ada.update('n', (old) => {
    if (seen.push(old) === 1) island.clock.after(1, () => user.abort())
    return `after ${old}`
  })
  expect(await done(Promise.all([first, second]))).toMatchObject(['ABORTED none', { value: 'after null' }])
  expect(seen).toEqual(['never', null])
})

test('a chain keeps a time to live, gives leases, and stops at a lock that is not held', async () => {
  const { done, ada, roundTrips } = await setUp()
  await done(ada.put('n', '0', { ttlMs: 60_000 }))
  const lease = await done(ada.lease({ ttlMs: 60_000 }))
  const lock = await done(ada.acquire('lock'))
  if (lock === null) throw new Error('the lock is free')
  const fenced = () => times(8, () => ada.update('n', plusOne, { lease, lock }))
  expect(await roundTrips(() => Promise.all(fenced()))).toBe(4)
  expect(await done(ada.get('n'))).toMatchObject({ value: '8', lease: lease.id, ttlMs: expect.any(Number) })
  await done(lock.release())
  const ends = [ada.update('n', plusOne, { lease }), ...fenced(), ada.update('n', plusOne, { lease })]
  const told = await done(
    Promise.all(
      ends.map((end) =>
        end.then(
          ({ value }) => value,
          ({ code }) => code,
        ),
      ),
    ),
  )
  expect(told).toEqual(['9', ...Array(8).fill('LEASE_ENDED'), '10'])
})

test('a deletion waits for the commit of what it has seen, and keepLease and atomically see only that', async () => {
  const { done, ada, bob, interfere } = await setUp()
  const seen: unknown[] = []
  const noting = (old: string | null) => {
    seen.push(old)
    return plusOne(old)
  }
  void interfere(bob, '10')
  const all = [
    ...burst(ada, 2),
    ada.update('n', (old) => (old === '2' ? null : plusOne(old))),
    ada.update('n', noting, { keepLease: true }),
    ...burst(ada, 2),
    ada.atomically(async (tx) => tx.put('n', noting((await tx.get('n')).value))),
  ]
  await done(Promise.all(all))
  expect(seen).toEqual([null, '13', '16'])
  expect(
    await done(Promise.all([ada.update('n', plusOne), ada.update('n', () => null), ...burst(ada, 1)])),
  ).toMatchObject([{ value: '18' }, { value: null }, { value: '1' }])
})

test('a function that hangs holds up the rest of its chain for a second', async () => {
  const { ada, roundTrips } = await setUp()
  const updates = () => {
    const first = ada.update('n', plusOne)
    ada.update('n', () => new Promise(() => {})).catch(() => {})
    return Promise.all([first, ...burst(ada, 8)])
  }
  expect(await roundTrips(updates)).toBe(2 + 1_000 / ROUND_TRIP_MS + 4)
})

test('a team may chain, and a priest that has replayed the chain has the same history and past', async () => {
  const island = await RightsIsland.with({ shop: { write: ['n'] } })
  const [shop, owner] = [island.as('shop', island.president), island.as('shared', island.president)]
  const change = jest.fn(plusOne)
  await settled(island, owner.put('n', '0'))
  const results = await settled(island, Promise.all(times(4, () => shop.update('n', change))))
  expect(change).toHaveBeenCalledTimes(4)
  const { follower } = island
  follower.kill()
  void follower.start({ secret: SECRET })
  const reader = island.as('shared', follower)
  const read = async () => {
    await reader.get('n')
    const lines: unknown[] = []
    for await (const { value, who, operation } of reader.history({ key: 'n' })) lines.push([value, who, operation])
    return [lines, (await reader.past({ key: 'n' }, { before: results[3]?.decree ?? 0 }).next()).value]
  }
  expect(await settled(island, read())).toMatchObject([
    [['0', null, 'put'], ...times(4, (i) => [`${i + 1}`, 'shop', 'cas'])],
    { value: '3', lifetime: 'permanent' },
  ])
  island.closeCitizens()
})

test('a subclass of the store, which sees no sessions, gets its updates one by one', async () => {
  const law = new (class extends KeyValueLaw {})()
  const apply = jest.spyOn(law, 'apply')
  const island = await Island.foundedWith({ law }, 'alpha')
  expect(valuesOf(await settled(island, Promise.all(burst(citizenOf(island, ['alpha']), 3))))).toEqual([1, 2, 3])
  expect(apply.mock.calls.map(([body]) => JSON.parse(Buffer.from(body).toString()).op)).toEqual(['cas', 'cas', 'cas'])
})

test('no update is lost or passes twice when the president dies under a chain', async () => {
  const { island, done, citizen, sleep } = await setUp()
  const ada = await citizen({ at: island.names.map((name) => island.host(name).url), deadlineMs: 60_000 })
  const all = Promise.all(burst(ada, 100))
  await done(sleep(3.2 * ROUND_TRIP_MS))
  island.president.kill()
  expect(valuesOf(await done(all)).sort((a, b) => a - b)).toEqual(times(100, (i) => i + 1))
})

// In the next two tables, the last column has the round trips that the same load takes without chains.
test.each([
  [4, 3, 196],
  [32, 1, 520],
])('8 clients with %i updates at a time are faster than without chains', async (each, rounds, unchained) => {
  const { done, citizen, roundTrips, ada } = await setUp()
  const all = await Promise.all(times(8, () => citizen({ deadlineMs: 120_000 })))
  const loop = async (one: Citizen) => {
    for (let i = 0; i < rounds; i++) await one.update('n', plusOne)
  }
  const count = await roundTrips(() => Promise.all(all.flatMap((one) => times(each, () => loop(one)))))
  expect(await done(ada.get('n'))).toMatchObject({ value: `${8 * each * rounds}` })
  expect(count).toBeLessThan(unchained / 2)
})

test.each([
  [3, 0, 93],
  [40, 0, 93],
  [3, 100, 55],
])(
  'a client beside %i endless loops, whose functions take %i ms, waits no longer than without chains',
  async (loops, ms, unchained) => {
    const { done, citizen, roundTrips, sleep } = await setUp()
    const [busy, quiet] = [await citizen({ deadlineMs: 120_000 }), await citizen({ deadlineMs: 120_000 })]
    let isOver = false
    const stream = times(loops, async (i) => {
      await sleep(31 * i)
      while (!isOver) await busy.update('n', (old) => (ms > 0 ? sleep(ms).then(() => plusOne(old)) : plusOne(old)))
    })
    await done(sleep(1_500))
    let count = 0
    for (let i = 0; i < 10; i++) {
      await done(sleep(17 * i))
      count += await roundTrips(() => quiet.update('n', plusOne))
    }
    isOver = true
    await done(Promise.all(stream))
    // Each of the ten figures is rounded.
    expect(count).toBeLessThanOrEqual(unchained + 1)
  },
)
