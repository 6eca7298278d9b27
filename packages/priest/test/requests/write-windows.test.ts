import { EMPTY_QUESTION } from '@paxon/law'
import { BETA, Bench, inquiry, NO_BYTES, PARLIAMENT, petition, TestRequester } from './request-table-bench.ts'

/** 16 of these fill a window. */
const BYTES = 8 * 1024 - 768 - 64

describe.each(['the president', 'a follower'])('at %s', (role) => {
  /** A first write has taken this time. */
  function setUp(firstMs = 1) {
    const bench = new Bench()
    if (role === 'the president') bench.core.presides = true
    else bench.core.presidentName = BETA
    const forwarded = () => bench.carried.flatMap(({ requests }) => requests.filter(({ type }) => type === 'petition'))
    const tags = () => [...bench.tags, ...forwarded().map(({ id }) => id)]
    let [asked, passed] = [0, 0]
    /** @returns how many writes are under way afterwards */
    const write = (count: number, citizen = bench.citizen, bytes = BYTES) => {
      for (let i = 0; i < count; i++) bench.ask({ ...petition(++asked, bytes), left: 60_000 }, citizen)
      for (let iteration = 0; iteration < 3; iteration++) {
        bench.endIteration()
        bench.clock.advance(5 * iteration)
      }
      return tags().length - passed
    }
    const pass = (count: number) => {
      for (const id of tags().slice(passed, passed + count)) {
        const [decree, { writes }] = [++passed, bench.requestTable]
        const answer = { type: 'answer', id, parliament: PARLIAMENT, decree, by: BETA, body: NO_BYTES } as const
        if (bench.core.presides) writes.proposed(id, decree)
        else bench.requestTable.forwardedReply(BETA, answer)
        writes.applied(decree, { kind: 'session', number: decree }, bench.petitions[decree - 1]?.decree ?? NO_BYTES)
      }
    }
    bench.ask(petition(++asked))
    bench.endIteration()
    bench.clock.advance(firstMs)
    pass(1)
    return { bench, write, pass }
  }

  test('a client has 128 KiB of writes under way while another one reads, and more a second after the last read', () => {
    const { bench, write, pass } = setUp()
    bench.ask(inquiry(1), new TestRequester())
    expect(write(50)).toBe(16)
    expect(write(1, new TestRequester())).toBe(17)
    pass(5)
    expect(write(0)).toBe(17)
    bench.pass(1_000)
    expect(write(0)).toBe(46)
  })

  test('the scheduler expects a read that needs a majority, and no other', () => {
    const { bench } = setUp()
    const expects = jest.spyOn(bench.scheduler, 'expects')
    bench.ask(inquiry(2, 'local'), new TestRequester())
    bench.ask(inquiry(3))
    expect(expects.mock.calls).toEqual([[bench.citizen]])
  })

  test('small writes count with the work that each costs', () => {
    const { bench, write } = setUp()
    bench.ask(inquiry(1), new TestRequester())
    expect(write(500, bench.citizen, 192)).toBe(128)
  })

  test('its own reads, and the checks and local reads of others, do not limit it', () => {
    const { bench, write } = setUp()
    bench.ask(inquiry(100))
    bench.ask({ ...inquiry(1), body: EMPTY_QUESTION }, new TestRequester())
    bench.ask(inquiry(1, 'local'), new TestRequester())
    expect(write(50)).toBe(50)
  })

  test('where writes take three times 8 ms, its window is three times as large', () => {
    const { bench, write } = setUp(24)
    bench.ask(inquiry(1), new TestRequester())
    expect(write(80)).toBe(48)
  })

  test('a quick write is forgotten within two periods', () => {
    const { bench, write, pass } = setUp()
    for (let period = 0; period < 2; period++) {
      bench.clock.advance(2_001)
      write(1)
      bench.clock.advance(1)
      pass(1)
    }
    bench.ask(inquiry(1), new TestRequester())
    expect(write(80)).toBe(32)
  })
})
