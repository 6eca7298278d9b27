import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Citizen, Tx } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'

/** A loop that only awaits the library must leave room for timers, or no lock would be renewed. */

const realTimeout = setTimeout
const realNow = performance.now.bind(performance)
const COUNT = 60
const names = Array.from({ length: COUNT }, (_, i) => `k/${i}`)
const signal = AbortSignal.abort()
let parliament: TestParliament
let citizen: Citizen
let closed: Citizen
let after: number

beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect()
  closed = await parliament.connect()
  await closed[Symbol.asyncDispose]()
  after = (await citizen.put('before', '')).decree
  await citizen.putAll(names.map((name) => [name, '1']))
  await Promise.all(names.map((name) => citizen.acquire(name, { ttlMs: 600_000 })))
})
afterEach(() => jest.useRealTimers())
afterAll(() => parliament.stop())

/** Computes for 10 ms after each step. @returns after how many steps a timer has fired */
async function stepsUntilTimer(step: () => Promise<unknown>): Promise<number> {
  await step().catch(() => {})
  let hasFired = false
  realTimeout(() => {
    hasFired = true
  })
  let steps = 0
  for (; !hasFired && steps < COUNT / 2; steps++) {
    for (const end = realNow() + 10; realNow() < end;);
    await step().catch(() => {})
  }
  return steps
}

/** Each has a backlog, or ends at once and is asked on. */
const ITERATORS: Record<string, () => AsyncIterable<unknown>> = {
  async *Tx() {
    const [begun, ended] = [Promise.withResolvers<Tx>(), Promise.withResolvers<void>()]
    const call = citizen.atomically((tx) => {
      begun.resolve(tx)
      return ended.promise
    })
    try {
      yield* (await begun.promise).list({ prefix: 'k/' })
    } finally {
      ended.resolve()
      await call
    }
  },
  'citizen.backup': () => citizen.backup(),
  'citizen.history': () => citizen.history({ prefix: 'k/' }),
  'citizen.leaders': () => citizen.leaders('k/0', { signal }),
  'citizen.list': () => citizen.list({ prefix: 'k/' }),
  'citizen.listLocks': () => citizen.listLocks(),
  'citizen.past': () => citizen.past({ prefix: 'k/' }, { before: after + COUNT }),
  'citizen.watch': () => citizen.watch({ prefix: 'k/' }, { after }),
  'jsonKeys.list': () => citizen.json('k/').list(),
  'jsonKeys.watch': () => citizen.json('k/').watch({ prefix: '' }, { after }),
}

test('these are all calls of the public types that return an iterator', () => {
  const reference = readFileSync(join(__dirname, '../../../docs/reference/LIBRARY.md'), 'utf8')
  const sections = reference.split(/^### /m).map((text) => ({ name: text.slice(0, text.indexOf('\n')), text }))
  const derived = sections
    .filter(({ text }) => /(extends `|^type .* = )Async(Itera|Generator)/m.test(text))
    .map(({ name }) => name)
  const returned = new RegExp(`\\)(: | => )(Promise<)?(AsyncItera|AsyncGenerator|${derived.join('|')})`)
  const found = sections.filter(({ text }) => returned.test(text)).map(({ name }) => name)
  expect(found.sort()).toEqual(Object.keys(ITERATORS).sort())
})

describe.each(['real', 'standing', 'advancing'])('with %s timers', (timers) => {
  test.each(Object.entries(ITERATORS))('a loop over %s starves no timer', async (_, begin) => {
    const items = begin()[Symbol.asyncIterator]()
    await items.next()
    if (timers !== 'real') jest.useFakeTimers({ advanceTimers: timers === 'advancing', doNotFake: ['performance'] })
    const steps = await stepsUntilTimer(() => items.next())
    const { clock } = setTimeout as { clock?: { runToLast(): void } }
    jest.useRealTimers()
    // The priest follows fake timers that advance, and would wait for ever for those that are still pending.
    clock?.runToLast()
    await items.return?.()
    expect(steps).toBeLessThan(10)
  })
})

test.each<[string, () => Promise<unknown>]>([
  ['an aborted get', () => citizen.get('a', { signal })],
  ['an aborted lock', () => citizen.lock('a', () => {}, { signal })],
  ['an aborted acquire', () => citizen.acquire('a', { signal })],
  ['an aborted watch', () => citizen.watch({ key: 'a' }, { signal }).next()],
  ['an aborted Web Lock', () => citizen.locks.request('a', { signal }, () => {})],
  ['a wrong lease', () => citizen.lease({ ttlMs: 1 })],
  ['a wrong put', () => citizen.put('', '')],
  ['a wrong typed put', () => citizen.json('k/').put('a', Number.NaN)],
  ['a wrong cas', () => citizen.cas('', { to: '', if: '' })],
  ['an empty transaction', () => citizen.atomically(() => {})],
  ['an update after the end', () => closed.update('a', () => '')],
  ['a lease after the end', () => closed.lease()],
  ['a status after the end', () => closed.status()],
  ['a roll after the end', () => closed.roll()],
])('repeating %s starves no timer', async (_, call) => {
  expect(await stepsUntilTimer(call)).toBeLessThan(10)
})
