import { type AccountSettings, askClients, Citizen, type CitizenOptions } from '@paxon/citizen'
import { defineLaw, endBody, getQuestion, KeyValueLaw, putBody, renewQuestion, unlockBody } from '@paxon/law'
import { readUrl } from '@paxon/wire'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, rightsOf, SECRET, secretOf } from '../../../../testing/citizen/rights-island.ts'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { samplesOf } from '../../../../testing/scrape.ts'

const BILLING = { write: ['billing/', 'jobs/'], read: ['cfg/'] }
const SOON = { deadlineMs: 1_500 }

let island: RightsIsland
let admin: Citizen
afterEach(() => island.closeCitizens())

/** A ledger is cut after a few snapshots. */
const SHORT_HISTORY = { history: 1, snapshotIntervals: { decrees: 50, bytes: 2_000 }, pageBytes: 16 * 1024 }

async function found(entries = {}, more?: (name: string) => HostOptions): Promise<void> {
  island = await RightsIsland.with(entries, more)
  admin = island.as('shared', island.president, { learn: true })
}

const done = <T>(call: Promise<T>, ms?: number) => settled(island, call, ms)
const failed = (call: Promise<unknown>) => failure(island, call)
const clientOf = ({ secret }: { secret: string }, at = island.follower, more: Partial<CitizenOptions> = {}) =>
  island.as('', at, { secret, ...more })
const add = (settings: AccountSettings = BILLING, name = 'billing') => done(admin.accounts.add(name, settings))
const stored = async (key: string) => (await done(admin.get(key))).value
const leaseOf = async (lock: string) => (await done(admin.lockStatus(lock))).holders[0]?.lease ?? 0
const metric = async (host: Host, name: string) => samplesOf(await host.priest.metrics())[name]

/** Its law stands still, while it goes on forwarding the requests of its clients. */
function stall(host: Host): void {
  host.syncMs = () => 20_000
}

