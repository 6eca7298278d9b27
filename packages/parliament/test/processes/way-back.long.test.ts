import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RELEASE } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, THIS_BUILD } from '../../../../testing/processes/releases.js'
import { CitizenProcess } from './released.ts'
import { agree, startStored } from './upgrading.ts'

const SETTINGS = { 'config/fee': '1', 'config/zone': 'eu' }

const { release: earlier, level } = LAST

// Clients of both releases write throughout.
describe(`a parliament of ${earlier} that is upgraded under --hold-level, used, and taken back:`, () => {
  const cluster = new Cluster({ release: earlier })
  const stop = new AbortController()
  const faults: unknown[] = []
  let writers: CitizenProcess[] = []
  let lock: { token: number } | null

  const work = () => Promise.all(writers.map((each) => each.more(4)))
  const settings = async () => {
    const { entries } = await cluster.citizen().page({ prefix: 'config/' })
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]))
  }

  async function changeTo(release: string): Promise<void> {
    const isNew = release === THIS_BUILD
    const hold = isNew ? ['--hold-level', `${level}`] : []
    for (const name of cluster.names) {
      await cluster.stopPriest(name)
      cluster.startPriest(name, { release, flags: isNew && name === 'gamma' ? [...hold, '--last-resort'] : hold })
      await cluster.catchesUp(name)
      await work()
    }
    cluster.release = release
    const statuses = await cluster.all('answer', () => true)
    for (const status of statuses) expect(status).toMatchObject({ level, release: isNew ? RELEASE : earlier })
  }

  afterAll(() => {
    stop.abort()
    return cluster.remove()
  })

  test('it is upgraded under load', async () => {
    await startStored(cluster, '--history', '16MiB')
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
    writers = [earlier, THIS_BUILD].map((release, at) => new CitizenProcess(cluster, release, `writer ${at}`))
    await work()
    await changeTo(THIS_BUILD)
  })

  test('what is new works on its data, after this build has saved snapshots and cut the ledgers', async () => {
    for (const each of writers) each.order('hold')
    await cluster.age()
    await cluster.json('backup', '--to', join(cluster.folder, 'backup'))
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

  test('it takes over again, and nothing is lost', async () => {
    await changeTo(earlier)
    // Each writer reads all of its writes again before it ends.
    const counted = (await Promise.all(writers.map((each) => each.stop()))).reduce((sum, each) => sum + each)
    const citizen = cluster.citizen()
    const countIn = async (key: string) => Number((await citizen.get(key)).value)
    await eventually('the consumer', async () => faults.length > 0 || (await countIn('handled')) >= counted || null)
    expect([faults, await countIn('counter'), await countIn('handled')]).toEqual([[], counted, counted])
    expect(await settings()).toEqual(SETTINGS)
    expect((await citizen.lockStatus('report')).holders).toMatchObject([{ token: lock?.token }])
    await agree(cluster)
  })
})
