import type { AccountAccess, Citizen } from '@paxon/citizen'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET } from '../../../../testing/citizen/rights-island.ts'
import type { Host } from '../../../../testing/priest/host.ts'

const UNUSED = { unusedForMs: 10_000 }

let island: RightsIsland
let admin: Citizen
let old: AccountAccess
let fresh: AccountAccess

const done = <T>(call: Promise<T>) => settled(island, call)
const listed = async () => (await done(admin.accounts.list())).accounts[0]
const finish = () => done(admin.accounts.finishRotation('shop', UNUSED))
const expectRefusal = async (why: RegExp) =>
  expect(await failure(island, admin.accounts.finishRotation('shop', UNUSED))).toEqual(said('BAD_REQUEST', 'none', why))

/** A program that connects only for one write. */
async function runJob(name: string, { secret } = old, at: Host = island.follower): Promise<void> {
  const job = island.as('', at, { secret, name })
  await done(job.put('shop/a', '1'))
  job.close()
  await island.pass(10)
}

beforeEach(async () => {
  island = await RightsIsland.with({ shop: { write: ['shop/'] } })
  admin = island.as('shared', island.president, { learn: true })
  old = await done(admin.accounts.add('shop', { write: ['shop/', 'jobs/'], read: ['cfg/', 'prices/'] }))
  fresh = await done(admin.accounts.rotate('shop'))
})
afterEach(() => island.closeCitizens())

describe('a use of the older secret that has ended', () => {
  test('is listed apart from the connected clients, and named by the end of the rotation', async () => {
    await runJob('cron', old, island.president)
    await runJob('cron')
    await runJob('server', fresh)
    const ofEntry = island.as('shop')
    await done(ofEntry.put('shop/a', '1'))
    ofEntry.close()
    await island.pass(3_000)
    const priests = [island.president.name, island.follower.name].sort()
    const uses = [{ label: expect.stringMatching(/^cron /), priests, isConnected: false, agoMs: expect.any(Number) }]
    const account = await listed()
    expect(account).toMatchObject({ clients: [], olderSecretUses: uses })
    expect(Math.floor((account?.olderSecretUses?.[0]?.agoMs ?? 0) / 1_000)).toBe(3)
    expect(account?.olderSecretUnusedMs).toBe(account?.olderSecretUses?.[0]?.agoMs)
    expect(await done(admin.accounts.finishRotation('shop'))).toMatchObject({ olderSecretUses: uses })
    expect(await listed()).toMatchObject({ isRotating: false, olderSecretUses: [], olderSecretUnusedMs: null })
  })

  test('is kept for the last 16 programs, however often one of them runs', async () => {
    for (let i = 0; i < 20; i++) await runJob(`job${i}`)
    for (let i = 0; i < 20; i++) await runJob('job4')
    await runJob('job20')
    const names = (await listed())?.olderSecretUses?.map(({ label }) => label.split(' ')[0])
    expect(names).toEqual(['job20', 'job4', ...Array.from({ length: 14 }, (_, i) => `job${19 - i}`)])
  })

  test('outlasts a narrowing, but does not count for the next rotation', async () => {
    await runJob('before')
    await done(admin.accounts.set('shop', { write: ['shop/'] }))
    await runJob('after')
    expect((await listed())?.olderSecretUses).toHaveLength(2)
    await done(island.as('', island.follower, { secret: old.secret }).put('shop/a', '1'))
    await done(admin.accounts.finishRotation('shop', { force: true }))
    await done(admin.accounts.rotate('shop'))
    expect((await listed())?.olderSecretUses).toEqual([])
  })
})

