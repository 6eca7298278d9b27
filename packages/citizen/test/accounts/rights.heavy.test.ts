import { BODY_BYTES_MAX } from '@paxon/citizen'
import { endBody, getQuestion, KeyValueLaw, listQuestion, putBody, renewQuestion } from '@paxon/law'
import { Priest } from '@paxon/priest'
import { type CitizenReply, CLOSE, LEVELS, textOf, utf8 } from '@paxon/wire'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, rightsOf, SECRET, secretOf } from '../../../../testing/citizen/rights-island.ts'
import { FAULT_PAUSE_MS } from '../../../../testing/internals.ts'
import { CountingLaw } from '../../../../testing/law/helpers.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'

const PREFIXES = { billing: { read: ['cfg/'], write: ['billing/'] }, shop: { write: ['shop/'] } }
const left = 5_000

let island: RightsIsland
afterEach(() => island?.closeCitizens())

/** The code of an error, or the body of an answer. */
const gist = (reply: CitizenReply): string =>
  reply.type === 'error' ? reply.code : 'body' in reply ? textOf(reply.body) : reply.type
const replyTo = async (raw: TestCitizen, request: Parameters<TestCitizen['ask']>[0]) =>
  gist(await raw.reply(raw.ask(request)))
const petition = (session: number, seq: number, body: Uint8Array) =>
  ({ type: 'petition', session, seq, acked: 0, left, body }) as const
const inquiry = (body: Uint8Array) => ({ type: 'inquiry', level: 'linearizable', seen: 0, left, body }) as const

