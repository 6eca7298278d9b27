import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'

/** Checks that decrees pass: a citizen of this host opens a session. */
const decrees = async (island: Island, host: Host): Promise<number> => {
  const citizen = island.greeting(host.name)
  return await citizen.session()
}

const parliaments = (island: Island): Set<unknown> =>
  new Set(island.names.map((name) => island.host(name).get('/ready')?.body))

test('the next god can finish a founding, after whichever message the god before was killed', async () => {
  for (let words = 0; words < 12; words++) {
    const island = new Island('alpha', 'beta', 'gamma')
    const god = island.god()
    let said = 0
    god.withhold = () => said++ >= words
    for (const name of island.names) void island.host(name).start()
    await island.pass(150)
    god.kill()
    const next = island.god()
    await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
    await island.until(() => next.isFounded)
    expect(parliaments(island)).toEqual(new Set(['ready\n']))
    expect(await decrees(island, island.host('alpha'))).toBeGreaterThan(0)
  }
})

test('nothing is founded while a named priest is missing, and the founding waits for it', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  void island.host('alpha').start()
  void island.host('beta').start()
  await island.pass(1_000)
  expect(god.founder.status).toEqual({ state: 'waiting', missing: ['gamma'] })
  expect(island.host('alpha').status.why).toBe('it belongs to no parliament yet')
  void island.host('gamma').start()
  await island.until(() => god.isFounded)
})

test('a priest that hears from a peer that the founding has passed tells its god, which may not have met that peer', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  god.withhold = (to, message) => message.type === 'FoundingSuccess' && to !== 'alpha'
  for (const other of ['beta', 'gamma']) island.hub.cut('alpha', other)
  for (const name of island.names) void island.host(name).start()
  await island.until(() => god.heard.some(({ message }) => message.type === 'FoundingSuccess'))
  god.kill()
  for (const name of island.names) island.host(name).kill()
  const next = island.god()
  void island.host('gamma').start()
  await island.until(() => next.hellos.size === 1)
  expect(next.hellos.get(island.host('gamma').name)?.founding).toBeNull()
  island.hub.cut('alpha', 'god')
  island.hub.mend('alpha', 'gamma')
  void island.host('alpha').start()
  await island.until(() => next.isFounded)
})

test('after a restart a priest knows its parliament and its peers without a god', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  const session = await decrees(island, island.host('alpha'))
  god.kill()
  for (const name of island.names) island.host(name).kill()
  for (const name of island.names) void island.host(name).start({ god: [] })
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  expect(await decrees(island, island.host('beta'))).toBeGreaterThan(session)
})

test('if all ledgers are lost, a god that still runs founds nothing with the empty folders; a god that is started anew does', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  const hosts = island.names.map((name) => island.host(name))
  for (const host of hosts) void host.start()
  await island.until(() => hosts.every((host) => host.status.president !== null))
  for (const host of hosts) host.kill()
  await island.pass(100)
  for (const host of hosts) {
    host.wipe()
    void host.start()
  }
  await island.until(() => god.founder.status.state === 'lost')
  await island.pass(1_000)
  expect(new Set(hosts.map((host) => host.status.why))).toEqual(new Set(['it belongs to no parliament yet']))
  god.kill()
  island.god()
  await island.until(() => hosts.every((host) => host.status.state === 'legislator'))
  expect(await decrees(island, island.host('alpha'))).toBeGreaterThan(0)
})

test("priests of two parliaments refuse each other's connections, and log why", async () => {
  const { island, alpha, beta } = await Island.ofTwoParliaments()
  await island.until(() => beta.log.some((line) => /^fault: .*belongs to parliament/.test(line)))
  await decrees(island, alpha)
  await decrees(island, beta)
  expect([alpha.status.president, beta.status.president]).toEqual(['alpha', 'beta'])
})

