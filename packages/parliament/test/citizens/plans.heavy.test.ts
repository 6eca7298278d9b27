import { burstBeside, type Citizen, partsOf, planSync, planUndo, type Span, writePlan } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import * as fc from 'fast-check'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'
import { lackOfRoom } from '../../src/importing/room.ts'
import { sync } from '../../src/importing/sync.ts'

/** The plans of `import --sync` and `undo`, against a real priest. */

let parliament: TestParliament
let citizen: Citizen
beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect()
})
afterAll(() => parliament.stop())
afterEach(() => jest.restoreAllMocks())

let folders = 0
const newFolder = () => `f${++folders}/`
const under = (prefix: string, values: Readonly<Record<string, string>>) =>
  new Map(Object.entries(values).map(([name, value]) => [prefix + name, value]))

async function stateOf(prefix: string) {
  const { entries } = await citizen.page({ prefix })
  return new Map(entries.map(({ key, value }) => [key, value]))
}

/** @returns what is left out, and why */
async function undo(prefix: string, span: Span | Span[]) {
  const plan = await planUndo(citizen, { prefix }, span)
  expect(await writePlan(citizen, partsOf(plan))).toMatchObject({ conflict: null })
  return plan.leftOut.map(({ key, why }) => `${key.slice(prefix.length)} ${why}`).sort()
}

const anyName = fc.oneof(fc.nat(200).map(String), fc.constantFrom('', 'a/b', 'grün', '"\n', '😀'))
const anyValue = fc.constantFrom('', 'a', 'b', '\ud800', '"q"'.repeat(400))
const anyState = fc.dictionary(anyName, anyValue, { maxKeys: 150, size: 'max' })

test('after a sync the permanent keys equal any input, a second one writes nothing, and undo gives the state before', async () => {
  const lease = await citizen.lease({ ttlMs: 600_000 })
  await fc.assert(
    fc.asyncProperty(anyState, anyState, fc.uniqueArray(anyName, { maxLength: 4 }), async (old, input, passing) => {
      const prefix = newFolder()
      const wanted = under(prefix, input)
      await citizen.putAll(under(prefix, old))
      const expiring = new Map(passing.map((name) => [prefix + name, 'a']))
      for (const [place, key] of [...expiring.keys()].entries())
        await citizen.put(key, 'a', place % 2 === 0 ? { lease } : { ttlMs: 600_000 })
      const before = await stateOf(prefix)
      const plan = await planSync(citizen, prefix, wanted)
      expect(plan.leftOut.map(({ key }) => key).sort()).toEqual([...expiring.keys()].sort())
      const { conflict, decrees } = await writePlan(citizen, partsOf(plan))
      expect([conflict, await stateOf(prefix)]).toEqual([null, new Map([...wanted, ...expiring])])
      expect((await planSync(citizen, prefix, wanted)).changes).toEqual([])
      if (decrees === null) return
      expect(await undo(prefix, decrees)).toEqual([])
      expect(await stateOf(prefix)).toEqual(before)
      expect(await planUndo(citizen, { prefix }, decrees)).toMatchObject({ changes: [], leftOut: [] })
    }),
    { numRuns: 25 },
  )
})

test.each(['changed', 'deleted', 'added', 'unchanged'])(
  'nothing is written if the key that would be %s has been written since the plan',
  async (name) => {
    const prefix = newFolder()
    await citizen.putAll(under(prefix, { changed: '1', deleted: '1', unchanged: '1' }))
    const plan = await planSync(citizen, prefix, under(prefix, { changed: '2', added: '2', unchanged: '1' }))
    await citizen.put(prefix + name, '1')
    const before = await stateOf(prefix)
    const conflict = { key: prefix + name }
    expect(await writePlan(citizen, partsOf(plan))).toEqual({ changes: [], decrees: null, conflict })
    expect(await stateOf(prefix)).toEqual(before)
  },
)

test.each([
  ['a', 'before', 1, {}],
  ['further', 'before', 3, {}],
  ['a', 'after', 3, {}],
  ['a', 'after', 3, { ttlMs: 600_000 }],
])(
  'if somebody writes the key %s just %s the decree of a sync, that ends with %d: %j',
  async (name, when, exit, ttl) => {
    const prefix = newFolder()
    const transact = citizen.transact.bind(citizen)
    jest.spyOn(citizen, 'transact').mockImplementationOnce(async (...given) => {
      if (when === 'before') await citizen.put(prefix + name, 'other', ttl)
      const passed = await transact(...given)
      if (when === 'after') await citizen.put(prefix + name, 'other', ttl)
      return passed
    })
    const [stdout, stderr] = [process.stdout, process.stderr].map((each) =>
      jest.spyOn(each, 'write').mockReturnValue(true),
    )
    const wish = {
      prefix,
      entries: under(prefix, { a: '1' }),
      isPiped: false,
      isDryRun: false,
      isConfirmed: false,
      json: true,
      lineToStrip: null,
      isStripped: false,
    }
    expect(await sync(citizen, wish, new AbortController().signal, () => {})).toBe(exit)
    process.exitCode = undefined
    expect(stdout).toHaveBeenCalledWith(expect.stringContaining('"ok":false'))
    expect(stderr).toHaveBeenCalledWith(expect.stringContaining(prefix + name))
  },
)

