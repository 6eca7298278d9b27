import type { Citizen, WatchEvent } from '@paxon/citizen'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { SendQueue } from '../../../../testing/internals.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { coalesced } from '../../src/running/coalesce.ts'

async function setUp() {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const count = async (prefix: string) =>
    (await settled(island, citizen.page({ prefix }, { values: false }))).entries.length
  return { island, citizen, count }
}

const keys = (prefix: string, length: number, value = 'v') =>
  Array.from({ length }, (_, n) => [`${prefix}${n}`, value] as const)

test('putAll writes more keys than a citizen may have calls, and deletePrefix deletes all of its own', async () => {
  const { island, citizen, count } = await setUp()
  const onProgress = jest.fn()
  const { decree, written } = await settled(
    island,
    citizen.putAll([...keys('old/', 11_100), ['old', 'v']], { onProgress }),
  )
  expect([written, onProgress.mock.lastCall]).toEqual([11_101, [11_101]])
  expect(await settled(island, citizen.get('old'))).toMatchObject({ version: decree })
  expect(await settled(island, citizen.deletePrefix('old/'))).toMatchObject({ deleted: 11_100 })
  expect(await settled(island, citizen.deletePrefix('old/'))).toMatchObject({ deleted: 0 })
  expect(await count('')).toBe(1)
})

test('putAll has few large values under way, since the deadline of each runs while it waits', async () => {
  const { island, citizen } = await setUp()
  const put = jest.spyOn(SendQueue.prototype, 'add')
  const all = citizen.putAll(keys('large/', 6, 'v'.repeat(600_000)))
  expect(put).toHaveBeenCalledTimes(2)
  put.mockRestore()
  expect(await settled(island, all)).toMatchObject({ written: 6 })
})

test('what fails halfway has the outcome unknown, and what fails at once the outcome none', async () => {
  const { island, citizen, count } = await setUp()
  await settled(island, citizen.limitMemory(2 ** 20))
  const full = await failure(island, citizen.putAll(keys('a/', 9_000, 'v'.repeat(200))))
  const written = await count('a/')
  expect(full).toEqual(said('REFUSED_BY_LAW', 'unknown', new RegExp(`${written} of the 9000`)))
  expect(await failure(island, citizen.putAll(keys('b/', 9, 'v'.repeat(900))))).toEqual(said('REFUSED_BY_LAW', 'none'))

  // It aborts between the first decree and the second.
  const { signal } = new AbortController()
  let hasPassed = false
  jest.spyOn(signal, 'aborted', 'get').mockImplementation(() => hasPassed)
  jest.spyOn(signal, 'removeEventListener').mockImplementation(() => {
    hasPassed = true
  })
  expect(await failure(island, citizen.deletePrefix('a/', { signal }))).toEqual(said('ABORTED', 'unknown', /1000/))
  expect(await failure(island, citizen.deletePrefix('a/', { signal }))).toEqual(said('ABORTED', 'none'))
  expect(await count('a/')).toBe(written - 1_000)
})

describe('coalesced events', () => {
  const next = async (island: Island, events: AsyncIterator<WatchEvent>) => {
    const event = events.next()
    // The island's clock does not turn the event loop.
    let isThere = false
    void event.then(() => {
      isThere = true
    })
    while (!isThere) await island.pass(10).then(() => new Promise(setImmediate))
    return (await event).value
  }
  const write = async (island: Island, citizen: Citizen, ...steps: readonly (readonly [string, string | null])[]) => {
    let decree = 0
    for (const [key, value] of steps)
      ({ decree } = await settled<{ decree: number }>(
        island,
        value === null ? citizen.delete(key) : citizen.put(key, value),
      ))
    await island.pass(200)
    return decree
  }

  test('have the last change of each key, once', async () => {
    const { island, citizen } = await setUp()
    const events = coalesced(citizen.watch({ prefix: 'c/' }), () => false)
    expect(await next(island, events)).toMatchObject({ kind: 'state', entries: [], first: true, more: false })
    const decree = await write(island, citizen, ['c/a', '1'], ['c/b', '1'], ['c/b', null], ['c/a', '2'])
    const changes = [
      { key: 'c/b', value: null },
      { key: 'c/a', value: '2' },
    ]
    expect(await next(island, events)).toMatchObject({ kind: 'change', decree, changes })
    await write(island, citizen, ['c/c', '1'])
    expect(await next(island, events)).toMatchObject({ changes: [{ key: 'c/c' }] })
    citizen.close()
    expect(await events.next()).toMatchObject({ done: true })
  })

  test('are a whole state if one is among them, with the changes after it and without those before', async () => {
    const entry = (key: string, version: number) => ({ key, value: 'v', version })
    const many = keys('k', 100).map(([key]) => entry(key, 2))
    async function* arriving(): AsyncGenerator<WatchEvent, undefined> {
      yield { cursor: '', kind: 'change', decree: 1, changes: [entry('forgotten', 1)] }
      yield { cursor: '', kind: 'state', decree: 2, entries: [entry('gone', 2), ...many], first: true, more: true }
      for (let iteration = 0; iteration < 3; iteration++) await new Promise(setImmediate)
      yield { cursor: '', kind: 'state', decree: 2, entries: [entry('😀', 2)], first: false, more: false }
      yield {
        cursor: '',
        kind: 'change',
        decree: 3,
        changes: [{ key: 'gone', value: null, version: 3 }, entry('\uFF21', 3)],
      }
      await new Promise(() => {})
    }
    const events = coalesced(arriving(), () => false)
    const keysInOrder = [...many.map(({ key }) => key).sort(), '\uFF21', '😀']
    expect((await events.next()).value).toMatchObject({
      ...{ kind: 'state', decree: 3, first: true, more: false },
      entries: keysInOrder.map((key) => ({ key })),
    })
  })
})
