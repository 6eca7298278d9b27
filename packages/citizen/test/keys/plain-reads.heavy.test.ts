import type { Citizen, Tx } from '@paxon/citizen'
import { attachedPut, TRANSACTION_SIZE_MAX } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { BODY_BYTES_MAX } from '../../src/defaults-and-limits.ts'

/** What becomes of a citizen's `get`, `list` or `page` within the function of `atomically` or `consume`. */

const REFUSED = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringContaining('"k') }

const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))

/** Runs a function and writes `k`, which a rival changes at the end of the first run. @returns how often it has run */
async function runsBesideRival(work: (ada: Citizen, tx: Tx, bob: Citizen) => unknown): Promise<number> {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  let runs = 0
  const call = ada.atomically(async (tx) => {
    await work(ada, tx, bob)
    runs += 1
    await pause(50)
    tx.put('k', 'last')
  })
  await island.until(() => runs === 1)
  await soon(Promise.all([bob.put('k', '7'), bob.put('other', '7'), call]))
  expect(await read('k')).toBe('last')
  return runs
}

test.each<[string, (citizen: Citizen) => Promise<{ value: unknown }>]>([
  ['plain', (citizen) => citizen.get('n/count')],
  ['typed', (citizen) => citizen.json('n/').get('count')],
  ['later', (citizen) => citizen.get('other').then(() => citizen.get('n/count', { level: 'decree' }))],
])('no update is lost with a %s get', async (_, get) => {
  const { island, ada, bob, soon, read } = await twoPrograms()
  island.delayMs = () => 1
  const add = (by: Citizen) => by.atomically(async (tx) => tx.put('n/count', `${Number((await get(by)).value) + 1}`))
  await soon(Promise.all(times(40, (i) => add(i % 2 === 0 ? ada : bob))))
  expect(await read('n/count')).toBe('40')
})

test.each<[string, number, Parameters<typeof runsBesideRival>[0]]>([
  ['of a key that it writes', 2, (ada) => ada.get('k')],
  ['under a lock that it takes', 2, (ada) => ada.lock('l', () => ada.get('k'))],
  ['beside a plain write of another key', 2, (ada) => Promise.all([ada.get('k'), ada.put('k2', '')])],
  ['of a key that it does not write', 1, (ada) => ada.get('other')],
  ['through another citizen', 1, (_ada, _tx, bob) => bob.get('k')],
  ['of the level local', 2, (ada) => ada.get('k', { level: 'local' })],
  ['of the level at-least', 2, (ada) => ada.get('k', { atLeast: 1 })],
  ['after a plain write of its key', 2, (ada) => ada.put('k', '1').then(() => ada.get('k'))],
  ['of a nested run', 2, (ada) => ada.atomically(() => ada.get('k'))],
  ['that fails', 1, (ada) => ada.get('k', { signal: AbortSignal.abort() }).catch(() => {})],
  [
    'in a listener of a mirror that it starts',
    1,
    (ada) => new Promise((done) => ada.mirror({ key: 'm' }).onChange(() => done(ada.get('k')))),
  ],
  [
    'in a consumer that it starts',
    1,
    (ada) =>
      new Promise((done) =>
        ada.consume('c', { key: 'o' }, () => done(ada.get('k'))).ready?.then(() => ada.put('o', '')),
      ),
  ],
])('with a get %s, the function runs %i times', async (_, runs, work) => {
  expect(await runsBesideRival(work)).toBe(runs)
})

const all = (entries: AsyncIterable<unknown>) => Array.fromAsync(entries)
const withKeys = (ada: Citizen, ...keys: string[]) => ada.putAll(keys.map((key) => [key, '1']))
const secondPage = async (ada: Citizen, bob: Citizen) => {
  const { next } = await bob.page({}, { limit: 1 })
  return ada.page({}, { after: next ?? undefined })
}

