import { type Ballot, compareBallots, legislatorText } from '@paxon/synod'
import type { BookLine, BookReading, EnteredLine, MessageLine } from '../messagebook/read-book.js'
import { FingerprintSet, messageFingerprint } from './fingerprints.js'

/** All messages that a priest has sent by its own messagebook, and where the book may lack some. */
export class SentMessages {
  private readonly sent = new FingerprintSet()
  /** The highest ballot that the book knows of. */
  private last: Ballot | null = null
  /** Lines may be missing in ballots up to `gapTo`. */
  private hasGap = false
  private gapTo: Ballot | null = null
  /** Lines may be missing behind the last one that was added. */
  private isCut = false

  add(line: MessageLine): void {
    this.sent.add(messageFingerprint(line))
    if (!isSynced(line)) return
    if (isBelow(this.last, line.ballot)) this.last = line.ballot
    if (this.isCut) this.goOn()
  }

  /** The book goes on after missing lines, which were in no higher ballot than this one. */
  private goOn(): void {
    this.isCut = false
    this.hasGap = true
    this.gapTo = this.last
  }

  /** @param mayLackLines whether lines may be missing before this one */
  enter({ nextBal, lastTried }: EnteredLine, mayLackLines: boolean): void {
    const reached = isBelow(nextBal, lastTried) ? lastTried : nextBal
    if (isBelow(this.last, reached)) this.last = reached
    if (mayLackLines || this.isCut) this.goOn()
  }

  /** The next lines of the book may be missing. */
  cut(): void {
    this.isCut = true
  }

  /** Whether the priest certainly never sent a message that another has received. */
  denies(line: MessageLine): boolean {
    if (mayLackSentLine(line) || this.sent.has(messageFingerprint(line))) return false
    if (!this.hasGap && !this.isCut) return true
    // A message that waits for no sync may have been sent in a ballot that the ledger has lost too.
    return isSynced(line) && this.hasAllOf(line.ballot)
  }

  /** Whether the book has all promises, votes and BeginBallots of this ballot. */
  hasAllOf(ballot: Ballot): boolean {
    return (!this.hasGap || isBelow(this.gapTo, ballot)) && (!this.isCut || isBelow(ballot, this.last))
  }
}

type SyncedLine = MessageLine & { readonly type: 'NextBallot' | 'LastVote' | 'BeginBallot' | 'Voted' }

/** Whether the message was sent once the ledger held it. Such messages never go back to an earlier ballot. */
const isSynced = (line: MessageLine): line is SyncedLine =>
  ['NextBallot', 'LastVote', 'BeginBallot', 'Voted'].includes(line.type)

/**
 * Whether the sender's book may lack a message that it sent. It has a "passed up to" only where that was more than the
 * priest had sent before. If the message before was lost, only the receiver's book has the next one.
 */
const mayLackSentLine = (line: MessageLine): boolean => line.type === 'Success' || line.type === 'Page'

export const isBelow = (a: Ballot | null, b: Ballot | null): boolean => compareBallots(a, b) < 0

/** One start of a priest, as its ledger counts them. */
export interface PriestStart {
  readonly birth: string | null
  readonly start: number
}

export interface SentOptions {
  readonly comparable: (line: BookLine) => BookLine
  /**
   * Whether this is the last start of the priest. If it started again without a messagebook, its book says nothing of
   * that time.
   */
  readonly isLastStart: (start: PriestStart | null) => boolean
  /** The boot of this machine. A book that was last written under another one may have lost its last lines. */
  readonly boot: string | null
}

/**
 * The messages that a book has as sent, by the name and incarnation of the sender. Empty where the priest has lost a
 * ledger, whose promises nobody knows, or has started again without a messagebook.
 */
export function sentMessagesIn(
  book: BookReading,
  { comparable, isLastStart, boot }: SentOptions,
): ReadonlyMap<string, SentMessages> {
  const sent = new SentMessages()
  const bySender = new Map<string, SentMessages>()
  const gaps = new GapFinder()
  let entered: EnteredLine | null = null
  for (const written of book.lines(() => gaps.skip())) {
    const line = comparable(written)
    const mayLackLines = gaps.isBefore(line)
    if (line.type === 'Entered') {
      if (hasLostLedger(line) || (entered !== null && entered.birth !== line.birth)) return new Map()
      entered = line
      sent.enter(line, mayLackLines)
    } else if (mayLackLines) sent.cut()
    const isSent = 'dir' in line && line.dir === 'sent'
    if (isSent) sent.add(line)
    // A newcomer does not know its incarnation before it has its seat. Another ledger may have had the one it names.
    if (entered?.learner !== true || (isSent && isSynced(line))) bySender.set(legislatorText(line.me), sent)
  }
  const isOfOtherBoot = boot !== null && typeof entered?.boot === 'string' && entered.boot !== boot
  if (isOfOtherBoot || gaps.hasSkipped || book.isTorn()) sent.cut()
  return isLastStart(entered) ? bySender : new Map()
}

const hasLostLedger = ({ learner, roll, me }: EnteredLine): boolean =>
  learner && roll.some(({ name }) => name === me.name)

/** Finds the places of a messagebook where lines may be missing. */
export class GapFinder {
  private last: BookLine | null = null
  private entered: EnteredLine | null = null
  /** Whether the last line could not be read. */
  hasSkipped = false

  /** The next line of the book cannot be read. */
  skip(): void {
    this.hasSkipped = true
  }

  /**
   * Takes the next line of the book.
   * @returns whether lines may be missing before it. That is so where the priest ran without a messagebook, or with
   * another ledger; where its machine was restarted, which may have cost the last lines; where a full disk cut the book
   * short, which shows in a missing `seq`; and where a line cannot be read. A start shows by its `seq` whether such a
   * line before it was ever whole.
   */
  isBefore(line: BookLine): boolean {
    const { last, entered, hasSkipped } = this
    this.last = line
    this.hasSkipped = false
    if (line.type !== 'Entered') return hasSkipped
    this.entered = line
    if (last === null || entered === null)
      return line.learner || line.start !== 1 || line.passedTo !== 0 || line.nextBal !== null
    const isNextStart = line.birth === entered.birth && line.start <= entered.start + 1
    return !(isNextStart && line.boot === entered.boot && line.seq === last.seq + 1)
  }
}
