import { Citizen } from '@paxon/citizen'
import { getQuestion, putBody, stealBody, unlockBody } from '@paxon/law'
import { httpToken } from '@paxon/messenger'
import { LEVELS, type ParliamentError } from '@paxon/wire'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, rightsOf, SECRET, secretOf } from '../../../../testing/citizen/rights-island.ts'
import { HttpIsland } from '../../../../testing/http/http-island.ts'
import { ROUTES } from '../../../../testing/internals.ts'

/** Every request against every kind of right. All keys and locks of the rows begin with `a/`. */

const PREFIXES = {
  nothing: {},
  elsewhere: { write: ['a/b/', 'b/'] },
  reader: { read: ['a/'] },
  writer: { write: ['a/'] },
  everywhere: { write: [''] },
}
const HOLDERS = [...Object.keys(PREFIXES), 'shared']

/** What a request may need, and whose secrets have it. */
const ALLOWED = {
  nothing: HOLDERS,
  'to write anywhere': ['elsewhere', 'writer', 'everywhere', 'shared'],
  'to read': ['reader', 'writer', 'everywhere', 'shared'],
  'to write': ['writer', 'everywhere', 'shared'],
  'all keys': ['everywhere', 'shared'],
  'the shared secret': ['shared'],
}

type Row = readonly [what: string, needs: keyof typeof ALLOWED, call: (citizen: Citizen) => Promise<unknown>]

async function first(items: AsyncIterator<unknown, unknown>): Promise<void> {
  await items.next()
  await items.return?.()
}

/** A cursor of another parliament leads to a gap, which ends the call. */
async function consumeOnce(citizen: Citizen, prefix: string): Promise<void> {
  const stop = new AbortController()
  const name = `a/cursor of ${prefix}`
  await citizen.put(name, `p${'f'.repeat(32)}.1`)
  await citizen.consume(name, { prefix }, () => {}, { signal: stop.signal, onGap: () => stop.abort() })
}

const atEachLevel = (call: (citizen: Citizen, options: object) => Promise<unknown>): Row[] =>
  LEVELS.map((level) => [level, 'to read', (c) => call(c, level === 'at-least' ? { atLeast: 1 } : { level })])

const NEVER = { key: 'a/none', is: 'never' }

/** A call of the library that is missing here does not compile, and fails the last test. Three need another law. */
const LIBRARY: Readonly<
  Record<
    Exclude<keyof Citizen, symbol | 'close' | 'inTouch' | 'onTouch' | 'setTls' | 'law' | 'pauseLaw' | 'resumeLaw'>,
    readonly Row[]
  >
