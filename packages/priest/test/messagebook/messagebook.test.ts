import { encodeEnvelope, putBody } from '@paxon/law'
import type { Message } from '@paxon/synod'
import { Island } from '../../../../testing/priest/island.ts'
import { ALPHA, BALLOT, BETA, Bench } from '../loop-bench.ts'

const PUT = encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 5, body: putBody('x', '3') })
const PUT_JSON = { session: 1, seq: 1, acked: 0, time: 5, body: { op: 'put', key: 'x', value: '3' } }

const begin = (from: number, decrees: readonly Uint8Array[], upTo = 0): Message => ({
  type: 'BeginBallot',
  ballot: BALLOT,
  quorum: [ALPHA, BETA],
  upTo,
  from,
  decrees,
})

test('nothing is written without the option', () => {
  const bench = new Bench()
  bench.hear(begin(1, [PUT]))
  bench.iteration()
  expect(bench.book).toEqual([])
})

test('received messages are written before what follows from them, sent messages once they are durable', () => {
  const bench = new Bench({ book: 'whole' })
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  // The promise is not durable yet.
  expect(bench.bookLines()).toEqual([
    {
      v: 1,
      seq: 1,
      at: 7,
      me: 'alpha',
      dir: 'sent',
      type: 'Entered',
      parliament: '0'.repeat(32),
      boot: null,
      birth: ALPHA.birth,
      start: 1,
      learner: false,
      roll: ['alpha', 'beta', 'gamma'],
      alpha: 8,
      lastTried: null,
      nextBal: null,
      passedTo: 0,
    },
    line(2, 'received', 'NextBallot', { after: 0 }),
  ])
  bench.sync()
  bench.iteration()
  expect(bench.bookLines()).toEqual([
    line(3, 'sent', 'LastVote', { after: 0, passedTo: 0, range: [1, null], votes: [], passed: [] }),
  ])
  bench.hear(begin(1, [PUT, new Uint8Array(0)]))
  bench.iteration()
  expect(bench.bookLines()).toEqual([
    line(4, 'received', 'BeginBallot', {
      quorum: ['alpha', 'beta'],
      decrees: [
        [1, PUT_JSON],
        [2, null],
      ],
    }),
  ])
  bench.hear(begin(3, [PUT], 2))
  bench.sync()
  bench.iteration()
  expect(bench.bookLines()).toEqual([
    line(5, 'received', 'BeginBallot', { quorum: ['alpha', 'beta'], decrees: [[3, PUT_JSON]] }),
    // The "passed up to" of the same message.
    line(6, 'received', 'Success', {
      upTo: 2,
      decrees: [
        [1, PUT_JSON],
        [2, null],
      ],
    }),
    // Its own ledger holds both as passed.
    {
      ...line(7, 'sent', 'Success', {
        upTo: 2,
        decrees: [
          [1, PUT_JSON],
          [2, null],
        ],
      }),
      to: 'alpha',
    },
    line(8, 'sent', 'Voted', { numbers: [1, 2] }),
  ])
})

test('a sent message is in the book before the messenger has it, and each iteration writes once', () => {
  const bench = new Bench({ book: 'whole' })
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.hear(begin(1, [PUT]))
  bench.iteration()
  bench.sync()
  bench.iteration()
  const written = bench.taken().filter((word) => word === 'book' || word === 'flush')
  expect(written).toEqual(['book', 'flush', 'book', 'flush'])
})

test('a received message is in the book before the ledger has what follows from it; where nothing follows, it is written last', () => {
  const bench = new Bench({ book: 'whole' })
  const writes = writesOf(bench)
  bench.hear(begin(1, [PUT]))
  bench.iteration()
  expect(writes()[0]).toBe('book')
  bench.sync()
  bench.iteration()
  bench.taken()
  // The decree is in the ledger already.
  bench.hear({ type: 'Success', ballot: BALLOT, upTo: 1 })
  bench.hear({ type: 'Voted', ballot: BALLOT, from: 1, to: 1 })
  bench.iteration()
  const words = bench.taken()
  expect(words.indexOf('book')).toBeGreaterThan(words.indexOf('flush'))
  expect(words.at(-1)).toBe('book')
  expect(bench.bookLines().map(({ type }) => type)).toEqual([
    'Entered',
    'BeginBallot',
    'Voted',
    'Success',
    'Success',
    'Voted',
  ])
})

test('a BeginBallot of the promised ballot is written behind the vote, while the ledger syncs, in the same iteration', () => {
  const bench = new Bench({ book: 'whole' })
  const writes = writesOf(bench)
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  bench.sync()
  bench.iteration()
  writes()
  bench.hear(begin(1, [PUT]))
  bench.iteration()
  expect(writes()).toEqual(['ledger', 'book'])
  // A vote that is sent is written first, with all that was received before it.
  bench.hear(begin(2, [PUT], 1))
  bench.sync()
  writes()
  bench.iteration()
  expect(writes()[0]).toBe('book')
})