test.each<[string, number, Parameters<typeof runsBesideRival>[0]]>([
  ['list that has the key', 2, (ada, _tx, bob) => withKeys(bob, 'k').then(() => all(ada.list({ prefix: 'k' })))],
  ['list that lacks the key', 2, (ada) => all(ada.list({ prefix: 'k' }))],
  ['typed list', 2, (ada) => all(ada.json('').list({ to: 'l' }, { values: false }))],
  ['page that reaches the key', 2, (ada, _tx, bob) => withKeys(bob, 'l', 'm').then(() => ada.page({}, { limit: 1 }))],
  ['later page that reaches the key', 2, (ada, _tx, bob) => withKeys(bob, 'a', 'b').then(() => secondPage(ada, bob))],
  ['list of keys that it does not write', 1, (ada) => all(ada.list({ prefix: 'other' }))],
  ['list that ends before the key', 1, (ada) => all(ada.list({ to: 'k' }))],
  [
    'page that ends before the key',
    1,
    (ada, _tx, bob) => withKeys(bob, 'a', 'b').then(() => ada.page({}, { limit: 1 })),
  ],
  ['page that begins behind the key', 1, (ada, _tx, bob) => withKeys(bob, 'l', 'm').then(() => secondPage(ada, bob))],
  ['list of another citizen', 1, (_ada, _tx, bob) => all(bob.list({}))],
])('with a %s, the function runs %i times', async (_, runs, work) => {
  expect(await runsBesideRival(work)).toBe(runs)
})

describe('a later page of a list that began before the call, and shows an outdated key,', () => {
  async function pay(balanceOf: (tx: Tx, entry: { key: string; value: string }) => Promise<string | null>) {
    const { ada, bob, soon, read } = await twoPrograms()
    await soon(withKeys(bob, 'a', 'k'))
    const { next } = await soon(ada.page({}, { limit: 1 }))
    await soon(bob.increment('k', { by: 50 }))
    const work = jest.fn(async (tx: Tx) => {
      const { entries } = await ada.page({}, { after: next ?? undefined })
      for (const entry of entries) tx.put(entry.key, `${Number(await balanceOf(tx, entry)) + 1}`)
    })
    const error = await soon(ada.atomically(work)).catch((thrown) => thrown)
    expect(work.mock.calls.length).toBeLessThanOrEqual(2)
    return { error, value: await read('k') }
  }

  test('does not keep a function from committing what it has read through tx', async () => {
    expect(await pay(async (tx, { key }) => (await tx.get(key)).value)).toEqual({ error: undefined, value: '52' })
  })

  test('ends the call if the function has read the key only there', async () => {
    expect(await pay(async (_, { value }) => value)).toMatchObject({ error: REFUSED, value: '51' })
  })
})

test('a list that the function begins is checked although tx has read its key later', async () => {
  const { ada, bob, soon, pause, read } = await twoPrograms()
  await soon(withKeys(ada, 'k'))
  void pause(50).then(() => bob.increment('k', { by: 50 }))
  const work = async (tx: Tx) => {
    const [entry] = await Array.fromAsync(ada.list({}))
    await pause(100)
    await tx.get('k')
    tx.put('k', `${Number(entry?.value) + 1}`)
  }
  await soon(ada.atomically(work))
  expect(await read('k')).toBe('52')
})

test('a deposit does not vanish under a function that pays into each listed account', async () => {
  const { ada, bob, soon, pause, read } = await twoPrograms()
  await soon(ada.put('accounts/eve', '100'))
  void pause(50).then(() => bob.increment('accounts/eve', { by: 50 }))
  const work = async (tx: Tx) => {
    for await (const { key, value } of ada.list({ prefix: 'accounts/' })) tx.put(key, `${Number(value) + 1}`)
    await pause(100)
  }
  await soon(ada.atomically(work))
  expect(await read('accounts/eve')).toBe('151')
})

test.each([
  ['citizen', 'citizen'],
  ['citizen', 'tx'],
  ['tx', 'citizen'],
])('a later get does not hide that the first one is outdated: %s, then %s', async (first, later) => {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  const call = ada.atomically(async (tx) => {
    const { value } = await (first === 'tx' ? tx : ada).get('k')
    await pause(100)
    await (later === 'tx' ? tx : ada).get('k')
    tx.put('k', `after ${value}`)
  })
  await island.pass(50)
  await soon(Promise.all([bob.put('k', 'bob'), call]))
  expect(await read('k')).toBe('after bob')
})

