import { asErrno, type Disk, isFileError } from '@paxon/ledger'
import { type Ballot, ballotText, legislatorText, type Name } from '@paxon/synod'
import type { Findings, UnreadFile, UnreadLines } from '../audit/findings.ts'
import { copiedFrom, priestFoldersIn } from '../folders.ts'
import { BOOK_FILE, readBook } from '../messagebook/book-file.ts'
import { lineProse } from '../messagebook/print-book.ts'
import { type BookDecree, type BookLine, type BookReading, parseLine } from '../messagebook/read-book.ts'
import { PassedTable } from './fingerprints.ts'
import { type PriestStart, type SentMessages, sentMessagesIn } from './sent-messages.ts'
import { PriestSteps, type UnaskedVote } from './steps.ts'

/** How many lines of context are shown with a violation. */
const CONTEXT_LINES = 8

/** The messagebooks of an island, as they were when they were opened. What is written later is not read. */
export interface OpenBooks {
  readonly books: readonly NamedBook[]
  /**
   * The same messagebooks, opened again after all of `books`, to look up what was sent. With running priests, a message
   * received in one of `books` may have been sent after its sender's book was first opened.
   */
  readonly senders: readonly NamedBook[]
  /** The messagebooks that could not be read. */
  readonly unread?: readonly UnreadFile[]
  /** This machine's boot id; null if unavailable. */
  readonly boot: string | null
}

export function openBooks(disk: Disk, dir: string): OpenBooks {
  const unread = new Map<Name, UnreadFile>()
  const open = (): NamedBook[] =>
    priestFoldersIn(disk, dir).flatMap((name) => {
      try {
        const book = copiedFrom(disk, dir, name) === null ? readBook(disk, `${dir}/${name}`) : null
        return book === null ? [] : [{ name, book }]
      } catch (error) {
        if (!isFileError(error)) throw error
        unread.set(name, { file: `${name}/${BOOK_FILE}`, why: asErrno(error).message })
        return []
      }
    })
  return { books: open(), senders: open(), unread: [...unread.values()], boot: disk.bootId }
}

export interface NamedBook {
  readonly name: Name
  readonly book: BookReading
}

export interface ReplayOptions {
  /** Called with each line, including those that violate the protocol. */
  readonly onLine?: (name: Name, line: BookLine) => void
  /** Called for each unreadable line. */
  readonly onUnread?: (name: Name) => void
  /**
   * Each priest's last start, according to its ledger. If omitted, each messagebook is assumed to cover the last start.
   */
  readonly lastStarts?: ReadonlyMap<Name, PriestStart>
}

export interface Replayed {
  readonly lines: number
  /** The books with lines that cannot be read. */
  readonly unread: readonly UnreadLines[]
  /** Whether some lines record whole decrees and others digests. */
  readonly hasBothForms: boolean
}

/**
 * Replays messagebooks, checking that each line is a step that the protocol allowed, and that each received message was
 * sent. Reports the first violation in each messagebook. If whole decrees and digests are mixed, only numbers and
 * ballots are compared.
 */
export function replay(
  { books, senders: sayers, boot }: OpenBooks,
  findings: Findings,
  { onLine = () => {}, onUnread = () => {}, lastStarts }: ReplayOptions = {},
): Replayed {
  const hasBothForms = haveBothForms(sayers.map(({ book }) => book))
  const comparable = hasBothForms ? withoutDecrees : (line: BookLine) => line
  const isLastStart = (name: Name, start: PriestStart | null) =>
    lastStarts === undefined || isSameStart(lastStarts.get(name), start)
  const sent = new Map(
    sayers.flatMap(({ name, book }) => [
      ...sentMessagesIn(book, { comparable, boot, isLastStart: (start) => isLastStart(name, start) }),
    ]),
  )
  const passed = new PassedTable()
  const unasked: UnaskedVote[] = []
  const unread: UnreadLines[] = []
  let lines = 0
  for (const { name, book } of books) {
    const steps = new PriestSteps(passed)
    const before: BookLine[] = []
    let isRight = true
    let skipped: UnreadLines | null = null
    const skip = (place: number) => {
      skipped = { file: `${name}/${BOOK_FILE}`, count: (skipped?.count ?? 0) + 1, first: skipped?.first ?? place }
      steps.skip()
      onUnread(name)
    }
    for (const line of book.lines(skip)) {
      lines += 1
      onLine(name, line)
      const compared = comparable(line)
      const error = isRight ? (steps.check(compared) ?? checkSent(compared, sent)) : null
      before.push(line)
      if (before.length > CONTEXT_LINES) before.shift()
      if (error === null) continue
      const text = `line ${line.seq} of ${name} is not an allowed step: ${error}`
      findings.add('trace', null, text, () => [book.path, ...before.map(lineProse)])
      isRight = false
    }
    for (const vote of steps.unasked) unasked.push(vote)
    if (skipped !== null) unread.push(skipped)
  }
  for (const { name, book } of sayers) {
    const votes = unasked.filter(
      ({ ballot }) => ballot.by.name === name && sent.get(legislatorText(ballot.by))?.hasAllOf(ballot),
    )
    for (const { line, ballot, number } of votes.length === 0 ? [] : neverAsked(votes, book)) {
      const text = `line ${line.seq} of ${line.me.name} has a vote for ${number} in ${ballotText(ballot)}, which it was never asked for`
      findings.add('trace', null, text, () => [book.path, lineProse(line)])
    }
  }
  return { lines, unread, hasBothForms }
}

