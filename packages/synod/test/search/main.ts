import { fork } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import type { Failure } from './run.ts'
import { type Schedule, unpacked } from './schedule.ts'
import { Search } from './search.ts'
import { shrink } from './shrink.ts'
import { reportOf, storyOf } from './story.ts'

const USAGE = `Usage: npm run search -- [--minutes N] [--workers N] [--seed N] [--no-step-checks]
       npm run search -- --replay=SCHEDULE

  --minutes  the processor time of each worker; default 1
  --workers  how many processes search; default one for each core
  --seed     the first seed; default a fresh one
  --no-step-checks
             turns off the core's checks of its own state, to see whether a bug also harms a client
  --replay   tells what happens in a schedule that a search has printed

It exits with 1 if a guarantee is broken.`

/** After so many runs, a search finds few new situations, so a worker begins another with its next seed. */
const RUNS_PER_SEED = 50_000
/** A worker looks at its processor time after so many runs. */
const BATCH_RUNS = 50

/** A worker searches from `seed`, `seed + stride` and so on. */
interface Order {
  readonly seed: number
  readonly stride: number
  readonly seconds: number
  readonly hasStepChecks: boolean
}

interface Options {
  readonly seed: number
  readonly workers: number
  readonly minutes: number
  readonly hasStepChecks: boolean
  readonly replay: Schedule | null
}

interface Result {
  readonly runs: number
  /** Processor time. */
  readonly seconds: number
  /** The last seed, which has led to the failure if there is one. */
  readonly seed: number
  readonly failure: Failure | null
}

if (process.argv[2] === 'worker') process.once('message', work)
else process.exitCode = await main()

async function main(): Promise<number> {
  const options = optionsOf(process.argv.slice(2))
  if (options === null) return 2
  if (options.replay !== null) {
    const { story, failure } = storyOf(options.replay)
    console.log(story)
    return failure === null ? 0 : 1
  }
  const { seed, workers, minutes } = options
  console.log(`Searching with --seed ${seed} --workers ${workers} --minutes ${minutes}`)
  const results = await searchInWorkers(options)
  const sum = (of: 'runs' | 'seconds') => results.reduce((all, result) => all + result[of], 0)
  const failed = results.find(({ failure }) => failure !== null)
  if (failed?.failure == null) {
    console.log(`No failure in ${sum('runs')} runs and ${sum('seconds').toFixed(1)} s`)
    return 0
  }
  const failure = shrink(failed.failure)
  console.log(`${reportOf(failure)}\n`)
  console.log(`Seed ${failed.seed} failed after ${failed.runs} runs and ${failed.seconds.toFixed(1)} s: ${failure.why}`)
  return 1
}

/** Returns null, and says why, if the arguments are wrong. */
function optionsOf(args: string[]): Options | null {
  try {
    const text = { type: 'string' } as const
    const { values } = parseArgs({
      args,
      options: { minutes: text, workers: text, seed: text, replay: text, 'no-step-checks': { type: 'boolean' } },
    })
    const seed = Number(values.seed ?? randomInt(1e9))
    const workers = Number(values.workers ?? availableParallelism())
    const minutes = Number(values.minutes ?? 1)
    if (!Number.isInteger(seed)) throw new Error('--seed must be a whole number')
    if (!Number.isInteger(workers) || workers < 1) throw new Error('--workers must be a whole number above 0')
    if (!(minutes > 0)) throw new Error('--minutes must be a number above 0')
    const replay = values.replay === undefined ? null : unpacked(values.replay)
    return { seed, workers, minutes, hasStepChecks: values['no-step-checks'] !== true, replay }
  } catch (error) {
    console.error(`The arguments cannot be read: ${(error as Error).message}\n\n${USAGE}`)
    return null
  }
}

/** Returns the results of all workers, or those so far once one has found a failure. */
function searchInWorkers({ seed, workers: count, minutes, hasStepChecks }: Options): Promise<Result[]> {
  const workers = Array.from({ length: count }, () => fork(process.argv[1] ?? '', ['worker']))
  const results: Result[] = []
  return new Promise<Result[]>((resolve, reject) => {
    for (const [i, worker] of workers.entries()) {
      worker.on('message', (result: Result) => {
        if (results.push(result) === count || result.failure !== null) resolve(results)
      })
      // A worker stays until it is ended here, so it has crashed if it exits earlier.
      worker.on('exit', (code, signal) =>
        reject(new Error(`The worker of seed ${seed + i} ended with ${signal ?? code}`)),
      )
      worker.send({ seed: seed + i, stride: count, seconds: 60 * minutes, hasStepChecks } satisfies Order)
    }
  }).finally(() => {
    for (const worker of workers) worker.kill()
  })
}

async function work({ seed: first, stride, seconds, hasStepChecks }: Order): Promise<void> {
  // This listener keeps the worker alive after its result, and ends it if the main process is gone.
  process.on('disconnect', () => process.exit())
  let [seed, search, earlierRuns] = [first, new Search(first, { hasStepChecks }), 0]
  let failure: Failure | null = null
  while (failure === null && processorSeconds() < seconds) {
    if (search.runs >= RUNS_PER_SEED) {
      earlierRuns += search.runs
      seed += stride
      search = new Search(seed, { hasStepChecks })
    }
    failure = search.run(BATCH_RUNS)
    await new Promise(setImmediate)
  }
  process.send?.({ runs: earlierRuns + search.runs, seconds: processorSeconds(), seed, failure } satisfies Result)
}

function processorSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}
