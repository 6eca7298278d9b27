import type { UpdateOptions } from '@paxon/citizen'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

test('a quota is exact, and a stock never goes negative, however many callers compete', async () => {
  const { ada, bob, soon, read } = await twoPrograms()
  await soon(ada.put('stock', '5'))
  const tries = Array.from({ length: 20 }, (_, i) => (i % 2 === 0 ? ada : bob)).flatMap((by) => [
    by.transact({ if: [{ key: 'used', below: 7 }], then: [{ increment: 'used' }] }),
    by.transact({ if: [{ key: 'stock', above: 1 }], then: [{ increment: 'stock', by: -2 }] }),
  ])
  expect((await soon(Promise.all(tries))).filter(({ ok }) => ok)).toHaveLength(7 + 2)
  expect([await read('used'), await read('stock')]).toEqual(['7', '1'])
  await soon(ada.put('used', 'many'))
  const refusal = { code: 'REFUSED_BY_LAW', outcome: 'none', reason: 'not-a-counter' }
  await expect(soon(ada.transact({ if: [{ key: 'used', below: 7 }], then: [] }))).rejects.toMatchObject(refusal)
})

describe('update', () => {
  const note = (old: string | null) => old && `${old}+`

  test('lets the keys of a dead service end, also after chained updates', async () => {
    const { island, ada, bob, soon, read } = await twoPrograms()
    const lease = await soon(ada.lease({ ttlMs: 2_000 }))
    for (const key of ['once', 'often']) await soon(ada.put(key, 'load', { lease }))
    await soon(ada.register('registered', 'load', { ttlMs: 2_000 }))
    await soon(Promise.all(['once', 'often', 'often', 'often', 'registered'].map((key) => bob.update(key, note))))
    expect(await read('often')).toBe('load+++')
    ada.close()
    await island.pass(5_000)
    expect((await soon(bob.page({}))).entries).toEqual([])
  })

  test('keeps a lease that the key got after the first read', async () => {
    const { ada, bob, soon } = await twoPrograms()
    const lease = await soon(bob.lease())
    const overtaken = async (old: string | null) => {
      if (old === null) await bob.put('k', 'load', { lease })
      return `${old}+`
    }
    await soon(ada.update('k', overtaken))
    expect(await soon(ada.get('k'))).toMatchObject({ value: 'load+', lease: lease.id })
  })

  test.each([note, (old: string | null) => old])('detaches the key with keepLease: false (%#)', async (change) => {
    const { ada, soon } = await twoPrograms()
    await soon(ada.put('k', 'load', { lease: await soon(ada.lease()) }))
    await soon(ada.update('k', change, { keepLease: false }))
    expect(await soon(ada.get('k'))).not.toHaveProperty('lease')
  })
})

test('a put of atomically keeps the lease that its key has by then, if it is told to', async () => {
  const { ada, soon } = await twoPrograms()
  const [old, given] = await soon(Promise.all([ada.lease(), ada.lease()]))
  const keys = ['kept', 'given', 'deleted']
  for (const key of keys) await soon(ada.put(key, '', { lease: old }))
  const writing = ada.atomically((tx) => {
    tx.put('given', '', { lease: given })
    tx.delete('deleted')
    for (const key of keys) tx.put(key, 'new', { keepLease: true })
  })
  await soon(writing)
  const leases = await soon(Promise.all(keys.map(async (key) => (await ada.get(key)).lease)))
  expect(leases).toEqual([old.id, given.id, undefined])
})

test('an update keeps the lease that the atomically ahead of it has kept', async () => {
  const { ada, bob, soon, pause } = await twoPrograms()
  const lease = await soon(bob.lease())
  await soon(bob.put('node', 'a', { lease }))
  const calls = [
    ada.update('node', (old) => pause(100).then(() => `${old}b`)),
    ada.atomically(async (tx) => tx.put('node', `${(await tx.get('node')).value}c`, { keepLease: true })),
    pause(50).then(() => ada.update('node', (old) => `${old}d`)),
  ]
  await soon(Promise.all(calls))
  expect(await soon(ada.get('node'))).toMatchObject({ value: 'abcd', lease: lease.id })
})

describe('after a conflict with a write that gives the key a lease,', () => {
  async function updateBesideLease(to: string, options: UpdateOptions) {
    const { ada, bob, soon, read } = await twoPrograms()
    const lease = await soon(bob.lease())
    const change = jest.fn(async () => to)
    change.mockImplementationOnce(() => bob.put('node', 'active', { lease }).then(() => to))
    const updating = ada.update('node', change, options)
    const expiring = ada.expire('node', { ttlMs: 60_000 }).then(
      () => 'passes',
      ({ code }) => code,
    )
    const [, expire] = await soon(Promise.all([updating, expiring]))
    await soon(lease.end())
    return { value: await read('node'), expire }
  }

  test('keepLease: false detaches it, although the value stays the same', async () => {
    expect(await updateBesideLease('active', { keepLease: false })).toEqual({ value: 'active', expire: 'passes' })
  })

  test('update keeps it, and the expire behind that sees it', async () => {
    expect(await updateBesideLease('other', {})).toEqual({ value: null, expire: 'BAD_REQUEST' })
  })
})
