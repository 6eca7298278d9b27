import type { KeyValueLaw } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import {
  type Ballot,
  ballotText,
  compareBallots,
  type Effects,
  type Event,
  type Founding,
  isNewLedger,
  isWantedAgain,
  type LegislatorCore,
  type Notice,
  noticeText,
  type ResignReason,
  sameBallot,
  TIMING,
  whyText,
} from '@paxon/synod'
import { quoted, RECORDS_SECTION, recordsText, runbookAt, STORE_WARN_PERCENT } from '@paxon/wire'
import type { Log } from './log.ts'

const CAUGHT_UP_PAUSE_MS = 3_000

/**
 * Logs the notices (status events) of the protocol core. "Caught up" is rate-limited to one line every few seconds,
 * since under load a lagging priest reports it after every batch of decrees.
 */
export class NoticeLog {
  private readonly log: Log
  private caughtUp: Notice | null = null
  private caughtUpAt = Number.NEGATIVE_INFINITY
  /** Whether the latest ballot began because this priest heard no president. */
  private stoodForSilence = false

  constructor(log: Log) {
    this.log = log
  }

  /**
   * Records whether a new ballot began because no president was heard. The other causes are a handover and the need to
   * outbid another ballot.
   */
  stepped({ notices }: Effects, event: Event): void {
    if (!notices.some((notice) => notice.event === 'stood')) return
    const cause = event.type === 'Received' ? event.message.type : event.type
    this.stoodForSilence = cause !== 'Handover' && cause !== 'Refused' && cause !== 'GoAbove'
  }

  noticed(notice: Notice, now: number): void {
    if (notice.event === 'stood' && this.stoodForSilence) return logNotice(this.log, notice, 'hears no president')
    if (notice.event !== 'caught up') return logNotice(this.log, notice)
    this.caughtUp = notice
    this.tick(now)
  }

  tick(now: number): void {
    if (this.caughtUp === null || now - this.caughtUpAt < CAUGHT_UP_PAUSE_MS) return
    logNotice(this.log, this.caughtUp)
    this.caughtUp = null
    this.caughtUpAt = now
  }
}

function logNotice(log: Log, notice: Notice, why = 'why' in notice ? notice.why : null): void {
  const fields: Record<string, unknown> = { event: notice.event }
  if (why !== null) fields.why = why
  if ('by' in notice) fields.by = notice.by
  if ('heldTo' in notice) fields.decree = notice.heldTo
  if ('number' in notice) fields.decree = notice.number
  if ('name' in notice) fields.legislator = notice.name
  if ('birth' in notice) fields.birth = notice.birth
  if ('incarnation' in notice) fields.incarnation = notice.incarnation
  if ('from' in notice) fields.from = notice.from
  if ('ballot' in notice) fields.ballot = ballotText(notice.ballot)
  if ('promised' in notice) fields.promised = ballotText(notice.promised)
  if ('holders' in notice) fields.holders = notice.holders
  const isTrouble = notice.event === 'does not stand' || (notice.event === 'in doubt' && !isWantedAgain(notice.why))
  const level = isTrouble ? 'error' : 'info'
  log[level](fields, `${noticeText(notice)}${notice.event === 'stood' ? ', and sends NextBallot to all' : ''}`)
}

/** Logs which parliament a priest belongs to, and if it does not vote there, why. */
export function logMember(log: Log, { parliament }: Founding, core: LegislatorCore): void {
  const names = core.roll.map(({ name }) => name)
  log.info({ event: 'founded', parliament, roll: names }, `belongs to parliament ${parliament}`)
  const why = core.learnerReason
  if (why === null) return
  // Warn only if a member of the roll has lost its right to vote. For a new or a removed priest, not voting is normal.
  const level = names.includes(core.me.name) && !isNewLedger(why) ? 'warn' : 'info'
  log[level]({ event: 'learner', why }, `copies decrees and does not vote: ${whyText(why)}`)
}

/**
 * Warns if this priest has lost a ledger that could vote. The sign is that it has a new ledger although its name is
 * already on the roll. The check waits until the priest has caught up, since only then does it know the current roll.
 */
export class LostLedgerLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'learnerReason' | 'latestRoll' | 'me'>
  /** Why the new ledger has no vote; null once nothing remains to be logged. */
  private why: string | null
  private isSeatEmpty = false

  constructor(log: Log, core: LostLedgerLog['core']) {
    this.log = log
    this.core = core
    const why = core.learnerReason
    this.why = why !== null && isNewLedger(why) ? why : null
  }

  check(knowsRoll: boolean): void {
    const { why, core } = this
    if (why === null) return
    // Update `isSeatEmpty` only while the priest is a learner. Once it votes again, its name is on the roll whether or
    // not it lost a ledger. Under load, that can happen before it has caught up.
    if (core.learnerReason !== null) {
      this.isSeatEmpty = core.latestRoll.some(({ name }) => name === core.me.name)
      if (!knowsRoll) return
    }
    this.why = null
    if (this.isSeatEmpty) this.log.warn({ event: 'learner', why }, 'has lost the ledger that had its vote')
  }
}

