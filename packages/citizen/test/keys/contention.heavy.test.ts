import type { Citizen, Tx } from '@paxon/citizen'
import { KeyValueLaw } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { KeyTurns } from '../../../../testing/internals.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Calls that compete for a key each get their turn. */

afterEach(() => jest.restoreAllMocks())

const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
const plusOne = (old: string | null) => `${Number(old) + 1}`
const count = async (tx: Tx, key = 'n') => tx.put(key, plusOne((await tx.get(key)).value))

type Call = (citizen: Citizen) => Promise<unknown>
const COUNTING: [string, Call][] = [
  ['update', (citizen) => citizen.update('n', plusOne)],
  ['atomically', (citizen) => citizen.atomically(count)],
  ['a plain get', (citizen) => citizen.atomically(async (tx) => tx.put('n', plusOne((await citizen.get('n')).value)))],
  ['two keys', (citizen) => citizen.atomically((tx) => Promise.all([count(tx, 'm'), count(tx)]))],
]

async function setUp(clients: number, delayMs = 2) {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { clock, chance, names, hub } = island
  island.delayMs = () => delayMs + (chance() < 0.3 ? 1 : 0)
  const done = <T>(call: Promise<T>) => settled(island, call, 60_000)
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve))
  const client = (i: number) =>
    citizenOf(island, names.slice(i % 3, (i % 3) + 1), { network: new MemoryNetwork(hub, `client-${i}`), chance })
  const [ada, bob] = [client(0), client(1)]
  const all = [ada, bob, ...times(clients - 2, (i) => client(i + 2))]
  await done(Promise.all(all.map((citizen) => citizen.put('n', '0'))))
  /** Repeats a call for `ms`. @returns how long each has taken */
  const repeat = async (call: () => Promise<unknown>, ms: number) => {
    const tookMs: number[] = []
    for (const end = clock.now() + ms; clock.now() < end;) {
      const begunAt = clock.now()
      tookMs.push((await call().then(() => clock.now())) - begunAt)
    }
    return tookMs
  }
  /** Runs `work` while `by` increments the key every `everyMs`. */
  const besideIncrements = async <T>(by: Citizen, everyMs: number, work: () => Promise<T>) => {
    const increments: Promise<unknown>[] = []
    let stop = () => {}
    const next = () => {
      increments.push(by.increment('n'))
      stop = clock.after(everyMs, next)
    }
    next()
    const result = await done(sleep(200).then(work)).finally(() => stop())
    await done(Promise.all(increments))
    return { result, increments: increments.length }
  }
  const value = async () => Number((await done(ada.get('n'))).value)
  return { island, ada, bob, all, done, sleep, repeat, besideIncrements, value }
}

test.each(COUNTING)('twelve equal clients commit about equally often: %s', async (_, call) => {
  const { all, done, repeat, value } = await setUp(12)
  const took = await done(Promise.all(all.map((citizen) => repeat(() => call(citizen), 2_500))))
  const counts = took.map(({ length }) => length)
  expect(Math.max(...took.flat())).toBeLessThan(1_000)
  expect(Math.min(...counts)).toBeGreaterThan(took.flat().length / 12 / 2)
  expect(await value()).toBe(took.flat().length)
})

describe.each(['another', 'its own'])('beside increments of %s client,', (whose) => {
  test.each<[string, Call]>([...COUNTING, ['expire', (citizen) => citizen.expire('n', { ttlMs: 60_000 })]])(
    'a call soon commits: %s',
    async (name, call) => {
      const { ada, bob, repeat, besideIncrements, value } = await setUp(2)
      const by = whose === 'another' ? bob : ada
      const { result, increments } = await besideIncrements(by, 4, () => repeat(() => call(ada), 500))
      expect(Math.max(...result)).toBeLessThan(250)
      expect(await value()).toBe(increments + (name === 'expire' ? 0 : result.length))
    },
  )
})

test.each(COUNTING)('a turn lasts long enough for a round trip of 120 ms: %s', async (_, call) => {
  const { ada, bob, besideIncrements, value } = await setUp(2, 60)
  const { increments } = await besideIncrements(bob, 20, () => call(ada))
  expect(await value()).toBe(increments + 1)
})

test('a consumer gets its turn beside increments', async () => {
  const { island, ada, bob, done, besideIncrements, value } = await setUp(2)
  const consuming = ada.consume('c', { key: 'o' }, (_, tx) => count(tx).then(() => tx.put('handled', '')), {
    onError() {},
  })
  await done(Promise.resolve(consuming.ready))
  const begunAt = island.clock.now()
  const handled = async () => {
    await ada.put('o', '')
    while ((await ada.get('handled')).value === null && island.clock.now() < begunAt + 1_000);
  }
  const { increments } = await besideIncrements(bob, 4, handled)
  expect(await value()).toBe(increments + 1)
})

