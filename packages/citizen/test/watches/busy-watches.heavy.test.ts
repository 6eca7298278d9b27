import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { Touch } from '../../src/connection/touch.ts'
import { Inbox } from '../../src/watches/inbox.ts'
import { WatchFeed } from '../../src/watches/watch-feed.ts'

const KIB = 1024

test.each([
  ['keeps up', true, 0, 2_048],
  ['lags', true, 1, 512],
  ['keeps up, but may not have more room', false, 0, 512],
])('the credit of a reader that %s', (_, mayGrow, unread, mostKiB) => {
  let [credit, most] = [0, 0]
  const inbox = new Inbox<null>(
    (bytes) => {
      credit += bytes
      most = Math.max(most, credit + inbox.bytes)
    },
    () => mayGrow,
  )
  credit = inbox.renewCredit()
  for (let i = 0; i < 100; i++) {
    credit += inbox.bytes
    inbox.add(null, new Uint8Array(100_000))
    credit -= inbox.bytes
    if (i >= unread) inbox.take()
  }
  expect(most).toBe(mostKiB * KIB)
})

test.each([
  [4, true],
  [5, false],
])('with %i watches of one citizen, their credit grows: %s', async (count, grows) => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const watches = Array.from({ length: count }, () => citizen.watch({ key: 'large' }))
  const more = jest.spyOn(WatchFeed.prototype, 'more')
  for (const watch of watches)
    void (async () => {
      for await (const _ of watch);
    })()
  for (let i = 0; i < 10; i++) await settled(island, citizen.put('large', 'x'.repeat(100_000)))
  const grants = more.mock.calls.map(([, bytes]) => bytes)
  more.mockRestore()
  expect(grants.length).toBeGreaterThan(count)
  expect(Math.max(...grants) > 512 * KIB).toBe(grows)
})

/** A watch at a follower, which notes when each change arrives. */
async function setUp() {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const [writer, reader] = [citizenOf(island, [president.name]), citizenOf(island, [follower.name, president.name])]
  const events = reader.watch({ prefix: '' })
  await settled(island, events.next())
  const arrivals: number[] = []
  void (async () => {
    for await (const { kind } of events) if (kind === 'change') arrivals.push(island.clock.now())
  })()
  return { island, follower, writer, arrivals }
}

test('a watch of large values that runs out of credit needs no read of the ledger', async () => {
  const { island, follower, writer, arrivals } = await setUp()
  island.delayMs = (from, to) => (from === 'citizen' && to === follower.name ? 5 : 0)
  await island.pass(500)
  const reads = jest.spyOn(follower.disk, 'readLater')
  await settled(island, Promise.all(Array.from({ length: 16 }, (_, i) => writer.put(`${i}`, 'x'.repeat(100_000)))))
  await island.until(() => arrivals.length === 16)
  expect(reads).not.toHaveBeenCalled()
})

test('a busy watch leaves a frozen priest within a second', async () => {
  const { island, follower, writer, arrivals } = await setUp()
  for (let i = 0; i < 150; i++) {
    if (i === 10) follower.freeze()
    await settled(island, writer.put('tick', ''))
    await island.pass(20)
  }
  expect(arrivals).toHaveLength(150)
  expect(Math.max(...arrivals.map((at, i) => at - (arrivals[i - 1] ?? at)))).toBeLessThan(1_000)
})

test.each([
  ['add a check at most every 2.5 s', null, 3, 4],
  ['add no check in a crowd', 3_000, 0, 1],
])('bursts of changes %s', async (_, paceMs, least, most) => {
  const { paced } = Touch.prototype
  const pacing = jest.spyOn(Touch.prototype, 'paced').mockImplementation(function (this: Touch, tookMs) {
    paced.call(this, tookMs, paceMs)
  })
  const checks = jest.spyOn(WatchFeed.prototype, 'checked')
  const { island, writer } = await setUp()
  await island.pass(2_500)
  checks.mockClear()
  for (let burst = 0; burst < 25; burst++) {
    for (let i = 0; i < 5; i++) void writer.put('tick', '')
    await island.pass(400)
  }
  const { length } = checks.mock.calls
  for (const spy of [checks, pacing]) spy.mockRestore()
  expect(length).toBeGreaterThanOrEqual(least)
  expect(length).toBeLessThanOrEqual(most)
})

test('two watches of one citizen that have both run out of credit each give every change', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const watches = [citizen.watch({ key: 'large' }), citizen.watch({ key: 'large' })]
  for (const watch of watches) await settled(island, watch.next())
  const written: number[] = []
  for (let i = 0; i < 20; i++) written.push((await settled(island, citizen.put('large', 'x'.repeat(100 * KIB)))).decree)
  // Every 5 s the priest says up to which decree the other watches are complete.
  await island.pass(6_000)
  for (const watch of watches) {
    const told: number[] = []
    for (let reached = 0; reached < Math.max(...written);) {
      const { value: event } = await settled(island, watch.next())
      if (event.kind === 'change') told.push(event.decree)
      reached = event.decree
    }
    expect(told).toEqual(written)
  }
})
