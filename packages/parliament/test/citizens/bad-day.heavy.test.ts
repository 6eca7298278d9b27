import { EventEmitter, once } from 'node:events'
import { Agent, type IncomingMessage, type RequestOptions, request, Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { HeldLock } from '@paxon/citizen'
import { transformSync } from '@swc/core'
import { rateLimit } from 'express-rate-limit'
import { order } from '../../../../examples/inventory/order.js'
import { FencedPurse } from '../../../../examples/lock/purse.js'
import { settled } from '../../../../testing/citizen/citizen.ts'
import { blockOf, moduleOf, run } from '../../../../testing/citizen/manual.ts'
import { aborted } from '../../../../testing/citizen/two-programs.ts'
import { eventually } from '../../../../testing/eventually.js'
import { PaxonStore } from '../../src/entries/express-rate-limit.ts'
import { PaxonCoordinator } from '../../src/entries/node-cron.ts'
import { PaxonProvider } from '../../src/entries/openfeature.ts'
import { type Day, sharedDay } from './shared-day.ts'

/**
 * The recipes of TASKS and SERVICE and their examples keep what their pages promise, whatever fails. The workers of
 * examples/work and the consumers have days of their own, in citizen/test/examples.
 */

const story = sharedDay('PAXON_RETRYING')
const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
/** The moments of the day do not wait for pauses that have grown. Those are tested in citizen/test/examples. */
const hurried =
  ({ pause }: Day) =>
  (ms: number) =>
    pause(Math.min(ms, 1_000))

story('leader election: one instance plans after each trouble', async function* ({ start, outside, values }) {
  const planners = new Set<number>()
  const tooLarge = ['x'.repeat(2 ** 20 + 1)]
  let plan = ''
  const instances = times(3, (me) =>
    start(blockOf('TASKS', 'Leader election'), {
      async nextPlan() {
        await outside.call()
        planners.add(me)
        return tooLarge.pop() ?? plan
      },
    }),
  )
  const wish = (next: string) => {
    plan = next
    planners.clear()
  }
  const check = async () => expect([await values('plan'), planners.size]).toEqual([[plan], 1])
  yield 'what programs call is back'
  await check()
  yield 'the majority has been lost for 15 s'
  wish('second')
  yield 'the majority is back'
  await check()
  yield 'a deploy begins'
  for (const leader of [...planners]) await instances[leader]?.stop()
  wish('third')
  yield 'the deploy is over'
  await check()
  yield 'programs are cut off'
  wish('fourth')
  yield 'programs are back, and the history has moved on'
  expect(await values('plan')).toEqual([plan])
  for (const { stop } of instances) await stop()
})

story('service discovery: the list has the services that live', async function* ({ start, soon, shop }) {
  type Node = { nodes: ReadonlyMap<string, string>; registration: { end(): Promise<void> } }
  const lasting = blockOf('TASKS', 'Service discovery').replace(
    'await registration.end()',
    'return { nodes, registration }',
  )
  const serve = (name: string, host = '10.0.0.1') => start(lasting.replace('ada', name).replace('10.0.0.1', host))
  const [ada, bob, eve] = [serve('ada'), serve('bob'), serve('eve')]
  times(17, (i) => start(lasting.replace('ada', `${i}`), { citizen: bob.citizen }))
  const { nodes } = (await soon(bob.done)) as Node
  await expect(soon(serve('x'.repeat(1_024)).done)).rejects.toMatchObject({ code: 'TOO_LARGE' })
  yield 'the majority is lost'
  const late = serve('late')
  yield 'the majority is back'
  expect([nodes.size, ((await soon(late.done)) as Node).nodes.size]).toEqual([21, 21])
  yield 'a deploy begins'
  await soon(serve('ada', '10.0.0.2').done)
  await soon(((await ada.done) as Node).registration.end())
  eve.citizen.close()
  yield 'the deploy is over'
  expect([nodes.get('nodes/ada'), nodes.has('nodes/eve')]).toEqual(['http://10.0.0.2', false])
  yield 'programs are cut off'
  await soon(shop.register('nodes/elsewhere', ''))
  yield 'programs are back, and the history has moved on'
  expect([nodes.size, nodes.has('nodes/elsewhere')]).toEqual([21, true])
})

story('configuration and flags: a service has the valid values, or knows that it may not', async function* (day) {
  const { start, connect, soon, shop } = day
  // The test plays the operator in place of the example.
  const service = moduleOf('configuration/main')
    .replace(/^ *await (citizen.deletePrefix|settings.put).*/gm, '')
    .replace('CHANGES.shift()', '() => {}')
  function serve() {
    const console = { log: jest.fn(), warn: jest.fn(), error: jest.fn() }
    start(service, { console })
    return {
      uses: () => JSON.parse(console.log.mock.lastCall?.[1] ?? 'null'),
      warning: () => console.warn.mock.lastCall?.[0],
    }
  }
  const settings = Object.fromEntries(times(30, (i) => [`n${i}`, i]))
  await soon(shop.putAll([['config/bad', '{'], ...times(30, (i) => [`config/n${i}`, `${i}`] as const)]))
  const [first, flags] = [serve(), new PaxonProvider(connect(), { prefix: 'config/' })]
  await soon(flags.initialize())
  await expect(flags.resolveNumberEvaluation('bad')).rejects.toMatchObject({ code: 'PARSE_ERROR' })
  yield 'the majority has been lost for 15 s'
  expect([first.uses(), first.warning()]).toEqual([settings, expect.stringContaining('stale')])
  expect(await flags.resolveNumberEvaluation('n1')).toMatchObject({ value: 1, reason: 'STALE' })
  const deployed = serve()
  yield 'the majority is back'
  expect([deployed.uses(), first.warning()]).toEqual([settings, expect.stringContaining('current')])
  yield 'programs are cut off'
  await soon(shop.transact({ then: [{ delete: 'config/n0' }, { put: 'config/n1', value: '-1' }] }))
  yield 'programs are back, and the history has moved on'
  expect(first.uses()).toEqual({ ...settings, n0: undefined, n1: -1 })
  expect(await flags.resolveNumberEvaluation('n1')).toMatchObject({ value: -1, reason: 'STATIC' })
})

for (const [name, code] of Object.entries({
  'running once': blockOf('TASKS', 'Running once'),
  'idempotency keys': /.*runOnce.*/.exec(moduleOf('idempotency/main')),
}))
  story(`${name}: the next caller repeats unfinished work, and then nobody does`, async function* (day) {
    const { start, soon, outside, island } = day
    const call = (id: string, work: (signal: AbortSignal) => unknown) =>
      start(`${code}; return result`, {
        id,
        day: id,
        send: (_: string, signal: AbortSignal) => work(signal),
        charge: ({ signal }: HeldLock) => work(signal),
      })
    const [finish, hang] = [
      jest.fn(() => 'all'),
      jest.fn((signal: AbortSignal) => aborted({ signal }).then(() => 'half')),
    ]
    await expect(soon(call('x'.repeat(1_024), finish).done)).rejects.toMatchObject({ code: 'TOO_LARGE' })
    await expect(soon(call('monday', outside.call).done)).rejects.toThrow('it is down')
    yield 'what programs call is back'
    const cutOff = call('monday', hang)
    await island.until(() => hang.mock.calls.length === 1)
    yield 'the majority is back'
    await expect(soon(cutOff.done)).rejects.toMatchObject({ code: 'LEASE_ENDED' })
    yield 'a deploy begins'
    const old = call('monday', hang)
    await island.until(() => hang.mock.calls.length === 2)
    const callers = times(20, () => call('monday', finish))
    old.citizen.close()
    yield 'the deploy is over'
    expect(await soon(Promise.all(callers.map(({ done }) => done)))).toEqual(times(20, () => 'all'))
    for (const { citizen } of callers) citizen.close()
    yield 'programs are back, and the history has moved on'
    expect([await soon(call('monday', finish).done), finish.mock.calls.length]).toEqual(['all', 1])
  })

for (const [month, file] of ['nightly/main', 'nightly/nest'].entries())
  story(`${file}: one machine writes each report`, async function* ({ start, soon, outside, pause, island }) {
    type Job = (tick: { date: Date }) => Promise<unknown>
    const [begun, written] = [[] as number[], [] as number[]]
    let [night, work] = [0, (): Promise<unknown> => outside.call()]
    const machines = times(3, (me) => {
      const jobs: Job[] = []
      const log = () => {
        begun.push(me)
        return work().then(() => void written.push(night))
      }
      // The schedulers follow the real clock, so these take their place. The clocks of the machines differ.
      const { citizen } = start(moduleOf(file), {
        console: { log },
        cron: { schedule: (_: string, job: Job) => jobs.push(job) },
        Cron:
          () =>
          (_: object, __: string, { value }: { value: Job }) =>
            jobs.push(value),
        Module: () => () => {},
        ScheduleModule: { forRoot() {} },
        NestFactory: { createApplicationContext() {} },
        Date: jest.fn(() => new Date(Date.UTC(2030, month, night, 3, 0, me))),
      })
      return { citizen, jobs }
    })
    /** @returns on how many machines the job has failed */
    async function strikeThree(of: number) {
      night = of
      const date = new Date(Date.UTC(2030, month, night, 3))
      const ends = await Promise.allSettled(machines.flatMap(({ jobs }) => jobs.map((job) => job({ date }))))
      return ends.filter(({ status }) => status === 'rejected').length
    }
    expect([await soon(strikeThree(1)), begun.length]).toEqual([3, 3])
    yield 'the majority is lost'
    const second = strikeThree(2)
    yield 'the majority is back'
    expect([await soon(second), written]).toEqual([0, [2]])
    yield 'a deploy begins'
    work = () => pause(3_600_000)
    void strikeThree(3)
    await island.until(() => begun.length === 5)
    work = outside.call
    machines.splice(begun[4] ?? 0, 1)[0]?.citizen.close()
    yield 'the deploy is over'
    expect(written).toEqual([2, 3])
    yield 'programs are back, and the history has moved on'
    expect([await soon(strikeThree(3)), written]).toEqual([0, [2, 3]])
  })

story('the adapter for node-cron: a tick runs at most once', async function* ({ connect, soon, island }) {
  async function runsOf(tick: string) {
    const citizens = times(3, () => connect())
    const asked = citizens.map((citizen) => new PaxonCoordinator(citizen).shouldRun(tick, 1_000).catch(() => false))
    const runs = (await Promise.all(asked)).filter(Boolean).length
    for (const citizen of citizens) citizen.close()
    return runs
  }
  expect(await soon(runsOf('first'))).toBe(1)
  yield 'the majority is lost'
  // node-cron skips the tick of a background task after 5 s, so a later claim would lose it for all instances.
  const began = island.clock.now()
  const second = await soon(runsOf('second'))
  expect(island.clock.now() - began).toBeLessThan(5_000)
  yield 'programs are back, and the history has moved on'
  expect(await soon(Promise.all([runsOf('first'), second, runsOf('third')]))).toEqual([0, 0, 1])
})

story('schedule: each run is made up for in order, unless an operator skips it', async function* (day) {
  const { start, soon, shop, outside, island } = day
  const { clock } = island
  const [done, began] = [new Set<number>(), clock.now()]
  const now = () => clock.now() - began
  let onRun = () => {}
  function serve() {
    async function log(line: string) {
      const run = Date.parse(line.replace(/.* /, '')) / 5_000
      onRun()
      await outside.call()
      if (run === 3) throw new Error('this report always fails')
      done.add(run)
    }
    const code = moduleOf('schedule/run-due').replace('Date.now()', 'ownNow()') + moduleOf('schedule/main')
    return start(code, { ownNow: now, pause: hurried(day), console: { log, error() {} } })
  }
  function check() {
    const due = times(Math.floor(now() / 5_000) - 1, (i) => i + 1).filter((run) => run !== 3)
    expect([...done].slice(0, due.length)).toEqual(due)
  }
  const old = times(2, serve)
  yield 'what programs call is back'
  expect([[...done], await day.values('jobs/report')]).toEqual([[1, 2], ['1970-01-01T00:00:10.000Z']])
  await soon(shop.put('jobs/report', '1970-01-01T00:00:15Z'))
  yield 'the majority is back'
  check()
  yield 'a deploy begins'
  onRun = () => {
    for (const { citizen } of old) citizen.close()
    onRun = () => {}
    serve()
    throw new Error('the process has ended')
  }
  yield 'programs are back, and the history has moved on'
  check()
})

story('lock: the purse refuses each former holder', async function* ({ connect, soon }) {
  const purse = new FencedPurse(100)
  const tokens: number[] = []
  async function takeCoins() {
    const citizen = connect()
    await soon(Promise.all(times(10, () => citizen.lock('purse', ({ token }) => purse.write(purse.coins - 1, token)))))
    expect(tokens.filter((token) => purse.write(100, token))).toEqual([])
    tokens.push((await soon(citizen.acquire('purse'))).token)
    return citizen
  }
  await takeCoins()
  yield 'the majority is back'
  const holder = await takeCoins()
  yield 'a deploy begins'
  holder.close()
  yield 'programs are back, and the history has moved on'
  await takeCoins()
  expect(purse.coins).toBe(70)
})

story('partitions: each that can be worked on has one worker, and never two', async function* (day) {
  const { start, connect, outside } = day
  const [owners, shared] = [new Map<number, string>(), [] as number[]]
  function startWorker(me: string, citizen = connect()) {
    async function work(partition: number, lock: HeldLock) {
      await outside.call()
      if (partition === 0) throw new Error('this partition always fails')
      if (owners.has(partition)) shared.push(partition)
      owners.set(partition, me)
      await aborted(lock)
      owners.delete(partition)
    }
    const code = `${moduleOf('partitions/share')}
      await share(citizen, { me, count: 120, work, signal: shutdown, ttlMs: 10_000 })`
    return start(code, { citizen, me, work, pause: hurried(day), console: { error() {} } })
  }
  const check = (...names: string[]) =>
    expect([owners, shared]).toEqual([new Map(times(119, (i) => [i + 1, names[(i + 1) % names.length]] as const)), []])
  const [ada] = [startWorker('ada'), startWorker('bob')]
  yield 'what programs call is back'
  check('ada', 'bob')
  yield 'the majority is back'
  check('ada', 'bob')
  yield 'a deploy begins'
  startWorker('eve')
  await ada.stop()
  yield 'the deploy is over'
  check('bob', 'eve')
  yield 'programs are cut off'
  startWorker('zoe', day.shop)
  yield 'programs are back, and the history has moved on'
  check('bob', 'eve', 'zoe')
})

story(
  'inventory: an order that is repeated at new shops counts once',
  async function* ({ connect, shop, soon, values }) {
    await soon(shop.putAll(Object.entries({ 'stock/chair': '150', 'stock/desk': 'many' })))
    await expect(soon(order(shop, 'desk', 'desk'))).rejects.toThrow('stock/desk')
    const orderAll = (shops = [connect(), connect()]) =>
      times(200, (id) => order(shops[id % 2], 'chair', `chair-${id}`))
    yield 'the majority is about to be lost'
    const first = Promise.all(orderAll().map((sold) => sold.catch(() => 'failed')))
    yield 'programs are back, and the history has moved on'
    const [before, after] = [await soon(first), await soon(Promise.all(orderAll()))]
    expect(before).toEqual(expect.arrayContaining([true, 'failed']))
    expect(before.filter((sold, id) => sold === true && !after[id])).toEqual([])
    expect(after.filter(Boolean)).toHaveLength(150)
    expect([await values('stock/chair'), (await values('orders/chair')).length]).toEqual([['0'], 150])
  },
)

story('the shop: each lamp is sold once, and a deploy ends the old instance', async function* (day) {
  const { start, shop, soon, values } = day
  const { code } = transformSync(blockOf('SERVICE', 'The routes'), {
    jsc: { parser: { syntax: 'typescript' }, target: 'es2022' },
    module: { type: 'commonjs' },
  })
  const createApp = await run(`${code}; return createApp`, { exports: {}, require, console: { error() {} } })
  async function serve() {
    const process = Object.assign(new EventEmitter(), { env: { PORT: { port: 0, host: '127.0.0.1' } } })
    const [server, { citizen }] = await listening(() =>
      start(blockOf('SERVICE', 'Start and stop'), { createApp, process }),
    )
    const calls = jest.spyOn(citizen, 'atomically')
    /** The order 0 is for an item whose stock is no number. */
    const order = (id: number, agent?: Agent) =>
      statusOf(
        server,
        { method: 'PUT', path: `/orders/lamp-${id}`, agent },
        { item: id === 0 ? 'vase' : 'lamp', count: 1 },
      )
    return { process, citizen, server, calls, order }
  }
  await soon(shop.putAll(Object.entries({ 'stock/lamp': '40', 'stock/vase': 'many' })))
  const old = await serve()
  yield 'the majority is about to be lost'
  const first = await arrived(old.calls, times(51, old.order))
  yield 'the majority is lost'
  const next = await serve()
  yield 'the majority has been lost for 15 s'
  const before = await first(day, 0)
  expect(before.slice(1)).toEqual(expect.arrayContaining([200, 503]))
  yield 'the majority is back'
  for (const { key } of (await soon(shop.page({ prefix: 'orders/lamp' }))).entries)
    expect([200, 504]).toContain(before[Number(key.slice('orders/lamp-'.length))])

  yield 'a deploy begins'
  // A proxy keeps its connection, and sends the next request as soon as it has an answer.
  const proxy = new Agent({ keepAlive: true, maxSockets: 1 })
  const open = await arrived(old.calls, [old.order(before.indexOf(200), proxy)])
  const later = Promise.all(times(3, () => statusOf(old.server, { agent: proxy })))
  const closed = once(old.server, 'close')
  old.process.emit('SIGTERM')
  expect([await open(day), (await later).at(-1)]).toEqual([[200], 'ECONNREFUSED'])
  await closed
  yield 'the deploy is over'
  await expect(soon(old.citizen.get('stock/lamp'))).rejects.toMatchObject({ code: 'CLOSED' })

  yield 'programs are back, and the history has moved on'
  const after = await (await arrived(next.calls, times(51, next.order)))(day)
  expect(before.filter((status, id) => status === 200 && after[id] !== 200)).toEqual([])
  expect(after.sort()).toEqual([...times(40, () => 200), ...times(10, () => 409), 503])
  expect([await values('stock/lamp'), (await values('orders/lamp')).length]).toEqual([['0'], 40])
})

story('rate limit: all servers together allow an address three requests a minute', async function* (day) {
  const { start, shop, soon } = day
  const calls = jest.spyOn(PaxonStore.prototype, 'increment')
  // All requests come from one address, so a header names their callers.
  const names = {
    express: () => require('express')().set('trust proxy', 1),
    rateLimit,
    PaxonStore,
    process: { argv: [], env: { PORT: 0 } },
  }
  const serve = (code = moduleOf('rate-limit/main')) => listening(() => start(code, names))
  const from = (caller: number, server: Server) =>
    statusOf(server, { headers: { 'x-forwarded-for': `192.0.2.${caller}` } })
  const answers = async (requests: Status[]) => (await (await arrived(calls, requests))(day)).sort()
  const [[old, { citizen }], [other]] = [await serve(), await serve()]
  await soon(shop.put('rate/192.0.2.9@60000', 'many'))
  expect(await answers([from(9, old), ...times(40, (i) => from(1, i % 2 ? old : other))])).toEqual([
    200,
    200,
    200,
    ...times(37, () => 429),
    500,
  ])
  yield 'the majority is lost'
  const [next, { done }] = await serve(
    moduleOf('rate-limit/main').replace('limit: 3', '$&, passOnStoreError: true, logger: { warn() {}, error() {} }'),
  )
  const unanswered = await arrived(calls, [from(2, old), from(2, next)])
  yield 'the majority has been lost for 15 s'
  expect(await unanswered(day, 0)).toEqual([500, 200])
  yield 'a deploy begins'
  await soon(done)
  expect(await answers([from(3, old), from(3, old)])).toEqual([200, 200])
  citizen.close()
  yield 'programs are back, and the history has moved on'
  expect(await answers([from(3, next), from(3, other)])).toEqual([200, 429])
  expect(await answers([from(1, next)])).toEqual([200])
  expect(day.island.president.status.store?.prefixes).toMatchObject([{ prefix: 'rate/' }])
})

type Status = Promise<number | string | undefined>

const servers: Server[] = []
afterAll(() => {
  for (const server of servers) server.close().closeAllConnections()
})

/** Starts a program, and gives its server. No virtual time passes, so it must listen without an answer of a priest. */
async function listening<T>(start: () => T): Promise<[Server, T]> {
  const listen = jest.spyOn(Server.prototype, 'listen')
  const instance = start()
  const [server] = listen.mock.contexts as Server[]
  listen.mockRestore()
  if (server === undefined) throw new Error('the program does not listen')
  servers.push(server)
  await once(server, 'listening')
  return [server, instance]
}

/** @returns the status of the answer, or the code of the error */
function statusOf(server: Server, options: RequestOptions, body?: object): Status {
  const { port } = server.address() as AddressInfo
  const headers = { 'content-type': 'application/json' }
  const sent = request({ host: '127.0.0.1', port, headers, ...options, agent: options.agent ?? false })
  return once(sent.end(JSON.stringify(body)), 'response').then(
    ([answer]) => (answer as IncomingMessage).resume().statusCode,
    ({ code }) => code,
  )
}

/**
 * Virtual time stands still until each of these new requests has led to a call.
 * @returns a function that lets up to `ms` of it pass, and gives the answers
 */
async function arrived(calls: Pick<jest.SpyInstance, 'mock'>, requests: Status[]) {
  const from = calls.mock.results.length
  await eventually('the requests', () => calls.mock.results.length === from + requests.length)
  const ended = Promise.allSettled(calls.mock.results.slice(from).map(({ value }) => value))
  return async ({ island }: Day, ms = 15_000) => {
    await settled(island, ended, ms + 1)
    return await Promise.all(requests)
  }
}
