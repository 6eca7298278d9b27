import type { RollStatus, RollWish } from '@paxon/citizen'
import {
  type Ballot,
  type Birth,
  ballotText,
  type Identity,
  legislatorText,
  type Message,
  sameLegislator,
  type Voted,
} from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { majorityOf, namesText, type RollModel } from './roll-model.ts'

/** The votes that others have sent to the president of a ballot. */
interface Poll {
  readonly ballot: Ballot
  /** The ranges of decree numbers that each ledger voted for. */
  readonly votes: Map<Birth, { readonly from: number; to: number }[]>
}

/**
 * Checks that:
 * - only ledgers that were put on the roll begin ballots, promise or vote
 * - no two ledgers begin ballots under the same name and incarnation number
 * - each decree had a majority of the roll in effect for its number
 */
export class SeatChecker {
  private readonly verdict: Verdict
  private readonly hadSeat: (birth: Birth) => boolean
  /** The birth (storage id) of the ledger that began each legislator's ballots. */
  private readonly authors = new Map<string, Birth>()
  private readonly polls = new Map<string, Poll>()

  /** @param hadSeat whether the decrees passed so far put this ledger on the roll */
  constructor(verdict: Verdict, hadSeat: (birth: Birth) => boolean) {
    this.verdict = verdict
    this.hadSeat = hadSeat
  }

  messageSent(from: Identity, message: Message): void {
    switch (message.type) {
      case 'NextBallot':
      case 'BeginBallot':
        this.checkSeat(from, message.type)
        return this.checkAuthor(from, message.ballot)
      case 'LastVote':
        return this.checkSeat(from, message.type)
      case 'Voted':
        this.checkSeat(from, message.type)
        return this.noteVotes(from.birth, message)
      default:
    }
  }

  /**
   * Checks that a majority of its roll voted for each decree. A president's own vote is not observed and is assumed, so
   * a roll of one needs no message.
   */
  checkMajorities(model: RollModel): void {
    const polls = [...this.polls.values()]
    let last: Poll | undefined
    for (let number = 1; number <= model.number; number++) {
      const roll = model.of(number)
      if (roll.length === 1 || (last !== undefined && hasMajority(last, number, roll))) continue
      last = polls.find((poll) => hasMajority(poll, number, roll))
      if (last !== undefined) continue
      const seats = roll.map(legislatorText).join(' ')
      return this.verdict.wrong(`decree ${number} has passed, and no majority of its roll ${seats} voted in one ballot`)
    }
  }

  private checkSeat(from: Identity, type: Message['type']): void {
    if (!this.hadSeat(from.birth))
      this.verdict.wrong(`${legislatorText(from)} (birth ${from.birth}) sent a ${type} without having a seat`)
  }

  private checkAuthor(from: Identity, { by }: Ballot): void {
    const author = legislatorText(by)
    const birth = this.authors.get(author)
    if (birth === undefined) this.authors.set(author, from.birth)
    else if (birth !== from.birth)
      this.verdict.wrong(`${author} began ballots as birth ${birth} and as birth ${from.birth}`)
  }

  private noteVotes(birth: Birth, { ballot, from, to }: Voted): void {
    const text = ballotText(ballot)
    const poll: Poll = this.polls.getOrInsertComputed(text, () => ({ ballot, votes: new Map() }))
    const ranges = poll.votes.getOrInsert(birth, [])
    const last = ranges.at(-1)
    if (last !== undefined && last.from <= from && from <= last.to + 1) last.to = Math.max(last.to, to)
    else ranges.push({ from, to })
  }
}

function hasMajority({ ballot, votes }: Poll, number: number, roll: readonly Identity[]): boolean {
  const hasVoted = (seat: Identity) =>
    sameLegislator(seat, ballot.by) || votes.get(seat.birth)?.some(({ from, to }) => from <= number && number <= to)
  return roll.filter(hasVoted).length >= majorityOf(roll.length)
}

/** Checks each priest's identity against the newest roll, even if that is not in effect yet. */
export function checkIdentities({ latest }: RollModel, priests: readonly Identity[], verdict: Verdict): void {
  for (const priest of priests) {
    const seat = latest.find(({ name }) => name === priest.name)
    if (seat?.birth === priest.birth && seat.incarnation === priest.incarnation) continue
    const expected = seat === undefined ? 'no seat for it' : `${legislatorText(seat)} of birth ${seat.birth}`
    verdict.wrong(
      `${priest.name} says that it is ${legislatorText(priest)} of birth ${priest.birth}, but the roll has ${expected}`,
    )
  }
}

/** The result of a citizen's call that reads or changes the roll. */
export interface ToldRoll {
  readonly status: Pick<RollStatus, 'decree' | 'seats'>
  /** The requested change, if the call reported it as done. */
  readonly wish?: RollWish
}

/**
 * Checks that each roll returned to a citizen was the newest as of its decree, and that changes reported as done were
 * complete.
 */
export function checkToldRolls(model: RollModel, told: readonly ToldRoll[], verdict: Verdict): void {
  for (const { status, wish } of told) {
    const { decree } = status
    const change = model.enrolments.findLast(({ number }) => number <= decree)
    const names: string[] = (change?.seats ?? model.of(1)).map(({ name }) => name)
    const toldNames = namesText(status.seats.map(({ name }) => name))
    const roll = `after decree ${decree} the roll is ${namesText(names)}`
    if (toldNames !== namesText(names)) verdict.wrong(`${roll}, and a citizen was told ${toldNames}`)
    if (wish === undefined) continue
    const { add = [], remove = [] } = wish
    const isMade = add.every((name) => names.includes(name)) && !remove.some((name) => names.includes(name))
    const isSettled = change === undefined || (change.settledAt !== null && change.settledAt <= decree)
    if (!isMade || !isSettled)
      verdict.wrong(`${roll}${isSettled ? '' : ', not settled'}, and ${JSON.stringify(wish)} was reported as done`)
  }
}