test('a slow function fails with a conflict, is told that it is slow, and holds up no other write', async () => {
  const { ada, bob, done, sleep, repeat } = await setUp(2)
  const slow = ada
    .update('n', (old) => sleep(400).then(() => plusOne(old)), { deadlineMs: 3_000 })
    .catch((error) => error)
  const took = await done(repeat(() => bob.increment('n'), 3_000))
  const error = await done(slow)
  expect(error).toMatchObject({ code: 'OVERLOADED', reason: 'conflict', outcome: 'none' })
  expect(error.message).toMatch(/ 400 ms.* 300 ms/)
  expect(error.message).not.toMatch(/again/)
  expect(Math.max(...took)).toBeLessThan(50)
})

test.each<[string, (old: string | null) => string | null]>([
  ['changes nothing', (old) => old],
  ['throws', () => JSON.parse('')],
])('a function that %s in its turn gives the turn back', async (_, inTurn) => {
  const { ada, bob, done, sleep, repeat } = await setUp(2)
  const change = jest.fn((old) => sleep(1).then(() => inTurn(old)))
  for (let i = 0; i < 2; i++) change.mockImplementationOnce((old) => sleep(40).then(() => plusOne(old)))
  void ada.update('n', change).catch(() => {})
  const took = await done(repeat(() => bob.increment('n'), 500))
  expect(change).toHaveBeenCalledTimes(3)
  expect(Math.max(...took)).toBeLessThan(60)
})

test('a call that loses once asks for no turn', async () => {
  const { ada, bob, done, value } = await setUp(2)
  const asked = jest.spyOn(KeyTurns.prototype, 'holds')
  const change = jest.fn(plusOne)
  await done(Promise.all([ada, bob].map((citizen) => citizen.update('n', change))))
  expect([change.mock.calls.length, asked.mock.calls.length, await value()]).toEqual([3, 0, 2])
})

test('a loop around cas, which asks for no turn, still commits among calls that do', async () => {
  const { ada, all, done, repeat } = await setUp(9)
  const swap = async () => {
    for (let { value } = await ada.get('n'); ;) {
      const swapped = await ada.cas('n', { if: `${value}`, to: plusOne(value) })
      if (swapped.ok) return
      value = swapped.value
    }
  }
  const others = all.slice(1).map((citizen) => repeat(() => citizen.update('n', plusOne), 2_500))
  const [swaps] = await done(Promise.all([repeat(swap, 2_500), ...others]))
  expect(swaps.length).toBeGreaterThan(10)
})

test('every success counts once across the death of the president, and no call waits for its deadline', async () => {
  const { island, all, done, repeat, value } = await setUp(12)
  const { president, names } = island
  const survivors = all.filter((_, i) => names[i % 3] !== president.name)
  const work = Promise.all(survivors.map((citizen) => repeat(() => citizen.atomically(count), 4_000)))
  await island.pass(500)
  president.kill()
  const took = (await done(work)).flat()
  expect(Math.max(...took)).toBeLessThan(5_000)
  await done(president.start())
  expect(await value()).toBe(took.length)
})

test('where no turn is offered, a call backs off, and then commits', async () => {
  const { ada, bob, soon, read } = await twoPrograms({}, { law: new (class extends KeyValueLaw {})() })
  const asked = jest.spyOn(KeyTurns.prototype, 'holds')
  const change = jest.fn(async (old) => plusOne(old))
  for (let i = 1; i <= 4; i++) change.mockImplementationOnce(() => bob.put('n', `${i}`).then(() => 'lost'))
  await soon(ada.update('n', change))
  expect(asked.mock.results.map(({ value }) => value)).toEqual([false, false, false])
  expect(await read('n')).toBe('5')
})

test.each<[string, (tx: Tx, keys: string[]) => Promise<{ value: string | null }[]>]>([
  ['gets', (tx, keys) => Promise.all(keys.map((key) => tx.get(key)))],
  ['a list', (tx) => Array.fromAsync(tx.list({ prefix: 'stock/' }))],
])('a sum of 200 busy keys gets its turn, read with %s', async (_, read) => {
  const { island, ada, bob, done, sleep } = await setUp(2)
  const keys = times(200, (i) => `stock/${i}`)
  await done(bob.putAll(keys.map((key) => [key, '0'])))
  const sales = times(400, (i) => sleep(2.5 * i).then(() => bob.increment(`stock/${(37 * i) % 200}`)))
  await island.pass(50)
  const work = jest.fn(async (tx: Tx) => tx.put('total', `${(await read(tx, keys)).length}`))
  await done(ada.atomically(work))
  expect(work.mock.calls.length).toBeLessThanOrEqual(4)
  await done(Promise.all(sales))
})

