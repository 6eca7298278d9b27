import { type ConsumeOptions, type KeyChange, ParliamentError, type Tx } from '@paxon/citizen'
import { citizenOf } from '../../../../testing/citizen/citizen.ts'
import {
  add,
  count,
  countEach,
  type Handle,
  inOneDecree,
  orders,
  setUp,
} from '../../../../testing/citizen/consumers.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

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
  expectWarnings('PAXON_RETRYING')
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
  expectWarnings('PAXON_RETRYING')
})

test('a decree that exceeds a transaction is split, and another instance goes on within it', async () => {
  const { island, bob, soon, consume, storeCursor, read } = await setUp()
  await soon(bob.putAll(orders(1_100)))
  await storeCursor()
  const failing = consume(async (changes, tx) => {
    if ((await tx.get('done/o/0')).value !== null) throw new Error('crash')
    await countEach(changes, tx)
  })
  await island.pass(100)
  void bob.transact({ then: orders(1_100).map(([key]) => ({ delete: key })) })
  await expect(soon(failing)).rejects.toThrow('crash')
  const after = `${await read('c')}`
  expect(after).toMatch(/\+\d+$/)
  expect(() => bob.watch({ prefix: 'o/' }, { after })).toThrow('cursor')
  void consume(countEach, {}, bob)
  await island.pass(1_000)
  expect((await soon(Array.fromAsync(bob.list({ prefix: 'done/' })))).map(({ value }) => value)).toEqual(
    Array(1_100).fill('1'),
  )
  expectWarnings('PAXON_RETRYING', 'PAXON_BAD_CHANGE', 'PAXON_BAD_CHANGE')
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
  expectWarnings('PAXON_RETRYING')
})

