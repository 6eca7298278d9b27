/*
 * A search for schedules that break a guarantee of the core. docs/internals/SEARCH.md says how to use it.
 *
 * Read schedule.ts first, for what can happen. world.ts and priest.ts make it happen, and guarantees.ts and progress.ts
 * check the outcome. adversary.ts and disturbances.ts choose the acts of one run, and this file chooses where each run
 * begins.
 */
import { Adversary } from './adversary.ts'
import { Chance } from './chance.ts'
import { drawSetup, KINDS } from './parliaments.ts'
import { RareSituations } from './rare-situations.ts'
import { type Failure, Run } from './run.ts'
import { reportSituations } from './situations.ts'

/**
 * How many steps the adversary takes for each priest, in a run from the founding. A run that goes on from another takes
 * fewer.
 */
const STEPS = 100
/** The share of runs that go on from a rare situation. */
const GUIDED_SHARE = 0.8
/** The shares of runs that end with the check of I1 to I7, and with that of progress. Both are costly. */
const CHECKED_SHARE = 0.4
const CALM_SHARE = 0.05

/** The runs that follow from one seed. Each run depends on what the earlier ones have reached. */
export class Search {
  runs = 0
  /** In how many runs each notable thing has happened. */
  readonly cases = new Map<string, number>()
  private readonly chance: Chance
  /** Each kind of parliament has its own situations, or the many of the large ones would crowd out the others. */
  private readonly kinds
  private readonly hasStepChecks: boolean

  constructor(seed: number, { hasStepChecks = true } = {}) {
    this.hasStepChecks = hasStepChecks
    this.chance = new Chance(seed)
    this.kinds = KINDS.map((kind) => ({ ...kind, rare: new RareSituations(this.chance) }))
  }

  /** Makes so many more runs, but stops at the first that fails. */
  run(count: number): Failure | null {
    for (let i = 0; i < count; i++) {
      const failure = this.runOnce()
      if (failure !== null) return failure
    }
    return null
  }

  private runOnce(): Failure | null {
    const { chance } = this
    this.runs += 1
    const kind = chance.weighted(this.kinds)
    const start = kind.rare.count > 0 && chance.happens(GUIDED_SHARE) ? kind.rare.pick() : null
    const run = new Run(start?.setup ?? drawSetup(kind, chance, this.hasStepChecks))
    return run.failureOf(() => {
      for (const act of start?.acts ?? []) run.play(act)
      const schedule = { setup: run.setup, acts: run.acts }
      const seen = new Set<number>()
      reportSituations(run.world, (situation) => {
        if (!seen.has(situation)) kind.rare.note(situation, schedule)
        seen.add(situation)
      })
      const steps = STEPS * Math.max(3, run.world.priests.length)
      new Adversary(run, chance).play(start === null ? steps : chance.logBetween(steps / 10, steps))
      run.world.onStep = null
      if (chance.happens(CHECKED_SHARE)) run.act('check', 0)
      if (chance.happens(CALM_SHARE)) run.act('calm', chance.pick(run.world.priests).index, 0, chance.below(3))
      for (const name of run.world.cases) this.cases.set(name, (this.cases.get(name) ?? 0) + 1)
    })
  }
}
