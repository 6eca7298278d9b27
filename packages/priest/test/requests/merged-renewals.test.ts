import { encodeJson, RENEWED_MAX, renewQuestion } from '@paxon/law'
import { textOf } from '@paxon/wire'
import { pendingRequest } from '../../src/requests/request.ts'
import { BETA, Bench, GAMMA, inquiry, PARLIAMENT, TestRequester } from './request-table-bench.ts'

/** A follower whose citizens renew leases. */
function setUp() {
  const bench = new Bench()
  bench.hearsNow(BETA)
  const renew = (leases: number[], { owner = null as string | null, queues = true, seen = 0, left = 1_000 } = {}) => {
    const citizen = new TestRequester()
    const asked = { ...inquiry(7), seen, left, body: renewQuestion(leases, queues) }
    bench.requestTable.submit(pendingRequest(citizen, asked, bench.clock.now() + left, owner))
    return citizen
  }
  /** Ends the iteration, and returns the leases of each request that it has forwarded. */
  const forward = () => {
    const from = bench.carried.length
    bench.endIteration()
    const requests = bench.carried.slice(from).flatMap(({ requests }) => requests)
    return requests.map((asked) => 'body' in asked && JSON.parse(textOf(asked.body)).renew)
  }
  const lastId = () => bench.carried.at(-1)?.requests[0]?.id ?? 0
  const answer = (body: unknown, by = BETA) =>
    bench.requestTable.forwardedReply(by, {
      type: 'answer',
      id: lastId(),
      parliament: PARLIAMENT,
      decree: 9,
      by,
      body: encodeJson(body),
    })
  return { bench, renew, forward, lastId, answer }
}

const alive = (lease: number) => ({ lease, locks: [{ lock: `of ${lease}`, token: lease }], queues: [] })
const answersTo = ({ replies }: TestRequester) =>
  replies.map((reply) => 'body' in reply && JSON.parse(textOf(reply.body)))

test('renewals that arrive together travel as one, and each citizen gets the answer for its own leases', () => {
  const { renew, forward, answer } = setUp()
  const citizens = [renew([2]), renew([3, 4]), renew([5])]
  expect(forward()).toEqual([[2, 3, 4, 5]])
  answer({ leases: [alive(2), null, alive(4), alive(5)] })
  expect(citizens.map(answersTo)).toEqual([
    [{ leases: [alive(2)] }],
    [{ leases: [null, alive(4)] }],
    [{ leases: [alive(5)] }],
  ])
  expect(citizens.flatMap(({ told }) => told)).toEqual(Array(3).fill('7 answer as of 9'))
})

test('renewals stay apart if their owners or questions differ, or if a citizen has seen an unknown decree', () => {
  const { renew, forward } = setUp()
  renew([2])
  renew([3], { owner: 'team' })
  renew([4], { queues: false })
  renew([5], { seen: 1 })
  renew([6])
  renew([7], { owner: 'team' })
  expect(forward()).toEqual([[2, 6], [4], [5], [3, 7]])
})

test('a merged renewal names no more leases than a president accepts', () => {
  const { renew, forward } = setUp()
  for (const length of [RENEWED_MAX - 1, 1, 1]) renew(Array(length).fill(2))
  expect(forward().map(({ length }) => length)).toEqual([RENEWED_MAX, 1])
})

test('a renewal that a truncated answer leaves out is forwarded again', () => {
  const { renew, forward, answer } = setUp()
  const citizens = [renew([2, 3]), renew([4])]
  forward()
  answer({ leases: [alive(2)] })
  expect(forward()).toEqual([[4]])
  answer({ leases: [alive(4)] })
  expect(citizens.map(answersTo)).toEqual([[{ leases: [alive(2)] }], [{ leases: [alive(4)] }]])
})

test('the others are answered although the first citizen has left or timed out', () => {
  const { bench, renew, forward, answer } = setUp()
  const [gone, hasty, patient] = [renew([2]), renew([3], { left: 100 }), renew([4])]
  forward()
  gone.gone = true
  bench.pass(200)
  answer({ leases: [2, 3, 4].map(alive) })
  expect([hasty.told, answersTo(patient)]).toEqual([['7 NO_MAJORITY none'], [{ leases: [alive(4)] }]])
})

test('an error reaches each citizen, and a new president gets all renewals', () => {
  const { bench, renew, forward, lastId } = setUp()
  const citizens = [renew([2]), renew([3])]
  forward()
  bench.core.presidentName = GAMMA
  expect(forward()).toEqual([[2, 3]])
  const error = { type: 'error', id: lastId(), code: 'OVERLOADED', message: '', outcome: 'none' } as const
  bench.requestTable.forwardedReply(GAMMA, error)
  expect(citizens.flatMap(({ told }) => told)).toEqual(Array(2).fill('7 OVERLOADED none'))
})

test('a merged renewal waits as long as its most patient citizen, for the latest decree that any has seen', () => {
  const { bench, renew, forward } = setUp()
  bench.core.knownTo = 5
  renew([2], { left: 100 })
  renew([3], { seen: 5, left: 2_000 })
  renew([4], { seen: 3 })
  expect(forward()).toEqual([[2, 3, 4]])
  expect(bench.carried.at(-1)?.requests).toMatchObject([{ seen: 5, left: 1_900 }])
})
