import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { LATEST_LEVEL } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { RELEASE } from '@paxon/wire'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.ts'
import { metricsPage } from '../../../../testing/internals.ts'
import { Authority } from '../../../../testing/messenger/authority.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { samplesOf } from '../../../../testing/scrape.ts'

const NAMES = ['alpha', 'beta', 'gamma']
const scrape = async (host: Host) => samplesOf(await host.priest.metrics())

test('a priest without a parliament has metrics, and leaves out what it does not know', async () => {
  const island = new Island(...NAMES)
  void island.host('alpha').start()
  await island.pass(100)
  const samples = await scrape(island.host('alpha'))
  expect(samples).toMatchObject({ paxon_presides: 0, paxon_has_president: 0, paxon_ready: 0 })
  expect(samples).not.toHaveProperty('paxon_seats')
  expect(Object.values(samples).filter((value) => !Number.isFinite(value))).toEqual([])
})

test('the metrics tell what citizens do, with no key, value or name of a lock, and the manual lists them', async () => {
  const tls = new Authority().issue({ names: NAMES.map((name) => `DNS:${name}`).join() })
  const island = await Island.foundedWith({ tls: { ...tls, allowPlain: true } }, ...NAMES)
  const { president, follower } = island
  for (const name of NAMES) island.host(name).disk.capacityBytes = 2 ** 30
  president.date = () => 1_000
  await island.pass(1_000)
  const series = Object.keys(await scrape(follower))
  const citizen = citizenOf(island, [follower.name])
  await settled(island, citizen.put('private-key', 'private-value'))
  await settled(island, citizen.put('private-other', 'private-value'))
  await settled(island, citizen.get('private-key'))
  await failure(island, citizen.get('private-key', { level: 'at-least', atLeast: 1_000, deadlineMs: 200 }))
  const counted = await scrape(follower)
  expect(counted).toMatchObject({
    'paxon_requests_total{kind="session"}': 0,
    'paxon_requests_total{kind="petition"}': 2,
    'paxon_requests_total{kind="inquiry"}': 2,
    'paxon_refused_total{code="BEHIND"}': 1,
    paxon_presides: 0,
  })
  await settled(island, citizen.acquire('private-lock'))
  const watching = citizen.watch({ key: 'private-key' })
  await settled(island, watching.next())
  await island.pass(200)
  expect(await scrape(president)).toMatchObject({
    'paxon_requests_total{kind="petition"}': 0,
    paxon_presides: 1,
    paxon_has_president: 1,
    paxon_has_seat: 1,
    paxon_ready: 1,
    paxon_law_answers: 1,
    paxon_seats: 3,
    paxon_seats_present: 3,
    paxon_lag_decrees: 0,
    paxon_feature_level: LATEST_LEVEL,
    [`paxon_release_info{release="${RELEASE}"}`]: 1,
    paxon_keys: 2,
    paxon_leases: 1,
    paxon_locks: 1,
    paxon_lock_waiters: 0,
    paxon_watches: 0,
    paxon_memory_used_bytes: president.status.store?.usedBytes,
    paxon_ledger_bytes: president.status.ledgerBytes,
    paxon_snapshot_age_decrees: president.status.applied,
    paxon_disk_free_bytes: president.disk.freeBytes(),
  })
  await settled(island, citizen.limitMemory(2 ** 20))
  await settled(island, citizen.limitPrefix('private-', 2 ** 19))
  follower.date = () => 2_000
  await settled(island, Citizen.reportBackup(citizen))
  await island.pass(100)
  const text = await follower.priest.metrics()
  expect(samplesOf(text)).toMatchObject({ paxon_citizens: 1, paxon_watches: 1, paxon_memory_limit_bytes: 2 ** 20 })
  expect(text).not.toContain('private')
  expect(new Set(Object.keys(samplesOf(text)))).toEqual(
    new Set([
      ...series,
      'paxon_memory_limit_bytes',
      'paxon_prefix_used_ratio',
      'paxon_history_oldest_seconds',
      'paxon_backup_age_seconds',
    ]),
  )

  const page = readFileSync(join(__dirname, '../../../../docs/reference/METRICS.md'), 'utf8')
  const listed = [...page.matchAll(/^\| (`(?:paxon|process|nodejs)_.*?) \|/gm)].flatMap(([, cell = '']) =>
    [...cell.matchAll(/`(\w+)/g)].map(([, name]) => name),
  )
  // These priests have no door for HTTP, no standby, and no metrics of teams. Other tests compare those with the page.
  expect(listed.filter((name) => !/^paxon_(http|standby|team|quota)_/.test(name ?? '')).sort()).toEqual(
    [...text.matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name).sort(),
  )
})

