import { attachedQuestion, KEPT_RESULT_CHARS_MAX, KeyValueLaw, putBody, RECORD_MS, withTag } from '@paxon/law'
import { httpToken, MemoryNetwork } from '@paxon/messenger'
import { judgeHealth } from '@paxon/wire'
import { citizenOf, failure, said, settled } from '../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET, secretOf } from '../../../testing/citizen/rights-island.ts'
import { refused } from '../../../testing/http/http-island.ts'
import { MemoryDoors, type Reply } from '../../../testing/http/memory-doors.ts'
import type { HostOptions } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'

/** Requests with an `Idempotency-Key`, and what a priest does when a caller hangs up. */

const NAMES = ['alpha', 'beta', 'gamma']
const REPLAYED = { 'idempotent-replayed': 'true' }

async function setUp(more: HostOptions = {}, names = NAMES) {
  const doors = new MemoryDoors()
  const options = { http: doors.http, ...more }
  const island = await Island.foundedWith(options, ...names)
  await island.pass(300)
  const done = <T>(call: Promise<T>) => settled(island, call, 60_000)
  const send = (at: string, line: string, body: string | object, key?: string, headers = {}) =>
    doors.send(at, line, body, { ...(key !== undefined && { 'idempotency-key': key }), ...headers })
  const ask = (...request: Parameters<typeof send>) => done(send(...request).reply)
  const cutOff = (name: string, isCut = true) => {
    for (const other of names.filter((each) => each !== name))
      for (const [from, to] of [
        [name, other],
        [other, name],
      ] as const)
        if (isCut) island.hub.cut(from, to)
        else island.hub.mend(from, to)
  }
  const citizen = citizenOf(island, names)
  return { island, options, done, send, ask, cutOff, citizen }
}

const sameAs = ({ status, json }: Reply) => ({ status, json, headers: REPLAYED })

describe('a repeat at another priest gets the first result, and changes nothing', () => {
  const LONG = '"'.repeat(2 * KEPT_RESULT_CHARS_MAX)
  test.each<[string, string | object, number, Record<string, string>?]>([
    ['PUT /v1/keys/a?ttlMs=600000', 'new', 200],
    ['PUT /v1/keys/a', LONG, 200],
    ['PUT /v1/keys/b', 'claimed', 200, { 'if-none-match': '*' }],
    ['PUT /v1/keys/a', 'claimed', 412, { 'if-none-match': '*' }],
    ['PUT /v1/keys/a', 'second guess', 200, { 'if-match': '*', 'if-none-match': '"1", "999"' }],
    ['DELETE /v1/keys/a', '', 200],
    ['DELETE /v1/keys/b', '', 412, { 'if-match': '*' }],
    ['POST /v1/put', { key: 'a', value: 'new' }, 200],
    ['POST /v1/delete', { key: 'a' }, 200],
    ['POST /v1/cas', { key: 'b', ifAbsent: true, to: LONG }, 200],
    ['POST /v1/cas', { key: 'a', if: 'other', to: 'new' }, 200],
    ['POST /v1/increment', { key: 'b', by: 700 }, 200],
    ['POST /v1/increment', { key: 'a' }, 422],
    ['POST /v1/transact', { if: [{ key: 'b', is: null }], then: [{ increment: 'b' }, { get: 'a' }] }, 200],
  ])('%s, case %#', async (line, body, status, headers = {}) => {
    const { ask, done, citizen } = await setUp()
    await done(citizen.put('a', 'old'))
    const first = await ask('alpha', line, body, '"k 1"', headers)
    expect([first.status, first.headers['idempotent-replayed']]).toEqual([status, undefined])
    await done(citizen.putAll(Object.entries({ a: '1', b: '1' })))
    const before = await done(citizen.page({}))
    expect(await ask('beta', line, body, 'k 1', headers)).toMatchObject(sameAs(first))
    expect((await done(citizen.page({}))).entries).toEqual(before.entries)
  })

  test.each([1, 3])('unlock by token, with %i holders', async (count) => {
    const { ask, done, citizen } = await setUp()
    const writer = await done(citizen.acquire('l'))
    const lock = { name: 'l', ttlMs: 60_000, mode: 'shared' }
    const readers = Array.from({ length: count }, () => citizen.acquire('l', { mode: 'shared' }))
    while ((await done(citizen.lockStatus('l'))).waiting.length < count);
    await done(Promise.resolve(writer?.release()))
    const token = (await done(Promise.all(readers)))[0]?.token
    if (count > 1)
      expect(await ask('alpha', 'POST /v1/unlock', { name: 'l', token }, 'j')).toMatchObject(
        refused(400, 'BAD_REQUEST'),
      )
    const unlock = { name: 'l', token, all: true }
    const first = await ask('alpha', 'POST /v1/unlock', unlock, 'k')
    expect(first.json).toMatchObject({ freed: count })
    await ask('alpha', 'POST /v1/lock', lock)
    expect(await ask('beta', 'POST /v1/unlock', unlock, 'k')).toMatchObject(sameAs(first))
    expect((await done(citizen.lockStatus('l'))).holders).toHaveLength(1)
  })
})

