// Measures `parliament import` beside the library's puts of as many new keys, and `--sync` of unchanged keys beside
// `parliament list` of them.
// node bench/import.js [KEYS] [ROUNDS]
//
// The time of an import is that of its whole process: starting, reading, checking and writing.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { runOnProduct } from './product.js'
import { median } from './report.js'
import { FILLER } from './values.js'

const PROGRAM = builtProgram()
const PREFIX = 'bench/'
const IN_FLIGHT = 256

const [count = 100_000, rounds = 3] = process.argv.slice(2).map(Number)
const keys = Array.from({ length: count }, (_, n) => `key-${n}`)
const FILES = {
  list: keys.map((key) => `${JSON.stringify({ key, value: FILLER, version: 1 })}\n`).join(''),
  object: JSON.stringify(Object.fromEntries(keys.map((key) => [key, FILLER])), null, 2),
  env: keys.map((key) => `${key}=${FILLER}\n`).join(''),
  consul: JSON.stringify(
    keys.map((key) => ({ key, flags: 0, value: btoa(FILLER) })),
    null,
    '\t',
  ),
}

let citizen
await runOnProduct(async (product, island) => {
  citizen = await product.connect()
  // V8 takes some seconds to optimize the code of the priests.
  await rateOf(puts)
  console.log(`${count} keys of ${FILLER.length} bytes, puts with ${IN_FLIGHT} in flight, medians of ${rounds} rounds`)
  for (const [format, text] of Object.entries(FILES)) await compare(island, format, text)
  await compareSync(island)
})

async function compare(island, format, text) {
  const file = join(island, '..', format)
  writeFileSync(file, text)
  const importing = () => parliament(island, 'import', file, '--prefix', PREFIX)
  const rates = new Map([puts, importing].map((write) => [write, []]))
  for (let round = 0; round < rounds; round++)
    for (const write of round % 2 === 0 ? [puts, importing] : [importing, puts])
      rates.get(write).push(await rateOf(write))
  const [ofPuts, ofImport] = [...rates.values()].map((each) => Math.round(median(each)))
  const ratio = ofImport / ofPuts
  console.log(`${format.padEnd(6)}  import ${ofImport} keys a second, puts ${ofPuts}: ${ratio.toFixed(2)}`)
}

async function compareSync(island) {
  await puts()
  const file = join(island, '..', 'object')
  const commands = { list: ['list', PREFIX], sync: ['import', file, '--prefix', PREFIX, '--sync'] }
  const seconds = { list: [], sync: [] }
  for (let round = 0; round < 2 * rounds + 1; round++)
    for (const [name, words] of Object.entries(commands)) {
      const begin = performance.now()
      const { stdout } = await parliament(island, ...words)
      seconds[name].push((performance.now() - begin) / 1000)
      if (name === 'sync' && !stdout.includes(`${count} unchanged`)) throw new Error('The keys were not unchanged.')
    }
  const [list, sync] = [median(seconds.list), median(seconds.sync)]
  console.log(`--sync of unchanged keys ${sync.toFixed(2)} s, list ${list.toFixed(2)} s: ${(sync / list).toFixed(2)}`)
}

function parliament(island, ...words) {
  return promisify(execFile)(process.execPath, [PROGRAM, ...words, '--dir', island], { maxBuffer: 2 ** 28 })
}

async function puts() {
  let next = 0
  const writeInTurn = async () => {
    while (next < count) await citizen.put(PREFIX + keys[next++], FILLER)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, writeInTurn))
}

/** Keys a second. They are deleted afterwards, which also counts them. */
async function rateOf(write) {
  const begin = performance.now()
  await write()
  const seconds = (performance.now() - begin) / 1000
  const { deleted } = await citizen.deletePrefix(PREFIX)
  if (deleted !== count) throw new Error(`${deleted} of ${count} keys were written.`)
  return count / seconds
}