describe('access', () => {
  test('a new URL works at once at each priest, with its rights and no others', async () => {
    await found()
    // The followers hear of each decree only after the caller has.
    island.delayMs = (from, to) => (from === island.president.name && island.names.some((name) => name === to) ? 30 : 0)
    const { url, secret, account } = await add()
    expect(account).toEqual({ name: 'billing', ...BILLING, rate: null, bandwidth: null, isRotating: false })
    expect(readUrl(url)).toEqual({ secret, at: island.names.map((name) => island.host(name).url) })
    await done(Promise.all(island.names.map((name) => clientOf({ secret }, island.host(name)).put('billing/a', name))))
    const billing = clientOf({ secret })
    expect(await failed(billing.put('cfg/a', '1'))).toEqual(said('FORBIDDEN', 'none', /account billing/))
    expect(await failed(billing.accounts.list())).toEqual(said('FORBIDDEN', 'none'))
    expect(await failed(clientOf({ secret: secretOf('nobody') }).get('a'))).toEqual(said('WRONG_SECRET', 'none'))
    expect(await done(admin.accounts.access('billing'))).toEqual({ url, secret })
  })

  test('a priest that cannot catch up does not call a secret wrong, unless it has never known an account', async () => {
    await found()
    const cutOff = island.follower
    const cut = (how: 'cut' | 'mend') => {
      for (const other of island.names) if (other !== cutOff.name) island.hub[how](other, cutOff.name)
    }
    cut('cut')
    await island.pass(2_000)
    const stranger = () => failed(clientOf({ secret: secretOf('nobody') }, cutOff).get('a', SOON))
    expect(await stranger()).toEqual(said('WRONG_SECRET', 'none'))
    cut('mend')
    await done(clientOf(await add(), cutOff).put('billing/a', '1'))
    cut('cut')
    const shop = await add({ write: ['shop/'] }, 'shop')
    expect([shop.unanswered, await stranger()]).toEqual([[], said('UNREACHABLE', 'none', /new account/)])
    const put = clientOf(shop, cutOff).put('shop/a', '1')
    await island.pass(2_000)
    cut('mend')
    await done(put)
  })

  test('wrong proofs share their reads', async () => {
    await found()
    await add()
    const submit = jest.spyOn(Reflect.get(island.follower.priest, 'member').requestTable, 'submit')
    const strangers = Array.from({ length: 40 }, () => clientOf({ secret: secretOf('nobody') }).get('a'))
    const results = await done(Promise.allSettled(strangers))
    expect(results).toMatchObject(Array(40).fill({ reason: { code: 'WRONG_SECRET' } }))
    expect(submit).toHaveBeenCalledTimes(1)
  })

  test('a wider right works at once, and neither it nor a limit closes a connection or costs a lock', async () => {
    await found()
    const billing = clientOf(await add())
    const held = await done(billing.acquire('billing/lock', { ttlMs: 1_000 }))
    const wider = await done(admin.accounts.set('billing', { write: ['billing/', 'jobs/', 'shop/'] }))
    await done(billing.put('shop/a', '1'))
    const limited = await done(admin.accounts.set('billing', { rate: 1 }))
    await island.pass(3_000)
    expect([wider.isNarrowed, limited.account, held.signal.aborted]).toMatchObject([false, { read: ['cfg/'] }, false])
    const { clients } = await done(askClients(new Map([['follower', island.as('shared')]]), { only: 'accounts' }))
    expect(clients).toMatchObject([{ entry: 'billing', isAccount: true, total: { connects: 1 } }])
  })

  test('a narrowing ends the leases that have something outside of the new prefixes, and no others', async () => {
    await found()
    const billing = clientOf(await add())
    const inside = await done(billing.acquire('billing/lock', { ttlMs: 2_000 }))
    const lease = await done(billing.lease({ ttlMs: 1_000 }))
    await done(billing.put('jobs/a', '1', { lease }))
    await done(admin.accounts.set('billing', { write: ['billing/'] }))
    await island.pass(4_000)
    expect([inside.signal.aborted, lease.signal.aborted, await stored('jobs/a')]).toEqual([false, true, null])
  })

  test('an account cannot free a lock or delete a key in a prefix that it has lost, so both stay for their TTL', async () => {
    await found()
    const billing = clientOf(await add())
    const lock = await done(billing.acquire('jobs/lock', { ttlMs: 6_000 }))
    const lease = await done(billing.lease({ ttlMs: 6_000 }))
    await done(billing.put('jobs/a', '1', { lease }))
    await done(admin.accounts.set('billing', { write: ['billing/'] }))
    const unlock = unlockBody('jobs/lock', await leaseOf('jobs/lock'))
    expect(await failed(billing.propose(unlock))).toEqual(said('FORBIDDEN', 'none'))
    expect(await done(lock.release())).toBe(false)
    await done(lease.end())
    expect([await stored('jobs/a'), (await leaseOf('jobs/lock')) > 0]).toEqual(['1', true])
    await island.pass(7_000)
    expect([await stored('jobs/a'), await leaseOf('jobs/lock')]).toEqual([null, 0])
  })

  test('the holder of a removed account is told before its lock is free, whatever a new one of its name does', async () => {
    await found()
    const held = await done(clientOf(await add()).acquire('jobs/lock', { ttlMs: 3_000 }))
    const lease = await leaseOf('jobs/lock')
    await done(admin.accounts.remove('billing'))
    await done(clientOf(await add()).propose(endBody(lease)))
    await done(admin.acquire('jobs/lock', { waitMs: 4_000 }))
    expect(held.signal.aborted).toBe(true)
  })

  test('a priest that refills a new disk admits no revoked secret, and a valid one afterwards', async () => {
    await found()
    const [old, valid] = [await add(), await add({ write: ['shop/'] }, 'shop')]
    for (let count = 0; count < 40; count++) await done(admin.put('filler', 'x'.repeat(200_000)))
    const removed = await done(admin.accounts.remove('billing'))
    const { follower } = island
    follower.kill()
    follower.wipe()
    island.bytesPerMs = (...ends) =>
      ends.every((end) => island.names.some((name) => name === end)) ? 12_500 : Number.POSITIVE_INFINITY
    await island.pass(10)
    await done(follower.start({ secret: SECRET }))
    const local = { level: 'local', deadlineMs: 100 } as const
    let triesInReplay = 0
    while (follower.status.state !== 'legislator') {
      const { applied } = follower.status
      if (applied >= old.decree && applied < removed.decree) triesInReplay += 1
      const stranger = clientOf(old, follower)
      expect(await failed(stranger.get('billing/a', local))).toMatchObject({ outcome: 'none' })
      stranger.close()
      await island.pass(20)
    }
    expect(triesInReplay).toBeGreaterThan(0)
    expect(await done(clientOf(valid, follower).get('shop/a', local))).toMatchObject({ value: null })
  })

  test('a team that leaks locks meets its quota, which the status and the metrics show', async () => {
    await found({}, () => ({ teamMetrics: true }))
    await done(admin.limitPrefix('jobs/', 1024 * 1024))
    const billing = clientOf(await add(), island.president)
    const take = (count: number) => billing.acquire(`jobs/${count}`.padEnd(1_000), { value: 'x'.repeat(1_000) })
    await done(Promise.all(Array.from({ length: 395 }, (_, count) => take(count))))
    expect(await done(take(395).catch((error) => error))).toMatchObject({ reason: 'prefix-full', outcome: 'none' })
    await done(billing.put('jobs/a', '1'))
    const { accounts } = await done(admin.accounts.list())
    expect(accounts[0]?.quotas).toMatchObject([{ lockBytes: 395 * 2_650, usedPercent: 99 }])
    expect(await metric(island.president, 'paxon_quota_lock_bytes{prefix="jobs/"}')).toBe(395 * 2_650)
    expect(await metric(island.president, 'paxon_team_lease_bytes{account="billing"}')).toBeGreaterThan(0)
  })

  test('an account takes over the locks of an entry with its name, whose secrets it does not end', async () => {
    await found({ billing: BILLING })
    const entry = island.as('billing')
    const held = await done(entry.acquire('billing/lock', { ttlMs: 3_000 }))
    const lease = await leaseOf('billing/lock')
    const added = await add()
    const { answer } = await done(clientOf(added).inquire(renewQuestion([lease])))
    expect(Buffer.from(answer).toString()).toContain('billing/lock')
    const removed = await done(admin.accounts.remove('billing'))
    expect([added.entryAt, removed.entryAt]).toEqual([island.names, island.names])
    await done(entry.put('billing/a', '1'))
    // The lease was shared with the account, so it runs out.
    await done(admin.acquire('billing/lock', { waitMs: 4_000 }))
    expect(held.signal.aborted).toBe(true)
    await done(entry.acquire('billing/other'))
  })

  test('a change of the main secret changes the URLs, and those on the older one are counted', async () => {
    await found()
    const old = clientOf(await add())
    const next = secretOf('next')
    const setSecrets = (acceptSecrets: string[]) => {
      for (const name of island.names) island.host(name).priest.setSecrets({ secret: next, acceptSecrets })
    }
    await done(old.put('billing/a', '1'))
    const at = island.follower
    admin.close()
    setSecrets([SECRET])
    admin = island.as('next', at, { learn: true })
    const fresh = clientOf(await done(admin.accounts.access('billing')), at, { name: 'fresh' })
    await done(Promise.all([old.put('billing/a', '2'), fresh.put('billing/a', '3')]))
    const [{ clients } = { clients: [] }] = (await done(admin.accounts.list())).accounts
    expect([at.status.onOtherSecrets, clients.map((client) => client.otherMainSecret).sort()]).toEqual([
      1,
      [false, true],
    ])
    // Only the main secret is told who has the old one.
    at.priest.charterSource = { ignored: [], oldSecret: () => SECRET }
    const toldTo = async (citizen: Citizen) => [
      (await done(Citizen.glance(citizen, {}))).status.oldSecretClients,
      (await done(Citizen.glance(citizen, {}, { charter: true }))).clients?.charter?.uses[0],
    ]
    expect(await toldTo(island.as('next', at))).toMatchObject([
      1,
      { entry: 'billing', secret: 'other', isConnected: true },
    ])
    expect(await toldTo(fresh)).toStrictEqual([undefined, undefined])
    setSecrets([])
    await done(fresh.put('billing/a', '4'))
    expect(await failed(old.get('billing/a', SOON))).toEqual(said('WRONG_SECRET', 'none'))
  })

  test('a law of your own has accounts too, also while it is paused', async () => {
    const law = () => defineLaw({ name: 'counter', commands: { count: () => 1 }, questions: {} })
    await found({}, () => ({ law: law() }))
    expect(await failed(admin.accounts.add('billing', BILLING))).toEqual(said('BAD_REQUEST', 'none', /prefix/))
    const team = clientOf(await add({ write: [''] }))
    expect(await done(team.law().commands.count?.() ?? Promise.resolve(0))).toBe(1)
    await done(admin.pauseLaw())
    await done(admin.accounts.remove('billing'))
    await done(admin.resumeLaw())
    expect(await failed(team.propose(putBody('a', '1'), SOON))).toMatchObject({ code: 'WRONG_SECRET' })
  })
})

