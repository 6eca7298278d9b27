import { basename } from 'node:path'
import type { Citizen, PastEntry } from '@paxon/citizen'
import { putBody, type TransactOperation, transactBody } from '@paxon/law'
import { citizenOf, failure, said } from '../../../../testing/citizen/citizen.ts'
import { collect, SHORT, setUp } from '../../../../testing/citizen/past-states.ts'
import { PAST_HOLD_MS } from '../../../../testing/internals.ts'
import { drawer, type Host } from '../../../../testing/priest/host.ts'
import type { Island } from '../../../../testing/priest/island.ts'
import { storeOf } from '../../../../testing/priest/past-store.ts'

/** Earlier states from real priests in memory. */

// Some cases need about 10 s of a processor.
jest.setTimeout(120_000)

const ALL = ['alpha', 'beta', 'gamma']

const snapshotsOf = ({ disk, name }: Host): string[] =>
  (disk.list(`island/${name}/snapshots`) ?? [])
    .filter((file) => file.endsWith('.snapshot'))
    .map((file) => `island/${name}/snapshots/${file}`)

afterEach(() => jest.restoreAllMocks())

/** The last three sort otherwise in UTF-8 than in JavaScript. */
const ENDS = ['', '/', '/a', '/b', '\n"', 'Π', '\ue000', '\uffff', '😀']

function randomWrite(citizen: Citizen, draw: (below: number) => number, lease: number): Promise<unknown> {
  const key = () => `k/${draw(4)}${ENDS[draw(ENDS.length)]}`
  const value = () => `${draw(2)}`.padEnd(draw(40) === 0 ? 300_000 : draw(3) * 2_000, '\n')
  const steps: (() => TransactOperation)[] = [
    () => ({ put: key(), value: value() }),
    () => ({ put: key(), value: '1', ttlMs: 1 + draw(60_000) }),
    () => ({ put: key(), value: '1', lease }),
    () => ({ put: key(), value: '1', lease, ttlMs: 60_000 }),
    () => ({ put: key(), value: '1', keepTtl: true }),
    () => ({ increment: key() }),
    () => ({ increment: key(), ttlMs: 60_000 }),
    () => (draw(4) === 0 ? { deletePrefix: `k/${draw(4)}/` } : { delete: key() }),
  ]
  const branch = () => Array.from({ length: 1 + draw(4) }, () => steps[draw(steps.length)]?.() ?? { delete: key() })
  if (draw(5) === 0) return citizen.propose(putBody(key(), value(), draw(2) === 0 ? lease : undefined))
  if (draw(9) === 0) return citizen.cas(key(), { ifAbsent: true, to: value() })
  // The law takes more than the library does, such as a lease with a TTL. What it refuses changes nothing.
  return citizen.propose(transactBody({ if: [{ key: key(), is: null }], then: branch(), else: branch() }))
}

test.each([1, 2, 4])('seed %d: each state from a priest is the one in its folder, across cuts', async (seed) => {
  const chance = drawer(seed)
  const draw = (below: number) => Math.floor(chance() * below)
  const { island, alpha, citizen, soon, past } = await setUp({ history: 400_000, snapshotIntervals: { decrees: 17 } })
  const { id: lease } = await soon(citizen.lease({ ttlMs: 600_000 }))
  await soon(citizen.acquire('a lock', { ttlMs: 600_000 }))
  const count = { permanent: 0, lease: 0, ttl: 0, unknown: 0, olderThanHistory: 0 }
  const starts = new Set<number>()
  for (let round = 0; round < 5 || (starts.size < 3 && round < 10); round++) {
    for (let i = 0; i < 50; i++) await soon(randomWrite(citizen, draw, lease))
    // The priest removes a snapshot some time after the cut that has made it useless.
    await island.pass(2_200)
    const store = storeOf(alpha)
    starts.add(store.from)
    if (store.from > 1) expect(await past({ prefix: '' }, store.from - 1)).toEqual(said('STATE_GONE', 'none'))
    for (let before = store.from; before <= store.to + 1; before += 1 + draw(12)) {
      Array.from(store.advance(before - 1))
      const name = `k/${draw(4)}${ENDS[draw(ENDS.length)]}`
      for (const what of [{ prefix: '' }, { prefix: name }, { key: name }]) {
        const told = (await past(what, before)) as PastEntry[]
        // Keys expire meanwhile, and their decree may have pushed this state out of the folder too.
        if (!Array.isArray(told) && before < storeOf(alpha).from) continue
        const stored = [...store.keys(what.prefix ?? name)].filter(({ key }) => what.key === undefined || key === name)
        const expected = stored.map(({ key, value, version, ...end }, at) => {
          const known = 'lease' in end ? 'lease' : 'ttlMs' in end ? 'ttl' : 'permanent'
          return { key, value, version, lifetime: told[at]?.lifetime === 'unknown' ? 'unknown' : known }
        })
        expect(told).toEqual(expected)
        for (const { lifetime } of told) count[lifetime] += 1
        count.olderThanHistory += told.filter(({ version }) => version < store.from).length
      }
    }
  }
  const { unknown, ...others } = count
  expect(starts.size).toBeGreaterThan(2)
  expect(Math.min(...Object.values(others))).toBeGreaterThan(Math.max(20, 5 * unknown))
})

