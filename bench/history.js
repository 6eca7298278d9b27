// Measures `history` and `export` beside the start of a priest from the same decrees, which write 1,000 keys.
// node bench/history.js [DECREES …]
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { cpuTimeOf, runBenchmark } from './measure.js'
import { measureCommandUnder } from './measure-command.js'
import { startProduct } from './product.js'
import { FILLER } from './values.js'

const FLAGS = ['--priests', '1', '--history', 'all', '--snapshot-every', '1000000000']
const KEYS = 1_000
const IN_FLIGHT = 256
const DEADLINE_MS = 120_000
/**
 * Node lets garbage pile up in a longer run, so the peak alone does not show what a command needs. With these flags it
 * crashes if it keeps much in its heap, and the peak still counts the buffers outside of it.
 */
const SMALL_HEAP = ['--max-old-space-size=16', '--max-semi-space-size=1']

async function measure(nodeFlags, words) {
  const { exit, cpu, MB } = await measureCommandUnder(nodeFlags, words)
  if (exit !== 0) throw new Error(`${[...nodeFlags, ...words].join(' ')} exited with ${exit}`)
  return { cpu, MB }
}

async function fill(product, count) {
  const citizen = await product.connect({ deadlineMs: DEADLINE_MS })
  let sent = 0
  const write = async () => {
    while (sent < count) await citizen.put(`key-${sent++ % KEYS}`, FILLER)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, write)).finally(() => citizen.close())
  await product.stop()
}

/** The seconds of processor time until the priest answers a read. */
async function startOf(product) {
  const citizen = await product.connect({ deadlineMs: DEADLINE_MS })
  await citizen.get('key-0').finally(() => citizen.close())
  const seconds = (cpuTimeOf(product.pids) ?? Number.NaN) / 1e6
  await product.stop()
  return seconds
}

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [200_000, 2_000_000]
if (!counts.every((count) => Number.isInteger(count) && count > 0)) {
  console.error('node bench/history.js [DECREES …]')
  process.exit(2)
}

await runBenchmark(async (folder, started) => {
  const rows = {}
  const rounded = (figure) => Number(figure.toFixed(2))
  for (const count of counts) {
    const island = join(folder, `${count}`)
    const alpha = join(island, 'alpha')
    await fill(await started(startProduct(island, FLAGS)), count)
    // Without snapshots the priest has to carry out all decrees too.
    rmSync(join(alpha, 'snapshots'), { recursive: true, force: true })
    const start = await startOf(await started(startProduct(island, FLAGS)))
    rows[`${count}: the start of a priest`] = { 'processor time (s)': rounded(start) }
    const commands = {
      'history of one key': ['history', alpha, 'key-0'],
      'history of all keys': ['history', alpha, 'key-', '--prefix', '--json'],
      export: ['export', alpha],
    }
    for (const [name, words] of Object.entries(commands)) {
      const { cpu, MB } = await measure([], words)
      rows[`${count}: ${name}`] = {
        'processor time (s)': rounded(cpu),
        'times the start': rounded(cpu / start),
        'peak (MB)': MB,
        'peak with a heap of 16 MB': (await measure(SMALL_HEAP, words)).MB,
      }
    }
  }
  console.table(rows)
})
