import { onePriest } from '../../../../testing/citizen/fake-priest.ts'
import { failure } from '../../../../testing/citizen/world.ts'

test('transact carries out all steps or none of them, in one decree', async () => {
  const { world, citizen } = onePriest()
  await world.until(citizen.put('stock', '1'))
  const order = (buyer: string) =>
    citizen.transact({
      if: [
        { key: 'stock', is: '1' },
        { key: `order/${buyer}`, is: null },
      ],
      then: [{ put: 'stock', value: '0' }, { put: `order/${buyer}`, value: 'lamp' }, { get: 'stock' }],
      else: [{ get: 'stock' }, { delete: 'nothing' }],
    })
  const first = await world.until(order('ada'))
  const { decree } = first
  expect(first).toEqual({
    ok: true,
    decree,
    results: [{ version: decree }, { version: decree }, { value: '0', version: decree }],
  })
  const second = await world.until(order('bob'))
  expect(second).toEqual({
    ok: false,
    decree: decree + 1,
    results: [{ value: '0', version: decree }, { deleted: false }],
  })
  // The types of the results follow from the steps.
  expect(second.ok ? second.results[0].version : second.results[0].value).toBe('0')
  const removal = await world.until(citizen.transact({ then: [{ deletePrefix: 'order/' }] }))
  expect(removal.ok && removal.results[0]).toEqual({ deleted: 1, more: false })
})

test('transact refuses everything if a lease has ended, with LEASE_ENDED', async () => {
  const { world, citizen } = onePriest()
  const lease = await world.until(citizen.lease())
  const write = () =>
    citizen.transact({
      then: [
        { put: 'a', value: '1' },
        { put: 'b', value: '2', lease },
      ],
    })
  expect(await world.until(write())).toMatchObject({ ok: true })
  await world.until(lease.end())
  await world.until(citizen.delete('a'))
  expect(await failure(world, write())).toEqual({ code: 'LEASE_ENDED', outcome: 'none' })
  expect(await world.until(citizen.get('a'))).toMatchObject({ value: null })
  expect(await failure(world, citizen.put('c', '3', { lease: lease.id }))).toEqual({
    code: 'LEASE_ENDED',
    outcome: 'none',
  })
})

describe('a write with a condition and a lease', () => {
  test('gives the key to that lease, also where the value stays', async () => {
    const { world, citizen } = onePriest()
    const lease = await world.until(citizen.lease())
    for (const key of ['if', 'version', 'same', 'changed']) await world.until(citizen.put(key, 'old'))
    const { version } = await world.until(citizen.put('version', 'old'))
    const writes = [
      citizen.cas('absent', { ifAbsent: true, to: 'new' }, { lease }),
      citizen.cas('if', { if: 'old', to: 'new', lease }),
      citizen.cas('version', { ifVersion: version, to: 'new', lease }, { lease: lease.id }),
      citizen.update('same', (old) => old, { lease }),
      citizen.update('changed', () => 'new', { lease }),
    ]
    for (const { decree, version } of await world.until(Promise.all(writes))) expect(version).toBe(decree)
    expect((await world.until(citizen.page({}))).entries).toHaveLength(5)
    await world.until(lease.end())
    expect((await world.until(citizen.page({}))).entries).toEqual([])
  })

  test('answers like one without a lease if the condition does not hold, and leaves the key alone', async () => {
    const { world, citizen } = onePriest()
    const lease = await world.until(citizen.lease())
    const { version } = await world.until(citizen.put('k', 'old'))
    for (const key of ['k', 'none'])
      for (const condition of [
        { if: '' },
        { ifVersion: version + 100 },
        ...(key === 'k' ? [{ ifAbsent: true } as const] : []),
      ]) {
        const plain = await world.until(citizen.cas(key, { ...condition, to: 'new' }))
        const leased = await world.until(citizen.cas(key, { ...condition, to: 'new' }, { lease }))
        expect(leased).toEqual({ ...plain, ok: false, decree: plain.decree + 1 })
      }
    await world.until(lease.end())
    for (const write of [
      citizen.cas('k', { if: 'old', to: 'new', lease }),
      citizen.update('k', () => 'new', { lease }),
    ].map((call) => call.catch((error: unknown) => error)))
      expect(await world.until(write)).toMatchObject({ code: 'LEASE_ENDED', outcome: 'none' })
    expect(await world.until(citizen.get('k'))).toMatchObject({ value: 'old', version })
  })
})
