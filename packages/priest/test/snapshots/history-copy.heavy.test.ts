import type { WatchEvent } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** What becomes of the history when disks are replaced and priests are away, with real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']
const OPTIONS = { history: 1_500_000, snapshotIntervals: { decrees: 20 } }

/** A parliament whose ledgers were cut. */
async function aged(names = ALL) {
  const island = await Island.foundedWith(OPTIONS, ...names)
  const citizen = citizenOf(island, names)
  async function write(count: number) {
    for (let i = 0; i < count; i += 10)
      await settled(island, Promise.all(Array.from({ length: 10 }, () => citizen.put('k', 'x'.repeat(10_000)))))
    await island.pass(300)
  }
  await write(250)
  const { follower, president } = island
  const from = president.status.historyFrom ?? 0
  expect(from).toBeGreaterThan(1)
  const start = (host: Host, options: HostOptions = {}) => void host.start({ ...OPTIONS, ...options })
  const ready = (host: Host) => island.until(() => host.get('/ready')?.status === 200, 30_000)
  function replace(host: Host, options?: HostOptions) {
    host.kill()
    host.wipe()
    start(host, options)
    return ready(host)
  }
  /** Resolves when the follower has begun to replay over a link that needs 20 s for that. */
  async function replaceSlowly() {
    island.bytesPerMs = (_, to) => (to === follower.name ? 50 : Number.POSITIVE_INFINITY)
    follower.kill()
    follower.wipe()
    start(follower)
    await island.until(() => follower.status.historyFrom === from)
  }
  const newest = (president.status.snapshot?.decree ?? 0) + 1
  return { island, follower, president, from, newest, write, start, ready, replace, replaceSlowly }
}

const givenUp = ({ log }: Host) => log.filter((line) => line.startsWith('history not copied'))

test('the history outlives all disks', async () => {
  const { island, from, replace } = await aged()
  const hosts = ALL.map((name) => island.host(name))
  for (const host of hosts) await replace(host)
  expect(hosts.map(({ status }) => status.historyFrom)).toEqual([from, from, from])
  expect(hosts.flatMap(givenUp)).toEqual([])
})

test('a damaged ledger gets it back', async () => {
  const { follower, from, start, ready } = await aged()
  follower.kill()
  const folder = `island/${follower.name}/ledger`
  follower.disk.cut(`${folder}/${follower.disk.list(folder)?.findLast((name) => name.endsWith('.page'))}`, 10)
  start(follower)
  await ready(follower)
  expect(follower.status).toMatchObject({ incarnation: 2, historyFrom: from })
})

test('a priest copies no more than it keeps, and the next one copies from whoever has most', async () => {
  const { island, follower, president, from, newest, replace } = await aged()
  await replace(follower, { history: 0 })
  expect(follower.status.historyFrom).toBe(newest)
  await settled(island, citizenOf(island, ALL).preside(follower.name))
  island.delayMs = (sender) => (sender === follower.name ? 0 : 20)
  await replace(president)
  expect(president.status.historyFrom).toBe(from)
})

test.each([false, true])(
  'it takes the newest snapshot after 10 s of replay (restarted meanwhile: %s)',
  async (isRestarted) => {
    const { island, follower, from, newest, start, ready, replaceSlowly } = await aged()
    await replaceSlowly()
    if (isRestarted) {
      follower.kill()
      start(follower)
    }
    await island.pass(9_000)
    expect(follower.status.historyFrom).toBe(from)
    await ready(follower)
    expect([follower.status.historyFrom, givenUp(follower)]).toEqual([newest, [expect.stringContaining('10 s')]])
  },
)

test('and as soon as another seat is absent', async () => {
  const names = [...ALL, 'delta', 'epsilon']
  const { island, follower, president, newest, ready, replaceSlowly } = await aged(names)
  await replaceSlowly()
  island.host(names.find((name) => name !== follower.name && name !== president.name) ?? '').freeze()
  await ready(follower)
  expect([follower.status.historyFrom, givenUp(follower)]).toEqual([newest, [expect.stringContaining('absent')]])
})

test('it gets its vote although the others cut their ledgers during the replay', async () => {
  const { island, follower, from, write, ready, replaceSlowly } = await aged()
  await replaceSlowly()
  follower.freeze()
  await write(250)
  expect(Math.max(...ALL.map((name) => island.host(name).status.historyFrom ?? 0))).toBeGreaterThan(from)
  island.bytesPerMs = () => Number.POSITIVE_INFINITY
  follower.thaw()
  await ready(follower)
  expect(follower.status.historyFrom).toBeLessThanOrEqual(
    Math.max(...ALL.filter((name) => name !== follower.name).map((name) => island.host(name).status.historyFrom ?? 0)),
  )
})

test('a voter that lags takes the newest snapshot, and cannot declare a gap without a majority', async () => {
  const { island, follower, president, write, start, ready } = await aged()
  follower.kill()
  await write(250)
  start(follower)
  await ready(follower)
  expect(follower.status.historyFrom).toBe((president.status.snapshot?.decree ?? 0) + 1)
  const after = president.status.historyFrom
  const others = ALL.filter((name) => name !== follower.name)
  for (const name of others) island.host(name).kill()
  const events: (WatchEvent | undefined)[] = []
  void citizenOf(island, [follower.name, ...others])
    .watch({ key: 'k' }, { after })
    .next()
    .then(({ value }) => events.push(value))
  await island.pass(15_000)
  expect(events).toEqual([])
  start(president)
  await island.until(() => events.length > 0)
  expect(events).toMatchObject([{ kind: 'change' }])
})