test('a killed president raises the changes of president by one, and takes a seat away', async () => {
  const island = await Island.founded(...NAMES)
  await island.pass(1_000)
  const { president } = island
  const others = NAMES.map((name) => island.host(name)).filter((host) => host !== president)
  for (const host of others) expect(await scrape(host)).toMatchObject({ paxon_president_changes_total: 0 })
  president.kill()
  await island.pass(3_000)
  for (const host of others)
    expect(await scrape(host)).toMatchObject({ paxon_president_changes_total: 1, paxon_seats_present: 2 })
})

test('seats are those of the roll in force, and a priest that was removed has none', async () => {
  const island = await Island.founded(...NAMES)
  await island.pass(1_000)
  const { president, follower } = island
  await settled(island, citizenOf(island, [president.name]).changeRoll({ remove: [follower.name] }))
  await island.pass(1_000)
  const seats = { paxon_seats: 2, paxon_seats_present: 2, paxon_president_changes_total: 0 }
  expect(await scrape(president)).toMatchObject({
    ...seats,
    paxon_has_seat: 1,
    paxon_learners: 1,
    paxon_roll_change_waits: 0,
  })
  expect(await scrape(follower)).toMatchObject({ ...seats, paxon_has_seat: 0 })
  follower.kill()
  await failure(island, citizenOf(island, [president.name]).changeRoll({ add: ['delta'] }, { deadlineMs: 100 }))
  const waiting = { ...seats, paxon_learners: 0, paxon_roll_change_waits: 1, paxon_roll_unsettled: 0 }
  expect(await scrape(president)).toMatchObject(waiting)
})

test('a scrape asks no disk, and shows how long a sync has hung and has taken', async () => {
  const island = await Island.founded(...NAMES)
  await island.pass(1_000)
  const { follower, president } = island
  const slowSyncs = (of: Record<string, number>) =>
    (of.paxon_sync_seconds_count ?? 0) - (of['paxon_sync_seconds_bucket{le="1"}'] ?? 0)
  follower.disk.hang()
  await settled(island, citizenOf(island, [president.name]).put('k', 'v'))
  await island.pass(2_000)
  const asked = (['freeBytes', 'size', 'list', 'read'] as const).map((call) => jest.spyOn(follower.disk, call))
  const hanging = await scrape(follower)
  for (const call of asked) expect(call).not.toHaveBeenCalled()
  expect(hanging.paxon_sync_pending_seconds).toBeCloseTo(2, 1)
  expect(slowSyncs(hanging)).toBe(0)
  expect(follower.status.held).toBeLessThan(president.status.applied)
  follower.disk.release()
  await island.pass(100)
  const after = await scrape(follower)
  expect(slowSyncs(after)).toBe(1)
  expect(after.paxon_sync_pending_seconds).toBe(0)
  expect(after['paxon_sync_seconds_bucket{le="2.5"}']).toBe(after.paxon_sync_seconds_count)
})

test('writes, reads and pings take as long as the network needs, and a request counts at one priest', async () => {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  const citizen = citizenOf(island, [follower.name])
  await settled(island, citizen.put('k', 'v'))
  const before = await scrape(follower)
  island.delayMs = (from, to) => (NAMES.includes(from) && NAMES.includes(to) ? 30 : 0)
  await settled(island, citizen.put('k', 'w'))
  await settled(island, citizen.get('k'))
  await failure(island, citizen.get('k', { level: 'at-least', atLeast: 1_000, deadlineMs: 200 }))
  await island.pass(3_000)
  const after = await scrape(follower)
  const risen = (series: string) => (after[`paxon_${series}`] ?? Number.NaN) - (before[`paxon_${series}`] ?? 0)
  expect([risen('write_seconds_count'), risen('read_seconds_count')]).toEqual([1, 1])
  expect([risen('write_seconds_bucket{le="0.1"}'), risen('write_seconds_bucket{le="0.25"}')]).toEqual([0, 1])
  expect(risen('read_seconds_sum')).toBeCloseTo(0.06, 2)
  const pings = (what: string) => risen(`peer_round_trip_seconds_${what}{peer="${president.name}"}`)
  expect(pings('sum') / pings('count')).toBeCloseTo(0.06, 2)
  expect(await scrape(president)).toMatchObject({ paxon_write_seconds_count: 0, paxon_read_seconds_count: 0 })
})

