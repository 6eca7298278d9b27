import { cpSync, existsSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { readIsland } from '@paxon/god'
import { cpuTimeOf, runBenchmark } from './measure.js'
import { startProduct } from './product.js'
import { median } from './report.js'
import { FILLER } from './values.js'

/** Measures how a priest gets a large state back. docs/internals/BENCHMARKS.md has the results. */
const USAGE = `node bench/restart.js [--keys N] [--rounds N] [--against DIR] [--filled DIR]

Fills a parliament of one priest with N keys of 100 bytes (default 2,000,000), saves a snapshot, and writes a quarter
of the keys again. Each round (3) starts a copy of that parliament, and then adds a second priest. Both are measured
until they answer a read of the last key.

--against   another built clone, which fills the parliament and takes turns with this one
--filled    a folder that keeps the filled parliament for the next run with as many keys`

const IN_FLIGHT = 1_024
const DEADLINE_MS = 120_000
const BYTES_A_KEY = 500
const MIB = 1024 * 1024

const newKey = (n) => `item-${n}`

async function write(citizen, keys) {
  let sent = 0
  const one = async () => {
    while (sent < keys) await citizen.put(newKey(sent++), FILLER)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, one))
}

/** A backup makes the priest save a snapshot, so that the same number of decrees follows it in each run. */
async function fill(product, keys) {
  const citizen = await product.connect({ deadlineMs: DEADLINE_MS })
  await citizen.limitMemory(MIB + keys * BYTES_A_KEY)
  await write(citizen, keys)
  const { passed } = await citizen.status()
  for await (const _ of citizen.backup()) break
  while (((await citizen.status()).snapshot?.decree ?? 0) < passed) await setTimeout(100)
  await write(citizen, keys / 4)
  citizen.close()
  await product.stop()
}

async function readLastKey(product, at, keys) {
  const citizen = await product.connect({ at, learn: false, deadlineMs: DEADLINE_MS })
  const { value } = await citizen.get(newKey(keys - 1)).finally(() => citizen.close())
  if (value !== FILLER) throw new Error(`the priest at ${at} lacks the last of ${keys} keys`)
}

const cpuSeconds = (pid) => (cpuTimeOf([pid]) ?? Number.NaN) / 1e6
const secondsSince = (begin) => (performance.now() - begin) / 1000

async function measure(start, island, keys) {
  const begin = performance.now()
  const product = await start()
  const [first] = product.pids
  await readLastKey(product, product.urls.get('alpha'), keys)
  const restart = { wall: secondsSince(begin), cpu: cpuSeconds(first) }
  const citizen = await product.connect({ deadlineMs: DEADLINE_MS })
  const added = performance.now()
  await citizen.changeRoll({ add: ['beta'] }).finally(() => citizen.close())
  const { url, pid } = readIsland(island).priests.find(({ name }) => name === 'beta')
  await readLastKey(product, url, keys)
  const figures = {
    'a restart, processor time': restart.cpu,
    'a restart, wall time': restart.wall,
    'a newcomer, processor time': cpuSeconds(pid),
    'a newcomer, wall time': secondsSince(added),
    'the priest that serves it, processor time': cpuSeconds(first) - restart.cpu,
  }
  await product.stop()
  return figures
}

const text = { type: 'string' }
const { values } = parseArgs({ options: { keys: text, rounds: text, against: text, filled: text } })
const [keys, rounds] = [Number(values.keys ?? 2_000_000), Number(values.rounds ?? 3)]
if (![keys, rounds].every((number) => Number.isInteger(number) && number > 0)) {
  console.error(USAGE)
  process.exit(2)
}

await runBenchmark(async (folder, started) => {
  const clones = { here: undefined, ...(values.against && { there: resolve(values.against) }) }
  const sides = Object.keys(clones)
  const filled = values.filled ?? join(folder, 'filled')
  if (!existsSync(filled)) await fill(await started(startProduct(filled, ['--priests', '1'], clones.there)), keys)
  const island = join(folder, 'island')
  const all = Array.from({ length: rounds }, () => ({}))
  for (const [round, turns] of all.entries())
    for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
      cpSync(filled, island, { recursive: true })
      turns[side] = await measure(() => started(startProduct(island, [], clones[side])), island, keys)
      rmSync(island, { recursive: true })
    }
  const ofRounds = (figureOf) => Number(median(all.map(figureOf)).toFixed(2))
  const rowOf = (figure) => ({
    ...Object.fromEntries(sides.map((side) => [`${side} (s)`, ofRounds((turns) => turns[side][figure])])),
    ...(values.against && { ratio: ofRounds(({ here, there }) => here[figure] / there[figure]) }),
  })
  console.log(`${keys} keys, ${rounds} rounds`)
  console.table(Object.fromEntries(Object.keys(all[0].here).map((figure) => [figure, rowOf(figure)])))
})