> = {
  put: [
    ['a key', 'to write', (c) => c.put('a/k', '1')],
    ['a key that expires', 'to write', (c) => c.put('a/k', '1', { ttlMs: 60_000 })],
    ['a key that only begins like the prefix', 'all keys', (c) => c.put('a', '1')],
  ],
  delete: [['a key', 'to write', (c) => c.delete('a/k')]],
  putAll: [['a key', 'to write', (c) => c.putAll([['a/k', '1']])]],
  deletePrefix: [
    ['a prefix', 'to write', (c) => c.deletePrefix('a/')],
    ['a wider prefix', 'all keys', (c) => c.deletePrefix('a')],
  ],
  cas: [['with a condition that fails', 'to write', (c) => c.cas('a/k', { if: 'never', to: '1' })]],
  update: [['a key', 'to write', (c) => c.update('a/k', () => '2')]],
  expire: [['a key', 'to write', (c) => shared.put('a/e', '1').then(() => c.expire('a/e', { ttlMs: 60_000 }))]],
  waitFor: [['a prefix', 'to read', (c) => c.waitFor({ prefix: 'a/' }, () => true)]],
  atomically: [
    ['a read', 'to read', (c) => c.atomically((tx) => tx.get('a/k'))],
    ['a write', 'to write', (c) => c.atomically((tx) => tx.put('a/k', '2'))],
  ],
  json: [['a put', 'to write', (c) => c.json('a/').put('k', 2)]],
  increment: [['a key', 'to write', (c) => c.increment('a/n')]],
  get: atEachLevel((c, options) => c.get('a/k', options)),
  transact: [
    ['a condition on a value', 'to read', (c) => c.transact({ if: [NEVER], then: [] })],
    ['a condition on a version', 'to read', (c) => c.transact({ if: [{ key: 'a/k', version: 1 }], then: [] })],
    ['a condition on a counter', 'to read', (c) => c.transact({ if: [{ key: 'a/n', below: 1 }], then: [] })],
    ['a condition on a lock', 'to read', (c) => c.transact({ if: [{ held: 'a/l', token: 1 }], then: [] })],
    ['a later condition', 'all keys', (c) => c.transact({ if: [NEVER, { key: 'z', is: null }], then: [] })],
    ['get', 'to read', (c) => c.transact({ then: [{ get: 'a/k' }] })],
    ['put', 'to write', (c) => c.transact({ then: [{ get: 'a/k' }, { put: 'a/k', value: '' }] })],
    ['increment', 'to write', (c) => c.transact({ then: [{ increment: 'a/n' }] })],
    ['delete', 'to write', (c) => c.transact({ then: [{ delete: 'a/k' }] })],
    ['deletePrefix', 'to write', (c) => c.transact({ then: [{ deletePrefix: 'a/' }] })],
    ['a wider deletePrefix', 'all keys', (c) => c.transact({ then: [{ deletePrefix: 'a' }] })],
    ['a "then" that is not taken', 'to write', (c) => c.transact({ if: [NEVER], then: [{ delete: 'a/k' }] })],
    ['an "else" that is not taken', 'to write', (c) => c.transact({ then: [], else: [{ delete: 'a/k' }] })],
  ],
  list: [
    ['a prefix', 'to read', (c) => first(c.list({ prefix: 'a/' }))],
    ['a wider prefix', 'all keys', (c) => first(c.list({ prefix: 'a' }))],
    ['everything', 'all keys', (c) => first(c.list({}, { values: false }))],
  ],
  page: [
    ['from this priest', 'to read', (c) => c.page({ prefix: 'a/' }, { level: 'local' })],
    ['a range', 'to read', (c) => c.page({ from: 'a/c', to: 'a/x' })],
    ['a range up to the end of the prefix', 'to read', (c) => c.page({ from: 'a/', to: 'a0' })],
    ['a range beyond it', 'all keys', (c) => c.page({ from: 'a/', to: 'a00' })],
    ['a range that begins before it', 'all keys', (c) => c.page({ from: 'a', to: 'a/x' })],
    ['a range from one prefix to another', 'all keys', (c) => c.page({ from: 'a/b/', to: 'b/x' })],
    ['a range without an end', 'all keys', (c) => c.page({ from: 'a/' })],
  ],
  watch: [
    ['a key', 'to read', (c) => first(c.watch({ key: 'a/k' }))],
    ['a prefix', 'to read', (c) => first(c.watch({ prefix: 'a/' }))],
    ['after a decree', 'to read', (c) => first(c.watch({ prefix: 'a/' }, { after: 0 }))],
    ['a wider prefix', 'all keys', (c) => first(c.watch({ prefix: 'a' }))],
  ],
  mirror: [
    [
      'a prefix',
      'to read',
      async (c) => {
        const mirror = c.mirror({ prefix: 'a/' })
        await mirror.ready
        mirror.close()
      },
    ],
  ],
  lease: [['and its end', 'to write anywhere', async (c) => (await c.lease()).end()]],
  lock: [
    ['a name', 'to write', (c) => c.lock('a/l', () => {})],
    ['as a reader', 'to write', (c) => c.lock('a/l', () => {}, { mode: 'shared' })],
  ],
  lead: [['a name', 'to write', (c) => c.lead('a/l', () => {})]],
  register: [['a key', 'to write', (c) => c.register('a/me', '').then(({ end }) => end())]],
  consume: [
    ['a prefix', 'to write', (c) => consumeOnce(c, 'a/in/')],
    ['another prefix', 'all keys', (c) => consumeOnce(c, 'z/')],
  ],
  runOnce: [['whose note is outside of the prefix', 'all keys', (c) => c.runOnce('a/job', () => {})]],
  locks: [
    ['a steal', 'to write', (c) => c.locks.request('a/l', { steal: true }, () => {})],
    ['a query of a prefix', 'to read', (c) => c.locks.query({ prefix: 'a/' })],
    ['a query of all', 'all keys', (c) => c.locks.query()],
  ],
  listLocks: [
    ['a prefix', 'to read', (c) => first(c.listLocks({ prefix: 'a/' }))],
    ['all', 'all keys', (c) => first(c.listLocks())],
  ],
  freeLock: [['a holder', 'to write', (c) => c.freeLock('a/l', { token: 1, lease: 1 })]],
  acquire: [['without waiting', 'to write', async (c) => (await c.acquire('a/l', { waitMs: 0 }))?.release()]],
  leaders: [['of a lock', 'to read', (c) => first(c.leaders('a/l'))]],
  history: [
    ['a key', 'to read', (c) => c.history({ key: 'a/k' }).reach()],
    ['a wider prefix', 'all keys', (c) => c.history({ prefix: 'a' }).reach()],
  ],
  past: [
    ['a key', 'to read', (c) => c.past({ key: 'a/k' }, { before: 1 }).next()],
    ['a wider prefix', 'all keys', (c) => c.past({ prefix: 'a' }, { before: 1 }).next()],
  ],
  watchLock: [['a name', 'to read', (c) => first(c.watchLock('a/l'))]],
  lockStatus: atEachLevel((c, options) => c.lockStatus('a/l', options)),
  propose: [
    ['a put', 'to write', (c) => c.propose(putBody('a/k', '1'))],
    ['a steal', 'to write', (c) => c.propose(stealBody('a/l', 1, ''))],
    ['an unlock', 'to write', (c) => c.propose(unlockBody('a/l', 1))],
  ],
  inquire: atEachLevel((c, options) => c.inquire(getQuestion('a/k'), options)),
  status: [['of a priest', 'nothing', (c) => c.status()]],
  roll: [['as it is', 'nothing', (c) => c.roll()]],
  limitPrefix: [['of its own prefix', 'the shared secret', (c) => c.limitPrefix('a/', 2 ** 24)]],
  limitRecords: [['to 128 MiB', 'the shared secret', (c) => c.limitRecords(2 ** 27)]],
  limitMemory: [['to 64 MiB', 'the shared secret', (c) => c.limitMemory(2 ** 26)]],
  backup: [['of everything', 'the shared secret', (c) => first(c.backup())]],
  changeRoll: [['add', 'the shared secret', (c) => wantDelta(c).finally(() => shared.cancelRollChange())]],
  cancelRollChange: [['that waits', 'the shared secret', (c) => wantDelta(shared).then(() => c.cancelRollChange())]],
  preside: [['the president', 'the shared secret', (c) => c.preside(island.president.name)]],
  accounts: [
    ['list', 'the shared secret', (c) => c.accounts.list()],
    [
      'add',
      'the shared secret',
      (c) => c.accounts.add('team', { write: ['a/'] }).then(() => c.accounts.remove('team')),
    ],
  ],
}

