import { type Citizen, type Entry, InvalidValue, type KeyRange, type Tx, type TxListOptions } from '@paxon/citizen'
import { KEY_BYTES_MAX, RANGE_KEYS_MAX } from '@paxon/law'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

/** `tx.list` reads a range, and the commit checks it. */

const SEATS = { prefix: 'seats/' }
const BAD = { code: 'BAD_REQUEST', outcome: 'none' }
const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
const listed = (tx: Tx, what: KeyRange = SEATS, options?: TxListOptions) => Array.fromAsync(tx.list(what, options))
const textOf = (entries: readonly Entry[]) => entries.map(({ key, value }) => `${key.slice(6)}=${value}`).join(' ')

async function setUp() {
  const all = await twoPrograms()
  await all.soon(all.bob.putAll(['b', 'd', 'f'].map((name) => [`seats/${name}`, '1'])))
  return all
}

type Change = (citizen: Citizen) => Promise<unknown>
const put =
  (key: string): Change =>
  (citizen) =>
    citizen.put(key, '1')
const swap: Change = (citizen) => citizen.transact({ then: [{ delete: 'seats/b' }, { put: 'seats/c', value: '1' }] })
const first = async (tx: Tx) => {
  for await (const entry of tx.list(SEATS)) return entry
}

test.each<[string, number, (tx: Tx) => Promise<unknown>, Change]>([
  ['a key is added', 2, listed, put('seats/z')],
  ['a key is written again', 2, listed, put('seats/b')],
  ['a key is deleted', 2, listed, (bob) => bob.delete('seats/b')],
  ['one key replaces another', 2, listed, swap],
  ['an empty range gets a key', 2, (tx) => listed(tx, { from: 'seats/c', to: 'seats/d' }), put('seats/c')],
  ['a key is added before the limit', 2, (tx) => listed(tx, SEATS, { limit: 2 }), put('seats/c')],
  ['a key is added below a limit that was not reached', 2, (tx) => listed(tx, SEATS, { limit: 4 }), put('seats/z')],
  ['the only entry taken is written', 2, first, put('seats/b')],
  ['a key is added outside the range', 1, listed, put('seats0')],
  ['a key is added behind the limit', 1, (tx) => listed(tx, SEATS, { limit: 2 }), put('seats/e')],
  ['a key is added behind the last entry taken', 1, first, put('seats/c')],
])('if %s, the function runs %i times', async (_, runs, read, change) => {
  const { ada, bob, soon } = await setUp()
  const work = jest.fn(async (tx: Tx) => {
    await read(tx)
    if (work.mock.calls.length === 1) await change(bob)
    tx.put('total', '')
  })
  await soon(ada.atomically(work))
  expect(work).toHaveBeenCalledTimes(runs)
})

test('shows the earlier writes of its transaction, in the order of UTF-8, and commits them', async () => {
  const { ada, soon } = await setUp()
  const work = async (tx: Tx) => {
    for (const name of ['😀', '\uffff', 'a', 'd']) tx.put(`seats/${name}`, '2')
    for (const name of ['b', 'c']) tx.delete(`seats/${name}`)
    tx.put('other', '')
    return [await listed(tx), await listed(tx, SEATS, { limit: 3, values: false })] as const
  }
  const [all, keys] = await soon(ada.atomically(work))
  expect(textOf(all)).toBe('a=2 d=2 f=1 \uffff=2 😀=2')
  expect(keys).toEqual([
    { key: 'seats/a', version: 0 },
    { key: 'seats/d', version: 0 },
    { key: 'seats/f', version: all[2]?.version },
  ])
  expect(textOf(await soon(Array.fromAsync(ada.list(SEATS))))).toBe(textOf(all))
})

test('a key that the transaction has deleted does not count towards the limit', async () => {
  const { ada, soon } = await setUp()
  const call = ada.atomically((tx) => {
    tx.delete('seats/b')
    return listed(tx, SEATS, { limit: 2 })
  })
  expect(textOf(await soon(call))).toBe('d=1 f=1')
})

