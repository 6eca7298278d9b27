import { setTimeout as sleep } from 'node:timers/promises'
import { type AccountSettings, askClients, Citizen } from '@paxon/citizen'
import { OFFERED_SESSIONS_LEVEL } from '@paxon/law'
import { httpToken } from '@paxon/messenger'
import { chanceOf } from '../../../testing/chance.ts'
import { eventually, soon } from '../../../testing/eventually.js'
import { type Answer, HttpIsland, head, refused, SECRET } from '../../../testing/http/http-island.ts'
import { memoryInUse } from '../../../testing/memory.ts'
import { Callers } from '../src/callers.ts'
import { LimitedWrites } from '../src/limited-writes.ts'
import type { HttpLimits } from '../src/limits.ts'

// Some cases need about 10 s of a processor.
jest.setTimeout(120_000)

const MIB = 1024 * 1024
const LIMITED = { status: 503, json: { error: { code: 'OVERLOADED', outcome: 'none', reason: 'account-limit' } } }
/** With this deadline a write could pass behind megabytes, so only the room decides whether it may wait. */
const PATIENT = { deadlineMs: 3_600_000 }

let island: HttpIsland
let admin: Citizen
const clients: Citizen[] = []
afterEach(async () => {
  jest.restoreAllMocks()
  for (const client of clients.splice(0)) client.close()
  await island.stop()
})

const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))
const stored = async (key: string) => (await admin.get(key)).value
const limitedCount = async () => Number(await island.metric('paxon_account_limited_total'))
const lift = (name: string) => admin.accounts.set(name, { rate: null, bandwidth: null })

async function start(limits: Partial<HttpLimits> = {}, priests = 1, holdLevel?: number): Promise<void> {
  island = await HttpIsland.start({ secret: SECRET, limits, priests, priest: { holdLevel } })
  admin = new Citizen({ at: island.priest.address.citizens, secret: SECRET })
  clients.push(admin)
}

async function team(name: string, limits: AccountSettings = {}) {
  const { secret } = await admin.accounts.add(name, { write: [`${name}/`], ...limits })
  const headers = { authorization: `Bearer ${httpToken(secret)}` }
  const post = (route: string, given: object, init: RequestInit = {}) => {
    const answer = island.post(route, given, { headers, ...init })
    // A test that fails leaves its requests open.
    answer.catch(() => {})
    return answer
  }
  return {
    headers,
    post,
    put: (value: string, more = {}) => post('put', { key: `${name}/a`, value, ...more }),
    /** A request whose caller can leave. */
    raw(route: string, given: object) {
      const body = JSON.stringify(given)
      const lines = [`authorization: ${headers.authorization}`, `content-length: ${body.length}`]
      return island.raw(head(`POST /v1/${route}`, ...lines) + body)
    },
    client() {
      const client = new Citizen({ at: island.priest.address.citizens, secret, learn: false })
      clients.push(client)
      return client
    },
  }
}

/** An account that has a lease, and cannot write for a minute. */
async function inDebt(name = 'reports') {
  const account = await team(name, { bandwidth: 1_000 })
  const { lease } = (await account.post('lease', { ttlMs: 60_000 })).json
  await account.put('x'.repeat(60_000))
  return { ...account, lease }
}

/** Waits until all but so many have their answers. @returns those answers */
async function allBut(count: number, requests: Promise<Answer>[]): Promise<Answer[]> {
  const answers: Answer[] = []
  for (const request of requests) request.then((answer) => answers.push(answer)).catch(() => {})
  await eventually('the refusals', () => answers.length >= requests.length - count, 3_000)
  return [...answers]
}

/** Waits until the door holds these requests up, which were sent in this iteration. */
async function waiting(requests: Promise<Answer>[]): Promise<Promise<Answer>[]> {
  const enter = jest.spyOn(LimitedWrites.prototype, 'enter').mockClear()
  await eventually('writes that wait', () => enter.mock.calls.length >= requests.length, 3_000)
  return requests
}

