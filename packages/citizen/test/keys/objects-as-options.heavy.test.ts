import type { Citizen } from '@paxon/citizen'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

/** Whatever the library hands out may be passed as the options of a call, and often that compiles. */

type Call = (citizen: Citizen, key: string, options: never) => Promise<unknown>

const WRITES: Record<string, Call> = {
  put: (c, key, o) => c.put(key, '1', o),
  cas: (c, key, o) => c.cas(key, { ifAbsent: true, to: '1' }, o),
  update: (c, key, o) => c.update(key, () => '1', o),
  'tx.put': (c, key, o) => c.atomically((tx) => tx.put(key, '1', o)),
  'typed put': (c, key, o) => c.json('').put(key, 1, o),
  'typed cas': (c, key, o) => c.json('').cas(key, { ifAbsent: true, to: 1 }, o),
  'typed update': (c, key, o) => c.json('').update(key, () => 1, o),
  'typed tx.put': (c, key, o) => c.json('').atomically((tx) => tx.put(key, 1, o)),
  increment: (c, key, o) => c.increment(key, o),
  putAll: (c, key, o) => c.putAll([[key, '1']], o),
  'typed putAll': (c, key, o) => c.json('').putAll([[key, 1]], o),
  register: (c, key, o) => c.register(key, '1', o),
  'typed register': (c, key, o) => c.json('').register(key, 1, o),
  transact: (c, key, o) => c.transact({ then: [{ put: key, value: '1' }] }, o),
  atomically: (c, key, o) => c.atomically((tx) => tx.put(key, '1'), o),
}
const OTHERS: Record<string, Call> = {
  get: (c, key, o) => c.get(key, o),
  delete: (c, key, o) => c.delete(key, o),
  deletePrefix: (c, key, o) => c.deletePrefix(key, o),
  page: (c, key, o) => c.page({ prefix: key }, o),
  watch: async (c, key, o) => await c.watch({ key }, o).next(),
  history: async (c, key, o) => await c.history({ key }, o).reach(),
  mirror: async (c, key, o) => await c.mirror({ key }, o).ready,
  lease: (c, _, o) => c.lease(o),
  lock: (c, key, o) => c.lock(key, () => {}, o),
  lockStatus: (c, key, o) => c.lockStatus(key, o),
  leaders: async (c, key, o) => await c.leaders(key, o).next(),
  lead: (c, key, o) => c.lead(key, () => {}, o),
  runOnce: (c, key, o) => c.runOnce(key, () => {}, o),
  consume: (c, key, o) => {
    const consuming = c.consume(key, { prefix: 'none/' }, () => {}, o)
    return Promise.race([consuming, consuming.ready])
  },
}

async function setUp() {
  const world = await twoPrograms()
  const { ada, soon } = world
  /** What the key has after the call, or the code of its error. */
  const tryAll = async (calls: Record<string, Call>, options: unknown) => {
    const outcomes: Record<string, unknown> = {}
    for (const [name, call] of Object.entries(calls)) {
      const key = `${name} ${++keys}`
      const code = await soon(
        call(ada, key, options as never).then(
          () => null,
          ({ code }) => code,
        ),
      )
      const { value, lease, ttlMs } = await soon(ada.get(key))
      outcomes[name] = code === null ? { lease, ttlMs } : value === null ? code : `${code}, but written`
    }
    return outcomes
  }
  let keys = 0
  return { ...world, tryAll }
}

const each = (names: readonly string[], outcome: unknown) => Object.fromEntries(names.map((name) => [name, outcome]))
const [BINDING, REFUSING] = [Object.keys(WRITES).slice(0, 8), Object.keys(WRITES).slice(8)]

test.each(['itself', 'a copy'])('a lease binds the key or is refused: %s', async (form) => {
  const { ada, soon, tryAll } = await setUp()
  const lease = await soon(ada.lease())
  expect(await tryAll(WRITES, form === 'itself' ? lease : { ...lease })).toEqual({
    ...each(BINDING, { lease: lease.id }),
    ...each(REFUSING, 'BAD_REQUEST'),
  })
})

test('an object of the program with an id and a ttlMs is not taken for a lease', async () => {
  const { ada, soon, tryAll } = await setUp()
  const { id } = await soon(ada.lease())
  expect(await tryAll({ put: WRITES.put as Call }, { id, ttlMs: 5_000 })).toEqual({ put: 'BAD_REQUEST' })
})

test.each([{ ifAbsent: true }, { ttlMs: 5 }])('a write refuses %j in a copy of a lease or a lock', async (added) => {
  const { ada, soon, tryAll } = await setUp()
  const refused = each(Object.keys(WRITES), 'BAD_REQUEST')
  expect(await tryAll(WRITES, { ...(await soon(ada.lease())), ...added })).toEqual(refused)
  expect(await tryAll(WRITES, { ...(await soon(ada.acquire('l'))), ...added, dryRun: true })).toEqual(refused)
})

test('a write refuses a transaction, which it would not be a part of', async () => {
  const { ada, soon, tryAll } = await setUp()
  const { register: _, 'typed register': __, ...writes } = WRITES
  for (const tx of await soon(ada.atomically((tx) => [tx, ada.json('').in(tx)])))
    expect(await tryAll(writes, tx)).toEqual(each(Object.keys(writes), 'BAD_REQUEST'))
})

test('other calls refuse a lease, and those that do not write refuse a lock too', async () => {
  const { ada, soon, tryAll } = await setUp()
  const { delete: _, deletePrefix: __, ...reads } = OTHERS
  expect(await tryAll(OTHERS, await soon(ada.lease()))).toEqual(each(Object.keys(OTHERS), 'BAD_REQUEST'))
  expect(await tryAll(reads, await soon(ada.acquire('l')))).toEqual(each(Object.keys(reads), 'BAD_REQUEST'))
})

test('no other object gives a key a lifetime, and each call works with it or refuses it', async () => {
  const { ada, soon, tryAll } = await setUp()
  const forEver = <T>(call: (work: (given: T) => Promise<void>) => Promise<unknown>) =>
    soon(new Promise<T>((got) => void call((given) => new Promise(() => got(given)))))
  await soon(ada.put('ends', '1', { ttlMs: 60_000 }))
  const lock = await soon(ada.acquire('l'))
  const objects = {
    lock,
    locks: await forEver((work) => ada.lock(['m', 'n'], work)),
    webLock: await forEver((work) => ada.locks.request('w', work)),
    once: await forEver((work) => ada.runOnce('r', work)),
    signal: lock.signal,
    registration: await soon(ada.register('node', '')),
    mirror: ada.mirror({ key: 'k' }),
    consuming: ada.consume('c', { key: 'k' }, () => {}),
    got: await soon(ada.get('ends')),
    put: await soon(ada.put('k', '')),
    holder: (await soon(ada.lockStatus('l'))).holders[0],
    leader: (await soon(ada.leaders('l').next())).value,
  }
  const { register: _, 'typed register': __, ...writes } = WRITES
  const odd: unknown[] = []
  const lease = await soon(ada.lease())
  for (const [what, object] of Object.entries({ ...objects, lease }))
    for (const [call, outcome] of Object.entries(await tryAll({ ...(object !== lease && writes), ...OTHERS }, object)))
      if (outcome !== 'BAD_REQUEST' && JSON.stringify(outcome) !== '{}') odd.push([what, call, outcome])
  expect(odd).toEqual([])
})