test('a get that an earlier run has left behind does not count for the next', async () => {
  const { island, ada, bob, soon, pause } = await twoPrograms()
  let runs = 0
  const call = ada.atomically(async (tx) => {
    runs += 1
    await tx.get('other')
    await pause(100)
    void pause(20).then(() => ada.get('k'))
    tx.put('k', '')
  })
  await island.pass(50)
  await soon(bob.put('other', ''))
  await island.until(() => runs === 2)
  await island.pass(60)
  await soon(Promise.all([bob.put('k', ''), call]))
  expect(runs).toBe(2)
})

test('a queue that outlasts the deadline fails its last calls, and every other call counts', async () => {
  const { ada, soon, pause, read } = await twoPrograms()
  const add = async (tx: Tx) => tx.put('k', `${Number((await ada.get('k').finally(() => pause(100))).value) + 1}`)
  const ends = await soon(Promise.allSettled(times(40, () => ada.atomically(add, { deadlineMs: 2_000 }))))
  const passed = ends.filter(({ status }) => status === 'fulfilled').length
  expect(passed).toBeGreaterThan(15)
  expect(passed).toBeLessThan(40)
  expect(await read('k')).toBe(`${passed}`)
})

test('a plain get adds nothing but itself to each turn at a key that tx has read', async () => {
  const { island, ada, soon, read } = await twoPrograms()
  island.delayMs = () => 5
  const burstMs = async (written: string) => {
    const begunAt = island.clock.now()
    const work = async (tx: Tx, i: number) => {
      await ada.get(`k${i}`).then(() => tx.put(`${written}${i}`, ''))
      tx.put('count', `${Number((await tx.get('count')).value) + 1}`)
    }
    await soon(Promise.all(times(40, (i) => ada.atomically((tx) => work(tx, i)))))
    return island.clock.now() - begunAt
  }
  expect((await burstMs('k')) / (await burstMs('other'))).toBeLessThan(1.1)
  expect(await read('count')).toBe('80')
})

test('a function that hangs in its turn does not keep other plain gets waiting', async () => {
  const { ada, soon, pause, read } = await twoPrograms()
  const add = async (tx: Tx) => tx.put('k', `${Number((await ada.get('k')).value) + 1}`)
  const slow = jest.fn(add).mockImplementationOnce(add)
  slow.mockImplementationOnce((tx) => pause(3_000).then(() => add(tx)))
  await soon(
    Promise.all(
      [add, slow, add, add].map((work) => ada.atomically(work, { deadlineMs: work === slow ? 20_000 : 3_000 })),
    ),
  )
  expect([slow.mock.calls.length, await read('k')]).toEqual([2, '4'])
})

test('two calls of 3.5 s both count', async () => {
  const { ada, bob, soon, pause, read } = await twoPrograms()
  const add = (by: Citizen) =>
    by.atomically(async (tx) => tx.put('k', `${Number((await by.get('k').finally(() => pause(3_500))).value) + 1}`))
  await soon(Promise.all([add(ada), add(bob)]))
  expect(await read('k')).toBe('2')
})

test('a function that scans more than it could keep is still checked', async () => {
  const scan = async (ada: Citizen) => {
    await ada.put('large', 'x'.repeat(500_000))
    for (let i = 0; i < 40; i++) await ada.get('large')
    await ada.get('k')
  }
  expect(await runsBesideRival(scan)).toBe(2)
})