test('with the addresses of two priests swapped nobody is taken for somebody else, and with the right ones everything goes on', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  const address = (name: string) => ({ peer: `ws://${name}:4701`, citizens: `ws://${name}:4701` })
  const { president, follower } = island
  const third = island.names.find((name) => ![follower.name, president.name].includes(name)) ?? ''
  const swapped = { [president.name]: address(third), [third]: address(president.name) }
  // The follower would ignore these addresses while the peers are connected.
  god.tell(follower.name, { type: 'absent' })
  god.tell(follower.name, { type: 'addresses', addresses: swapped })
  await island.pass(100)
  god.tell(follower.name, { type: 'present' })
  await island.until(() => follower.log.some((line) => /^fault: .*answers at the address of/.test(line)))
  await decrees(island, president)
  god.tell(follower.name, {
    type: 'addresses',
    addresses: { [president.name]: address(president.name), [third]: address(third) },
  })
  expect(await decrees(island, follower)).toBeGreaterThan(0)
})

test('a priest that has voted for one founding refuses peers of another one, and waits for the one that it has voted for', async () => {
  const island = new Island('alpha', 'beta')
  const first = island.god()
  first.withhold = (to, message) => message.type === 'BeginFounding' && to === 'beta'
  const [alpha, gamma] = [island.host('alpha'), island.host('gamma')]
  void alpha.start()
  void island.host('beta').start()
  await island.until(() =>
    first.heard.some(({ from, message }) => from === 'alpha' && message.type === 'FoundingVoted'),
  )
  first.kill()
  const second = island.god([gamma.name])
  void gamma.start()
  const told = (host: Host) => host.log.filter((line) => /^fault: .*this priest has voted for another one/.test(line))
  await island.until(() => gamma.status.president === 'gamma' && told(alpha).length > 0 && told(gamma).length > 0)
  expect(second.isFounded).toBe(true)
  expect(alpha.status).toMatchObject({ role: 'learner', why: 'it belongs to no parliament yet' })
  expect(await decrees(island, gamma)).toBeGreaterThan(0)
})

test('a priest confirms its presence to god also when nothing has changed, because god waits for that', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => god.isFounded)
  const heard = () => god.heard.flatMap(({ message }) => (message.type === 'presence' ? [message.present] : []))
  for (const type of ['present', 'absent', 'absent', 'present'] as const) {
    const before = heard().length
    god.tell('beta', { type })
    await island.until(() => heard().length > before)
    expect(heard().slice(before)).toEqual([type === 'present'])
  }
})

const OLYMPUS = 'ws://olympus:4700'
const SINAI = 'ws://sinai:4700'

/** Three priests that have not been started, and two running gods that both name all of them. */
function islandOfTwoGods() {
  const island = new Island('alpha', 'beta', 'gamma')
  const [olympus, sinai] = ['olympus', 'sinai'].map((host) => new TestGod(island, island.names, null, 64, host))
  if (olympus === undefined || sinai === undefined) throw new Error('a god is missing')
  return { island, olympus, sinai }
}

const parliamentOf = ({ founder }: TestGod): unknown => {
  const { status } = founder
  return status.state === 'founded' ? status.founding.parliament : status
}

test.each([
  ['all know both, in either order', [OLYMPUS, SINAI], [SINAI, OLYMPUS], [SINAI, OLYMPUS]],
  ['one god is known to all, the other to some', [OLYMPUS], [SINAI, OLYMPUS], [SINAI, OLYMPUS]],
])('two gods that run at the same time found one parliament, and both know it: %s', async (_, ...known) => {
  const { island, olympus, sinai } = islandOfTwoGods()
  island.names.forEach((name, index) => void island.host(name).start({ god: known[index] ?? [] }))
  await island.until(() => olympus.isFounded && sinai.isFounded)
  expect(parliamentOf(olympus)).toBe(parliamentOf(sinai))
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
})

test('priests that know different gods log once what to do, and are founded when one of them knows all gods', async () => {
  const { island, olympus, sinai } = islandOfTwoGods()
  const [alpha, beta, gamma] = [island.host('alpha'), island.host('beta'), island.host('gamma')]
  void alpha.start({ god: [OLYMPUS] })
  for (const host of [beta, gamma]) void host.start({ god: [SINAI] })
  // A first start on a busy machine can take this long.
  await island.pass(15_000)
  expect(alpha.log.filter((line) => line.startsWith('unfounded: '))).toEqual([])
  await island.pass(10_000)
  const told = [alpha, beta, gamma].map(({ log }) => log.filter((line) => line.startsWith('unfounded: ')))
  expect(told).toEqual(Array(3).fill([expect.stringMatching(/several gods.*--god/)]))
  expect([olympus.isFounded, sinai.isFounded]).toEqual([false, false])
  alpha.kill()
  void alpha.start({ god: [OLYMPUS, SINAI] })
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  expect(parliamentOf(olympus)).toBe(parliamentOf(sinai))
})

