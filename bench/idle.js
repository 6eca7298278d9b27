import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { cpuMs } from '../testing/processes/machine.js'
import { isBuilt, startProduct } from './product.js'
import { median } from './report.js'

/**
 * Compares what the priests of two builds cost until they are ready, and then without clients: `node bench/idle.js
 * CLONE`. Both parliaments run at once, so other load affects them alike, and each is started first in every other
 * round. Needs Linux.
 */
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '6' }, seconds: { type: 'string', default: '20' } },
})
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)]
const clones = { here: undefined, there: resolve(positionals[0] ?? '.') }
if (positionals.length !== 1 || !isBuilt(clones.there) || !(rounds >= 1 && seconds > 0)) {
  console.error('usage: node bench/idle.js BUILT-CLONE [--rounds 6] [--seconds 20]')
  process.exit(2)
}

/** V8 compiles and collects for a while after a start. */
const SETTLE_SECONDS = 10

/** The processor time of a priest, on average, ms. The scheduler counts nanoseconds, where `stat` counts 10 ms. */
const averageMs = (pids) => pids.reduce((ms, pid) => ms + cpuMs(pid), 0) / pids.length

/** @param {string[]} order in which the builds are started */
async function round(order) {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-idle-'))
  const sides = []
  try {
    for (const name of order) {
      const { pids, stop } = await startProduct(join(folder, name), [], clones[name])
      sides.push({ name, pids, stop, start: averageMs(pids) })
    }
    await pause(SETTLE_SECONDS * 1000)
    const before = sides.map(({ pids }) => averageMs(pids))
    await pause(seconds * 1000)
    return Object.fromEntries(
      sides.map(({ name, pids, start }, i) => [name, { start, idle: (averageMs(pids) - before[i]) / seconds }]),
    )
  } finally {
    await Promise.all(sides.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true, force: true })
  }
}

const results = []
for (let i = 0; i < rounds; i++) {
  process.stderr.write(`round ${i + 1} of ${rounds}\n`)
  results.push(await round(i % 2 === 0 ? ['here', 'there'] : ['there', 'here']))
}
for (const [figure, text] of [
  ['start', 'processor time of a priest until it is ready, ms'],
  ['idle', 'processor time of an idle priest, ms a second'],
]) {
  const of = (name) => median(results.map((result) => result[name][figure])).toFixed(2)
  const ratios = results.map(({ here, there }) => here[figure] / there[figure])
  const range = `${Math.min(...ratios).toFixed(3)} to ${Math.max(...ratios).toFixed(3)}`
  console.log(`${text}: here ${of('here')}, there ${of('there')}; here : there ${median(ratios).toFixed(3)} (${range})`)
}
