import type { AccountSettings } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import { settled } from '../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../testing/citizen/rights-island.ts'
import { MemoryDoors, type Reply } from '../../../testing/http/memory-doors.ts'

/** The order in which a follower's HTTP API passes on the writes of a rate-limited account. */

let island: RightsIsland
afterEach(() => island.closeCitizens())

const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))
const repliesTo = (sent: { reply: Promise<Reply> }[]) =>
  settled(island, Promise.all(sent.map(({ reply }) => reply)), 60_000)

async function limitedTo(limits: AccountSettings, holdLevel?: number) {
  const doors = new MemoryDoors()
  island = await RightsIsland.with({}, () => ({ http: doors.http, holdLevel }))
  const admin = island.as('shared', island.president)
  const { secret } = await settled(island, admin.accounts.add('visits', { write: ['visits/'], ...limits }))
  await island.pass(300)
  const [door, president] = [island.follower.name, island.president.name]
  island.delayMs = (from, to) => (from === president && to === door ? 40 : 0)
  const headers = { authorization: `Bearer ${httpToken(secret)}` }
  const post = (route: string, given: object, more = {}) =>
    doors.send(door, `POST /v1/${route}`, given, { ...headers, ...more })
  const count = (more = {}) => post('increment', { key: 'visits/n', ...more })
  const claim = () => doors.send(door, 'PUT /v1/keys/visits/n', '0', { ...headers, 'if-none-match': '*' })
  return { post, count, claim, stored: async () => Number((await settled(island, admin.get('visits/n'))).value) }
}

test('writes whose callers stay pass in their order, at the full rate', async () => {
  const { count } = await limitedTo({ rate: 100 })
  const [startedAt, sent] = [island.clock.now(), many(150, () => count())]
  await island.pass(300)
  const replies = await repliesTo([...sent, ...many(250, () => count())])
  expect(replies.map(({ json }) => json.value ?? json.error)).toEqual(many(400, (i) => i + 1))
  expect(island.clock.now() - startedAt).toBeLessThan(3_600)
})

test('a write that arrives between two refusals does not overtake those that wait', async () => {
  const { count } = await limitedTo({ rate: 100 })
  const burst = many(101, () => count())
  await island.pass(60)
  const steady = []
  for (let i = 0; i < 50; i++) {
    steady.push(count())
    await island.pass(5)
  }
  await repliesTo(burst)
  const values = (await repliesTo(steady)).map(({ json }): number => json.value)
  expect([values, Math.max(...values)]).toEqual([values.toSorted((a, b) => a - b), 151])
})

test('the oldest write leaves its place to a new one, so that few pass while their callers leave', async () => {
  const { count, stored } = await limitedTo({ rate: 10 })
  let heard = 0
  for (let i = 0; i < 300; i++) {
    const { reply, hangUp } = count()
    island.clock.after(1_000, hangUp)
    void reply.then(({ status }) => {
      if (status === 200) heard += 1
    })
    await island.pass(50)
  }
  await island.pass(1_500)
  expect(heard).toBeGreaterThan(130)
  expect((await stored()) - heard).toBeLessThan(15)
})

test('no new write gets the place of an older one whose caller still waits', async () => {
  const { count } = await limitedTo({ rate: 2 })
  const burst = many(4, () => count())
  await island.pass(300)
  burst.push(...many(10, () => count()))
  for (let i = 0; i < 100; i++) {
    island.clock.after(500, count().hangUp)
    await island.pass(100)
  }
  expect((await repliesTo(burst)).map(({ status }) => status)).toEqual(many(14, () => 200))
})

test('a write that cannot start is refused within its deadline, and is told how long the limit is used up', async () => {
  const { post, count, stored } = await limitedTo({ bandwidth: 1_000 })
  await repliesTo([post('put', { key: 'visits/large', value: 'x'.repeat(60_500) })])
  count({ deadlineMs: 20_000 })
  await island.pass(300)
  const [startedAt, deadlineMs] = [island.clock.now(), 3_000]
  const late = [count({ deadlineMs }), post('lease', { deadlineMs }), post('lock', { name: 'visits/l', deadlineMs })]
  for (const { status, json, headers } of await repliesTo(late)) {
    expect([status, json.error]).toMatchObject([503, { outcome: 'none', reason: 'account-limit' }])
    expect(Number(headers['retry-after'])).toBeGreaterThan(55)
  }
  expect(island.clock.now() - startedAt).toBeLessThan(deadlineMs)
  expect(await stored()).toBe(0)
})

test('writes whose conditions fail get the full rate again after a refusal', async () => {
  const { count, claim } = await limitedTo({ rate: 100 })
  await repliesTo([count()])
  const sent = many(110, claim)
  for (let i = 0; i < 600; i++) {
    sent.push(claim())
    await island.pass(20)
  }
  const endedAt = island.clock.now()
  expect(new Set((await repliesTo(sent)).map(({ status }) => status))).toEqual(new Set([412]))
  expect(island.clock.now() - endedAt).toBeLessThan(500)
})

test('the end of a lease overtakes the writes that wait', async () => {
  const { post, count } = await limitedTo({ bandwidth: 1_000 })
  const [{ json }] = await repliesTo([post('lease', {})])
  await repliesTo([post('put', { key: 'visits/large', value: 'x'.repeat(60_500) })])
  count()
  await island.pass(700)
  expect((await settled(island, post('end', { lease: json.lease }).reply, 100)).json.ended).toBe(true)
})

test('a write whose answer was lost counts once, although the limit refuses its next attempts', async () => {
  const { count } = await limitedTo({ rate: 1 })
  await repliesTo([count()])
  await island.pass(2_000)
  const { president, follower, hub } = island
  const sent = count({ deadlineMs: 30_000 })
  const { applied } = president.status
  hub.cut(president.name, follower.name)
  await island.until(() => president.status.applied > applied)
  president.kill()
  const others = many(5, () => count({ deadlineMs: 30_000 }))
  const replies = await repliesTo([sent, ...others])
  expect(replies.map(({ json }) => json.value).sort()).toEqual([2, 3, 4, 5, 6, 7])
})

test.each([10, 11])('a lease stays alive while the limit delays its request for the lock (level %i)', async (level) => {
  const { post, count } = await limitedTo({ rate: 2 }, level)
  const lock = (more = {}) => post('lock', { name: 'visits/l', ttlMs: 3_000, ...more }, { 'idempotency-key': 'k' })
  const [held] = await repliesTo([post('lock', { name: 'visits/l', ttlMs: 60_000 })])
  await island.pass(2_000)
  // At level 11 only a repeat needs a second decree.
  const first = level === 11 ? lock() : null
  await island.pass(300)
  first?.hangUp()
  many(3, () => count())
  await island.pass(200)
  const waiter = lock()
  await island.pass(10)
  await repliesTo(many(12, () => count()))
  await island.pass(1_000)
  await repliesTo([post('end', { lease: held.json.lease })])
  expect(await repliesTo([waiter])).toMatchObject([{ status: 200 }])
})
