import { KeyValueLaw } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import type { PriestStatus } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { FUTILE_REPLAY } from '../../src/snapshots/history-copy.ts'
import { SnapshotSaver } from '../../src/snapshots/saver.ts'

/** A store whose snapshots have many frames, with real priests in memory. */

jest.setTimeout(60_000)
afterEach(() => jest.restoreAllMocks())

const ALL = ['alpha', 'beta', 'gamma']
const KEYS = 100
const VALUE_BYTES = 20_000
/** Only backups cause snapshots. */
const RARELY: HostOptions = { pageBytes: 256 * 1024 }

async function filled(options = RARELY) {
  const island = await Island.foundedWith(options, ...ALL)
  const citizen = citizenOf(island, ALL)
  let written = 0
  const valueAt = (n: number) => `#${n}`.padEnd(VALUE_BYTES, '.')
  /** The decree of each write. */
  const decrees: number[] = []
  async function write(count: number, pauseMs = 0) {
    for (let left = count; left > 0; left -= 5) {
      const numbers = Array.from({ length: 5 }, () => written++)
      const puts = numbers.map(async (n) => (decrees[n] = (await citizen.put(`k${n % KEYS}`, valueAt(n))).decree))
      await settled(island, Promise.all(puts))
      if (pauseMs > 0) await island.pass(pauseMs)
    }
  }
  const backUp = () => citizen.backup().next()
  const start = (host: Host, more: HostOptions = {}) => void host.start({ ...options, ...more })
  const ready = (host: Host) => island.until(() => host.get('/ready')?.status === 200, 60_000)
  /** All priests have saved the same state, and it has the last value of each key. */
  async function expectWhole() {
    await settled(island, backUp(), 60_000)
    const hosts = ALL.map((name) => island.host(name))
    const last = () => Math.max(...hosts.map(({ status }) => status.snapshot?.decree ?? 0))
    await island.until(() =>
      hosts.every(({ status }) => status.snapshot?.decree === last() && status.snapshot.state === 'agreed'),
    )
    for (let n = written - KEYS; n < written; n++)
      expect((await settled(island, citizen.get(`k${n % KEYS}`))).value === valueAt(n)).toBe(true)
    expect(hosts.flatMap(({ log }) => log.filter((line) => /^(law rebuilt|snapshot disputed)/.test(line)))).toEqual([])
  }
  /** The bytes in a priest's pages from the oldest value of its history on. It does not ask the ledger's own index. */
  function historyBytesOf({ disk, name, status }: Host): number {
    const folder = `island/${name}/ledger`
    const oldest = valueAt(decrees.findIndex((decree) => decree >= Number(status.historyFrom))).slice(0, 20)
    let bytes = 0
    for (const file of (disk.list(folder) ?? [])
      .filter((each) => each.endsWith('.page'))
      .sort()
      .reverse()) {
      const page = Buffer.from(disk.read(`${folder}/${file}`, 0, disk.size(`${folder}/${file}`)))
      // A page is filled with zeros after its last value.
      bytes += page.lastIndexOf('....') + 1
      if (page.includes(oldest)) return bytes - page.lastIndexOf(oldest)
    }
    throw new Error(`No page has the value ${oldest}`)
  }
  await write(KEYS)
  return { island, citizen, write, backUp, start, ready, expectWhole, historyBytesOf }
}

const framesLoaded = ({ status: { progress } }: Host): number =>
  progress?.step === 'loading' ? Math.round(progress.done / 2 ** 18) : -1

const fileOf = ({ disk, name }: Host, ending: string): string | undefined => {
  const folder = `island/${name}/snapshots`
  const file = disk.list(folder)?.findLast((each) => each.endsWith(ending))
  return file && `${folder}/${file}`
}