describe('changes', () => {
  test('wrong ones are refused, and say why', async () => {
    await found()
    await add()
    const { accounts } = admin
    const refusals: [Promise<unknown>, RegExp][] = [
      [accounts.add('billing', BILLING), /already/],
      [accounts.add('no name', BILLING), /not a valid account name/],
      [accounts.add('shop', { writes: ['a'] } as AccountSettings), /"writes"/],
      [accounts.add('shop', { write: 'a/' } as never), /write must be a list/],
      [accounts.add('shop', { write: Array(20).fill('a'.repeat(1_000)) }), /16384 bytes/],
      [accounts.set('billing', { rate: 0 }), /rate/],
      [accounts.set('billing', {}), /Nothing would change/],
      [accounts.set('Billing', { rate: 1 }), /did you mean billing/],
      [accounts.remove('billing2'), /^There is no account billing2(?!.*billing)/],
      [accounts.finishRotation('billing'), /only one secret/],
    ]
    await done(Promise.allSettled(refusals.map(([call]) => call)))
    for (const [call, why] of refusals) expect(await failed(call)).toEqual(said('BAD_REQUEST', 'none', why))
    const withoutSecret = island.as('', island.follower, { secret: undefined })
    expect(await failed(withoutSecret.accounts.add('shop', BILLING))).toEqual(said('USAGE', 'none', /main secret/))
    // Nothing would prove that this is the secret from which the priests derive theirs.
    const inProcess = island.as('shared', island.follower, { at: island.follower.priest })
    expect(await failed(inProcess.accounts.add('shop', BILLING))).toEqual(said('USAGE', 'none', /addresses/))
  })

  test('the largest accounts are added at the same time up to their total budget, and listed in pages', async () => {
    await found()
    const viaFollower = island.as('shared', island.follower, { learn: true })
    const write = Array.from({ length: 16 }, (_, i) => `${i}`.padEnd(1_000, 'x'))
    const adding = Array.from({ length: 131 }, (_, i) => viaFollower.accounts.add(`team${i}`, { write }))
    const refused = (await done(Promise.allSettled(adding))).filter(({ status }) => status === 'rejected')
    expect(refused).toMatchObject([{ reason: { code: 'BAD_REQUEST', message: expect.stringContaining('2 MiB') } }])
    expect((await done(viaFollower.accounts.list())).accounts).toHaveLength(130)
  })

  test('a change whose answer is lost is made once, and succeeds', async () => {
    await found()
    const { president } = island
    const onlyThere = island.as('shared', president)
    await done(onlyThere.status())
    const before = president.status.applied
    island.delayMs = (from, to) => (from === president.name && to === 'citizen' ? 50 : 0)
    const adding = onlyThere.accounts.add('billing', BILLING)
    await island.until(() => president.status.applied > before)
    island.hub.reset(president.name, 'citizen')
    const added = await done(adding)
    await done(clientOf(added).put('billing/a', '1'))
    expect([added.decree > before + 1, president.log.filter((line) => /^account/.test(line)).length]).toEqual([true, 1])
  })
})

