import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { Cluster } from '../testing/processes/cluster.js'
import { cpuMs, residentBytes } from '../testing/processes/machine.js'
import { runPlainTest } from './run-test.js'

/**
 * Measures the CPU time and memory of three priests without any clients. What a process pays for waking up differs from
 * one machine to the next, and on a shared one from hour to hour. So the time is compared with that of a bare process
 * that sends heartbeats meanwhile. The cheapest of a few periods counts, since V8 compiles or collects in some.
 */
const PERIODS = 3
const PERIOD_SECONDS = 5
const TIMES_BARE_MAX = 2
const RESIDENT_MB_MAX = 120
/** Starting up costs more, and is over after this time. */
const SETTLE_SECONDS = 5

/** @param {number[]} pids @returns {Promise<number[]>} how much of a core each takes in one period, % */
async function percentsOf(pids) {
  const [before, began] = [pids.map(cpuMs), performance.now()]
  await pause(PERIOD_SECONDS * 1000)
  return pids.map((pid, i) => (100 * (cpuMs(pid) - before[i])) / (performance.now() - began))
}

/** @param {Cluster} parliament @throws if a priest costs too much */
async function measure(parliament) {
  const bare = fork(new URL('./heartbeats.js', import.meta.url))
  const periods = []
  let priests
  try {
    await Promise.all([
      parliament.start('--log-level', 'error'),
      once(bare, 'message', { signal: AbortSignal.timeout(60_000) }),
    ])
    priests = await parliament.statuses()
    await pause(SETTLE_SECONDS * 1000)
    while (periods.length < PERIODS) periods.push(await percentsOf([...priests, bare].map(({ pid }) => pid)))
  } finally {
    bare.kill()
  }
  const cheapest = periods[0].map((_, i) => Math.min(...periods.map((percents) => percents[i])))
  const expensive = []
  for (const [i, { name, pid }] of priests.entries()) {
    const percent = cheapest[i]
    const times = percent / cheapest.at(-1)
    const mb = residentBytes(pid) / 2 ** 20
    console.log(
      `${name}: ${percent.toFixed(2)} % of a core, ${times.toFixed(1)} times bare heartbeats; ${mb.toFixed(0)} MB`,
    )
    if (times >= TIMES_BARE_MAX || mb >= RESIDENT_MB_MAX) expensive.push(name)
  }
  if (expensive.length > 0)
    throw new Error(
      `${expensive.join(', ')}: an idle priest must stay below ${TIMES_BARE_MAX} times bare heartbeats and ${RESIDENT_MB_MAX} MB.`,
    )
}

const parliament = new Cluster({ mode: 'up' })
await runPlainTest(parliament, () => measure(parliament))
