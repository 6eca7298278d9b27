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

const BOOK_FILE = 'messagebook.jsonl'

/**
 * Disk space that a messagebook leaves free, in addition to space for the next snapshot. It exceeds the threshold at
 * which `health` warns, so that a messagebook alone never triggers that warning.
 */
const BOOK_RESERVE_BYTES = 320 * 1024 * 1024

interface PriestOfBook {
  readonly founding: Founding
  readonly ledger: Pick<Ledger, 'opened' | 'snapshots'>
  readonly disk: Pick<Disk, 'absolute' | 'bootId' | 'freeBytes'>
}

/**
 * Returns a function that opens the priest's messagebook (its message trace) once the core has read the ledger. If the
 * file cannot be opened or written, the priest logs an error and continues without it.
 * @param isWanted false once the priest has stopped, when a newly started one may own the file
 * @returns a function that returns null if no messagebook is kept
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
  /** The ledger's start counter. A gap in these numbers shows that the priest ran without a messagebook in between. */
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
  /** The quorum whose LastVotes the current ballot is based on. */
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
   * Records new rolls. Call it after a core step that may have changed the roll, before executing the step's effects. A
   * change that keeps the names (a priest rejoins with a new ledger) gets no line, so that older releases can still
   * read the file.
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
    // The core rejects a heartbeat below the promised ballot entirely, including its commit index `upTo`.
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
   * Records a BeginBallot from the president to itself, although none is really sent. Every vote in the trace needs a
   * BeginBallot line that names its quorum and decree. Used only when no BeginBallot to another priest provides that.
   */
  private noteOwnBeginBallot({ ballot, from, decrees }: VoteRun): void {
    const message: BeginBallot = { type: 'BeginBallot', ballot, quorum: this.quorum, upTo: 0, from, decrees }
    // This line must be written before the vote reaches the ledger, since no other priest's trace has it.
    this.isUrgent = true
    this.noteMessage(this.headerTo(this.options.core.me.name), message)
  }

  /** Whether the pending lines must be written before any of this turn's output reaches the ledger or a socket. */
  get mustBeFirst(): boolean {
    return this.isUrgent
  }

  /**
   * Called at the end of a loop iteration, after its other output has been sent. Flushes if a line contains decrees:
   * those are slow to serialize, so an fsync in progress is a good time, and only the president may know them. Lines
   * for votes are too short to be worth their own write(2), and wait for the next flush or tick.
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

/** Whether the outgoing messages (`now`) include a BeginBallot for the decrees of this vote by the president. */
const isAskedOfOthers = ({ ballot, from, decrees }: VoteRun, now: Effects['now']): boolean =>
  now.some(
    ({ message }) =>
      message.type === 'BeginBallot' &&
      sameBallot(message.ballot, ballot) &&
      message.from <= from &&
      from + decrees.length <= message.from + message.decrees.length,
  )

/**
 * Whether the ledger may be written before this received message's line is. A crash in between leaves a vote whose
 * BeginBallot is missing from the trace. `audit --trace` tolerates that for votes in the last promised ballot, but no
 * other missing line.
 */
const mayBeWrittenLater = (message: RecordedMessage, promised: Ballot | null): boolean =>
  message.type === 'Voted' || (message.type === 'BeginBallot' && sameBallot(message.ballot, promised))
