import { simulate, simulatePrograms } from './run.js'

/** How often a run that goes on says so, in seconds. */
const PROGRESS_SECONDS = 1

const run = process.argv[2] === 'programs' ? simulatePrograms : simulate

/** A worker process of `simulateMany`: it receives seeds and sends back their outcomes. */
process.on('message', (seed: number) => {
  let toldAt = process.uptime()
  // A run is a single turn of the event loop, so no timer could do this.
  const onLine = () => {
    if (process.uptime() - toldAt < PROGRESS_SECONDS) return
    toldAt = process.uptime()
    process.send?.('progress')
  }
  void run({ seed, onLine }).then((outcome) => process.send?.(outcome))
})