async function expectToPass(name: string, requests: Promise<Answer>[]): Promise<void> {
  await lift(name)
  expect((await Promise.all(requests)).flatMap(({ json }) => json.error ?? [])).toEqual([])
}

describe('a write that cannot start before its deadline', () => {
  test('is refused at once, unlike a patient one, a lock, a lease and a release', async () => {
    await start()
    const reports = await inDebt()
    await admin.accounts.set('reports', { rate: 1 })
    const ahead = await waiting(many(70, () => reports.put('1', PATIENT)))
    const answer = await soon('the refusal', reports.post('increment', { key: 'reports/n' }), 3_000)
    expect(answer).toMatchObject(LIMITED)
    expect(answer.headers.get('retry-after')).toBe('70')
    const spared = await waiting([
      reports.put('1', { deadlineMs: 80_000 }),
      reports.post('lock', { name: 'reports/lock' }),
      reports.post('lease', {}),
      reports.post('get', { key: 'reports/n', level: 'decree' }),
      reports.post('end', { lease: reports.lease }),
    ])
    await expectToPass('reports', [...ahead, ...spared])
    expect(await stored('reports/n')).toBeNull()
  })

  test('is not one behind writes that have passed', async () => {
    await start()
    const reports = await inDebt()
    await expectToPass('reports', await waiting([reports.put('x'.repeat(60_000), PATIENT)]))
    await admin.accounts.set('reports', { bandwidth: 1_000 })
    await expectToPass('reports', await waiting([reports.put('1')]))
  })

  test('is not one behind escapes, which the limit does not count', async () => {
    await start()
    const reports = await inDebt()
    const body = `{"key":"reports/a","value":"${'\\u00fc'.repeat(3_000)}"}`
    const ahead = await waiting([reports.post('put', {}, { body })])
    await expectToPass('reports', [...ahead, ...(await waiting([reports.put('1')]))])
  })

  test('is not a small one that overtakes uploads', async () => {
    await start()
    const reports = await inDebt()
    const uploads = await waiting(many(4, () => reports.put('x'.repeat(600_000), PATIENT)))
    // Two uploads fill the share of their program, and take 1,200 s.
    const enough = { deadlineMs: 1_300_000 }
    const small = await waiting([reports.put('1', enough)])
    expect(await soon('the refusal', reports.put('x'.repeat(10_000), enough), 3_000)).toMatchObject(LIMITED)
    await expectToPass('reports', [...uploads, ...small])
  })

  test('is not one behind an upload that will expire while the debt is paid', async () => {
    await start()
    const reports = await inDebt()
    const upload = await waiting([reports.put('x'.repeat(500_000))])
    await expectToPass('reports', [...upload, ...(await waiting([reports.put('1', { deadlineMs: 70_000 })]))])
  })

  test('is not one behind an upload that will expire during a debt of another client', async () => {
    await start()
    const reports = await team('reports', { bandwidth: 1_000 })
    await reports.client().put('reports/a', 'x'.repeat(60_000))
    const upload = await waiting([reports.put('x'.repeat(500_000))])
    await expectToPass('reports', [...upload, ...(await waiting([reports.put('1', { deadlineMs: 70_000 })]))])
  })

  test('is not one behind the writes of another program, whose callers may leave', async () => {
    await start()
    const reports = await inDebt()
    const ahead = await waiting([reports.put('x'.repeat(60_000), PATIENT)])
    const headers = { ...reports.headers, 'user-agent': 'billing' }
    const other = await waiting([reports.post('increment', { key: 'reports/n' }, { headers })])
    await expectToPass('reports', [...ahead, ...other])
  })

  test('is not one in a line that callers leave before their deadline', async () => {
    await start()
    const reports = await inDebt()
    const leaving = new AbortController()
    void (await waiting([reports.post('increment', { key: 'reports/n', ...PATIENT }, { signal: leaving.signal })]))
    const ahead = await waiting([reports.put('x'.repeat(60_000), PATIENT)])
    const leave = jest.spyOn(LimitedWrites.prototype, 'leave')
    leaving.abort()
    await eventually('the end of the first write', () => leave.mock.calls.length > 0)
    await expectToPass('reports', [...ahead, ...(await waiting([reports.put('1')]))])
  })
})

