import { type BackupHead, backupStart, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { type CitizenReply, type CitizenRequest, ParliamentError } from '@paxon/wire'
import { repliesUnread } from '../request-limits.ts'
import { errorReply, type Requester } from '../requester.ts'
import { PIECE_BYTES_MAX } from './snapshot-messages.ts'

export interface BackupSenderOptions {
  readonly me: Name
  readonly ledger: Pick<Ledger, 'snapshots'>
  readonly clock: Clock
  /** Returns why no snapshot at this decree will be saved; null while one still may be. */
  readonly whyNotSaved: (decree: number) => ParliamentError | null
  /**
   * Whether the law is paused for a code change, but a majority is not yet known to have a snapshot of the paused
   * state. The edited law can start only from such a snapshot.
   */
  readonly isPauseAtRisk: () => boolean
  /** The parliament's metadata for a backup's header. */
  readonly facts: () => Omit<BackupHead, 'decree' | 'digest' | 'bytes'>
}

/** After this many ms without a request, a citizen is assumed to have finished or abandoned its backup. */
const SILENT_MS = 60_000

/**
 * How long a backup's first request waits for its snapshot, in ms. After that the citizen is refused and tries another
 * priest, since this one may be cut off or behind.
 */
const HOLD_MS = 1_000

/** Maximum concurrent backups per priest. Each pins a snapshot on the disk. */
export const BACKUPS_MAX = 4
/** Maximum concurrent chunk reads per backup. */
const READS_MAX = 4

type Asked = Extract<CitizenRequest, { type: 'saved' }>

/** One citizen's download of a snapshot. */
interface Backup {
  readonly citizen: Requester
  readonly number: number
  readonly release: () => void
  heardAt: number
  reads: number
  isComplete: boolean
}

/**
 * Sends snapshots to citizens as backups, in chunks. It uses only snapshots that a majority shares byte for byte, so a
 * disconnected citizen can resume at another priest. A snapshot is protected from deletion during the download. For
 * retries, it stays protected afterwards, until a timeout or another backup needs the slot.
 */
export class BackupSender {
  private readonly options: BackupSenderOptions
  private readonly backups = new Set<Backup>()
  /** The first requests whose snapshot is not agreed yet. */
  private readonly held: { readonly citizen: Requester; readonly asked: Asked; readonly until: number }[] = []

  constructor(options: BackupSenderOptions) {
    this.options = options
  }

  /** @param until how long a first request may be held */
  send(citizen: Requester, asked: Asked, until = this.options.clock.now() + Math.min(HOLD_MS, asked.left / 2)): void {
    const { id, decree, offset } = asked
    const { me, ledger, clock, facts, whyNotSaved, isPauseAtRisk } = this.options
    const { parliament, ...others } = facts()
    // A backup's first request (`offset` is null) may be served from a later snapshot, since the priest may have
    // skipped the requested one.
    const info = ledger.snapshots.all.find(
      ({ number, agreed }) => agreed && (number === decree || (offset === null && number > decree)),
    )
    if (info === undefined) {
      const failure = whyNotSaved(decree)
      const mayCome = offset === null && failure === null && !isPauseAtRisk()
      if (mayCome && clock.now() < until) this.held.push({ citizen, asked, until })
      // On `notSaved` the citizen retries after a pause, or tries another priest.
      else citizen.reply(errorReply(id, failure ?? notSaved(me, decree)))
      return
    }
    // A client's `pauseLaw` sends this same request, and takes any answer to mean that the priests may now be
    // restarted. So refuse until a majority has a snapshot of the paused law.
    if (offset === null && isPauseAtRisk()) return citizen.reply(errorReply(id, pauseAtRisk(me)))
    if (citizen.isCongested) return citizen.reply(errorReply(id, repliesUnread(me)))
    const { number, digest, bytes } = info
    const backup = this.backupFor(citizen, number)
    if (backup === null || backup.reads >= READS_MAX) return citizen.reply(errorReply(id, tooManyBackups(me)))
    backup.heardAt = this.options.clock.now()
    backup.isComplete = offset !== null && offset >= bytes
    const answer = (body: Uint8Array): CitizenReply => ({
      type: 'answer',
      id,
      parliament,
      decree: number,
      by: me,
      body,
    })
    if (offset === null)
      return citizen.reply(answer(backupStart({ parliament, decree: number, digest, bytes, ...others })))
    backup.reads += 1
    ledger.snapshots.read(number, offset, PIECE_BYTES_MAX, (piece) => {
      backup.reads -= 1
      citizen.reply(piece === null ? errorReply(id, notSaved(me, decree)) : answer(piece))
    })
  }

  /** Answers the held requests whose snapshot is now agreed, and refuses those that have waited long enough. */
  answerHeld(): void {
    for (const { citizen, asked, until } of this.held.splice(0)) if (!citizen.gone) this.send(citizen, asked, until)
  }

  tick(now: number): void {
    this.answerHeld()
    for (const backup of this.backups) if (now - backup.heardAt >= SILENT_MS) this.end(backup)
  }

  stop(): void {
    for (const { citizen, asked } of this.held.splice(0))
      citizen.reply(errorReply(asked.id, notSaved(this.options.me, asked.decree)))
    for (const backup of this.backups) this.end(backup)
  }

  /** Returns the citizen's existing or new backup; null if too many are in progress. */
  private backupFor(citizen: Requester, number: number): Backup | null {
    const all = [...this.backups]
    const known = all.find((backup) => backup.citizen === citizen && backup.number === number)
    if (known !== undefined) return known
    const isFull = all.length >= BACKUPS_MAX
    const idle = all.find((backup) => backup.reads === 0 && (backup.isComplete || backup.citizen.gone))
    if (isFull && idle === undefined) return null
    const release = this.options.ledger.snapshots.hold(number)
    const backup: Backup = { citizen, number, release, heardAt: 0, reads: 0, isComplete: false }
    this.backups.add(backup)
    // End the idle backup only now that the new one has pinned its snapshot. If both use the same snapshot, it could
    // otherwise be deleted in between.
    if (isFull && idle !== undefined) this.end(idle)
    return backup
  }

  private end(backup: Backup): void {
    backup.release()
    this.backups.delete(backup)
  }
}

const tooManyBackups = (me: Name): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `${me} sends at most ${BACKUPS_MAX} backups at once, and ${READS_MAX} pieces of each: try again when one has ended`,
  )

const notSaved = (me: Name, decree: number): ParliamentError =>
  new ParliamentError('BEHIND', `${me} has no intact snapshot as of decree ${decree} that a majority has agreed on`)

const pauseAtRisk = (me: Name): ParliamentError =>
  new ParliamentError('BEHIND', `${me} has not heard yet that a majority has stored the pause of the law`)
