import type { Tx } from '@paxon/citizen'
import { count, type Handle, inOneDecree, orders, setUp } from '../../../../testing/citizen/consumers.ts'

/** Consumers with long backlogs, and through long times. */

test('a backlog behind a stored cursor is committed in few decrees', async () => {
  const { island, bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  const { decree } = await soon(bob.putAll(orders(5_000)))
  void consume(count)
  await comesTo('count', '5000')
  expect(island.president.status.passed - decree).toBeLessThan(30)
})

test('idle consumers write nothing, until 1,000 decrees, megabytes or an hour have passed', async () => {
  const { island, ada, bob, soon, read } = await setUp()
  for (const name of 'cde') void ada.consume(name, { prefix: 'o/' }, count, { ttlMs: 86_400_000 })
  await island.pass(100)
  const moves = async (cause: () => Promise<unknown>) => {
    const before = await read('c')
    await soon(cause())
    await island.pass(11_000)
    return (await read('c')) !== before
  }
  const others = (length: number, value = '') => bob.putAll(orders(length).map(([key]) => [`x${key}`, value]))
  expect(await moves(() => others(900))).toBe(false)
  expect(await moves(() => others(101))).toBe(true)
  expect(await moves(() => others(3, 'x'.repeat(1e6)))).toBe(true)
  const before = await read('c')
  for (let seconds = 0; seconds < 3_620; seconds++) {
    island.clock.advance(1_000)
    await island.pass(0)
    if (seconds === 3_500) expect(await read('c')).toBe(before)
  }
  expect(await read('c')).not.toBe(before)
})

describe('the size of batches', () => {
  type World = Awaited<ReturnType<typeof setUp>>
  const steps = (n: number) => (key: string, tx: Tx) => orders(n).map(([each]) => tx.put(`done/${key}/${each}`, ''))
  const handlers: [string, number, (key: string, tx: Tx, world: World) => unknown][] = [
    ['one write', 2_000, steps(1)],
    ['one to five writes', 1_000, (key, tx) => steps(1 + (Number(key.slice(2)) ** 2 % 7))(key, tx)],
    ['50 kB', 300, (key, tx) => tx.put(`done/${key}`, 'x'.repeat(50_000))],
    ['100 ms', 400, (_, __, { pause }) => pause(100)],
  ]
  test.each(handlers)('is found without failing if each change takes %s', async (_, length, each) => {
    const world = await setUp()
    const { island, bob, soon, consume, storeCursor, comesTo } = world
    await storeCursor()
    await soon(bob.putAll(orders(length)))
    const sizes: number[] = []
    void consume(async (changes, tx) => {
      sizes.push(changes.length)
      await count(changes, tx)
      for (const { key } of changes) await each(key, tx, world)
    })
    await island.until(() => sizes.reduce((a, b) => a + b, 0) >= length, 100 * length)
    await comesTo('count', `${length}`)
    expect([sizes[0], sizes.reduce((a, b) => a + b)]).toEqual([1, length])
    expect(sizes.length).toBeLessThan(length / 5)
  })

  test.each<[string, (tx: Tx, world: World) => unknown]>([
    ['100 writes', (tx) => steps(100)('all', tx)],
    ['800 kB', (tx) => tx.put('all', 'x'.repeat(800_000))],
    ['600 ms', (_, { pause }) => pause(600)],
  ])('grows if each batch takes %s, however large it is', async (_, once) => {
    const world = await setUp()
    const { bob, soon, consume, storeCursor, comesTo } = world
    await storeCursor()
    await soon(bob.putAll(orders(500)))
    const handle = jest.fn<unknown, Parameters<Handle>>((changes, tx) =>
      Promise.all([once(tx, world), count(changes, tx)]),
    )
    void consume(handle)
    await comesTo('count', '500')
    expect(handle.mock.calls.length).toBeLessThan(15)
  })

  test('is at most maxBatch, also within a decree', async () => {
    const { bob, soon, consume, storeCursor, comesTo } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(20))))
    await soon(bob.putAll(orders(20)))
    const handle = jest.fn(count)
    void consume(handle, { maxBatch: 3 })
    await comesTo('count', '40')
    expect(Math.max(...handle.mock.calls.map(([{ length }]) => length))).toBe(3)
  })

  test('follows from a decree that took too long, also for the next such decree', async () => {
    const { island, bob, soon, consume, storeCursor, pause, comesTo } = await setUp()
    await storeCursor()
    for (const _ of [1, 2]) await soon(bob.transact(inOneDecree(orders(20))))
    const handle = jest.fn<unknown, Parameters<Handle>>(async (changes, tx) => {
      await pause(150 * changes.length)
      await count(changes, tx)
    })
    const onError = jest.fn()
    void consume(handle, { deadlineMs: 1_000, onError })
    await island.pass(5_000)
    await comesTo('count', '40')
    expect(onError.mock.calls.join()).toMatch(/20 changes.*maxBatch/)
    expect(handle.mock.calls.map(([{ length }]) => length).filter((length) => length > 2)).toEqual([20])
  })
})