test('a write that times out in flight counts as slow', async () => {
  const island = await Island.founded(...NAMES)
  const citizen = citizenOf(island, [island.president.name])
  await settled(island, citizen.put('k', 'v'))
  const { president } = island
  for (const name of NAMES) island.host(name).disk.hang()
  await failure(island, citizen.put('k', 'w', { deadlineMs: 400 }))
  const samples = await scrape(president)
  expect(samples['paxon_write_seconds_bucket{le="0.1"}']).toBe(1)
  expect(samples.paxon_write_seconds_count).toBeGreaterThan(1)
})

test('each priest knows the age of the last backup, also after a restart from a snapshot', async () => {
  const island = await Island.foundedWith({ snapshotIntervals: { decrees: 5 } }, ...NAMES)
  for (const name of NAMES) island.host(name).date = () => 1e12 + island.clock.now()
  const { follower } = island
  const citizen = citizenOf(island, [follower.name])
  await settled(island, citizen.put('k', 'v'))
  expect(await scrape(follower)).not.toHaveProperty('paxon_backup_age_seconds')
  await settled(island, Citizen.reportBackup(citizen))
  const [reportedAt, { applied }] = [island.clock.now(), island.president.status]
  while ((follower.status.snapshot?.decree ?? 0) <= applied) {
    await settled(island, citizen.put('k', 'v'))
    await island.pass(100)
  }
  follower.kill()
  void follower.start()
  await island.pass(3_000)
  for (const name of NAMES)
    expect((await scrape(island.host(name))).paxon_backup_age_seconds).toBeCloseTo(
      (island.clock.now() - reportedAt) / 1_000,
      1,
    )
})

test('a process that stood still counts as a stall, and writes between quiet times do not', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  for (let pause = 1_000; pause < 1_100; pause += 20) {
    await island.pass(pause)
    await settled(island, citizen.put('k', 'v'))
  }
  expect(await scrape(alpha)).toMatchObject({ paxon_loop_stall_seconds_count: 0 })
  alpha.work(500)
  await island.pass(600)
  const samples = await scrape(alpha)
  expect(samples.paxon_loop_stall_seconds_count).toBe(1)
  expect(samples.paxon_loop_stall_seconds_sum).toBeCloseTo(0.5, 1)
})

test('no counter falls when a priest goes on from the snapshot of another', async () => {
  const options = { history: 0, pageBytes: 16 * 1024, snapshotIntervals: { decrees: 20 } }
  const island = await Island.foundedWith(options, ...NAMES)
  const { follower, president } = island
  await settled(island, citizenOf(island, [follower.name]).put('k', 'v'))
  const before = await scrape(follower)
  follower.priest.setPresent(false)
  const citizen = citizenOf(island, [president.name])
  const others = NAMES.map((name) => island.host(name)).filter((host) => host !== follower)
  while (others.some(({ status }) => (status.keptFrom ?? 1) <= follower.status.passed + 1)) {
    await settled(island, citizen.put('k', 'v'.repeat(1_000)))
    await island.pass(20)
  }
  follower.priest.setPresent(true)
  await island.until(() => follower.status.applied === president.status.applied)
  expect(follower.log.filter((line) => line.startsWith('entered:'))).toHaveLength(2)
  const after = await scrape(follower)
  const counters = Object.keys(before).filter((name) => /^paxon_.*_(total|count|sum|bucket)/.test(name))
  expect(counters.filter((name) => (after[name] ?? -1) < (before[name] ?? 0))).toEqual([])
  expect(after['paxon_requests_total{kind="petition"}']).toBe(1)
  expect(after.paxon_snapshot_age_decrees).toBe(follower.status.applied - (follower.status.snapshot?.decree ?? 0))
})

test('a flood of requests makes the text ten times a second at most', async () => {
  const clock = new ManualClock()
  let made = 0
  const page = metricsPage(clock, async () => String(++made))
  for (let ms = 0; ms < 1_000; ms++) {
    await page()
    clock.advance(1)
  }
  expect(made).toBe(10)
})

test.each([
  ['a small page that was slow to make', 1_500, 100],
  ['a page of 4,096 teams', 41_000, 2_050],
])('%s, with %i lines, is reused for %i ms', async (_, lines, ms) => {
  const clock = new ManualClock()
  const make = jest.fn(async () => {
    clock.advance(30)
    return Array.from({ length: lines }, () => 'x').join('\n')
  })
  const page = metricsPage(clock, make)
  await page()
  clock.advance(ms - 31)
  await page()
  expect(make).toHaveBeenCalledTimes(1)
  clock.advance(1)
  await page()
  expect(make).toHaveBeenCalledTimes(2)
})
