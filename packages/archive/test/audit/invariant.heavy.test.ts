import { createHash } from 'node:crypto'
import { decreeJson, KeyValueLaw } from '@paxon/law'
import type { SimulatedDisk } from '@paxon/ledger'
import { OLIVE_DAY } from '@paxon/synod'
import {
  about,
  ballot,
  diskOf,
  FOUNDING,
  founded,
  foundedAs,
  foundWhenever,
  GAMMA_LOST,
  type Island,
  learnt,
  NAMES,
  passedTo,
  promised,
  put,
  SESSION,
  sound,
  tried,
  voted,
} from '../../../../testing/archive/island.ts'
import { type AuditReport, audit, auditJson, auditProse, type Check } from '../../src/index.ts'

type Line = Readonly<Record<string, unknown>>
type Books = Record<string, Line[]>
type Form = (decree: Uint8Array) => unknown

const WHOLE: Form = (decree) => decreeJson(decree, KeyValueLaw.NAME)
const DIGEST: Form = (decree) => createHash('sha256').update(decree).digest('hex')
/** The bytes of a decree of a custom law. */
const BYTES: Form = (decree) => (decree.length === 0 ? null : { b64: Buffer.from(decree).toString('base64') })
const FIRST = [1, 'alpha']
const SECOND = [2, 'beta']
const [A, B, C] = [put(1, 'a'), put(2, 'b'), put(3, 'c')]
const PASSED = [SESSION, A, B, OLIVE_DAY, C]

/** The messagebooks of the priests with the sound ledgers. */
function booksOf(form: Form = WHOLE): Books {
  const birth = (i: number) => `${i + 1}`.repeat(16)
  const life = { parliament: 'p', start: 1, learner: false, roll: NAMES, alpha: 8, passedTo: 0 }
  const entered = (i: number) => ({ type: 'Entered', ...life, birth: birth(i), lastTried: null, nextBal: null })
  const books: Books = Object.fromEntries(NAMES.map((name, i) => [name, [entered(i)]]))
  const say = (from: string, to: string, message: Line) => {
    books[from]?.push({ dir: 'sent', from, to, ...message })
    if (from !== to) books[to]?.push({ dir: 'received', from, to, ...message })
  }
  const numbered = (from: number, ...decrees: Uint8Array[]) => decrees.map((decree, i) => [from + i, form(decree)])
  const lastVote = (of: unknown, after: number, votes: unknown[]) => ({
    type: 'LastVote',
    ballot: of,
    after,
    passedTo: after,
    range: [after + 1, null],
    votes,
    passed: [],
  })
  const begin = (of: unknown, quorum: string[], decrees: unknown) => ({
    type: 'BeginBallot',
    ballot: of,
    quorum,
    decrees,
  })
  const vote = (of: unknown, from: number, to: number) => ({ type: 'Voted', ballot: of, numbers: [from, to] })

  for (const to of ['alpha', 'gamma']) say('alpha', to, { type: 'NextBallot', ballot: FIRST, after: 0 })
  for (const from of ['alpha', 'gamma']) say(from, 'alpha', lastVote(FIRST, 0, []))
  say('alpha', 'gamma', begin(FIRST, ['alpha', 'gamma'], numbered(1, SESSION, A, B)))
  for (const from of ['alpha', 'gamma']) say(from, 'alpha', vote(FIRST, 1, 2))
  say('alpha', 'alpha', { type: 'Success', ballot: FIRST, upTo: 2, decrees: numbered(1, SESSION, A) })
  say('alpha', 'gamma', { type: 'Success', ballot: FIRST, upTo: 2, decrees: [] })
  for (const to of ['alpha', 'gamma']) say('gamma', to, vote(FIRST, 3, 3))
  for (const to of ['beta', 'gamma']) say('beta', to, { type: 'NextBallot', ballot: SECOND, after: 0 })
  say('beta', 'beta', lastVote(SECOND, 0, []))
  say('gamma', 'beta', lastVote(SECOND, 2, [[3, FIRST, form(B)]]))
  say('gamma', 'beta', { type: 'Page', ballot: null, passedTo: 2, decrees: numbered(1, SESSION, A) })
  say('beta', 'gamma', begin(SECOND, ['beta', 'gamma'], numbered(3, B, OLIVE_DAY, C)))
  for (const from of ['beta', 'gamma']) say(from, 'beta', vote(SECOND, 3, 5))
  say('beta', 'alpha', { type: 'Page', ballot: null, passedTo: 5, decrees: numbered(3, ...PASSED.slice(2)) })
  return books
}