/** Asks for a seat for a priest that never comes, and ends as soon as the change waits for it. */
const wantDelta = (citizen: Citizen): Promise<unknown> =>
  new Promise((onWait, fail) => {
    const stop = new AbortController()
    citizen.changeRoll({ add: ['delta'] }, { signal: stop.signal, onWait: () => stop.abort() }).catch((error) => {
      if (stop.signal.aborted) onWait(null)
      else fail(error)
    })
  })

let island: RightsIsland
let shared: Citizen
beforeAll(async () => {
  island = await RightsIsland.with(PREFIXES)
  shared = island.as('shared', island.president)
})
afterAll(() => island.closeCitizens())

describe.each(['president', 'follower'] as const)('at the %s', (at) => {
  const citizens = new Map<string, Citizen>()
  beforeAll(() => {
    for (const name of HOLDERS) citizens.set(name, island.as(name, island[at]))
  })
  const rows = Object.entries(LIBRARY).flatMap(([method, rows]) => rows.map((row) => [method, ...row] as const))

  test.each(rows)('%s, %s, needs %s', async (_method, _what, needs, call) => {
    const found: Record<string, string> = {}
    for (const [name, citizen] of citizens)
      found[name] = await settled(island, call(citizen)).then(
        () => 'allowed',
        ({ code, outcome, message }: ParliamentError) => (message.includes(name) ? `${code} ${outcome}` : message),
      )
    const expected = HOLDERS.map((name) => [name, ALLOWED[needs].includes(name) ? 'allowed' : 'FORBIDDEN none'])
    expect(found).toEqual(Object.fromEntries(expected))
  })
})

