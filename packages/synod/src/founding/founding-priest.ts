import { applyRecord, type DurableState } from '../decrees/durable-state.ts'
import { type Identity, sameIdentity } from '../names.ts'
import type { LedgerRecord } from '../records.ts'
import {
  compareFoundingBallots,
  type Founding,
  type FoundingBallot,
  type FoundingMessage,
  sameRoll,
} from './founding.ts'

type OfType<T extends FoundingMessage['type']> = Extract<FoundingMessage, { readonly type: T }>
/** Messages that report the priest's promise, vote or founding, and so must wait for the fsync. */
export type FoundingMessageAfterSync = OfType<'LastFoundingVote' | 'FoundingVoted' | 'FoundingSuccess'>
export type FoundingMessageAtOnce = OfType<'FoundingRefused'>

export interface FoundingEffects {
  /** Records to write, in this order. */
  readonly writes: LedgerRecord[]
  /** Answers to god to send once all records so far are durable, including those of earlier steps. */
  readonly afterSync: FoundingMessageAfterSync[]
  /** Answers to god to send immediately. */
  readonly now: FoundingMessageAtOnce[]
}

/**
 * How a priest relates to a founding that it learns has passed.
 * - `known`: it belongs to a parliament already, this one or another.
 * - `passed`: it voted for this founding, and is a legislator.
 * - `learner`: its ledger is not on the roll.
 * - `in doubt`: it is on the roll, so it must have voted for this founding, but its ledger has lost that vote. It must
 *   never vote with this ledger again.
 * - `elsewhere`: it is not on the roll, and voted for another founding, which may have passed too. It does not join
 *   this one.
 */
export type HeardFounding = 'known' | 'passed' | 'learner' | 'in doubt' | 'elsewhere'

/**
 * The acceptor of decree 0, which founds a parliament. Its promise and vote are separate from `nextBal` and the votes
 * for other decrees. The only quorum is all named priests, so no founding passes without this priest's vote, and a god
 * that asks them all learns of every vote.
 */
export class FoundingPriest {
  private readonly me: Identity
  private readonly durableState: DurableState
  private readonly empty: boolean

  /**
   * @param durableState what the ledger holds; it is updated with the records that this object writes
   * @param empty whether the priest may take part in a founding: its folder was empty when this ledger was made, and
   * the ledger is still trusted. It stays true over restarts until the founding, so that a priest that has promised can
   * still vote.
   */
  constructor(me: Identity, durableState: DurableState, empty: boolean) {
    this.me = me
    this.durableState = durableState
    this.empty = empty
  }

  /** Answers a message from god. Messages that make no sense are ignored, since another program may have sent them. */
  received(message: FoundingMessage): FoundingEffects {
    const effects: FoundingEffects = { writes: [], afterSync: [], now: [] }
    switch (message.type) {
      case 'NextFounding':
        if (this.mayAnswer(message.ballot, effects)) this.promise(message.ballot, effects)
        break
      case 'BeginFounding':
        if (this.mayAnswer(message.ballot, effects)) this.vote(message.ballot, message.founding, effects)
        break
      case 'FoundingSuccess':
        effects.writes.push(...this.learnFounding(message.founding).writes)
        if (this.durableState.founding !== null) effects.afterSync.push(success(this.durableState.founding))
        break
    }
    return effects
  }

  /**
   * Adopts a founding that has passed, as reported in a peer's handshake. The returned records must be durable before
   * the priest acts on them.
   */
  learnFounding(founding: Founding): { readonly heard: HeardFounding; readonly writes: readonly LedgerRecord[] } {
    const heard = this.judgeFounding(founding)
    const writes: LedgerRecord[] = []
    if (heard === 'in doubt') {
      const why = `parliament ${founding.parliament} was founded by a vote that this ledger does not hold`
      this.write({ type: 'Doubted', why }, writes)
    }
    if (heard !== 'known' && heard !== 'elsewhere') this.write({ type: 'Founded', founding }, writes)
    return { heard, writes }
  }

  /** Classifies a founding like {@link learnFounding}, without writing anything. */
  judgeFounding(founding: Founding): HeardFounding {
    if (this.durableState.founding !== null) return 'known'
    const voted = this.durableState.foundingVote?.founding
    if (founding.roll.some((seat) => sameIdentity(seat, this.me)))
      return voted !== undefined && sameFounding(voted, founding) ? 'passed' : 'in doubt'
    return voted === undefined ? 'learner' : 'elsewhere'
  }

  private mayAnswer(ballot: FoundingBallot, effects: FoundingEffects): boolean {
    const { founding, foundingPromise } = this.durableState
    if (founding !== null) {
      effects.afterSync.push(success(founding))
      return false
    }
    if (!this.empty) return false
    if (foundingPromise === null || compareFoundingBallots(ballot, foundingPromise) >= 0) return true
    effects.now.push({ type: 'FoundingRefused', ballot, promised: foundingPromise })
    return false
  }

  private promise(ballot: FoundingBallot, effects: FoundingEffects): void {
    const { foundingPromise, foundingVote: vote } = this.durableState
    // Ignore a late NextFounding: this priest already voted in that ballot, and a LastFoundingVote may report only
    // lower ones.
    if (vote !== null && compareFoundingBallots(vote.ballot, ballot) === 0) return
    if (compareFoundingBallots(ballot, foundingPromise) > 0)
      this.write({ type: 'FoundingPromised', ballot }, effects.writes)
    effects.afterSync.push({ type: 'LastFoundingVote', ballot, vote })
  }

  private vote(ballot: FoundingBallot, founding: Founding, effects: FoundingEffects): void {
    if (!founding.roll.some((seat) => sameIdentity(seat, this.me))) return
    const before = this.durableState.foundingVote
    if (before === null || compareFoundingBallots(before.ballot, ballot) !== 0)
      this.write({ type: 'FoundingVoted', ballot, founding }, effects.writes)
    else if (!sameFounding(before.founding, founding)) return
    effects.afterSync.push({ type: 'FoundingVoted', ballot })
  }

  private write(record: LedgerRecord, writes: LedgerRecord[]): void {
    applyRecord(this.durableState, record)
    writes.push(record)
  }
}

const success = (founding: Founding): FoundingMessageAfterSync => ({ type: 'FoundingSuccess', founding })

const sameFounding = (a: Founding, b: Founding): boolean => a.parliament === b.parliament && sameRoll(a.roll, b.roll)