describe.each(['president', 'follower'] as const)('at the %s', (at) => {
  beforeEach(async () => {
    island = await RightsIsland.with(PREFIXES)
  })

  test('raw bytes are read as the law reads them, and what it cannot read is refused', async () => {
    const billing = island.as('billing', island[at])
    const operations = [
      '{"op":"put","key":"billing/a","value":"1","key":"shop/a"}',
      '{"op":"put","key":"billing/a","value":"1","\\u006bey":"shop/a"}',
      '{"op":"put","key":"billing/a","value":"1","op":"limit","bytes":1048576}',
      '{"op":"transact","then":[{"put":"billing/a","value":""}],"then":[{"delete":"shop/a"}]}',
      ' {"key":"shop/a","op":"delete"}',
      '{"op":"unlock","lock":"shop/l","lease":1}',
      '{"op":"of tomorrow","key":"billing/a"}',
      '',
    ]
    for (const body of operations)
      expect([body, await failure(island, billing.propose(utf8(body)))]).toEqual([body, said('FORBIDDEN', 'none')])
    const questions = [
      '{"op":"get","key":"cfg/a","key":"shop/a"}',
      '{"op":"get","key":"","key":"shop/a"}',
      '{"list":{"prefix":"cfg/"},"lock":"shop/l"}',
      // Below feature level 4, the law reads this one as a list of all keys.
      '{"locks":{"prefix":"billing/"},"list":{}}',
      '{"op":"get","key":"cfg/a","list":{}}',
      '{"list":{"prefix":"cfg/","prefix":""}}',
      '{"list":{"after":"cfg/"}}',
      '{"key":"cfg/a"}',
    ]
    for (const body of questions)
      for (const level of LEVELS)
        expect([body, await replyTo(island.rawAs('billing', island[at]), { ...inquiry(utf8(body)), level })]).toEqual([
          body,
          'FORBIDDEN',
        ])
    await settled(island, billing.propose(utf8('{"key":"shop/a","op":"put","value":"1","key":"billing/a"}')))
    expect((await settled(island, island.as('shared').page({}))).entries).toMatchObject([{ key: 'billing/a' }])
  })

  test('a later page is checked like the first, since the kept state has all keys', async () => {
    const shared = island.as('shared')
    for (const key of ['cfg/1', 'cfg/2', 'shop/1']) await settled(island, shared.put(key, 'hidden'))
    const billing = island.as('billing', island[at])
    const { next, decree } = await settled(island, billing.page({ prefix: 'cfg/' }, { limit: 1 }))
    const second = await settled(island, billing.page({ prefix: 'cfg/' }, { after: next ?? '' }))
    expect(second.entries).toMatchObject([{ key: 'cfg/2' }])
    const raw = island.rawAs('billing', island[at])
    const copy = { decree, by: island.president.name }
    for (const body of [getQuestion('shop/1'), listQuestion({ after: 'cfg/1' })])
      expect(await replyTo(raw, { ...inquiry(body), level: 'local', copy })).toBe('FORBIDDEN')
  })

  test('the session of one entry has ended for another, whatever name that one puts into its requests', async () => {
    const [billing, shop] = [island.rawAs('billing', island[at]), island.rawAs('shop', island[at])]
    const session = await billing.session()
    await replyTo(billing, petition(session, 1, putBody('billing/a', '1')))
    const claimed = { ...{ owner: 'billing' }, type: 'session', left } as const
    const own = await shop.reply(shop.ask(claimed))
    // They are sent in the same iteration, so a priest that forwards them has to keep the two names apart.
    const ids = [1, 2].map((seq) => shop.ask(petition(session, seq, putBody('shop/a', '1'))))
    expect(await replyTo(billing, petition(session, 2, putBody('billing/a', '2')))).toMatch(/version/)
    for (const id of ids) expect(gist(await shop.reply(id))).toBe('SESSION_ENDED')
    const ofShop = 'decree' in own ? own.decree : 0
    expect(await replyTo(billing, petition(ofShop, 1, putBody('billing/a', '3')))).toBe('SESSION_ENDED')
    expect(await replyTo(billing, inquiry(getQuestion('billing/a')))).toMatch(/"value":"2"/)
  })

  test('another entry can neither end a lease, nor see its locks, nor keep it alive', async () => {
    const billing = island.as('billing', island[at])
    const lease = await settled(island, billing.lease({ ttlMs: 1_000 }))
    await settled(island, billing.put('billing/alive', '', { lease }))
    const shop = island.rawAs('shop', island[at])
    expect(await replyTo(shop, petition(await shop.session(), 1, endBody(lease.id)))).toBe('{"ended":false}')
    await island.pass(1_500)
    const keys = () => island.president.status.store?.keys
    expect([lease.signal.aborted, keys()]).toEqual([false, 1])
    billing.close()
    for (let ms = 0; ms < 1_500; ms += 100) {
      expect(await replyTo(shop, inquiry(renewQuestion([lease.id])))).toBe('{"leases":[null]}')
      await island.pass(100)
    }
    expect(keys()).toBe(0)
  })
})

