import type { Citizen } from '@paxon/citizen'
import { LawExecutor, LIVE_LEVEL } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.ts'
import { Sessions } from '../../../../testing/internals.ts'
import { Island } from '../../../../testing/priest/island.ts'

let citizens: Citizen[] = []
/** The kinds of outcome of the applied decrees, by number. */
let outcomes: string[]

beforeEach(() => {
  outcomes = []
  const { apply } = LawExecutor.prototype
  jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(function (this: LawExecutor, number, decree) {
    const outcome = apply.call(this, number, decree)
    outcomes[number] = outcome.kind
    return outcome
  })
})

afterEach(() => {
  jest.restoreAllMocks()
  for (const citizen of citizens) citizen.close()
  citizens = []
})

async function connected(island: Island, ...names: string[]): Promise<Citizen> {
  const citizen = citizenOf(island, names)
  citizens.push(citizen)
  await settled(island, citizen.status())
  return citizen
}

const founded = () => Island.founded('alpha', 'beta', 'gamma')

test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['a put with a TTL', (citizen) => citizen.put('k', 'v', { ttlMs: 5_000 })],
  ['an update', (citizen) => citizen.update('k', () => 'v')],
  ['a lease', (citizen) => citizen.lease({ ttlMs: 5_000 })],
  ['a lock', (citizen) => citizen.lock('k', () => {})],
  ['a burst of puts of one key', (citizen) => Promise.all(['1', '2', '3'].map((value) => citizen.put('k', value)))],
])('%s as the first write needs no decree for its session', async (_, write) => {
  const island = await founded()
  const citizen = await connected(island, island.follower.name)
  await settled(island, write(citizen))
  await settled(island, citizen.put('later', 'v'))
  expect(outcomes.filter((kind) => kind === 'session' || kind === 'ended')).toEqual([])
})

test.each([
  ['has passed', 'to the client'],
  ['has not arrived', 'to the priest'],
])('a first write that %s when its president dies counts once', async (_, lost) => {
  const island = await founded()
  const { president, follower } = island
  const citizen = await connected(island, president.name, follower.name)
  if (lost === 'to the client') island.hub.cut(president.name, 'citizen')
  else island.hub.cut('citizen', president.name)
  const counted = citizen.increment('k')
  await island.pass(50)
  expect(outcomes.includes('answered')).toBe(lost === 'to the client')
  president.kill()
  await settled(island, counted)
  expect((await settled(island, citizen.get('k'))).value).toBe('1')
  expect(outcomes).not.toContain('session')
})

test('a first write without an answer is not repeated in another parliament', async () => {
  const { island, alpha, beta } = await Island.ofTwoParliaments()
  const citizen = citizenOf(island, [alpha.name, beta.name])
  citizens.push(citizen)
  island.hub.cut('citizen', beta.name)
  const counted = citizen.increment('k', { deadlineMs: 3_000 })
  island.delayMs = (from) => (from === alpha.name ? 10 : 0)
  await island.until(() => outcomes.includes('answered'))
  island.hub.cut(alpha.name, 'citizen')
  alpha.kill()
  island.hub.mend('citizen', beta.name)
  expect(await failure(island, counted)).toMatchObject({ outcome: 'unknown' })
  const other = await connected(island, beta.name)
  expect((await settled(island, other.get('k'))).value).toBeNull()
})

/** Makes the priests offer sessions that no petition can open. */
const withdrawOffers = () => jest.spyOn(Sessions.prototype, 'useOffered').mockReturnValue(undefined)

test('first writes whose offer was withdrawn move to a session with a decree of its own, in their order', async () => {
  withdrawOffers()
  const island = await founded()
  const citizen = await connected(island, island.follower.name)
  const puts = ['1', '2', '3'].map((value) => citizen.put('k', value))
  const updates = [1, 2, 3].map(() => citizen.update('chain', (value) => `${value ?? ''}x`))
  await settled(island, Promise.all([...puts, ...updates]))
  expect(await settled(island, Promise.all([citizen.get('k'), citizen.get('chain')]))).toMatchObject([
    { value: '3' },
    { value: 'xxx' },
  ])
  expect(outcomes.filter((kind) => kind === 'session')).toHaveLength(1)
})

test("first writes that have waited for their account's rate limit outlive their offer", async () => {
  const island = await RightsIsland.with({})
  const { secret } = await settled(island, island.as('shared').accounts.add('team', { write: [''], rate: 1 }))
  const [busy, late] = [1, 2].map(() => island.as('team', island.follower, { secret }))
  await settled(island, late.status())
  for (const value of ['1', '2']) await settled(island, busy.put('other', value))
  withdrawOffers()
  await settled(island, Promise.all(['1', '2'].map((value) => late.put('k', value))))
  expect((await settled(island, late.get('k'))).value).toBe('2')
  island.closeCitizens()
})

test('a first write that is sent again survives the removal of another account', async () => {
  const island = await RightsIsland.with({})
  const { president, follower } = island
  const network = new MemoryNetwork(island.hub, 'late')
  const [late, admin] = [island.as('shared', follower, { network }), island.as('shared', president)]
  await settled(island, late.status())
  island.hub.cut('late', follower.name)
  const counted = late.increment('k')
  const { secret } = await settled(island, admin.accounts.add('team', { write: [''] }))
  await settled(island, island.as('team', president, { secret }).put('own', 'v'))
  await settled(island, admin.accounts.remove('team'))
  follower.kill()
  island.hub.mend('late', follower.name)
  void follower.start({ secret: SECRET })
  await settled(island, counted)
  expect((await settled(island, late.get('k'))).value).toBe('1')
  island.closeCitizens()
})

