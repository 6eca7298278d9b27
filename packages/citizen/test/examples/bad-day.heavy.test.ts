import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import type { Citizen, CitizenOptions, HeldLock } from '@paxon/citizen'
import { transformSync } from '@swc/core'
import { order } from '../../../../examples/inventory/order.js'
import { FencedPurse } from '../../../../examples/lock/purse.js'
import { share } from '../../../../examples/partitions/share.js'
import { runDue } from '../../../../examples/schedule/run-due.js'
import { badDay } from '../../../../testing/citizen/bad-day.js'
import { blockOf, run, textOf } from '../../../../testing/citizen/manual.js'
import { aborted } from '../../../../testing/citizen/two-programs.js'
import { eventually } from '../../../../testing/eventually.js'

/** The recipes of TASKS and SERVICE and their examples keep what their pages promise, whatever fails. */

jest.setTimeout(120_000)

const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
type Day = Awaited<ReturnType<typeof badDay>>

test('a leader plans again after an outage of what it calls, a lost majority and a deploy', async () => {
  const { start, pass, pause, values, loseMajority } = await badDay()
  let plan: string | null = null
  const nextPlan = () => pause(500).then(() => plan ?? Promise.reject(new Error('the database is away')))
  const instances = times(2, () => start(blockOf('TASKS', 'Leader election'), { nextPlan }))
  for (const [at, trouble] of [() => pass(30_000), loseMajority, () => instances[0]?.stop()].entries()) {
    await trouble()
    plan = `${at}`
    await pass(15_000)
    expect(await values('plan')).toEqual([plan])
  }
  await instances[1]?.stop()
})

test('the list of services is right after a lost majority, a deploy and a history that has moved on', async () => {
  const { start, soon, pass, loseMajority, moveHistoryOn } = await badDay()
  const lasting = blockOf('TASKS', 'Service discovery').replace(
    'await registration.end()',
    'return { nodes, registration }',
  )
  type Instance = { nodes: ReadonlyMap<string, string>; registration: { end(): Promise<void> } }
  const serve = (code: string) => soon(start(code).done as Promise<Instance>)
  const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const [ada, bob] = [await serve(lasting), await serve(lasting.replace('ada', 'bob'))]
  await loseMajority()
  await moveHistoryOn()
  await pass(15_000)
  expect([...bob.nodes.keys()].sort()).toEqual(['nodes/ada', 'nodes/bob'])
  await serve(lasting.replace('10.0.0.1', '10.0.0.2'))
  await soon(ada.registration.end())
  await pass(500)
  expect(bob.nodes.get('nodes/ada')).toBe('http://10.0.0.2')
  expect(warnings).toHaveBeenCalledWith(expect.anything(), { code: 'PAXON_RETRYING' })
  warnings.mockRestore()
})

describe('the consumer', () => {
  const RECIPE = blockOf('TASKS', 'Each change exactly once')

  test('handles each change through a backlog, a deploy, a lost majority and the writes of others', async () => {
    const { start, shop, soon, pass, values, loseMajority, moveHistoryOn } = await badDay()
    const first = start(RECIPE)
    await pass(500)
    await moveHistoryOn()
    for (const batch of [0, 1, 2, 3, 4])
      await soon(shop.transact({ then: times(100, (i) => ({ put: `orders/${batch}-${i}`, value: 'lamp' })) }))
    const second = start(RECIPE)
    await first.stop()
    await loseMajority()
    await pass(15_000)
    await second.stop()
    expect(await values('invoices/')).toHaveLength(500)
  })

  test.each<[string, string, (day: Day) => Promise<unknown>]>([
    ['TOO_LARGE', 'at a change that it cannot handle', ({ soon, shop }) => soon(shop.put('orders/'.padEnd(1_024), ''))],
    ['STATE_GONE', 'if the history has moved on while it was off', (day) => day.moveHistoryOn()],
  ])('rejects with %s %s, and skips nothing in silence', async (code, _, trouble) => {
    const day = await badDay()
    const first = day.start(RECIPE)
    await day.pass(500)
    await first.stop()
    await trouble(day)
    await expect(day.soon(day.start(RECIPE).done)).rejects.toMatchObject({ code })
  })
})

