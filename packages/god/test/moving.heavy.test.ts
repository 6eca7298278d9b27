import { MemoryNetwork } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { pino } from 'pino'
import { FORGET_MS } from '../../../testing/internals.ts'
import type { HostOptions } from '../../../testing/priest/host.ts'
import { RollIsland } from '../../../testing/priest/roll-island.ts'
import { TestPeer } from '../../../testing/priest/test-peer.ts'
import { God } from '../src/index.ts'

/** Real gods and real priests in memory, while rolls and addresses change. */

const THREE = ['alpha', 'beta', 'gamma']
const MOVED = 4711

/** A god as `parliament god` starts it. */
async function startGod(island: RollIsland, found: readonly string[], { host = 'god', isCautious = true } = {}) {
  const network = new MemoryNetwork(island.hub, host)
  const lines: { readonly event: string }[] = []
  const { clock, chance } = island
  const god = new God({
    names: found.map(nameOf),
    isCautious,
    alpha: 16,
    ...{ host, port: 4700, network, clock, chance },
    randomHex: (bytes) => Array.from({ length: 2 * bytes }, () => Math.floor(chance() * 16).toString(16)).join(''),
    logger: pino({}, { write: (line) => lines.push(JSON.parse(line)) }),
    listener: { onMet() {}, onLost() {}, onFounded() {}, onStopped() {}, onDown: async () => {} },
  })
  await island.done(god.enter())
  const kill = () => {
    network.kill()
    void god.close()
  }
  return { god, kill, logged: (event: string) => lines.filter((line) => line.event === event) }
}

async function founded(names: readonly string[], options: HostOptions = {}) {
  const island = new RollIsland(...names)
  const { god, kill } = await startGod(island, names, { isCautious: false })
  await island.start(names, options)
  return { island, killGod: kill, parliament: parliamentOf(god) }
}

async function change(island: RollIsland, add: string[], remove: string[] = []): Promise<void> {
  await island.start(add)
  await island.done(island.client(add[0] ?? 'alpha').changeRoll({ add, remove }))
}

/** All of them are killed, and come back at other addresses. */
async function move(island: RollIsland, names: readonly string[], options: HostOptions = {}): Promise<void> {
  for (const name of names) island.host(name).kill()
  await island.pass(10)
  for (const name of names) void island.host(name).start({ ...options, listen: { host: name, port: MOVED } })
  await island.pass(2_000)
}

async function expectDecrees(island: RollIsland, movedPriest: string): Promise<void> {
  const citizen = island.citizen(movedPriest, MOVED)
  citizen.hello()
  expect(await citizen.session()).toBeGreaterThan(0)
}

const parliamentOf = ({ status }: God) => ('founding' in status ? status.founding.parliament : status.state)

test.each([
  ['have seats now', ['gamma', 'omega']],
  ['had a seat after the founding', ['beta']],
  ['founded the parliament', ['alpha']],
])('a god joins the parliament if it is given names that %s', async (_what, found) => {
  const { island, killGod, parliament } = await founded(['alpha'])
  await change(island, ['beta'], ['alpha'])
  await change(island, ['gamma'], ['beta'])
  killGod()
  for (const name of ['alpha', 'beta']) island.host(name).kill()
  const { god } = await startGod(island, found)
  await island.until(() => god.status.state !== 'waiting', 2_000)
  expect(parliamentOf(god)).toBe(parliament)
})

test('a god that names only a founder, whose disk is lost, founds no second parliament, and warns', async () => {
  const { island, killGod, parliament } = await founded(['alpha'])
  await change(island, ['beta', 'gamma'])
  const alpha = island.host('alpha')
  killGod()
  alpha.kill()
  alpha.wipe()
  // The others are slower to find the machine than its own priest is to find its god.
  const ways = ['beta', 'gamma'].flatMap((name) => ['god', 'alpha'].map((to) => [name, to] as const))
  await island.pass(10)
  for (const way of ways) island.hub.cut(...way)
  const { god, logged } = await startGod(island, ['alpha'])
  void alpha.start()
  await island.pass(400)
  expect(god.connected).toEqual(['alpha'])
  for (const way of ways) island.hub.mend(...way)
  await island.until(() => alpha.status.state === 'legislator')
  expect([alpha.status.incarnation, parliamentOf(god)]).toEqual([2, parliament])
  const warnings = () => logged('other roll')
  expect(warnings()).toMatchObject([{ unnamed: ['beta', 'gamma'] }])
  for (const name of THREE) island.host(name).kill()
  island.clock.advance(61_000)
  expect(warnings()).toHaveLength(2)
})

test('a god without names founds nothing', async () => {
  const island = new RollIsland('alpha')
  const { god } = await startGod(island, [], { isCautious: false })
  void island.host('alpha').start()
  await island.pass(1_000)
  expect([god.connected, god.status.state]).toEqual([['alpha'], 'waiting'])
})

test.each(THREE)('two priests move while no god runs, find each other through %s, and outlive it', async (staying) => {
  const { island, killGod } = await founded(THREE)
  killGod()
  const moving = THREE.filter((name) => name !== staying)
  await move(island, moving)
  island.host(staying).kill()
  await expectDecrees(island, moving[0] ?? '')
})

test('all three priests move while one of two gods is dead', async () => {
  const gods = { god: ['ws://god:4700', 'ws://sinai:4700'] }
  const { island, killGod } = await founded(THREE, gods)
  await startGod(island, [], { host: 'sinai' })
  killGod()
  await move(island, THREE, gods)
  island.host('gamma').kill()
  await expectDecrees(island, 'alpha')
})

test('a priest forgets the address of a removed name after ten minutes, and keeps those that it may need', async () => {
  const { island, killGod } = await founded(['alpha', 'beta', 'gamma', 'delta'])
  await island.start(['learner', 'wanted'])
  const citizen = island.client('alpha')
  await island.done(citizen.changeRoll({ remove: ['delta'] }))
  await island.done(citizen.preside('alpha'))
  killGod()
  for (const name of ['gamma', 'delta', 'wanted']) island.host(name).kill()
  citizen.changeRoll({ add: ['wanted'] }).catch(() => {})
  await island.pass(700)
  const alpha = island.host('alpha')
  const knownAfter = async (ms: number) => {
    alpha.skewMs += ms
    await island.pass(100)
    await island.until(() => alpha.status.president !== null)
    await island.pass(100)
    return Object.keys((await new TestPeer(island).hello()).addresses).sort()
  }
  await knownAfter(10_000)
  expect(await knownAfter(FORGET_MS - 60_000)).toContain('delta')
  expect(await knownAfter(70_000)).toEqual(['alpha', 'beta', 'gamma', 'learner', 'wanted'])
})

test('god hands out no addresses of removed priests that have gone, which would fill the books of older ones', async () => {
  const { island } = await founded(['alpha'])
  await change(island, ['beta'], ['alpha'])
  await island.pass(100)
  island.host('alpha').kill()
  // Only god can tell it anything.
  island.hub.cut('beta', 'gamma')
  void island.host('gamma').start()
  await island.pass(200)
  expect(Object.keys((await new TestPeer(island, 'gamma').hello()).addresses).sort()).toEqual(['beta', 'gamma'])
})

test('an idle citizen that was given one address outlives that priest, and all that it knew of', async () => {
  const { island } = await founded(['alpha'])
  const citizen = island.client('alpha')
  await island.done(citizen.put('colour', 'blue'))
  await change(island, ['beta'], ['alpha'])
  island.host('alpha').kill()
  expect((await island.done(citizen.get('colour'))).value).toBe('blue')
})
