import { type Ballot, compareBallots, legislatorText } from '@paxon/synod'
import type { BookLine, BookReading, EnteredLine, MessageLine } from '../messagebook/read-book.ts'
import { FingerprintSet, messageFingerprint } from './fingerprints.ts'

/** The messages that a priest's messagebook records as sent, and the ballots in which it may have gaps. */
export class SentMessages {
  private readonly sent = new FingerprintSet()
  /** The highest ballot seen in the messagebook. */
  private last: Ballot | null = null
  /** Whether lines may be missing in ballots up to `gapTo`. */
  private hasGap = false
  private gapTo: Ballot | null = null
  /** Whether lines may be missing after the last one added. */
  private isCut = false

  add(line: MessageLine): void {
    this.sent.add(messageFingerprint(line))
    if (!isSynced(line)) return
    if (isBelow(this.last, line.ballot)) this.last = line.ballot
    if (this.isCut) this.goOn()
  }

  /** Records that the message log resumes after a gap. The missing lines cannot concern a ballot above `last`. */
  private goOn(): void {
    this.isCut = false
    this.hasGap = true
    this.gapTo = this.last
  }

  /**
   * Records a start of the priest.
   *
   * @param mayLackLines whether lines may be missing before the start
   */
  enter({ nextBal, lastTried }: EnteredLine, mayLackLines: boolean): void {
    const reached = isBelow(nextBal, lastTried) ? lastTried : nextBal
    if (isBelow(this.last, reached)) this.last = reached
    if (mayLackLines || this.isCut) this.goOn()
  }

  /** Records that the following lines may be missing. */
  cut(): void {
    this.isCut = true
  }

  /** Whether the priest certainly never sent a message that another has received. */
  denies(line: MessageLine): boolean {
    if (mayLackSentLine(line) || this.sent.has(messageFingerprint(line))) return false
    if (!this.hasGap && !this.isCut) return true
    // The log has gaps, so this message's line may be lost. Only messages sent after an fsync can be placed outside a
    // gap by their ballot. The ballot of any other may have been lost from the ledger too.
    return isSynced(line) && this.hasAllOf(line.ballot)
  }

  /** Whether the book has all promises, votes and BeginBallots of this ballot. */
  hasAllOf(ballot: Ballot): boolean {
    return (!this.hasGap || isBelow(this.gapTo, ballot)) && (!this.isCut || isBelow(ballot, this.last))
  }
}

type SyncedLine = MessageLine & { readonly type: 'NextBallot' | 'LastVote' | 'BeginBallot' | 'Voted' }

/** Reports whether this type of message is sent only after an fsync. The ballots of such messages never decrease. */
const isSynced = (line: MessageLine): line is SyncedLine =>
  ['NextBallot', 'LastVote', 'BeginBallot', 'Voted'].includes(line.type)

/**
 * Reports whether a received message may be missing from its sender's log. A sender logs each commit index only once.
 * If that message is lost and sent again, only the receiver logs the repeat.
 */
const mayLackSentLine = (line: MessageLine): boolean => line.type === 'Success' || line.type === 'Page'

export const isBelow = (a: Ballot | null, b: Ballot | null): boolean => compareBallots(a, b) < 0

/** Identifies one start of a priest: its ledger's storage id and start counter. */
export interface PriestStart {
  readonly birth: string | null
  readonly start: number
}

export interface SentOptions {
  readonly comparable: (line: BookLine) => BookLine
  /** Whether `start` is the priest's latest. If not, it has since run without a messagebook. */
  readonly isLastStart: (start: PriestStart | null) => boolean
  /** This machine's boot id. A messagebook last written before a reboot may have lost its last lines. */
  readonly boot: string | null
}

/**
 * Returns the messages that a messagebook records as sent, by sender name and incarnation. Empty if the record cannot
 * be complete: the priest lost a ledger, or later ran without a messagebook.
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
    // Register these messages under the sender's name and incarnation (ledger count). A learner may still use an
    // incarnation that belongs to an earlier ledger, so wait until it sends a message that only voters send.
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

  /** Records an unreadable line. */
  skip(): void {
    this.hasSkipped = true
  }

  /**
   * Processes the next line, and reports whether lines may be missing before it. The possible causes:
   *
   * - The priest ran without a messagebook, or with another ledger.
   * - The machine rebooted.
   * - A full disk cut the file short, so a line number (`seq`) is missing.
   * - A line was unreadable. Just before a restart that is no gap if `seq` is continuous, since the line was then never
   *   completed.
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
