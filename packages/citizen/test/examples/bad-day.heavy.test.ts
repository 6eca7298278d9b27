import { randomUUID } from 'node:crypto'
import type { CitizenOptions } from '@paxon/citizen'
import { order } from '../../../../examples/inventory/order.js'
import { badDay } from '../../../../testing/citizen/bad-day.ts'
import { blockOf, textOf } from '../../../../testing/citizen/manual.ts'

/**
 * The consumers, which need the history for themselves, and the examples that play a story of their own. The other
 * recipes share a day in parliament/test/citizens.
 */

jest.setTimeout(120_000)

const times = <T>(length: number, call: (at: number) => T) => Array.from({ length }, (_, at) => call(at))
type Day = Awaited<ReturnType<typeof badDay>>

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

  test.each(['configuration', 'consumer', 'discovery', 'idempotency', 'inventory', 'leader'])(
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

  test('consumer: the trail has each change once, even the largest, and a gap is reported', async () => {
    const day = await badDay()
    const { shop, soon, pass, values } = day
    const log = jest.fn()
    const service = main('consumer').replace(/^await main.*/m, 'return await serve()')
    const serve = () => soon(program(day, service, { console: { log } }).done as Promise<() => Promise<void>>)
    const stopOld = await serve()
    await soon(shop.put('parcels/large', 'x'.repeat(2 ** 20)))
    await soon(shop.putAll(times(30, (i) => [`parcels/${i}`, 'paid'] as const)))
    const stopNew = await serve()
    await soon(stopOld())
    await pass(2_000)
    await soon(stopNew())
    expect([await values('trail/length'), log.mock.calls]).toEqual([['31'], []])
    await soon(shop.delete('parcels/large'))
    await day.moveHistoryOn()
    await serve()
    await day.island.until(() => log.mock.calls.length > 0)
    await soon(shop.put('parcels/7', 'shipped'))
    await pass(500)
    expect([await values('trail/length'), log.mock.calls]).toEqual([['32'], [[expect.stringContaining('lost')]]])
  })
})