describe('a rotation', () => {
  test('is finished only when nobody uses the older secret, and fails no call of the new one', async () => {
    await found()
    const old = clientOf(await add(), island.follower, { name: 'old worker' })
    await done(old.put('billing/a', '1'))
    const rotated = await done(admin.accounts.rotate('billing'))
    expect((await done(admin.accounts.rotate('billing'))).url).toBe(rotated.url)
    const fresh = clientOf(rotated)
    await done(Promise.all([old.put('billing/a', '2'), fresh.put('billing/a', '3')]))
    expect(await failed(admin.accounts.finishRotation('billing'))).toEqual(said('BAD_REQUEST', 'none', /old worker/))
    const [listed] = (await done(admin.accounts.list())).accounts
    expect(listed?.clients.filter(({ olderSecret }) => olderSecret)).toMatchObject([
      { priests: [island.follower.name] },
    ])

    old.close()
    const counts = Array.from({ length: 200 }, async (_, i) => {
      await new Promise<void>((resolve) => island.clock.after(i, resolve))
      return (await fresh.increment('billing/n')).value
    })
    void Promise.allSettled(counts)
    await island.pass(10)
    expect((await done(admin.accounts.finishRotation('billing'))).account.isRotating).toBe(false)
    expect(await done(Promise.all(counts))).toEqual(counts.map((_, i) => i + 1))
    const changes = island.president.lines.flatMap(({ event, change }) => (/^account/.test(`${event}`) ? [change] : []))
    expect(changes).toEqual([undefined, 'rotation begun', 'none', 'rotation finished'])
    expect(JSON.stringify(island.president.lines)).not.toMatch(/[0-9a-f]{64}/)
  })

  test('lets no write of the old secret travel with one of the new, through a priest that lags', async () => {
    await found()
    const lagging = island.follower
    const old = clientOf(await add(), lagging)
    const fresh = clientOf(await done(admin.accounts.rotate('billing')), lagging)
    await done(Promise.all([old, fresh].map((client) => client.put('billing/a', ''))))
    stall(lagging)
    await done(admin.accounts.finishRotation('billing', { force: true }))
    const writes = [fresh.put('billing/new', '1', SOON), old.put('billing/old', '1', SOON)]
    await done(Promise.allSettled(writes))
    expect([await stored('billing/new'), await stored('billing/old')]).toEqual(['1', null])
  })

  test('is not finished blindly where only a minority of the priests can be asked', async () => {
    await found()
    await add()
    await done(admin.accounts.rotate('billing'))
    const behindProxy = island.as('shared', island.president)
    expect(await failed(behindProxy.accounts.finishRotation('billing'))).toEqual(said('BAD_REQUEST', 'none', /force/))
    expect((await done(behindProxy.accounts.finishRotation('billing', { force: true }))).unanswered).toHaveLength(2)
  })
})