test('undo names the keys that were changed later, or that have or had a lease or a TTL, and leaves them', async () => {
  const prefix = newFolder()
  const at = (name: string) => prefix + name
  const lease = await citizen.lease({ ttlMs: 600_000 })
  await citizen.putAll(under(prefix, { back: '1', written: '1', deletedAgain: '1', taken: '1' }))
  await citizen.put(at('leased'), '1', { lease })
  await citizen.put(at('due'), '1', { ttlMs: 600_000 })
  const { decree: from } = await citizen.deletePrefix(prefix)
  await citizen.put(at('added'), '2')
  const { decree: to } = await citizen.put(at('taken'), '2', { lease })
  await citizen.putAll(under(prefix, { written: '3', deletedAgain: '3', other: '3' }))
  await citizen.delete(at('deletedAgain'))
  expect(await undo(prefix, { from, to })).toEqual([
    'deletedAgain changedLater',
    expect.stringMatching(/^due \w+Expiring$/),
    expect.stringMatching(/^leased \w+Expiring$/),
    'taken expiring',
    'written changedLater',
  ])
  expect(await stateOf(prefix)).toEqual(under(prefix, { back: '1', other: '3', taken: '2', written: '3' }))
})

test('undo leaves a key that is written while the past is read, and refuses decrees that have not passed', async () => {
  const key = newFolder()
  const { decree } = await citizen.put(key, '1')
  await expect(planUndo(citizen, { key }, { from: decree, to: decree + 1_000 })).rejects.toThrow(/has not passed/)
  const past = citizen.past.bind(citizen)
  jest.spyOn(citizen, 'past').mockImplementationOnce(async function* (...given) {
    await citizen.put(key, '2')
    return yield* past(...given)
  })
  expect(await undo(key, { from: decree, to: decree })).toEqual([' changedLater'])
})

const only = ({ decree }: { decree: number }): Span => ({ from: decree, to: decree })

test('undo of a list takes back each of its writes, and none of those between them', async () => {
  const prefix = newFolder()
  const put = (name: string, value: string, options = {}) => citizen.put(prefix + name, value, options)
  await citizen.putAll(under(prefix, { own: 'old', after: 'old', between: 'old', before: 'old', gone: 'old' }))
  const own = [await put('own', 'new'), await put('after', 'new'), await put('between', 'new')]
  await citizen.putAll(under(prefix, { added: 'other', after: 'other', between: 'other', before: 'other' }))
  await citizen.delete(`${prefix}gone`)
  await put('due', 'other', { ttlMs: 600_000 })
  for (const name of ['between', 'before', 'gone', 'due']) own.push(await put(name, 'newer'))
  await put('late', 'other')
  own.push(await put('late', 'newer'))
  expect(await undo(prefix, own.map(only).reverse())).toEqual([
    'after changedLater',
    'between changedBetween',
    'due wasExpiring',
  ])
  const others = { added: 'other', after: 'other', before: 'other', late: 'other' }
  expect(await stateOf(prefix)).toEqual(under(prefix, { own: 'old', between: 'newer', due: 'newer', ...others }))
})

test('undo finds out which keys were permanent, although each needs its own earlier state', async () => {
  const prefix = newFolder()
  const own = []
  for (let n = 0; n < 80; n++) {
    await citizen.put(prefix + n, 'other', n % 2 === 0 ? {} : { ttlMs: 600_000 })
    own.push(only(await citizen.delete(prefix + n)))
  }
  expect(await planUndo(citizen, { prefix }, own)).toMatchObject({ keepsValue: false })
  expect(await undo(prefix, own)).toEqual(Array(40).fill(expect.stringMatching(/[13579] wasExpiring/)))
  expect((await stateOf(prefix)).size).toBe(40)
})

