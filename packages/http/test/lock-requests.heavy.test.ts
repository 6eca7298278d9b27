import { httpToken, MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { RightsIsland, secretOf } from '../../../testing/citizen/rights-island.ts'
import { HttpIsland, head, refused } from '../../../testing/http/http-island.ts'
import { MemoryDoors } from '../../../testing/http/memory-doors.ts'
import { Island } from '../../../testing/priest/island.ts'

/** The decrees of a request for a lock, and what it leaves behind. */

const NAMES = ['alpha', 'beta', 'gamma']

async function setUp(holdLevel: number) {
  const doors = new MemoryDoors()
  const island = await Island.foundedWith({ http: doors.http, holdLevel }, ...NAMES)
  const done = <T>(call: Promise<T>) => settled(island, call, 120_000)
  const { president, hub } = island
  const [first, second] = NAMES.filter((name) => name !== president.name)
  const ada = citizenOf(island, [president.name], { network: new MemoryNetwork(hub, 'ada') })
  // Opens the doors' sessions, and lets the president name its ballot.
  for (const at of NAMES)
    await done(doors.send(at, 'POST /v1/lease', { ttlMs: 600_000 }, { 'idempotency-key': at }).reply)
  await island.pass(300)
  const lock = (at: string, more = {}, key?: string) =>
    doors.send(
      at,
      'POST /v1/lock',
      { name: 'l', ttlMs: 600_000, value: 'bob', ...more },
      key ? { 'idempotency-key': key } : {},
    )
  const state = async () => {
    const { holders, waiting } = await done(ada.lockStatus('l'))
    return { holders: holders.map(({ value }) => value), waiting }
  }
  const cut = (name: string, how: 'cut' | 'mend' = 'cut') => {
    for (const other of NAMES.filter((each) => each !== name)) {
      hub[how](name, other)
      hub[how](other, name)
    }
  }
  return { island, doors, done, president, first, second, ada, lock, state, cut }
}

describe.each([10, 11])('at level %i', (level) => {
  test.each([undefined, 'k'])('a lock takes one decree from level 11 on (key: %s)', async (key) => {
    const { done, lock, first } = await setUp(level)
    const { token, lease } = (await done(lock(first, {}, key).reply)).json
    expect(token - lease).toBe(level === 10 ? 1 : 0)
  })

  test.each([
    [{ mode: 'shared' }, [200, 200, 200]],
    [{ permits: 2 }, [200, 200, 409]],
  ])('a lock with %j admits several holders', async (how, expected) => {
    const { done, lock, first } = await setUp(level)
    const status = async () => (await done(lock(first, { ...how, waitMs: 0 }).reply)).status
    expect([await status(), await status(), await status()]).toEqual(expected)
  })

  test.each([undefined, 'k'])('a failed try leaves no lease (key: %s)', async (key) => {
    const { island, done, lock, first, president } = await setUp(level)
    await done(lock(first).reply)
    const used = () => president.status.store?.usedBytes
    const before = used()
    expect(await done(lock(first, { waitMs: 0 }, key).reply)).toMatchObject(refused(409, 'LOCKED'))
    await island.pass(100)
    expect(used()).toBe(before)
  })

  test.each([0, 60_000])(
    'a grant that nobody has heard of is freed after a hang-up and %i ms of outage',
    async (ms) => {
      const { island, lock, state, cut, first } = await setUp(level)
      island.delayMs = () => 5
      const { applied } = island.president.status
      const { hangUp } = lock(first)
      await island.until(() => island.president.status.applied === applied + (level === 10 ? 2 : 1))
      cut(first)
      expect((await state()).holders).toEqual(['bob'])
      hangUp()
      await island.pass(ms)
      cut(first, 'mend')
      await island.pass(ms === 0 ? 200 : 5_000)
      expect((await state()).holders).toEqual([])
    },
  )

  test.each([0, 300])('an attempt that is stuck on its way gets no lock after a 409 (waitMs: %i)', async (waitMs) => {
    const { island, done, lock, state, ada, first, second, president } = await setUp(level)
    const held = await done(ada.acquire('l'))
    await island.pass(300)
    island.hub.cut(first, president.name)
    const attempt = lock(first, {}, 'k')
    await island.pass(20)
    attempt.hangUp()
    expect((await done(lock(second, { waitMs }, 'k').reply)).status).toBe(409)
    await done(held.release())
    const used = president.status.store?.usedBytes
    island.hub.mend(first, president.name)
    await island.pass(500)
    // The stuck attempt has arrived, and begun a lease.
    expect(president.status.store?.usedBytes).toBeGreaterThan(used)
    expect(await state()).toEqual({ holders: [], waiting: [] })
  })

  test('an attempt that arrives after a 409, with the end of its connection behind it, gets no lock', async () => {
    const island = await HttpIsland.start({ priest: { holdLevel: level } })
    try {
      const ada = island.citizen()
      const held = await ada.acquire('l')
      const late = await island.raw()
      const headers = { 'idempotency-key': 'k' }
      expect((await island.post('lock', { name: 'l', waitMs: 0 }, { headers })).status).toBe(409)
      await held.release()
      late.socket.end(`${head('POST /v1/lock', 'idempotency-key: k', 'content-length: 12')}{"name":"l"}`)
      await late.closed()
      await island.call('put', { key: 'later', value: '' })
      expect((await ada.lockStatus('l')).holders).toEqual([])
    } finally {
      await island.stop()
    }
  })

  test('a request without a key asks anew when it has lost its lease while waiting', async () => {
    const { island, done, lock, state, ada, first } = await setUp(level)
    const held = await done(ada.acquire('l'))
    const { reply } = lock(first, { ttlMs: 2_000 })
    await island.pass(200)
    island.host(first).freeze()
    await island.pass(4_000)
    expect((await state()).waiting).toEqual([])
    island.host(first).thaw()
    await island.pass(3_000)
    await done(held.release())
    expect([(await done(reply)).status, (await state()).holders]).toEqual([200, ['bob']])
  })

  test('a waiter with a short lease keeps its place, and gets time that it really has', async () => {
    const { island, done, lock, state, ada, first, second } = await setUp(level)
    const held = await done(ada.acquire('l'))
    const [sentAt, { reply }] = [island.clock.now(), lock(first, { ttlMs: 1_000 })]
    await island.pass(100)
    lock(second, { value: 'eve' })
    await island.pass(5_000)
    await done(held.release())
    const { validMs } = (await done(reply)).json
    await island.pass(sentAt + validMs - island.clock.now())
    expect([validMs > 5_000, await state()]).toEqual([true, { holders: ['bob'], waiting: ['eve'] }])
  })
})

test.each(['waits', 'holds'])('a request that %s since level 10 is repeated and renewed at level 11', async (what) => {
  const { island, doors, done, lock, state, ada, first, second } = await setUp(10)
  const held = what === 'waits' ? await done(ada.acquire('l', { ttlMs: 600_000 })) : null
  const request = { ttlMs: 60_000 }
  const attempt = lock(first, request, 'k')
  await island.pass(200)
  attempt.hangUp()
  lock(first, { value: 'eve' }, 'j')
  await island.pass(200)
  for (const name of NAMES) {
    island.host(name).kill()
    void island.host(name).start({ http: doors.http })
    await island.pass(3_000)
  }
  await island.pass(40_000)
  const { token, lease } = (await done(lock(first, { name: 'other' }).reply)).json
  expect(token).toBe(lease)
  const { reply } = lock(second, request, 'k')
  await island.pass(200)
  await done(Promise.resolve(held?.release()))
  expect(await done(reply)).toMatchObject({ status: 200, headers: { 'idempotent-replayed': 'true' } })
  await island.pass(48_000)
  expect(await state()).toEqual({ holders: ['bob'], waiting: ['eve'] })
})

test("a lock needs the right to its name, and its lease counts against the quota of a rights file's entry", async () => {
  const doors = new MemoryDoors()
  const island = await RightsIsland.with({ a: { write: ['a/'] } }, () => ({ http: doors.http }))
  const headers = { authorization: `Bearer ${httpToken(secretOf('a'))}` }
  const post = (route: string, body: object) =>
    settled(island, doors.send('alpha', `POST /v1/${route}`, body, headers).reply)
  await settled(island, island.as('shared').limitPrefix('a/', 1_000))
  await island.pass(200)
  expect(await post('lock', { name: 'b/l' })).toMatchObject(refused(403, 'FORBIDDEN'))
  for (let i = 0; i < 8; i++) await post('lease', {})
  expect(await post('lock', { name: 'a/l' })).toMatchObject(refused(422, 'REFUSED_BY_LAW', /leases/))
  island.closeCitizens()
})
