import { nameOf } from '@paxon/synod'
import {
  asDigests,
  B1,
  B2,
  type Books,
  beginBallot,
  D,
  entered,
  isFrom,
  type Line,
  lastVote,
  NAMES,
  nextBallot,
  replayed,
  replayedWith,
  replayOf,
  send,
  sound,
  success,
  voted,
} from './books.ts'

test('nothing is found in a sound run, in which a president is killed and the next one is bound by its votes', () => {
  expect(replayed(sound())).toEqual([])
})

test('a decree may be held as passed again after a restart that lost the record of it (simulator seed 9705520)', () => {
  const books = sound()
  books.beta?.push(entered({ start: 2, nextBal: B2, lastTried: B2, passedTo: 0 }))
  send(books, 'beta', 'beta', success(null, 1, [[1, D('a')]]))
  expect(replayed(books)).toEqual([])
})

describe('where some books have decrees whole and some as digests, only numbers and ballots are compared:', () => {
  test.each(NAMES)('a sound run in which %s keeps digests', (name) => {
    const books = sound()
    expect(replayed({ ...books, [name]: books[name]?.map(asDigests) ?? [] })).toEqual([])
  })

  test('a priest that keeps digests after a restart, and sends a vote from before it', () => {
    const books = sound()
    const place = books.gamma?.findIndex(({ ballot }) => ballot === B2) ?? 0
    const later = books.gamma?.splice(place).map(asDigests) ?? []
    books.gamma?.push(entered({ start: 2, nextBal: B1, passedTo: 1 }), ...later)
    expect(replayed(books)).toEqual([])
  })

  test('a vote for a number that nobody asked for is found', () => {
    const books = sound()
    send(books, 'gamma', 'beta', voted(B2, 4))
    expect(replayed({ ...books, beta: books.beta?.map(asDigests) ?? [] })).toEqual([
      expect.stringMatching(/of gamma .*step 4: nobody had asked it to vote for 4 in this ballot$/),
    ])
  })

  test('a wrong decree is found where all books have digests', () => {
    const books = sound()
    send(books, 'beta', 'gamma', beginBallot(B2, ['beta', 'gamma'], [[3, D('z')]]))
    for (const [name, lines] of Object.entries(books)) books[name] = lines.map(asDigests)
    expect(replayed(books)).toEqual([
      expect.stringMatching(/of beta .*B1: it had begun decree 3 with another decree in this ballot$/),
    ])
  })
})

describe('a line that cannot be read is counted, and what may rest on it is not held against anybody:', () => {
  const unreadable = (books: Books, name: string, place: number, change: Line) => {
    const lines = books[name] ?? []
    const changed = { ...books, [name]: lines.with(place, { ...lines[place], ...change }) }
    expect(replayOf(changed)).toEqual({
      found: [],
      unread: [{ file: `${name}/messagebook.jsonl`, count: 1, first: place + 1 }],
    })
  }

  test.each(NAMES)('any line of %s that lacks a field', (name) => {
    const books = sound()
    for (const place of (books[name] ?? []).keys()) unreadable(books, name, place, { me: undefined })
  })

  test.each([
    ['no object', 7],
    ['an empty one', {}],
    ['a number for its body', { ...D('a'), body: 7 }],
    ['a number for its value', { ...D('a'), body: { op: 'put', key: 'x', value: 7 } }],
    ['an operation that only later versions know', { ...D('a'), body: { op: 'swap', key: 'x' } }],
  ])('a decree that is %s', (_, decree) => {
    const books = sound()
    const place = books.gamma?.findIndex(({ type }) => type === 'BeginBallot') ?? -1
    unreadable(books, 'gamma', place, { decrees: [[1, decree]] })
  })

  test('a wrong step after the next start is found', () => {
    const books = sound()
    books.gamma?.push(entered({ start: 2, nextBal: B2, passedTo: 3 }))
    send(books, 'gamma', 'beta', voted([3, 'alpha'], 4))
    const gamma = books.gamma?.with(3, { type: 'Voted' }) ?? []
    expect(replayed({ ...books, gamma })).toEqual([
      expect.stringMatching(/of gamma .*nobody had asked it to vote for 4/),
    ])
  })
})