describe('a priest that loads its snapshot', () => {
  /** The follower has two snapshots, and was killed. */
  async function restarting() {
    const store = await filled()
    const { follower } = store.island
    for (const _ of [1, 2]) {
      await store.expectWhole()
      await store.write(20)
    }
    follower.kill()
    follower.syncMs = () => 20
    return { ...store, follower }
  }

  test('answers /live, shows its progress, and has an empty law until the last piece', async () => {
    const { island, follower, start, expectWhole } = await restarting()
    const law = new KeyValueLaw()
    start(follower, { law })
    const seen: NonNullable<PriestStatus['progress']>[] = []
    await island.until(() => {
      const { progress, why } = follower.status
      if (progress?.step === 'loading')
        expect([follower.get('/live')?.status, law.use.keys, why]).toEqual([200, 0, expect.stringContaining('ledger')])
      if (progress !== undefined) seen.push(progress)
      return follower.get('/ready')?.status === 200
    })
    expect([...new Set(seen.map(({ step }) => step))]).toEqual(['loading', 'replaying'])
    expect(new Set(seen.filter(({ step }) => step === 'loading').map(({ done }) => done)).size).toBe(8)
    expect(follower.status.progress).toBeUndefined()
    await expectWhole()
  })

  test('drops it if it has to leave', async () => {
    const { island, follower, start } = await restarting()
    const law = new KeyValueLaw()
    start(follower, { law })
    await island.until(() => framesLoaded(follower) === 7)
    await settled(island, follower.priest.leave())
    await island.pass(1_000)
    expect(law.use.keys).toBe(0)
  })

  test('uses the older one if a piece is damaged', async () => {
    const { island, follower, start, ready, expectWhole } = await restarting()
    start(follower)
    await island.until(() => framesLoaded(follower) === 2)
    follower.disk.flip(`island/${follower.name}/snapshots/${follower.status.snapshot?.decree}.snapshot`, 1_500_000, 1)
    await ready(follower)
    expect(follower.log.filter((line) => line.startsWith('snapshot unreadable'))).toHaveLength(1)
    await expectWhole()
  })

  test('may lose power after any piece', async () => {
    const { island, follower, start, ready, write, expectWhole } = await restarting()
    for (let frames = 0; frames < 8; frames++) {
      start(follower)
      await island.until(() => framesLoaded(follower) === frames)
      follower.kill()
      follower.disk.crash()
      await write(5)
    }
    start(follower)
    await ready(follower)
    expect(follower.status.incarnation).toBe(1)
    await expectWhole()
  })
})

test('all priests may lose power after any frame of a snapshot, synced or not', async () => {
  const { island, citizen, start, ready, write, expectWhole } = await filled()
  const hosts = ALL.map((name) => island.host(name))
  for (let frames = 1; frames < 8; frames++) {
    const { president } = island
    const stopping = new AbortController()
    citizen
      .backup({ signal: stopping.signal })
      .next()
      .catch(() => {})
    await island.until(() => {
      const file = fileOf(president, '.writing')
      return file !== undefined && president.disk.size(file) > frames * 2 ** 18
    })
    stopping.abort()
    for (const host of hosts) {
      host.kill()
      host.disk.crash()
    }
    for (const host of hosts) start(host)
    for (const host of hosts) await ready(host)
    await write(5)
    await expectWhole()
  }
  expect(hosts.map(({ status }) => status.incarnation)).toEqual([1, 1, 1])
})

test.each([20, 200])(
  'on a slow disk that all share, writes with pauses of %i ms are as quick as beside a saver that always rests',
  async (pauseMs) => {
    async function meanMs(alwaysRests: boolean): Promise<number> {
      const { island, citizen, backUp } = await filled()
      let busyUntil = 0
      for (const name of ALL)
        island.host(name).syncMs = () => {
          busyUntil = Math.max(busyUntil, island.clock.now()) + 15
          return busyUntil - island.clock.now()
        }
      const saver = SnapshotSaver.prototype as unknown as { hadWorkWithin(): boolean }
      if (alwaysRests) jest.spyOn(saver, 'hadWorkWithin').mockReturnValue(true)
      void backUp()
      await island.until(() => fileOf(island.president, '.writing') !== undefined)
      const waits: number[] = []
      while (waits.length < 4) {
        const begun = island.clock.now()
        await settled(island, citizen.put('probe', 'x'))
        waits.push(island.clock.now() - begun)
        await island.pass(pauseMs)
      }
      expect(fileOf(island.president, '.writing')).toBeDefined()
      return waits.reduce((sum, ms) => sum + ms) / waits.length
    }
    expect(await meanMs(false)).toBeLessThanOrEqual(await meanMs(true))
  },
)

test('a read alone tells the saver that others have work', async () => {
  const { island, citizen } = await filled()
  await island.pass(1_000)
  const told = jest.spyOn(SnapshotSaver.prototype, 'othersWork')
  await island.pass(1_000)
  expect(told).not.toHaveBeenCalled()
  await settled(island, citizen.get('k1', { level: 'local' }))
  expect(told).toHaveBeenCalled()
})

test.each([true, undefined])('an idle saver rests unless the priest has its own process: %p', async (hasOwnProcess) => {
  const { island, backUp } = await filled({ ...RARELY, hasOwnProcess })
  const rests = jest.spyOn(SnapshotSaver.prototype as unknown as { hadWorkWithin(): boolean }, 'hadWorkWithin')
  await settled(island, backUp(), 60_000)
  expect(rests.mock.results.every(({ value }) => value)).toBe(!hasOwnProcess)
})