test.each<[string, Handle]>([
  ['too many writes for one change', (_, tx) => orders(2_046).map(([key]) => tx.put(`done/${key}`, ''))],
  ['a write within the prefix', (_, tx) => tx.delete('o/0')],
  ['a write of the cursor', (_, tx) => tx.put('c', '')],
])('%s rejects the call, and leaves the cursor', async (_, handle) => {
  const { bob, soon, consume, storeCursor, read, holders } = await setUp()
  await storeCursor()
  const cursor = await read('c')
  await soon(bob.putAll(orders(3)))
  await expect(soon(consume(handle))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect([await read('c'), await holders('c')]).toEqual([cursor, []])
  expectWarnings('PAXON_BAD_CHANGE')
})

test('a name within the prefix, or of a key with other data, is refused', async () => {
  const { bob, soon, consume } = await setUp()
  await expect(bob.consume('o/c', { prefix: 'o/' }, count)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await soon(bob.put('c', 'precious'))
  await expect(soon(consume(count))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('ready promises nothing at a gap, until another instance has dealt with it', async () => {
  const { island, bob, soon, consume, pause } = await setUp()
  await soon(bob.put('c', `p${'f'.repeat(32)}.1`))
  const alone = consume(count)
  const gone = { status: 'rejected', reason: { code: 'STATE_GONE' } }
  expect(await soon(Promise.allSettled([alone.ready, alone]))).toMatchObject([gone, gone])

  await soon(Promise.resolve(consume(count, { onGap: () => pause(2_000) }, bob).ready))
  await island.pass(100)
  const isReady = jest.fn()
  void consume(count).ready?.then(isReady)
  await island.pass(1_500)
  expect(isReady).not.toHaveBeenCalled()
  await island.pass(2_000)
  expect(isReady).toHaveBeenCalled()
})

test('a standby at a gap is not ready after an outage, or while the cursor is deleted', async () => {
  const { island, bob, soon, consume } = await setUp()
  await soon(bob.put('c', `p${'f'.repeat(32)}.1`))
  const held = await soon(bob.acquire('c'))
  const isReady = jest.fn()
  void consume(count, { onError() {} }).ready?.then(isReady)
  await island.pass(500)
  island.hub.cut('ada', 'alpha')
  await island.pass(25_000)
  island.hub.mend('ada', 'alpha')
  await soon(bob.delete('c'))
  await island.pass(10_000)
  expect(isReady).not.toHaveBeenCalled()
  await soon(held.release())
  await island.pass(5_000)
  expect(isReady).toHaveBeenCalled()
})

test("a standby becomes ready within its own deadline, over a link too slow for the citizen's", async () => {
  const { island, bob, soon, consume, storeCursor } = await setUp()
  await storeCursor()
  await soon(bob.acquire('c'))
  const hasty = citizenOf(island, ['alpha'], { deadlineMs: 150 })
  await soon(hasty.get('c'))
  island.delayMs = () => 100
  await expect(soon(Promise.resolve(consume(count, { deadlineMs: 5_000 }, hasty).ready))).resolves.toBeUndefined()
  hasty.close()
})

test('the cursor passes a gap only after onGap has dealt with the whole state', async () => {
  const { bob, soon, consume, read, comesTo } = await setUp()
  const cursor = `p${'f'.repeat(32)}.1+2`
  await soon(bob.putAll([['c', cursor], ...orders(6).map(([key]) => [key, 'x'.repeat(400_000)] as const)]))
  await expect(soon(consume(count))).rejects.toMatchObject({ code: 'STATE_GONE' })
  expect(await read('c')).toBe(cursor)
  await expect(soon(consume(count, { onGap: () => Promise.reject(new Error('no')) }))).rejects.toThrow('no')
  expect(await read('c')).toMatch(/\.state$/)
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

test('a duty to rebuild that is stored during onGap outlasts that run', async () => {
  const { island, bob, soon, consume, read } = await setUp()
  await soon(bob.put('c', `p${'f'.repeat(32)}.1`))
  const onGap = jest.fn().mockImplementationOnce(() => bob.get('c').then(({ value }) => bob.put('c', `${value}`)))
  void consume(count, { onGap, onError() {} })
  await island.pass(3_000)
  expect([onGap.mock.calls.length, await read('c')]).toEqual([2, expect.stringMatching(/\.\d+$/)])
})

test('a change is handled once although an outage has used up its deadline', async () => {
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
  expect(runs).toBe(1)
})

test('a handle that hangs loses the lock, and one that is always too slow rejects', async () => {
  const { bob, soon, consume, storeCursor, pause, island } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const onError = jest.fn()
  void consume(() => new Promise(() => {}), { deadlineMs: 200, onError })
  await island.pass(100)
  await expect(soon(consume(() => pause(500), { deadlineMs: 200 }, bob))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(onError.mock.calls).toMatchObject([[{ code: 'LEASE_ENDED' }]])
  expectWarnings('PAXON_RETRYING', 'PAXON_RETRYING', 'PAXON_BAD_CHANGE')
})

/** Handles each change by itself, and goes on after the error of one. */
const catching =
  (each: (change: KeyChange, tx: Tx) => unknown, caught: (error: unknown) => void = () => {}): Handle =>
  async (changes, tx) => {
    for (const change of changes) await (async () => each(change, tx))().catch(caught)
  }
const wrap = (cause: unknown) => {
  throw new Error('an order has failed', { cause })
}
describe('a batch that is too large', () => {
  test.each([
    ['swallows', undefined],
    ['wraps', wrap],
  ])('never commits, although the handler %s the error', async (_, caught) => {
    const { island, bob, soon, consume, storeCursor } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(1_100))))
    const ended = jest.fn()
    consume(catching(({ key }, tx) => add(tx, `done/${key}`, 1), caught)).then(ended, ended)
    await island.pass(10_000)
    expect((await soon(Array.fromAsync(bob.list({ prefix: 'done/' })))).map(({ value }) => value)).toEqual(
      Array(1_100).fill('1'),
    )
    expect(ended).not.toHaveBeenCalled()
    expectWarnings('PAXON_RETRYING')
  })

  test('never commits if it has made one value too large', async () => {
    const { island, bob, soon, consume, storeCursor } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(4))))
    void consume((changes, tx) => {
      try {
        tx.put(`done/${changes[0]?.key}`, 'x'.repeat(400_000 * changes.length))
      } catch {}
    })
    await island.pass(1_000)
    let chars = 0
    const reading = async () => {
      for await (const { value } of bob.list({ prefix: 'done/' })) chars += value.length
    }
    await soon(reading())
    expect(chars).toBe(4 * 400_000)
    expectWarnings('PAXON_RETRYING')
  })

  test('rejects the call if it is one change, of which only a part would be written', async () => {
    const { bob, soon, consume, storeCursor, read } = await setUp()
    await storeCursor()
    await soon(bob.put('o/1', ''))
    const handle = catching((_, tx) => orders(2_046).map(([key]) => tx.put(`done/${key}`, '')))
    await expect(soon(consume(handle, { onError() {} }))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    expect(await read('done/o/0')).toBeNull()
  })
})

test('a handler may pass over one change whose value is too large, which is reported', async () => {
  const { bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.transact(inOneDecree(orders(3))))
  const onError = jest.fn()
  const handle = catching(({ key }, tx) => (key === 'o/1' ? tx.put('x', 'x'.repeat(2e6)) : add(tx, 'count', 1)))
  void consume(handle, { onError })
  await comesTo('count', '2')
  expect(onError.mock.calls.at(-1)[0].message).toMatch(/"o\/1".*"x"/)
})

test('a read that fails in an outage is repeated, although the handler wraps its error', async () => {
  const { island, bob, soon, consume, storeCursor, cut, mend, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  let runs = 0
  const handle = catching((_, tx) => {
    if (++runs === 1) cut('ada')
    return add(tx, 'count', 1)
  }, wrap)
  void consume(handle, { deadlineMs: 500, onError() {} })
  await island.pass(1_000)
  mend('ada')
  await comesTo('count', '1')
})

describe('the start', () => {
  test.each([false, true])('is before a write that follows the call (a session is open: %s)', async (isWarm) => {
    const { ada, soon, consume, comesTo } = await setUp()
    if (isWarm) await soon(ada.put('o/before', ''))
    void consume(count)
    await soon(ada.put('o/after', ''))
    await comesTo('count', '1')
  })

  test('is fixed by a standby, which is then ready', async () => {
    const { bob, soon, consume, comesTo } = await setUp()
    const held = await soon(bob.acquire('c'))
    await soon(Promise.resolve(consume(count).ready))
    await soon(bob.putAll(orders(3)))
    await soon(held.release())
    await comesTo('count', '3')
  })

  test('is written once, however many instances begin together', async () => {
    const { ada, bob, soon, consume } = await setUp()
    await soon(Promise.all([ada, bob, ada, bob].map((by) => consume(count, {}, by).ready)))
    const values: unknown[] = []
    const reading = async () => {
      for await (const { value } of bob.history({ key: 'c' })) values.push(value)
    }
    await soon(reading())
    expect(values).toHaveLength(1)
  })

  test('is waited for through an outage', async () => {
    const { island, soon, consume, cut, mend, read } = await setUp()
    cut('ada')
    const isReady = jest.fn()
    const ready = Promise.resolve(consume(count, { deadlineMs: 500, onError() {} }).ready).then(isReady)
    await island.pass(3_000)
    expect(isReady).not.toHaveBeenCalled()
    mend('ada')
    await soon(ready)
    expect(await read('c')).not.toBeNull()
  })

  test.each<[string, ConsumeOptions]>([
    ['ABORTED', { signal: AbortSignal.abort() }],
    ['BAD_REQUEST', { ttlMs: -1 }],
    ['BAD_REQUEST', { maxBatch: 0 }],
  ])('is not ready, with %s, if the call ends first', async (code, options) => {
    const { soon, consume, read } = await setUp()
    const consuming = consume(count, options)
    await soon(consuming.catch(() => {}))
    await expect(consuming.ready).rejects.toMatchObject({ code })
    expect(await read('c')).toBeNull()
  })
})

describe('a change that the handler throws at', () => {
  const malformed = new Error('malformed')
  const failsAt =
    (bad: string, seen: string[] = []): Handle =>
    async (changes, tx) => {
      for (const { key } of changes) {
        seen.push(key)
        if (key === bad) throw malformed
      }
      await count(changes, tx)
    }

  test.each([
    ['within a decree', 10, 7],
    ['at the end of a decree', 10, 9],
    ['at the beginning', 10, 0],
    ['in a long backlog', 3_000, 2_500],
  ])('is named %s, with a line that skips it alone', async (_, length, at) => {
    const { bob, soon, consume, storeCursor, read, comesTo } = await setUp()
    await storeCursor()
    await soon<unknown>(length > 100 ? bob.putAll(orders(length)) : bob.transact(inOneDecree(orders(length))))
    const onError = jest.fn()
    await expect(soon(consume(failsAt(`o/${at}`), { onError }))).rejects.toBe(malformed)
    expect(Number(await read('count'))).toBe(at)
    expect(new Set(onError.mock.calls.map(([{ cause }]) => cause))).toEqual(new Set([malformed]))
    const { message } = onError.mock.calls.at(-1)[0]
    expect(message).toContain(`"o/${at}" in decree ${(await soon(bob.get(`o/${at}`))).version}`)
    const [, was = '', to = ''] = /parliament cas --if (\S+) c (\S+)$/.exec(message) ?? []
    expect(await soon(bob.cas('c', { if: was, to }))).toMatchObject({ ok: true })
    void consume(failsAt(`o/${at}`))
    await comesTo('count', `${length - 1}`)
  })

  test('makes those before it run only once more', async () => {
    const { bob, soon, consume, storeCursor } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(30))))
    const seen: string[] = []
    await expect(soon(consume(failsAt('o/29', seen), { onError() {} }))).rejects.toBe(malformed)
    expect(seen).toHaveLength(60)
  })

  test('is named in a warning if there is no onError', async () => {
    const { bob, soon, consume, storeCursor } = await setUp()
    await storeCursor()
    await soon(bob.put('o/1', ''))
    await expect(soon(consume(failsAt('o/1')))).rejects.toBe(malformed)
    expect(expectWarnings('PAXON_BAD_CHANGE')[0]).toContain('"o/1"')
  })

  test.each([
    ['STATE_GONE', 'ends the call'],
    ['REFUSED_BY_LAW', 'ends the call'],
    ['DISK_FULL', 'is tried again'],
  ] as const)('is also named if the error is %s, which %s', async (code, what) => {
    const { island, bob, soon, consume, storeCursor, read } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(5))))
    const [onError, ended, error] = [jest.fn(), jest.fn(), () => new ParliamentError(code, 'no')]
    const handle: Handle = (changes, tx) =>
      changes.some(({ key }) => key === 'o/3') ? Promise.reject(error()) : count(changes, tx)
    consume(handle, { onError }).catch(ended)
    await island.pass(10_000)
    expect([await read('count'), ended.mock.calls]).toEqual(['3', what === 'ends the call' ? [[error()]] : []])
    expect(onError.mock.calls.join()).toContain('"o/3" in decree')
  })

  test('is not blamed if the error does not come again', async () => {
    const { bob, soon, consume, storeCursor, comesTo } = await setUp()
    await storeCursor()
    await soon(bob.transact(inOneDecree(orders(5))))
    const onError = jest.fn()
    void consume(
      jest.fn(count).mockImplementationOnce(() => Promise.reject(malformed)),
      { onError },
    )
    await comesTo('count', '5')
    expect(onError.mock.calls).toMatchObject([[{ cause: malformed, message: expect.not.stringContaining('cas') }]])
  })
})

