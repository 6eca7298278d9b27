import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

/** A lease that was made for locks, and holds none any more, takes memory in the store until it is ended. */

const DAY_MS = 86_400_000

async function setUp() {
  const programs = await twoPrograms()
  const { island, ada, soon } = programs
  const burst = (size: number, ttlMs = DAY_MS) =>
    soon(Promise.all(Array.from({ length: size }, () => ada.lock('job', () => {}, { ttlMs }))))
  const usedBytes = () => Number(island.president.status.store?.usedBytes)
  await soon(ada.lease({ ttlMs: DAY_MS }))
  const leaseBytes = usedBytes()
  /** Without the program's own. The first lease of a burst has a handle, which takes less memory than a lease. */
  const spareLeases = () => Math.floor(usedBytes() / leaseBytes) - 1
  return { ...programs, burst, usedBytes, spareLeases }
}

test('a client keeps 64 spare leases, and none when it is disposed', async () => {
  const { island, ada, soon, burst, usedBytes, spareLeases } = await setUp()
  for (let round = 0; round < 3; round++) await burst(200)
  await island.pass(1_000)
  expect(spareLeases()).toBe(64)
  await soon(ada[Symbol.asyncDispose]())
  await island.pass(1_000)
  expect(usedBytes()).toBe(0)
})

test('a spare lease ends after half its TTL, and an unused one of the program does not', async () => {
  const { island, ada, soon, burst, spareLeases } = await setUp()
  const own = await soon(ada.lease({ ttlMs: 20_000 }))
  await burst(3, 20_000)
  await island.pass(9_000)
  expect(spareLeases()).toBe(4)
  await island.pass(3_000)
  expect([spareLeases(), own.signal.aborted]).toEqual([1, false])
})

test('a lease that leaves the pool keeps its lock', async () => {
  const { island, ada, soon, burst, holders } = await setUp()
  const held = await soon(ada.acquire('kept', { ttlMs: 60_000 }))
  await burst(200)
  await island.pass(1_000)
  expect([held.signal.aborted, await holders('kept')]).toMatchObject([false, [{ token: held.token }]])
})

test('spare leases do not hold up the end of a client for a whole outage', async () => {
  const { island, bob, soon, cut } = await twoPrograms()
  await soon(bob.lock('job', () => {}))
  cut('bob')
  const begunAt = island.clock.now()
  await soon(bob[Symbol.asyncDispose]())
  expect(island.clock.now() - begunAt).toBeLessThan(3_000)
})