test.each([
  ['permanent', 'expiring', true],
  ['permanent', 'expiring with its old value', true],
  ['unknown', 'expiring', true],
  ['unknown', 'deleted', true],
  ['ttl', 'expiring', false],
  ['ttl', 'deleted', false],
  ['absent', 'expiring', false],
] as const)('an undo of a key that was %s and is now %s must fail: %s', async (was, now, fails) => {
  const key = newFolder()
  if (was !== 'absent') await citizen.put(key, 'old', was === 'ttl' ? { ttlMs: 600_000 } : {})
  const mistake = was === 'absent' ? await citizen.put(key, 'wrong') : await citizen.delete(key)
  if (now !== 'deleted') await citizen.put(key, now === 'expiring' ? 'spare' : 'old', { ttlMs: 600_000 })
  if (was === 'unknown')
    jest.spyOn(citizen, 'past').mockImplementation(async function* () {
      yield { key, value: 'old', version: 1, lifetime: was }
      return undefined
    })
  const plan = await planUndo(citizen, { key }, only(mistake))
  expect(plan).toMatchObject({ changes: [], keepsValue: fails })
  expect(plan.lost).toEqual(fails ? [key] : [])
})

const cursorAt = (place: string) => `p${'0'.repeat(32)}.${place}`

test('a sync leaves cursors and notes, in the store and in its input', async () => {
  await citizen.runOnce('job', () => 1)
  await citizen.putAll(under('once/', { mailer: cursorAt('9+2'), setting: 'done' }))
  const input = under('once/', { mailer: cursorAt('5'), new: cursorAt('5'), other: 'done:', a: '1' })
  const { changes, leftOut } = await planSync(citizen, 'once/', input)
  expect(changes.map(({ key }) => key)).toEqual(['once/a', 'once/setting'])
  expect(leftOut.map(({ key, why }) => `${key} ${why}`).sort()).toEqual([
    'once/job note',
    'once/mailer cursor',
    'once/new cursor',
    'once/other note',
  ])
})

test('undo over a prefix only brings a cursor back as it was deleted, and undo of the key rewinds it', async () => {
  const prefix = newFolder()
  await citizen.putAll(under(prefix, { moved: cursorAt('1'), deleted: cursorAt('1') }))
  const { decree: from } = await citizen.put(`${prefix}setting`, '1')
  await citizen.putAll(under(prefix, { moved: cursorAt('2'), deleted: cursorAt('2'), added: cursorAt('2') }))
  const span = { from, to: (await citizen.delete(`${prefix}deleted`)).decree }
  expect(await undo(prefix, span)).toEqual(['added cursor', 'moved cursor'])
  expect([...(await stateOf(prefix)).values()]).toEqual(Array(3).fill(cursorAt('2')))
  expect((await planUndo(citizen, { key: `${prefix}moved` }, span)).changes).toMatchObject([{ after: cursorAt('1') }])
})

test('the decrees beside a given one are found as far as they do the same', async () => {
  const prefix = newFolder()
  await citizen.cas(`${prefix}first`, { ifAbsent: true, to: '' })
  const { decree: to } = await citizen.putAll(Array.from({ length: 100 }, (_, n) => [prefix + n, '']))
  await citizen.deletePrefix(prefix)
  // The decrees of a TestParliament have no dates.
  const history = citizen.history.bind(citizen)
  jest.spyOn(citizen, 'history').mockImplementation((...given) => {
    const changes = history(...given)
    return {
      reach: changes.reach,
      async *[Symbol.asyncIterator]() {
        for await (const change of changes) yield { ...change, time: '2026-01-01T00:00:00.000Z' }
      },
    }
  })
  const { ends } = await planUndo(citizen, { prefix }, only({ decree: to - 9 }))
  expect(ends && (await burstBeside(citizen, { prefix }, ends))).toEqual({ from: to - 99, to })
})

test('the room that a plan needs is exact, and values that shrink give theirs first', async () => {
  const prefix = newFolder()
  const named = (name: string, value: string) =>
    Array.from({ length: 1_100 }, (_, n) => [prefix + name + n, value] as const)
  await citizen.putAll([...named('old', 'x'), ...named('shrinks', 'x'.repeat(100))])
  const plan = await planSync(citizen, prefix, new Map([...named('new', 'ж'.repeat(200)), ...named('shrinks', '')]))
  const parts = partsOf(plan)
  await citizen.limitPrefix(prefix, 1)
  const { peakBytes = 0 } = (await lackOfRoom(citizen, parts)) ?? {}
  await citizen.limitPrefix(prefix, peakBytes - 1)
  expect(await lackOfRoom(citizen, parts)).toEqual({ prefix, limitBytes: peakBytes - 1, peakBytes })
  const stuck = await writePlan(citizen, parts).catch((error) => error)
  expect(stuck).toMatchObject({ code: 'REFUSED_BY_LAW', outcome: 'unknown' })
  expect(stuck.message).not.toContain('again')
  await citizen.limitPrefix(prefix, peakBytes)
  expect(await lackOfRoom(citizen, parts.slice(1))).toBeNull()
  expect(await writePlan(citizen, parts.slice(1))).toMatchObject({ conflict: null })
})

