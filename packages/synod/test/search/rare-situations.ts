import type { Chance } from './chance.ts'
import type { Schedule } from './schedule.ts'

/** A situation that some run has reached, by the first `length` acts of `schedule`. */
interface Reached {
  schedule: Schedule
  length: number
  /** How many runs have reached it, and how many have gone on from it. */
  visits: number
  picks: number
}

/** Longer schedules are not kept, since a run must first repeat the schedule that it goes on from. */
const ACTS_MAX = 900
/** The rarest of so many situations is picked. */
const CANDIDATES = 16

/**
 * Remembers one way to each situation, so that runs can go on from those that few have reached. A bug that needs three
 * unlikely things in a row is then found step by step, instead of by one very lucky run.
 */
export class RareSituations {
  private readonly chance: Chance
  private readonly bySituation = new Map<number, Reached>()
  private readonly all: Reached[] = []

  constructor(chance: Chance) {
    this.chance = chance
  }

  get count(): number {
    return this.all.length
  }

  /** Notes that a run is in a situation for the first time, after the acts that its schedule has so far. */
  note(situation: number, schedule: Schedule): void {
    const { length } = schedule.acts
    const known = this.bySituation.get(situation)
    if (known !== undefined) {
      known.visits += 1
      // Shorter ways are faster. Others are taken now and then, since the same situation can hide different states.
      if (length < known.length || (length < (2 / 3) * ACTS_MAX && this.chance.happens(0.1)))
        Object.assign(known, { schedule, length })
    } else if (length <= ACTS_MAX) {
      const reached = { schedule, length, visits: 1, picks: 0 }
      this.bySituation.set(situation, reached)
      this.all.push(reached)
    }
  }

  /** Returns a schedule that ends in a rare situation, or shortly before it. */
  pick(): Schedule {
    const { chance } = this
    let rarest = chance.pick(this.all)
    for (let i = 1; i < CANDIDATES; i++) {
      const other = chance.pick(this.all)
      if (commonness(other) < commonness(rarest)) rarest = other
    }
    rarest.picks += 1
    const { schedule, length } = rarest
    const back = chance.happens(0.5) ? 0 : Math.floor(chance.logBetween(1, 60))
    return { setup: schedule.setup, acts: schedule.acts.slice(0, Math.max(0, length - back)) }
  }
}

const commonness = ({ visits, picks }: Reached): number => visits + 4 * picks
