import type { ConsumeOptions, KeyChange, Tx } from '@paxon/citizen'
import { twoPrograms } from './two-programs.js'

type Handle = (changes: readonly KeyChange[], tx: Tx) => unknown
const orders = (length: number) => Array.from({ length }, (_, i) => [`o/${i}`, 'paid'] as const)
const add = async (tx: Tx, key: string, by: number) => tx.put(key, `${Number((await tx.get(key)).value) + by}`)
const count: Handle = (changes, tx) => add(tx, 'count', changes.length)
const countEach: Handle = (changes, tx) => Promise.all(changes.map(({ key }) => add(tx, `done/${key}`, 1)))

async function setUp() {
  const world = await twoPrograms()
  const { ada, soon, island, read } = world
  return {
    ...world,
    consume: (handle: Handle, options?: ConsumeOptions, by = ada) => by.consume('c', { prefix: 'o/' }, handle, options),
    /** As a program does that follows a watch by itself. */
    async storeCursor() {
      const events = ada.watch({ prefix: 'o/' })
      await soon(ada.put('c', `${(await soon(events.next())).value?.cursor}`))
      await events.return?.()
    },
    async comesTo(key: string, value: string) {
      for (let i = 0; i < 100 && (await read(key)) !== value; i++) await island.pass(100)
      expect(await read(key)).toBe(value)
    },
  }
}

test('the first call begins at the present, and a holder that wakes up handles nothing again', async () => {
  const { island, bob, soon, consume, cut, mend, pause, comesTo, read } = await setUp()
  await soon(bob.putAll(orders(3)))
  const stop = new AbortController()
  const options = { signal: stop.signal, ttlMs: 1_000 }
  const slow = consume((changes, tx) => pause(3_000).then(() => count(changes, tx)), options)
  await island.pass(100)
  const next = consume(count, options, bob)
  await soon(bob.putAll(orders(5)))
  await island.pass(100)
  cut('ada')
  await comesTo('count', '5')
  mend('ada')
  await island.pass(4_000)
  stop.abort()
  await soon(Promise.all([slow, next]))
  expect(await read('count')).toBe('5')
})

test.each(['lock', 'cursor'])('a commit needs its %s', async (what) => {
  const { bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  let runs = 0
  void consume(async (changes, tx) => {
    tx.put('run', `${++runs}: ${changes.at(-1)?.key}`)
    await count(changes, tx)
    if (runs > 1) return
    if (what === 'cursor')
      await bob.put('c', `${(await bob.watch({ key: 'c' }).next()).value?.cursor}`).then(() => bob.put('o/1', ''))
    else for (const { token } of (await bob.lockStatus('c')).holders) await bob.freeLock('c', { token })
  })
  await comesTo('count', '1')
  expect(runs).toBeGreaterThan(1)
})

test('a backlog behind a stored cursor is committed in few decrees', async () => {
  const { island, bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  const { decree } = await soon(bob.putAll(orders(5_000)))
  void consume(count)
  await comesTo('count', '5000')
  expect(island.president.status.passed - decree).toBeLessThan(30)
})

test('a decree that exceeds a transaction is split, and another instance goes on within it', async () => {
  const { island, bob, soon, consume, storeCursor, read } = await setUp()
  await soon(bob.putAll(orders(300)))
  await storeCursor()
  const failing = consume(async (changes, tx) => {
    if ((await tx.get('done/o/0')).value !== null) throw new Error('crash')
    await countEach(changes, tx)
  })
  await island.pass(100)
  void bob.deletePrefix('o/')
  await expect(soon(failing)).rejects.toThrow('crash')
  const after = `${await read('c')}`
  expect(after).toMatch(/\+\d+$/)
  expect(() => bob.watch({ prefix: 'o/' }, { after })).toThrow('cursor')
  void consume(countEach, {}, bob)
  await island.pass(1_000)
  expect((await soon(bob.page({ prefix: 'done/' }))).entries.map(({ value }) => value)).toEqual(Array(300).fill('1'))
})

test('the changes of a decree that fits stay together, and large results are divided', async () => {
  const { bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.transact({ then: orders(100).map(([put, value]) => ({ put, value })) }))
  await soon(bob.putAll(orders(4).map(([key]) => [key, 'large'])))
  const batches: (readonly KeyChange[])[] = []
  void consume((changes, tx) => {
    batches.push(changes)
    for (const { key, value } of changes) if (value === 'large') tx.put(`done/${key}`, 'x'.repeat(700_000))
    return count(changes, tx)
  })
  await comesTo('count', '104')
  expect(batches[0]).toHaveLength(100)
})

test.each<[string, Handle]>([
  ['too many writes for one change', (_, tx) => orders(126).map(([key]) => tx.put(`done/${key}`, ''))],
  ['a write within the prefix', (_, tx) => tx.delete('o/0')],
  ['a write of the cursor', (_, tx) => tx.put('c', '')],
])('%s rejects the call, and leaves the cursor', async (_, handle) => {
  const { bob, soon, consume, storeCursor, read, holders } = await setUp()
  await storeCursor()
  const cursor = await read('c')
  await soon(bob.putAll(orders(3)))
  await expect(soon(consume(handle))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect([await read('c'), await holders('c')]).toEqual([cursor, []])
})

test('a name within the prefix, or of a key with other data, is refused', async () => {
  const { bob, soon, consume } = await setUp()
  await expect(bob.consume('o/c', { prefix: 'o/' }, count)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await soon(bob.put('c', 'precious'))
  await expect(soon(consume(count))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('the cursor passes a gap only after onGap has dealt with the whole state', async () => {
  const { bob, soon, consume, read, comesTo } = await setUp()
  const cursor = `p${'f'.repeat(32)}.1+2`
  await soon(bob.putAll([['c', cursor], ...orders(6).map(([key]) => [key, 'x'.repeat(400_000)] as const)]))
  await expect(soon(consume(count))).rejects.toMatchObject({ code: 'STATE_GONE' })
  await expect(soon(consume(count, { onGap: () => Promise.reject(new Error('no')) }))).rejects.toThrow('no')
  expect(await read('c')).toBe(cursor)
  void consume(count, {
    onGap: ({ entries }, lock) =>
      bob.putAll(
        [
          ['count', `${entries.length}`],
          ['o/new', ''],
        ],
        { lock },
      ),
  })
  await comesTo('count', '7')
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

test('a change is tried again if an outage has used up the time of its transaction', async () => {
  const { island, bob, soon, consume, storeCursor, pause, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  let runs = 0
  const handle: Handle = async (changes, tx) => {
    if (++runs === 1) island.host('alpha').freeze()
    await count(changes, tx)
    await pause(700)
  }
  consume(handle, { deadlineMs: 1_000 }).catch(() => {})
  await island.pass(600)
  island.host('alpha').thaw()
  await comesTo('count', '1')
})

test('a handle that hangs loses the lock, and one that is always too slow rejects', async () => {
  const { bob, soon, consume, storeCursor, pause, island } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const onError = jest.fn()
  void consume(() => new Promise(() => {}), { deadlineMs: 200, onError })
  await island.pass(100)
  await expect(soon(consume(() => pause(300), { deadlineMs: 200 }, bob))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(onError.mock.calls).toMatchObject([[{ code: 'LEASE_ENDED' }]])
})
