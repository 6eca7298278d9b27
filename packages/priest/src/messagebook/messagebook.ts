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
import type { Log } from '../logging/log.ts'
import type { PriestOptions } from '../priest-options.ts'
import { type BookFile, openBookFile } from './book-file.ts'
import { type BookForm, DecreeTexts } from './decree-texts.ts'
import {
  bytesOf,
  fieldsOf,
  headerOf,
  isRecorded,
  type Part,
  type PassedDecrees,
  type RecordedMessage,
} from './lines.ts'
import { DecreesBegun, PendingVotes } from './passed-decrees.ts'

const BOOK_FILE = 'messagebook.jsonl'

/**
 * Disk space that the message trace leaves free, on top of room for the next snapshot. This is more than the amount
 * below which `health` warns, so the trace alone never causes that warning.
 */
const BOOK_RESERVE_BYTES = 320 * 1024 * 1024

interface PriestOfBook {
  readonly founding: Founding
  readonly ledger: Pick<Ledger, 'opened' | 'snapshots'>
  readonly disk: Pick<Disk, 'absolute' | 'bootId' | 'freeBytes'>
}

/**
 * Returns a function that opens the priest's messagebook (its message trace). If the file cannot be opened or written,
 * the priest logs an error and continues without it.
 * @param isWanted returns false once the priest has stopped. The file is then not opened, since a restarted priest may
 * be using it
 * @returns the function; its result is null if no messagebook is kept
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
   * How many times the ledger has been started. If the trace skips a number, the priest ran without tracing in between.
   */
  readonly start: number
  /** The machine's boot id; null if unreadable. After a reboot, the messagebook's last lines may be lost. */
  readonly boot: string | null
  readonly core: Pick<
    LegislatorCore,
    'me' | 'nextBal' | 'lastTried' | 'passedTo' | 'roll' | 'rollsAfter' | 'seatOf' | 'learnerReason'
  >
  /** Called when a write fails, which ends the messagebook. */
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
 * Writes one priest's messagebook, a trace of its protocol messages (docs/internals/MESSAGEBOOK.md). A received message
 * is written before any consequence of it is sent, and a sent message before the socket gets it.
 *
 * Writing delays every request, so lines are only queued at first. They are serialized and written mostly during the
 * ledger's fsync, and at the latest on the loop's next tick.
 */
export class Messagebook {
  private readonly options: Omit<MessagebookOptions, 'durableState'>
  private readonly texts: DecreeTexts
  private readonly votes: PendingVotes
  private readonly begun = new DecreesBegun()
  /** The priests whose promises (LastVote) gave the current ballot its majority. */
  private quorum: readonly Legislator[] = []
  /** The latest roll that `followRoll` has seen. */
  private roll: RollChange
  private seq: number
  private pending: PendingLine[] = []
  /** Timestamp shared by all lines from one iteration of the priest's loop; null before the first. */
  private at: number | null = null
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
   * Writes a line for each new roll. Call it after any protocol step that may have changed the roll, before executing
   * that step's effects.
   *
   * No line is written if the names stay the same, as when a priest rejoins with a new ledger. That keeps the file
   * readable by older releases.
   */
  followRoll(): void {
    for (const roll of this.options.core.rollsAfter(this.roll.from)) {
      if (namesOf(roll.seats) !== namesOf(this.roll.seats)) this.writeRoll(roll)
      this.roll = roll
    }
  }

  /** Records a received message. Call it before the core handles the message. */
  received(from: Identity, message: Message): void {
    const { core } = this.options
    const { nextBal } = core
    // Prefer the roll's entry for the peer: a decree may have given it a new incarnation number since its handshake.
    const header = headerOf(core.me, 'received', core.seatOf(from) ?? from)
    if (isRecorded(message) && !mayBeWrittenLater(message, nextBal)) this.isUrgent = true
    this.noteMessage(header, message)
    if (!('upTo' in message)) return
    // The protocol refuses a heartbeat from a ballot lower than the promised one, so do not record its commit index
    // `upTo`.
    if (message.type === 'Beat' && compareBallots(message.ballot, nextBal) < 0) return
    const passed = this.votes.receivedPassedUpTo(message.ballot, message.upTo)
    if (message.type === 'Success' || (passed !== null && message.upTo > 0))
      this.noteSuccess(header, message.ballot, message.upTo, passed ?? [])
  }

  /**
   * Records a sent message. Call it once the state behind the message is durable, and before the socket gets it. A
   * priest's messages to itself are its own promises and votes.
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

  /** Takes the effects of each core step, before they are executed. */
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
   * Adds to the trace a BeginBallot from the president to itself, which is never really sent. Every vote in the trace
   * needs a BeginBallot line that names its quorum and decree. This one covers the president's own vote when no
   * BeginBallot goes to a peer.
   */
  private noteOwnBeginBallot({ ballot, from, decrees }: VoteRun): void {
    const message: BeginBallot = { type: 'BeginBallot', ballot, quorum: this.quorum, upTo: 0, from, decrees }
    // This line must be written before the vote reaches the ledger, since no other priest's trace has it.
    this.isUrgent = true
    this.noteMessage(this.headerTo(this.options.core.me.name), message)
  }

  /** Whether the pending lines must be written before the priest next writes to its ledger or a socket. */
  get mustBeFirst(): boolean {
    return this.isUrgent
  }

  /**
   * Called at the end of a loop iteration. Writes the pending lines if any of them contains decrees. Those are slow to
   * serialize, which costs least now, during the fsync, and no other priest may have them yet. Short lines, such as
   * votes, wait for a later flush to save a system call.
   */
  endIteration(): void {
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
      // Close the file, because deleting an open file would free no disk space.
      this.close()
    }
  }

  /**
   * Flushes and closes the file; idempotent. Nothing is written afterwards, since the file descriptor may have been
   * reused.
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

  /** Returns the header of a line sent to `name`, taking the peer's incarnation from the roll. */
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

/**
 * Whether the president is also asking its peers to vote for these decrees, that is, whether `now` (the outgoing
 * messages) has a BeginBallot for them.
 */
const isAskedOfOthers = ({ ballot, from, decrees }: VoteRun, now: Effects['now']): boolean =>
  now.some(
    ({ message }) =>
      message.type === 'BeginBallot' &&
      sameBallot(message.ballot, ballot) &&
      message.from <= from &&
      from + decrees.length <= message.from + message.decrees.length,
  )

/**
 * Whether this received message may be traced after the ledger write that it causes, instead of before. A crash in
 * between would lose the line. `audit --trace` tolerates only one kind of missing line: the BeginBallot for a vote in
 * the last promised ballot.
 */
const mayBeWrittenLater = (message: RecordedMessage, promised: Ballot | null): boolean =>
  message.type === 'Voted' || (message.type === 'BeginBallot' && sameBallot(message.ballot, promised))