/** The boot of the machine on which these books are read. */
const BOOT = 'boot-1'

const isOfDecree2 = ({ type, ballot, decrees, numbers }: Line) =>
  ballot === B1 && (type === 'Voted' ? `${numbers}` === '2,2' : type === 'BeginBallot' && `${decrees}`.startsWith('2,'))

/** The sound books, but gamma was killed when its ledger had the vote for decree 2 and its book did not. */
function killedBeforeItsBook(): Books {
  const books = sound()
  const lines = books.gamma?.filter((line) => !isOfDecree2(line)) ?? []
  const place = lines.findIndex(({ ballot }) => ballot === B2)
  return { ...books, gamma: lines.toSpliced(place, 0, entered({ start: 2, nextBal: B1, passedTo: 1 })) }
}

test.each([
  ['lost its power and the last lines of the book', { boot: 'second' }, true],
  ['had a full disk, which cut the book short', { seq: 99 }, true],
  ['went on, while the priest was killed', {}, false],
])('votes without a line that asked for them, where the machine %s: %j is allowed: %s', (_, how, mayBe) => {
  const lines = sound().alpha?.filter((line) => !isOfDecree2(line)) ?? []
  const place = lines.findLastIndex(({ type }) => type === 'Entered')
  const alpha = [...lines.slice(0, place), { ...lines[place], ...how }]
  send({ alpha }, 'gamma', 'alpha', nextBallot([3, 'gamma']))
  send({ alpha }, 'alpha', 'gamma', lastVote([3, 'gamma'], [[2, B1, D('b')]], 1))
  expect(replayed({ alpha })).toEqual(
    mayBe ? [] : [expect.stringMatching(/nobody had asked it to vote for 2 in 1:alpha$/)],
  )
})

describe('a priest that was killed between the write of its ledger and that of its book', () => {
  test('may send a vote that no line of its own book asked for', () => {
    expect(replayed(killedBeforeItsBook())).toEqual([])
  })

  test('may hold the decree as passed in that ballot', () => {
    const books = killedBeforeItsBook()
    books.gamma = books.gamma?.filter(({ ballot }) => ballot !== B2) ?? []
    const held = success(B1, 2, [[2, D('b')]])
    books.gamma.push({ dir: 'received', from: 'alpha', to: 'gamma', ...success(B1, 2) })
    books.gamma.push({ dir: 'sent', from: 'gamma', to: 'gamma', ...held })
    expect(replayed({ gamma: books.gamma })).toEqual([])
  })

  test('may send no vote that the author of the ballot never asked for', () => {
    const books = killedBeforeItsBook()
    books.alpha = books.alpha?.filter((line) => !isOfDecree2(line)) ?? []
    expect(replayed(books)).toEqual(['line 10 of gamma has a vote for 2 in 1:alpha, which it was never asked for'])
  })

  test('may send no such vote in another ballot than the one it had promised last', () => {
    const books = killedBeforeItsBook()
    const asked = { dir: 'received', from: 'beta', to: 'gamma', ...nextBallot(B2) }
    const later = (line: Line) => (line.start === 2 ? [asked, { ...line, nextBal: B2 }] : [line])
    books.gamma = books.gamma?.flatMap(later) ?? []
    expect(replayed(books)[0]).toMatch(/of gamma .*step 2: nobody had asked it to vote for 2 in 1:alpha$/)
  })
})

