import { ManualClock } from '@paxon/messenger'
import { FairQueue, ITERATION_BYTES, ITERATION_MS, ROUND_BYTES, Scheduler, UNREAD_BYTES_MAX } from '../src/scheduler.ts'

interface Job {
  readonly client: { name: string; unreadBytes: number }
  readonly bytes: number
  readonly ms: number
}

/** Two kinds of work, `read` and `watch`, and two clients, `a` and `b`. */
function setUp() {
  const clock = new ManualClock()
  const counts = { iterations: 0, refills: 0 }
  const scheduler = new Scheduler(clock, () => counts.iterations++)
  const served: string[] = []
  const adderOf = (kind: string) => {
    const queue = new FairQueue<Job>(({ client }) => client)
    scheduler.attach(queue, {
      serve: ({ client, bytes, ms }) => {
        served.push(`${client.name} ${kind}`)
        scheduler.charge(client, bytes, ms)
      },
      refill: () => counts.refills++,
    })
    return (client: Job['client'], count: number, bytes: number, ms = 0) => {
      for (let i = 0; i < count; i++) scheduler.enqueue(queue, { client, bytes, ms }, client)
    }
  }
  const clients = { a: { name: 'a', unreadBytes: 0 }, b: { name: 'b', unreadBytes: 0 } }
  return { clock, scheduler, counts, served, read: adderOf('read'), watch: adderOf('watch'), ...clients }
}

test('all kinds of work share the budget of an iteration', () => {
  const { scheduler, served, read, watch, a, b } = setUp()
  read(a, 100, ITERATION_BYTES / 4)
  watch(b, 100, ITERATION_BYTES / 4)
  scheduler.serve()
  expect(served).toHaveLength(5)
})

test('the budget grows with the time that other things take, up to four times', () => {
  const { clock, scheduler, served, watch, a } = setUp()
  watch(a, 100, ITERATION_BYTES / 4)
  const counts = [0, 1, 8, 1_000, 0].map((ms) => {
    clock.advance(ms)
    scheduler.serve()
    return served.splice(0).length
  })
  expect(counts).toEqual([5, 5, 9, 17, 5])
})

test('a client has one balance, and its kinds of work alternate', () => {
  const { scheduler, served, read, watch, a, b } = setUp()
  read(a, 3, ROUND_BYTES)
  watch(a, 2, ROUND_BYTES)
  read(b, 3, ROUND_BYTES)
  scheduler.serve()
  expect(served.join()).toBe('a read,b read,a watch,b read,a read,b read,a watch,a read')
})

test('a debt keeps reads from being admitted, and is forgotten when nobody waits', () => {
  const { scheduler, watch, a, b } = setUp()
  watch(b, 1, 1)
  scheduler.charge(a, 2 * ROUND_BYTES, 0)
  expect(scheduler.admits(a, a)).toBe(false)
  scheduler.serve()
  expect([scheduler.admits(a, a), scheduler.isBusy]).toEqual([true, false])
})

describe('after a piece of work that has taken longer than the budget', () => {
  function busy() {
    const all = setUp()
    all.read(all.a, 10, 1, 5 * ITERATION_MS)
    all.scheduler.serve()
    return all
  }

  test('the next one waits until the read of another client has come back from the majority', () => {
    const { scheduler, b } = busy()
    scheduler.expects(b)
    expect([scheduler.serve(), scheduler.admits(b, b)]).toEqual([false, true])
    scheduler.charge(b, 1, 0)
    expect(scheduler.serve()).toBe(true)
  })

  test('it waits for one budget at most, however many reads follow', () => {
    const { clock, scheduler, counts, b } = busy()
    const iterations = [0, ITERATION_MS / 2, ITERATION_MS / 2].map((ms) => {
      counts.iterations = 0
      clock.advance(ms)
      scheduler.expects(b)
      return { isWoken: counts.iterations > 0, serves: scheduler.serve() }
    })
    expect(iterations.map(({ serves }) => serves)).toEqual([false, false, true])
    expect(iterations.at(-1)?.isWoken).toBe(true)
  })

  test('it does not wait for the reads of a client that waits itself', () => {
    const { scheduler, a } = busy()
    scheduler.expects(a)
    expect(scheduler.serve()).toBe(true)
  })
})

test('a blocked client is looked at ever more rarely, and its reads and watches go on together', () => {
  const { clock, scheduler, counts, served, read, watch, a } = setUp()
  a.unreadBytes = UNREAD_BYTES_MAX + 1
  read(a, 2, 1)
  watch(a, 1, 1)
  counts.iterations = 0
  for (let ms = 0; ms < 1_000; ms++) {
    scheduler.serve()
    clock.advance(1)
  }
  expect([served, counts.refills, clock.pending]).toEqual([[], 0, 1])
  expect(counts.iterations).toBeLessThan(30)
  a.unreadBytes = 0
  scheduler.serve()
  expect(counts.refills).toBeGreaterThan(0)
  expect(served.slice(0, 2).sort()).toEqual(['a read', 'a watch'])
})