describe('limited writes', () => {
  test('have their own room for bodies, and those that fit pass later', async () => {
    await start({ bodiesBytesMax: 2 * MIB })
    const [reports, shop] = [await inDebt(), await team('shop')]
    const writes: Promise<Answer>[] = []
    for (let i = 0; i < 30; i++) {
      writes.push(reports.put('x'.repeat(100_000), PATIENT))
      expect(await shop.put('x'.repeat(100_000))).toMatchObject({ status: 200 })
    }
    for (const answer of await allBut(20, writes)) expect(answer).toMatchObject(LIMITED)
    expect(await shop.put('x'.repeat(MIB))).toMatchObject({ status: 200 })
    await lift('reports')
    expect((await Promise.all(writes)).filter(({ status }) => status === 200)).toHaveLength(20)
    expect(await island.metric('paxon_refused_total{code="OVERLOADED"}')).toBe(0)
  })

  test.each([
    ['increment', { key: 'reports/n' }],
    ['lock', { name: 'reports/lock' }],
    ['get', { key: 'reports/n', level: 'decree' }],
    ['end', { lease: 1 }],
  ])('leave half of the connections, also as %s', async (route, given) => {
    await start({ connectionsMax: 20 })
    const [reports, shop] = [await inDebt(), await team('shop')]
    const writes: Promise<Answer>[] = []
    for (let i = 0; i < 30; i++) {
      writes.push(reports.post(route, given))
      expect(await shop.put('1')).toMatchObject({ status: 200 })
    }
    for (const answer of await allBut(10, writes)) expect(answer).toMatchObject(LIMITED)
    expect(await soon('a release', reports.post('end', { lease: reports.lease }), 2_000)).toMatchObject({ status: 200 })
    await admin.accounts.remove('reports')
    await Promise.allSettled(writes)
  })

  test('of the account that holds most make room for those of another, and one of any size fits', async () => {
    await start({ bodiesBytesMax: MIB })
    const [most, less] = [await inDebt('most'), await inDebt('less')]
    const mosts = many(10, () => most.put('x'.repeat(100_000), PATIENT))
    await eventually('refusals', async () => (await limitedCount()) > 4)
    mosts.push(most.put('x'.repeat(100_000), PATIENT))
    await allBut(10, mosts)
    const lesses = many(2, () => less.put('x'.repeat(100_000), PATIENT))
    await allBut(8, mosts)
    await Promise.all([lift('most'), lift('less')])
    expect((await Promise.all(lesses)).map(({ status }) => status)).toEqual([200, 200])
    await Promise.all(mosts)
    const [large, before] = [await inDebt('large'), await limitedCount()]
    const write = large.put('x'.repeat(0.9 * MIB))
    await eventually('refusals', async () => (await limitedCount()) > before + 1)
    await lift('large')
    expect(await write).toMatchObject({ status: 200 })
  })

  test('are not sent again once their callers have left, but a release is', async () => {
    await start()
    const reports = await inDebt()
    const key = 'reports/left'
    const callers = await Promise.all([
      reports.raw('increment', { key }),
      reports.raw('cas', { key, ifAbsent: true, to: '1' }),
      reports.raw('transact', { then: [{ increment: key }] }),
      reports.raw('put', { key, value: 'x'.repeat(10_000) }),
      reports.raw('lease', {}),
      reports.raw('lock', { name: key }),
    ])
    await eventually('refusals', async () => (await limitedCount()) > 8)
    callers.push(await reports.raw('end', { lease: reports.lease }))
    for (const { socket } of callers) socket.end()
    await Promise.all(callers.map((caller) => caller.closed()))
    await eventually('the release', async () => (await reports.post('renew', { lease: reports.lease })).status === 410)
    const { decree } = await lift('reports')
    // Writes of one client pass in their order, so nothing is left behind this one.
    expect((await reports.put('1')).json.decree).toBe(decree + 1)
  })

  test('are not sent again if their callers have left before the first refusal', async () => {
    await start({}, 1, OFFERED_SESSIONS_LEVEL - 1)
    const reports = await team('reports', { bandwidth: 1_000 })
    let goOn = () => {}
    const library = reports.client()
    await library.put('reports/a', '1')
    island.disksGoOn = new Promise((resolve) => {
      goOn = resolve
    })
    // At this level the door's session is opened only when the disk goes on, and the account is in debt by then.
    const caller = await reports.raw('increment', { key: 'reports/left' })
    await island.metricBecomes('paxon_requests_total{kind="session"}', 2)
    const large = library.put('reports/a', 'x'.repeat(60_000))
    await island.metricBecomes('paxon_requests_total{kind="petition"}', 2)
    caller.socket.end()
    await caller.closed()
    goOn()
    await large
    await eventually('a refusal', async () => (await limitedCount()) > 0)
    await lift('reports')
    await reports.put('1')
    expect(await stored('reports/left')).toBeNull()
  })

  test('get 503 with Retry-After, at their deadline or behind large ones, and hold up no list', async () => {
    await start()
    const reports = await inDebt()
    const alone = await reports.put('1', { deadlineMs: 300 })
    expect(alone).toMatchObject(LIMITED)
    // The debt takes a minute to pay.
    expect(Number(alone.headers.get('retry-after'))).toBeGreaterThan(45)
    const ahead = await waiting(many(2, () => reports.put('x'.repeat(900_000), PATIENT)))
    for (const value of ['1', 'x'.repeat(10_000)]) {
      const answer = await reports.put(value, { deadlineMs: 300 })
      expect(answer).toMatchObject(LIMITED)
      expect(answer).toMatchObject(refused(503, 'OVERLOADED', /reports is limited to 1000 bytes/))
      expect(answer.headers.get('retry-after')).toBe('1801')
    }
    expect(await reports.post('list', { prefix: 'reports/b', deadlineMs: 1_000 })).toMatchObject({ status: 200 })
    await lift('reports')
    await Promise.all(ahead)
  })
})