test('a backup keeps no buffer that the ledger has only lent', async () => {
  const { island, citizen } = await filled()
  for (const name of ALL) {
    const { snapshots }: Ledger = Reflect.get(island.host(name).priest, 'parts').ledger
    const lend = snapshots.lend.bind(snapshots)
    snapshots.lend = (number, offset, maxBytes, done) =>
      lend(number, offset, maxBytes, (piece, error) => {
        done(piece, error)
        piece?.fill('#'.charCodeAt(0))
      })
  }
  const pieces: Uint8Array[] = []
  const collect = async () => {
    for await (const piece of citizen.backup()) pieces.push(piece)
  }
  await settled(island, collect(), 60_000)
  const backup = Buffer.concat(pieces)
  expect([backup.length > KEYS * VALUE_BYTES, backup.includes('####')]).toEqual([true, false])
})

describe('with frequent snapshots', () => {
  const OFTEN: HostOptions = { ...RARELY, snapshotIntervals: { bytes: 100_000 }, history: 1_000_000 }

  /** How many writes lie between the last two snapshots. */
  const lastInterval = ({ lines }: Host): number => {
    const [older, newer] = lines.filter(({ event }) => event === 'snapshot saved').slice(-2)
    return Number(newer?.number) - Number(older?.number)
  }

  test('the store is saved after half its size, unless a seat lacks the last snapshot', async () => {
    const { island, write } = await filled(OFTEN)
    const { president, follower } = island
    await write(2 * KEYS, 50)
    expect(lastInterval(president) / KEYS).toBeCloseTo(0.55, 1)
    follower.kill()
    await write(3 * KEYS, 50)
    expect(lastInterval(president) / KEYS).toBeCloseTo(1.05, 1)
  })

  test('a store that is larger than its history needs only two snapshots', async () => {
    const { island, write } = await filled({ ...OFTEN, history: 1_900_000 })
    const { disk, name } = island.president
    await write(3 * KEYS, 50)
    for (let round = 0; round < 20; round++) {
      await write(10, 50)
      expect(disk.list(`island/${name}/snapshots`)?.filter((file) => file.endsWith('.snapshot'))).toHaveLength(2)
    }
  })

  test('a backup takes the place of a routine snapshot, but not of another backup', async () => {
    const { island, write, backUp, expectWhole } = await filled(OFTEN)
    const { president } = island
    await expectWhole()
    for (const name of ALL) island.host(name).syncMs = () => 20
    const writing = () => Number(fileOf(president, '.writing')?.match(/(\d+)\.writing/)?.[1] ?? 0)
    while (writing() === 0) await write(5)
    president.lines.length = 0
    const [routine, first] = [writing(), backUp()]
    await island.until(() => writing() > routine)
    const ofFirst = writing()
    await settled(island, Promise.all([first, backUp()]), 60_000)
    await island.until(() => writing() === 0)
    const saved = president.lines.filter(({ event }) => event === 'snapshot saved').map(({ number }) => number)
    expect(saved).toEqual([ofFirst, ofFirst + 1])
  })

  test('the history keeps half of its size at least, with five snapshots at most', async () => {
    const { island, write, historyBytesOf } = await filled({ ...OFTEN, history: 6_000_000 })
    const { president } = island
    await write(2 * KEYS)
    for (let round = 0; round < 30; round++) {
      await write(10)
      // The history is counted in bytes of the ledger, whose small pages repeat many of the values.
      expect(historyBytesOf(president)).toBeGreaterThan(3_000_000)
      const files = president.disk.list(`island/${president.name}/snapshots`) ?? []
      expect(files.filter((file) => file.endsWith('.snapshot')).length).toBeLessThanOrEqual(5)
    }
  })

  test('a new disk fetches the state once if the replay would be too long, and shows that', async () => {
    jest.replaceProperty(FUTILE_REPLAY, 'bytes', 500_000)
    jest.replaceProperty(FUTILE_REPLAY, 'decrees', 20)
    const { island, write, start, expectWhole } = await filled(OFTEN)
    const { follower, president } = island
    await write(4 * KEYS)
    await expectWhole()
    await write(45)
    await expectWhole()
    follower.kill()
    follower.disk.wipe(`island/${follower.name}`)
    follower.lines.length = 0
    start(follower)
    await island.until(() => follower.status.progress?.step === 'receiving')
    await island.until(() => follower.get('/ready')?.status === 200)
    const events = follower.lines.map(({ event }) => `${event}`).filter((event) => /fetches snap|history/.test(event))
    expect(events).toEqual(['fetches snapshot', 'history not copied'])
    expect(follower.status.historyFrom).toBe(Number(president.status.snapshot?.decree) + 1)
  })
})
