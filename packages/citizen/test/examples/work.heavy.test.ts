import type { HeldLock } from '@paxon/citizen'
import { type Clock, MemoryNetwork } from '@paxon/messenger'
import { badDay, calmDay } from '../../../../testing/citizen/bad-day.ts'
import { blockOf, moduleOf } from '../../../../testing/citizen/manual.ts'
import { aborted } from '../../../../testing/citizen/two-programs.ts'

/** examples/work, as TASKS starts it. */

const RECIPE = moduleOf('work/work-off') + blockOf('TASKS', 'Work that any instance can do')
const items = (values: string[]) => values.map((value) => [`to-ship/${value}`, value] as const)
type Day = Awaited<ReturnType<typeof badDay>>

/** Starts a worker on a host of its own. While it is frozen, its timers do not fire and its links carry nothing. */
function startWorker(
  { island, connect, start, pause }: Day,
  host: string,
  ship: (value: string, signal: AbortSignal) => unknown,
) {
  let overdue: (() => void)[] | null = null
  const clock: Clock = {
    now: () => island.clock.now(),
    after(ms, call) {
      let isCancelled = false
      const fire = () => isCancelled || call()
      const cancel = island.clock.after(ms, () => (overdue ? overdue.push(fire) : fire()))
      return () => {
        isCancelled = true
        cancel()
      }
    },
  }
  function links(how: 'cut' | 'mend') {
    for (const name of island.names) {
      island.hub[how](host, name)
      island.hub[how](name, host)
    }
  }
  async function freeze(ms: number) {
    overdue = []
    links('cut')
    await pause(ms)
    links('mend')
    for (const fire of overdue) island.clock.after(0, fire)
    overdue = null
  }
  const citizen = connect({ clock, network: new MemoryNetwork(island.hub, host) })
  return { ...start(RECIPE, { ship, sleep: pause }, citizen), links, freeze }
}

test('no item is lost or deleted without its work, whatever happens to the workers and the president', async () => {
  const day = await badDay()
  const { island, shop, soon, pass, pause, values } = day
  const all = ['a-killed', 'b-frozen', 'c-gives-up', 'd-rewritten', ...Array.from({ length: 60 }, (_, i) => `e-${i}`)]
  await soon(shop.putAll(items(all)))

  const [begun, finished] = [new Set<string>(), [] as string[]]
  const workers = ['ada', 'bob', 'cyd', 'dee', 'eve'].map((host, me) =>
    startWorker(day, host, async (value, signal): Promise<void> => {
      const [worker, isFirst] = [workers[me], !begun.has(value)]
      begun.add(value)
      if (isFirst && value === 'a-killed') {
        worker?.links('cut')
        worker?.citizen.close()
        return await new Promise(() => {})
      }
      if (isFirst && value === 'c-gives-up') {
        // The links return while the parliament still counts the lock as held, so it would accept a delete.
        worker?.links('cut')
        await aborted({ signal })
        return worker?.links('mend')
      }
      if (isFirst && value === 'b-frozen') await worker?.freeze(25_000)
      if (value === 'd-rewritten') await shop.put('to-ship/d-rewritten', 'd-newer')
      await pause(500)
      finished.push(value)
    }),
  )
  const [stored, deletedEarly] = [shop.mirror({ prefix: 'to-ship/' }), [] as unknown[]]
  async function run(ms: number) {
    for (let left = ms; left > 0; left -= 100) {
      await pass(100)
      const isAccountedFor = (value: string) => stored.has(`to-ship/${value}`) || finished.includes(value)
      deletedEarly.push(...all.filter((value) => !isAccountedFor(value)))
    }
  }
  await soon(stored.ready)
  await run(9_500)
  expect([stored.has('to-ship/a-killed'), stored.has('to-ship/b-frozen'), stored.size > 10]).toEqual([true, true, true])
  island.president.kill()
  await run(30_000)

  expect([deletedEarly, await values('to-ship/')]).toEqual([[], []])
  expect(new Set(finished)).toEqual(new Set([...all, 'd-newer']))
  // A successor took the frozen worker's item, and the frozen worker finished it too when it woke up.
  expect(finished.filter((value) => value === 'b-frozen')).toHaveLength(2)
})

test('an item whose work throws stays, is retried after a pause, and does not hold up the others', async () => {
  const day = await calmDay()
  const [error, large] = [new Error('it is down'), 'x'.repeat(900_000)]
  const ship = jest.fn(async (value: string) => value === 'bad' && Promise.reject(error))
  await day.soon(day.shop.putAll([...items(['bad']), ['to-ship/large', large]]))
  const { console, stop } = startWorker(day, 'ada', ship)
  await day.pass(3_500)
  await stop()
  expect(ship.mock.calls.map(([value]) => value.length)).toEqual([3, large.length, 3])
  expect([console.error.mock.calls, await day.values('to-ship/')]).toEqual([[[error], [error]], ['bad']])
})

