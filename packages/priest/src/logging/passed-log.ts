import { decodeEnvelope, isVoiding } from '@paxon/law'
import { LogLimit } from '@paxon/messenger'
import {
  type Ballot,
  ballotText,
  type Decree,
  type Effects,
  type Event,
  forEachDecree,
  type Identity,
  isOliveDay,
  type LegislatorCore,
  lastOf,
  numbersText,
  type Roll,
  type Run,
  sameBallot,
  type Voted,
} from '@paxon/synod'
import type { Attendance } from '../attendance.ts'
import type { Log } from './log.ts'

/**
 * Rate limit for lines about single decrees: a burst of this many, then one per `PAUSE_MS`. Beyond that, decrees are
 * summarized.
 */
const LINES_AT_ONCE = 20
const PAUSE_MS = 200
/** The time that one summary covers, ms. It ends earlier if nothing is proposed for `QUIET_MS`. */
const SUMMARY_MS = 5_000
const QUIET_MS = 1_000
/** After a decree has passed, its log line waits this long for the votes of the other present priests, ms. */
const LATE_VOTES_MS = 250

/** Explains in the log why decree numbers jump by thousands. */
const OLIVE_DAYS =
  'these empty decrees fill a gap in the numbers, as when a new roll takes effect thousands of decrees later'

/** A pending log line: for one decree, consecutive olive-days (no-ops), or a summary. */
interface Line {
  readonly from: number
  to: number
  /** Null for a summary. */
  readonly kind: string | null
  /** How many of its decrees are olive-days. */
  oliveDays: number
  readonly roll: Roll
  /**
   * For each member of the roll: how many of these decrees it has voted for, the number of the last, and whether one of
   * its votes arrived before the decree had a majority.
   */
  readonly votes: { count: number; last: number; wasNeeded: boolean }[]
  readonly begunAt: number
  extendedAt: number
  passedAt: number | null
}

/**
 * Logs the decrees that pass while this priest presides, and who voted for them. Each decree gets its own line while
 * traffic is light. Under load, one summary line covers many decrees, without decoding them.
 */
