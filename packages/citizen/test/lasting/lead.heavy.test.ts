import type { HeldLock, HeldLocks } from '@paxon/citizen'
import { aborted, twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

const ttlMs = 1_000

describe('leaders', () => {
  test.each(['lost', 'released'])('tells a program that is cut off when its own lock is %s', async (how) => {
    const { island, ada, bob, soon, cut } = await twoPrograms()
    const held = await soon(ada.acquire('l', { value: 'ada', ttlMs }))
    const [own, other] = [ada.leaders('l'), bob.leaders('l')]
    for (const leaders of [own, other]) expect((await soon(leaders.next())).value?.value).toBe('ada')
    cut('ada')
    cut('bob')
    if (how === 'released') void held.release()
    const told: unknown[] = []
    for (const leaders of [own, other]) void leaders.next().then(({ value }) => told.push([leaders === own, value]))
    await island.pass(1_100)
    expect(told).toEqual([[true, null]])
  })
})

describe('lead', () => {
  test.each([false, true])('stands again after an outage, once the work has ended (failFast: %s)', async (failFast) => {
    const { island, ada, soon, cut, mend, pause } = await twoPrograms({ failFast, deadlineMs: 3_000 })
    const log: unknown[] = []
    const late = new Error('late')
    const work = async (lock: HeldLock) => {
      if (log.length > 0) return 'again'
      await aborted(lock)
      await pause(500)
      log.push('ended')
      throw late
    }
    const leading = ada.lead('l', work, { ttlMs, onError: (error) => log.push(error) })
    await island.pass(100)
    cut('ada')
    await island.pass(12_000)
    mend('ada')
    expect(await soon(leading)).toBe('again')
    expect(log.slice(0, 4)).toMatchObject([{ code: 'LEASE_ENDED' }, 'ended', { code: 'LEASE_ENDED', cause: late }, {}])
    expect(log.length).toBeLessThan(8)
  })

  test('resigns and rejects with what the work throws while it leads, whatever its code', async () => {
    const { ada, soon, holders } = await twoPrograms()
    await expect(soon(ada.lead('l', () => ada.lock('l', () => {}, { waitMs: 0 })))).rejects.toMatchObject({
      code: 'LOCKED',
    })
    expect(await holders('l')).toEqual([])
  })

  test('stands again if a fenced write shows the loss before the signal does', async () => {
    const { ada, bob, soon } = await twoPrograms()
    let terms = 0
    const work = async (lock: HeldLock) => {
      if (++terms === 1) await bob.freeLock('l', { token: lock.token })
      await ada.put('a', '', { lock })
      return terms
    }
    expect(await soon(ada.lead('l', work))).toBe(2)
    expectWarnings('PAXON_RETRYING')
  })

  test('keeps the lock after its signal until the work has ended', async () => {
    const { island, ada, soon, pause, read, holders } = await twoPrograms()
    const stop = new AbortController()
    const work = jest.fn(async (lock: HeldLock) => {
      await aborted(lock)
      await pause(3 * ttlMs)
      await ada.put('last', 'word', { lock })
      lock.signal.throwIfAborted()
    })
    const both = [1, 2].map(() => ada.lead('l', work, { ttlMs, signal: stop.signal }))
    await island.pass(100)
    stop.abort()
    expect(await soon(Promise.all(both))).toEqual([undefined, undefined])
    expect([await read('last'), await holders('l'), work.mock.calls.length]).toEqual(['word', [], 1])
  })

  test('reports a last write that fails after its signal', async () => {
    const { ada, soon } = await twoPrograms()
    const [stop, onError] = [new AbortController(), jest.fn()]
    await soon(ada.lead('l', () => ada.put('', '').finally(() => stop.abort()), { signal: stop.signal, onError }))
    expect(onError.mock.calls).toMatchObject([[{ cause: { code: 'BAD_REQUEST' } }]])
  })

  test('the shared loop warns once if it is refused again and again, and nobody listens', async () => {
    const { island, ada, bob, soon } = await twoPrograms()
    await soon(bob.limitPrefix('n/', 1))
    void ada.register('n/a', '')
    await island.pass(6_000)
    expectWarnings('PAXON_RETRYING')
  })

  test('ends with its citizen, and gives up on what cannot heal', async () => {
    const { island, ada, soon } = await twoPrograms()
    const leading = ada.lead('l', aborted)
    await island.pass(100)
    ada.close()
    expect(await soon(leading)).toBeUndefined()
    await expect(ada.lead('l', aborted)).rejects.toMatchObject({ code: 'CLOSED' })
    const wrong = await twoPrograms({ secret: 'x'.repeat(64) })
    await expect(wrong.soon(wrong.ada.lead('l', aborted))).rejects.toMatchObject({ code: 'WRONG_SECRET' })
  })
})

describe('a list of locks', () => {
  test('never deadlocks, excludes the others, and fences by each', async () => {
    const { ada, bob, soon, pause, read } = await twoPrograms()
    let inside = 0
    const work = async (lock: HeldLocks) => {
      expect(++inside).toBe(1)
      await pause(10)
      await ada.increment('n', { lock })
      inside--
      return Object.keys(lock.tokens).join('')
    }
    const all = ['ab', 'ba', 'cbac', 'ca', 'bc'].map((names, i) => (i % 2 ? ada : bob).lock([...names], work))
    expect(await soon(Promise.all(all))).toEqual(['ab', 'ab', 'abc', 'ac', 'bc'])
    const robbed = ada.lock(['a', 'b'], async (lock) => {
      await bob.freeLock('b', { token: Object.values(lock.tokens)[1] ?? 0 })
      await ada.increment('n', { lock }).catch(() => aborted(lock))
    })
    await expect(soon(robbed)).rejects.toMatchObject({ code: 'LEASE_ENDED', outcome: 'unknown' })
    expect(await read('n')).toBe('5')
  })

  test('waitMs covers the whole, and nothing stays held', async () => {
    const { island, ada, bob, soon, pause, holders } = await twoPrograms()
    const [a] = await soon(Promise.all([bob.acquire('a'), bob.acquire('b')]))
    void pause(700).then(() => a.release())
    const begunAt = island.clock.now()
    await expect(soon(ada.lock(['a', 'b'], () => {}, { waitMs: 1_000 }))).rejects.toMatchObject({ code: 'LOCKED' })
    expect(island.clock.now() - begunAt).toBeCloseTo(1_000, -2)
    expect(await holders('a')).toEqual([])
  })

  test.each([0, 4_000])('begins again if one was lost %i ms before the last is granted', async (ms) => {
    const { island, ada, bob, soon, holders } = await twoPrograms()
    const b = await soon(bob.acquire('b'))
    const working = ada.lock(['a', 'b'], (lock) => ada.increment('n', { lock }))
    await island.pass(100)
    for (const { token } of await holders('a')) await soon(bob.freeLock('a', { token }))
    await island.pass(ms)
    void b.release()
    expect(await soon(working)).toMatchObject({ value: 1 })
  })

  test('ends by its deadline if an outage begins with the last grant', async () => {
    const { island, ada, soon, cut, holders } = await twoPrograms({ deadlineMs: 500 })
    island.delayMs = (from) => (from === 'ada' ? 20 : 0)
    const working = ada.lock(['a', 'b'], () => 'worked', { ttlMs: 3_600_000, waitMs: 900 })
    while ((await holders('b')).length === 0) await island.pass(1)
    island.delayMs = () => 100_000
    await island.pass(2)
    cut('ada')
    await expect(soon(working)).rejects.toMatchObject({ outcome: 'none' })
  })

  test.each([2, 5, 100])('of %i free ones is taken and released in the time of a single lock', async (length) => {
    const { island, ada, soon } = await twoPrograms()
    island.delayMs = (from) => (from === 'ada' ? 50 : 0)
    await soon(ada.lock('first', () => {}))
    const begunAt = island.clock.now()
    await soon(
      ada.lock(
        Array.from({ length }, (_, i) => `${i}`),
        () => {},
      ),
    )
    expect(Math.round((island.clock.now() - begunAt) / 50)).toBe(2)
  })

  test('holds no later lock while it waits for an earlier one, and then takes its place in the queue', async () => {
    const { island, ada, bob, soon, holders } = await twoPrograms()
    const order: string[] = []
    const b = await soon(bob.acquire('b'))
    const working = ada.lock(['a', 'b', 'c'], () => order.push('ada'))
    await island.pass(100)
    expect([(await holders('a')).length, await holders('c')]).toEqual([1, []])
    const c = await soon(bob.acquire('c'))
    const waiting = bob.lock('c', () => order.push('bob'))
    await island.pass(100)
    await soon(b.release())
    await island.pass(100)
    await soon(Promise.all([c.release(), working, waiting]))
    expect(order).toEqual(['bob', 'ada'])
  })

  test.each([0, 999])(
    'is asked for in order with a waitMs of %i, so it takes nothing after a held one',
    async (waitMs) => {
      const { ada, bob, soon } = await twoPrograms()
      await soon(bob.acquire('a'))
      const events = bob.leaders('b')
      await soon(events.next())
      const told = jest.fn()
      void events.next().then(told)
      await expect(soon(ada.lock(['a', 'b'], () => {}, { waitMs }))).rejects.toMatchObject({ code: 'LOCKED' })
      expect(told).not.toHaveBeenCalled()
    },
  )

  test('releases what it has got at once if it is aborted meanwhile', async () => {
    const { island, ada, soon, holders } = await twoPrograms()
    await soon(ada.lock('first', () => {}))
    island.delayMs = (_, to) => (to === 'ada' ? 50 : 0)
    const stop = new AbortController()
    const working = ada.lock(['a', 'b'], () => 'worked', { signal: stop.signal })
    while ((await holders('b')).length === 0) await island.pass(1)
    stop.abort()
    await expect(soon(working)).rejects.toMatchObject({ code: 'ABORTED' })
    await island.pass(200)
    expect([await holders('a'), await holders('b')]).toEqual([[], []])
  })

  test('has 1 to 100 names', async () => {
    const { ada, soon } = await twoPrograms()
    const take = (length: number) =>
      soon(
        ada.lock(
          Array.from({ length }, (_, i) => `${i}`),
          (lock) => ada.put('a', '', { lock }),
        ),
      )
    await take(100)
    for (const length of [0, 101]) await expect(take(length)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  })
})

describe.each([['l'], [['k', 'l']]])('holdMs of %j', (name) => {
  test.each([
    [100, 100],
    [600, 600],
    [3_000, 700],
  ])('hands the lock of %i ms of work on after %i ms', async (workMs, heldMs) => {
    const { island, ada, bob, soon, pause } = await twoPrograms()
    const other = await soon(ada.acquire('other', { ttlMs }))
    void bob.lock('l', () => pause(1_000))
    await island.pass(100)
    let [grantedAt, abortedMs] = [0, 0]
    const work = (lock: HeldLock) => {
      grantedAt = island.clock.now()
      void aborted(lock).then(() => (abortedMs = island.clock.now() - grantedAt))
      return pause(workMs)
    }
    const working = ada.lock(name as string, work, { ttlMs, holdMs: 500 }).catch(({ code }) => code)
    await island.until(() => grantedAt > 0)
    await soon(bob.acquire('l'))
    expect(island.clock.now() - grantedAt).toBeCloseTo(heldMs, -2)
    expect([await soon(working), abortedMs]).toEqual(workMs < 500 ? [undefined, 0] : ['LEASE_ENDED', 500])
    expect(await soon(other.release())).toBe(true)
  })
})

test.each(['returns', 'throws'])('the signal of lead aborts before the release if the work %s', async (how) => {
  const { ada, bob, soon } = await twoPrograms()
  const [log, onError] = [[] as string[], jest.fn()]
  const work = (name: string) => (lock: HeldLock) => {
    log.push(name)
    lock.signal.addEventListener('abort', () => log.push(lock.signal.reason.code))
    return how === 'returns' ? name : Promise.reject(name)
  }
  const both = [ada.lead('l', work('ada'), { onError }), bob.lead('l', work('bob'), { onError })]
  const outcome = (name: string) => (how === 'returns' ? { value: name } : { reason: name })
  expect(await soon(Promise.allSettled(both))).toMatchObject([outcome('ada'), outcome('bob')])
  expect([log, onError.mock.calls]).toEqual([['ada', 'ABORTED', 'bob', 'ABORTED'], []])
  const { signal } = await soon(ada.lock('l', (lock) => lock))
  expect(signal.aborted).toBe(false)
})