test('concurrent attempts count once, and a replay is no change in the history or for a watch', async () => {
  const { send, done, citizen } = await setUp()
  const events = citizen.watch({ key: 'n' })
  await done(events.next())
  const all = await done(Promise.all(NAMES.map((at) => send(at, 'POST /v1/increment', { key: 'n' }, 'k').reply)))
  expect(new Set(all.map(({ text }) => text)).size).toBe(1)
  const { version } = await done(citizen.put('n', 'last'))
  const changes = async () => {
    const found: unknown[] = []
    for await (const { value } of citizen.history({ key: 'n' })) found.push(value)
    for await (const event of events) {
      if ('changes' in event) found.push(...event.changes.map(({ value }) => value))
      if (event.decree >= version) break
    }
    return found
  }
  expect(await done(changes())).toEqual(['1', 'last', '1', 'last'])
})

test('records survive an election, snapshots and a restart of all priests', async () => {
  const { island, options, ask, done, citizen } = await setUp({ snapshotIntervals: { decrees: 5 } })
  const first = await ask('alpha', 'POST /v1/increment', { key: 'n' }, 'k')
  for (let i = 0; i < 20; i++) await done(citizen.put('other', `${i}`))
  await island.until(() => NAMES.every((name) => (island.host(name).status.snapshot?.decree ?? 0) > first.json.decree))
  for (const name of NAMES) island.host(name).kill()
  for (const name of ['beta', 'gamma']) void island.host(name).start(options)
  await island.pass(300)
  expect(await ask('gamma', 'POST /v1/increment', { key: 'n' }, 'k')).toMatchObject(sameAs(first))
})

test('a record lasts ten minutes, and then a sweep drops it', async () => {
  const { island, ask } = await setUp({}, ['alpha'])
  const count = async () => (await ask('alpha', 'POST /v1/increment', { key: 'n' }, 'k')).json.value
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 20) {
      island.clock.advance(20)
      await island.pass(0)
    }
  }
  await count()
  await pass(RECORD_MS - 1_000)
  expect(await count()).toBe(1)
  await pass(4_000)
  expect(await island.host('alpha').priest.metrics()).toContain('paxon_idempotency_records 0')
  expect(await count()).toBe(2)
})

test('a key belongs to one request, whatever its spelling and its limits on time', async () => {
  const { ask } = await setUp()
  const first = await ask('alpha', 'POST /v1/increment', '{"key":"n","by":2}', 'k')
  const respelt = '{ "deadlineMs": 900, "by": 2, "key": "n" }'
  expect(await ask('beta', 'POST /v1/increment', respelt, undefined, { 'x-idempotency-key': 'k' })).toMatchObject(
    sameAs(first),
  )
  for (const [line, body] of [
    ['POST /v1/increment', { key: 'n', by: 3 }],
    ['POST /v1/delete', { key: 'n' }],
    ['POST /v1/lease', {}],
    ['POST /v1/lock', { name: 'n' }],
  ] as const)
    expect(await ask('beta', line, body, 'k')).toMatchObject(refused(422, 'IDEMPOTENCY_KEY_REUSED'))
  await ask('alpha', 'PUT /v1/keys/a', 'x', 'p')
  for (const [line, body, headers] of [
    ['PUT /v1/keys/a', 'y', {}],
    ['PUT /v1/keys/b', 'x', {}],
    ['PUT /v1/keys/a', 'x', { 'if-match': '*' }],
  ] as const)
    expect((await ask('beta', line, body, 'p', headers)).status).toBe(422)
})

