import type { Citizen, WriteOptions } from '@paxon/citizen'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

const LOST = { code: 'LEASE_ENDED', outcome: 'none' }

test.each<[string, (citizen: Citizen, options: WriteOptions) => Promise<unknown>, string | null]>([
  ['put', (c, o) => c.put('k/a', '2', o), '2'],
  ['put with a TTL', (c, o) => c.put('k/a', '2', { ...o, ttlMs: 9_000 }), '2'],
  ['put with a lease', async (c, o) => c.put('k/a', '2', { ...o, lease: await c.lease() }), '2'],
  ['delete', (c, o) => c.delete('k/a', o), null],
  ['cas', (c, o) => c.cas('k/a', { if: '1', to: '2' }, o), '2'],
  ['cas that does not hold', (c, o) => c.cas('k/a', { if: '7', to: '2' }, o), '1'],
  ['increment', (c, o) => c.increment('k/a', o), '2'],
  ['update', (c, o) => c.update('k/a', () => '2', o), '2'],
  ['update that deletes', (c, o) => c.update('k/a', () => null, o), null],
  ['update that changes nothing', (c, o) => c.update('k/a', (old) => old, o), '1'],
  ['expire', (c, o) => c.expire('k/a', { ...o, ttlMs: 9_000 }), '1'],
  ['expire of a key that is gone', (c, o) => c.expire('k/gone', { ...o, ttlMs: null }), '1'],
  ['putAll', (c, o) => c.putAll([['k/a', '2']], o), '2'],
  ['deletePrefix', (c, o) => c.deletePrefix('k/', o), null],
  ['transact', (c, o) => c.transact({ then: [{ delete: 'k/a' }], else: [{ get: 'k/a' }] }, o), null],
  ['atomically', (c, o) => c.atomically((tx) => tx.put('k/a', '2'), o), '2'],
  ['typed put', (c, o) => c.json('k/').put('a', 2, o), '2'],
  ['typed putAll', (c, o) => c.json('k/').putAll([['a', 2]], o), '2'],
  ['typed cas', (c, o) => c.json('k/').cas('a', { if: 1, to: 2 }, o), '2'],
  ['typed update', (c, o) => c.json('k/').update('a', () => 2, o), '2'],
  ['typed expire', (c, o) => c.json('k/').expire('a', { ...o, ttlMs: null }), '1'],
  ['typed delete', (c, o) => c.json('k/').delete('a', o), null],
  ['typed deletePrefix', (c, o) => c.json('k/').deletePrefix('a', o), null],
])('%s passes only with a lock that is held', async (_what, write, written) => {
  const { ada, bob, soon, read } = await twoPrograms()
  const lost = await soon(ada.acquire('l'))
  await soon(bob.freeLock('l', { token: lost.token }))
  const lock = await soon(bob.acquire('l'))
  await soon(bob.put('k/a', '1'))
  const { name, token } = lost
  for (const options of [{ lock: lost }, { name, token }, { tokens: { l: token } }])
    await expect(soon(write(ada, options as never))).rejects.toMatchObject(LOST)
  for (const wrong of [
    { lock: null },
    { lock: 'l' },
    { lock: { tokens: {} } },
    { locks: lost },
    { token },
    { ...lock, lock: lost },
  ])
    await expect(soon(write(ada, wrong as never))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(await read('k/a')).toBe('1')
  await soon(write(bob, { lock }))
  expect(await read('k/a')).toBe(written)
})

test('options that are a lock fence the write, without a warning', async () => {
  const { ada, bob, soon, read } = await twoPrograms()
  const writeTwice = async (key: string, held: WriteOptions) => {
    await ada.put(key, 'held', held)
    for (const { token } of (await bob.lockStatus(key)).holders) await bob.freeLock(key, { token })
    await expect(ada.put(key, 'lost', held)).rejects.toMatchObject(LOST)
    return 'refused'
  }
  const ends: string[] = []
  const working = (key: string) => async (held: unknown) => ends.push(await writeTwice(key, held as WriteOptions))
  await soon(
    Promise.allSettled([
      ada.lock('one', working('one')),
      ada.lock(['two', 'more'], working('two')),
      ada.locks.request('web', working('web')),
    ]),
  )
  expect([ends, await read('one'), await read('two'), await read('web')]).toEqual([
    Array(3).fill('refused'),
    ...Array(3).fill('held'),
  ])
  expectWarnings()
})

test('a write under a lock that is lost says why it was lost', async () => {
  const { ada, soon, pause } = await twoPrograms()
  const lock = await soon(ada.acquire('l', { holdMs: 100, ttlMs: 1_000 }))
  await soon(pause(1_000))
  const error = { ...LOST, message: expect.stringContaining('holdMs'), cause: lock.signal.reason }
  await expect(soon(ada.put('a', '', { lock }))).rejects.toMatchObject(error)
  await expect(soon(ada.atomically((tx) => tx.put('a', ''), { lock }))).rejects.toMatchObject(error)
  await expect(soon(ada.cas('a', { ifAbsent: true, to: '' }, { lock }))).rejects.toMatchObject(error)
})

test('a lock is refused where it could not be checked', async () => {
  const { ada, soon, read } = await twoPrograms()
  const lock = await soon(ada.acquire('l'))
  for (const write of [
    () => ada.transact({ then: [], else: [{ put: 'a', value: '' }] }, { lock }),
    () => ada.cas('a', { ifAbsent: true, to: '', lock } as never),
    () => ada.atomically((tx) => tx.put('a', '', { lock } as never)),
    () => ada.register('a', '', { lock } as never),
    () => ada.cas('a', { ifAbsent: true, to: '', ...lock }),
    () => ada.atomically((tx) => tx.put('a', '', lock as never)),
    () => ada.putAll([['a', '', lock] as never]),
    () => ada.putAll([['a', '', { token: lock.token }] as never]),
    () => ada.propose(Buffer.from('{"op":"put","key":"a","value":""}'), { lock } as never),
  ])
    await expect(soon<unknown>(write())).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(await read('a')).toBeNull()
})

test('a write of several decrees stops where its lock ends', async () => {
  const { ada, soon } = await twoPrograms()
  await soon(ada.putAll(Array.from({ length: 1_001 }, (_, i) => [`k/${i}`, ''])))
  const lock = await soon(ada.acquire('l'))
  const deleting = ada.deletePrefix('k/', { lock })
  void lock.release()
  await expect(soon(deleting)).rejects.toMatchObject({ code: 'LEASE_ENDED', outcome: 'unknown' })
  expect((await soon(ada.page({ prefix: 'k/' }))).entries).toHaveLength(1)
})