describe('a call is refused, and commits nothing,', () => {
  /** Runs `work` after a get of `k/1`, which the function then writes. */
  async function refusalAfter(work: (ada: Citizen, tx: Tx, bob: Citizen) => unknown) {
    const { ada, bob, soon, read } = await twoPrograms()
    const run = jest.fn(async (tx: Tx) => {
      if ((await ada.get('k/1')).value === 'never') return
      await work(ada, tx, bob)
      tx.put('k/1', 'last')
    })
    await soon(ada.put('k/1', '0'))
    const error = await soon(ada.atomically(run).catch((thrown) => thrown))
    expect(run).toHaveBeenCalledTimes(1)
    expect(await read('k/1')).not.toBe('last')
    return error
  }

  test.each<[string, Parameters<typeof refusalAfter>[0]]>([
    ['put', (ada) => ada.put('k/1', '1')],
    ['a put of another citizen', (_ada, _tx, bob) => bob.put('k/1', '1')],
    ['a typed put', (ada) => ada.json('').put('k/1', 1)],
    ['cas', (ada) => ada.cas('k/1', { if: '0', to: '1' })],
    ['increment', (ada) => ada.increment('k/1')],
    ['update', (ada) => ada.update('k/1', (old) => `${old}1`)],
    ['an update that it does not await', (ada) => void ada.update('k/1', (old) => `${old}1`)],
    ['putAll', (ada) => ada.putAll([['k/1', '1']])],
    ['deletePrefix', (ada) => ada.deletePrefix('k/')],
    ['transact', (ada) => ada.transact({ if: [{ key: 'k', is: '' }], then: [], else: [{ increment: 'k/1' }] })],
    ['propose', (ada) => ada.propose(attachedPut('k/1', '1'))],
    ['a nested run', (ada) => ada.atomically((tx) => tx.put('k/1', '1'))],
    ['a put in a nested run', (ada) => ada.atomically(() => ada.put('k/1', '1'))],
  ])('if its function conflicts with itself by %s', async (_, write) => {
    expect(await refusalAfter(write)).toMatchObject(REFUSED)
  })

  test('if the transaction has no room for the get', async () => {
    const error = await refusalAfter((_, tx) => times(TRANSACTION_SIZE_MAX - 1, (i) => tx.put(`${i}`, '')))
    expect(error).toMatchObject({ ...REFUSED, reason: 'too-many-steps' })
  })

  test('if the transaction has no bytes left for the get', async () => {
    const { ada, soon, read } = await twoPrograms()
    const keys = ['k', 'k'.repeat(1_000)]
    const write = (tx: Tx) => keys.map((key) => tx.put(key, 'x'.repeat(BODY_BYTES_MAX / 2 - 700)))
    const call = ada.atomically((tx) => Promise.all(keys.map((key) => ada.get(key))).then(() => write(tx)))
    await expect(soon(call)).rejects.toMatchObject({ code: 'TOO_LARGE', outcome: 'none' })
    expect(await read('k')).toBeNull()
    await soon(ada.atomically(write))
  })

  test.each(['cached', 'written outside of tx'])('if a listed key is %s', async (how) => {
    const { ada, bob, soon, pause, read } = await twoPrograms()
    if (how === 'cached') void pause(50).then(() => bob.put('k', 'other'))
    let runs = 0
    const call = ada.atomically(async (tx) => {
      if (runs++ === 0) await ada.page({}).then(() => how === 'cached' || ada.put('k', 'other'))
      await pause(100)
      tx.put('k', 'last')
    })
    await expect(soon(call)).rejects.toMatchObject(REFUSED)
    expect([runs, await read('k')]).toEqual([how === 'cached' ? 2 : 1, 'other'])
  })

  test('if its next run takes the value from a cache', async () => {
    const { island, ada, bob, soon, pause, read } = await twoPrograms()
    let cached: ReturnType<Citizen['get']> | undefined
    const call = ada.atomically(async (tx) => {
      cached ??= ada.get('k')
      tx.put('k', `after ${(await cached.finally(() => pause(100))).value}`)
    })
    await island.pass(50)
    await expect(soon(Promise.all([bob.put('k', 'bob'), call]))).rejects.toMatchObject(REFUSED)
    expect(await read('k')).toBe('bob')
  })
})

test('a write outside of tx that changes nothing causes no refusal', async () => {
  const { ada, soon, read } = await twoPrograms()
  const work = async (tx: Tx) => {
    await ada.get('k')
    await ada.cas('k', { if: 'other', to: '' })
    tx.put('k', 'done')
  }
  await soon(ada.atomically(work))
  expect(await read('k')).toBe('done')
})