describe.each<[string, () => Promise<unknown>]>([
  ['a removal', () => admin.accounts.remove('billing')],
  ['a narrowing', () => admin.accounts.set('billing', { write: ['billing/'] })],
  ['the end of a rotation', () => admin.accounts.finishRotation('billing', { force: true })],
])('after %s', (_, takeAway) => {
  let lagging: Host
  let old: { secret: string }
  beforeEach(async () => {
    await found({}, () => SHORT_HISTORY)
    lagging = island.follower
    old = await add()
    await done(admin.accounts.rotate('billing'))
  })

  test('nothing is written, read or renewed through a priest that does not know of it', async () => {
    const billing = clientOf(old, lagging)
    const held = await done(billing.acquire('jobs/lock', { ttlMs: 2_000 }))
    const lease = await leaseOf('jobs/lock')
    stall(lagging)
    await done(takeAway())
    const calls = [
      billing.put('jobs/a', '1', SOON),
      billing.get('jobs/a', SOON),
      billing.get('jobs/a', { ...SOON, level: 'decree' }),
      billing.inquire(renewQuestion([lease]), SOON),
      clientOf(old, lagging).put('jobs/a', '2', SOON),
    ]
    expect((await done(Promise.allSettled(calls))).map(({ status }) => status)).toEqual(Array(5).fill('rejected'))
    // The client goes on renewing, but the lease ends a TTL after the change.
    const successor = await done(admin.acquire('jobs/lock', { waitMs: 1_000 }))
    expect([successor === null, held.signal.aborted, await stored('jobs/a')]).toEqual([false, true, null])
  })

  test('a state that another priest keeps for later pages is not shown', async () => {
    const raw = island.rawWith(old.secret, lagging)
    await raw.session()
    stall(lagging)
    await done(takeAway())
    for (const key of ['jobs/a', 'jobs/b']) await done(admin.put(key, 'later'))
    const { decree } = await done(admin.page({ prefix: 'jobs/' }, { limit: 1 }))
    const copy = { decree, by: island.president.name }
    const id = raw.ask({ type: 'inquiry', level: 'local', seen: 0, left: 1_000, copy, body: getQuestion('jobs/a') })
    expect(await raw.reply(id)).toMatchObject({ type: 'error', code: 'BEHIND' })
  })

  test.each(['catches up', 'restarts', 'takes a snapshot'])(
    'a watch gets no later change when its priest %s',
    async (how) => {
      const values: unknown[] = []
      const watching = (async () => {
        for await (const event of clientOf(old, lagging).watch({ prefix: 'jobs/' })) {
          if (event.kind !== 'seen') values.push(event.kind === 'state' ? event.entries : event.changes)
          if (values.length > 1) break
        }
      })().catch((error) => error.code)
      await island.until(() => values.length > 0)
      for (const other of island.names) island.hub.cut(other, lagging.name)
      await done(takeAway())
      await done(admin.put('jobs/a', 'later'))
      if (how === 'takes a snapshot') for (let i = 0; i < 300; i++) await done(admin.put('filler', 'x'.repeat(1_000)))
      if (how === 'restarts') {
        lagging.kill()
        void lagging.start({ secret: SECRET, rights: rightsOf({}) })
      }
      for (const other of island.names) island.hub.mend(other, lagging.name)
      expect([await done(watching, 30_000), values]).toEqual([expect.stringMatching(/WRONG_SECRET|FORBIDDEN/), [[]]])
      expect(lagging.log.some((line) => line.startsWith('snapshot received'))).toBe(how === 'takes a snapshot')
    },
  )

  test('a place in the queue of a lock delays others for a TTL at most', async () => {
    const first = await done(admin.acquire('jobs/lock'))
    const waiting = clientOf(old, lagging).acquire('jobs/lock', { ttlMs: 2_000, ...SOON })
    waiting.catch(() => {})
    await island.pass(100)
    await done(takeAway())
    await done(first.release())
    expect(await done(admin.acquire('jobs/lock', { waitMs: 2_300 }))).not.toBeNull()
  })
})