test('a priest that was given no god logs what it needs, since nobody may ever found its parliament', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  void alpha.start({ god: [] })
  await island.pass(25_000)
  expect(alpha.log.filter((line) => line.startsWith('unfounded: '))).toEqual([expect.stringContaining('--god')])
})

test('a priest that reaches no god logs where it looks for one, unless it has a parliament', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  void alpha.start({ god: [OLYMPUS, SINAI] })
  await island.pass(11_000)
  const told = () => alpha.log.filter((line) => line.startsWith('unfounded: '))
  expect(told()).toEqual([expect.stringContaining(`${OLYMPUS}, ${SINAI}`)])
  new TestGod(island, island.names, null, 64, 'sinai')
  await island.until(() => alpha.status.president !== null)
  alpha.kill()
  void alpha.start({ god: [OLYMPUS] })
  await island.pass(11_000)
  expect(told()).toHaveLength(1)
})

test('a priest has one connection to a god with two addresses, and tries both when that is lost', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  const god = new TestGod(island, island.names, null, 64, 'olympus')
  void alpha.start({ god: [OLYMPUS, 'ws://olympus:4702', SINAI] })
  await island.until(() => god.isFounded)
  await island.pass(20_000)
  expect(god.greeted).toBe(2)
  god.kill()
  const next = ['olympus', 'sinai'].map((host) => new TestGod(island, island.names, null, 64, host))
  await island.until(() => next.every(({ isFounded }) => isFounded))
})

test('a god with two addresses does not take the place of another god: whichever was gone is found again', async () => {
  const island = new Island('alpha')
  const start = (host: string) => new TestGod(island, island.names, null, 64, host)
  const gods = new Map(['olympus', 'sinai'].map((host) => [host, start(host)]))
  // The link to sinai is up before the first link to olympus learns that the second one has replaced it.
  island.delayMs = (from, to) => (from === 'sinai' || to === 'sinai' ? 30 : 20)
  void island.host('alpha').start({ god: [OLYMPUS, 'ws://olympus:4702', SINAI] })
  for (const host of ['sinai', 'olympus', 'sinai']) {
    await island.until(() => [...gods.values()].every(({ isFounded }) => isFounded))
    gods.get(host)?.kill()
    await island.pass(5_000)
    gods.set(host, start(host))
  }
  await island.until(() => [...gods.values()].every(({ isFounded }) => isFounded))
})

test('a priest whose founding is not yet synced refuses the peers of another parliament', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const [gamma, delta, epsilon] = [island.host('gamma'), island.host('delta'), island.host('epsilon')]
  const first = ['alpha', 'beta']
  const putAt = (name: string) => settled(island, citizenOf(island, [name]).put('colour', name))
  gamma.kill()
  gamma.wipe()
  for (const name of first) island.hub.cut(name, 'gamma')
  await island.pass(3_000)
  for (let decrees = 0; decrees < 8; decrees++) await putAt('alpha')
  const god = new TestGod(island, [gamma.name, delta.name, epsilon.name], null, 64, 'sinai')
  god.withhold = (_, { type }) => type === 'FoundingSuccess'
  for (const host of [gamma, delta, epsilon]) void host.start({ god: [SINAI] })
  await island.until(() => god.isFounded)
  // The first parliament keeps dialling gamma, also during the slow sync of the second founding.
  for (const name of first) island.hub.mend(name, 'gamma')
  await island.pass(3_000)
  gamma.syncMs = () => 1_500
  god.withhold = () => false
  await island.pass(200)
  gamma.syncMs = () => 1
  await island.pass(5_000)
  expect(gamma.status.parliament).toBe(parliamentOf(god))

  await putAt('delta')
  await putAt('alpha')
  await island.pass(5_000)
  for (const name of ['gamma', 'delta'])
    expect((await settled(island, citizenOf(island, [name]).get('colour'))).value).toBe('delta')
})
