import { type AccountSettings, Citizen } from '@paxon/citizen'
import { accountChangeText } from '@paxon/law'
import { textOf } from '@paxon/wire'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'

let island: RightsIsland
let admin: Citizen
let billing: Citizen
const done = <T>(call: Promise<T>) => settled(island, call)
const add = async (name: string, settings: AccountSettings) => (await done(admin.accounts.add(name, settings))).secret
const clientOf = (secret: string) => island.as('', island.follower, { secret, learn: true })
const backup = (citizen: Citizen) => Array.fromAsync(citizen.backup())

beforeEach(async () => {
  island = await RightsIsland.with({})
  admin = island.as('shared', island.president, { learn: true })
  billing = clientOf(await add('billing', { write: ['billing/'] }))
  await done(billing.put('billing/a', '1'))
})
afterEach(() => island.closeCitizens())

async function free(citizen: Citizen) {
  const { token } = await admin.acquire('billing/job')
  return await citizen.freeLock('billing/job', { token })
}

/** Each call, and the right that allows it. */
const CALLS: [what: string, right: 'backup' | 'operate' | null, call: (citizen: Citizen) => Promise<unknown>][] = [
  ['a backup', 'backup', backup],
  ['a list of accounts', 'operate', (c) => c.accounts.list()],
  ['a rate limit', 'operate', (c) => c.accounts.set('billing', { rate: 900 })],
  ['a quota', 'operate', (c) => c.limitPrefix('billing/', 2 ** 20)],
  ['a list of locks', 'operate', (c) => Array.fromAsync(c.listLocks())],
  ['the holders of a lock', 'operate', (c) => c.lockStatus('billing/job')],
  ['the samples', 'operate', (c) => Citizen.glance(c, {}, 'samples')],
  ['a read', null, (c) => c.get('billing/a')],
  ['a list', null, (c) => c.page({ prefix: '' })],
  ['a watch', null, (c) => c.watch({ prefix: '' }).next()],
  ['a put', null, (c) => c.put('billing/a', '2')],
  ['a delete', null, (c) => c.delete('billing/a')],
  ['a lock', null, (c) => c.acquire('billing/other')],
  ['the memory limit', null, (c) => c.limitMemory(2 ** 26)],
  ['a pause', null, (c) => c.pauseLaw()],
  ['the end of a pause', null, (c) => c.resumeLaw()],
  ['a change of the roll', null, (c) => c.changeRoll({ remove: [island.follower.name] })],
  ['a new account', null, (c) => c.accounts.add('mine', { write: [''] })],
  ['a prefix for itself', null, (c) => c.accounts.set('ada', { write: [''], rate: 5 })],
  ['a right for itself', null, (c) => c.accounts.set('ada', { backup: true, operate: true })],
  ['the URL of an account', null, (c) => c.accounts.access('billing')],
  ['a rotation', null, (c) => c.accounts.rotate('billing')],
  ['a removal', null, (c) => c.accounts.remove('billing')],
  ['freeing a lock', 'operate', free],
  ['choosing the president', 'operate', (c) => c.preside(island.follower.name)],
]

test.each(['backup', 'operate'] as const)('the right %s allows its calls, and no others', async (right) => {
  const ada = clientOf(await add('ada', { [right]: true }))
  const ended: string[] = []
  for (const [what, , call] of CALLS)
    ended.push(
      `${what}: ${await done(
        call(ada).then(
          () => 'done',
          ({ code }) => code,
        ),
      )}`,
    )
  expect(ended).toEqual(CALLS.map(([what, needed]) => `${what}: ${needed === right ? 'done' : 'FORBIDDEN'}`))
  const logged = island.names.flatMap((name) => island.host(name).lines).filter(({ event }) => event === 'right used')
  const actions =
    right === 'backup' ? [/make a backup/, /download/] : [/account billing/, /limitPrefix/, /free/, /president/]
  for (const action of actions)
    expect(logged).toContainEqual(expect.objectContaining({ account: 'ada', action: expect.stringMatching(action) }))
})

test('an operator sees all teams and the state of the law, but no salt or digest', async () => {
  const secret = await add('ada', { operate: true })
  await done(admin.limitPrefix('billing/', 2 ** 20))
  const { accounts } = await done(clientOf(secret).accounts.list())
  expect(accounts).toMatchObject([
    { name: 'ada', operate: true },
    { name: 'billing', clients: [{}], quotas: [{ prefix: 'billing/' }] },
  ])
  const { status, decrees = [] } = await done(Citizen.glance(clientOf(secret), {}))
  expect([status.law, status.lawState, status.rightsDigest, decrees]).toEqual([null, 'good', undefined, []])
  const raw = island.rawWith(secret)
  raw.say({ type: 'accounts', id: 1, left: 5_000, from: '', hidesSalts: true })
  raw.say({ type: 'accounts', id: 2, left: 5_000, from: '' })
  await island.pass(2_000)
  const [page, refusal] = [1, 2].map((id) => raw.replies.find((reply) => reply.id === id))
  expect([textOf(page.body).includes('billing/'), /[0-9a-f]{32}/.test(textOf(page.body))]).toEqual([true, false])
  expect(refusal).toMatchObject({ code: 'FORBIDDEN' })
})