describe('while a law is rebuilt', () => {
  let rebuilt: Host
  let twisted: Host | null
  beforeEach(async () => {
    twisted = null
    await found({}, (name) => {
      const law = new KeyValueLaw()
      const apply = law.apply.bind(law)
      law.apply = (...decree) => (twisted?.name === name ? Uint8Array.of(...apply(...decree), 32) : apply(...decree))
      return { law }
    })
    rebuilt = island.follower
  })

  /** The law is put back to its first state, and stays there while its disk is slow. */
  async function beginRebuild(slowDown: (host: Host) => unknown = stall): Promise<void> {
    twisted = rebuilt
    const { decree } = await done(admin.put('filler', '1'))
    await island.until(() => rebuilt.status.applied >= decree)
    twisted = null
    slowDown(rebuilt)
    await island.until(() => rebuilt.status.law?.state === 'rebuilding')
  }

  async function endRebuild(): Promise<void> {
    expect(rebuilt.status.law?.state).toBe('rebuilding')
    rebuilt.syncMs = () => 1
    await island.until(() => rebuilt.status.law?.state === 'good', 30_000)
  }

  test('an account that was removed before does not come back', async () => {
    const old = await add()
    await done(admin.accounts.remove('billing'))
    await beginRebuild()
    const read = () => failed(clientOf(old, rebuilt).get('jobs/a', { ...SOON, level: 'local' }))
    expect(await read()).toEqual(said('WRONG_SECRET', 'none'))
    await endRebuild()
    expect(await read()).toEqual(said('WRONG_SECRET', 'none'))
  })

  test('a removal holds at once for writes, and a watch gets no later change', async () => {
    const billing = clientOf(await add(), rebuilt)
    await done(billing.put('jobs/a', 'before'))
    const events: unknown[] = []
    const watching = (async () => {
      for await (const event of billing.watch({ prefix: 'jobs/' })) events.push(event)
    })().catch((error) => error.code)
    await island.until(() => events.length > 0)
    await beginRebuild()
    await done(admin.accounts.remove('billing'))
    await done(admin.put('jobs/a', 'later'))
    await failed(billing.put('jobs/a', 'removed', SOON))
    await endRebuild()
    expect([await done(watching, 30_000), await stored('jobs/a')]).toEqual(['WRONG_SECRET', 'later'])
    expect(JSON.stringify(events)).not.toContain('later')
  })

  test('a lease outside of the narrowed prefixes is not renewed, and the others are', async () => {
    const added = await add()
    const holders = [clientOf(added, rebuilt), clientOf(added, rebuilt)]
    await done(
      Promise.all(['billing/lock', 'jobs/lock'].map((lock, at) => holders[at]?.acquire(lock, { ttlMs: 60_000 }))),
    )
    const leases = [await leaseOf('billing/lock'), await leaseOf('jobs/lock')]
    await done(admin.accounts.set('billing', { write: ['billing/'] }))
    await beginRebuild()
    const { answer } = await done(clientOf(added, rebuilt).inquire(renewQuestion(leases)))
    expect(
      Buffer.from(answer)
        .toString()
        .match(/\w+\/lock/g),
    ).toEqual(['billing/lock'])
    await endRebuild()
  })

  test('a president does not judge a renewal by the state from which it rebuilds', async () => {
    rebuilt = island.president
    const added = await add()
    await done(clientOf(added, rebuilt).acquire('jobs/lock', { ttlMs: 60_000 }))
    const lease = await leaseOf('jobs/lock')
    await done(admin.accounts.set('billing', { write: ['billing/'] }))
    const client = clientOf(added, rebuilt)
    await done(client.get('billing/a'))
    await beginRebuild((host) => Object.assign(host, { syncMs: () => 100 }))
    const renewing = client.inquire(renewQuestion([lease]))
    await island.pass(20)
    await endRebuild()
    expect(Buffer.from((await done(renewing)).answer).toString()).toBe('{"leases":[null]}')
  })
})