test('a key that is no single text is refused, but only where it counts', async () => {
  const { ask } = await setUp({}, ['alpha'])
  for (const key of ['', '""', '"open', 'a, b', '"a", "b"', 'é', 'k'.repeat(256)])
    expect(await ask('alpha', 'PUT /v1/keys/a', '', key)).toMatchObject(refused(400, 'BAD_REQUEST', /Idempotency-Key/))
  expect((await ask('alpha', 'PUT /v1/keys/a', '', 'a', { 'x-idempotency-key': 'b' })).status).toBe(400)
  expect((await ask('alpha', 'PUT /v1/keys/a', '', `"${'\\"'.repeat(255)}"`)).status).toBe(200)
  expect((await ask('alpha', 'GET /v1/keys/a', '', '')).status).toBe(200)
  expect((await ask('alpha', 'POST /v1/end', { lease: 1 }, 'used')).status).toBe(200)
})

test('a result that is too large to keep still prevents a second effect', async () => {
  const { ask, done, citizen } = await setUp()
  await done(citizen.put('large', 'x'.repeat(KEPT_RESULT_CHARS_MAX)))
  const transaction = { then: [{ increment: 'n' }, { get: 'large' }] }
  const { json } = await ask('alpha', 'POST /v1/transact', transaction, 'k')
  expect(await ask('beta', 'POST /v1/transact', transaction, 'k')).toMatchObject(
    refused(410, 'STATE_GONE', new RegExp(`decree ${json.decree}\\b.* held`), 'unknown'),
  )
  expect((await done(citizen.get('n'))).value).toBe('1')
  for (const at of NAMES)
    expect((await ask(at, 'PUT /v1/keys/large', 'mine', 'claim', { 'if-none-match': '*' })).status).toBe(412)
})

test.each<[Record<string, string>, number]>([
  [{ 'if-none-match': '"1", "2"' }, 200],
  [{ 'if-none-match': '"1", "2"', 'if-match': '*' }, 200],
  [{ 'if-none-match': '*' }, 412],
  [{ 'if-match': 'W/"1"' }, 412],
])('a write with %j gets its first result, however large the old value is', async (headers, status) => {
  const { ask, done, citizen } = await setUp({}, ['alpha'])
  await done(citizen.put('other', ''))
  await done(citizen.put('large', 'x'.repeat(KEPT_RESULT_CHARS_MAX)))
  const first = await ask('alpha', 'PUT /v1/keys/large', 'mine', 'k', headers)
  expect(first.status).toBe(status)
  const again = await ask('alpha', 'PUT /v1/keys/large', 'mine', 'k', headers)
  expect(again).toMatchObject({ ...sameAs(first), headers: { ...REPLAYED, etag: first.headers.etag } })
})

test('a conditional write that others have kept from passing can be repeated', async () => {
  const { island, ask, done } = await setUp()
  const rival = citizenOf(island, [island.president.name])
  await done(rival.put('hot', ''))
  let isBusy = true
  const writers = Array.from({ length: 4 }, async () => {
    while (isBusy) await rival.put('hot', '')
  })
  const write = () => ask(island.follower.name, 'PUT /v1/keys/hot', 'mine', 'k', { 'if-none-match': '"1", "2"' })
  expect(await write()).toMatchObject(refused(503, 'OVERLOADED'))
  isBusy = false
  await done(Promise.all(writers))
  expect((await write()).status).toBe(200)
})

test('with a subclass of the store the header is refused, and nothing is written', async () => {
  const { ask, done, citizen } = await setUp({ law: new (class extends KeyValueLaw {})() }, ['alpha'])
  for (const [line, body] of [
    ['PUT /v1/keys/a', 'x'],
    ['POST /v1/lock', { name: 'l' }],
  ] as const)
    expect(await ask('alpha', line, body, 'k')).toMatchObject(refused(400, 'BAD_REQUEST', /built-in/))
  expect((await done(citizen.get('a'))).value).toBeNull()
})

test('each account has its own keys, and gets no replay after it has lost the right', async () => {
  const doors = new MemoryDoors()
  const island = await RightsIsland.with({ a: { write: ['n', 'own'] }, b: { write: ['n'] } }, () => ({
    http: doors.http,
  }))
  const count = (secret: string) => {
    const headers = { 'idempotency-key': 'k', authorization: `Bearer ${httpToken(secret)}` }
    return settled(island, doors.send('alpha', 'POST /v1/increment', { key: 'n' }, headers).reply)
  }
  const values = []
  for (const secret of [secretOf('a'), secretOf('b'), SECRET, secretOf('a')])
    values.push((await count(secret)).json.value)
  expect(values).toEqual([1, 2, 3, 1])
  island.setRights({ a: { write: ['own'] } })
  expect(await count(secretOf('a'))).toMatchObject(refused(403, 'FORBIDDEN'))
  const forged = withTag(putBody('own', ''), { id: 'i'.repeat(16), fingerprint: 'f'.repeat(8) })
  expect(await failure(island, island.as('a').propose(forged))).toEqual(said('FORBIDDEN', 'none', /HTTP/))
  island.closeCitizens()
})

