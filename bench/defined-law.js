// Measures the processor time of a command of `defineLaw`: in the law alone, and in three priests together. With
// another built clone, the two take short turns, and the ratio is the median over the rounds. Needs Linux.
// node bench/defined-law.js [--against CLONE]
import { join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { callBody } from '@paxon/law'
import { cpuMs } from '../testing/processes/machine.js'
import { runBenchmark } from './measure.js'
import { startProduct } from './product.js'
import { median } from './report.js'

const [WARM_UPS, ROUNDS, COMMANDS] = [5, 21, 2_000]
const { against } = parseArgs({ options: { against: { type: 'string' } } }).values
const clones = [fileURLToPath(new URL('..', import.meta.url)), ...(against ? [resolve(against)] : [])]
const bankIn = (clone) => join(clone, 'examples/own-law/bank.js')
const load = (file) => import(pathToFileURL(file).href)

/** Each of these gives a function that runs one round, and returns the µs of a command. */
function applying(law, bodyOf) {
  let count = 0
  return () => {
    const bodies = Array.from({ length: COMMANDS }, () => bodyOf(count++))
    const before = process.cpuUsage()
    for (const body of bodies) law.apply(body, 1, 0)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / COMMANDS
  }
}

async function transfers(clone, accounts) {
  const law = (await load(bankIn(clone))).default.makeLaw()
  const name = (i) => `account ${String(i % accounts).padStart(6, '0')}`
  for (let i = 0; i < accounts; i++) law.apply(callBody('command', 'deposit', [name(i), 1e9]), 1, 0)
  return applying(law, (i) => callBody('command', 'transfer', [name(7_919 * i), name(104_729 * i + 1), 1]))
}

async function documents(clone) {
  const { defineLaw } = await load(join(clone, 'dist/index.js'))
  const law = defineLaw({ name: 'notes', commands: { set: (state, key, value) => state.set(key, value) } }).makeLaw()
  return applying(law, (i) => callBody('command', 'set', [`note ${i % 100}`, { i, text: 'x'.repeat(1_000) }]))
}

function calling({ pids, citizen }, callers, calls) {
  const { commands } = citizen.law()
  const usedMs = () => pids.reduce((ms, pid) => ms + cpuMs(pid), 0)
  const call = async (_, caller) => {
    for (let i = 0; i < calls; i++) await commands.deposit(`account ${caller}`, 1)
  }
  return async () => {
    const before = usedMs()
    await Promise.all(Array.from({ length: callers }, call))
    return (1_000 * (usedMs() - before)) / (callers * calls)
  }
}

async function compare(title, measureOf) {
  const sides = (await Promise.all(clones.map(measureOf))).map((measure) => ({ measure, micros: [] }))
  for (let round = 0; round < WARM_UPS + ROUNDS; round++)
    for (const { measure, micros } of round % 2 === 0 ? sides : sides.toReversed()) micros.push(await measure())
  const [here, there] = sides.map(({ micros }) => micros.slice(WARM_UPS))
  const ratio = there && median(here.map((micros, i) => micros / there[i]))
  const beside = there ? `, there ${median(there).toFixed(1)} µs; here : there ${ratio.toFixed(2)}` : ''
  console.log(`${title}: ${median(here).toFixed(1)} µs${beside}`)
}

await compare('law, 100 entries', (clone) => transfers(clone, 100))
await compare('law, 100,000 entries', (clone) => transfers(clone, 100_000))
await compare('law, values of 1 kB', documents)
await runBenchmark(async (folder, started) => {
  const sides = []
  for (const [i, clone] of clones.entries()) {
    const { pids, connect } = await started(startProduct(join(folder, `${i}`), ['--law', bankIn(clone)], clone))
    sides.push({ pids, citizen: await connect() })
  }
  await compare('priests, 64 callers', (_, i) => calling(sides[i], 64, 20))
  await compare('priests, 1 caller', (_, i) => calling(sides[i], 1, 100))
  await Promise.all(sides.map(({ citizen }) => citizen.close()))
})