test('the table has each call of the library', () => {
  const members = [...Object.getOwnPropertyNames(Citizen.prototype), ...Object.keys(shared)]
  const calls = members.filter(
    (name) => !['constructor', 'close', 'inTouch', 'onTouch', 'setTls', 'law', 'pauseLaw', 'resumeLaw'].includes(name),
  )
  expect(Object.keys(LIBRARY).sort()).toEqual(calls.sort())
})

/** By the name of the route. A text is the rest of the URL, and anything else the body. */
const HTTP: Readonly<Record<string, readonly (readonly [needs: keyof typeof ALLOWED, given: string | object])[]>> = {
  putValue: [
    ['to write', 'a/k?ttlMs=600000'],
    ['all keys', '%61'],
  ],
  getValue: [['to read', 'a%2Fk?level=local']],
  get: [['to read', { key: 'a/k' }]],
  cas: [['to write', { key: 'a/k', if: 'never', to: '1' }]],
  deleteValue: [['to write', 'a/k']],
  put: [['to write', { key: 'a/k', value: '' }]],
  delete: [['to write', { key: 'a/none' }]],
  increment: [['to write', { key: 'a/n', ttlMs: 600_000 }]],
  transact: [
    ['to read', { if: [NEVER], then: [] }],
    ['to write', { then: [{ increment: 'a/n' }, { get: 'a/n' }, { deletePrefix: 'a/x' }, { put: 'a/k', value: '' }] }],
    ['all keys', { then: [], else: [{ get: 'z' }] }],
  ],
  list: [
    ['to read', { prefix: 'a/' }],
    ['all keys', {}],
  ],
  watch: [
    ['to read', '?key=a/k'],
    ['to read', '?prefix=a/&after=0'],
    ['all keys', '?prefix=a'],
  ],
  past: [
    ['to read', '?key=a/k&before=1'],
    ['all keys', '?prefix=a&before=1'],
  ],
  history: [
    ['to read', '?key=a/k'],
    ['to read', '?prefix=a/&after=0'],
    ['all keys', '?prefix=a'],
  ],
  lock: [['to write', { name: 'a/l', mode: 'shared', ttlMs: 600_000 }]],
  lease: [['to write anywhere', {}]],
  // The lease of another entry counts as ended.
  renew: [['nothing', { lease: 1 }]],
  end: [['nothing', { lease: 1 }]],
  lockStatus: [['to read', { name: 'a/l' }]],
  locks: [
    ['to read', '?prefix=a/'],
    ['all keys', ''],
  ],
  unlock: [['to write', { name: 'a/l', token: 1, lease: 1 }]],
  priests: [['nothing', '']],
}

describe('over HTTP', () => {
  let door: HttpIsland
  beforeAll(async () => {
    door = await HttpIsland.start({ secret: SECRET, priest: { rights: rightsOf(PREFIXES) } })
  })
  afterAll(() => door.stop())
  const rows = Object.entries(HTTP).flatMap(([id, rows]) => rows.map((row) => [id, ...row] as const))

  test.each(rows)('%s needs %s: %j', async (id, needs, given) => {
    const { method, path, gives, answerType } = ROUTES.find((route) => route.id === id) as (typeof ROUTES)[number]
    const url = path.replace('{key}', '') + (typeof given === 'string' ? given : '')
    const body = typeof given === 'string' ? null : JSON.stringify(given)
    const found: Record<string, number> = {}
    for (const name of HOLDERS) {
      const headers = { authorization: `Bearer ${httpToken(secretOf(name))}` }
      const answer = await door.open(url, { method, body, headers })
      found[name] = answer.status
      if (!answer.ok || answerType !== 'application/json') await answer.body?.cancel()
      else {
        // The description has each field of the result.
        const result = await answer.json()
        expect(gives.parse(result)).toEqual(result)
      }
    }
    const allowed = id === 'renew' ? 410 : 200
    const expected = HOLDERS.map((name) => [name, ALLOWED[needs].includes(name) ? allowed : 403])
    expect(found).toEqual(Object.fromEntries(expected))
  })

  test('the table has each route', () => {
    expect(Object.keys(HTTP).sort()).toEqual(ROUTES.map(({ id }) => id).sort())
  })
})