test('a loop that writes into its range ends, and a limit may end at a key of the maximum length', async () => {
  const { ada, bob, soon, read } = await setUp()
  const longest = 'long/'.padEnd(KEY_BYTES_MAX, 'g')
  await soon(ada.put(longest, '1'))
  const work = jest.fn(async (tx: Tx) => {
    for await (const { key } of tx.list(SEATS)) tx.put(`${key}+`, '')
    const [entry] = await listed(tx, { prefix: 'long/' }, { limit: 1 })
    if (work.mock.calls.length === 1) await bob.put(longest, '2')
    tx.put('copy', entry?.value ?? '')
  })
  await soon(ada.atomically(work))
  expect([await read('copy'), await read('seats/f+'), await read('seats/f++')]).toEqual(['2', '', null])
})

test('a function that only lists costs no decree, and one that lists twice sees one state', async () => {
  const { ada, bob, soon } = await setUp()
  const { decree } = await soon(ada.put('mark', ''))
  expect(await soon(ada.atomically(listed))).toHaveLength(3)
  expect((await soon(ada.get('mark'))).decree).toBe(decree)
  const work = jest.fn(async (tx: Tx) => {
    const before = await listed(tx, { prefix: 'seats/b' })
    if (work.mock.calls.length === 1) await swap(bob)
    return before.length + (await listed(tx, { prefix: 'seats/c' })).length
  })
  expect(await soon(ada.atomically(work))).toBe(1)
})

test('callers that each take a free seat never take more than there are, with few lost decrees', async () => {
  const { island, ada, bob, soon } = await twoPrograms()
  island.delayMs = () => 2
  const { decree } = await soon(ada.put('mark', ''))
  const book = (id: number) =>
    (id % 2 ? ada : bob).atomically(async (tx) => {
      const isFree = (await listed(tx)).length < 30
      if (isFree) tx.put(`seats/${id}`, '')
      return isFree
    })
  expect((await soon(Promise.all(times(40, book)))).filter(Boolean)).toHaveLength(30)
  expect(await soon(Array.fromAsync(ada.list(SEATS)))).toHaveLength(30)
  expect((await soon(ada.put('mark', ''))).decree - decree).toBeLessThan(2 * 30)
})

test('typed keys are listed without their prefix, and an invalid value fails the call', async () => {
  const { ada, soon } = await setUp()
  const seats = ada.json<number>('seats/')
  const work = async (tx: Tx<number>) => {
    tx.put('c', 5)
    return (await Array.fromAsync(tx.list({ from: 'c' }))).map(({ key, value }) => [key, value])
  }
  expect(await soon(seats.atomically(work))).toEqual([
    ['c', 5],
    ['d', 1],
    ['f', 1],
  ])
  await soon(ada.put('seats/e', 'not JSON'))
  await expect(soon(seats.atomically(work))).rejects.toBeInstanceOf(InvalidValue)
})

test('a batch of consume is handled again if its range has changed', async () => {
  const { island, ada, bob, soon, read } = await setUp()
  const handle = jest.fn(async (_, tx: Tx) => {
    tx.put('total', `${(await listed(tx)).length}`)
    if (handle.mock.calls.length === 1) await bob.put('seats/z', '')
  })
  const errors: Error[] = []
  await soon(Promise.resolve(ada.consume('c', { key: 'o' }, handle, { onError: (error) => errors.push(error) }).ready))
  await soon(bob.put('o', ''))
  await island.pass(500)
  expect([handle.mock.calls.length, await read('total')]).toEqual([2, '4'])
  expect(errors).toMatchObject([{ reason: 'conflict', message: expect.stringContaining('seats/') }])
})

test('a consumer does not stop for an error that two states of its ranges have caused', async () => {
  const { island, ada, bob, soon, read } = await setUp()
  const handle = jest.fn(async (_, tx: Tx) => {
    const before = await listed(tx, { prefix: 'seats/b' })
    if (handle.mock.calls.length === 1) await swap(bob)
    expect([...before, ...(await listed(tx, { prefix: 'seats/c' }))]).toHaveLength(1)
    tx.put('done', '')
  })
  await soon(Promise.resolve(ada.consume('c', { key: 'o' }, handle, { onError() {} }).ready))
  await soon(bob.put('o', ''))
  await island.pass(500)
  expect(await read('done')).toBe('')
})

test('takes several pages, and refuses more keys than the law counts', async () => {
  const { ada, soon, read } = await twoPrograms()
  for (let from = 0; from < RANGE_KEYS_MAX; from += 2_000)
    await soon(ada.transact({ then: times(2_000, (i) => ({ put: `seats/${from + i}`, value: 'x'.repeat(200) })) }))
  const count = async (tx: Tx) => tx.put('total', `${(await listed(tx)).length}`)
  await soon(ada.atomically(count))
  await soon(ada.put('seats/more', ''))
  await expect(soon(ada.atomically(count))).rejects.toMatchObject({ ...BAD, reason: 'too-many-steps' })
  expect(await read('total')).toBe(`${RANGE_KEYS_MAX}`)
})

