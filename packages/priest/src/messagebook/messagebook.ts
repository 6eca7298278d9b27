import { join } from 'node:path'
import type { Disk, Ledger } from '@paxon/ledger'
import {
  type Ballot,
  type BeginBallot,
  ballotJsonText,
  compareBallots,
  type DurableState,
  type Effects,
  type Founding,
  type Identity,
  type Legislator,
  type LegislatorCore,
  legislatorText,
  type Message,
  type Name,
  type RollChange,
  type Run,
  sameBallot,
  type VoteRun,
} from '@paxon/synod'
import type { Log } from '../logging/log.js'
import type { PriestOptions } from '../priest-options.js'
import { type BookFile, openBookFile } from './book-file.js'
import { type BookForm, DecreeTexts } from './decree-texts.js'
import {
  bytesOf,
  fieldsOf,
  headerOf,
  isRecorded,
  type Part,
  type PassedDecrees,
  type RecordedMessage,
} from './lines.js'
import { DecreesBegun, PendingVotes } from './passed-decrees.js'

/** The file in a priest's folder. */
const BOOK_FILE = 'messagebook.jsonl'

/**
 * A book leaves this much of the disk free, besides the room for the next snapshot. That is more than the amount below
 * which `health` warns, so that a book alone never makes a disk nearly full.
 */
const BOOK_RESERVE_BYTES = 320 * 1024 * 1024

interface PriestOfBook {
  readonly founding: Founding
  readonly ledger: Pick<Ledger, 'opened' | 'snapshots'>
  readonly disk: Pick<Disk, 'absolute' | 'bootId' | 'freeBytes'>
}

/**
 * How a priest opens its messagebook, once its core has read the ledger. A book that cannot be opened or written is an
 * error in the log, and the priest goes on without it.
 * @param isWanted false once the priest has ended: the file may belong to its successor by then
 * @returns null where no book is kept
 */
export function openMessagebook(
  { name, messagebook: form, messagebookLimitBytes, dir, openBookFile: open }: PriestOptions,
  { founding, ledger, disk }: PriestOfBook,
  log: Log,
  isWanted: () => boolean,
): (core: LegislatorCore, durableState: DurableState) => Messagebook | null {
  const path = disk.absolute(join(dir, name, BOOK_FILE))
  const onFailed = (error: unknown) =>
    log.error(
      { event: 'messagebook failed' },
      `cannot write the messagebook ${path}, which ends here, and goes on without it: ${String(error)}`,
    )
  const checkRoom = (bytes: number): void => {
    const reserve = BOOK_RESERVE_BYTES + (ledger.snapshots.all.at(-1)?.bytes ?? 0)
    if (disk.freeBytes(join(dir, name)) - bytes < reserve)
      throw new Error(
        `the last ${Math.ceil(reserve / 2 ** 20)} MiB of the disk are kept for the ledger. Remove the book or make room, and restart the priest if you need one`,
      )
  }
  return (core, durableState) => {
    if (form === undefined || !isWanted()) return null
    try {
      const { start } = ledger.opened
      const file = open === undefined ? openBookFile(path, checkRoom, messagebookLimitBytes) : open(path)
      return new Messagebook({ file, form, founding, durableState, start, boot: disk.bootId, core, onFailed })
    } catch (error) {
      onFailed(error)
      return null
    }
  }
}

export interface MessagebookOptions {
  readonly file: BookFile
  readonly form: BookForm
  readonly founding: Founding
  readonly durableState: DurableState
  /**
   * The ledger's start counter. A reader that finds a number missing knows that the priest ran without a book
   * meanwhile.
   */
  readonly start: number
  /** The boot of the machine; null where that cannot be read. If it changes, the last lines of a book may be lost. */
  readonly boot: string | null
  readonly core: Pick<
    LegislatorCore,
    'me' | 'nextBal' | 'lastTried' | 'passedTo' | 'roll' | 'rollsAfter' | 'seatOf' | 'learnerReason'
  >
  /** The file takes no more, and the book ends here. */
  readonly onFailed: (error: Error) => void
}

/** A line that has not been turned into text yet. */
interface PendingLine {
  /** When the message was received or sent. */
  readonly at: number
  readonly header: string
  readonly content: RecordedMessage | PassedDecrees
}

/**
 * Writes the messagebook of one priest. A received message is written before anything that follows from it is sent, and
 * a sent message before the socket gets it. `docs/internals/MESSAGEBOOK.md` describes the lines.
 *
 * Every request waits for the book, so a line is only put into a queue at first. It is turned into text when it is
 * written: mostly while the ledger's sync is under way, and at the latest at the next tick of the loop.
 */