describe('a violation of the protocol is found:', () => {
  test('a ballot that belongs to another priest', () => {
    expect(replayedWith(isFrom('beta', 'NextBallot', B2), (line) => [{ ...line, ballot: [2, 'gamma'] }])[0]).toMatch(
      /^line 2 of beta is not an allowed step: step 1: 2:gamma belongs to another priest$/,
    )
  })

  test('a ballot begun twice over a restart', () => {
    const books = sound()
    send(books, 'alpha', 'gamma', nextBallot(B1))
    expect(replayed(books)[0]).toMatch(/^line 17 of alpha .*step 1: it had tried 1:alpha before$/)
  })

  test('a promise forgotten by a restart', () => {
    const books = sound()
    books.gamma?.push(entered({ nextBal: B1, passedTo: 3 }))
    expect(replayed(books)[0]).toMatch(/of gamma .*its ledger went back: it had promised 2:beta$/)
  })

  test('a LastVote that nobody asked for', () => {
    const books = sound()
    send(books, 'gamma', 'alpha', lastVote([3, 'alpha'], [], 3))
    expect(replayed(books)[0]).toMatch(/of gamma .*step 2: nobody has asked for it$/)
  })

  test('a LastVote that hides a vote', () => {
    const found = replayedWith(isFrom('gamma', 'LastVote', B2), (line) => [{ ...line, votes: [] }])
    expect(found[0]).toMatch(/of gamma .*step 2: it hides its vote for 2 in 1:alpha$/)
  })

  test('a LastVote that hides a vote, since it says that the decree has passed', () => {
    const found = replayedWith(isFrom('gamma', 'LastVote', B2), (line) => [{ ...line, votes: [], passedTo: 2 }])
    expect(found[0]).toMatch(/of beta .*step 3: it has no LastVote of gamma for decree 2$/)
  })

  test('a LastVote with another decree than it had voted for', () => {
    const found = replayedWith(isFrom('gamma', 'LastVote', B2), (line) => [{ ...line, votes: [[2, B1, D('z')]] }])
    expect(found).toContainEqual(
      expect.stringMatching(/of gamma .*step 2: it had voted for another decree as 2 in 1:alpha$/),
    )
  })

  test('a LastVote with a vote that was never asked for', () => {
    const votes = [
      [2, B1, D('b')],
      [7, B1, D('z')],
    ]
    const found = replayedWith(isFrom('gamma', 'LastVote', B2), (line) => [{ ...line, votes }])
    expect(found[0]).toMatch(/of gamma .*step 2: nobody had asked it to vote for 7 in 1:alpha$/)
  })

  test('a LastVote below a promise', () => {
    const books = sound()
    send(books, 'alpha', 'gamma', nextBallot(B1))
    send(books, 'gamma', 'alpha', lastVote(B1, [], 3))
    expect(replayed(books)).toContainEqual(expect.stringMatching(/of gamma .*step 2: it had promised 2:beta$/))
  })

  test('a BeginBallot without the LastVotes of a majority', () => {
    const found = replayedWith(isFrom('beta', 'BeginBallot', B2), (line) => [{ ...line, quorum: ['alpha', 'beta'] }])
    expect(found[0]).toMatch(/of beta .*step 3: it has no LastVote of alpha for decree 2$/)
  })

  test('a BeginBallot that rests on a minority', () => {
    const found = replayedWith(isFrom('beta', 'BeginBallot', B2), (line) => [{ ...line, quorum: ['beta'] }])
    expect(found[0]).toMatch(/of beta .*B2: 1 of 3 are not a majority$/)
  })

  test('a BeginBallot that rests on a priest without a seat', () => {
    const found = replayedWith(isFrom('beta', 'BeginBallot', B2), (line) => [{ ...line, quorum: ['beta', 'delta'] }])
    expect(found[0]).toMatch(/of beta .*B2: 1 of 3 are not a majority$/)
  })

  test('BeginBallots with different quorums for two priests', () => {
    const found = replayedWith(
      (line) => isFrom('alpha', 'BeginBallot', B1)(line) && line.to === 'gamma',
      (line) => [{ ...line, quorum: ['alpha'] }],
    )
    expect(found[0]).toMatch(/of alpha .*step 3: it had begun decree 1 on the LastVotes of alpha gamma$/)
  })

  test('a BeginBallot with a decree that B3 does not allow', () => {
    const found = replayedWith(isFrom('beta', 'BeginBallot', B2), (line) => [
      {
        ...line,
        decrees: [
          [2, D('z')],
          [3, null],
        ],
      },
    ])
    expect(found[0]).toMatch(/of beta .*B3: gamma had voted in 1:alpha for another decree as 2$/)
  })

  test('a BeginBallot for a number that the pages of a LastVote do not cover', () => {
    const found = replayedWith(isFrom('gamma', 'LastVote', B2), (line) => [{ ...line, range: [1, 2] }])
    expect(found[0]).toMatch(/of beta .*step 3: it has no LastVote of gamma for decree 3$/)
  })

  test('B1: two decrees for one number in one ballot', () => {
    const found = replayedWith(isFrom('beta', 'BeginBallot', B2), (line) => [line, { ...line, decrees: [[3, D('z')]] }])
    expect(found[0]).toMatch(/of beta .*B1: it had begun decree 3 with another decree in this ballot$/)
  })

  test('a vote below a promise', () => {
    const books = sound()
    send(books, 'alpha', 'gamma', beginBallot(B1, ['alpha', 'gamma'], [[4, D('d')]]))
    send(books, 'gamma', 'alpha', voted(B1, 4))
    expect(replayed(books)).toContainEqual(expect.stringMatching(/of gamma .*step 4: it had promised 2:beta$/))
  })

  test('a vote that nobody asked for', () => {
    const found = replayedWith(isFrom('gamma', 'Voted', B2), (line) => [{ ...line, numbers: [2, 4] }])
    expect(found).toContainEqual(
      expect.stringMatching(/of gamma .*step 4: nobody had asked it to vote for 4 in this ballot$/),
    )
  })

  test('a Success before a majority has voted', () => {
    const found = replayedWith(isFrom('gamma', 'Voted', B2), () => [])
    expect(found[0]).toMatch(/of beta .*step 5: of 3 only beta had voted for decree 2$/)
  })

  test('a Success that counts the vote of a priest without a seat', () => {
    const found = replayedWith(isFrom('gamma', 'Voted', B2), (line) => [{ ...line, from: 'delta' }])
    expect(found[0]).toMatch(/of beta .*step 5: of 3 only beta had voted for decree 2$/)
  })

  test('a Success for a decree that is begun after it', () => {
    const books = sound()
    send(books, 'beta', 'gamma', success(B2, 4))
    send(books, 'beta', 'gamma', beginBallot(B2, ['beta', 'gamma'], [[4, D('d')]]))
    send(books, 'gamma', 'beta', voted(B2, 4))
    send(books, 'gamma', 'gamma', success(B2, 4, [[4, D('d')]]))
    expect(replayed(books)).toEqual([
      expect.stringMatching(/of beta .*step 5: it had sent that 4 has passed before it began it$/),
    ])
  })

  test('a president that counts its own vote before its ledger holds it', () => {
    const found = replayedWith(
      (line) => isFrom('alpha', 'Voted', B1)(line) && line.to === 'alpha',
      () => [],
    )
    expect(found[0]).toMatch(/of alpha .*step 6: nothing had told it that 1 has passed$/)
  })

  test('a decree that is held as passed in another ballot than that of the vote', () => {
    const found = replayedWith(
      (line) => isFrom('gamma', 'Success', B2)(line) && line.to === 'gamma',
      (line) => [{ ...line, ballot: B1, decrees: [[2, D('b')]] }],
    )
    expect(found[0]).toMatch(/of gamma .*step 6: nothing had told it that 2 has passed$/)
  })

  test('two priests that hold different decrees as passed', () => {
    const found = replayedWith(
      (line) => line.to === 'alpha' && (line.type === 'Page' || line.ballot === null),
      (line) => [
        {
          ...line,
          decrees: [
            [2, D('z')],
            [3, null],
          ],
        },
      ],
    )
    expect(found).toContainEqual(expect.stringMatching(/agreement: alpha holds another decree as 2$/))
  })

  test('a ballot that goes on after it was given up', () => {
    const books = sound()
    send(books, 'beta', 'alpha', { type: 'Failed', ballot: B2 })
    send(books, 'beta', 'gamma', beginBallot(B2, ['beta', 'gamma'], [[4, D('d')]]))
    expect(replayed(books)[0]).toMatch(/of beta .*it had given up this ballot$/)
  })

  test('a refusal for a promise that was never asked for', () => {
    const books = sound()
    send(books, 'gamma', 'beta', { type: 'Refused', ballot: B2, promised: [9, 'alpha'], of: 'BeginBallot' })
    expect(replayed(books)[0]).toMatch(/of gamma .*step 2: it never received the ballot that it says it promised$/)
  })

  test('a message that was received and never sent', () => {
    const books = sound()
    books.gamma?.push({ dir: 'received', from: 'alpha', to: 'gamma', ...nextBallot([3, 'alpha']) })
    expect(replayed(books)[0]).toMatch(/of gamma .*alpha has not sent this$/)
  })

  test.each([
    ['lost with its ledger', [{ learner: true }]],
    ['kept from later on', [{ start: 3, nextBal: B2, passedTo: 3 }]],
    ['ended before its ledger was lost', [{}, { birth: '9'.repeat(16), learner: true }]],
    ['cut short when its machine lost its power', [{ boot: 'first' }, { boot: 'second', start: 2, nextBal: B2 }]],
    ['cut short by a full disk, until its priest was started again', [{ seq: 1 }, { seq: 3, start: 2, nextBal: B2 }]],
  ])('a message that the sender’s book lacks is none, where that book was %s', (_, lives) => {
    const books = sound()
    books.beta = lives.map(entered)
    expect(replayed(books)).toEqual([])
  })

  test('a message that was received and never sent, after a restart of the sender’s machine', () => {
    const books = sound()
    books.alpha?.push(entered({ boot: BOOT, start: 3, lastTried: B1, nextBal: B1, passedTo: 3 }))
    books.gamma?.push({ dir: 'received', from: 'alpha', to: 'gamma', ...nextBallot([3, 'alpha']) })
    expect(replayed(books)).toEqual([expect.stringMatching(/of gamma .*alpha has not sent this$/)])
  })

  test('a Failed that the sender’s book lacks is none, where the ledger had not synced the ballot when the power went', () => {
    const books = sound()
    send(books, 'alpha', 'gamma', { type: 'Failed', ballot: [3, 'alpha'] })
    books.alpha?.splice(-1, 1, entered({ boot: BOOT, start: 3, lastTried: B1, nextBal: B1, passedTo: 3 }))
    expect(replayed(books)).toEqual([])
  })

  test('a missing line is none at the end of a book that a full disk cut short, or that was last written before a reboot', () => {
    const books = sound()
    const [, ...lines] = books.beta ?? []
    const kept = lines.slice(
      0,
      lines.findIndex(({ type }) => type === 'BeginBallot'),
    )
    const found = (boot: string, torn?: string) =>
      replayed({ ...books, beta: [entered({ boot }), ...kept] }, undefined, torn)
    expect(found(BOOT)).toEqual([expect.stringMatching(/beta has not sent this$/)])
    expect(found(BOOT, 'beta')).toEqual([])
    expect(found('one before')).toEqual([])
  })

  test('a book that may have lost its last lines must have all of the ballots before them', () => {
    const books = sound()
    books.alpha = [entered({ boot: 'one before' }), ...(books.alpha ?? []).slice(1)]
    send(books, 'alpha', 'alpha', nextBallot([3, 'alpha']))
    books.gamma?.push({ dir: 'received', from: 'alpha', to: 'gamma', ...nextBallot([2, 'alpha']) })
    expect(replayed(books)).toEqual([expect.stringMatching(/of gamma .*alpha has not sent this$/)])
  })

  test.each([
    ['sent a message', sound],
    ['asked for a vote', killedBeforeItsBook],
  ])('a missing line is none in the book of an earlier incarnation than the one that %s', (_, booksOf) => {
    const { alpha = [], gamma = [] } = booksOf()
    const later = JSON.parse(JSON.stringify(gamma).replaceAll(/"alpha"(?!:)/g, '"alpha.2"'))
    expect(replayed({ alpha: alpha.slice(0, 1), gamma: later })).toEqual([])
  })

  test('a missing line is none where the priest, by its ledger, was last started without a messagebook', () => {
    const books = sound()
    books.gamma?.push({ dir: 'received', from: 'beta', to: 'gamma', ...nextBallot([3, 'beta']) })
    const lastStarts = (start: number) => new Map([[nameOf('beta'), { birth: '1'.repeat(16), start }]])
    expect(replayed(books, lastStarts(1))).toEqual([expect.stringMatching(/of gamma .*beta has not sent this$/)])
    expect(replayed(books, lastStarts(2))).toEqual([])
    for (const told of [lastStarts(1), new Map()]) expect(replayed({ ...books, beta: [] }, told)).toEqual([])
  })
})