test("a new account gets no replay of a removed one with its name, and a record takes none of a team's quota", async () => {
  const doors = new MemoryDoors()
  const island = await RightsIsland.with({}, () => ({ http: doors.http }))
  const done = <T>(call: Promise<T>) => settled(island, call)
  const admin = island.as('shared')
  // The counter fills the prefix to its last byte.
  await done(admin.limitPrefix('n', 202))
  const values = []
  for (let round = 0; round < 2; round++) {
    const { secret } = await done(admin.accounts.add('worker', { write: ['n'] }))
    const headers = { 'idempotency-key': 'k', authorization: `Bearer ${httpToken(secret)}` }
    const count = () => done(doors.send('alpha', 'POST /v1/increment', { key: 'n' }, headers).reply)
    values.push((await count()).json.value, (await count()).json.value)
    await done(admin.accounts.remove('worker'))
  }
  expect(values).toEqual([1, 1, 2, 2])
  island.closeCitizens()
})

test("a replay is not among the refusals of a team's metrics", async () => {
  const doors = new MemoryDoors()
  const island = await RightsIsland.with({}, () => ({ http: doors.http, teamMetrics: true }))
  const { secret } = await settled(island, island.as('shared').accounts.add('worker', { write: ['n'] }))
  const headers = { 'idempotency-key': 'k', authorization: `Bearer ${httpToken(secret)}` }
  const count = () =>
    settled(island, doors.send(island.president.name, 'POST /v1/increment', { key: 'n' }, headers).reply)
  await count()
  expect(await count()).toMatchObject({ headers: REPLAYED })
  expect(await island.president.priest.metrics()).toMatch(/^paxon_team_store_refused_total\{.*"worker".*\} 0$/m)
  island.closeCitizens()
})

test("the leases of a rights file's entry count against its quota, which refuses no repeat", async () => {
  const doors = new MemoryDoors()
  const island = await RightsIsland.with({ a: { write: ['a/'] }, b: { write: ['b/'] } }, () => ({ http: doors.http }))
  const done = <T>(call: Promise<T>) => settled(island, call)
  await done(island.as('shared').limitPrefix('a/', 300))
  await island.pass(200)
  const lease = (key: string) => {
    const headers = { 'idempotency-key': key, authorization: `Bearer ${httpToken(secretOf('a'))}` }
    return done(doors.send('alpha', 'POST /v1/lease', {}, headers).reply)
  }
  const first = await lease('k')
  const [a, b] = [island.as('a'), island.as('b')]
  const second = await done(a.lease())
  expect(await failure(island, a.lease())).toEqual(said('REFUSED_BY_LAW', 'none', /"a\/".*leases/))
  expect(await lease('j')).toMatchObject(refused(422, 'REFUSED_BY_LAW'))
  for (const body of [
    '{"ttl":9000,"op":"lease"}',
    ' {"op":"lease","ttl":9000}',
    '{"op":"le\\u0061se","ttl":9000}',
    '{"op":"delete","op":"lease","ttl":9000}',
    '{"op":"lease","ttl":9000,"quota":"b/"}',
  ])
    expect(String(Buffer.from((await done(a.propose(Buffer.from(body)))).answer))).toMatch(/a\/.*leases/)
  expect((await lease('k')).json.lease).toBe(first.json.lease)
  await done(Promise.all([b.lease(), b.lease(), b.lease()]))
  await done(second.end())
  await done(a.lease())
  island.closeCitizens()
})

