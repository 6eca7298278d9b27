import { availableParallelism } from 'node:os'
import {
  EXIT,
  failureText,
  type ManyOptions,
  outcomeJson,
  outcomeText,
  RUNS,
  simulateMany,
  Tally,
} from '@paxon/simulator'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { wholeNumber } from '../input/value-parsers.ts'
import { print } from '../output/print-and-exit-codes.ts'
import { helperFlags } from '../signals.ts'

const settings = {
  seed: value('the seed, or the first of several', wholeNumber(0, Number.MAX_SAFE_INTEGER), {
    defaultText: '1',
    default: 1,
  }),
  seeds: value('how many seeds to run, from the first on', wholeNumber(1, 10_000_000), {
    defaultText: '1',
    default: 1,
  }),
  jobs: value('how many worker processes run several seeds', wholeNumber(1, 256), {
    defaultText: 'one for each processor',
    default: availableParallelism(),
  }),
  programs: flag('run only the careless programs of each seed, which otherwise one seed in five has'),
  drills: flag('run short drills instead, whose faults are aimed at sessions, leases and retries; several a second'),
  verbose: flag('print what happens, for a single seed; for several, one line for each'),
} satisfies Settings

export const simulate = command({
  usage: 'simulate',
  describe: 'run whole parliaments over a simulated network, clock and disk, with faults, each from one seed',
  settings,
  examples: [
    ['simulate --seed 7 --verbose', 'one parliament, with everything that happens'],
    ['simulate --seed 1 --seeds 1000', 'a thousand; each failure is printed with the line that replays it'],
    ['simulate --drills --seeds 200', 'a minute of short runs that test locks, leases, TTLs and retries'],
  ],
  run: async ({ values: { seed, seeds, jobs, programs, drills, verbose }, json }) => {
    const runs = drills ? 'drills' : programs ? 'programs' : 'whole'
    return seeds === 1 ? one(seed, runs, verbose, json) : many({ seed, seeds, jobs, runs }, verbose, json)
  },
})

async function one(seed: number, runs: keyof typeof RUNS, verbose: boolean, json: boolean): Promise<number> {
  const outcome = await RUNS[runs]({ seed, ...(verbose ? { onLine: printToStderr } : {}) })
  if (outcome.ending !== 'clean') printToStderr(failureText(outcome))
  print(json, outcomeJson(outcome), outcomeText(outcome))
  return EXIT[outcome.ending]
}

async function many(seeds: Omit<ManyOptions, 'onOutcome'>, verbose: boolean, json: boolean): Promise<number> {
  const tally = new Tally()
  const began = performance.now()
  await simulateMany({
    ...seeds,
    execArgv: helperFlags(),
    onOutcome: (outcome) => {
      tally.add(outcome)
      if (verbose) printToStderr(outcomeText(outcome))
      if (outcome.ending !== 'clean') printToStderr(failureText(outcome))
    },
  })
  const wallMs = performance.now() - began
  print(json, tally.summary(wallMs), tally.summaryText(wallMs))
  return tally.exit
}

const printToStderr = (text: string): void => {
  process.stderr.write(`${text}\n`)
}
