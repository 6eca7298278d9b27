import { EMPTY_QUESTION, encodeEnvelope, getQuestion, putBody, renewQuestion } from '@paxon/law'
import type { RequestMessage } from '../../src/requests/request.ts'
import { BETA, Bench, GAMMA, inquiry, PARLIAMENT, petition, TestRequester } from '../requests/request-table-bench.ts'

const MIB = 1024 * 1024

const get = (id: number, key: string) => ({ ...inquiry(id, 'local'), body: getQuestion(key) })
const check = (id: number) => ({ ...inquiry(id), body: EMPTY_QUESTION })
const firstPage = (id: number) => ({ ...inquiry(id), keep: true as const })
const laterPage = (id: number) => ({ ...inquiry(id, 'local'), copy: { by: GAMMA, decree: 1 } })
const forwarded = (bench: Bench): RequestMessage[] => bench.carried.flatMap(({ requests }) => requests)

/** The key `large` has a MB, and each answer about the key `slow` takes 4 ms. */
function stocked(): Bench {
  const bench = new Bench()
  bench.raise()
  const body = putBody('large', 'x'.repeat(1_000_000))
  bench.executor.apply(2, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  bench.executor.apply(3, encodeEnvelope({ kind: 'decree', session: 2, seq: 1, acked: 0, time: 0, body }))
  const [inquire, now] = [bench.executor.inquire.bind(bench.executor), bench.clock.now.bind(bench.clock)]
  let usedMs = 0
  jest.spyOn(bench.clock, 'now').mockImplementation(() => now() + usedMs)
  jest.spyOn(bench.executor, 'inquire').mockImplementation((question, ...rest) => {
    if (Buffer.from(question).includes('slow')) usedMs += 4
    return inquire(question, ...rest)
  })
  return bench
}

/** This priest presides, and a majority confirms all reads that wait. */
function confirmAll(bench: Bench): void {
  bench.presidesNow()
  for (const event of bench.events.splice(0))
    if (event.type === 'Inquiry') for (const tag of event.tags) bench.requestTable.reads.confirmed(tag, 0)
}

function answer(bench: Bench, { id }: RequestMessage, bytes: number, by = BETA): void {
  const body = new Uint8Array(bytes)
  bench.requestTable.forwardedReply(by, { type: 'answer', id, parliament: PARLIAMENT, decree: 0, by, body })
}

describe.each(['large', 'slow'])('a short read does not wait for the many %s ones of another citizen', (key) => {
  test('that came before it', () => {
    const [bench, quiet] = [stocked(), new TestRequester()]
    for (let id = 1; id <= 100; id++) bench.ask(get(id, key))
    bench.ask(get(1, 'short'), quiet)
    for (let iteration = 0; iteration < 2; iteration++) bench.endIteration()
    expect(quiet.told).toEqual(['1 answer as of 3'])
    expect(bench.citizen.replies.length).toBeLessThan(40)
  })

  test('that the same priest has forwarded', () => {
    const [bench, priest] = [stocked(), new TestRequester(true)]
    for (let id = 1; id <= 100; id++) bench.ask({ ...get(id, key), level: 'linearizable', client: 7 }, priest)
    confirmAll(bench)
    bench.ask({ ...get(101, 'short'), level: 'linearizable', client: 8 }, priest)
    confirmAll(bench)
    expect(priest.told).toContain('101 answer as of 3')
    expect(priest.replies.length).toBeLessThan(40)
  })

  test('nor for those of many citizens that ask one after the other', () => {
    const [bench, quiet] = [stocked(), new TestRequester()]
    const crowd = Array.from({ length: 30 }, () => new TestRequester())
    const asked = new Map<TestRequester, number>()
    for (let iteration = 0; iteration < 12; iteration++) {
      for (const each of crowd.filter((each) => each.replies.length === (asked.get(each) ?? 0))) {
        asked.set(each, each.replies.length + 1)
        bench.ask(get(each.replies.length + 1, key), each)
      }
      bench.endIteration()
    }
    bench.ask(get(1, 'short'), quiet)
    bench.endIteration()
    expect(quiet.told).toEqual(['1 answer as of 3'])
  })
})

test('citizens that both ask for much get the same bytes of answers, each in the order of its reads', () => {
  const [bench, other] = [stocked(), new TestRequester()]
  for (const citizen of [bench.citizen, other]) for (let id = 1; id <= 100; id++) bench.ask(get(id, 'large'), citizen)
  bench.endIteration()
  const first = bench.citizen.replies.length
  for (let iteration = 0; iteration < 4; iteration++) bench.endIteration()
  expect(Math.abs(bench.citizen.replies.length - first - other.replies.length)).toBeLessThanOrEqual(1)
  for (const { replies } of [bench.citizen, other])
    expect(replies).toMatchObject(replies.map((_, i) => ({ id: i + 1 })))
})

test('the reads of a citizen with many unread bytes wait until it has read them, and its checks do not', () => {
  const [bench, other] = [stocked(), new TestRequester()]
  bench.citizen.unreadBytes = 3 * MIB
  bench.ask(get(1, 'short'))
  bench.ask(check(2))
  bench.ask(get(1, 'short'), other)
  confirmAll(bench)
  bench.endIteration()
  expect([bench.citizen.told, other.told]).toEqual([['2 answer as of 3'], ['1 answer as of 3']])
  bench.citizen.unreadBytes = 0
  bench.iterationsAskedFor = 0
  bench.clock.advance(50)
  expect(bench.iterationsAskedFor).toBe(1)
  bench.endIteration()
  expect(bench.citizen.told).toEqual(['2 answer as of 3', '1 answer as of 3'])
})

test.each([
  ['checks', EMPTY_QUESTION],
  ['renewals', renewQuestion([1])],
])('64 %s of a citizen overtake its own reads, and further ones wait with these', (_, body) => {
  const bench = stocked()
  for (let id = 1; id <= 100; id++) bench.ask(get(id, 'large'))
  for (let id = 101; id <= 200; id++) bench.ask({ ...inquiry(id), body })
  confirmAll(bench)
  expect(bench.citizen.replies.filter((reply) => 'id' in reply && reply.id > 100)).toHaveLength(64)
})

test('reads that wait long for their turn are reported as delayed, and those that wait for a president are not', () => {
  const bench = stocked()
  bench.ask(inquiry(1))
  bench.pass(300)
  for (let id = 2; id <= 100; id++) bench.ask(get(id, 'large'))
  bench.endIteration()
  bench.pass(200)
  expect(bench.delays).toBe(0)
  bench.pass(100)
  expect(bench.delays).toBe(1)
})

test('a priest that is full has room for the first request of a citizen, and then still for checks', () => {
  const bench = new Bench({ waitingMax: 16 })
  for (let id = 1; id <= 17; id++) bench.ask(petition(id))
  expect(bench.citizen.told).toEqual(['17 OVERLOADED none'])
  const others = [1, 2, 3].map(() => new TestRequester())
  for (const other of others) bench.ask(inquiry(1), other)
  expect(others.map(({ told }) => told)).toEqual([[], [], ['1 OVERLOADED none']])
  for (let id = 18; id <= 20; id++) bench.ask(check(id))
  expect(bench.citizen.told).toEqual(['17 OVERLOADED none', '20 OVERLOADED none'])
})

describe('a priest that forwards', () => {
  test.each([
    ['first', firstPage, BETA],
    ['later', laterPage, GAMMA],
  ])('has few %s pages of one citizen under way, unless they turn out to be short', (_, page, by) => {
    const [bench, quiet] = [new Bench(), new TestRequester()]
    for (let id = 1; id <= 100; id++) bench.ask(page(id))
    bench.hearsNow(BETA)
    expect(forwarded(bench)).toHaveLength(5)
    bench.ask(page(1), quiet)
    bench.ask(check(101))
    bench.endIteration()
    expect(forwarded(bench)).toHaveLength(7)
    for (const asked of forwarded(bench).slice(0, 5)) answer(bench, asked, MIB, by)
    bench.endIteration()
    expect(forwarded(bench)).toHaveLength(10)
    for (const asked of forwarded(bench).slice(7)) answer(bench, asked, 100, by)
    bench.endIteration()
    expect(forwarded(bench)).toHaveLength(102)
  })

  test('does not take later pages for short because the first ones were', () => {
    const bench = new Bench()
    bench.ask(firstPage(1))
    bench.hearsNow(BETA)
    for (const asked of forwarded(bench)) answer(bench, asked, 100)
    for (let id = 2; id <= 100; id++) bench.ask(laterPage(id))
    bench.endIteration()
    expect(forwarded(bench)).toHaveLength(1 + 5)
  })

  test('tells the president which reads are of one citizen, whatever that says itself', () => {
    const [bench, other] = [new Bench(), new TestRequester()]
    bench.ask({ ...inquiry(1), client: 1 })
    bench.ask({ ...inquiry(2), client: 2 })
    bench.ask({ ...inquiry(1), client: 1 }, other)
    bench.hearsNow(BETA)
    const [first, second, third] = forwarded(bench).map((asked) => (asked.type === 'inquiry' ? asked.client : null))
    expect([first === second, first === third]).toEqual([true, false])
  })

  test('does not blame the majority for reads that have waited behind those of their own citizen', () => {
    const bench = new Bench()
    for (let id = 1; id <= 20; id++) bench.ask(firstPage(id))
    bench.hearsNow(BETA)
    bench.pass(900)
    for (const asked of forwarded(bench)) answer(bench, asked, MIB)
    bench.endIteration()
    bench.pass(100)
    expect(bench.citizen.told.slice(5).map((told) => told.split(' ')[1])).toEqual(Array(15).fill('OVERLOADED'))
  })

  test('sends a check although its link to the president is full', () => {
    const bench = new Bench()
    bench.buffered = MIB
    bench.ask(inquiry(1))
    bench.ask(check(2))
    bench.hearsNow(BETA)
    expect(forwarded(bench)).toMatchObject([{ body: EMPTY_QUESTION }])
  })
})
