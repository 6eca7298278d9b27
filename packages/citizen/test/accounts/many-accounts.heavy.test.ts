import { Citizen } from '@paxon/citizen'
import { accountChangeText } from '@paxon/law'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { samplesOf } from '../../../../testing/scrape.ts'

jest.setTimeout(180_000)

const COUNT = 4_096
const LAST = `team${COUNT - 1}`

let island: RightsIsland
let admin: Citizen
const done = <T>(call: Promise<T>) => settled(island, call, 60_000)
afterAll(() => island.closeCitizens())

beforeAll(async () => {
  island = await RightsIsland.with({}, () => ({ teamMetrics: true }))
  admin = island.as('shared', island.follower, { learn: true, deadlineMs: 60_000 })
  // `accounts.add` would also ask each priest for its clients, thousands of times.
  const raw = island.rawAs('shared', island.president)
  for (let from = 0; from < COUNT; from += 256) {
    const names = Array.from({ length: 256 }, (_, n) => `team${from + n}`)
    for (const [n, name] of names.entries()) {
      const terms = { read: [], write: [`${name}/`], rate: null, bandwidth: null, salts: ['a'.repeat(64)] }
      const change = accountChangeText({ kind: 'account', after: 0, name, terms })
      raw.say({ type: 'accounts', id: 1 + from + n, left: 60_000, change })
    }
    await done(Promise.all(names.map((name) => admin.limitPrefix(`${name}/`, 10_000))))
  }
  await done(admin.put(`${LAST}/a`, 'x'.repeat(8_500)))
})

test('the last account works within its rights and its quota, and no more can be added', async () => {
  const last = island.as('', island.follower, { secret: (await done(admin.accounts.access(LAST))).secret })
  await done(last.put(`${LAST}/b`, '1'))
  expect(await failure(island, last.put('team0/a', '1'))).toEqual(said('FORBIDDEN', 'none'))
  expect(await failure(island, last.put(`${LAST}/c`, 'x'.repeat(2_000)))).toEqual(said('REFUSED_BY_LAW', 'none'))
  expect(await failure(island, admin.accounts.add('more', { read: [''] }))).toEqual(said('BAD_REQUEST', 'none', /4096/))
  expect(await failure(island, admin.accounts.access('taem77'))).toEqual(said('BAD_REQUEST', 'none', /mean team77/))
})

test('the list has each account once, with its quota', async () => {
  const { accounts } = await done(admin.accounts.list())
  const names = Array.from({ length: COUNT }, (_, n) => `team${n}`).sort()
  expect(accounts.map(({ name, quotas }) => `${name} ${quotas?.map(({ prefix }) => prefix)}`)).toEqual(
    names.map((name) => `${name} ${name}/`),
  )
})

test('a routine status has the fullest quotas, a call of status has all, and a team sees its own', async () => {
  const { store } = (await done(Citizen.glance(admin, {}))).status
  expect([store?.prefixes?.length, store?.morePrefixes]).toEqual([64, COUNT - 64])
  expect(store?.prefixes?.map(({ prefix }) => prefix)).toContain(`${LAST}/`)
  expect((await done(admin.status())).store?.prefixes).toHaveLength(COUNT)
  const team = island.as('', island.follower, { secret: (await done(admin.accounts.access('team999'))).secret })
  const own = (await done(Citizen.glance(team, {}))).status.store
  expect([own?.prefixes?.map(({ prefix }) => prefix), own?.morePrefixes]).toEqual([['team999/'], undefined])
})

test('the console reads the accounts again only after a change', async () => {
  const { read } = Citizen.accountLimits(admin)
  const first = await done(read())
  expect(await done(read(first))).toBe(first)
  await done(admin.accounts.set('team7', { rate: 5 }))
  expect((await done(read(first))).accounts.find(({ name }) => name === 'team7')?.rate).toBe(5)
})

test('the team metrics have every account and quota', async () => {
  const samples = samplesOf(await island.follower.priest.metrics())
  const seriesOf = (name: string) => Object.keys(samples).filter((key) => key.startsWith(`${name}{`)).length
  expect(['paxon_team_writes_total', 'paxon_quota_limit_bytes'].map(seriesOf)).toEqual([COUNT, COUNT])
  expect(samples[`paxon_team_quota_used_ratio{account="${LAST}",prefix="${LAST}/"}`]).toBeGreaterThan(0.8)
})
