import { type Citizen, partsOf, planSync, planUndo, type Span, writePlan } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import fc from 'fast-check'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.js'
import { Island } from '../../../../testing/priest/island.js'
import { TestGod } from '../../../../testing/priest/test-god.js'
import { sync } from '../../src/importing/sync.js'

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
async function undo(prefix: string, span: Span) {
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
    const call = { values: {}, origins: {}, json: true } as Parameters<typeof sync>[1]['call']
    const wish = {
      prefix,
      entries: under(prefix, { a: '1' }),
      isPiped: false,
      isDryRun: false,
      isConfirmed: false,
      call,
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

test('a parliament that has leases but does not tell of them gets no plan', async () => {
  const island = await Island.foundedWith({ latestLevel: 3 }, 'alpha')
  const old = citizenOf(island, ['alpha'])
  const lease = await settled(island, old.lease({ ttlMs: 600_000 }))
  await settled(island, old.put('old/leased', '1', { lease }))
  expect(await failure(island, planSync(old, 'old/', new Map()))).toEqual(said('BAD_REQUEST', 'none', /level 4/))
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