test('a vote that changes nothing waits for the next write, at the latest for a tick', () => {
  const bench = new Bench({ book: 'whole' })
  bench.preside()
  const vote: Message = { type: 'Voted', ballot: bench.core.lastTried ?? BALLOT, from: 1, to: 1 }
  bench.bookLines()
  bench.hear(vote)
  bench.iteration()
  expect(bench.bookLines()).toEqual([])
  bench.sleep()
  expect(bench.bookLines()).toMatchObject([{ type: 'Voted', numbers: [1, 1] }])
})

test('a "passed up to" that says nothing new has no line', () => {
  const bench = new Bench({ book: 'whole' })
  bench.hear(begin(1, [PUT]))
  bench.hear({ type: 'Beat', ballot: BALLOT, beat: 1, majority: true, upTo: 1, batch: 0 })
  bench.hear({ type: 'Beat', ballot: BALLOT, beat: 2, majority: true, upTo: 1, batch: 0 })
  bench.iteration()
  expect(bench.bookLines().map(({ type }) => type)).toEqual(['Entered', 'BeginBallot', 'Success'])
})

test('a president has a line for each addressee, also for what each is told has passed', () => {
  const bench = new Bench({ book: 'whole' })
  bench.preside()
  const lines = bench.bookLines().filter(({ dir, from }) => dir === 'sent' && from === 'alpha')
  const said = lines.map(({ type, to }) => `${type} to ${to}`)
  expect(said.slice(0, 4)).toEqual([
    'NextBallot to alpha',
    'NextBallot to beta',
    'NextBallot to gamma',
    'LastVote to alpha',
  ])
  expect(said).toContain('Voted to alpha')
  // For its own vote it needs no BeginBallot beside those.
  expect(said.filter((words) => words.startsWith('BeginBallot'))).toEqual([
    'BeginBallot to beta',
    'BeginBallot to gamma',
  ])
  const success = lines.filter(({ type, to }) => type === 'Success' && to !== 'alpha')
  expect(success.map(({ to, upTo, decrees }) => [to, upTo, decrees])).toEqual([
    ['beta', 1, [[1, null]]],
    ['gamma', 1, [[1, null]]],
  ])
})

test('a priest goes on without a book that cannot be written', () => {
  const bench = new Bench({ book: 'whole' })
  bench.breakBook()
  bench.hear(begin(1, [PUT]))
  bench.iteration()
  bench.sync()
  bench.iteration()
  expect(bench.said.map(({ type }) => type)).toContain('Voted')
  expect(bench.bookErrors).toEqual(['no space'])
})

/** @returns a function that tells in which order the ledger and the book were written to since its last call */
function writesOf(bench: Bench): () => string[] {
  const { flush } = bench.ledger
  bench.ledger.flush = () => {
    bench.trace.push('ledger')
    flush.call(bench.ledger)
  }
  return () => bench.taken().filter((word) => ['book', 'ledger'].includes(word))
}

/** A line of alpha's book, about a message between alpha and beta. */
function line(seq: number, dir: 'sent' | 'received', type: string, more: object) {
  const [from, to] = dir === 'sent' ? ['alpha', 'beta'] : ['beta', 'alpha']
  return { v: 1, seq, at: 7, me: 'alpha', dir, from, to, type, ballot: [1, 'beta'], ...more }
}

describe('the end of a book', () => {
  test('a loop that is stopped within an iteration writes nothing more, to the ledger or the book', () => {
    const bench = new Bench({ book: 'whole' })
    const { loop, ledger } = bench
    bench.onIterationEnds = () => {
      loop.stop()
      bench.messagebook?.close()
      loop.step({ type: 'Received', from: BETA, message: begin(1, [PUT]) })
    }
    const given = ledger.append([])
    bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
    bench.iteration()
    // The promise.
    expect(ledger.append([]) - given).toBe(1)
    expect(bench.book.map((one) => JSON.parse(one).type)).toEqual(['Entered', 'NextBallot'])
  })

  test('the file is closed once, and nothing is written afterwards', () => {
    const bench = new Bench({ book: 'whole' })
    const { messagebook } = bench
    messagebook?.close()
    messagebook?.close()
    messagebook?.received(BETA, begin(1, [PUT]))
    messagebook?.flush()
    expect([bench.bookCloses, bench.book.filter((one) => one.includes('BeginBallot'))]).toEqual([1, []])
  })
})

test('a priest that has left while it read its ledger opens no book, since the file may be its successor’s by then', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { follower: host } = island
  const citizen = island.greeting(island.president.name)
  await citizen.session()
  await island.pass(200)
  void host.priest.leave()
  await island.until(() => host.end !== null)
  const { readLater } = host.disk
  const held: (() => void)[] = []
  host.disk.readLater = (...read) => void held.push(() => readLater.apply(host.disk, read))
  let books = 0
  const openBook = () => {
    books += 1
    return { seq: 0, at: () => 7, append: () => {}, close: () => {} }
  }
  void host.start({ messagebook: 'whole', openBookFile: openBook })
  await island.until(() => held.length > 0)
  void host.priest.leave()
  await island.until(() => host.end === 'left')
  for (const read of held.splice(0)) read()
  await island.pass(100)
  expect([held.length, books]).toEqual([0, 0])
})
