// Measures what it costs that priests count for metrics that nobody reads. The goal is under 2 %.
// node bench/metrics.js [SECONDS of each load]
//
// All other metrics are read from the state of the priest when somebody asks, and cost nothing until then.
import { systemClock } from '../packages/messenger/dist/index.js'
import { Counts, Durations } from '../packages/priest/dist/metrics/counts.js'
import { measureSwitched } from './switched.js'

// The ledger reads the clock to time each sync, which cannot be switched off from here. One more reading stands for it.
const { add } = Durations.prototype
Durations.prototype.add = function (ms) {
  systemClock.now()
  add.call(this, ms)
}

const METHODS = [
  [Counts, 'requested'],
  [Counts, 'tick'],
  [Durations, 'add'],
]

await measureSwitched('counting', METHODS, async (priests) => {
  const metrics = (await Promise.all(priests.map((priest) => priest.metrics()))).join('')
  if (!/"petition".* [1-9]/.test(metrics) || !/sync\w*_count [1-9]/.test(metrics))
    throw new Error('The priests have counted no write or no sync.')
})