test('thousands of keys that were changed in another order come in that of a list', async () => {
  const { citizen, soon, past } = await setUp({})
  const keys = Array.from({ length: 9_000 }, (_, i) => `k/${(i * 7_919) % 9_001}`)
  for (let at = 0; at < keys.length; at += 120)
    await soon(citizen.transact({ then: keys.slice(at, at + 120).map((put) => ({ put, value: '' })) }))
  const { decree } = await soon(citizen.deletePrefix('k/1'))
  expect(((await past({ prefix: 'k/' }, decree + 1)) as PastEntry[]).map(({ key }) => key)).toEqual(
    keys.filter((key) => !key.startsWith('k/1')).sort(),
  )
})

test('it comes from another priest if its own does not reach so far', async () => {
  const { island, alpha, citizen, soon, past, cutPast } = await setUp({ ...SHORT, history: 'all' }, ALL)
  alpha.kill()
  await soon(alpha.start(SHORT))
  await soon(citizen.put('k', 'old'))
  const { decree } = await soon(citizen.put('k', 'new'))
  await cutPast(decree)
  expect(await past({ key: 'k' }, decree, citizenOf(island, ['alpha']))).toEqual(said('STATE_GONE', 'none'))
  expect(await past({ key: 'k' }, decree, citizenOf(island, ['alpha'], { learn: true }))).toMatchObject([
    { value: 'old' },
  ])
})

test('a slow reader gets each key once, also if its priest ends halfway', async () => {
  const { island, alpha, soon, oldKeys } = await setUp(SHORT, ALL)
  const before = await oldKeys()
  const entries = citizenOf(island, ['alpha'], { learn: true }).past({ prefix: 'old/' }, { before })
  const { value: first } = await soon(entries.next())
  await island.pass(11_000)
  alpha.kill()
  const got = [first, ...(await soon(collect(entries)))]
  expect(got.map((entry) => entry?.value.slice(0, 2))).toEqual(Array.from({ length: 15 }, (_, i) => `${10 + i}`))
})

test('a reader that stalls holds its snapshot for a minute, and then gets an error for the rest', async () => {
  const { island, alpha, citizen, soon, cutPast, snapshots, oldKeys } = await setUp()
  const before = await oldKeys()
  const entries = citizen.past({ prefix: 'old/' }, { before })
  await soon(entries.next())
  const base = snapshotsOf(alpha).find((file) => Number.parseInt(basename(file), 10) === alpha.status.snapshot?.decree)
  await snapshots(3)
  expect(snapshotsOf(alpha)).toContain(base)
  await island.pass(PAST_HOLD_MS)
  expect(snapshotsOf(alpha)).not.toContain(base)
  // Until the ledger is cut, the rest would come from an older state.
  await cutPast(before)
  expect(await failure(island, collect(entries))).toEqual(said('STATE_GONE', 'none'))
})

test.each<[string, (host: Host, file: string) => void]>([
  ['damaged', ({ disk }, file) => disk.flip(file, 1_000_000, 1)],
  ['cut short', ({ disk }, file) => disk.cut(file, 1_000_000)],
])('a snapshot that is %s gives an error and a line in the log, never a part of the keys', async (_, harm) => {
  const { alpha, past, oldKeys } = await setUp()
  const before = await oldKeys()
  for (const file of snapshotsOf(alpha)) harm(alpha, file)
  expect(await past({ prefix: 'old/' }, before)).toEqual(said('STATE_GONE', 'none', /alpha.*damaged/))
  expect(alpha.lines.filter(({ event }) => event === 'unreadable')).not.toEqual([])
})

describe.each<[string, (done: (error: Error, bytes: Uint8Array) => void) => void]>([
  ['is out of files', (done) => done(Object.assign(new Error('too many'), { code: 'EMFILE' }), new Uint8Array(0))],
  ['never answers', () => {}],
])('a priest whose disk %s', (_, answer) => {
  function breakReads({ disk }: Host, island: Island, files: string) {
    const { readLater } = disk
    disk.readLater = (path, from, length, done) =>
      path.endsWith(files)
        ? void island.clock.after(1, () => answer(done))
        : readLater.call(disk, path, from, length, done)
  }

  test('is left for another', async () => {
    const { island, alpha, citizen, soon, past, snapshots } = await setUp(SHORT, ALL)
    await soon(citizen.put('k', 'old'))
    await snapshots(1)
    const { decree } = await soon(citizen.put('k', 'new'))
    breakReads(alpha, island, '.snapshot')
    expect(await past({ key: 'k' }, decree, citizenOf(island, ALL))).toMatchObject([{ value: 'old' }])
  })

  test.each(['past', 'history'] as const)('lets %s end at its deadline', async (call) => {
    const { island, alpha, citizen, soon, snapshots } = await setUp({ ...SHORT, history: 'all' })
    await snapshots(1)
    const { decree: before } = await soon(citizen.put('k', 'new'))
    breakReads(alpha, island, call === 'past' ? '.snapshot' : '.page')
    const items = call === 'past' ? citizen.past({ key: 'k' }, { before }) : citizen.history({ key: 'k' })
    expect(await failure(island, items[Symbol.asyncIterator]().next())).toEqual(said('UNREACHABLE', 'none', /disk/))
  })
})

test('it never ends early without an error', async () => {
  const { island, citizen, soon, oldKeys } = await setUp()
  const before = await oldKeys()
  const stop = new AbortController()
  const [aborted, closed] = [stop.signal, undefined].map((signal) => citizen.past({ prefix: '' }, { before, signal }))
  if (aborted === undefined || closed === undefined) throw new Error('there are two')
  await soon(Promise.all([aborted.next(), closed.next()]))
  stop.abort()
  expect(await failure(island, collect(aborted))).toEqual(said('ABORTED', 'none'))
  citizen.close()
  expect(await failure(island, collect(closed))).toEqual(said('CLOSED', 'none'))
})
