import { createHash } from 'node:crypto'
import type { Fault, Plan } from './faults/plan.ts'
import { RARE_CASES, type RareCase } from './rare-cases.ts'

/** How a run ended, and the exit code of `simulate` for it. */
export const EXIT = { clean: 0, wrong: 1, 'no progress': 4, crash: 5 } as const
export type Ending = keyof typeof EXIT

/** The result and statistics of one run. */
export interface Outcome {
  readonly seed: number
  readonly ending: Ending
  /** What is wrong; null if nothing is. */
  readonly why: string | null
  readonly plan: Plan
  /** The flag with which `parliament simulate` repeats only this run of the seed, if there is one. */
  readonly flag?: '--programs' | '--drills' | undefined
  /** A hash of the run's behaviour, equal for runs that made the same decisions. */
  readonly trace: string
  readonly virtualMs: number
  readonly actions: number
  readonly decrees: number
  /** How often the names on the roll changed. */
  readonly rollChanges: number
  readonly calls: { readonly answered: number; readonly none: number; readonly unknown: number }
  readonly faults: Readonly<Partial<Record<Fault, number>>>
  readonly reached: readonly RareCase[]
  /** The virtual time from the end of all faults until a newly proposed decree passed; null if none did. */
  readonly recoveryMs: number | null
  /** The number of keys for which the linearizability search hit its work limit. */
  readonly undecided: number
  /** The end of the run's log. */
  readonly lastLines: readonly string[]
}

/** Records why a run failed. Only the first failure is kept, because later ones may follow from it. */
export class Verdict {
  private first: { readonly ending: Ending; readonly why: string } | null = null
  private readonly onFirst: () => void

  /** @param onFirst is called on the first failure, to stop the run */
  constructor(onFirst: () => void) {
    this.onFirst = onFirst
  }

  get ending(): Ending {
    return this.first?.ending ?? 'clean'
  }

  /** Null if nothing is wrong. */
  get why(): string | null {
    return this.first?.why ?? null
  }

  get isClean(): boolean {
    return this.first === null
  }

  /** Reports a safety violation. */
  wrong(why: string): void {
    this.complain('wrong', why)
  }

  noProgress(why: string): void {
    this.complain('no progress', why)
  }

  /** Reports an exception, or a priest that stopped unexpectedly. */
  crash(why: string): void {
    this.complain('crash', why)
  }

  private complain(ending: Ending, why: string): void {
    if (this.first !== null) return
    this.first = { ending, why }
    this.onFirst()
  }
}

/** Returns the command that reruns a seed. */
export const replayLine = ({ seed, flag }: Pick<Outcome, 'seed' | 'flag'>): string =>
  `npx --no-install parliament simulate --seed ${seed}${flag ? ` ${flag}` : ''} --verbose`

/** Explains a failure: what is wrong, the plan, the end of the log, and the command that runs the seed again. */
export function failureText(outcome: Outcome): string {
  const { seed, ending, why, plan, lastLines } = outcome
  return [
    `seed ${seed}: ${ending}: ${why}`,
    `plan: ${JSON.stringify(plan)}`,
    'the end of the log:',
    ...lastLines,
    `to run it again: ${replayLine(outcome)}`,
  ].join('\n')
}

/** Aggregates the outcomes of many runs. */
export class Tally {
  private readonly failed: Outcome[] = []
  private runs = 0
  private decrees = 0
  private rollChanges = 0
  private answered = 0
  private actions = 0
  private undecided = 0
  private recoveryMsMax = 0
  private readonly traces = new Map<number, string>()
  /** How many seeds have reached each rare case. */
  private readonly reached = new Map(RARE_CASES.map((name) => [name, 0]))

  add(outcome: Outcome): void {
    this.runs += 1
    this.decrees += outcome.decrees
    this.rollChanges += outcome.rollChanges
    this.answered += outcome.calls.answered
    this.actions += outcome.actions
    this.undecided += outcome.undecided
    this.recoveryMsMax = Math.max(this.recoveryMsMax, outcome.recoveryMs ?? 0)
    this.traces.set(outcome.seed, outcome.trace)
    for (const name of outcome.reached) this.reached.set(name, (this.reached.get(name) ?? 0) + 1)
    if (outcome.ending !== 'clean') this.failed.push(outcome)
  }

  /** One hash over the traces of all runs. It does not depend on the order in which they ended. */
  private get trace(): string {
    const bySeed = [...this.traces].sort(([a], [b]) => a - b)
    return createHash('sha256').update(JSON.stringify(bySeed)).digest('hex').slice(0, 16)
  }

  /** 0 if all runs were clean, else the exit code of the worst: a wrong answer, before no progress, before a crash. */
  get exit(): number {
    const exits = this.failed.map(({ ending }) => EXIT[ending])
    return exits.length === 0 ? EXIT.clean : Math.min(...exits)
  }

  /** Returns the totals as a JSON object. @param wallMs how long all runs took together */
  summary(wallMs: number): object {
    return {
      event: 'simulated',
      seeds: this.runs,
      failed: this.failed.map(({ seed, ending, flag }) => ({ seed, ending, replay: replayLine({ seed, flag }) })),
      decrees: this.decrees,
      rollChanges: this.rollChanges,
      answered: this.answered,
      actions: this.actions,
      undecided: this.undecided,
      recoveryMsMax: this.recoveryMsMax,
      reached: Object.fromEntries(this.reached),
      trace: this.trace,
      seedsPerSecond: Math.round((this.runs / wallMs) * 10_000) / 10,
    }
  }

  summaryText(wallMs: number): string {
    const rate = ((this.runs / wallMs) * 1_000).toFixed(1)
    const endings = this.failed.length === 0 ? 'all clean' : `${this.failed.length} not clean`
    return [
      'seeds that have reached each rare case:',
      ...[...this.reached].map(([name, seeds]) => `${String(seeds).padStart(String(this.runs).length + 2)}  ${name}`),
      `${this.runs} seeds, ${endings}: ${this.decrees} decrees, ${this.answered} answers, ${rate} seeds/s`,
    ].join('\n')
  }
}

/** The result of one run as JSON. */
export const outcomeJson = ({
  seed,
  ending,
  why,
  flag,
  trace,
  virtualMs,
  actions,
  decrees,
  calls,
  faults,
  reached,
  recoveryMs,
}: Outcome): object => ({
  event: 'simulated',
  seed,
  ending,
  why,
  trace,
  virtualMs,
  actions,
  decrees,
  calls,
  faults,
  reached,
  recoveryMs,
  ...(ending === 'clean' ? {} : { replay: replayLine({ seed, flag }) }),
})

/** The result of one run as one line. */
export const outcomeText = ({ seed, ending, virtualMs, decrees, calls, faults, trace }: Outcome): string => {
  const counts = Object.entries(faults).map(([fault, count]) => `${fault} ${count}`)
  return [
    `seed ${seed}: ${ending}`,
    `${decrees} decrees in ${(virtualMs / 1_000).toFixed(1)} s of virtual time`,
    `${calls.answered} calls answered, ${calls.none} without effect, ${calls.unknown} with unknown outcome`,
    `faults: ${counts.join(', ') || 'none'}`,
    `trace ${trace}`,
  ].join('; ')
}