describe.each([10, 11])('a lease or a lock at level %i', (holdLevel) => {
  const BOB = { name: 'l', ttlMs: 10_000, value: 'bob' }

  async function behindAda() {
    const all = await setUp({ holdLevel })
    const held = await all.done(all.citizen.acquire('l'))
    const state = async () => {
      const { holders, waiting } = await all.done(all.citizen.lockStatus('l'))
      return { holders: holders.map(({ value }) => value), waiting }
    }
    return { ...all, state, release: () => all.done(Promise.resolve(held?.release())) }
  }

  test.each([
    ['lease', { ttlMs: 10_000 }],
    ['lock', BOB],
  ])('a repeated request for a %s gets the same one, with time that it really has', async (route, body) => {
    const { island, ask } = await setUp({ holdLevel })
    const first = await ask('alpha', `POST /v1/${route}`, body, 'k')
    await island.pass(9_000)
    const again = await ask('beta', `POST /v1/${route}`, body, 'k')
    expect(again).toMatchObject({ headers: REPLAYED, json: { ...first.json, validMs: expect.any(Number) } })
    await island.pass(again.json.validMs)
    expect((await ask('gamma', 'POST /v1/renew', { lease: first.json.lease })).status).toBe(200)
  })

  test.each(['ended', 'expired', 'freed'])(
    'a lock that was %s is not said to be held, nor taken again',
    async (how) => {
      const { island, ask, done, citizen } = await setUp({ holdLevel })
      const { lease, token } = (await ask('alpha', 'POST /v1/lock', BOB, 'k')).json
      if (how === 'ended') await ask('alpha', 'POST /v1/end', { lease })
      else if (how === 'freed') await done(citizen.freeLock('l', { token }))
      else await island.pass(12_000)
      expect(await ask('beta', 'POST /v1/lock', BOB, 'k')).toMatchObject(refused(410, 'LEASE_ENDED'))
      expect((await done(citizen.lockStatus('l'))).holders).toEqual([])
    },
  )

  test.each(['waits', 'was granted'])('after a hang-up, a repeat finds its place that %s', async (what) => {
    const { island, send, done, state, release } = await behindAda()
    const first = send('alpha', 'POST /v1/lock', BOB, 'k')
    await island.pass(200)
    send('alpha', 'POST /v1/lock', { ...BOB, value: 'eve' })
    await island.pass(200)
    first.hangUp()
    await island.pass(1_000)
    if (what === 'was granted') await release()
    const again = send('beta', 'POST /v1/lock', BOB, 'k').reply
    await island.pass(1_000)
    if (what === 'waits') await release()
    expect((await done(again)).status).toBe(200)
    expect(await state()).toEqual({ holders: ['bob'], waiting: ['eve'] })
  })

  test.each([0, 500])('after a wait of %i ms the place is gone, and a repeat asks anew', async (waitMs) => {
    const { ask, state, release } = await behindAda()
    expect(await ask('alpha', 'POST /v1/lock', { ...BOB, waitMs }, 'k')).toMatchObject(refused(409, 'LOCKED'))
    expect((await state()).waiting).toEqual([])
    await release()
    expect((await ask('beta', 'POST /v1/lock', { ...BOB, waitMs }, 'k')).status).toBe(200)
  })

  test('a repeat with waitMs 0 gives up the place of an earlier attempt', async () => {
    const { island, send, ask, state } = await behindAda()
    const first = send('alpha', 'POST /v1/lock', BOB, 'k')
    await island.pass(200)
    first.hangUp()
    expect((await ask('beta', 'POST /v1/lock', { ...BOB, waitMs: 0 }, 'k')).status).toBe(409)
    expect((await state()).waiting).toEqual([])
  })

  describe.each(['place', 'grant'])('an attempt whose priest was frozen leaves the %s of its repeat', (what) => {
    test.each(['hangs up', 'times out'])('when it %s', async (how) => {
      const { island, send, done, state, release } = await behindAda()
      const { follower, president } = island
      const first = send(follower.name, 'POST /v1/lock', { ...BOB, waitMs: 2_000 }, 'k')
      await island.pass(200)
      follower.freeze()
      const again = send(president.name, 'POST /v1/lock', BOB, 'k').reply
      await island.pass(1_000)
      if (what === 'grant') await release()
      await island.pass(2_000)
      follower.thaw()
      if (how === 'hangs up') first.hangUp()
      else expect((await done(first.reply)).status).toBe(what === 'grant' ? 200 : 504)
      await island.pass(2_000)
      if (what === 'place') await release()
      const { lease, token } = (await done(again)).json
      expect(await state()).toEqual({ holders: ['bob'], waiting: [] })
      expect((await done(send(president.name, 'POST /v1/renew', { lease, token }).reply)).status).toBe(200)
    })
  })

  test.each([
    ['for longer than the lease', 200, 9_000],
    ['before it has asked', 0, 2_000],
  ])('an attempt that was frozen %s times out, and its repeat stays first', async (_, runsMs, frozenMs) => {
    const { island, send, done, state, release } = await behindAda()
    const { follower, president } = island
    const first = send(follower.name, 'POST /v1/lock', { ...BOB, waitMs: 2_000 }, 'k')
    await island.pass(runsMs)
    follower.freeze()
    const again = send(president.name, 'POST /v1/lock', BOB, 'k').reply
    await island.pass(200)
    send(president.name, 'POST /v1/lock', { ...BOB, value: 'eve' })
    await island.pass(frozenMs)
    follower.thaw()
    const { status } = await done(first.reply)
    await island.pass(1_000)
    expect([status, (await state()).waiting]).toEqual([504, ['bob', 'eve']])
    await release()
    expect((await done(again)).status).toBe(200)
  })

  test('an attempt that still waits does not ask anew after a repeat has given up the place', async () => {
    const { island, send, ask, done, state } = await behindAda()
    const first = send('alpha', 'POST /v1/lock', BOB, 'k')
    await island.pass(200)
    expect((await ask('beta', 'POST /v1/lock', { ...BOB, waitMs: 0 }, 'k')).status).toBe(409)
    await island.pass(5_000)
    expect((await state()).waiting).toEqual([])
    expect(await done(first.reply)).toMatchObject(refused(410, 'LEASE_ENDED'))
  })

  test('an attempt that was frozen after it got the lease does not take a freed lock again', async () => {
    const { island, send, ask, done, citizen } = await setUp({ holdLevel })
    const { follower, president } = island
    island.delayMs = (_, to) => (to === follower.name ? 50 : 0)
    const first = send(follower.name, 'POST /v1/lock', BOB, 'k')
    await island.until(() => president.status.store?.usedBytes !== 0)
    follower.freeze()
    const { token } = (await ask(president.name, 'POST /v1/lock', BOB, 'k')).json
    await ask(president.name, 'POST /v1/unlock', { name: 'l', token })
    follower.thaw()
    // At level 11 the frozen attempt has got the lock with its lease, and only its answer is late.
    const late = holdLevel === 10 ? refused(410, 'LEASE_ENDED') : { json: { token } }
    expect(await done(first.reply)).toMatchObject(late)
    expect((await done(citizen.lockStatus('l'))).holders).toEqual([])
  })

  test.each([undefined, 'k'])('an outcome of none is true if the withdrawal is cut off (key: %s)', async (key) => {
    const { island, send, done, cutOff } = await behindAda()
    const { name } = island.follower
    const asking = send(name, 'POST /v1/lock', { ...BOB, ttlMs: 60_000, waitMs: 2_000 }, key).reply
    await island.pass(1_000)
    cutOff(name)
    expect(await done(asking)).toMatchObject(refused(504, 'OUTCOME_UNKNOWN', /may still/, 'unknown'))
  })

  test('a repeat that is cut off just after it has found its lease does not say that nothing happened', async () => {
    const { island, send, done, cutOff } = await behindAda()
    const { follower, president } = island
    const request = { ...BOB, ttlMs: 60_000, waitMs: 2_000 }
    const first = send(president.name, 'POST /v1/lock', request, 'k')
    await island.pass(200)
    first.hangUp()
    await done(send(follower.name, 'PUT /v1/keys/a', 'opens the session').reply)
    island.delayMs = () => 40
    const { applied } = president.status
    const again = send(follower.name, 'POST /v1/lock', request, 'k').reply
    await island.until(() => president.status.applied > applied)
    await island.pass(60)
    cutOff(follower.name)
    expect(await done(again)).toMatchObject(refused(504, 'OUTCOME_UNKNOWN', /may still/, 'unknown'))
  })

  test('a priest that leaves keeps the place for a repeat, and says so', async () => {
    const { island, send, done, state } = await behindAda()
    const { follower } = island
    const asking = send(follower.name, 'POST /v1/lock', BOB, 'k').reply
    await island.pass(200)
    void follower.priest.leave()
    expect((await done(asking)).status).toBe(504)
    expect((await state()).waiting).toEqual(['bob'])
  })
})