/** Logs whether `holdLevel` keeps the feature level down, or came too late. */
export function logHold(
  log: Log,
  reached: number,
  { holdLevel, latestLevel }: Record<'holdLevel' | 'latestLevel', number>,
): void {
  const fields = { reached, holdLevel }
  if (reached > holdLevel) {
    const text = `cannot hold the feature level at ${holdLevel}: it has risen to ${reached}, and never falls`
    log.warn({ event: 'hold too late', ...fields }, text)
  } else if (holdLevel < latestLevel)
    log.info({ event: 'holds level', ...fields }, `holds the feature level at ${holdLevel} while it has a seat`)
}

export function logPresence(log: Log, present: boolean): void {
  if (present) log.info({ event: 'back' }, 'is present again')
  else log.info({ event: 'cut off' }, 'is absent: it is cut off from the other priests and from citizens')
}

export const logStopped = (log: Log, exit: number, why: string): void =>
  log.error({ event: 'stopped', exit, why }, `stopped: ${why}`)

export const logExtendedStore = (log: Log): void =>
  log.warn(
    { event: 'law extends store' },
    'has a law that extends KeyValueLaw, and counts as a law of your own: it has no transactions, lists, leases, locks or memory limit',
  )

export const logWrongSecret = (log: Log, why: string): void =>
  log.warn({ event: 'god unproved' }, `does not have the same secret as god: ${why}`)

/**
 * Warns that the priest has no parliament.
 * @param gods `own`: in this process; `reached`: connected; `unproved`: wrong secret; else the addresses that do not
 * answer
 */
export function logUnfounded(log: Log, gods: 'own' | 'reached' | 'unproved' | readonly string[]): void {
  log.warn({ event: 'unfounded' }, `belongs to no parliament yet: ${unfoundedReason(gods)}`)
}

function unfoundedReason(gods: 'own' | 'reached' | 'unproved' | readonly string[]): string {
  if (gods === 'own')
    return (
      'its folder is empty, and it finds none. If the parliament is new, run "parliament found" once; if it has lost its ' +
      'disks, restore a backup with "parliament restore"; if it runs elsewhere, name one of its priests with --at'
    )
  if (gods === 'unproved') return 'god has another secret: give god and all priests the same --secret-file'
  if (gods === 'reached')
    return (
      'god founds one as soon as every priest that it names has connected to it, and its log says who is missing; if ' +
      'there are several gods, start every priest with the addresses of all of them (--god), or keep one god'
    )
  return gods.length === 0
    ? 'it was given no address of a god, who founds one: start this priest with --god ws://HOST:PORT'
    : `no god answers at ${gods.join(', ')}: start one there, or start this priest with the right address (--god), and with --round-trip if god is far away`
}

const HANDOVERS: readonly ResignReason[] = [
  'it leaves',
  'it was asked to hand over',
  'it was removed from the roll',
  'another presides',
]

/** Logs each change of the president that this priest follows. `NoticeLog` logs its own presidency. */
export class PresidentLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'presidingBallot' | 'presides' | 'nextBal' | 'me'>
  private logged: Ballot | null = null
  /** The last ballot whose president is known to have resigned. */
  private resigned: Ballot | null = null

  constructor(log: Log, core: PresidentLog['core']) {
    this.log = log
    this.core = core
  }

  /**
   * Records that a president has resigned, so that `tick` does not warn of its absence. A president that resigns
   * because of a fault logs its own warning.
   */
  stepped({ notices }: Effects, event: Event): void {
    const message = event.type === 'Received' && event.from.name !== this.core.me.name ? event.message : null
    if (message?.type === 'Failed' && sameBallot(message.ballot, this.logged)) this.resigned = message.ballot
    for (const notice of notices)
      if (notice.event === 'resigned' && HANDOVERS.includes(notice.why)) this.resigned = notice.ballot
  }

  tick(): void {
    const { presidingBallot: ballot, presides, nextBal } = this.core
    if (sameBallot(ballot, this.logged)) return
    // Losing the president is no cause for a warning if it resigned, or if we have promised a higher ballot, which
    // means that a successor is campaigning.
    const expectsNext = sameBallot(this.resigned, this.logged) || compareBallots(nextBal, this.logged) > 0
    this.logged = ballot
    if (ballot === null && expectsNext) this.log.info({ event: 'hears none' }, 'waits for the next president')
    else if (ballot === null) this.log.warn({ event: 'hears none' }, 'hears no president')
    else if (!presides) {
      const { name } = ballot.by
      const text = ballotText(ballot)
      this.log.info({ event: 'hears', president: name, ballot: text }, `follows president ${name} in ballot ${text}`)
    }
  }
}