test('work that has thrown or lost its lock is run by the next caller of runOnce, and then by nobody', async () => {
  const { start, soon, pass, loseMajority, moveHistoryOn } = await badDay()
  const call = (send: (day: string, signal: AbortSignal) => unknown) =>
    start(`${blockOf('TASKS', 'Running once')}; return result`, { day: 'monday', send }).done
  await expect(soon(call(() => Promise.reject(new Error('no mail server'))))).rejects.toThrow('no mail server')
  const cutOff = call((_, signal) => aborted({ signal }).then(() => 'half'))
  await pass(500)
  await loseMajority()
  await expect(soon(cutOff)).rejects.toMatchObject({ code: 'LEASE_ENDED' })
  const send = jest.fn(() => 'all')
  expect(await soon(Promise.all(times(20, () => call(send))))).toEqual(times(20, () => 'all'))
  await moveHistoryOn()
  expect([await soon(call(send)), send.mock.calls.length]).toEqual(['all', 1])
})

test('the shop sells each lamp once if orders are repeated after a lost majority, at a new instance', async () => {
  const { connect, shop, soon, pass, values, loseMajority } = await badDay()
  const { code } = transformSync(blockOf('SERVICE', 'The routes'), {
    jsc: { parser: { syntax: 'typescript' }, target: 'es2022' },
    module: { type: 'commonjs' },
  })
  type CreateApp = (citizen: Citizen) => { listen(port: number, host: string): Server }
  const createApp = await run<CreateApp>(`${code}; return createApp`, { exports: {}, require, console: { error() {} } })
  /** Virtual time stands still until all orders have arrived. The first is for an item whose stock is no number. */
  async function orderAll(meanwhile: () => Promise<void>) {
    const citizen = connect()
    const calls = jest.spyOn(citizen, 'atomically')
    const server = createApp(citizen).listen(0, '127.0.0.1')
    await once(server, 'listening')
    try {
      const answers = times(51, (id) =>
        fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/orders/${id}`, {
          method: 'PUT',
          headers: { 'content-type': 'application/json', connection: 'close' },
          body: JSON.stringify({ item: id === 0 ? 'vase' : 'lamp', count: 1 }),
        }),
      )
      await eventually('the orders', () => (calls.mock.calls.length === 51 ? true : null))
      await meanwhile()
      await soon(Promise.allSettled(calls.mock.results.map(({ value }) => value)))
      return (await Promise.all(answers)).map(({ status }) => status)
    } finally {
      server.close()
    }
  }
  await soon(shop.putAll(Object.entries({ 'stock/lamp': '40', 'stock/vase': 'many' })))
  const before = await orderAll(() => pass(200).then(() => loseMajority()))
  expect(before.slice(1)).toEqual(expect.arrayContaining([200, 503]))
  for (const { key } of (await soon(shop.page({ prefix: 'orders/' }))).entries)
    expect([200, 504]).toContain(before[Number(key.slice('orders/'.length))])
  const after = await orderAll(async () => {})
  expect(before.filter((status, id) => status === 200 && after[id] !== 200)).toEqual([])
  expect(after.sort()).toEqual([...times(40, () => 200), ...times(10, () => 409), 503])
  expect([await values('stock/lamp'), (await values('orders/')).length]).toEqual([['0'], 40])
})

describe('examples', () => {
  /** Runs a program with clients of that parliament. */
  function program({ connect, start, pause }: Day, code: string, names: object = {}) {
    function Citizen(_url: string, options: Partial<CitizenOptions>) {
      return connect(options)
    }
    Citizen.connect = async () => connect()
    return start(`{ ${code.replace(/^import .*/gm, '')} }`, {
      Citizen,
      process: { argv: [] },
      pause,
      randomUUID,
      order,
      ...names,
    })
  }
  const main = (name: string) => textOf(`examples/${name}/main.js`)

  test.each(['configuration', 'consumer', 'idempotency', 'inventory', 'leader'])(
    '%s prints what its page shows, also when it runs again and the majority restarts',
    async (name) => {
      const day = await badDay()
      const [, shown] =
        new RegExp(`node examples/${name}/.*?text\n(.*?)\n\`{3}`, 's').exec(textOf('examples/README.md')) ?? []
      for (const isBad of [false, true]) {
        const { done, console } = program(day, main(name))
        await day.island.pass(3)
        if (isBad) await day.loseMajority(1_000)
        await day.soon(done)
        expect(console.log.mock.calls.map((words) => words.join(' ')).join('\n')).toBe(shown)
      }
    },
  )

  test('consumer: the trail can be larger than one value', async () => {
    const day = await badDay()
    const serving = program(day, main('consumer').replace(/^await main.*/m, 'return await serve()'))
    const stop = await day.soon(serving.done as Promise<() => Promise<void>>)
    for (const i of [1, 2, 3]) await day.soon(day.shop.put(`parcels/${i}`, 'x'.repeat(400_000)))
    await day.pass(2_000)
    await day.soon(stop())
    expect(await day.values('trail/length')).toEqual(['3'])
  })

  test('inventory: orders that are repeated after a lost majority count once', async () => {
    const { connect, shop, soon, pass, values, loseMajority } = await badDay()
    await soon(shop.put('stock/lamp', '150'))
    const other = connect()
    const orderAll = () => times(100, (id) => order(id % 2 === 0 ? shop : other, 'lamp', `${id}`))
    const first = Promise.allSettled(orderAll())
    await pass(200)
    await loseMajority()
    await soon(first)
    expect(await soon(Promise.all(orderAll()))).toEqual(times(100, () => true))
    expect([await values('stock/'), (await values('orders/')).length]).toEqual([['50'], 100])
  })

  test('nightly: a job that is due without a majority runs once when that is back', async () => {
    const day = await badDay()
    const [jobs, log] = [[] as Promise<unknown>[], jest.fn()]
    const cron = {
      schedule: (_: string, job: (of: object) => Promise<unknown>) => jobs.push(job({ date: new Date(0) })),
    }
    const outage = day.loseMajority(120_000)
    times(3, () => program(day, main('nightly'), { cron, console: { log } }))
    await outage
    await day.soon(Promise.all(jobs))
    expect([jobs.length, log.mock.calls.length]).toEqual([3, 1])
  })

  test('schedule: no run is skipped in an outage of the work or of the majority', async () => {
    const { island, connect, pass, loseMajority } = await badDay()
    const [done, upAt] = [new Set<number>(), island.clock.now() + 20_000]
    const work = (due: Date) => {
      if (island.clock.now() < upAt) throw new Error('no paper')
      done.add(due.getTime() / 5_000)
    }
    const check = (citizen: Citizen, now: number) => {
      runDue(citizen, { name: 'report', everyMs: 5_000 }, work, now).catch(() => {})
      island.clock.after(1_000, () => check(citizen, now + 1_000))
    }
    times(2, () => check(connect(), 0))
    await pass(30_000)
    await loseMajority()
    await pass(20_000)
    expect([...done].slice(0, 15)).toEqual(times(15, (i) => i + 1))
  })

  test('lock: the purse refuses a holder from before a lost majority', async () => {
    const { connect, soon, loseMajority } = await badDay()
    const purse = new FencedPurse(100)
    const old = await soon(connect().acquire('purse'))
    await loseMajority()
    await soon(connect().lock('purse', ({ token }) => purse.write(70, token)))
    expect([purse.write(90, old.token), purse.coins]).toEqual([false, 70])
  })

  test('partitions: each has one worker after a lost majority and a deploy, and never two', async () => {
    const { connect, soon, pass, loseMajority } = await badDay()
    const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => {})
    const [owners, shared] = [new Map<number, string>(), [] as number[]]
    function startWorker(me: string) {
      const leaving = new AbortController()
      const work = async (partition: number, lock: HeldLock) => {
        if (owners.has(partition)) shared.push(partition)
        owners.set(partition, me)
        await aborted(lock)
        owners.delete(partition)
      }
      return { leaving, done: share(connect(), { me, count: 120, work, signal: leaving.signal, ttlMs: 10_000 }) }
    }
    const [ada] = [startWorker('ada'), startWorker('bob')]
    await pass(2_000)
    await loseMajority(15_000)
    startWorker('eve')
    ada.leaving.abort()
    await soon(ada.done)
    await pass(20_000)
    expect([[...owners.values()].sort(), shared]).toEqual([[...times(60, () => 'bob'), ...times(60, () => 'eve')], []])
    expect(warnings).toHaveBeenCalledWith(expect.anything(), { code: 'PAXON_RETRYING' })
    warnings.mockRestore()
  })
})
