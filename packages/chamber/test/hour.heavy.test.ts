import { askClients, Citizen } from '@paxon/citizen'
import { decodeSamples, SAMPLE_MS } from '@paxon/wire'
import { failure, said, settled } from '../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET } from '../../../testing/citizen/rights-island.ts'
import { type Curve, hourOf, lifeOf } from '../src/live/hour.ts'
import { marksOf } from '../src/live/hour-marks.ts'

/** The samples of priests in memory, as the console puts them together. */

let island: RightsIsland
beforeEach(async () => {
  island = await RightsIsland.with({ billing: { write: [''], read: [''] } })
})
afterEach(() => island.closeCitizens())

const glance = (citizen: Citizen) => Citizen.glance(citizen, {}, 'samples')
const total = (curve: Curve = []) =>
  Math.round(curve.reduce((sum: number, rate) => sum + ((rate ?? 0) * SAMPLE_MS) / 1_000, 0))

async function lastHour() {
  await island.pass(2 * SAMPLE_MS)
  const end = Math.floor(island.clock.now())
  const lives = []
  for (const name of island.names) {
    const { samples = new Uint8Array() } = await settled(island, glance(island.as('shared', island.host(name))))
    lives.push(lifeOf(name, decodeSamples(samples), Math.floor(island.clock.now())))
  }
  return { ...hourOf(lives, end), ...marksOf(lives, { from: 0, to: end }) }
}

test('each write counts once, also if the president that took it is killed and catches up later', async () => {
  const { president, follower } = island
  const write = (citizen: Citizen, count: number) =>
    settled(island, Promise.all(Array.from({ length: count }, (_, at) => citizen.put(`k${at}`, 'v'))))
  await island.pass(3 * SAMPLE_MS)
  await write(island.as('shared', president), 100)
  await island.pass(3 * SAMPLE_MS)
  president.kill()
  await island.pass(3 * SAMPLE_MS)
  const citizen = island.as('shared', follower)
  await write(citizen, 50)
  for (let count = 0; count < 7; count++) await settled(island, citizen.get('k1'))
  await failure(island, island.as('billing', follower).accounts.list())
  await island.pass(3 * SAMPLE_MS)
  void president.start({ secret: SECRET })
  const { writes, priests, causes, happenings, usedBytes } = await lastHour()
  expect(total(writes)).toBe(150)
  expect([total(priests.get(follower.name)?.reads), total(priests.get(follower.name)?.refusals)]).toEqual([7, 1])
  expect(new Set(causes)).toEqual(new Set(['', 'FORBIDDEN']))
  expect(usedBytes.at(-1)).toBe(follower.status.store?.usedBytes)
  expect(priests.get(president.name)?.reads).toEqual([...Array(writes.length - 2).fill(null), 0, 0])
  expect(happenings.map(({ kind, subject }) => `${kind} ${subject}`)).toEqual([
    `return priest ${president.name}`,
    'election president',
    `absence priest ${president.name}`,
  ])
})

test('what the first priest of a rolling restart catches up on is no burst of writes', async () => {
  const { president, follower } = island
  follower.kill()
  const citizen = island.as('shared', president)
  await settled(island, Promise.all(Array.from({ length: 300 }, (_, at) => citizen.put(`k${at}`, 'v'))))
  for (const host of new Set([follower, ...island.names.map((name) => island.host(name))])) {
    host.kill()
    void host.start({ secret: SECRET })
    await island.pass(2 * SAMPLE_MS)
  }
  await settled(island, citizen.put('k', 'v'))
  expect(total((await lastHour()).writes)).toBe(1)
})

test('a frozen priest has a gap and is marked absent, and a sync shows while it hangs', async () => {
  const { president, follower } = island
  await island.pass(2 * SAMPLE_MS)
  follower.freeze()
  await island.pass(4 * SAMPLE_MS)
  follower.thaw()
  await island.pass(2 * SAMPLE_MS)
  follower.syncMs = () => 60_000
  await settled(island, island.as('shared', president).put('k', 'v'))
  const { priests, absences, sampled } = await lastHour()
  const [before, after] = sampled.get(follower.name) ?? []
  expect((after?.from ?? 0) - (before?.to ?? 0)).toBeGreaterThanOrEqual(4 * SAMPLE_MS)
  expect(absences.get(follower.name)?.[0]?.from).toBeLessThan((before?.to ?? 0) + 2_500)
  expect(priests.get(follower.name)?.syncMs.at(-1)).toBeGreaterThan(9_000)
  expect(priests.get(president.name)?.syncMs.at(-1)).toBeLessThan(100)
})

test('samples are refused to entries and accounts, and are in no other answer', async () => {
  const admin = island.as('shared', island.president)
  const { secret } = await settled(island, admin.accounts.add('shop', { write: [''] }))
  for (const team of [island.as('billing'), island.as('', island.president, { secret })])
    expect(await failure(island, glance(team))).toEqual(said('FORBIDDEN', 'none', /samples/))
  const { samples, status } = await settled(island, Citizen.glance(admin, {}, {}))
  expect([samples, Object.keys(status).filter((name) => /sample|view/.test(name))]).toEqual([undefined, []])
})

test.each(['president', 'follower'] as const)('a %s counts what has passed apart from what was tried', async (at) => {
  const admin = island.as('shared', island[at])
  const { secret } = await settled(island, admin.accounts.add('shop', { write: [''], rate: 5 }))
  const shop = island.as('', island[at], { secret })
  for (let count = 0; count < 12; count++) await settled(island, shop.put('k', 'text'))
  await failure(island, shop.increment('k'))
  const { clients } = await settled(island, askClients(new Map([[at, admin]]), { only: 'accounts' }))
  const { writes, passed, limited = 0 } = clients[0]?.total ?? {}
  expect([passed, writes, limited > 0]).toEqual([12, 13 + limited, true])
})
