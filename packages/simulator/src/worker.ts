import { RUNS } from './run.ts'

/** The interval between progress reports to the parent process. */
const PROGRESS_SECONDS = 1

const run = RUNS[process.argv[2] as keyof typeof RUNS]

/** A worker process of `simulateMany`: it receives seeds and sends back their outcomes. */
process.on('message', (seed: number) => {
  let toldAt = process.uptime()
  // Report progress from the log callback. A run never yields to the event loop, so a timer would not fire.
  const onLine = () => {
    if (process.uptime() - toldAt < PROGRESS_SECONDS) return
    toldAt = process.uptime()
    process.send?.('progress')
  }
  void run({ seed, onLine }).then((outcome) => process.send?.(outcome))
})
