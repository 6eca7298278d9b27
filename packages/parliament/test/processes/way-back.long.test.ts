import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LATEST_LEVEL } from '@paxon/law'
import { RELEASE } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, THIS_BUILD } from '../../../../testing/processes/releases.js'
import { Bank } from './bank.ts'
import { CitizenProcess } from './released.ts'
import { Shop } from './shop.ts'
import { agree, startStored } from './upgrading.ts'

const SETTINGS = { 'config/fee': '1', 'config/zone': 'eu' }

const { release: earlier, level } = LAST

// Clients of both releases write, consume, mirror and compete for a lock throughout, beside callers over HTTP.
describe(`a parliament of ${earlier} that is upgraded under --hold-level, used, taken back, and upgraded for good:`, () => {
  const cluster = new Cluster({ release: earlier })
  const [shop, bank] = [new Shop(cluster), new Bank(cluster)]
  const stop = new AbortController()
  const faults: unknown[] = []
  let writers: CitizenProcess[] = []
  let lock: { token: number } | null

  const work = () => Promise.all([...writers.map((each) => each.more(4)), shop.more(), bank.more()])
  const settings = async () => {
    const { entries } = await cluster.citizen().page({ prefix: 'config/' })
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]))
  }

  function testChangeTo(release: string, endLevel = level): void {
    const isNew = release === THIS_BUILD
    const hold = isNew && endLevel === level ? ['--hold-level', `${level}`] : []
    test.each(['alpha', 'beta', 'gamma'])('%s changes its release under load', async (name) => {
      await cluster.stopPriest(name)
      cluster.startPriest(name, { release, flags: isNew && name === 'gamma' ? [...hold, '--last-resort'] : hold })
      await cluster.catchesUp(name)
      // The two other priests now have different releases.
      if (name === 'beta') await bank.freeze(name)
      await work()
    })

    test(`all have that release and the level ${endLevel}`, async () => {
      cluster.release = release
      const statuses = await cluster.all('have the level', (status) => status.level === endLevel)
      for (const status of statuses) expect(status).toMatchObject({ release: isNew ? RELEASE : earlier })
    })
  }

  afterAll(async () => {
    stop.abort()
    await Promise.all([shop.close(), bank.close()])
    await cluster.remove()
  })

  test('it serves clients of both releases', async () => {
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
    for (const users of [shop, bank]) await users.open([earlier, THIS_BUILD])
    await work()
  })

  describe('in the upgrade,', () => testChangeTo(THIS_BUILD))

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

  describe('on the way back,', () => testChangeTo(earlier))

  describe('without the flag,', () => testChangeTo(THIS_BUILD, LATEST_LEVEL))

  test('the clients outlast a frozen president at that level', async () => {
    await bank.freeze(await cluster.president())
    await work()
  })

  test('nothing is lost, and nothing has counted twice', async () => {
    for (const users of [shop, bank]) await users.expectWhole()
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