test('a priest stops retrying a write whose caller has hung up, but not the end of a lease', async () => {
  const { island, send, ask, cutOff } = await setUp()
  const [president, follower] = [island.president.name, island.follower.name]
  const { lease } = (await ask(follower, 'POST /v1/lease', { ttlMs: 600_000 })).json
  cutOff(follower)
  await island.pass(3_000)
  const sent = [send(follower, 'PUT /v1/keys/order', 'paid'), send(follower, 'POST /v1/end', { lease })]
  await island.pass(1_000)
  for (const { hangUp } of sent) hangUp()
  await ask(president, 'PUT /v1/keys/order', 'shipped')
  await island.pass(3_000)
  cutOff(follower, false)
  await island.pass(5_000)
  expect((await ask(president, 'GET /v1/keys/order', '')).text).toBe('shipped')
  expect((await ask(president, 'POST /v1/renew', { lease })).status).toBe(410)
})

test('a write whose caller hangs up at once still gets its first attempt', async () => {
  const { island, send, ask } = await setUp()
  send(island.follower.name, 'PUT /v1/keys/a', 'sent').hangUp()
  await island.pass(500)
  expect((await ask('alpha', 'GET /v1/keys/a', '')).text).toBe('sent')
})

test('a weak ETag is named as the cause of a 412', async () => {
  const { ask } = await setUp({}, ['alpha'])
  const { etag } = (await ask('alpha', 'PUT /v1/keys/a', '1')).headers
  const tried = await ask('alpha', 'PUT /v1/keys/a', '2', undefined, { 'if-match': `W/${etag}` })
  expect(tried).toMatchObject(refused(412, 'REFUSED_BY_LAW', /weak.*proxy/))
})

