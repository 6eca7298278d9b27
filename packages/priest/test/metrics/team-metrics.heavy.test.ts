import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Citizen } from '@paxon/citizen'
import { putBody } from '@paxon/law'
import { utf8 } from '@paxon/wire'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { samplesOf } from '../../../../testing/scrape.ts'

const OF_TEAMS = /^paxon_(team|quota)_/

let island: RightsIsland
let admin: Citizen
afterEach(() => island.closeCitizens())

const done = <T>(call: Promise<T>) => settled(island, call)
const scrape = async (host: Host) => samplesOf(await host.priest.metrics())
const linesOf = async (host: Host) => (await host.priest.metrics()).split('\n').filter((line) => OF_TEAMS.test(line))

/** @returns a client of the account shop, at a follower */
async function found(teamMetrics: boolean | undefined): Promise<Citizen> {
  island = await RightsIsland.with({ shop: { write: ['shop/'] } }, () => ({ teamMetrics }))
  admin = island.as('shared', island.president, { learn: true })
  await done(admin.limitPrefix('shop/', 10_000))
  const { secret } = await done(admin.accounts.add('shop', { write: ['shop/'] }))
  return island.as('', island.follower, { secret })
}

test('by default the metrics name no account and no prefix', async () => {
  await done((await found(undefined)).put('shop/a', '1'))
  expect(await island.follower.priest.metrics()).not.toMatch(/shop|paxon_team|paxon_quota/)
})

test('writes that have passed are counted apart from those that a limit or a quota has refused', async () => {
  const shop = await found(true)
  await done(shop.put('shop/a', '1'))
  await done(shop.get('shop/a'))
  await done(island.as('shop').put('shop/entry', '1'))
  await failure(island, shop.put('shop/large', 'v'.repeat(20_000)))
  await done(admin.accounts.set('shop', { bandwidth: 100 }))
  await done(shop.put('shop/b', 'v'.repeat(1_000)))
  expect(await failure(island, shop.put('shop/c', '1', { deadlineMs: 500 }))).toEqual(said('OVERLOADED', 'none'))
  const samples = await scrape(island.follower)
  expect(samples.paxon_account_limited_total).toBeGreaterThan(0)
  const bytes = putBody('shop/a', '1').length + putBody('shop/b', 'v'.repeat(1_000)).length
  expect(samples).toMatchObject({
    'paxon_team_writes_total{account="shop"}': 2,
    'paxon_team_written_bytes_total{account="shop"}': expect.closeTo(bytes, -2),
    'paxon_team_reads_total{account="shop"}': 1,
    'paxon_team_limited_total{account="shop"}': samples.paxon_account_limited_total,
    'paxon_team_store_refused_total{account="shop"}': 1,
    'paxon_team_quota_used_ratio{account="shop",prefix="shop/"}': samples.paxon_prefix_used_ratio,
    'paxon_quota_used_bytes{prefix="shop/"}': island.follower.status.store?.prefixes?.[0]?.usedBytes,
    'paxon_quota_limit_bytes{prefix="shop/"}': 10_000,
  })
  const forwarded = (await linesOf(island.president)).filter((line) => line.includes('_total'))
  expect(forwarded).toEqual(Array(5).fill(expect.stringMatching(/ 0$/)))
})

test('an account keeps its counts through a rotation, has one quota, and has no series once it is removed', async () => {
  const shop = await found(true)
  await done(admin.limitPrefix('shop/carts/', 1_000))
  await done(shop.put('shop/carts/a', 'v'.repeat(500)))
  await done(admin.accounts.rotate('shop'))
  await done(admin.accounts.finishRotation('shop', { force: true }))
  await island.pass(300)
  const lines = await linesOf(island.follower)
  expect(lines).toContain('paxon_team_writes_total{account="shop"} 1')
  expect(lines.filter((line) => line.includes('_ratio'))).toEqual([expect.stringContaining('prefix="shop/carts/"')])
  await done(admin.accounts.remove('shop'))
  await island.pass(300)
  expect((await linesOf(island.follower)).join()).not.toContain('account=')
})

test('a prefix stays text, and no series stands twice', async () => {
  await found(true)
  for (const prefix of ['a"} 1\nup{b="\\', 'half\ud800', 'half\ud801'])
    await done(admin.propose(utf8(JSON.stringify({ op: 'limitPrefix', prefix, bytes: 1_000 }))))
  expect((await linesOf(island.president)).filter((line) => line.includes('limit_bytes'))).toEqual([
    String.raw`paxon_quota_limit_bytes{prefix="a\"} 1\nup{b=\"\\"} 1000`,
    'paxon_quota_limit_bytes{prefix="half\ufffd"} 1000',
    'paxon_quota_limit_bytes{prefix="shop/"} 10000',
  ])
})

test('the manual lists the metrics of teams', async () => {
  await found(true)
  const page = readFileSync(join(__dirname, '../../../../docs/reference/METRICS.md'), 'utf8')
  const listed = [...page.matchAll(/`(paxon_(?:team|quota)_\w+)/g)].map(([, name]) => name)
  expect(new Set(listed)).toEqual(new Set((await linesOf(island.president)).map((line) => line.split('{')[0])))
})
