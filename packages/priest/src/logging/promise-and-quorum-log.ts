import {
  type Ballot,
  ballotText,
  type Effects,
  type Event,
  forEachDecree,
  isOliveDay,
  type LastVote,
  type Legislator,
  type LegislatorCore,
  lastOf,
  type Name,
  numbersText,
  type Refused,
  type Run,
  sameBallot,
} from '@paxon/synod'
import type { Log } from './log.ts'

/** The most ranges of decrees that one log line lists. */
const RUNS_MAX = 8

/**
 * Decrees waiting to be logged: those from earlier ballots that a new president has proposed again, as Paxos requires.
 */
interface TakenOver {
  /** The first {@link RUNS_MAX} ranges of these decrees. One extra entry signals that the list is cut off. */
  readonly runs: { from: number; to: number; readonly oliveDays: boolean }[]
  count: number
}

/**
 * Logs the details of an election: promises, refusals, the quorum, and the earlier decrees that the new president
 * proposes again. A resent message is not logged twice.
 */
export class ElectionLog {
  private readonly log: Log
  private readonly core: Pick<LegislatorCore, 'me' | 'presides' | 'rollOf'>
  private promised: Ballot | null = null
  /** For each peer, its last ballot that was refused because of the current promise. */
  private readonly refused = new Map<Name, Ballot>()
  /** Whether this priest has started a ballot that has no quorum yet. */
  private isTrying = false
  private withQuorum: Ballot | null = null
  private takenOver: TakenOver = { runs: [], count: 0 }

  constructor(log: Log, core: ElectionLog['core']) {
    this.log = log
    this.core = core
  }

  stepped(effects: Effects, event: Event): void {
    // Receiving a vote causes no promise or refusal, so such steps can usually be skipped.
    const mayAnswer = event.type === 'Received' && event.message.type !== 'Voted'
    if (mayAnswer || this.isTrying || effects.notices.length > 0 || effects.takenOver.length > 0) this.read(effects)
  }

  private read(effects: Effects): void {
    for (const { message } of effects.afterSync) if (message.type === 'LastVote') this.promises(message, effects)
    for (const { message } of effects.now) if (message.type === 'Refused') this.refuses(message)
    for (const record of effects.writes)
      if (record.type === 'Begun') this.hasQuorum(record.ballot, record.quorum, record.from)
    for (const run of effects.takenOver) this.takes(run)
    // A new president may take many steps to propose earlier ballots' decrees again. Log them all in one line, once it
    // presides or its ballot ends.
    for (const notice of effects.notices) {
      if (notice.event === 'stood' || notice.event === 'resigned') this.isTrying = notice.event === 'stood'
      if (notice.event === 'presides') this.logTakenOver(notice.ballot)
      else if (notice.event === 'resigned' || notice.event === 'stood') this.endBallot()
    }
    if (this.takenOver.count > 0 && this.core.presides) this.endBallot()
  }

  private promises({ ballot, passedTo }: LastVote, { afterSync }: Effects): void {
    if (sameBallot(ballot, this.promised)) return
    this.promised = ballot
    this.refused.clear()
    const pages = afterSync.flatMap(({ message }) => (message.type === 'LastVote' ? [message] : []))
    const runs = pages.flatMap((page) => page.votes)
    const more = runs.length > RUNS_MAX || pages.at(-1)?.to !== null
    const votes = runs
      .slice(0, RUNS_MAX)
      .map((run) => ({ from: run.from, to: lastOf(run), ballot: ballotText(run.ballot) }))
    const voted = votes.map(({ from, to, ballot }) => `${numbersText(from, to)} in ballot ${ballot}`)
    const later = voted.length === 0 ? 'no vote for a later one' : `voted for ${voted.join(', ')}${more ? ', …' : ''}`
    this.log.info(
      { event: 'promises', ballot: ballotText(ballot), peer: ballot.by.name, passedTo, votes },
      `gets NextBallot, and promises to vote in no ballot below ${ballotText(ballot)}; its LastVote: decrees up to ${passedTo} have passed, ${later}`,
    )
  }

  private refuses({ ballot, promised, of }: Refused): void {
    const peer = ballot.by.name
    // Skip repeats and this priest's own NextBallot, which may reach it after it has resigned.
    if (peer === this.core.me.name || sameBallot(ballot, this.refused.get(peer) ?? null)) return
    this.refused.set(peer, ballot)
    const fields = { event: 'refuses', ballot: ballotText(ballot), promised: ballotText(promised), peer, of }
    this.log.info(fields, `refuses ${of} ${fields.ballot}: it has promised the higher ballot ${fields.promised}`)
  }

  /**
   * Logs a ballot's quorum, only the first time. The core reports the quorum again whenever another priest's promise
   * (LastVote) enlarges it.
   */
  private hasQuorum(ballot: Ballot, members: readonly Legislator[], from: number): void {
    if (sameBallot(ballot, this.withQuorum)) return
    this.withQuorum = ballot
    this.isTrying = false
    const quorum = members.map(({ name }) => name)
    const seats = this.core.rollOf(from).seats.length
    this.log.info(
      { event: 'quorum', ballot: ballotText(ballot), quorum, seats },
      `has a quorum for ballot ${ballotText(ballot)}: ${quorum.join(', ')} ${quorum.length === 1 ? 'has' : 'have'} sent LastVote, ${quorum.length} of ${seats}`,
    )
  }

  private takes(run: Run): void {
    const { runs } = this.takenOver
    this.takenOver.count += run.decrees.length
    forEachDecree(run, (decree, from, to) => {
      const last = runs.at(-1)
      const oliveDays = isOliveDay(decree)
      if (last?.to === from - 1 && last.oliveDays === oliveDays) last.to = to
      else if (runs.length <= RUNS_MAX) runs.push({ from, to, oliveDays })
    })
  }

  private endBallot(): void {
    if (this.takenOver.count > 0) this.logTakenOver(this.withQuorum)
  }

  private logTakenOver(ballot: Ballot | null): void {
    const { runs, count } = this.takenOver
    this.takenOver = { runs: [], count: 0 }
    const decrees = runs.slice(0, RUNS_MAX)
    const each = decrees.map(({ from, to, oliveDays }) => numbersText(from, to) + (oliveDays ? ' (olive-day)' : ''))
    const list = `${count === 1 ? 'decree' : 'decrees'} ${each.join(', ')}${runs.length > RUNS_MAX ? ', …' : ''}`
    this.log.info(
      { event: 'takes over', ballot: ballotText(ballot), count, decrees },
      count === 0
        ? 'takes over no decree: all that its quorum has voted for is already decided (B3)'
        : `takes over ${list}: what may have passed in a lower ballot must be proposed again (B3)`,
    )
  }
}
