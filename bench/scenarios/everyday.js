import { setTimeout as sleep } from 'node:timers/promises'
import { cpuMs } from '../../testing/processes/machine.js'
import { entryOf, inParallel, keyOf, ownMiBOf, sum } from '../measure.js'
import { figuresTable } from '../tables.js'
import { VALUE } from '../values.js'

/** @import { Client } from '../measure.js' */

/** Puts a second. */
const RATES = { idle: 0, 'puts-10': 10, 'puts-100': 100, warm: 100 }
/** The first puts cost more, until V8 has compiled their path. The case `warm` comes after so many. */
const WARM_PUTS = 10_000

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The CPU time and memory of three servers that are idle, or get a few puts a second.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(RATES),
  // V8 goes on compiling and shrinking its heap for about two minutes after a start.
  full: { rounds: 3, seconds: 5, 'warm-up': 180 },
  tiny: { seconds: 0.2 },
  isBare: true,
  lacks: () => (process.platform === 'linux' ? null : 'Linux'),
  async measure(run) {
    /** @type {Record<string, { pids: number[], client: Client }>} */
    const sides = {}
    for (const [name, { pids, connect }] of Object.entries(await run.startAll())) {
      const client = await connect()
      await inParallel(20, 1, (n) => client.put(keyOf(n), VALUE))
      sides[name] = { pids, client }
    }
    await sleep(1_000 * run.plan['warm-up'])
    for (const name of run.plan.cases) {
      if (name === 'warm')
        for (const { client } of Object.values(sides))
          await inParallel(run.plan.isTiny ? 20 : WARM_PUTS, 1, (n) => client.put(keyOf(n), VALUE))
      const options = { cases: [name], isTogether: name === 'idle' }
      await run.measureEach((side) => costOf(name, entryOf(sides, side), run.plan.seconds), options)
    }
  },
  tables: (run) => [figuresTable(run, 'the three servers together')],
}

/**
 * @param {string} name of the case @param {{ pids: number[], client: Client }} side @param {number} seconds
 * @returns {Promise<import('../rounds.js').Figures>}
 */
async function costOf(name, { pids, client }, seconds) {
  const rate = entryOf(RATES, name)
  const [before, begin] = [sum(pids.map(cpuMs)), performance.now()]
  const puts = []
  for (let n = 0; n < rate * seconds; n++) {
    puts.push(client.put(keyOf(n), VALUE))
    await sleep(Math.max(0, begin + (1_000 * (n + 1)) / rate - performance.now()))
  }
  await (rate === 0 ? sleep(1_000 * seconds) : Promise.all(puts))
  const share = (100 * (sum(pids.map(cpuMs)) - before)) / (performance.now() - begin)
  if (name === 'warm') return { [`at ${rate} a second, after ${WARM_PUTS} puts`]: [share, '%'] }
  if (rate > 0) return { [`at ${rate} puts a second`]: [share, '%'] }
  return {
    'their own memory when idle': [sum(pids.map(ownMiBOf)), 'MiB'],
    'share of one core when idle': [share, '%'],
  }
}
