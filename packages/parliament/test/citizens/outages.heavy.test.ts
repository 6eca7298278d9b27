import type { CitizenOptions } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { PaxonStore } from '../../src/entries/express-rate-limit.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
const AT_ONCE = { ms: 0, outcome: 'none', message: expect.stringContaining('failFast') }

async function setUp(options: Partial<CitizenOptions> = {}) {
  const island = await Island.founded(...NAMES)
  const citizen = citizenOf(island, NAMES, options)
  await settled(island, citizen.put('k', '1'))
  /** How a call ends, and after how long. */
  const timed = async (call: Promise<unknown>) => {
    const start = island.clock.now()
    const end = call.catch(({ outcome, message }) => ({ outcome, message }))
    const ended = end.then((result) => ({ ...Object(result), ms: island.clock.now() - start }))
    // What needs no time ends before the clock moves.
    await new Promise(setImmediate)
    return await settled(island, ended)
  }
  const kill = (names: readonly string[] = NAMES) => {
    for (const name of names) island.host(name).kill()
    return () => names.map((name) => island.host(name).start())
  }
  return { island, citizen, timed, kill }
}

test.each([
  [NAMES, /UNREACHABLE/],
  [NAMES.slice(1), /NO_PRESIDENT|NO_MAJORITY/],
])('an idle citizen hears once that %p are away, and once that they are back', async (names, code) => {
  const { island, citizen, kill } = await setUp()
  const listener = jest.fn()
  citizen.onTouch(listener)
  expect(citizen.inTouch).toBe(true)
  const restart = kill(names)
  await island.until(() => !citizen.inTouch, 6_000)
  await island.pass(10_000)
  restart()
  await island.pass(4_000)
  citizen.close()
  expect(citizen.inTouch).toBe(false)
  expect(listener.mock.calls).toMatchObject([
    [false, { code: expect.stringMatching(code) }],
    [true, null],
  ])
})

test.each(NAMES)('it is no outage when %s falls silent', async (silent) => {
  const { island, citizen, timed } = await setUp({ failFast: true })
  const listener = jest.fn()
  citizen.onTouch(listener)
  for (const other of [...NAMES, 'citizen']) {
    island.hub.cut(silent, other)
    island.hub.cut(other, silent)
  }
  expect(await timed(citizen.increment('k'))).toMatchObject({ value: 2 })
  await island.pass(7_000)
  expect(listener).not.toHaveBeenCalled()
})

test('a citizen needs no right to get in touch, and one with a wrong secret hears why it does not', async () => {
  const island = await RightsIsland.with({ audit: { read: ['bank/'] } })
  const news = ['audit', 'stranger'].map(
    (name) => new Promise((resolve) => island.as(name).onTouch((inTouch, reason) => resolve(reason?.code ?? inTouch))),
  )
  expect(await settled(island, Promise.all(news))).toEqual([true, 'WRONG_SECRET'])
  island.closeCitizens()
})

test('each kind of call fails fast once another has run into the outage, until that is over', async () => {
  const { island, citizen, timed, kill } = await setUp()
  const restart = kill()
  await timed(citizen.get('k'))
  const patient = citizen.acquire('other')
  const fast = { failFast: true }
  for (const call of [
    () => citizen.put('k', '2', fast),
    () => citizen.putAll([['k', '2']], fast),
    () => citizen.cas('k', { if: '1', to: '2', ttlMs: 1 }, fast),
    () => citizen.json('').update('k', () => 2, fast),
    () => citizen.atomically((tx) => tx.delete('k'), fast),
    () => citizen.page({}, fast),
    () => citizen.lease(fast),
    () => citizen.acquire('l', fast),
    () => citizen.listLocks({}, fast).next(),
    () => citizen.runOnce('l', () => {}, fast),
    () => citizen.roll(fast),
    () => citizen.backup(fast).next(),
  ])
    expect(await timed(call())).toEqual(AT_ONCE)
  restart()
  await settled(island, patient)
  expect(await timed(citizen.get('k', fast))).toMatchObject({ value: '1' })
})

test('local reads, releases and the note of runOnce do not fail fast', async () => {
  const { island, citizen, timed, kill } = await setUp({ failFast: true })
  const held = await settled(island, citizen.acquire('l', { ttlMs: 60_000 }))
  const untilAway = () => new Promise<void>((resolve) => citizen.onTouch(() => resolve()))
  const once = citizen.runOnce('job', untilAway, { ttlMs: 60_000 })
  await island.pass(1_000)
  const restart = kill(NAMES.slice(1))
  await island.pass(7_000)
  expect(await timed(citizen.get('k'))).toEqual(AT_ONCE)
  expect(await timed(citizen.get('k', { level: 'local' }))).toMatchObject({ value: '1' })
  const all = Promise.all([once, held.release(), citizen.get('k', { failFast: false })])
  restart()
  expect(await settled(island, all)).toMatchObject([{ ran: true }, true, { value: '1' }])
  expect(await timed(citizen.lockStatus('l'))).toMatchObject({ holders: [] })
})

test('the rate limiter fails fast unless it is told to wait, and notices the end without a request', async () => {
  const { island, citizen, timed, kill } = await setUp()
  const restart = kill()
  await island.pass(100)
  const store = new PaxonStore(citizen)
  expect((await timed(store.increment('ada'))).ms).toBeLessThan(6_000)
  expect(await timed(store.increment('ada'))).toEqual(AT_ONCE)
  expect((await timed(new PaxonStore(citizen, { failFast: false }).increment('ada'))).ms).toBeGreaterThan(9_000)
  restart()
  await island.pass(4_000)
  expect(await timed(store.increment('ada'))).toMatchObject({ totalHits: 1 })
})