test('a priest lists the addresses of all, also without a majority', async () => {
  const { ask, cutOff } = await setUp()
  cutOff('beta')
  const { priests } = (await ask('beta', 'GET /v1/priests', '')).json
  expect(priests).toEqual(expect.arrayContaining(NAMES.map((name) => ({ name, url: `http://${name}:4701` }))))
})

test('a write and its repeat that both wait for a turn count once', async () => {
  const { island, send, done, citizen } = await setUp()
  const raw = island.greeting('alpha')
  await raw.session()
  const [body, turn] = [attachedQuestion({ op: 'get', key: 'n' }), { id: 1, keys: ['n'], ms: 300, waitedMs: 0 }]
  raw.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left: 4_000, body, turn })
  await island.pass(30)
  const replies = NAMES.map((at) => send(at, 'POST /v1/increment', { key: 'n' }, 'once').reply)
  await island.pass(100)
  expect(await done(citizen.get('n'))).toMatchObject({ value: null })
  expect((await done(Promise.all(replies))).map(({ json }) => json.value)).toEqual([1, 1, 1])
  expect(await done(citizen.get('n'))).toMatchObject({ value: '1' })
})

test('pages may send the header, and OpenAPI describes it for each route that honours it', async () => {
  const { ask } = await setUp({}, ['alpha'])
  const preflight = await ask('alpha', 'OPTIONS /v1/put', '', undefined, { origin: 'https://app.example' })
  expect(preflight.headers['access-control-allow-headers']?.split(', ')).toContain('idempotency-key')
  const { paths } = (await ask('alpha', 'GET /v1/openapi.json', '')).json
  const calls = Object.values<object>(paths).flatMap((methods) => Object.values(methods))
  const keyed = calls.filter(({ parameters }) => JSON.stringify(parameters).includes('"Idempotency-Key"'))
  expect(keyed.map(({ operationId }) => operationId).join(' ')).toBe(
    'putValue deleteValue put delete cas increment transact lock lease unlock',
  )
})

