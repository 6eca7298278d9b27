import { asErrno, type Disk, isFileError } from '@paxon/ledger'
import { type Ballot, ballotText, legislatorText, type Name } from '@paxon/synod'
import type { Findings, UnreadFile, UnreadLines } from '../audit/findings.js'
import { copiedFrom, priestFoldersIn } from '../folders.js'
import { BOOK_FILE, readBook } from '../messagebook/book-file.js'
import { lineProse } from '../messagebook/print-book.js'
import { type BookDecree, type BookLine, type BookReading, parseLine } from '../messagebook/read-book.js'
import { PassedTable } from './fingerprints.js'
import { type PriestStart, type SentMessages, sentMessagesIn } from './sent-messages.js'
import { PriestSteps, type UnaskedVote } from './steps.js'

/** This many lines before a wrong one are shown with it. */
const CONTEXT_LINES = 8

/** The messagebooks of an island, as they were when they were opened. What is written later is not read. */
export interface OpenBooks {
  readonly books: readonly NamedBook[]
  /**
   * The same books, opened once all of `books` were. While priests are running, these have every message as sent that
   * those have as received.
   */
  readonly senders: readonly NamedBook[]
  /** The messagebooks that the system does not let us read. */
  readonly unread?: readonly UnreadFile[]
  /** The boot of this machine; null where that cannot be read. */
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
  /** Is called with each line, also with wrong ones. */
  readonly onLine?: (name: Name, line: BookLine) => void
  /** Is called where the next line cannot be read. */
  readonly onUnread?: (name: Name) => void
  /** The last start of each priest, by its ledger. Without them, each book is taken to reach up to the last start. */
  readonly lastStarts?: ReadonlyMap<Name, PriestStart>
}

export interface Replayed {
  readonly lines: number
  /** The books with lines that cannot be read. */
  readonly unread: readonly UnreadLines[]
  /** Some lines have decrees whole and some as digests. */
  readonly hasBothForms: boolean
}

/**
 * Replays messagebooks. Each line must be a step that the protocol allowed its author, and what one priest has received
 * another must have sent. The first wrong line of each book is a finding. Where some lines have decrees whole and some
 * as digests, only numbers and ballots are compared.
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

/** @returns null, or what is wrong with a message that was received */
function checkSent(line: BookLine, sent: ReadonlyMap<string, SentMessages>): string | null {
  if (!('dir' in line) || line.dir !== 'received') return null
  return sent.get(legislatorText(line.from))?.denies(line) ? `${line.from.name} has not sent this` : null
}

const isSameStart = (a: PriestStart | undefined, b: PriestStart | null): boolean =>
  a !== undefined && b !== null && a.birth === b.birth && a.start === b.start

/**
 * A priest that was killed between the write of its ledger and that of its book has votes that no line of its own asked
 * for. The author of their ballot has in its book whom it asked, since it writes that before it sends anything.
 * @param author the whole book of the author of these ballots
 * @returns the votes that the author never asked for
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

/** Is in the line of each start, and hardly ever in another. */
const ENTERED = '"Entered"'

/**
 * Whether some lines have decrees whole and some as digests. A priest can be started with either form, which it keeps
 * until its next start.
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

/** Stands for every decree, so that all are equal. */
const ANY: BookDecree = 'any decree'

/** The line with its numbers and ballots alone. */
function withoutDecrees(line: BookLine): BookLine {
  if (line.type === 'LastVote')
    return {
      ...line,
      votes: line.votes.map(([number, ballot]) => [number, ballot, ANY]),
      passed: line.passed.map(([number]) => [number, ANY]),
    }
  return 'decrees' in line ? { ...line, decrees: line.decrees.map(([number]) => [number, ANY]) } : line
}
