import { createHash } from 'node:crypto'
import { SimulatedDisk } from '@paxon/ledger'
import { Findings } from '../../src/index.ts'
import { openBooks, type ReplayOptions, replay } from '../../src/trace/replay.ts'

export type Line = Readonly<Record<string, unknown>>
export type Books = Record<string, Line[]>

export const D = (value: string) => ({ session: 1, seq: 1, acked: 0, time: 5, body: { op: 'put', key: 'x', value } })
export const B1 = [1, 'alpha']
export const B2 = [2, 'beta']
export const NAMES = ['alpha', 'beta', 'gamma']

export const entered = (more: Line = {}): Line => ({
  type: 'Entered',
  parliament: 'p',
  birth: '1'.repeat(16),
  start: 1,
  learner: false,
  roll: NAMES,
  alpha: 8,
  lastTried: null,
  nextBal: null,
  passedTo: 0,
  ...more,
})

export const nextBallot = (ballot: Line | unknown, after = 0): Line => ({ type: 'NextBallot', ballot, after })
export const lastVote = (ballot: unknown, votes: unknown[] = [], passedTo = 0, more: Line = {}): Line => ({
  type: 'LastVote',
  ballot,
  after: 0,
  passedTo,
  range: [1, null],
  votes,
  passed: [],
  ...more,
})
export const beginBallot = (ballot: unknown, quorum: string[], decrees: unknown[]): Line => ({
  type: 'BeginBallot',
  ballot,
  quorum,
  decrees,
})
export const voted = (ballot: unknown, from: number, to = from): Line => ({
  type: 'Voted',
  ballot,
  numbers: [from, to],
})
export const success = (ballot: unknown, upTo: number, decrees: unknown[] = []): Line => ({
  type: 'Success',
  ballot,
  upTo,
  decrees,
})

/**
 * Writes a message into the sender's book, and into the receiver's unless it is the same priest or the message is lost.
 */
export function send(books: Books, from: string, to: string, message: Line, lost = false): void {
  books[from]?.push({ dir: 'sent', from, to, ...message })
  if (from !== to && !lost) books[to]?.push({ dir: 'received', from, to, ...message })
}

/**
 * The books of a run in which nothing is wrong. Alpha passes decree 1 with gamma, while beta receives nothing, and
 * begins decree 2, for which gamma alone votes. Beta begins a higher ballot with gamma, is bound to decree 2, and
 * passes it and decree 3.
 */