export class PassedLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'passedTo' | 'rollOf'>
  private readonly attendance: Pick<Attendance, 'rollCall'>
  private readonly store: { nameOf(body: Uint8Array): string | undefined } | null
  private readonly allowance = new LogLimit({ atOnce: LINES_AT_ONCE, pauseMs: PAUSE_MS })
  /** This priest's current ballot, or null. */
  private ballot: Ballot | null = null
  /**
   * The commit index, updated only during this priest's own ballot. Decrees that pass later may be another president's.
   */
  private passedTo = 0
  /** The pending lines, in the order of proposal. */
  private readonly lines: Line[] = []
  /** The last of `lines`, while it is a summary that can still grow. */
  private summary: Line | null = null
  /** The votes since the last tick. They are counted together, before any line is written. */
  private readonly uncounted: Event[] = []

  constructor(log: Log, core: PassedLog['core'], attendance: PassedLog['attendance'], store: PassedLog['store']) {
    this.log = log
    this.core = core
    this.attendance = attendance
    this.store = store
  }

  /** A fast path for {@link stepped}, used when the protocol core has only received a vote. */
  received(vote: Event): void {
    if (this.ballot === null) return
    this.uncounted.push(vote)
    this.passedTo = this.core.passedTo
  }

  stepped({ notices, writes }: Effects, event: Event, now: number): void {
    if (this.ballot !== null && event.type === 'Received' && event.message.type === 'Voted') this.uncounted.push(event)
    if (notices.length > 0 || event.type === 'Tick') this.countVotes()
    if (notices.length > 0) this.noticed(notices)
    if (this.ballot === null) return
    this.passedTo = this.core.passedTo
    // A president votes for each decree in the step in which it proposes it.
    for (const record of writes)
      if (record.type === 'Voted' && sameBallot(record.ballot, this.ballot)) this.proposed(record, now)
    if (event.type === 'Tick' && this.lines.length > 0) this.tick(now)
  }

  private noticed(notices: Effects['notices']): void {
    for (const notice of notices) {
      if (notice.event !== 'stood' && notice.event !== 'resigned') continue
      for (const line of this.lines.splice(0)) this.write(line)
      this.summary = null
      this.ballot = notice.event === 'stood' ? notice.ballot : null
    }
  }

  private proposed(run: Run, now: number): void {
    const roll = this.core.rollOf(run.from)
    const summary = this.extendSummary(run.from, lastOf(run), roll, now)
    if (summary === null) return this.addLines(run, roll, now)
    for (const decree of run.decrees) if (isOliveDay(decree)) summary.oliveDays += 1
  }

  private addLines(run: Run, roll: Roll, now: number): void {
    forEachDecree(run, (decree, from, to) => {
      const oliveDays = isOliveDay(decree) ? to - from + 1 : 0
      const summary = this.extendSummary(from, to, roll, now)
      if (summary !== null) {
        summary.oliveDays += oliveDays
        return
      }
      const kind = this.allowance.take(now) ? this.kindOf(decree) : null
      const votes = roll.seats.map(() => ({ count: 0, last: from - 1, wasNeeded: false }))
      const line = { from, to, kind, oliveDays, roll, votes, begunAt: now, extendedAt: now, passedAt: null }
      this.lines.push(line)
      this.summary = kind === null ? line : null
    })
  }

  /** Adds the decrees to the open summary. @returns the summary; null if it cannot take them */
  private extendSummary(from: number, to: number, roll: Roll, now: number): Line | null {
    const { summary } = this
    if (summary === null || summary.to !== from - 1 || summary.roll !== roll) return null
    summary.to = to
    summary.extendedAt = now
    return summary
  }

  private countVotes(): void {
    for (const event of this.uncounted)
      if (event.type === 'Received' && event.message.type === 'Voted') this.voted(event.from, event.message)
    this.uncounted.length = 0
  }

  private voted(who: Identity, { ballot, from, to }: Voted): void {
    if (!sameBallot(ballot, this.ballot)) return
    for (const line of this.lines) {
      const seat = line.roll.seatOf(who)
      const votes = seat === 0 ? undefined : line.votes[31 - Math.clz32(seat)]
      if (votes === undefined) continue
      const last = Math.min(to, line.to)
      const count = last - Math.max(from - 1, votes.last)
      if (count <= 0) continue
      votes.wasNeeded ||= 2 * line.votes.filter((other) => other.last >= last).length <= line.votes.length
      votes.count += count
      votes.last = last
    }
  }

  private tick(now: number): void {
    const { summary, lines } = this
    if (summary !== null && (now - summary.begunAt >= SUMMARY_MS || now - summary.extendedAt >= QUIET_MS)) {
      this.summary = null
      // Use up the rate limit, so that continuing load starts another summary instead of single lines.
      this.allowance.exhaust(summary.extendedAt)
    }
    for (const line of lines) if (line !== this.summary && line.to <= this.passedTo) line.passedAt ??= now
    for (let line = lines[0]; line !== undefined && this.isComplete(line, now); line = lines[0]) {
      this.write(line)
      lines.shift()
    }
  }

  private isComplete({ passedAt, roll, votes, to }: Line, now: number): boolean {
    if (passedAt === null) return false
    if (now - passedAt >= LATE_VOTES_MS) return true
    const { absent } = this.attendance.rollCall
    return roll.seats.every((seat, index) => votes[index]?.last === to || absent.some(({ name }) => name === seat.name))
  }

  /** Logs a line. If the ballot has ended, only the decrees that have passed are included. */
  private write(line: Line): void {
    const { from, kind, oliveDays, roll } = line
    const to = Math.min(line.to, this.passedTo)
    const count = to - from + 1
    const votes = roll.seats.map(({ name }, index) => [name, Math.min(count, line.votes[index]?.count ?? 0)] as const)
    const voted = votes.filter(([, given]) => given > 0).map(([name]) => name)
    // Skip decrees for which this ballot got no majority. They passed in an earlier ballot, and this priest merely
    // learnt of that from a peer.
    if (count <= 0 || 2 * voted.length <= votes.length) return
    const notVoted = votes.filter(([, given]) => given === 0).map(([name]) => name)
    const ballot = ballotText(this.ballot)
    const what = `${count === 1 ? 'decree' : 'decrees'} ${numbersText(from, to)}`
    const steps = (inTime: string, afterwards: string) =>
      `sent BeginBallot, got Voted from ${inTime}, sent Success${afterwards}${clause('got no Voted from', notVoted)}`
    const among = kind === null ? `${oliveDays} are olive-days: ` : ''
    const filling = oliveDays > 1 ? `; ${among}${OLIVE_DAYS}` : ''
    if (kind !== null) {
      const needed = roll.seats.flatMap(({ name }, index) => (line.votes[index]?.wasNeeded === true ? name : []))
      const late = voted.filter((name) => !needed.includes(name))
      // A sweep (the decree that deletes expired keys) is logged only at `debug`: while any key has a TTL, one may pass
      // each second.
      return this.log[kind === 'sweep' ? 'debug' : 'info'](
        { event: 'decree passed', decree: from, count, kind, ballot, voted, notVoted },
        `passes ${what} (${kind}) in ballot ${ballot}: ${steps(needed.join(', '), clause('later got Voted from', late))}${filling}`,
      )
    }
    const ms = Math.round(line.extendedAt - line.begunAt)
    const voters = votes.flatMap(([name, given]) =>
      given === 0 ? [] : given < count ? `${name} (for ${given})` : name,
    )
    this.log.info(
      { event: 'decrees passed', from, to, count, ms, ballot, voted, notVoted, votes: Object.fromEntries(votes) },
      `passes ${what} (${count} in ${(ms / 1000).toFixed(1)} s) in ballot ${ballot}: ${steps('a majority', clause('in all got Voted from', voters))}${filling}`,
    )
  }

  /** Returns the decree's kind, from a fixed list so that no citizen's data reaches the log. */
  private kindOf(decree: Decree): string {
    if (isOliveDay(decree)) return 'olive-day'
    const envelope = decodeEnvelope(decree)
    if (envelope?.kind !== 'decree') return envelope?.kind ?? 'unreadable'
    if (isVoiding(envelope)) return envelope.body.length === 0 ? 'farewell' : 'void'
    return this.store?.nameOf(envelope.body) ?? 'write'
  }
}

const clause = (words: string, names: readonly string[]): string =>
  names.length === 0 ? '' : `; ${words} ${names.join(', ')}`
