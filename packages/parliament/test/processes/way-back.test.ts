import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { THIS_BUILD } from '../../../../testing/processes/releases.js'
import { CitizenProcess } from './released.js'

/** A parliament of 0.7.0 is upgraded without `--hold-level`, used, and taken back, while clients of both write. */

const EARLIER = '0.7.0'
const SETTINGS = { 'config/fee': '1', 'config/zone': 'eu' }

const cluster = new Cluster({ release: EARLIER })
const stop = new AbortController()
const faults: unknown[] = []
let writers: CitizenProcess[] = []
let lock: { token: number } | null

const work = () => Promise.all(writers.map((each) => each.more(4)))
const settings = async () => {
  const { entries } = await cluster.citizen().page({ prefix: 'config/' })
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]))
}

async function changeTo(release: string, flagsOfGamma: string[] = []): Promise<void> {
  for (const name of cluster.names) {
    await cluster.stopPriest(name)
    cluster.startPriest(name, { release, flags: name === 'gamma' ? flagsOfGamma : [] })
    await cluster.becomes(name, 'is back', ({ president, lag }) => president !== null && lag === 0)
    await work()
  }
  cluster.release = release
  const statuses = await cluster.all('answer', () => true)
  for (const status of statuses) expect([status.level, status.release === EARLIER]).toEqual([8, release === EARLIER])
}

afterAll(() => {
  stop.abort()
  return cluster.remove()
})

test('0.7.0 is upgraded under load', async () => {
  await cluster.start('--history', '16MiB')
  const service = cluster.citizen(undefined, { name: 'billing' })
  await service.putAll(Object.entries(SETTINGS))
  lock = await service.acquire('report', { ttlMs: 120_000 })
  const consuming = service.consume(
    'tally',
    { key: 'counter' },
    async (changes, tx) => tx.put('handled', `${Number((await tx.get('handled')).value) + changes.length}`),
    { signal: stop.signal, maxBatch: 8, onError: () => {} },
  )
  consuming.catch((error) => faults.push(error))
  await consuming.ready
  writers = [EARLIER, THIS_BUILD].map((release, at) => new CitizenProcess(cluster, release, `writer ${at}`))
  await work()
  await changeTo(THIS_BUILD, ['--last-resort'])
})

test('what is new works on its data, after this build has saved snapshots and cut the ledgers', async () => {
  for (const each of writers) each.order('hold')
  await cluster.age()
  for (const each of writers) each.order('work')
  const file = join(cluster.folder, 'settings.json')
  writeFileSync(file, JSON.stringify({ fee: '2', colour: 'red' }))
  await cluster.json('import', file, '--yes', '--prefix', 'config/', '--sync')
  expect(await settings()).toEqual({ 'config/colour': 'red', 'config/fee': '2' })
  const citizen = cluster.citizen()
  const synced = Number((await citizen.get('config/fee')).version)
  expect((await citizen.past({ key: 'config/zone' }, { before: synced }).next()).value).toMatchObject({ value: 'eu' })
  await cluster.json('undo', 'config/', '--prefix', '--decrees', `${synced}`)
  expect(await settings()).toEqual(SETTINGS)
  expect((await cluster.json('clients')).clients).toContainEqual(expect.objectContaining({ name: 'billing' }))
  expect(await cluster.status('gamma')).toMatchObject({ lastResort: true })
})

test('0.7.0 takes over again, and nothing is lost', async () => {
  await changeTo(EARLIER)
  // Each writer reads all of its writes again before it ends.
  const counted = (await Promise.all(writers.map((each) => each.stop()))).reduce((sum, each) => sum + each)
  const citizen = cluster.citizen()
  const countIn = async (key: string) => Number((await citizen.get(key)).value)
  await eventually('the consumer', async () => faults.length > 0 || (await countIn('handled')) >= counted || null)
  expect([faults, await countIn('counter'), await countIn('handled')]).toEqual([[], counted, counted])
  expect(await settings()).toEqual(SETTINGS)
  expect((await citizen.lockStatus('report')).holders).toMatchObject([{ token: lock?.token }])
  const all = await cluster.all('are at the same decree', ({ applied }, first) => applied === first.applied)
  expect(all.map(({ law }) => law)).toEqual(all.map(() => all[0]?.law))
})