test('one change that outlasts its term each time rejects the call', async () => {
  const { bob, soon, consume, storeCursor, pause } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const [onError, handle] = [jest.fn(), jest.fn(() => pause(500))]
  await expect(soon(consume(handle, { deadlineMs: 200, onError }))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(handle).toHaveBeenCalledTimes(3)
  expect(onError.mock.calls.at(-1)[0].message).toContain('"o/1"')
})

test('a handler that goes on after the signal is told why its writes do not count', async () => {
  const { island, bob, soon, consume, storeCursor, pause, read } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const [stop, caught] = [new AbortController(), jest.fn()]
  const handle = catching((_, tx) => pause(500).then(() => tx.put('done', '')), caught)
  const consuming = consume(handle, { signal: stop.signal })
  await island.pass(200)
  stop.abort()
  await soon(consuming)
  expect([caught.mock.calls, await read('done')]).toMatchObject([[[{ cause: { code: 'ABORTED' } }]], null])
})

test('each late attempt at one change is reported', async () => {
  const { bob, soon, consume, storeCursor, pause } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const onError = jest.fn()
  await expect(soon(consume(() => pause(500), { deadlineMs: 200, onError }))).rejects.toThrow(/of consume.*deadlineMs/)
  expect(onError.mock.calls.filter(([{ message }]) => message.includes('"o/1"'))).toHaveLength(3)
})

test('the errors of its transaction name consume, and the limit that a handler has', async () => {
  const { bob, soon, consume, storeCursor } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const handle = jest.fn((_, tx: Tx) => orders(2_046).map(([key]) => tx.put(`done/${key}`, '')))
  await expect(soon(consume(handle, { onError() {} }))).rejects.toThrow(/consume.*2045/)
  expect(() => handle.mock.calls[0]?.[1].put('late', '')).toThrow(/of consume.*await/)
})

test('the changes that a deleted cursor skips are reported', async () => {
  const { island, bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  const onError = jest.fn()
  void consume(count, { onError })
  await island.pass(100)
  await soon(bob.delete('c').then(() => bob.put('o/1', '')))
  await island.pass(1_000)
  await soon(bob.put('o/2', ''))
  await comesTo('count', '1')
  expect(onError.mock.calls.at(-1)).toMatchObject([{ code: 'STATE_GONE' }])
})

test('a name that this citizen uses for other keys is refused until that call is ended', async () => {
  const { ada, soon, consume } = await setUp()
  const stop = new AbortController()
  void consume(count, { signal: stop.signal })
  const refunds = async () => await ada.consume('c', { prefix: 'refunds/' }, count).ready
  await expect(soon(ada.consume('c', { prefix: 'refunds/' }, count))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  stop.abort()
  await soon(ada.delete('c#consumed-keys'))
  await expect(soon(refunds())).resolves.toBeUndefined()
})

test('a put of what is no string is reported, although the handler catches its error', async () => {
  const { bob, soon, consume, storeCursor, comesTo } = await setUp()
  await storeCursor()
  await soon(bob.put('o/1', ''))
  const onError = jest.fn()
  const handle = catching(async (_, tx) => {
    await add(tx, 'count', 1)
    tx.put('sent', 17 as never)
  })
  void consume(handle, { onError })
  await comesTo('count', '1')
  expect(onError.mock.calls).toMatchObject([[{ message: expect.stringMatching(/"o\/1".*"sent"/) }]])
})