describe('with unusedForMs, a rotation ends', () => {
  test('only so long after it has begun, and after the last use', async () => {
    await island.pass(9_000)
    await expectRefusal(/tracked/)
    await runJob('cron')
    await island.pass(9_000)
    await expectRefusal(/cron .* 9 s ago/)
    await runJob('server', fresh)
    await island.pass(1_100)
    expect((await finish()).account.isRotating).toBe(false)
    await done(admin.accounts.rotate('shop'))
    await expectRefusal(/tracked/)
  })

  test('only so long after an idle client has left', async () => {
    const idle = island.as('', island.follower, { secret: old.secret, name: 'idle' })
    await done(idle.put('shop/a', '1'))
    await island.pass(11_000)
    await expectRefusal(/still used by idle/)
    expect(await listed()).toMatchObject({ olderSecretUnusedMs: 0, olderSecretUses: [{ isConnected: true, agoMs: 0 }] })
    idle.close()
    await island.pass(1_000)
    await expectRefusal(/idle .* ago/)
  })

  test('only if every priest answers, and none has forgotten a use by a start', async () => {
    const { follower } = island
    await island.pass(11_000)
    await runJob('cron')
    follower.kill()
    await expectRefusal(new RegExp(`${follower.name} did not answer`))
    expect((await listed())?.olderSecretUnusedMs).toBeNull()
    void follower.start({ secret: SECRET })
    await island.pass(3_000)
    await expectRefusal(new RegExp(`${follower.name} has tracked`))
    await island.pass(8_000)
    await finish()
  })

  test.each(['is stopped', 'runs on'])('only so long after a priest that was removed and %s has gone', async (how) => {
    const { follower } = island
    await island.pass(11_000)
    await runJob('cron')
    await done(admin.changeRoll({ remove: [follower.name] }))
    if (how === 'runs on') {
      await island.pass(11_000)
      await runJob('cron', old, follower)
      await expectRefusal(new RegExp(follower.name))
    }
    follower.kill()
    await island.pass(1_000)
    await expectRefusal(new RegExp(follower.name))
    await island.pass(10_000)
    await finish()
  })

  test.each([
    { unusedForMs: 0 },
    { unusedForMs: '1d' },
    { unusedForMs: null },
    { unusedFor: 1 },
    { ...UNUSED, force: true },
  ])('never with %j', async (options) => {
    const refusal = await failure(island, admin.accounts.finishRotation('shop', options as never))
    expect(refusal).toEqual(said('BAD_REQUEST', 'none', /unusedForMs/))
  })
})

test('a change of the rights names the prefixes that it takes away', async () => {
  const changed = await done(admin.accounts.set('shop', { write: ['shop/', 'prices/'], read: ['cfg/shop/'] }))
  expect(changed).toMatchObject({ isNarrowed: true, lost: { write: ['jobs/'], read: ['cfg/'] } })
  expect(await done(admin.accounts.set('shop', { write: [''] }))).toMatchObject({ lost: { write: [], read: [] } })
})

test('a narrowing also ends a lock that shares its lease with one that is taken away', async () => {
  const shop = island.as('', island.follower, { secret: fresh.secret })
  const kept = await done(shop.acquire('shop/lock', { ttlMs: 1_000 }))
  await done(shop.acquire('jobs/lock', { ttlMs: 1_000 }))
  await done(admin.accounts.set('shop', { write: ['shop/'] }))
  await island.until(() => kept.signal.aborted, 2_000)
  expect(await done(shop.put('shop/a', '1'))).toHaveProperty('decree')
})

test('the list has the quotas that can refuse a write of the account', async () => {
  for (const prefix of ['shop/carts/', 'job', 'cfg/', 'billing/']) await done(admin.limitPrefix(prefix, 10_000))
  await done(admin.put('shop/carts/a', 'v'.repeat(5_000)))
  expect((await listed())?.quotas).toEqual([
    { prefix: 'job', limitBytes: 10_000, usedBytes: 0, usedPercent: 0 },
    { prefix: 'shop/carts/', limitBytes: 10_000, usedBytes: expect.any(Number), usedPercent: expect.closeTo(52, -1) },
  ])
})