describe('a limit', () => {
  /** Keeps writes in flight until the client is closed. @returns the count of those that the law has answered */
  function flood(citizen: Citizen, write: (n: number) => Promise<unknown> = (n) => citizen.put('billing/a', `${n}`)) {
    const counts = { answered: 0 }
    const repeat = async () => {
      for (;;) {
        const code = await write(counts.answered).then(
          () => null,
          (error) => error.code,
        )
        if (code === 'CLOSED') return
        if (code === null || code === 'REFUSED_BY_LAW') counts.answered += 1
      }
    }
    for (let i = 0; i < 16; i++) void repeat()
    return counts
  }

  test('holds for all priests together, also for writes that the law refuses, and raises no alarm', async () => {
    await found()
    await done(admin.put('billing/text', 'no number'))
    const added = await add({ ...BILLING, rate: 50 })
    const [one, other] = [clientOf(added), clientOf(added, island.president)]
    const floods = [flood(one), flood(other, () => other.increment('billing/text'))]
    await island.pass(1_000)
    const before = island.president.status.applied
    await island.pass(6_000)
    expect((island.president.status.applied - before) / 6 / 50).toBeCloseTo(1, 0.7)
    expect(floods.map(({ answered }) => answered > 0)).toEqual([true, true])
    for (const host of [island.follower, island.president]) {
      expect(await metric(host, 'paxon_refused_total{code="OVERLOADED"}')).toBe(0)
      expect(await metric(host, 'paxon_account_limited_total')).toBeGreaterThan(0)
      expect(host.log.filter((line) => line.startsWith('busiest clients'))).toEqual([])
    }
  })

  test('lets each of many updates of one key count once', async () => {
    await found()
    const billing = clientOf(await add({ ...BILLING, rate: 10 }))
    const addOne = () => billing.update('billing/n', (value) => `${Number(value) + 1}`)
    await done(Promise.all(Array.from({ length: 40 }, addOne)))
    expect(await stored('billing/n')).toBe('40')
  })

  test('lets a large write pass, and names itself until the debt is paid', async () => {
    await found()
    const billing = clientOf(await add({ ...BILLING, bandwidth: 1_000 }))
    await done(billing.put('billing/a', 'x'.repeat(5_000)))
    const refusal = await failed(billing.put('billing/a', '1', SOON))
    expect(refusal).toEqual(said('OVERLOADED', 'none', /account billing is limited to 1000 bytes/))
    await done(billing.get('billing/a', { deadlineMs: 100 }))
    await done(billing.put('billing/a', '2'))
  })

  test('costs a flooding leader no lock, and does not delay its release', async () => {
    await found()
    const billing = clientOf(await add({ ...BILLING, rate: 5 }))
    const held = await done(billing.acquire('billing/leader', { ttlMs: 1_000 }))
    flood(billing)
    await island.pass(5_000)
    expect([held.signal.aborted, await done(held.release(), 100)]).toEqual([false, true])
  })

  test('spares a session and a release that frees something, but no copy of it and no other', async () => {
    await found()
    const added = await add({ ...BILLING, bandwidth: 1_000 })
    const billing = clientOf(added)
    await done(billing.acquire('billing/lock'))
    const lease = await leaseOf('billing/lock')
    await done(billing.put('billing/a', 'x'.repeat(50_000)))
    const raw = island.rawWith(added.secret, island.follower)
    const session = await raw.session()
    let seq = 0
    const send = (body: Uint8Array) => raw.ask({ type: 'petition', session, seq: ++seq, acked: 0, left: 1_000, body })
    const unlock = unlockBody('billing/lock', lease)
    const ids = [unlock, unlock, unlockBody('billing/other', lease), endBody(lease + 1), endBody(lease)].map(send)
    ids.push(raw.ask({ type: 'session', left: 1_000 }))
    const replies = []
    for (const id of ids) replies.push((await raw.reply(id)).type)
    expect(replies).toEqual(['answer', 'error', 'error', 'error', 'answer', 'error'])
  })
})