/**
 * Warns, once for each case, when the event loop is blocked or an fsync runs for half an election timeout or longer.
 */
export class StallLog {
  private readonly log: Log
  private readonly ledger: Pick<Ledger, 'syncingSince'>
  private readonly stalledMs: number
  /** The start time of the last fsync that was logged. */
  private loggedSync: number | null = null

  constructor(log: Log, ledger: Pick<Ledger, 'syncingSince'>, electionMs = TIMING.electionMs) {
    this.log = log
    this.ledger = ledger
    this.stalledMs = electionMs / 2
  }

  tick(now: number, lateMs: number): void {
    if (lateMs >= this.stalledMs) this.warn('loop', lateMs, 'its process was paused or busy for')
    const since = this.ledger.syncingSince
    if (since === null || since === this.loggedSync || now - since < this.stalledMs) return
    this.loggedSync = since
    this.warn('disk', now - since, 'a write to its disk has not ended after')
  }

  private warn(what: 'loop' | 'disk', ms: number, text: string): void {
    this.log.warn({ event: 'stalled', what, ms: Math.round(ms) }, `stalled: ${text} ${Math.round(ms)} ms`)
  }
}

/** The store is logged as nearly full when it reaches each of these percentages. */
const STORE_STEPS = [STORE_WARN_PERCENT, 90, 99]
/**
 * A threshold is logged again only after usage has dropped this many percentage points below it. Otherwise usage that
 * hovers there would flood the log.
 */
const STORE_STEP_SLACK = 5

/** Returns how many of `STORE_STEPS` count as reached. @param before the previous result */
function stepsReached(usedPercent: number, before: number): number {
  const stepsAt = (percent: number) => STORE_STEPS.filter((step) => step <= percent).length
  return Math.max(stepsAt(usedPercent), Math.min(before, stepsAt(usedPercent + STORE_STEP_SLACK)))
}

/** Logs when the store, a prefix with a limit or a budget of records is nearly full, and when it has space again. */
export class StoreLog {
  private readonly log: Log
  private readonly store: Pick<KeyValueLaw, 'use'> & Partial<Pick<KeyValueLaw, 'prefixUse' | 'recordBudgets'>>
  /** How many of `STORE_STEPS` the store has reached. */
  private reached = 0
  /** `reached` for each prefix that has reached any step. */
  private reachedBy: ReadonlyMap<string, number> = new Map()
  /** `reached` for the fullest budget of idempotency records. */
  private reachedByRecords = 0

  constructor(log: Log, store: StoreLog['store']) {
    this.log = log
    this.store = store
  }

  tick(): void {
    const { use } = this.store
    const before = this.reached
    this.reached = stepsReached(use.usedPercent, before)
    if (this.reached > before)
      this.log.warn(
        { event: 'store nearly full', ...use },
        `finds the store ${use.usedPercent}% full, and refuses writes and locks that do not fit: delete keys, or raise the limit with "parliament decree limit"`,
      )
    else if (this.reached === 0 && before > 0)
      this.log.info(
        { event: 'store has room', ...use },
        `finds that the store has room again: it is ${use.usedPercent}% full`,
      )
    this.tickPrefixes()
    this.tickRecords()
  }

  private tickRecords(): void {
    const [use] = (this.store.recordBudgets ?? []).sort((a, b) => b.usedPercent - a.usedPercent)
    const before = this.reachedByRecords
    this.reachedByRecords = stepsReached(use?.usedPercent ?? 0, before)
    if (use !== undefined && this.reachedByRecords > before)
      this.log.warn(
        { event: 'records nearly full', ...use },
        `finds that ${recordsText(use)}: see ${runbookAt(RECORDS_SECTION)}`,
      )
    else if (this.reachedByRecords === 0 && before > 0)
      this.log.info({ event: 'records have room' }, 'finds that there is room for idempotency keys again')
  }

  private tickPrefixes(): void {
    const reachedBy = new Map<string, number>()
    for (const use of this.store.prefixUse ?? []) {
      const before = this.reachedBy.get(use.prefix) ?? 0
      const reached = stepsReached(use.usedPercent, before)
      if (reached > 0) reachedBy.set(use.prefix, reached)
      if (reached > before)
        this.log.warn(
          { event: 'prefix nearly full', ...use },
          `finds that the prefix ${quoted(use.prefix)} is ${use.usedPercent}% full, and refuses writes and locks that do not fit: delete keys or free locks, or raise its limit with "parliament decree limit SIZE --prefix PREFIX"`,
        )
      else if (reached === 0 && before > 0)
        this.log.info(
          { event: 'prefix has room', ...use },
          `finds that the prefix ${quoted(use.prefix)} has room again`,
        )
    }
    this.reachedBy = reachedBy
  }
}