/** The report of an audit with `trace` of these ledgers and books. */
function reportOf(books: Books, island: Island = sound()): AuditReport {
  const report = audit(diskWith(books, island), '/island', { trace: true })
  if (report === null) throw new Error('there was nothing to check')
  return report
}

function diskWith(books: Books, island: Island): SimulatedDisk {
  const disk = diskOf(island)
  for (const [name, lines] of Object.entries(books)) {
    const text = lines.map((line, i) => `${JSON.stringify({ v: 1, seq: i + 1, at: 9, me: name, ...line })}\n`).join('')
    disk.makeFolder(`/island/${name}`)
    disk.create(`/island/${name}/messagebook.jsonl`).write(new TextEncoder().encode(text), 0)
  }
  return disk
}

/** What one check finds in them, as `decree text`. */
const found = (books: Books, island: Island = sound(), of: Check = 'invariant'): string[] =>
  reportOf(books, island)
    .violations.filter(({ check }) => check === of)
    .map(({ decree, text }) => `${decree} ${text}`)

/** The sound books with some lines changed, in all books that have them. */
function booksWith(is: (line: Line) => boolean, change: (line: Line) => readonly Line[]): Books {
  const books = booksOf()
  const lines = (of: Line[]) => of.flatMap((line) => (is(line) ? change(line) : [line]))
  return Object.fromEntries(Object.entries(books).map(([name, of]) => [name, lines(of)]))
}

const isFrom = (from: string, type: string, of: unknown) => (line: Line) =>
  line.from === from && line.type === type && JSON.stringify(line.ballot) === JSON.stringify(of)

/** The sound ledgers without some records of this priest. */
function without(name: string, type: string, round: number, from?: number): Island {
  const island = sound()
  const of = (island[name] ?? []).filter((record) => {
    const isOf = record.type === type && 'ballot' in record && record.ballot.round === round
    return !(isOf && (from === undefined || ('from' in record && record.from === from)))
  })
  return { ...island, [name]: of }
}

