import { createHash } from 'node:crypto'
import { stepChecks } from '@paxon/synod'
import { drawPlan } from './faults/draw-plan.ts'
import { drawsDuels, duelKindOf, planOfDuels } from './faults/duels.ts'
import { limitsInForce, withDrawnLimits } from './faults/limits.ts'
import type { Plan } from './faults/plan.ts'
import type { Outcome } from './outcome.ts'
import { drillKindOf, planOfDrill } from './programs/drill-plan.ts'
import { drawsPrograms, planOfPrograms } from './programs/plan.ts'
import { RARE_CASES } from './rare-cases.ts'
import { accountsRun, deploysRun, programsRun } from './runs/client-runs.ts'
import { drawsCopies, planOfCopies } from './runs/copies-phase.ts'
import { mainRun } from './runs/main-run.ts'
import { drawsMirrors, mirrorsRun, planOfMirrors } from './runs/mirrors-run.ts'
import { drawsRestore, restoreRun } from './runs/restore-run.ts'
import { type RunOptions, Site } from './runs/site.ts'
import { RunFailed } from './runs/waits.ts'
import { drawsAccounts, planOfAccounts } from './world/accounts.ts'
import { drawsDeploys, planOfDeploys } from './world/deploys.ts'
import { forbidRealTime } from './world/scheduler.ts'

export type { RunOptions }

/** Simulates one parliament from one seed, from the founding to the final checks. */
export async function simulate(options: RunOptions): Promise<Outcome> {
  const outcome = await outcomeOf(mainRun, options)
  const { seed, changePlan } = options
  if (outcome.ending !== 'clean' || changePlan !== undefined) return outcome
  // Some seeds have extra runs. Each runs without logging, and is repeated with logging if it fails.
  const extras = [
    drawsDeploys(seed) && simulateDeploys,
    drawsPrograms(seed) && simulatePrograms,
    drawsAccounts(seed) && simulateAccounts,
    drawsMirrors(seed) && simulateMirrors,
    drawsRestore(seed) && simulateRestore,
    drawsDuels(outcome.plan) && simulateDuels,
    drawsCopies(outcome.plan) && simulateCopies,
  ].filter((extra) => extra !== false)
  const runs = [outcome]
  for (const extra of extras) {
    const run = await extra({ seed })
    if (run.ending !== 'clean') return await extra(options)
    runs.push(run)
  }
  const reached = RARE_CASES.filter((name) => runs.some((run) => run.reached.includes(name)))
  if (runs.length === 1) return { ...outcome, reached }
  const traces = runs.map(({ trace }) => trace).join('')
  return { ...outcome, reached, trace: createHash('sha256').update(traces).digest('hex').slice(0, 16) }
}

/** Runs a seed's machines and faults with careless client programs, even if {@link simulate} would skip that run. */
export async function simulatePrograms(options: RunOptions): Promise<Outcome> {
  return { ...(await outcomeOf(programsRun, options, planOfPrograms)), flag: '--programs' }
}

/** Runs a seed's drill: a short run with programs, whose faults are aimed at requests, leases and retries. */
export async function simulateDrill(options: RunOptions): Promise<Outcome> {
  const runs = { programs: programsRun, accounts: accountsRun, restore: restoreRun, deploys: deploysRun, roll: mainRun }
  return { ...(await outcomeOf(runs[drillKindOf(options.seed)], options, planOfDrill)), flag: '--drills' }
}

/** What `parliament simulate` can run for a seed, by its flag. */
export const RUNS = { whole: simulate, programs: simulatePrograms, drills: simulateDrill } as const

/** Runs the machines and faults of a seed with a law that is deployed, edited and rolled back. */
export const simulateDeploys = (options: RunOptions): Promise<Outcome> => outcomeOf(deploysRun, options, planOfDeploys)

/** Runs a seed's machines and faults while accounts are changed and revoked. */
export const simulateAccounts = (options: RunOptions): Promise<Outcome> =>
  outcomeOf(accountsRun, options, planOfAccounts)

/** Runs a seed's machines and faults with mirrors that are delayed, paused and cut off. */
export const simulateMirrors = (options: RunOptions): Promise<Outcome> => outcomeOf(mirrorsRun, options, planOfMirrors)

/** Runs a seed's machines and faults while the parliament is replaced under programs that use `followRestore`. */
export const simulateRestore = (options: RunOptions): Promise<Outcome> => outcomeOf(restoreRun, options, planOfPrograms)

/**
 * Runs a seed's machines while presidents are deposed again and again, even if {@link simulate} would skip that run.
 */
export function simulateDuels(options: RunOptions): Promise<Outcome> {
  const kind = duelKindOf(options.seed)
  const withDuels = (plan: Plan) => planOfDuels(plan, kind)
  if (kind === 'accounts') return outcomeOf(accountsRun, options, (plan) => planOfAccounts(withDuels(plan)))
  if (kind === 'programs') return outcomeOf(programsRun, options, (plan) => planOfPrograms(withDuels(plan)))
  return outcomeOf(mainRun, options, withDuels)
}

/** Runs a seed's machines, and then reverts, clones and moves them. The seed must have several priests. */
export const simulateCopies = (options: RunOptions): Promise<Outcome> => outcomeOf(mainRun, options, planOfCopies)

/** Carries out `run` in virtual time. `derive` turns the seed's plan into that of this kind of run. */
async function outcomeOf(
  run: (site: Site) => Promise<void>,
  { changePlan = withDrawnLimits, ...options }: RunOptions,
  derive = (plan: Plan) => plan,
): Promise<Outcome> {
  const plan = changePlan(derive(drawPlan(options.seed)))
  using _limits = limitsInForce(plan)
  const site = new Site(plan, options)
  const crash = (error: unknown) =>
    site.world.verdict.crash(error instanceof Error ? (error.stack ?? error.message) : String(error))
  // When an internal assertion of the client library fails, the library recovers and only emits this warning. Count
  // that as a crash.
  const warned = (warning: NodeJS.ErrnoException) => warning.code === 'PAXON_LINK_RESET' && crash(warning)
  process.on('unhandledRejection', crash).on('warning', warned)
  const allowRealTime = forbidRealTime()
  const wereChecksOn = stepChecks.areOn
  stepChecks.areOn = true
  try {
    await run(site)
  } catch (error) {
    if (!(error instanceof RunFailed)) crash(error)
  } finally {
    allowRealTime()
    stepChecks.areOn = wereChecksOn
  }
  // Yield to the event loop so that Node reports unhandled rejections. The run uses virtual time, and has not yielded
  // once.
  await new Promise((resolve) => setImmediate(resolve))
  process.off('unhandledRejection', crash).off('warning', warned)
  return site.outcome()
}
