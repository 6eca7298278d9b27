import type { AccountSettings, Citizen, ParliamentError } from '@paxon/citizen'
import { endBody, putBody } from '@paxon/law'
import { isAccountLimit } from '@paxon/wire'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import { samplesOf } from '../../../../testing/scrape.ts'

let island: RightsIsland
let admin: Citizen
afterEach(() => island.closeCitizens())

const done = <T>(call: Promise<T>, ms?: number) => settled(island, call, ms)
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))
const errorsOf = async (calls: Promise<unknown>[]): Promise<ParliamentError[]> =>
  (await done(Promise.allSettled(calls))).flatMap((end) => (end.status === 'rejected' ? [end.reason] : []))
const kindsOf = (errors: ParliamentError[]) => [...new Set(errors.map((e) => `${e.code} ${e.outcome} ${e.reason}`))]

async function found(options: HostOptions = {}): Promise<void> {
  island = await RightsIsland.with({}, () => options)
  admin = island.as('shared', island.president)
}

async function team(name: string, limits: AccountSettings = {}) {
  const { secret } = await done(admin.accounts.add(name, { write: [`${name}/`], ...limits }))
  return { secret, client: () => island.as('', island.follower, { secret }) }
}

describe('a release', () => {
  /** A client with these locks, whose account cannot write for a minute. */
  async function inDebt(locks: number) {
    await found()
    const billing = (await team('billing')).client()
    const held = await done(Promise.all(many(locks, (i) => billing.acquire(`billing/${i}`, { ttlMs: 60_000 }))))
    await done(admin.accounts.set('billing', { bandwidth: 1_000 }))
    await done(billing.put('billing/large', 'x'.repeat(60_000)))
    return { billing, held }
  }

  test('of each of 300 locks waits for none of 2,000 refused writes, which still pass once and in order', async () => {
    const { billing, held } = await inDebt(300)
    const counts = many(2_000, () => billing.increment('billing/n'))
    void Promise.allSettled(counts)
    await island.pass(300)
    expect(await done(Promise.all(held.map((lock) => lock.release())), 200)).not.toContain(false)
    await done(admin.accounts.set('billing', { bandwidth: null }))
    expect((await done(Promise.all(counts), 2_000)).map(({ value }) => value)).toEqual(many(2_000, (i) => i + 1))
  })

  test('waits for no refused transactions that delete prefixes, which still pass in order', async () => {
    const { billing, held } = await inDebt(100)
    const clearings = many(1_100, () => billing.transact({ then: [{ deletePrefix: 'billing/old/' }] }))
    void Promise.allSettled(clearings)
    await island.pass(300)
    expect(await done(Promise.all(held.map((lock) => lock.release())), 200)).not.toContain(false)
    await done(admin.accounts.set('billing', { bandwidth: null }))
    const decrees = (await done(Promise.all(clearings), 2_000)).map(({ decree }) => decree)
    expect(decrees).toEqual(decrees.toSorted((a, b) => a - b))
  })

  test('waits for no puts of one key, although the limit has let through the last, which came too early', async () => {
    await found()
    const billing = (await team('billing')).client()
    const held = await done(Promise.all(many(100, (i) => billing.acquire(`billing/${i}`, { ttlMs: 60_000 }))))
    await done(admin.accounts.set('billing', { rate: 20 }))
    island.delayMs = (from, to) => (from === 'citizen' || to === 'citizen' ? 40 : 1)
    const putAll = (count: number) => Promise.allSettled(many(count, () => billing.put('billing/a', '1')))
    void putAll(999)
    await island.pass(65)
    void putAll(100)
    await island.pass(100)
    expect(await done(Promise.all(held.map((lock) => lock.release())), 500)).not.toContain(false)
  })

  test('has room beside refused writes that are all in doubt, and these never end with the outcome none', async () => {
    const { billing, held } = await inDebt(1)
    const puts = many(2_000, () => billing.put('billing/a', '1'))
    const errors = Promise.allSettled(puts)
    // The writes leave, and their connection ends before any reply.
    await Promise.resolve()
    island.hub.cut('citizen', island.follower.name)
    await island.pass(2_000)
    island.hub.mend('citizen', island.follower.name)
    await island.pass(2_000)
    expect(await done(Promise.all(held.map((lock) => lock.release())), 200)).toEqual([true])
    await done(errors)
    expect(kindsOf(await errorsOf(puts.slice(0, 1_000)))).toEqual([expect.stringMatching(/^OUTCOME_UNKNOWN unknown/)])
  })
})

test("a follower relays the facts of the president's refusal, and the client makes no futile attempts", async () => {
  await found()
  const { secret, client } = await team('billing', { bandwidth: 1_000 })
  const [billing, raw] = [client(), island.rawWith(secret)]
  const session = await raw.session()
  await done(billing.put('billing/large', 'x'.repeat(60_500)))
  const facts = { code: 'OVERLOADED', reason: 'account-limit', retryAfterMs: expect.closeTo(59_500, -3) }
  const asked = raw.ask({ type: 'petition', session, seq: 1, acked: 0, left: 1_000, body: putBody('billing/a', '') })
  expect(await raw.reply(asked)).toMatchObject(facts)
  const refusals = async () => samplesOf(await island.follower.priest.metrics()).paxon_account_limited_total
  const before = await refusals()
  expect(await errorsOf([billing.put('billing/a', '', { deadlineMs: 900 })])).toMatchObject([facts])
  expect(await refusals()).toBe(before + 1)
})