test('undo brings back a value that is older than the history, but cannot undo the write of it', async () => {
  const options = { snapshotIntervals: { decrees: 20 }, history: 0, pageBytes: 8 * 1024 }
  const island = new Island('alpha')
  new TestGod(island, island.names, null, 16)
  void island.host('alpha').start(options)
  const aged = citizenOf(island, ['alpha'])
  const planFor = ({ decree }: { decree: number }) => planUndo(aged, { key: 'a' }, { from: decree, to: decree })
  const first = await settled(island, aged.put('a', 'old'))
  while (island.host('alpha').status.keptFrom === 1) await settled(island, aged.put('b', 'x'.repeat(500)))
  const mistake = await settled(island, aged.put('a', 'bad'))
  expect((await settled(island, planFor(mistake))).changes).toMatchObject([{ before: 'bad', after: 'old' }])
  expect(await failure(island, planFor(first))).toEqual(said('STATE_GONE', 'none', /backup/))
})

test('a sync of 1,000 changes and its undo each take one decree', async () => {
  const island = new Island('alpha')
  new TestGod(island, island.names, null, 16)
  void island.host('alpha').start()
  const own = citizenOf(island, ['alpha'])
  const named = (from: number, value: string) =>
    Array.from({ length: 750 }, (_, n) => [`t/${from + n}`, value] as const)
  await settled(island, own.putAll(named(0, 'old')))
  const plan = await settled(island, planSync(own, 't/', new Map(named(250, 'new'))))
  const { changes, decrees } = await settled(island, writePlan(own, partsOf(plan)))
  const back = await settled(island, planUndo(own, { prefix: 't/' }, decrees ?? []))
  const undone = await settled(island, writePlan(own, partsOf(back)))
  expect([changes.length, undone.changes.length]).toEqual([1_000, 1_000])
  expect([decrees, undone.decrees].map((span) => span && span.to - span.from + 1)).toEqual([1, 1])
})

test('a sync finds the keys that expire among many equal ones', async () => {
  const island = new Island('alpha')
  new TestGod(island, island.names, null, 16)
  void island.host('alpha').start()
  const own = citizenOf(island, ['alpha'])
  const input = new Map(Array.from({ length: 10_100 }, (_, n) => [`t/${n}`, 'same']))
  await settled(island, own.putAll(input))
  const lease = await settled(island, own.lease({ ttlMs: 600_000 }))
  await settled(island, own.put('t/0', 'same', { lease }))
  await settled(island, own.put('t/9999', 'same', { ttlMs: 600_000 }))
  const { changes, unchanged, leftOut } = await settled(island, planSync(own, 't/', input))
  expect(leftOut).toEqual(['t/0', 't/9999'].map((key) => ({ key, why: 'expiring' })))
  expect([changes.length, unchanged.length]).toEqual([0, input.size - 2])
})

/** A service writes records, and a faulty worker spoils each one soon after. Every third record has a TTL. */
async function planForSpoiled(records: number, snapshotDecrees: number) {
  const island = new Island('alpha')
  new TestGod(island, island.names, null, 16)
  void island.host('alpha').start({ snapshotIntervals: { decrees: snapshotDecrees }, history: 'all' })
  const own = citizenOf(island, ['alpha'])
  const spans: Span[] = []
  const wanted = new Map<string, string | null>()
  const pipeline = async (first: number) => {
    for (let n = first; n < records; n += 10) {
      const key = `orders/${(Math.imul(n, 2_654_435_761) >>> 0).toString(16)}`
      await own.put(key, `good ${n}`, n % 3 === 0 ? { ttlMs: 3_600_000 } : {})
      if (n % 3 === 1) await own.delete(key)
      if (n % 3 > 0) wanted.set(key, n % 3 === 1 ? null : `good ${n}`)
      spans.push(only(await own.put(key, 'bad')))
    }
  }
  await settled(island, Promise.all(Array.from({ length: 10 }, (_, n) => pipeline(n))), 600_000)
  let bytes = 0
  island.delayMs = (from, _, size) => {
    if (from === 'alpha') bytes += size
    return 0
  }
  const past = jest.spyOn(own, 'past')
  const { changes, leftOut } = await settled(island, planUndo(own, { prefix: 'orders/' }, spans), 600_000)
  expect(new Map(changes.map(({ key, after }) => [key, after]))).toEqual(wanted)
  expect(leftOut.map(({ why }) => why)).toEqual(Array(records - wanted.size).fill('wasExpiring'))
  return { bytes, reads: past.mock.calls.length }
}

test('planning an undo grows no faster than the job, although each key needs its own earlier state', async () => {
  const [few, many] = [await planForSpoiled(100, 100_000), await planForSpoiled(500, 100_000)]
  expect(many.bytes).toBeLessThan(6 * few.bytes)
})

test('an undo finds the earlier values on both sides of snapshots', async () => {
  expect((await planForSpoiled(150, 50)).reads).toBeGreaterThan(2)
})
