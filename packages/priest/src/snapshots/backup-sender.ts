import { type BackupHead, backupStart, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { type CitizenReply, type CitizenRequest, ParliamentError } from '@paxon/wire'
import { repliesUnread } from '../request-limits.js'
import { errorReply, type Requester } from '../requester.js'
import { PIECE_BYTES_MAX } from './snapshot-messages.js'

export interface BackupSenderOptions {
  readonly me: Name
  readonly ledger: Pick<Ledger, 'snapshots'>
  readonly clock: Clock
  /** Why no snapshot as of this decree will come; null while one may come. */
  readonly whyNotSaved: (decree: number) => ParliamentError | null
  /** The law is paused, and too few ledgers are known to keep that: an edited law might find none to start from. */
  readonly isPauseAtRisk: () => boolean
  /** What a backup says of the parliament. */
  readonly facts: () => Omit<BackupHead, 'decree' | 'digest' | 'bytes'>
}

/** After this time without a question a citizen has its backup, or has given up, ms. */
const SILENT_MS = 60_000

/** The most backups that one priest sends at once. Each keeps a snapshot on the disk. */
export const BACKUPS_MAX = 4
/** The most pieces that are being read for one backup. */
const READS_MAX = 4

/** A snapshot that one citizen reads. */
interface Backup {
  readonly citizen: Requester
  readonly number: number
  readonly release: () => void
  heardAt: number
  reads: number
  isComplete: boolean
}

/**
 * Gives citizens the agreed snapshots, piece by piece. Any priest has the same bytes, so a citizen that loses its
 * connection goes on at the next priest. A snapshot that is being read stays. It also stays for a citizen that may ask
 * again, after its last piece or the end of its connection, until another backup needs the place.
 */
export class BackupSender {
  private readonly options: BackupSenderOptions
  private readonly backups = new Set<Backup>()

  constructor(options: BackupSenderOptions) {
    this.options = options
  }

  send(citizen: Requester, { id, decree, offset }: Extract<CitizenRequest, { type: 'saved' }>): void {
    const { me, ledger, facts, whyNotSaved, isPauseAtRisk } = this.options
    const { parliament, ...others } = facts()
    // A later snapshot has all of an earlier one that was given up for it.
    const info = ledger.snapshots.all.find(
      ({ number, agreed }) => agreed && (number === decree || (offset === null && number > decree)),
    )
    // The citizen asks again after a pause, or another priest.
    if (info === undefined) return citizen.reply(errorReply(id, whyNotSaved(decree) ?? notSaved(me, decree)))
    // `pauseLaw` sends this request too, also in older releases, and reports success once it is answered.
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

  tick(now: number): void {
    for (const backup of this.backups) if (now - backup.heardAt >= SILENT_MS) this.end(backup)
  }

  stop(): void {
    for (const backup of this.backups) this.end(backup)
  }

  /** @returns null if too many are under way */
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
    // Only now, since both may hold the same snapshot.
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