test('items that have failed wait for the others, and are then retried in turn', async () => {
  const day = await calmDay()
  const bad = Array.from({ length: 10 }, (_, i) => `bad-${i}`)
  await day.soon(day.shop.putAll(items(bad)))
  const ship = jest.fn(async (value: string) => value !== 'new' && Promise.reject(new Error('no such address')))
  const { stop } = startWorker(day, 'ada', ship)
  await day.pass(11_500)
  await day.soon(day.shop.putAll(items(['new'])))
  await day.pass(2_500)
  expect(await day.values('to-ship/')).toEqual(bad)
  await day.pass(20_000)
  await stop()
  const tried = ship.mock.calls.map(([value]) => value).filter((value) => value !== 'new')
  expect(tried.slice(0, 20)).toEqual([...bad, ...bad])
  expect(tried.length).toBeLessThan(25)
})

test('an item that cannot be locked does not keep other failed items from their retry', async () => {
  const day = await calmDay()
  const ship = jest.fn().mockRejectedValueOnce(new Error('it is down'))
  // The name of a lock is measured as JSON, in which this key is too long.
  await day.soon(day.shop.putAll(items(['"'.repeat(600), 'lamp'])))
  const { stop } = startWorker(day, 'ada', ship)
  await day.pass(10_000)
  await stop()
  expect(ship.mock.calls.map(([value]) => value)).toEqual(['lamp', 'lamp'])
})

test('a key that comes back after its failed item was deleted is a new item', async () => {
  const day = await calmDay()
  await day.soon(day.shop.putAll(items(['a', 'b'])))
  const ship = jest.fn(async (value: string) => value !== 'new' && Promise.reject(new Error('no such address')))
  const { stop } = startWorker(day, 'ada', ship)
  await day.island.until(() => ship.mock.calls.length === 2)
  await day.soon(day.shop.delete('to-ship/b'))
  await day.island.until(() => ship.mock.calls.length === 3)
  await day.soon(
    day.shop.putAll([
      ['to-ship/b', 'new'],
      ['to-ship/c', 'c'],
    ]),
  )
  await day.island.until(() => ship.mock.calls.length === 5)
  await stop()
  expect(ship.mock.calls.map(([value]) => value)).toEqual(['a', 'b', 'a', 'new', 'c'])
})

test('an item that is written again during its successful retry is a new item', async () => {
  const day = await calmDay()
  await day.soon(day.shop.putAll(items(['a'])))
  const ship = jest
    .fn()
    .mockRejectedValueOnce(new Error('it is down'))
    .mockImplementationOnce(() => day.shop.putAll([['to-ship/a', 'new'], ...items(['b'])]))
  const { stop } = startWorker(day, 'ada', ship)
  await day.island.until(() => ship.mock.calls.length === 4)
  await stop()
  expect(ship.mock.calls.map(([value]) => value)).toEqual(['a', 'a', 'new', 'b'])
})

test('each error of the work is reported and ends no worker, even with the code CLOSED or at a shutdown', async () => {
  const day = await calmDay()
  await day.soon(day.shop.putAll(items(['1', '2'])))
  const [closed, late] = [Object.assign(new Error('another client'), { code: 'CLOSED' }), new Error('late')]
  const ship = jest.fn(async (value: string) => {
    if (value === '2') await day.pause(500)
    throw value === '1' ? closed : late
  })
  const { console, stop } = startWorker(day, 'ada', ship)
  await day.island.until(() => ship.mock.calls.length === 2)
  await stop()
  expect(console.error.mock.calls).toEqual([[closed], [late]])
})

test('an item with an empty value is worked off like any other', async () => {
  const day = await calmDay()
  await day.soon(day.shop.put('to-ship/empty', ''))
  const ship = jest.fn()
  const { stop } = startWorker(day, 'ada', ship)
  await day.pass(500)
  await stop()
  expect([ship.mock.calls.map(([value]) => value), await day.values('to-ship/')]).toEqual([[''], []])
})

test('a worker whose lock was freed does not delete the item', async () => {
  const day = await calmDay()
  const { shop, soon } = day
  await soon(shop.putAll(items(['one'])))
  let successor: Promise<HeldLock> | undefined
  startWorker(day, 'ada', async () => {
    successor ??= shop.acquire('to-ship/one')
    const { holders } = await shop.lockStatus('to-ship/one')
    for (const { token } of holders) await shop.freeLock('to-ship/one', { token })
  })
  await day.pass(3_000)
  expect([successor !== undefined, await day.values('to-ship/')]).toEqual([true, ['one']])
})

test('a worker finishes its item at a shutdown, and rejects if its citizen is closed', async () => {
  const day = await calmDay()
  await day.soon(day.shop.putAll(items(['1', '2'])))
  const ship = jest.fn(() => day.pause(500))
  const first = startWorker(day, 'ada', ship)
  await day.island.until(() => ship.mock.calls.length === 1)
  await first.stop()
  expect(await day.values('to-ship/')).toEqual(['2'])
  const second = startWorker(day, 'bob', ship)
  second.citizen.close()
  await expect(day.soon(second.done)).rejects.toMatchObject({ code: 'CLOSED' })
})
