import { EMPTY_QUESTION } from '@paxon/law'
import { BETA, Bench, inquiry, NO_BYTES, PARLIAMENT } from './request-table-bench.ts'

/** A follower with many watchers. */
function setUp() {
  const bench = new Bench()
  Object.assign(bench.watches, { watchers: 100, standing: 'served' })
  bench.hearsNow(BETA)
  const ask = (id: number) => bench.ask({ ...inquiry(id), body: EMPTY_QUESTION })
  const pass = (ms: number) => {
    bench.pass(ms)
    bench.requestTable.dispatch()
  }
  /** The president answers what was forwarded last. */
  const answer = (decree: number) => {
    for (const { id } of bench.carried.at(-1)?.requests ?? [])
      bench.requestTable.forwardedReply(BETA, {
        type: 'answer',
        id,
        parliament: PARLIAMENT,
        decree,
        by: BETA,
        body: NO_BYTES,
      })
  }
  return { bench, ask, pass, answer }
}

test('they begin no iteration, and share one frame to the president that leaves after they have arrived', () => {
  const { bench, ask, pass, answer } = setUp()
  for (const id of [1, 2, 3]) {
    ask(id)
    pass(10)
  }
  expect([bench.iterationsAskedFor, bench.carried]).toEqual([0, []])
  pass(20)
  ask(4)
  answer(0)
  expect(bench.carried.map(({ requests }) => requests.length)).toEqual([3])
  expect(bench.citizen.told).toEqual([1, 2, 3].map((id) => `${id} answer as of 0`))
})

test('one is answered by this priest, and not before its law has the decree that the president names', () => {
  const { bench, ask, pass, answer } = setUp()
  ask(1)
  pass(50)
  answer(1)
  pass(50)
  expect(bench.citizen.told).toEqual([])
  bench.raise()
  bench.requestTable.reads.applied(1)
  expect(bench.citizen.replies).toMatchObject([{ type: 'answer', id: 1, decree: 1, by: 'alpha' }])
})

test('one is not answered while a watch of its citizen lacks changes', () => {
  const { bench, ask, pass, answer } = setUp()
  bench.watches.standing = 'owed'
  ask(1)
  pass(50)
  answer(0)
  expect(bench.citizen.told).toEqual([])
  bench.watches.standing = 'served'
  pass(50)
  answer(0)
  expect(bench.citizen.told).toEqual(['1 answer as of 0'])
})

test('one that is being gathered gets an error when the priest leaves', () => {
  const { bench, ask } = setUp()
  ask(1)
  bench.requestTable.end()
  expect([bench.citizen.told, bench.clock.pending]).toEqual([['1 NO_PRESIDENT none'], 0])
})

test('those of a fleet are gathered twice as long', () => {
  const { bench, ask, pass } = setUp()
  bench.watches.watchers = 256
  ask(1)
  pass(90)
  ask(2)
  pass(10)
  expect(bench.carried.map(({ requests }) => requests.length)).toEqual([2])
})
