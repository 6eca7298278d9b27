import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { samplesOf } from '../../../testing/scrape.ts'

const NAMES = ['alpha', 'beta', 'gamma']

/** Three priests that are 1 ms apart, and have declared delta their standby. It is 100 ms away, and not started. */
async function twoSites() {
  const island = await Island.foundedWith({ standby: 'delta' }, ...NAMES)
  island.delayMs = (from, to) => ([from, to].includes('delta') ? 100 : 1)
  const citizen = citizenOf(island, NAMES, { learn: false })
  /** Writes for this long. @returns how long the slowest write took */
  const write = async (ms: number) => {
    let slowest = 0
    for (const end = island.clock.now() + ms; island.clock.now() < end; await island.pass(20)) {
      const began = island.clock.now()
      await settled(island, citizen.put('k', 'v'))
      slowest = Math.max(slowest, island.clock.now() - began)
    }
    return slowest
  }
  await write(1_000)
  return { island, citizen, write, delta: island.host('delta'), lag: () => island.president.status.standbyLagMs }
}

test('the far standby slows no write, whether it catches up, follows or hangs', async () => {
  const { write, delta } = await twoSites()
  const alone = await write(6_000)
  void delta.start({ noSeat: true })
  expect(await write(4_000)).toBeLessThanOrEqual(alone)
  expect(delta.status.applied).toBeGreaterThan(50)
  delta.disk.hang()
  expect(await write(2_000)).toBeLessThanOrEqual(alone)
})

test('the lag is unknown at first, then about a round trip, and grows through an election while the standby is cut off', async () => {
  const { island, write, delta, lag } = await twoSites()
  const metric = async () => samplesOf(await island.president.priest.metrics()).paxon_standby_lag_seconds
  expect([lag(), await metric()]).toEqual([null, Number.POSITIVE_INFINITY])
  void delta.start({ noSeat: true })
  await write(5_000)
  expect(lag()).toBeGreaterThanOrEqual(200)
  expect(lag()).toBeLessThan(1_200)
  expect(await metric()).toBe((lag() ?? 0) / 1_000)
  expect(island.follower.status).not.toHaveProperty('standbyLagMs')

  delta.priest.setPresent(false)
  await island.pass(3_000)
  await settled(island, citizenOf(island, NAMES).preside(island.follower.name))
  await island.pass(1_000)
  expect(lag()).toBeGreaterThan(3_500)
  delta.priest.setPresent(true)
  await island.until(() => (lag() ?? Number.NaN) < 500)
})

test('a standby whose disk hangs falls behind', async () => {
  const { write, delta, lag } = await twoSites()
  void delta.start({ noSeat: true })
  await write(4_000)
  delta.disk.hang()
  await write(4_000)
  expect(lag()).toBeGreaterThan(3_000)
})

test('a standby has no lag while it has a seat, and is measured again once it is removed from the roll', async () => {
  const { island, citizen, write, delta, lag } = await twoSites()
  void delta.start({ noSeat: true, lastResort: true })
  await settled(island, citizen.changeRoll({ add: ['delta'] }))
  await write(500)
  expect(lag()).toBeUndefined()
  await settled(island, citizen.changeRoll({ remove: ['delta'] }))
  await write(5_000)
  expect(lag()).toBeLessThan(3_000)
  await island.pass(5_000)
  expect(lag()).toBeLessThan(500)
})
