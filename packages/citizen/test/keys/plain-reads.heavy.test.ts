import { AsyncLocalStorage } from 'node:async_hooks'
import type { Citizen, Tx } from '@paxon/citizen'
import { attachedPut } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import { twoPrograms } from '../../../../testing/citizen/two-programs.js'
import { expectWarnings } from '../../../../testing/warnings.js'
import { BODY_BYTES_MAX } from '../../src/defaults-and-limits.js'
import { PlainReads } from '../../src/keys/plain-reads.js'

/** What becomes of a `citizen.get` within the function of `atomically`. */

beforeEach(() => {
  PlainReads.warned = { ofChecked: true, ofUncheckedAt: Number.NEGATIVE_INFINITY }
})

const HASTY = { deadlineMs: 1_000 }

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
  ['of a nested run', 1, (ada) => ada.atomically(() => ada.get('k'))],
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

test.each(['citizen', 'tx'])('a later get does not hide that the first one, of %s, is outdated', async (first) => {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  const call = ada.atomically(async (tx) => {
    const { value } = await (first === 'tx' ? tx : ada).get('k')
    await pause(100)
    await ada.get('k')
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

test('a get is still checked after half of the deadline in the queue of its key', async () => {
  const { ada, soon, pause, read } = await twoPrograms()
  const add = async (tx: Tx) => {
    const { value } = await ada.get('k')
    await pause(100)
    tx.put('k', `${Number(value) + 1}`)
  }
  await soon(Promise.all(times(11, () => ada.atomically(add, { deadlineMs: 2_000 }))))
  expect(await read('k')).toBe('11')
})

test.each<[string, (ada: Citizen, slowly: () => Promise<unknown>) => Promise<unknown>]>([
  ['update', (ada, slowly) => ada.update('k', (old) => slowly().then(() => `${Number(old) + 1}`), HASTY)],
  [
    'tx.get',
    (ada, slowly) =>
      ada.atomically(async (tx) => tx.put('k', `${Number((await tx.get('k').finally(slowly)).value) + 1}`), HASTY),
  ],
])('a call with %s does not wait for a whole queue of plain gets', async (_, addOne) => {
  const { island, ada, soon, pause, read } = await twoPrograms()
  const add = async (tx: Tx) => tx.put('k', `${Number((await ada.get('k').finally(() => pause(100))).value) + 1}`)
  const queue = times(30, () => ada.atomically(add, { deadlineMs: 10_000 }))
  await island.pass(300)
  await soon(Promise.all([addOne(ada, () => pause(150)), ...queue]))
  expect(await read('k')).toBe('31')
})

test('a call whose plain get keeps conflicting lets others use the key that it reads through tx', async () => {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  const call = ada.atomically(async (tx) => {
    await ada.get('k')
    tx.put('count', `${Number((await tx.get('count')).value) + 1}`)
    await pause(100)
    tx.put('k', '')
  })
  const other = pause(300)
    .then(() => ada.update('count', (old) => `${Number(old) + 1}`, HASTY))
    .catch(String)
  for (let i = 0; i < 40; i++) await soon(bob.put('k', '')).then(() => island.pass(40))
  await soon(call)
  expect([await other, await read('count')]).toMatchObject([{ value: '1' }, '2'])
})

test('a call keeps its place after a conflict of its plain get, if it has no time for the queue behind it', async () => {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  island.delayMs = () => 5
  const add = async (tx: Tx, until: Promise<unknown>) =>
    tx.put('count', `${Number((await tx.get('count').finally(() => until)).value) + 1}`)
  const first = ada.atomically((tx) => Promise.all([ada.get('k'), add(tx, pause(150)), tx.put('k', '')]), HASTY)
  const behind = times(20, () => ada.atomically((tx) => add(tx, pause(155))))
  await soon(Promise.all([first, pause(80).then(() => bob.put('k', '')), ...behind]))
  expect(await read('count')).toBe('21')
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

test('calls that have ended cost later ones none of their checks', async () => {
  const { ada, soon, pause, read } = await twoPrograms()
  const work = async (tx: Tx) => {
    await tx.get('count').then(() => tx.put('count', ''))
    tx.put('k', `${Number((await ada.get('k').finally(() => pause(100))).value) + 1}`)
  }
  for (let round = 0; round < 8; round++) await soon(Promise.all(times(3, () => ada.atomically(work, HASTY))))
  expect(await read('k')).toBe('24')
  expectWarnings()
})

test('a function that hangs in its turn does not keep other plain gets waiting until they are unchecked', async () => {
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

test('a get in the function of consume repeats no batch', async () => {
  const { island, ada, bob, soon, pause } = await twoPrograms()
  const handle = jest.fn(async (_, tx: Tx) => tx.put('k', `${await ada.get('k').then(() => pause(100))}`))
  await soon(Promise.resolve(ada.consume('c', { key: 'o' }, handle).ready))
  await soon(bob.put('o', ''))
  await island.pass(50)
  await soon(bob.put('k', ''))
  await island.pass(300)
  expect(handle).toHaveBeenCalledTimes(1)
})

test('a process warns once of a get that is checked, and not of one that the function only reads', async () => {
  PlainReads.warned.ofChecked = false
  const { ada, bob, soon } = await twoPrograms()
  const copy = (by: Citizen, from: string) =>
    soon(by.atomically(async (tx) => tx.put('k', `${(await by.get(from)).value}`)))
  await copy(ada, 'other')
  await soon(ada.atomically(async (tx) => tx.put('k', `${(await tx.get('k')).value}`)))
  expectWarnings()
  for (const by of [ada, ada, bob]) await copy(by, 'k')
  expect(expectWarnings('PAXON_PLAIN_READ')).toEqual([expect.stringContaining('"k"')])
})

test('the warning of a get that is not checked comes again after a minute', async () => {
  const { ada, soon } = await twoPrograms()
  const now = jest.spyOn(systemClock, 'now')
  for (const ms of [0, 59_999, 60_000, 119_999]) {
    now.mockReturnValue(ms)
    await soon(ada.atomically((tx) => ada.get(`k${ms}`, { level: 'local' }).then(() => tx.put(`k${ms}`, ''))))
  }
  now.mockRestore()
  expect(expectWarnings('PAXON_UNCHECKED_READ', 'PAXON_UNCHECKED_READ')[1]).toContain('"k60000"')
})

test('neither warning silences the other', async () => {
  PlainReads.warned.ofChecked = false
  const { ada, soon } = await twoPrograms()
  for (const level of ['local', undefined] as const)
    await soon(ada.atomically((tx) => ada.get('k', { level }).then(() => tx.put('k', ''))))
  expectWarnings('PAXON_UNCHECKED_READ', 'PAXON_PLAIN_READ')
})

test('two calls of 3.5 s lose an update, as CALLS says, and warn of it', async () => {
  const { ada, bob, soon, pause, read } = await twoPrograms()
  const add = (by: Citizen) =>
    by.atomically(async (tx) => tx.put('k', `${Number((await by.get('k').finally(() => pause(3_500))).value) + 1}`))
  await soon(Promise.all([add(ada), add(bob)]))
  expect(await read('k')).toBe('1')
  expectWarnings('PAXON_UNCHECKED_READ')
})

describe('a get that cannot be checked only warns', () => {
  afterEach(() => expect(expectWarnings('PAXON_UNCHECKED_READ')).toEqual([expect.stringContaining('"k')]))

  test.each<[string, Parameters<typeof runsBesideRival>[0]]>([
    ['put', (ada) => ada.put('k', '1')],
    ['a put of another citizen', (_ada, _tx, bob) => bob.put('k', '1')],
    ['a typed put', (ada) => ada.json('').put('k', 1)],
    ['cas', (ada) => ada.cas('k', { ifAbsent: true, to: '1' })],
    ['increment', (ada) => ada.increment('k')],
    ['update', (ada) => ada.update('k', (old) => `${old}1`)],
    ['putAll', (ada) => ada.putAll([['k', '1']])],
    ['deletePrefix', (ada) => ada.deletePrefix('k')],
    ['transact', (ada) => ada.transact({ if: [{ key: 'k', is: '' }], then: [], else: [{ increment: 'k' }] })],
    ['propose', (ada) => ada.propose(attachedPut('k', '1'))],
    ['a nested run', (ada) => ada.atomically((tx) => tx.put('k', '1'))],
    ['a put in a nested run', (ada) => ada.atomically(() => ada.put('k', '1'))],
    ['a full transaction', (_, tx) => times(127, (i) => tx.put(`${i}`, ''))],
  ])('before %s', async (_, write) => {
    expect(await runsBesideRival((ada, ...more) => ada.get('k').then(() => write(ada, ...more)))).toBe(1)
  })

  test('before a step that deletes a prefix of its key', async () => {
    const { ada, soon } = await twoPrograms()
    const work = async (tx: Tx) => {
      await ada.get('k/1')
      await ada.transact({ then: [{ deletePrefix: 'k/' }] })
      tx.put('k/1', '')
    }
    await soon(ada.atomically(work))
  })

  test.each([{ level: 'local' }, { atLeast: 1 }] as const)('with %j', async (options) => {
    expect(await runsBesideRival((ada) => ada.get('k', options))).toBe(1)
  })

  test.each(['update', 'set'])('before %s, which sends its write later', async (call) => {
    const { ada, soon } = await twoPrograms()
    const registration = await soon(ada.register('k', '', { onError() {} }))
    const work = jest.fn(async (tx: Tx) => {
      const { value } = await ada.get('k')
      if (call === 'set') await registration.set(`${value}1`)
      else void ada.update('k', (old) => `${old}1`, { keepLease: true })
      tx.put('k', '')
    })
    await soon(ada.atomically(work))
    expect(work).toHaveBeenCalledTimes(1)
  })

  test('once the queue of its key would cost the call its deadline, and what tx has read is still checked', async () => {
    const { ada, soon, pause, read } = await twoPrograms()
    const work = async (tx: Tx, i: number) => {
      await ada.get('k')
      if (i >= 38) tx.put('count', `${Number((await tx.get('count')).value) + 1}`)
      await pause(100)
      tx.put('k', `${i}`)
    }
    await soon(Promise.all(times(40, (i) => ada.atomically((tx) => work(tx, i), { deadlineMs: 2_000 }))))
    expect(await read('count')).toBe('2')
  })

  test('once it is late, and the call keeps its place for a key that tx has read', async () => {
    const { ada, soon, pause, read } = await twoPrograms()
    const work = async (tx: Tx, i: number) => {
      if (i < 16) await ada.get(`k${i}`).then(() => tx.put(`k${i}`, ''))
      tx.put('count', `${Number((await tx.get('count')).value) + 1}`)
      await pause(100)
    }
    const older = times(16, (i) => ada.atomically((tx) => work(tx, i), { deadlineMs: 2_000 }))
    const younger = times(14, () => pause(50).then(() => ada.atomically((tx) => work(tx, 16))))
    await soon(Promise.all([...older, ...younger]))
    expect(await read('count')).toBe('30')
  })

  test.each([
    ['one key', 1, 0],
    ['a key each', 12, 0],
    ['one key, behind other plain gets', 1, 3],
  ])('once conflicts would leave no time for the queue of a key that tx has read: %s', async (_, keys, ahead) => {
    const { island, ada, bob, soon, pause, read } = await twoPrograms()
    const work = async (tx: Tx, i: number) => {
      await ada.get(`k${i % keys}`).then(() => tx.put(`k${i % keys}`, ''))
      if (i >= ahead) tx.put('count', `${Number((await tx.get('count')).value) + 1}`)
      await pause(100)
    }
    const calls = times(ahead + 12, (i) => ada.atomically((tx) => work(tx, i), { deadlineMs: 2_000 }))
    let isOver = false
    void Promise.allSettled(calls).then(() => (isOver = true))
    while (!isOver) await soon(bob.putAll(times(keys, (i) => [`k${i}`, '']))).then(() => island.pass(40))
    expect(await read('count')).toBe('12')
  })

  test('if a later tx.get sees a newer value', async () => {
    const { island, ada, bob, soon, pause } = await twoPrograms()
    const work = jest.fn(async (tx: Tx) => {
      await ada.get('k')
      await pause(100)
      tx.put('k', `after ${(await tx.get('k')).value}`)
    })
    const call = ada.atomically(work)
    await island.pass(50)
    await soon(Promise.all([bob.put('k', 'bob'), call]))
    expect(work).toHaveBeenCalledTimes(1)
  })

  test.each([10, 150, 400])('once conflicts would cost a function of %i ms its deadline', async (ms) => {
    const { island, ada, bob, soon, pause, read } = await twoPrograms()
    let ending: unknown
    const work = async (tx: Tx) => {
      await ada.get('k')
      await pause(ms)
      tx.put('k', '')
      tx.put('done', 'yes')
    }
    void ada
      .atomically(work, { deadlineMs: 600 })
      .then(() => 'passed', String)
      .then((end) => (ending = end))
    while (ending === undefined) await soon(bob.put('k', '')).then(() => island.pass(2))
    expect([ending, await read('done')]).toEqual(['passed', 'yes'])
  })

  test('if the transaction has no bytes left for it', async () => {
    const { ada, soon, read } = await twoPrograms()
    const long = 'k'.repeat(1_000)
    await soon(
      ada.atomically(async (tx) => {
        for (const key of ['k', long]) await ada.get(key)
        for (const key of ['k', long]) tx.put(key, 'x'.repeat(BODY_BYTES_MAX / 2 - 700))
      }),
    )
    expect(await read('k')).not.toBeNull()
  })
})

test('the storage is turned off after the last call, also if its function hangs', async () => {
  const { island, ada, soon } = await twoPrograms()
  const disable = jest.spyOn(AsyncLocalStorage.prototype, 'disable')
  const hanging = ada.atomically(() => new Promise(() => {}), { deadlineMs: 200 }).catch(({ reason }) => reason)
  await soon(ada.atomically((tx) => tx.put('k', '')))
  const before = disable.mock.calls.length
  await island.pass(300)
  const after = disable.mock.calls.length
  disable.mockRestore()
  expect([before, await hanging, after]).toEqual([0, 'late-function', 1])
})