test('an operator downloads no snapshot, and a backup host sees only its own clients', async () => {
  await done(backup(admin))
  const { president, follower } = island
  const raw = island.rawWith(await add('ada', { operate: true }), president)
  const id = raw.ask({ type: 'saved', left: 5_000, decree: president.status.snapshot?.decree ?? 0, offset: 0 })
  expect(await raw.reply(id)).toMatchObject({ code: 'FORBIDDEN' })
  const host = island.rawWith(await add('host', { backup: true }), follower)
  await island.pass(1_000)
  const { body } = await host.reply(host.ask({ type: 'status', clients: {} }))
  expect(['"host"', '"billing"'].map((name) => textOf(body).includes(name))).toEqual([true, false])
})

test('the priest names the sender of a limit, whatever the request says', async () => {
  const raw = island.rawWith(await add('ada', { operate: true }), island.president)
  const limits = { rate: 7, bandwidth: null }
  const change = accountChangeText({ kind: 'account', after: 99, name: 'billing', limits, owner: 'billing', stamp: 1 })
  raw.say({ type: 'accounts', id: 1, left: 5_000, change })
  await island.pass(2_000)
  const { decrees = [] } = await done(Citizen.glance(admin, {}))
  expect(decrees.at(-1)?.[1]).toMatch(/limit the account billing .*7.* by ada$/)
})

test('an operator sends no other change of an account than its limits', async () => {
  const raw = island.rawWith(await add('ada', { operate: true }), island.president)
  const all = { read: [], write: [''], rate: null, bandwidth: null, salts: ['a'.repeat(64)] }
  for (const terms of [all, null]) {
    const change = accountChangeText({ kind: 'account', after: 99, name: 'billing', terms })
    expect(await raw.reply(raw.ask({ type: 'accounts', left: 5_000, change }))).toMatchObject({ code: 'FORBIDDEN' })
  }
})

test('a right that is taken away ends at once, also at a priest that does not know of it', async () => {
  const secret = await add('ada', { operate: true, backup: true })
  const [lagging, { president }] = [island.follower, island]
  const ada = island.as('', lagging, { secret, deadlineMs: 1_000 })
  await done(ada.limitPrefix('billing/', 2 ** 20))
  lagging.syncMs = () => 60_000
  const changed = await done(admin.accounts.set('ada', { operate: false, backup: false }))
  expect(changed).toMatchObject({ isNarrowed: true, lost: { operate: true, backup: true } })
  const { applied } = president.status
  for (const call of [
    () => ada.limitPrefix('billing/', 1),
    () => ada.accounts.set('billing', { rate: 1 }),
    () => ada.preside(lagging.name),
    () => ada.backup({ deadlineMs: 1_000 }).next(),
  ])
    expect(await failure(island, call())).toMatchObject({ code: expect.not.stringMatching('FORBIDDEN') })
  expect(lagging.status.applied).toBeLessThan(changed.decree)
  expect([island.president, president.status.applied]).toEqual([president, applied])
})

test.each<[string, () => Promise<unknown>, left: object[]]>([
  ['its removal', () => admin.accounts.remove('ada'), []],
  ['the loss of its right', () => admin.accounts.set('ada', { operate: false }), [{ rate: 1e6 }]],
  ['a rotation', () => admin.accounts.rotate('ada'), [{ rate: 1e6, isRotating: true }]],
])('an operator that keeps setting its own limit does not hold up %s', async (_, change, left) => {
  const raw = island.rawWith(await add('ada', { operate: true }), island.president)
  const limit = accountChangeText({ kind: 'account', after: 1e9, name: 'ada', limits: { rate: 1e6, bandwidth: null } })
  island.delayMs = () => 5
  let isOver = false
  const flood = () => {
    if (isOver || raw.closed !== null) return
    raw.ask({ type: 'accounts', left: 5_000, change: limit })
    island.clock.after(5, flood)
  }
  flood()
  await island.pass(100)
  await done(change())
  isOver = true
  const { accounts } = await done(admin.accounts.list())
  expect(accounts.filter(({ name }) => name === 'ada')).toMatchObject(left)
})

test('a download is logged once, even if it skips the start of the backup', async () => {
  const secret = await add('ada', { backup: true })
  await done(backup(admin))
  const { president } = island
  const [raw, decree] = [island.rawWith(secret, president), president.status.snapshot?.decree ?? 0]
  for (const offset of [0, 10])
    expect(await raw.reply(raw.ask({ type: 'saved', left: 5_000, decree, offset }))).toMatchObject({ type: 'answer' })
  expect(president.lines.filter(({ event }) => event === 'right used')).toMatchObject([{ account: 'ada' }])
})

test('below level 11 the rights are refused with the way forward, and a limit can still be set', async () => {
  island.closeCitizens()
  island = await RightsIsland.with({}, () => ({ holdLevel: 10 }), 10)
  admin = island.as('shared', island.president, { learn: true })
  await add('billing', { write: ['billing/'], operate: false })
  const refusal = await failure(island, admin.accounts.set('billing', { operate: true }))
  expect(refusal).toEqual(said('BAD_REQUEST', 'none', /level 11/))
  expect((await done(admin.accounts.set('billing', { rate: 5 }))).account.rate).toBe(5)
})