describe('appendix: I1 to I7 over ledgers and messagebooks', () => {
  test.each([
    ['whole', WHOLE],
    ['as digests', DIGEST],
  ])('hold for a sound run, its books %s', (_, form) => {
    expect(found(booksOf(form))).toEqual([])
  })

  test('hold for a custom law, of whose decrees books have the bytes', () => {
    const island = foundedAs({ ...FOUNDING, law: { name: 'bank', version: 1 } })
    expect(found(booksOf(BYTES), island)).toEqual([])
    const books = booksOf(BYTES)
    const lastVote = (books.gamma ?? []).findIndex(isFrom('gamma', 'LastVote', SECOND))
    books.gamma?.splice(lastVote, 1, { ...books.gamma[lastVote], votes: [[3, FIRST, BYTES(C)]] })
    expect(found(books, island)).toContainEqual(about('3 I7', 'gamma', '1:alpha'))
  })

  test('hold where a ledger without a seat took the place of a lost one: it need not have the promises of that one', () => {
    const gamma = [founded(), learnt(1, ...PASSED), passedTo(5)]
    const { alpha = [], beta = [] } = booksOf()
    expect(found({ alpha, beta }, foundedAs(GAMMA_LOST, { ...sound(), gamma }))).toEqual([])
  })

  test('hold where a ledger is lost while the audit reads', () => {
    const { beta: _, ...others } = sound()
    const [before, after] = [diskWith(booksOf(), sound()), diskWith(booksOf(), others)]
    expect(foundWhenever(before, after, { trace: true })).toEqual([])
  })

  test('hold where some books have decrees whole and some as digests, which cannot be compared', () => {
    expect(found({ ...booksOf(), beta: booksOf(DIGEST).beta ?? [] })).toEqual([])
  })

  test.each(NAMES)('hold where a line in the book of %s cannot be read', (name) => {
    const books = booksOf()
    for (const [place, line] of (books[name] ?? []).entries()) {
      const report = reportOf({ ...books, [name]: books[name]?.with(place, { ...line, me: undefined }) ?? [] })
      expect(report).toMatchObject({ violations: [], unreadLines: [{ count: 1, first: place + 1 }] })
    }
  })

  test('the report says what could not be compared', () => {
    const prose = [...auditProse(reportOf({ ...booksOf(), beta: booksOf(DIGEST).beta ?? [] }))]
    expect(prose).toContainEqual(expect.stringMatching(/✓ invariant: I1, I2 and I3 .* 5 /))
    expect(prose).toContainEqual(expect.stringMatching(/✓ trace: .* numbers and ballots .* whole .* digests/))
  })

  test('the report says so if only a sample of the numbers was checked', () => {
    const report = audit(diskOf(sound()), '/island')
    const lineFor = (passedTo: number) =>
      [...(report === null ? [] : auditProse({ ...report, passedTo }))].find((line) => line.includes('invariant:'))
    expect(lineFor(5)).toMatch(/hold for 5 decree numbers$/)
    expect(lineFor(1_200)).toMatch(/hold for 5 decree numbers, a sample of the 1200$/)
  })

  test('the report says for how many numbers they were checked, and which could be checked without books', () => {
    const report = audit(diskOf(sound()), '/island')
    expect(report?.invariantNumbers).toBe(5)
    expect([...(report === null ? [] : auditProse(report))]).toContainEqual(
      expect.stringMatching(/✓ invariant: I1, I2 and I3 .* 5 /),
    )
  })

  test('a report without a replay says where there are messagebooks', () => {
    const disk = diskOf(sound())
    const traceLines = () => {
      const report = audit(disk, '/island')
      return report === null ? null : [...auditProse(report)].filter((line) => line.includes('trace'))
    }
    expect(traceLines()).toEqual([])
    disk.create('/island/beta/messagebook.jsonl')
    expect(traceLines()).toEqual([expect.stringMatching(/^ {2}– trace: .*--trace/)])
  })

  test.each([
    ['no messagebook', [], '--messagebook'],
    ['a messagebook without lines', ['alpha'], '(1)'],
  ])('with %s, the report says so, and is about the ledgers alone', (_, names, hint) => {
    const disk = diskOf(sound())
    for (const name of names) disk.create(`/island/${name}/messagebook.jsonl`)
    const report = audit(disk, '/island', { trace: true })
    if (report === null) throw new Error('there was nothing to check')
    const prose = [...auditProse(report)]
    expect(prose.filter((line) => line.includes('trace'))).toEqual([expect.stringContaining(hint)])
    expect(prose).toContainEqual(expect.stringMatching(/✓ invariant: I1, I2 and I3 .* 5 /))
    expect(auditJson(report)).toMatchObject({ ok: true, checked: { books: names.length, lines: 0 }, violations: [] })
  })

  test('I2: a ballot was begun that its author never tried', () => {
    const island = without('beta', 'LastTried', 2)
    const [first] = found({}, island)
    expect(first).toEqual(about('3 I2', 'beta', '2:beta'))
  })

  test('I7: a LastVote leaves out a vote, though its author votes in that ballot later', () => {
    const books = booksWith(isFrom('gamma', 'LastVote', SECOND), (line) => [{ ...line, votes: [] }])
    expect(found(books)).toEqual([about('3 I7', 'gamma', '2:beta', '1:alpha')])
  })

  test('I7: a president, too, may not leave out a vote in its own LastVote', () => {
    const third = ballot(3, 'gamma')
    const { gamma = [], ...others } = sound()
    const island = { ...others, gamma: [...gamma, tried(third), promised(third), voted(third, 5, put(3, 'c'))] }
    const books = booksOf()
    const of = { dir: 'sent', from: 'gamma', ballot: [3, 'gamma'] }
    const lastVote = { type: 'LastVote', after: 4, passedTo: 4, range: [5, null], votes: [], passed: [] }
    books.gamma?.push({ ...of, to: 'gamma', type: 'NextBallot', after: 4 }, { ...of, to: 'gamma', ...lastVote })
    books.gamma?.push({ ...of, to: 'beta', type: 'BeginBallot', quorum: ['gamma'], decrees: [[5, WHOLE(C)]] })
    expect(found(books, island)).toContainEqual(about('5 I7', 'gamma', '3:gamma', '2:beta'))
  })

  test('a repeated LastVote may leave out votes, since the first one had them', () => {
    const books = booksOf()
    const said = (books.gamma ?? []).filter((line) => isFrom('gamma', 'LastVote', SECOND)(line))
    books.gamma?.push(...said.map((line) => ({ ...line, votes: [] })))
    expect(found(books)).toEqual([])
  })

  test('I4, I7: a promise was sent that the ledger does not have', () => {
    const books = booksOf()
    const ballot = [9, 'beta']
    const votes = PASSED.slice(2).map((decree, i) => [3 + i, SECOND, WHOLE(decree)])
    const [said = {}] = (books.gamma ?? []).filter((line) => isFrom('gamma', 'LastVote', SECOND)(line))
    const lastVote = { ...said, ballot, votes }
    books.beta?.push({ dir: 'sent', from: 'beta', to: 'gamma', type: 'NextBallot', ballot, after: 5 })
    books.beta?.push({ ...lastVote, dir: 'received' })
    books.gamma?.push(lastVote)
    expect(found(books).filter((text) => text.startsWith('3'))).toEqual([
      about('3 I4', 'gamma', '9:beta', '2:beta'),
      about('3 I7', 'gamma', '9:beta', '2:beta'),
    ])
  })

  test('I7: a NextBallot was sent for a ballot that its author never tried', () => {
    const books = booksOf()
    books.beta?.push({ dir: 'sent', from: 'beta', to: 'gamma', type: 'NextBallot', ballot: [9, 'beta'], after: 4 })
    expect(found(books)).toEqual([about('5 I7', 'NextBallot', '9:beta')])
  })

  test('I5: a ballot was begun without the LastVote of one of its quorum', () => {
    const books = booksOf()
    books.beta = (books.beta ?? []).filter((line) => !isFrom('gamma', 'LastVote', SECOND)(line))
    expect(found(books)).toEqual([3, 4, 5].map((n) => about(`${n} I5`, '2:beta', 'LastVote', 'gamma')))
  })

  test('I5: the quorum in a BeginBallot is not the one in the ledger of its author', () => {
    const books = booksWith(isFrom('beta', 'BeginBallot', SECOND), (line) => [{ ...line, quorum: ['alpha', 'beta'] }])
    expect(found(books)[0]).toEqual(about('3 I5', '2:beta', 'LastVote', 'alpha'))
  })

  test('I5, I7: a vote was sent and counted that no ledger holds', () => {
    const island = without('gamma', 'Voted', 2)
    expect(found(booksOf(), island)).toEqual(
      expect.arrayContaining([about('5 I5', '2:beta'), about('5 I7', 'gamma', '2:beta')]),
    )
  })

  test('I7: a LastVote has another decree than the ledger', () => {
    const books = booksWith(isFrom('gamma', 'LastVote', SECOND), (line) => [{ ...line, votes: [[3, FIRST, WHOLE(C)]] }])
    expect(found(books).filter((text) => /^3 I7: .*gamma .*1:alpha/.test(text))).toHaveLength(1)
  })

  test('I1, I7: a page has a decree that did not pass', () => {
    const books = booksWith(
      (line) => line.from === 'beta' && line.type === 'Page',
      (line) => [{ ...line, decrees: [[5, WHOLE(A)]] }],
    )
    expect(found(books)).toEqual([about('5 I7', 'Success')])
  })

  test('lines from the time of a lost ledger are not checked, nor are those of a priest whose ledger is missing', () => {
    const books = booksOf()
    const [first = {}, ...lines] = books.gamma ?? []
    const forgetful = { ...sound(), gamma: [...(sound().gamma ?? []).slice(0, 1), learnt(1, ...PASSED), passedTo(5)] }
    expect(found(books, forgetful)).not.toEqual([])
    expect(found({ gamma: [first, ...lines] }, forgetful)).not.toEqual([])
    expect(found({ gamma: [{ ...first, birth: '9'.repeat(16) }, ...lines] }, forgetful)).toEqual([])
    const { alpha = [], beta = [] } = sound()
    expect(found({ alpha: books.alpha ?? [], beta: books.beta ?? [] }, { alpha, beta })).toEqual([])
  })
})

test('trace: a book has all that its priest has sent, unless the ledger is another one', () => {
  const books = booksOf()
  const heard = { dir: 'received', from: 'beta', to: 'gamma', type: 'NextBallot', ballot: [3, 'beta'], after: 5 }
  books.gamma?.push(heard)
  const traced = () => found(books, sound(), 'trace').filter((text) => text.includes('beta has not sent this'))
  expect(traced()).toHaveLength(1)
  books.beta = (books.beta ?? []).map((line) => (line.type === 'Entered' ? { ...line, birth: '9'.repeat(16) } : line))
  expect(traced()).toEqual([])
})