describe('with three priests', () => {
  beforeEach(async () => {
    island = await RightsIsland.with(PREFIXES)
  })

  test('a refusal names the entry and the key, and nothing of a refused transaction is carried out', async () => {
    const then = ['billing/a', 'cfg/ada@example.org'].map((put) => ({ put, value: '1' }))
    const refused = await failure(island, island.as('billing').transact({ then }))
    expect(refused).toEqual(said('FORBIDDEN', 'none', /billing .*"cfg\/ada@example.org"/))
    expect(island.president.status.store?.keys).toBe(0)
  })

  test('a thousand refusals at once with the longest keys arrive, and the log has one line every 10 s', async () => {
    const billing = island.as('billing')
    const calls = Array.from({ length: 1_000 }, () => billing.put('語'.repeat(341), '').catch(({ code }) => code))
    expect(new Set(await settled(island, Promise.all(calls)))).toEqual(new Set(['FORBIDDEN']))
    await failure(island, island.as('shop').get('語'))
    const lines = () => island.follower.lines.filter(({ event }) => event === 'forbidden')
    expect(lines()).toMatchObject([
      { entry: 'billing', request: 'petition', count: 1, level: 'warn' },
      { entry: 'shop', request: 'inquiry', count: 1 },
    ])
    island.clock.advance(FAULT_PAUSE_MS)
    expect(lines().slice(2)).toMatchObject([{ entry: 'billing', count: 999 }])
    const metrics = await island.follower.priest.metrics()
    expect(metrics).toMatch(/paxon_refused_total\{[^}]*"FORBIDDEN"[^}]*\} 1001/)
    expect(metrics + JSON.stringify(island.follower.lines)).not.toMatch(/sesame|語/)
  })

  test('no part of a backup is sent to an entry, even if the shared secret has had it saved', async () => {
    const shared = island.rawAs('shared')
    await settled(island, island.as('shared').backup().next())
    const part = { type: 'saved', left, decree: island.follower.status.snapshot?.decree ?? 0, offset: null } as const
    expect(await shared.reply(shared.ask(part))).toMatchObject({ type: 'answer' })
    expect(await replyTo(island.rawAs('billing'), part)).toBe('FORBIDDEN')
  })

  test('a status has no digests for an entry, also in an iteration in which the shared secret asks', async () => {
    const statuses = await settled(island, Promise.all(['billing', 'shared'].map((name) => island.as(name).status())))
    expect(statuses.map(({ law, entry }) => [law?.state, entry])).toEqual([
      [undefined, 'billing'],
      ['good', undefined],
    ])
  })

  test('a mirror stays in touch, although its confirmations are reads', async () => {
    const mirror = island.as('billing').mirror({ prefix: 'cfg/' })
    await settled(island, mirror.ready)
    await island.pass(3_000)
    expect(mirror.inTouch).toBe(true)
    expect(island.follower.log.filter((line) => line.startsWith('forbidden'))).toEqual([])
  })

  test('a watch ends when its prefix or its entry is taken away, and other entries keep their connections', async () => {
    const [billing, shop] = [island.as('billing'), island.rawAs('shop')]
    const [cfg, own] = [billing.watch({ prefix: 'cfg/' }), billing.watch({ prefix: 'billing/' })]
    await settled(island, Promise.all([cfg.next(), own.next()]))
    island.setRights({ ...PREFIXES, billing: { write: ['billing/'] } })
    const next = failure(island, cfg.next())
    await settled(island, island.as('shared').put('cfg/a', 'hidden'))
    expect(await next).toEqual(said('FORBIDDEN', 'none'))
    await settled(island, billing.put('billing/a', '1'))
    expect((await settled(island, own.next())).value).toMatchObject({ kind: 'change' })
    island.setRights({ shop: PREFIXES.shop })
    expect(await failure(island, own.next())).toEqual(said('WRONG_SECRET', 'none'))
    expect(shop.closed).toBeNull()
    island.setRights({})
    await island.pass(1)
    expect(shop.closed?.code).toBe(CLOSE.GOING)
  })

  test('the writes of an entry count once and its lock stays while the president is killed', async () => {
    const { president, follower } = island
    const billing = island.as('billing', follower)
    const held = await settled(island, billing.acquire('billing/job', { ttlMs: 4_000 }))
    const counted = Promise.all(Array.from({ length: 50 }, () => billing.increment('billing/count')))
    await island.until(() => president.status.applied > held.token)
    president.kill()
    expect(
      (await settled(island, counted))
        .map(({ value }) => value)
        .sort((a, b) => a - b)
        .at(-1),
    ).toBe(50)
    await island.pass(5_000)
    expect(held.signal.aborted).toBe(false)
  })

  test('a priest that has only the secret of an entry gets no connection to the others', async () => {
    const { follower, president } = island
    follower.kill()
    void follower.start({ secret: secretOf('billing') })
    await island.until(() => president.lines.some(({ event, door }) => event === 'turned away' && door === 'peer'))
    await island.pass(1_000)
    expect(follower.status.president).toBeNull()
  })

  test('after the secret was changed, a priest with the old one gets no decree over the connections to it', async () => {
    const { follower: stolen } = island
    const secret = secretOf('tomorrow')
    const others = island.names.filter((name) => name !== stolen.name).map((name) => island.host(name))
    for (const step of [
      { secret: SECRET, acceptSecrets: [SECRET, secret] },
      { secret, acceptSecrets: [SECRET, secret] },
      { secret },
    ])
      for (const { priest } of others) {
        priest.setSecrets(step)
        await island.pass(100)
      }
    const { decree } = await settled(island, island.as('tomorrow', others[0]).put('after', 'the theft'))
    await island.pass(1_000)
    expect(stolen.status.passed).toBeLessThan(decree)
  })
})