test('the write of an account within its limit passes although its caller has left', async () => {
  await start()
  const shop = await team('shop', { rate: 100 })
  let goOn = () => {}
  island.disksGoOn = new Promise((resolve) => {
    goOn = resolve
  })
  const caller = await shop.raw('increment', { key: 'shop/n' })
  await island.metricBecomes('paxon_requests_total{kind="petition"}', 1)
  caller.socket.end()
  await caller.closed()
  goOn()
  await eventually('the write', async () => (await stored('shop/n')) === '1')
})

test('a write that the limit has held up counts as limited, although its caller gets no refusal', async () => {
  await start()
  const shop = await team('shop', { bandwidth: 1 })
  await shop.put('x'.repeat(1_000))
  const held = shop.put('late')
  await eventually('a second try', async () => (await limitedCount()) > 1)
  await lift('shop')
  await held
  const list = await askClients(new Map([['alpha', admin]]), {})
  expect(list.clients.find(({ via }) => via === 'http')?.total).toMatchObject({ passed: 2, limited: 1, refusals: 0 })
})

test('what the door refuses for want of room counts as load', async () => {
  await start({ bodiesBytesMax: 0 })
  expect(await island.post('put', { key: 'k', value: 'x'.repeat(2_000) })).toMatchObject(refused(503, 'OVERLOADED'))
  expect(await island.metric('paxon_refused_total{code="OVERLOADED"}')).toBe(1)
})