test('a budget that fills is seen before a write is refused, and locks and repeats go on', async () => {
  const { island, ask, citizen, done } = await setUp({}, ['alpha'])
  const { priest, lines } = island.host('alpha')
  const metric = async (name: string) =>
    Number(new RegExp(`^paxon_${name} (.*)$`, 'm').exec(await done(Promise.resolve(priest.metrics())))?.[1] ?? 0)
  await done(citizen.limitRecords(2 ** 20))
  await done(citizen.put('job', 'x'.repeat(4_000)))
  const claim = (key: number) => ask('alpha', 'POST /v1/cas', { key: 'job', ifAbsent: true, to: '' }, `${key}`)
  let count = 0
  while (count < 170) expect(await claim(count++)).toMatchObject({ status: 200 })
  await island.pass(60_000)
  expect((await done(citizen.status())).store?.records).toMatchObject([{ of: 'writes', usedPercent: 88 }])
  const trial = { passed: true, decree: 0, parliament: '' } as const
  const health = judgeHealth([{ ...island.host('alpha').status, parliament: null, absent: false }], { trial })
  expect(JSON.stringify(health.notes)).toMatch(/idempotency keys of writes.* 88%.*#no-room-for-idempotency-keys/)
  expect(await metric('idempotency_used_ratio')).toBe(0.88)
  expect(lines).toContainEqual(expect.objectContaining({ level: 'warn', event: 'records nearly full' }))

  let reply: Reply
  do reply = await claim(count++)
  while (reply.status === 200)
  expect(reply).toMatchObject({ status: 503, json: { error: { code: 'OVERLOADED', reason: 'records-full' } } })
  expect(Number(reply.headers['retry-after'])).toBeCloseTo(540, -1)
  expect(await claim(0)).toMatchObject({ status: 200, headers: REPLAYED })
  expect(await ask('alpha', 'POST /v1/lock', { name: 'a', ttlMs: 1_000 }, 'lock')).toMatchObject({ status: 200 })
  expect([await metric('refused_total{code="OVERLOADED"}'), await metric('store_refused_total')]).toEqual([1, 0])
})

test('the repeat of a cas gets its result, although JSON makes that larger than a frame', async () => {
  const { ask } = await setUp()
  const body = { key: 'recording', ifAbsent: true, to: '\u001b'.repeat(400_000) }
  const first = await ask('alpha', 'POST /v1/cas', body, 'one')
  const { status, json } = await ask('beta', 'POST /v1/cas', body, 'one')
  expect([first.status, status, json.version, json.value === body.to]).toEqual([200, 200, first.json.version, true])
})

test.each([JSON.stringify({ name: 'a setting in JSON', on: true }), 'x'.repeat(2_000)])(
  'the repeat of a transaction gets a value that was attached to the first answer, case %#',
  async (value) => {
    const { ask, done, citizen } = await setUp()
    await done(citizen.put('a', value))
    const body = { then: [{ increment: 'n' }, { get: 'a' }] }
    const first = await ask('alpha', 'POST /v1/transact', body, 'one')
    expect(first.json.results[1].value).toBe(value)
    expect(await ask('beta', 'POST /v1/transact', body, 'one')).toMatchObject(sameAs(first))
  },
)

test('a priest that wakes after the record has ended refuses the attempt that has waited in its socket', async () => {
  const { island, ask, citizen, done } = await setUp()
  const { president, follower } = island
  const order = (at: string, key = 'order') => ask(at, 'POST /v1/increment', { key: 'orders' }, key)
  follower.freeze()
  expect(await order(president.name)).toMatchObject({ status: 200 })
  for (let ms = 0; ms < RECORD_MS + 60_000; ms += 100) {
    island.clock.advance(99)
    await island.pass(1)
  }
  follower.thaw()
  const refusal = { status: 503, json: { error: { code: 'BEHIND', outcome: 'none' } } }
  expect(await order(follower.name)).toMatchObject(refusal)
  await island.pass(5_000)
  expect(await order(follower.name)).toMatchObject(refusal)
  expect(await ask(follower.name, 'PUT /v1/keys/plain', 'v')).toMatchObject({ status: 200 })
  expect((await done(citizen.get('orders'))).value).toBe('1')
  await island.pass(5_000)
  expect(await order(follower.name, 'next')).toMatchObject({ status: 200 })
})

test('a priest that stalls again before it has read its sockets still refuses keyed requests', async () => {
  const { island, ask } = await setUp()
  const { follower } = island
  for (const ms of [61_000, 11_000]) {
    follower.freeze()
    await island.pass(ms)
    follower.thaw()
    await island.pass(0)
  }
  expect(await ask(follower.name, 'PUT /v1/keys/a', 'v', 'one')).toMatchObject(refused(503, 'BEHIND'))
})

test.each([10, 11])(
  'a repeat that gives up gets no 409 while an earlier attempt can still join the queue, at level %i',
  async (holdLevel) => {
    const { island, send, ask, done } = await setUp({ holdLevel })
    const { hub, president } = island
    const [first, second] = NAMES.filter((name) => name !== president.name)
    const holder = citizenOf(island, [president.name], { network: new MemoryNetwork(hub, 'holder') })
    const held = await done(holder.acquire('nightly'))
    for (const at of [first, second]) await ask(at, 'PUT /v1/keys/earlier', '', at)
    island.delayMs = () => 2
    const lock = (at: string, more = {}) =>
      send(at, 'POST /v1/lock', { name: 'nightly', ttlMs: 60_000, ...more }, 'one')
    // The first attempt has begun its lease, and at level 10 its request for the lock is stuck on its way.
    hub.cut(president.name, second)
    const { applied } = president.status
    const attempt = lock(first)
    await island.until(() => president.status.applied > applied)
    hub.cut(first, president.name)
    await island.pass(50)
    attempt.hangUp()
    const repeat = lock(second, { waitMs: 0 })
    await island.pass(5)
    hub.mend(president.name, second)
    const { status } = await done(repeat.reply)
    hub.mend(first, president.name)
    await island.pass(500)
    await done(held.release())
    const { holders } = await done(holder.lockStatus('nightly'))
    expect([status, holders.length]).toEqual([504, 1])
  },
)