test('below level 11, a turn goes on holding the keys that have changed, among more than it can hold', async () => {
  const island = await RightsIsland.with({}, () => ({ holdLevel: 10 }), 10)
  const [ada, bob] = [island.as('shared'), island.as('shared')]
  const keys = times(100, (i) => `stock/${i}`)
  const asked = jest.spyOn(KeyTurns.prototype, 'holds')
  let runs = 0
  const call = ada.atomically(async (tx) => {
    await Promise.all(keys.map((key) => tx.get(key)))
    if (runs < 5) await bob.increment(`stock/${runs++}`)
    tx.put('total', '')
  })
  await settled(island, call)
  const held = asked.mock.lastCall?.[1].keys
  expect(held).toHaveLength(32)
  expect(held).toEqual(expect.arrayContaining(keys.slice(0, 5)))
  island.closeCitizens()
})

test.each(['atomically', 'consume'])(
  'a turn of %s does not hold a key that its function creates if missing',
  async (call) => {
    const { ada, bob, soon } = await twoPrograms()
    const keys = times(5, (i) => `stock/${i}`)
    const asked = jest.spyOn(KeyTurns.prototype, 'holds')
    const last = Promise.withResolvers<void>()
    let runs = 0
    const work = async (tx: Tx) => {
      await ada.cas('settings', { ifAbsent: true, to: 'default' })
      await Promise.all(['settings', 'other', ...keys].map((key) => tx.get(key)))
      if (runs < keys.length) await bob.increment(`stock/${runs++}`)
      else last.resolve()
      tx.put('total', '')
    }
    if (call === 'atomically') await soon(ada.atomically(work))
    else {
      const consuming = ada.consume('c', { prefix: 'orders/' }, (_, tx) => work(tx), { onError() {} })
      await soon(Promise.resolve(consuming.ready).then(() => bob.put('orders/1', '')))
    }
    await soon(last.promise)
    const held = asked.mock.calls.flatMap(([, turn]) => turn.keys)
    expect(held).toContain('other')
    expect(held).not.toContain('settings')
  },
)

test('a key that begins with U+10000 gets its turn', async () => {
  const { ada, bob, soon, read } = await twoPrograms()
  const key = '\u{10000}'
  const change = jest.fn(async (old) => plusOne(old))
  for (let i = 1; i <= 2; i++) change.mockImplementationOnce(() => bob.increment(key).then(() => 'lost'))
  await soon(ada.update(key, change))
  expect(await read(key)).toBe('3')
})

test.each(COUNTING.slice(0, 2))('a loop around cas commits beside a queue that never ends: %s', async (_, call) => {
  const { island, ada, bob, done, repeat } = await setUp(2)
  island.delayMs = (from, to) => ([from, to].includes('client-1') ? 4 : 3) + (island.chance() < 0.3 ? 1 : 0)
  let { value } = await done(bob.get('n'))
  let swaps = 0
  const swap = async () => {
    const swapped = await bob.cas('n', { if: `${value}`, to: plusOne(value) })
    if (swapped.ok) swaps += 1
    value = swapped.value
  }
  await done(Promise.all([repeat(swap, 2_000), ...times(3, () => repeat(() => call(ada), 2_200))]))
  expect(swaps).toBeGreaterThan(5)
})

test('60 updates a second of one key, by six distant clients, all pass under a limit of 100 writes', async () => {
  const island = await RightsIsland.with({})
  const { clock, chance, hub, president } = island
  const adding = island.as('shared').accounts.add('shop', { write: ['n'], rate: 100 })
  const { secret } = await settled(island, adding)
  island.delayMs = (from, to) => (/shop/.test(from + to) ? 6 : 0) + (chance() < 0.3 ? 1 : 0)
  const shops = times(6, (i) =>
    island.as('', president, { secret, chance, network: new MemoryNetwork(hub, `shop-${i}`) }),
  )
  let dueAt = 0
  const tookMs = times(480, async () => {
    dueAt -= (Math.log(1 - chance()) * 1_000) / 60
    await new Promise<void>((resolve) => clock.after(dueAt, resolve))
    const begunAt = clock.now()
    await shops[Math.floor(6 * chance())]?.update('n', plusOne)
    return clock.now() - begunAt
  })
  expect(Math.max(...(await settled(island, Promise.all(tookMs), 30_000)))).toBeLessThan(1_500)
  island.closeCitizens()
})