describe('in consume', () => {
  /** Handles one change, while a rival changes `k` during the first run. */
  async function consumeBesideRival(get: (ada: Citizen) => ReturnType<Citizen['get']>) {
    const { island, ada, bob, soon, pause, read } = await twoPrograms()
    const handle = jest.fn(async (_, tx: Tx) =>
      tx.put('k', `after ${(await get(ada).finally(() => pause(100))).value}`),
    )
    const consuming = ada.consume('c', { key: 'o' }, handle, { onError() {} })
    let error: unknown
    consuming.catch((thrown) => (error = thrown))
    await soon(Promise.resolve(consuming.ready))
    await soon(bob.put('o', ''))
    await island.until(() => handle.mock.calls.length === 1)
    await island.pass(50)
    await soon(bob.put('k', 'bob'))
    await island.pass(500)
    return { runs: handle.mock.calls.length, value: await read('k'), error }
  }

  test('an outdated get repeats the batch', async () => {
    expect(await consumeBesideRival((ada) => ada.get('k'))).toEqual({ runs: 2, value: 'after bob' })
  })

  test('a get that the first run has cached stops the consumer', async () => {
    let cached: ReturnType<Citizen['get']> | undefined
    const ended = await consumeBesideRival((ada) => (cached ??= ada.get('k')))
    expect(ended).toMatchObject({ runs: 2, value: 'bob', error: REFUSED })
  })

  test.each([
    ['is divided', new Error('a bad change')],
    ['begins again', new ParliamentError('UNREACHABLE', 'an outage')],
  ])('a cached get is checked also after the failed batch %s', async (_, failure) => {
    const { island, ada, bob, soon, read } = await twoPrograms()
    let cached: Awaited<ReturnType<Citizen['get']>> | undefined
    const handle = async (_: unknown, tx: Tx) => {
      if (cached !== undefined) return tx.put('k', `after ${cached.value}`)
      cached = await ada.get('k')
      await bob.put('k', 'bob')
      throw failure
    }
    const consuming = ada.consume('c', { prefix: 'o/' }, handle, { onError() {} })
    const ended = consuming.catch((error) => error)
    await soon(Promise.resolve(consuming.ready))
    await soon(bob.transact({ then: ['o/1', 'o/2'].map((put) => ({ put, value: '' })) }))
    await island.pass(3_000)
    expect(await read('k')).toBe('bob')
    expect(await soon(ended)).toMatchObject(REFUSED)
  })

  /** Fails one batch of two changes, so that each commits alone. `second` is the handler of the second part. */
  async function divided(second: (ada: Citizen, bob: Citizen, tx: Tx) => unknown, firstWrites: string) {
    const { island, ada, bob, soon, read } = await twoPrograms()
    const handle = async (changes: readonly { key: string }[], tx: Tx) => {
      if (changes.length > 1) throw await ada.get('k')
      if (changes[0]?.key === 'o/1') tx.put(firstWrites, 'first')
      else if (changes[0]?.key === 'o/2') await second(ada, bob, tx)
      else await bob.put('k', 'bob').then(() => tx.put('k', 'later'))
    }
    const consuming = ada.consume('c', { prefix: 'o/' }, handle, { onError() {} })
    let error: unknown
    consuming.catch((thrown) => (error = thrown))
    await soon(Promise.resolve(consuming.ready))
    await soon(bob.transact({ then: ['o/1', 'o/2'].map((put) => ({ put, value: '' })) }))
    await island.pass(3_000)
    const value = await read('k')
    await soon(bob.put('o/3', ''))
    await island.pass(500)
    return { value, later: await read('k'), error }
  }

  test.each(['other', 'k'])(
    'a cached get is checked in the second part, after the first has written %s',
    async (key) => {
      const ended = await divided((_, bob, tx) => bob.put('k', 'bob').then(() => tx.put('k', 'cached')), key)
      expect(ended).toMatchObject({ value: 'bob', error: REFUSED })
    },
  )

  test('the parts of a batch do not conflict with each other, and its reads end with it', async () => {
    expect(await divided((_ada, _bob, tx) => tx.put('k', 'second'), 'k')).toEqual({ value: 'second', later: 'later' })
  })
})
