import { LATEST_LEVEL } from '@paxon/law'
import type { Host, HostOptions } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'
import { Priest } from '../src/index.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const OLD = { latestLevel: LATEST_LEVEL - 1 }
const HELD = { holdLevel: LATEST_LEVEL - 1 }

const hostsOf = (island: Island) => NAMES.map((name) => island.host(name))
const levels = (island: Island) => new Set(hostsOf(island).map(({ status }) => status.level))
const events = (host: Host) => host.lines.map(({ event }) => event)

async function restart(island: Island, host: Host, options: HostOptions): Promise<void> {
  host.kill()
  void host.start(options)
  await island.until(() => hostsOf(island).every((each) => each.get('/ready')?.status === 200))
}

test.each(['president', 'follower'] as const)(
  'a %s holds the level, so that the older release opens every ledger, until it is started without the hold',
  async (role) => {
    const island = await Island.foundedWith(OLD, ...NAMES)
    for (const host of hostsOf(island)) await restart(island, host, HELD)
    const holder = island[role]
    const others = hostsOf(island).filter((host) => host !== holder)
    for (const host of others) await restart(island, host, {})
    await island.pass(2_000)
    expect(island.president === holder).toBe(role === 'president')
    expect(levels(island)).toEqual(new Set([HELD.holdLevel]))
    expect(holder.status).toMatchObject({ ...HELD, latestLevel: LATEST_LEVEL })
    expect(events(holder)).toContain('holds level')
    for (const host of hostsOf(island)) await restart(island, host, OLD)
    for (const host of hostsOf(island)) await restart(island, host, {})
    await island.until(() => hostsOf(island).every(({ status }) => status.level === LATEST_LEVEL))
  },
)

test('a parliament is founded at the level that its founders hold', async () => {
  expect(levels(await Island.foundedWith(HELD, ...NAMES))).toEqual(new Set([HELD.holdLevel]))
})

test.each([false, true])('a hold that comes too late is logged, and costs no seat; lost disk: %s', async (isLost) => {
  const island = await Island.founded(...NAMES)
  const { follower } = island
  follower.kill()
  if (isLost) follower.wipe()
  void follower.start(HELD)
  await island.until(() => follower.get('/ready')?.status === 200)
  expect(follower.status.level).toBe(LATEST_LEVEL)
  expect(events(follower)).toContain('hold too late')
})

test('a learner holds nothing, and follows the rise', async () => {
  const island = await Island.foundedWith(OLD, ...NAMES)
  const delta = island.host('delta')
  void delta.start(HELD)
  await island.until(() => delta.status.president !== null)
  for (const host of hostsOf(island)) await restart(island, host, {})
  await island.until(() => delta.status.level === LATEST_LEVEL && delta.status.president !== null)
})

test.each([0, 9, 10.5, Number.NaN])('holdLevel %d is refused, with the way forward', (holdLevel) => {
  expect(() => new Priest({ name: 'alpha', dir: 'none', holdLevel })).toThrow(/holdLevel.* 10 .*UPGRADES/)
})
