import { birthOf, nameOf } from '@paxon/synod'
import { pendingRequest, type RequestMessage } from '../../src/requests/request.ts'
import { Bench, inquiry } from './request-table-bench.ts'

const BETA = { name: nameOf('beta'), incarnation: 1, birth: birthOf('00000000000000b1') }
const ballot = (round: number) => ({ round, by: { name: BETA.name, incarnation: 1 } })
const RENEWAL = { ...inquiry(9), body: Buffer.from('{"renew":[1]}') }

const vouchesOf = ({ carried }: Bench) =>
  carried.flatMap(({ requests }) => requests.map((asked) => (asked.type === 'inquiry' ? asked.vouch : null)))

test('a follower vouches afresh at each forwarding, and passes on no vouch of a citizen', () => {
  const bench = new Bench()
  bench.core.vouchedBallot = ballot(1)
  bench.ask({ ...inquiry(1), vouch: [9, 'beta'] })
  for (const vouched of [ballot(2), null, ballot(3)]) {
    bench.core.vouchedBallot = vouched
    bench.hearsNow(BETA.name)
    bench.requestTable.peerLost(BETA.name)
  }
  expect(vouchesOf(bench)).toEqual([[2, 'beta'], undefined, [3, 'beta']])
})

test('a follower does not vouch for a renewal', () => {
  const bench = new Bench()
  bench.core.vouchedBallot = ballot(1)
  bench.raise()
  bench.ask({ ...RENEWAL, vouch: [1, 'beta'] })
  bench.hearsNow(BETA.name)
  expect(vouchesOf(bench)).toStrictEqual([undefined])
})

test('the president takes a vouch only for its own read, not for a renewal, and not from a citizen', () => {
  const bench = new Bench()
  bench.raise()
  const vouch = { by: BETA, ballot: ballot(1) }
  const forward = (asked: RequestMessage) =>
    bench.requestTable.submit(pendingRequest(bench.citizen, asked, 1_000, null, vouch))
  forward(inquiry(1, 'linearizable', 0, 1))
  bench.ask({ ...inquiry(2, 'linearizable', 0, 1), vouch: [1, 'beta'] })
  forward(RENEWAL)
  bench.presidesNow()
  // The renewal goes first, and so has tag 1.
  expect(bench.events).toEqual([{ type: 'Inquiry', tags: [1, 3], canWait: false, vouched: [{ tag: 2, vouch }] }])
})
