import { type ChildProcess, fork } from 'node:child_process'
import { getPriority } from 'node:os'
import { extname, join } from 'node:path'
import { drawPlan } from './faults/draw-plan.ts'
import { withDrawnLimits } from './faults/limits.ts'
import type { Plan } from './faults/plan.ts'
import type { Outcome } from './outcome.ts'
import { planOfDrill } from './programs/drill-plan.ts'
import { planOfPrograms } from './programs/plan.ts'
import type { RUNS } from './run.ts'

export interface ManyOptions {
  /** The first seed. */
  readonly seed: number
  readonly seeds: number
  /** What to run for each seed. Default: `whole`. */
  readonly runs?: keyof typeof RUNS
  /** The number of worker processes. */
  readonly jobs: number
  /** Flags for the Node of each worker. Default: none. */
  readonly execArgv?: string[]
  /** Called with the outcome of each run as it ends, in no fixed order. */
  readonly onOutcome: (outcome: Outcome) => void
}

/**
 * A worker that reports no progress for this long is considered hung, and killed. Total time is unlimited, since the
 * machine may be busy.
 */
const SILENT_MS = 120_000
/**
 * Under `nice`, a worker may get 1 % of a processor, and its checkers compute for seconds without reporting progress.
 */
const SILENT_UNDER_NICE_MS = 1_800_000
const WORKER = join(import.meta.dirname, `worker${extname(import.meta.filename)}`)

/**
 * Runs many seeds in several processes. If a process dies or hangs, its seed counts as crashed and a new process
 * replaces it.
 */
export async function simulateMany(options: ManyOptions): Promise<void> {
  let next = options.seed
  const end = options.seed + options.seeds
  const take = (): number | null => {
    if (next >= end) return null
    next += 1
    return next - 1
  }
  await Promise.all(Array.from({ length: Math.min(options.jobs, options.seeds) }, () => work(take, options)))
}

async function work(
  take: () => number | null,
  { onOutcome, runs = 'whole', execArgv = [] }: ManyOptions,
): Promise<void> {
  let worker: ChildProcess | null = null
  for (let seed = take(); seed !== null; seed = take()) {
    worker ??= fork(WORKER, [runs], {
      execArgv,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    const result = await runIn(worker, seed)
    if (typeof result === 'string') {
      worker = null
      onOutcome(crashOf(seed, result, runs))
    } else onOutcome(result)
  }
  worker?.disconnect()
}

/** @returns the outcome, or a description of how the worker died */
function runIn(worker: ChildProcess, seed: number): Promise<Outcome | string> {
  const silentMs = getPriority() > 0 ? SILENT_UNDER_NICE_MS : SILENT_MS
  return new Promise((resolve) => {
    const giveUp = () => {
      settle(`the run stood still for ${silentMs / 1_000} s, so its worker process was killed`)
      worker.kill('SIGKILL')
    }
    const timer = setTimeout(giveUp, silentMs)
    const settle = (result: Outcome | string) => {
      clearTimeout(timer)
      worker.removeAllListeners()
      resolve(result)
    }
    worker.on('message', (told: Outcome | 'progress') => (told === 'progress' ? timer.refresh() : settle(told)))
    worker.once('exit', (code, signal) => settle(`the worker process ended (${signal ?? code})`))
    worker.send(seed)
  })
}

const PLANS = { whole: (plan: Plan) => plan, programs: planOfPrograms, drills: planOfDrill }

const crashOf = (seed: number, why: string, runs: keyof typeof RUNS): Outcome => ({
  seed,
  ending: 'crash',
  why,
  plan: withDrawnLimits(PLANS[runs](drawPlan(seed))),
  trace: '',
  virtualMs: 0,
  actions: 0,
  decrees: 0,
  rollChanges: 0,
  calls: { answered: 0, none: 0, unknown: 0 },
  faults: {},
  reached: [],
  recoveryMs: null,
  undecided: 0,
  lastLines: [],
})