export class Messagebook {
  private readonly options: Omit<MessagebookOptions, 'durableState'>
  private readonly texts: DecreeTexts
  private readonly votes: PendingVotes
  private readonly begun = new DecreesBegun()
  /** The quorum whose LastVotes the current ballot rests on. */
  private quorum: readonly Legislator[] = []
  /** The last roll that the book was told of. */
  private roll: RollChange
  private seq: number
  private pending: PendingLine[] = []
  /** The time of this turn's lines; null before the first one. */
  private at: number | null = null
  /** Nothing is written any more. */
  private hasEnded = false
  private isClosed = false
  private isUrgent = false
  private hasDecrees = false

  constructor({ durableState, ...options }: MessagebookOptions) {
    this.options = options
    this.texts = new DecreeTexts(options.form, options.founding.law.name)
    this.votes = new PendingVotes(durableState)
    this.seq = options.file.seq
    this.roll = { from: 1, seats: options.core.roll }
    this.writeEntered()
    this.followRoll()
  }

  /**
   * To be called when the core may know of another roll, before the effects of that step. A readmission gets no line:
   * the names stay, and older programs can read all of the book.
   */
  followRoll(): void {
    for (const roll of this.options.core.rollsAfter(this.roll.from)) {
      if (namesOf(roll.seats) !== namesOf(this.roll.seats)) this.writeRoll(roll)
      this.roll = roll
    }
  }

  /** To be called before the core has the message. */
  received(from: Identity, message: Message): void {
    const { core } = this.options
    const { nextBal } = core
    // The handshake of the peer may have been before it was readmitted with another incarnation.
    const header = headerOf(core.me, 'received', core.seatOf(from) ?? from)
    if (isRecorded(message) && !mayBeWrittenLater(message, nextBal)) this.isUrgent = true
    this.noteMessage(header, message)
    if (!('upTo' in message)) return
    // A heartbeat below the promised ballot is refused as a whole, with its "passed up to".
    if (message.type === 'Beat' && compareBallots(message.ballot, nextBal) < 0) return
    const passed = this.votes.receivedPassedUpTo(message.ballot, message.upTo)
    if (message.type === 'Success' || (passed !== null && message.upTo > 0))
      this.noteSuccess(header, message.ballot, message.upTo, passed ?? [])
  }

  /**
   * To be called once all that the message rests on is durable, and before the socket has it. What the priest sends to
   * itself is its own promise or vote.
   */
  sent(to: Name, message: Message): void {
    if (to !== this.options.core.me.name) this.isUrgent = true
    const header = this.headerTo(to)
    if (message.type === 'BeginBallot') this.begun.sentBeginBallot(to, message)
    this.noteMessage(header, message)
    if (!('upTo' in message)) return
    const passed = this.begun.sentPassedUpTo(to, message.ballot, message.upTo)
    if (message.type === 'Success' || passed !== null)
      this.noteSuccess(header, message.ballot, message.upTo, passed ?? [])
  }

  /** To be called with the effects of each step of the core, before they are carried out. */
  stepped({ writes, now, passed }: Pick<Effects, 'writes' | 'now' | 'passed'>): void {
    for (const record of writes) {
      this.votes.wrote(record)
      if (record.type === 'Begun') this.quorum = record.quorum
      if (
        record.type === 'Voted' &&
        record.ballot.by.name === this.options.core.me.name &&
        !isAskedOfOthers(record, now)
      )
        this.noteOwnBeginBallot(record)
    }
    for (const { ballot, runs, upTo } of this.votes.holdsAsPassed(passed))
      this.noteSuccess(this.headerTo(this.options.core.me.name), ballot, upTo, runs)
  }

  /**
   * A president also asks itself to vote, but sends no message for that. Its vote needs a line that says on which
   * quorum and decree it is based. The BeginBallots to other priests say that too, so this line is written only where
   * there are none.
   */
  private noteOwnBeginBallot({ ballot, from, decrees }: VoteRun): void {
    const message: BeginBallot = { type: 'BeginBallot', ballot, quorum: this.quorum, upTo: 0, from, decrees }
    // No other book has this line.
    this.isUrgent = true
    this.noteMessage(this.headerTo(this.options.core.me.name), message)
  }

  /** Whether the pending lines have to be written before the ledger or the socket has anything of this turn. */
  get mustBeFirst(): boolean {
    return this.isUrgent
  }