test('the function runs again if the priest has dropped the state of a list between two pages', async () => {
  const { ada, soon, pause } = await twoPrograms()
  for (const name of ['a', 'b', 'c']) await soon(ada.put(`seats/${name}`, 'x'.repeat(700_000)))
  const work = jest.fn(async (tx: Tx) => {
    const keys: string[] = []
    for await (const { key } of tx.list(SEATS))
      if (keys.push(key) === 1 && work.mock.calls.length === 1) await pause(65_000).then(() => ada.put('other', ''))
    return keys
  })
  const call = ada.atomically(work, { deadlineMs: 100_000 })
  await soon(pause(30_000))
  expect([await soon(call), work.mock.calls.length]).toEqual([['seats/a', 'seats/b', 'seats/c'], 2])
})

test.each<[string, (tx: Tx) => unknown]>([
  ['"prefx"', (tx) => tx.list({ prefx: 'seats/' } as KeyRange)],
  ['limit', (tx) => tx.list(SEATS, { limit: 0 })],
  [
    'still reading',
    (tx) =>
      void tx
        .list(SEATS)
        .next()
        .catch(() => {}),
  ],
])('wrong use is refused with %s, and changes nothing', async (text, work) => {
  const { ada, soon, read } = await setUp()
  const call = ada.atomically((tx) => {
    tx.put('total', '')
    return work(tx)
  })
  await expect(soon(call)).rejects.toMatchObject({ ...BAD, message: expect.stringContaining(text) })
  expect(await read('total')).toBeNull()
  if (text === 'still reading') expectWarnings('PAXON_LATE_WRITE')
})

test('a list cannot go on after its function has ended', async () => {
  const { ada, soon } = await setUp()
  const work = async (tx: Tx) => {
    const entries = tx.list(SEATS)
    await entries.next()
    return { entries }
  }
  const { entries } = await soon(ada.atomically(work))
  await expect(soon(entries.next())).rejects.toMatchObject({ ...BAD, reason: 'late-use' })
  expectWarnings('PAXON_LATE_WRITE')
})

test('a list that is forbidden fails the call, even if the function catches that', async () => {
  const island = await RightsIsland.with({ shop: { write: ['shop/'] } })
  const call = island.as('shop').atomically(async (tx) => tx.put('shop/n', `${await listed(tx).catch(() => 0)}`))
  await expect(settled(island, call)).rejects.toMatchObject({ code: 'FORBIDDEN', outcome: 'none' })
  island.closeCitizens()
})

test("an unanswered list of an allowed range does not hide the function's own error", async () => {
  const island = await RightsIsland.with({ shop: { write: ['shop/'] } })
  const shop = island.as('shop')
  const call = shop.atomically(async (tx) => {
    // These two reads were not current at one decree, so the parliament must confirm them.
    await tx.get('shop/a')
    await shop.put('shop/b', '')
    await tx.get('shop/b')
    await Promise.all([listed(tx, { from: 'shop/1', to: 'shop/9' }), Promise.reject(new Error('sold out'))])
  })
  await expect(settled(island, call)).rejects.toThrow('sold out')
  island.closeCitizens()
})

test('takes the highest limit beside a write of its transaction', async () => {
  const { ada, soon } = await setUp()
  const call = ada.atomically((tx) => {
    tx.put('seats/a', '2')
    return listed(tx, SEATS, { limit: Number.MAX_SAFE_INTEGER })
  })
  expect(textOf(await soon(call))).toBe('a=2 b=1 d=1 f=1')
})

test.each(['reads', 'writes'])('at feature level 10, a function that %s is told what it needs', async (does) => {
  const island = await RightsIsland.with({}, () => ({ holdLevel: 10 }), 10)
  const ada = island.as('shared')
  const call = ada.atomically((tx) => listed(tx).then(() => does === 'writes' && tx.put('total', '')))
  await expect(settled(island, call)).rejects.toMatchObject({ ...BAD, message: expect.stringContaining('level 11') })
  expect((await settled(island, ada.get('total'))).value).toBeNull()
  island.closeCitizens()
})
