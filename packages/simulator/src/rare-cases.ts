import { type CitizenReply, type CitizenRequest, decodeTurnAnswer } from '@paxon/wire'

/**
 * Situations that few runs reach. Bugs in their handling show only in those runs, so `simulate` reports how many seeds
 * reached each. They are detected from frames, logs, answers and decrees, without hooks in the product.
 */
export const RARE_CASES = [
  'a new president takes over decrees',
  'a president stands again with writes in flight',
  'B3 applies after a change of the roll',
  'a LastVote has several pages',
  'a read at a deposed president',
  'a vouch for a deposed president',
  'a deposed president is reconnected while reads wait',
  'a change of the roll is cancelled',
  'a removed president hands over',
  'a ledger ends in a torn write',
  'a ledger has lost decrees and goes on',
  'a running priest doubts its ledger',
  'a priest is readmitted',
  'a priest receives a snapshot',
  'a running priest cannot read a decree',
  'a law is rebuilt',
  'a client sees a corrupted value',
  'a write with an unknown outcome has passed',
  'a decree is split between batches of consume',
  'a consumer resumes within a split decree',
  'a consumer has a gap',
  'a rebuild is interrupted after a write',
  'a mirror starts over after a deletion',
  'an update sees a value that is never committed',
  'atomically runs its function again',
  'a fence refuses atomically',
  'an account is used after its access has ended',
  'a lock is held when its parliament is replaced',
  'two watches of a client lag at once',
  'two turns are granted at once',
] as const
export type RareCase = (typeof RARE_CASES)[number]

export type LogFields = Readonly<Record<string, unknown>>

/** Returns the rare case that a priest's log line shows, if any. docs/reference/LOGS.md describes the fields. */
export function rareCaseIn({ event, why, case: found }: LogFields): RareCase | null {
  switch (event) {
    case 'takes over':
      return 'a new president takes over decrees'
    case 'roll change cancelled':
      return 'a change of the roll is cancelled'
    case 'resigned':
      return why === 'it was removed from the roll' ? 'a removed president hands over' : null
    case 'entered':
      if (found === 'torn') return 'a ledger ends in a torn write'
      return found === 'damaged, restated' ? 'a ledger has lost decrees and goes on' : null
    case 'in doubt':
      return 'a running priest doubts its ledger'
    case 'readmitted':
      return 'a priest is readmitted'
    case 'snapshot received':
      return 'a priest receives a snapshot'
    case 'unreadable':
      return 'a running priest cannot read a decree'
    case 'law rebuilt':
      return 'a law is rebuilt'
    default:
      return null
  }
}

/** Finds two of a kind at once in the frames between priests and clients. Code that handles one can fail with two. */
export class Pairs {
  private readonly reached: Set<RareCase>
  /** When each turn ends that was granted and is still unused, by its id. */
  private readonly turns = new Map<number, number>()

  constructor(reached: Set<RareCase>) {
    this.reached = reached
  }

  received(request: CitizenRequest): void {
    const turn = request.type === 'inquiry' ? request.turn?.id : request.type === 'petition' ? request.turn : undefined
    if (turn !== undefined) this.turns.delete(turn)
  }

  sent(reply: CitizenReply, to: CitizenRequest | undefined, now: number): void {
    if (reply.type === 'seen' && reply.wrong === undefined && (reply.behind?.length ?? 0) > 1)
      this.reached.add('two watches of a client lag at once')
    if (reply.type !== 'answer' || to?.type !== 'inquiry' || to.turn === undefined) return
    if (typeof decodeTurnAnswer(reply.body) === 'string') return
    if (this.turns.values().some((endsAt) => endsAt > now)) this.reached.add('two turns are granted at once')
    this.turns.set(to.turn.id, now + to.turn.ms)
  }
}

/** Finds the rare cases in which one priest, while it presides, does what normally only a candidate does. */
export class OfficeCases {
  private readonly reached: Set<RareCase>
  private readonly hasWritesInFlight: () => boolean
  private presides = false

  constructor(reached: Set<RareCase>, hasWritesInFlight: () => boolean) {
    this.reached = reached
    this.hasWritesInFlight = hasWritesInFlight
  }

  logged({ event }: LogFields): void {
    if (this.presides && event === 'takes over') this.reached.add('B3 applies after a change of the roll')
    if (this.presides && event === 'stood' && this.hasWritesInFlight())
      this.reached.add('a president stands again with writes in flight')
    if (event === 'presides') this.presides = true
    else if (event === 'stood' || event === 'resigned' || event === 'entered') this.presides = false
  }
}
