import { putBody } from '@paxon/law'
import { Island } from '../../../../testing/priest/island.ts'
import { CITIZEN_BYTES_MAX } from '../../src/request-limits.ts'
import type { RequestMessage } from '../../src/requests/request.ts'
import { BETA, Bench, petition, session, TestRequester } from '../requests/request-table-bench.ts'

const KIB = 1_024
const MIB = 1_024 * KIB

const ofSession = (asked: RequestMessage, number: number): RequestMessage =>
  asked.type === 'petition' ? { ...asked, session: number } : asked

/** The requests that were forwarded, by the citizen's sequence number. */
const forwarded = (bench: Bench) =>
  bench.carried.flatMap(({ requests }) => requests.map((asked) => (asked.type === 'petition' ? asked.seq : 0)))

/** The president has room for one petition, which passes. */
function passOnePetition(bench: Bench): void {
  bench.core.petitionRoomBytes = 1
  bench.onStep = () => {
    bench.core.petitionRoom = 0
  }
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.rule(1)
}

describe('a short petition does not wait for many large ones of another citizen', () => {
  test('at the president', () => {
    const bench = new Bench()
    const other = new TestRequester()
    for (let id = 1; id <= 8; id++) bench.ask(petition(id, MIB))
    bench.ask(petition(9), other)
    passOnePetition(bench)
    expect(other.replies).toMatchObject([{ id: 9 }])
  })

  test('at the president, if another priest forwards the petitions of both', () => {
    const bench = new Bench()
    const priest = new TestRequester(true)
    for (let id = 1; id <= 8; id++) bench.ask(ofSession(petition(id, MIB), 1), priest)
    bench.ask(ofSession(petition(9), 2), priest)
    passOnePetition(bench)
    expect(priest.replies).toMatchObject([{ id: 9 }])
  })

  test('at the priest that forwards them', () => {
    const bench = new Bench()
    for (let id = 1; id <= 8; id++) bench.ask(petition(id, MIB))
    bench.ask(petition(9), new TestRequester())
    bench.hearsNow(BETA)
    expect(forwarded(bench)).toEqual([9, 1])
  })
})

test('citizens get the same number of bytes each, in the order of their requests', () => {
  const bench = new Bench()
  const other = new TestRequester()
  for (let id = 1; id <= 100; id++) bench.ask(petition(id, 64 * KIB - 64))
  for (let id = 101; id <= 120; id++) bench.ask(petition(id, 256 * KIB - 64), other)
  bench.hearsNow(BETA)
  for (let iteration = 1; iteration < 100; iteration++) bench.requestTable.dispatch()
  const order = forwarded(bench)
  expect(order).toHaveLength(120)
  expect(order.filter((seq) => seq <= 100)).toEqual(Array.from({ length: 100 }, (_, i) => i + 1))
  expect(order.indexOf(101)).toBe(4)
})

test('a citizen whose requests without a reply have 16 MiB gets OVERLOADED at once, others do not', () => {
  const bench = new Bench()
  const other = new TestRequester()
  const count = CITIZEN_BYTES_MAX / MIB
  for (let id = 1; id <= count + 2; id++) bench.ask(petition(id, MIB))
  bench.ask(petition(1), other)
  expect(bench.citizen.told).toEqual([`${count + 1} OVERLOADED none`, `${count + 2} OVERLOADED none`])
  expect(other.told).toEqual([])
  bench.pass(1_000)
  bench.ask(petition(count + 3, MIB))
  expect(bench.citizen.told).toHaveLength(count + 2)
})

test('a petition that has waited and would not pass in time is refused before it is proposed: OVERLOADED, none', () => {
  const bench = new Bench()
  bench.core.petitionRoom = 2
  bench.ask(session(1))
  bench.ask(session(2, 5_000))
  bench.presidesNow()
  for (const number of [1, 2]) bench.requestTable.writes.proposed(number, number)
  bench.clock.advance(400)
  for (const id of [3, 4]) bench.ask(petition(id))
  bench.applied(1, { kind: 'session', number: 1 })
  bench.core.petitionRoom = 1
  bench.clock.advance(500)
  bench.requestTable.dispatch()
  expect(bench.citizen.told).toEqual(['1 answer as of 1'])
  bench.clock.advance(5)
  bench.requestTable.dispatch()
  expect(bench.citizen.told).toEqual(['1 answer as of 1', '4 OVERLOADED none'])
  expect(bench.tags).toHaveLength(3)
})

/** Between priests; each link carries one message after the other. */
const BYTES_PER_MS = 10_000

test('small writes pass within 250 ms while another citizen has 300 large ones under way, wherever both are connected', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const freeAt = new Map<string, number>()
  island.delayMs = (from, to, bytes) => {
    if (from === 'citizen' || to === 'citizen') return 0
    const now = island.clock.now()
    const way = `${from} ${to}`
    freeAt.set(way, Math.max(freeAt.get(way) ?? 0, now) + bytes / BYTES_PER_MS)
    return (freeAt.get(way) ?? now) - now
  }
  for (const host of [president, follower]) {
    const large = island.citizen(host.name)
    large.hello()
    const ofLarge = await large.session()
    const body = putBody('large', 'x'.repeat(100 * KIB))
    for (let seq = 1; seq <= 300; seq++)
      large.ask({ type: 'petition', session: ofLarge, seq, acked: 0, left: 1_000, body })
    for (const where of [president, follower]) {
      const small = island.citizen(where.name)
      small.hello()
      const ofSmall = await small.session()
      const begin = island.clock.now()
      const id = small.ask({
        type: 'petition',
        session: ofSmall,
        seq: 1,
        acked: 0,
        left: 5_000,
        body: putBody('a', 'b'),
      })
      expect(await small.reply(id)).toMatchObject({ type: 'answer' })
      expect(island.clock.now() - begin).toBeLessThan(250)
    }
    await island.until(() => large.replies.length === 302)
    // Each petition that does not pass is refused in time, by the priest that knows that it was not proposed.
    const codes = new Set(large.replies.map((reply) => (reply.type === 'error' ? reply.code : reply.type)))
    expect([...codes].sort()).toEqual(['OVERLOADED', 'answer', 'welcome'])
  }
})