export function sound(): Books {
  const books: Books = Object.fromEntries(NAMES.map((name) => [name, [entered()]]))
  send(books, 'alpha', 'alpha', nextBallot(B1))
  send(books, 'alpha', 'gamma', nextBallot(B1))
  send(books, 'alpha', 'alpha', lastVote(B1))
  send(books, 'gamma', 'alpha', lastVote(B1))
  for (const to of ['beta', 'gamma'])
    send(books, 'alpha', to, beginBallot(B1, ['alpha', 'gamma'], [[1, D('a')]]), to === 'beta')
  send(books, 'gamma', 'alpha', voted(B1, 1))
  send(books, 'alpha', 'alpha', voted(B1, 1))
  send(books, 'alpha', 'alpha', success(B1, 1, [[1, D('a')]]))
  send(books, 'alpha', 'gamma', success(B1, 1, [[1, D('a')]]))
  send(books, 'gamma', 'gamma', success(B1, 1, [[1, D('a')]]))
  send(books, 'alpha', 'gamma', beginBallot(B1, ['alpha', 'gamma'], [[2, D('b')]]))
  send(books, 'gamma', 'alpha', voted(B1, 2), true)
  send(books, 'beta', 'beta', nextBallot(B2))
  for (const to of ['alpha', 'gamma']) send(books, 'beta', to, nextBallot(B2), to === 'alpha')
  send(books, 'beta', 'beta', lastVote(B2))
  send(books, 'gamma', 'beta', lastVote(B2, [[2, B1, D('b')]], 1, { passed: [] }))
  send(books, 'gamma', 'beta', { type: 'Page', ballot: null, passedTo: 1, decrees: [[1, D('a')]] })
  send(books, 'beta', 'beta', success(null, 1, [[1, D('a')]]))
  send(
    books,
    'beta',
    'gamma',
    beginBallot(
      B2,
      ['beta', 'gamma'],
      [
        [2, D('b')],
        [3, null],
      ],
    ),
  )
  send(books, 'beta', 'beta', voted(B2, 2, 3))
  send(books, 'gamma', 'beta', voted(B2, 2, 3))
  send(
    books,
    'beta',
    'gamma',
    success(B2, 3, [
      [2, D('b')],
      [3, null],
    ]),
  )
  send(
    books,
    'beta',
    'beta',
    success(B2, 3, [
      [2, D('b')],
      [3, null],
    ]),
  )
  send(
    books,
    'gamma',
    'gamma',
    success(B2, 3, [
      [2, D('b')],
      [3, null],
    ]),
  )
  send(books, 'alpha', 'beta', { type: 'Failed', ballot: B1 })
  // Alpha is killed, comes back and is told what has passed.
  books.alpha?.push(entered({ start: 2, lastTried: B1, nextBal: B1, passedTo: 1 }))
  send(books, 'beta', 'alpha', {
    type: 'Page',
    ballot: null,
    passedTo: 3,
    decrees: [
      [2, D('b')],
      [3, null],
    ],
  })
  send(
    books,
    'alpha',
    'alpha',
    success(null, 3, [
      [2, D('b')],
      [3, null],
    ]),
  )
  return books
}

const digestOf = (decree: unknown) => createHash('sha256').update(JSON.stringify(decree)).digest('hex')

/** The line as `--messagebook digest` has it. */
export const asDigests = (line: Line): Line => {
  const each = (of: unknown) => (of as unknown[][]).map((entry) => [...entry.slice(0, -1), digestOf(entry.at(-1))])
  const { decrees, votes, passed } = line
  return {
    ...line,
    ...(decrees ? { decrees: each(decrees) } : {}),
    ...(votes ? { votes: each(votes), passed: each(passed) } : {}),
  }
}

/**
 * What a replay finds in these books.
 * @param lastStarts the last start of each priest, by its ledger
 * @param torn the priest whose book ends within a line
 */
export const replayed = (books: Books, lastStarts?: ReplayOptions['lastStarts'], torn?: string): string[] =>
  replayOf(books, lastStarts, torn).found

/** What {@link replayed} finds, and which lines could not be read. */
export function replayOf(books: Books, lastStarts?: ReplayOptions['lastStarts'], torn?: string) {
  const disk = new SimulatedDisk({ random: () => 0.5, later: (call) => call() })
  for (const [name, lines] of Object.entries(books)) {
    disk.makeFolder(`/island/${name}`)
    const text = lines.map((line, i) => `${JSON.stringify({ v: 1, seq: i + 1, at: 9, me: name, ...line })}\n`).join('')
    const bytes = new TextEncoder().encode(name === torn ? text.slice(0, -2) : text)
    disk.create(`/island/${name}/messagebook.jsonl`).write(bytes, 0)
  }
  const findings = new Findings()
  const { unread } = replay(openBooks(disk, '/island'), findings, lastStarts && { lastStarts })
  return { found: findings.listed.map(({ text }) => text), unread }
}

/** What a replay finds in the sound books with some lines changed, in all books that have them. */
export function replayedWith(is: (line: Line) => boolean, change: (line: Line) => readonly Line[]): string[] {
  const books = sound()
  for (const [name, lines] of Object.entries(books))
    books[name] = lines.flatMap((line) => (is(line) ? change(line) : [line]))
  return replayed(books)
}

export const isFrom = (from: string, type: string, ballot: unknown) => (line: Line) =>
  line.from === from && line.type === type && JSON.stringify(line.ballot) === JSON.stringify(ballot)