test.each([0, 100])('a burst that fits passes with few refusals, at a distance of %d ms', async (delayMs) => {
  await found()
  const billing = (await team('billing', { rate: 150 })).client()
  await done(billing.get('billing/n'))
  island.delayMs = (from, to) => (from === 'citizen' || to === 'citizen' ? delayMs : 0)
  expect(await errorsOf(many(1_200, () => billing.increment('billing/n')))).toEqual([])
  expect((await done(admin.get('billing/n'))).value).toBe('1200')
  // The first 1,000 leave at once. After that at most twice as many are sent as have just passed.
  const refusals = samplesOf(await island.follower.priest.metrics()).paxon_account_limited_total
  expect(refusals).toBeLessThan(1_000 + 2 * 1_200)
})

describe('an error that the limit has caused names it', () => {
  test('from writes that were never sent', async () => {
    await found()
    const billing = (await team('billing', { rate: 20 })).client()
    const errors = await errorsOf(
      many(1_500, (i) => billing.put('billing/a', '1', { deadlineMs: 2_000 + 100 * (i % 10) })),
    )
    expect(errors.length).toBeGreaterThan(1_300)
    expect(kindsOf(errors)).toEqual(['OVERLOADED none account-limit'])
  })

  test.each(['update', 'atomically'])('from %s, beside other writers and behind its own', async (call) => {
    await found()
    const shop = await team('shop', { rate: 5 })
    const addOne = (client: Citizen) =>
      call === 'update'
        ? client.update('shop/n', (old) => `${Number(old) + 1}`)
        : client.atomically(async (tx) => tx.put('shop/n', `${Number(await tx.get('shop/n')) + 1}`))
    const errors = await errorsOf(many(4, shop.client).flatMap((client) => many(40, () => addOne(client))))
    expect(errors.length).toBeGreaterThan(80)
    expect(kindsOf(errors)).toEqual(['OVERLOADED none account-limit'])
    expect(errors.filter(({ message }) => !message.includes('shop is limited to 5 writes'))).toEqual([])
  })

  test('from an update for as long as it is not chained because of the limit, and from no other call', async () => {
    await found()
    const shop = (await team('shop', { rate: 5 })).client()
    await done(Promise.all(many(10, () => shop.put('shop/n', '1'))))
    await done(admin.accounts.set('shop', { rate: null }))
    const spoil = async () => `${(await admin.put('shop/n', '')).decree}`
    const update = () => shop.update('shop/n', spoil, { deadlineMs: 300 })
    const transaction = () =>
      shop.atomically(async (tx) => tx.put('shop/n', `${await tx.get('shop/n')}${await spoil()}`), { deadlineMs: 300 })
    expect(kindsOf(await errorsOf([transaction()]))).toEqual(['OVERLOADED none conflict'])
    expect(kindsOf(await errorsOf([update()]))).toEqual(['OVERLOADED none account-limit'])
    await island.pass(60_000)
    expect(kindsOf(await errorsOf([update()]))).toEqual(['OVERLOADED none conflict'])
  })
})

test('at a follower, limited writes leave half of the room, and a smaller account and a release get in', async () => {
  await found({ requestLimits: { waitingMax: 40 } })
  const sender = async (name: string, limits: AccountSettings) => {
    const { secret, client } = await team(name, limits)
    const { id: lease } = await done(client().lease({ ttlMs: 60_000 }))
    const raw = island.rawWith(secret)
    const session = await raw.session()
    let seq = 0
    const send = (body = putBody(`${name}/a`, 'x'.repeat(5_000))) =>
      raw.ask({ type: 'petition', session, seq: ++seq, acked: 0, left: 1_000, body })
    const ending = async (id: number) => {
      const reply = await raw.reply(id)
      return reply.type !== 'error' ? 'passed' : isAccountLimit(reply) ? 'limited' : reply.message
    }
    return { send, lease, ends: async (ids: number[]) => [...new Set(await Promise.all(ids.map(ending)))] }
  }
  const [flood, small] = [await sender('flood', { bandwidth: 1_000 }), await sender('small', { rate: 3 })]
  const shop = await sender('shop', {})
  for (const each of [flood, small]) expect(await each.ends(many(5, () => each.send()))).toContain('limited')
  await island.pass(700)
  const floods = many(200, () => flood.send())
  const [release, smalls, shops] = [flood.send(endBody(flood.lease)), small.send(), many(15, () => shop.send())]
  expect(await shop.ends(shops)).toEqual(['passed'])
  expect([await flood.ends([release]), await small.ends([smalls])]).toEqual([['passed'], ['passed']])
  expect(await flood.ends(floods)).toEqual(['limited'])
})