/** Returns a violation if a received message was certainly never sent, or else null. */
function checkSent(line: BookLine, sent: ReadonlyMap<string, SentMessages>): string | null {
  if (!('dir' in line) || line.dir !== 'received') return null
  return sent.get(legislatorText(line.from))?.denies(line) ? `${line.from.name} has not sent this` : null
}

const isSameStart = (a: PriestStart | undefined, b: PriestStart | null): boolean =>
  a !== undefined && b !== null && a.birth === b.birth && a.start === b.start

/**
 * Returns the `votes` that their ballot's president never requested. The voter's own message log cannot prove that: the
 * voter may have been killed after voting, but before logging the request. The president logs each BeginBallot before
 * sending it, so the president's log is searched.
 *
 * @param author the president's whole messagebook
 */
function neverAsked(votes: readonly UnaskedVote[], author: BookReading): UnaskedVote[] {
  const left = new Map<string, UnaskedVote>()
  for (const vote of votes) {
    const key = keyOf(vote.line.me.name, vote.ballot, vote.number)
    if (!left.has(key)) left.set(key, vote)
  }
  const ballots = new Set(votes.map(({ ballot }) => ballotText(ballot)))
  for (const line of author.lines()) {
    if (left.size === 0) break
    if (line.type !== 'BeginBallot' || line.dir !== 'sent' || !ballots.has(ballotText(line.ballot))) continue
    for (const [number] of line.decrees) left.delete(keyOf(line.to.name, line.ballot, number))
  }
  return [...left.values()]
}

const keyOf = (voter: Name, ballot: Ballot, number: number): string => `${voter} ${ballotText(ballot)} ${number}`

/** Appears in each line that records a start, and rarely elsewhere. */
const ENTERED = '"Entered"'

/**
 * Reports whether some lines record whole decrees and others digests. A priest can change its form only at a restart.
 */
function haveBothForms(books: readonly BookReading[]): boolean {
  const seen = new Set<'whole' | 'digest'>()
  for (const book of books) {
    let isKnown = false
    for (const text of book.texts()) {
      // Once the form is known, nothing needs to be parsed before the next start.
      if (isKnown && !text.includes(ENTERED)) continue
      const line = parseLine(text)
      const [decree] = line === null ? [] : decreesIn(line)
      isKnown = decree !== undefined
      if (decree !== undefined) seen.add(typeof decree === 'string' ? 'digest' : 'whole')
    }
  }
  return seen.size === 2
}

function decreesIn(line: BookLine): readonly BookDecree[] {
  if (line.type === 'LastVote')
    return [...line.votes.map((vote) => vote[2]), ...line.passed.map(([, decree]) => decree)]
  return 'decrees' in line ? line.decrees.map(([, decree]) => decree) : []
}

/** A placeholder for every decree, so that all compare equal. */
const ANY: BookDecree = 'any decree'

/** Replaces the decrees in a line with a placeholder, leaving numbers and ballots. */
function withoutDecrees(line: BookLine): BookLine {
  if (line.type === 'LastVote')
    return {
      ...line,
      votes: line.votes.map(([number, ballot]) => [number, ballot, ANY]),
      passed: line.passed.map(([number]) => [number, ANY]),
    }
  return 'decrees' in line ? { ...line, decrees: line.decrees.map(([number]) => [number, ANY]) } : line
}