test.each([1, 2])('an account that floods by each way in harms nobody, with seed %d', async (seed) => {
  const limits = { bodiesBytesMax: 8 * MIB, connectionsMax: 100 }
  // This stops the process for so long that locks and streams could end, so it comes before and after them.
  const before = memoryInUse()
  await start(limits, 3)
  // The first seed has its door at the president, and the second at a follower.
  await admin.preside(island.priests[seed - 1]?.name ?? '')
  const chance = chanceOf(seed)
  const [flood, shop] = [await team('flood'), await team('shop')]
  const [library, neighbour] = [flood.client(), shop.client()]
  const held = await Promise.all([
    ...many(3, (i) => library.acquire(`flood/lock-${i}`, { ttlMs: 3_000 })),
    neighbour.acquire('shop/lock', { ttlMs: 3_000 }),
  ])
  const { lease, token } = (await flood.post('lock', { name: 'flood/http', ttlMs: 3_000 })).json
  const watching = head('GET /v1/watch?key=flood/mark', `authorization: ${flood.headers.authorization}`)
  const watches = await Promise.all(many(3, () => island.raw(watching)))
  await Promise.all(watches.map((watch) => watch.gets('"state"')))
  const mirror = await library.mirror({ prefix: 'flood/mark' })
  await admin.accounts.set('flood', { rate: 10, bandwidth: 20_000 })

  const large = 'x'.repeat(200_000)
  const ways: ((value: string) => Promise<unknown>)[] = [
    (value) => flood.put(value, PATIENT),
    (value) => island.ask('/v1/keys/flood/a', { method: 'PUT', headers: flood.headers, body: value }),
    (value) =>
      island.ask('/v1/keys/flood/a', { method: 'PUT', headers: { ...flood.headers, 'if-match': '*' }, body: value }),
    (to) => flood.post('cas', { key: 'flood/a', ifAbsent: true, to, ...PATIENT }),
    (value) => flood.post('transact', { then: [{ put: 'flood/a', value }], ...PATIENT }),
    (value) => flood.post('put', { key: 'flood/a', value }, { signal: AbortSignal.timeout(200) }),
    () => flood.post('lease', {}),
    () => flood.post('lock', { name: 'flood/wanted', waitMs: 0 }),
    () => flood.post('get', { key: 'flood/none', level: 'decree' }),
    (value) => library.put('flood/a', value.slice(0, 20_000)),
    () => library.increment('flood/n'),
    () => library.update('flood/u', (old) => `${Number(old) + 1}`),
    () => library.atomically(async (tx) => tx.put('flood/t', `${Number(await tx.get('flood/t')) + 1}`)),
  ]
  const bodies = { now: 0, most: 0 }
  const { takeRoom } = Callers.prototype
  jest.spyOn(Callers.prototype, 'takeRoom').mockImplementation(function (this: Callers, bytes, earlier) {
    const hasRoom = takeRoom.call(this, bytes, earlier)
    bodies.now += bytes
    bodies.most = Math.max(bodies.most, bodies.now)
    return hasRoom
  })
  const floods: Promise<unknown>[] = []
  for (let round = 0; round < 50; round++) {
    for (let i = 0; i < 8; i++)
      floods.push(ways[Math.floor(chance() * ways.length)]?.(chance() < 0.5 ? large : '1').catch(() => {}) ?? sleep(0))
    const value = chance() < 0.5 ? large : '1'
    const [put, renewal] = await Promise.all([
      shop.put(value),
      flood.post('renew', { lease, token }),
      neighbour.put('shop/b', value),
    ])
    expect([put.json.error, renewal.json.error]).toEqual([undefined, undefined])
  }
  const releases = [flood.post('end', { lease }).then(({ json }) => json.ended), ...held.map((lock) => lock.release())]
  expect(await soon('the releases', Promise.all(releases), 2_000)).toEqual(many(5, () => true))
  await admin.put('flood/mark', 'still watched')
  await Promise.all(watches.map((watch) => watch.gets('still watched')))
  await eventually('the mirror', () => mirror.get('flood/mark') !== undefined)
  // BOUNDS gives 48 MiB of the heap to clients. Here three priests and all their callers have to share that.
  expect(bodies.most).toBeLessThan(1.5 * limits.bodiesBytesMax)
  await eventually('room for others', () => bodies.now <= limits.bodiesBytesMax, 2_000)
  expect(memoryInUse().heapUsed - before.heapUsed).toBeLessThan(48 * MIB)
  mirror.close()
  library.close()
  await admin.accounts.remove('flood')
  await Promise.all(floods)
})