test("with a law of the user's own, read permits inquire and write permits propose", async () => {
  const prefixes = { nobody: {}, reader: { read: [''] }, writer: { write: [''] } }
  island = await RightsIsland.with(prefixes, () => ({ law: new CountingLaw() }))
  const codes = []
  for (const citizen of Object.keys(prefixes).map((name) => island.as(name)))
    for (const call of [() => citizen.inquire(utf8('?')), () => citizen.propose(utf8('!'))])
      codes.push(
        await settled(island, call()).then(
          () => 'allowed',
          ({ code }) => code,
        ),
      )
  expect(codes).toEqual(['FORBIDDEN', 'FORBIDDEN', 'allowed', 'FORBIDDEN', 'allowed', 'allowed'])
  // The name of the entry takes room in the decree, which the other priests must still be able to read.
  const writer = island.as('writer')
  const most = BODY_BYTES_MAX - 3 - 'writer'.length
  await settled(island, writer.propose(new Uint8Array(most)))
  expect(await failure(island, writer.propose(new Uint8Array(most + 1)))).toEqual(said('TOO_LARGE', 'none'))
})

describe('options of a priest', () => {
  const make = (more: object) => () => new Priest({ name: 'alpha', dir: 'd', secret: SECRET, ...more })
  const refused = (message: RegExp) =>
    expect.objectContaining({
      code: 'USAGE',
      message: expect.stringMatching(new RegExp(`^(?!.*sesame).*${message.source}`)),
    })
  const secrets = [secretOf('billing')]

  test.each<[object, RegExp]>([
    [{ secret: undefined, rights: {} }, /without a secret/],
    [{ acceptSecrets: SECRET }, /accepted secrets .*list/],
    [{ acceptSecrets: ['sesame'] }, /number 1 .*16/],
    [{ rights: [] }, /rights .*object/],
    [{ rights: { 'open sesame': { secrets } } }, /entry 1 .*name/],
    [{ rights: { billing: { secrets, writes: [] } } }, /billing .*"writes".*"write"/],
    [{ rights: { billing: { secrets, read: 'cfg/' } } }, /"read" .*billing/],
    [{ rights: { billing: { secrets, read: ['\ud83d'] } } }, /"read" .*billing/],
    [{ rights: { billing: { secrets }, shop: { secrets: [`${secrets[0]}\n`] } } }, /billing and shop/],
    [{ rights: { billing: { secrets: [SECRET] } } }, /billing .*main secret/],
    [{ rights: { billing: { secrets } }, acceptSecrets: secrets }, /billing .*main secret/],
    [{ rights: rightsOf(PREFIXES), law: new CountingLaw() }, /billing .*law/],
    [{ rights: rightsOf(PREFIXES), law: new (class extends KeyValueLaw {})() }, /billing .*law/],
  ])('%j are refused', (options, named) => {
    expect(make(options)).toThrow(refused(named))
  })

  test('there may be 64 entries', () => {
    const entries = (length: number) => rightsOf(Object.fromEntries(Array.from({ length }, (_, i) => [`e${i}`, {}])))
    expect(make({ rights: entries(64) })).not.toThrow()
    expect(make({ rights: entries(65) })).toThrow(refused(/65 .*64/))
  })
})