  /**
   * To be called when all else of the turn has left, and the disk may be syncing. Lines with decrees are written then:
   * they take long to turn into text, and the president may be the only one that knows the decrees. Votes are short,
   * and a write(2) costs more than they do: they wait for the next write, or for a tick.
   */
  endTurn(): void {
    this.at = null
    if (this.hasDecrees) this.flush()
  }

  /** Writes the pending lines. */
  flush(): void {
    this.isUrgent = false
    this.hasDecrees = false
    const { pending } = this
    if (pending.length === 0) return
    this.pending = []
    if (this.hasEnded) return
    const parts: Part[] = []
    for (const { at, header, content } of pending) {
      this.seq += 1
      parts.push(`{"v":1,"seq":${this.seq},"at":${at},${header},`)
      for (const part of fieldsOf(content, this.texts)) parts.push(part)
      parts.push('}\n')
    }
    this.write(parts)
  }

  private write(parts: readonly Part[]): void {
    try {
      this.options.file.append(bytesOf(parts))
    } catch (error) {
      this.hasEnded = true
      this.options.onFailed(error instanceof Error ? error : new Error(String(error)))
      // Removing a file that is still open would free no space.
      this.close()
    }
  }

  /**
   * May be called again. Nothing is written afterwards, since the file's descriptor may belong to another file by then.
   */
  close(): void {
    this.flush()
    this.hasEnded = true
    if (this.isClosed) return
    this.isClosed = true
    this.options.file.close()
  }

  private writeEntered(): void {
    const { founding, core, start, boot } = this.options
    const { parliament, alpha } = founding
    const { me, lastTried, nextBal, passedTo } = core
    const roll = JSON.stringify(core.roll.map(legislatorText))
    this.seq += 1
    this.write([
      `{"v":1,"seq":${this.seq},"at":${this.options.file.at()},"me":"${legislatorText(me)}","dir":"sent","type":"Entered","parliament":"${parliament}","birth":"${me.birth}","start":${start},"boot":${JSON.stringify(boot)},"learner":${core.learnerReason !== null},"roll":${roll},"alpha":${alpha},"lastTried":${ballotJsonText(lastTried)},"nextBal":${ballotJsonText(nextBal)},"passedTo":${passedTo}}\n`,
    ])
  }

  private writeRoll({ from, seats }: RollChange): void {
    this.flush()
    if (this.hasEnded) return
    const { core, file } = this.options
    const roll = JSON.stringify(seats.map(legislatorText))
    this.seq += 1
    this.write([
      `{"v":1,"seq":${this.seq},"at":${file.at()},"me":"${legislatorText(core.me)}","dir":"sent","type":"Roll","since":${from},"roll":${roll}}\n`,
    ])
  }

  /** A peer has the incarnation that the roll gives it. */
  private headerTo(name: Name): string {
    const { me, roll } = this.options.core
    const peer = name === me.name ? me : roll.find((one) => one.name === name)
    return headerOf(me, 'sent', peer ?? { name, incarnation: 1 })
  }

  private noteMessage(header: string, message: Message): void {
    if (isRecorded(message)) this.note(header, message, 'decrees' in message)
  }

  private noteSuccess(header: string, ballot: Ballot | null, upTo: number, runs: readonly Run[]): void {
    this.note(header, { type: 'PassedDecrees', ballot, upTo, runs }, true)
  }

  private note(header: string, content: RecordedMessage | PassedDecrees, hasDecrees: boolean): void {
    this.at ??= this.options.file.at()
    this.pending.push({ at: this.at, header, content })
    if (hasDecrees) this.hasDecrees = true
  }
}

const namesOf = (seats: readonly Legislator[]): string => seats.map(({ name }) => name).join()

/** Whether other priests are asked for the votes that this one has just given in a ballot of its own. */
const isAskedOfOthers = ({ ballot, from, decrees }: VoteRun, now: Effects['now']): boolean =>
  now.some(
    ({ message }) =>
      message.type === 'BeginBallot' &&
      sameBallot(message.ballot, ballot) &&
      message.from <= from &&
      from + decrees.length <= message.from + message.decrees.length,
  )

/**
 * Whether the ledger may have what follows from a message before the book has its line. If the priest is killed in
 * between, its ledger has votes in the ballot that it promised last, and no line that asked for them. `audit --trace`
 * allows for such votes, and for nothing else that lacks its line.
 */
const mayBeWrittenLater = (message: RecordedMessage, promised: Ballot | null): boolean =>
  message.type === 'Voted' || (message.type === 'BeginBallot' && sameBallot(message.ballot, promised))
