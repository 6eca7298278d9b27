import { HELD_VIEW } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { blockOf, run } from '../../../../testing/citizen/manual.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** A page has up to 1 MiB, so five of these keys. */
const KEYS = Array.from({ length: 8 }, (_, i) => `users/${i}`)
const VIEWS_MAX = 64
const HELD = { values: true, [HELD_VIEW]: true }
const USERS = { prefix: 'users/' }

async function setUp() {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const soon = <T>(call: Promise<T>) => settled(island, call)
  await soon(citizen.putAll(KEYS.map((key) => [key, JSON.stringify('x'.repeat(200_000))])))
  async function pass(ms: number) {
    for (let left = ms; left > 0; left -= 100) {
      await island.pass(0)
      island.clock.advance(100)
    }
  }
  /** Takes all items, and waits so long after each of the first ones. */
  async function take<T>(items: AsyncIterator<T>, ...pauses: number[]) {
    const all: T[] = []
    for (let item = await soon(items.next()); !item.done; item = await soon(items.next()))
      await pass(pauses[all.push(item.value) - 1] ?? 0)
    return all
  }
  const restart = () => {
    island.host('alpha').kill()
    void island.host('alpha').start()
  }
  return { island, citizen, soon, pass, take, restart }
}

test.each(['plain', 'typed'])('a slow loop over a %s list ends, and sees one state', async (kind) => {
  const { citizen, soon, take } = await setUp()
  const entries = (kind === 'plain' ? citizen : citizen.json('')).list(USERS)
  await soon(entries.next())
  await soon(citizen.delete('users/7'))
  expect((await take(entries, 55_000, 55_000)).map(({ key }) => key)).toEqual(KEYS.slice(1))
})

test('so does a slow loop over locks', async () => {
  const { citizen, soon, take } = await setUp()
  const options = { ttlMs: 3_600_000, value: 'v'.repeat(1_000) }
  await soon(Promise.all(Array.from({ length: 600 }, (_, i) => citizen.acquire(`${i}`.padEnd(1_000), options))))
  expect(await take(citizen.listLocks(), 40_000, 40_000)).toHaveLength(600)
})

test.each([
  ['plain', 'users/4'],
  ['typed', '4'],
])('a %s list that nobody reads loses its view, and its error says where to go on', async (kind, last) => {
  const { citizen, take } = await setUp()
  await expect(
    take(kind === 'plain' ? citizen.list(USERS) : citizen.json('users/').list(), 61_000),
  ).rejects.toMatchObject({
    code: 'STATE_GONE',
    message: expect.stringContaining(`from: ${JSON.stringify(`${last}\0`)}`),
  })
})

test('the list of the command keeps its view while it waits for its pipe, and leaves no timer', async () => {
  const { island, citizen, soon, take } = await setUp()
  expect(await take(citizen.list(USERS, HELD), 150_000)).toHaveLength(KEYS.length)
  const [held, abandoned] = [citizen.list(USERS, HELD), citizen.list(USERS)]
  await soon(Promise.all([held.next(), abandoned.next()]))
  await held.return?.(undefined)
  const after = jest.spyOn(island.clock, 'after')
  citizen.close()
  island.host('alpha').kill()
  await island.pass(2_000)
  after.mockClear()
  island.clock.advance(120_000)
  // Only god's heartbeat is left.
  expect(after.mock.calls.filter(([ms]) => ms !== 100)).toEqual([])
})

test('slow loops that were left in their first page do not displace the views of new lists', async () => {
  const { citizen, soon, pass, take } = await setUp()
  async function begin() {
    await soon(citizen.put('tick', ''))
    const entries = citizen.list(USERS)
    await soon(entries.next())
    return entries
  }
  const left = []
  while (left.length < VIEWS_MAX) left.push(await begin())
  await pass(1_100)
  await soon(Promise.all(left.map((entries) => entries.next())))
  await pass(200)
  for (const entries of [await begin(), await begin()]) expect(await take(entries)).toHaveLength(KEYS.length - 1)
})

test('a slow loop keeps its view in a later page too', async () => {
  const { citizen, soon, take } = await setUp()
  await soon(citizen.putAll(KEYS.map((key) => [`${key}b`, 'x'.repeat(200_000)])))
  expect(await take(citizen.list(USERS), 0, 0, 0, 0, 0, 40_000, 40_000)).toHaveLength(2 * KEYS.length)
})

test('a limit counts across pages', async () => {
  const { citizen, take } = await setUp()
  for (const limit of [5, 7])
    expect((await take(citizen.list(USERS, { limit }))).map(({ key }) => key)).toEqual(KEYS.slice(0, limit))
})

test('the long job of the manual gets each key once through a restart', async () => {
  const { citizen, soon, restart } = await setUp()
  const done: string[] = []
  const log = (key: string) => done.push(key) === 2 && restart()
  await soon(run(blockOf('CLIENT', 'list', 1), { citizen, console: { log } }))
  expect(done).toEqual(KEYS)
})

test('a list goes on after a key that has the greatest length', async () => {
  const { citizen, soon, take } = await setUp()
  const longest = 'users/1'.padEnd(1_024, 'x')
  await soon(citizen.put(longest, ''))
  const after = async (key: string) => await take(citizen.list({ ...USERS, from: `${key}\0` }))
  expect((await after(longest)).map(({ key }) => key)).toEqual(KEYS.slice(2))
  await expect(after(`${longest}x`)).rejects.toMatchObject({ code: 'TOO_LARGE' })
})
