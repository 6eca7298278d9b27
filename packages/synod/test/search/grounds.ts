import { type Ballot, ballotText, type Effects, type Event, lastOf, type Name, type Run } from '../../src/index.ts'

/**
 * Checks that a priest knows that a decree has passed, and is not merely right. A guess is nearly always right, since
 * B3 makes later ballots repeat a decree, so only a very rare schedule would turn it into a disagreement.
 *
 * The priest must have been sent the decree as passed, or have voted for it in a ballot that is its own, or whose
 * president has announced that number to it. What it has heard counts across its restarts.
 */
export class Grounds {
  private readonly me: Name
  private readonly toldPassed = new Set<number>()
  private readonly votedIn = new Map<number, Ballot[]>()
  /** The highest commit index that was announced in each ballot. */
  private readonly announced = new Map<string, number>()

  constructor(me: Name) {
    this.me = me
  }

  stepped(event: Event, { writes, passed }: Effects): void {
    if (event.type === 'Received') {
      const { message } = event
      if ('upTo' in message) {
        const ballot = ballotText(message.ballot)
        this.announced.set(ballot, Math.max(message.upTo, this.announced.get(ballot) ?? 0))
      }
      const runs = message.type === 'Page' ? [message] : message.type === 'LastVote' ? message.passed : []
      for (const number of runs.flatMap(numbersOf)) this.toldPassed.add(number)
    }
    for (const record of writes)
      if (record.type === 'Voted')
        for (const number of numbersOf(record))
          this.votedIn.set(number, [...(this.votedIn.get(number) ?? []), record.ballot])
    for (const { number } of passed)
      if (!this.knows(number))
        throw new Error(`GUESS: ${this.me} takes decree ${number} as passed, and was never told so`)
  }

  private knows(number: number): boolean {
    const isCovered = (ballot: Ballot) =>
      ballot.by.name === this.me || (this.announced.get(ballotText(ballot)) ?? 0) >= number
    return this.toldPassed.has(number) || this.votedIn.get(number)?.some(isCovered) === true
  }
}

const numbersOf = (run: Run): number[] => Array.from({ length: lastOf(run) - run.from + 1 }, (_, i) => run.from + i)