test("a removed account's client writes again once its secret is accepted as the parliament's", async () => {
  const island = await RightsIsland.with({})
  const admin = island.as('shared')
  const { secret } = await settled(island, admin.accounts.add('team', { write: [''] }))
  const citizen = island.as('team', island.follower, { secret })
  await settled(island, citizen.increment('k'))
  await settled(island, admin.accounts.remove('team'))
  for (const name of island.names) island.host(name).priest.setSecrets({ secret: SECRET, acceptSecrets: [secret] })
  await island.pass(1_000)
  await settled(island, citizen.increment('k'))
  expect((await settled(island, admin.get('k'))).value).toBe('2')
  island.closeCitizens()
})

test('beyond its rate limit, an account may void first writes that have opened their sessions', async () => {
  const island = await RightsIsland.with({})
  const terms = { write: [''], bandwidth: 1_000 }
  const { secret } = await settled(island, island.as('shared').accounts.add('team', terms))
  const [busy, ...others] = Array.from({ length: 5 }, () => island.as('team', island.follower, { secret }))
  await settled(island, Promise.all([busy, ...others].map((citizen) => citizen.status())))
  island.delayMs = (_, to) => (to === 'citizen' ? 50 : 0)
  const stop = new AbortController()
  const puts = others.map((citizen) => citizen.put('k', 'v', { signal: stop.signal }).catch(({ outcome }) => outcome))
  const large = busy.put('large', 'v'.repeat(20_000))
  await island.until(() => outcomes.filter((kind) => kind === 'answered').length === 5)
  stop.abort()
  expect(await Promise.all(puts)).toEqual(others.map(() => 'unknown'))
  await settled(island, Promise.all([large, ...others.map((citizen) => citizen.get('k', { deadlineMs: 1_000 }))]))
  island.closeCitizens()
})

test('a first write that is given up does not pass after a read has missed it', async () => {
  const island = await founded()
  const { president, follower } = island
  const citizen = await connected(island, follower.name, president.name)
  island.delayMs = (from, to) => (from === follower.name && to === president.name ? 500 : 0)
  const stop = new AbortController()
  const put = citizen.put('k', 'late', { signal: stop.signal })
  await island.pass(10)
  stop.abort()
  expect(await failure(island, put)).toMatchObject({ outcome: 'unknown' })
  island.hub.cut('citizen', follower.name)
  follower.kill()
  expect((await settled(island, citizen.get('k'))).value).toBeNull()
  await island.pass(1_000)
  expect((await settled(island, citizen.get('k'))).value).toBeNull()
  expect(outcomes).toContain('acknowledged')
  expect(outcomes).not.toContain('ended')
})

test('a priest without a president binds no client to its parliament', async () => {
  const island = await founded()
  const { follower } = island
  const others = island.names.filter((name) => name !== follower.name).map((name) => island.host(name))
  for (const host of others) host.kill()
  await island.until(() => follower.status.president === null)
  const citizen = await connected(island, follower.name)
  const put = citizen.put('k', 'v')
  await island.pass(10)
  for (const host of others) void host.start()
  await settled(island, put)
  expect(outcomes.slice(-2)).toEqual(['session', 'answered'])
})

test("a client that has followed to another parliament sends no write before that one's first answer", async () => {
  const { island, alpha, beta } = await Island.ofTwoParliaments()
  const citizen = citizenOf(island, [alpha.name, beta.name], { followRestore: true })
  citizens.push(citizen)
  island.hub.cut('citizen', beta.name)
  await settled(island, citizen.get('k'))
  alpha.kill()
  island.hub.mend('citizen', beta.name)
  await island.pass(10)
  await settled(island, citizen.put('k', 'v'))
  expect(outcomes.slice(-2)).toEqual(['session', 'answered'])
})

test('an old offer is not taken', async () => {
  const island = await founded()
  const citizen = await connected(island, island.follower.name)
  await island.pass(10_000)
  await settled(island, citizen.put('k', 'v'))
  expect(outcomes.slice(-2)).toEqual(['session', 'answered'])
})

test('a held level offers no session, and its rise does, also to a client that is connected', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  island.god(island.names, null, LIVE_LEVEL)
  for (const name of island.names) void island.host(name).start(name === 'gamma' ? { holdLevel: LIVE_LEVEL } : {})
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  const [early, late] = [await connected(island, 'alpha'), await connected(island, 'alpha')]
  await settled(island, early.increment('k'))
  expect(outcomes).toContain('session')
  island.host('gamma').kill()
  void island.host('gamma').start()
  await island.until(() => island.host('alpha').status.level !== LIVE_LEVEL, 30_000)
  await island.pass(10)
  await settled(island, Promise.all([early.increment('k'), late.increment('k')]))
  expect(outcomes.filter((kind) => kind === 'session')).toHaveLength(1)
  expect((await settled(island, late.get('k'))).value).toBe('3')
})
