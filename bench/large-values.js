import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { Citizen } from '@paxon/citizen'
import { putBody } from '@paxon/law'
import { isBuilt, runOnProduct } from './product.js'
import { quantile } from './report.js'

/**
 * Measures how long small writes take while another client writes large values: docs/internals/BENCHMARKS.md has its
 * results.
 */
const USAGE = `node bench/large-values.js [--large 300] [--seconds 10]

Starts three priests. One client keeps writes of 1 MiB in flight, first to the president and then through another
priest. Two others write 100 bytes at a time meanwhile, one to the president and one through that other priest.
Prints the median of the small writes, and how often each outcome occurred.

--large    how many large writes are in flight; 0 for none
--seconds  how long each of the two measurements takes`

const LARGE_VALUE_BYTES = 1024 * 1024
const SMALL_VALUE = 'v'.repeat(100)
/** After a failure a client waits for this long, ms. */
const PAUSE_MS = 10

/**
 * Writes until the time is over, each client on a thread of its own, so that none waits for another's work.
 *
 * @param {{ url: string, bytes: number, inFlight: number, seconds: number }} load
 * @returns {Promise<{ latenciesMs: number[], outcomes: Record<string, number> }>} `latenciesMs`: of those that passed
 */
async function write({ url, bytes, inFlight, seconds }) {
  const citizen = await Citizen.connect({ at: url, learn: false })
  // The same bytes as those of `put`, which would encode the value again for each write.
  const body = putBody(`${url} ${bytes}`, 'v'.repeat(bytes))
  const latenciesMs = []
  const outcomes = {}
  const end = performance.now() + seconds * 1000
  const writeRepeatedly = async () => {
    while (performance.now() < end) {
      const begin = performance.now()
      const outcome = await citizen.propose(body).then(
        () => 'passed',
        (error) => `${error.code} (${error.outcome})`,
      )
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
      if (outcome === 'passed') latenciesMs.push(performance.now() - begin)
      else await setTimeout(PAUSE_MS)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, writeRepeatedly))
  citizen.close()
  return { latenciesMs, outcomes }
}

const onOwnThread = (load) =>
  new Promise((resolve, reject) => {
    const worker = new Worker(new URL(import.meta.url), { workerData: load })
    worker.once('message', resolve)
    worker.once('error', reject)
  })

/** @param {Map<string, string>} urls of all priests */
async function presidentOf(urls) {
  const citizen = await Citizen.connect({ at: [...urls.values()] })
  await citizen.put('first', SMALL_VALUE)
  const { president } = await citizen.status()
  citizen.close()
  return president
}

function row(name, { latenciesMs, outcomes }) {
  const median = latenciesMs.length === 0 ? '-' : `${quantile(latenciesMs, 0.5).toFixed(0)} ms`
  const counts = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`)
  return `  ${name.padEnd(34)}${median.padStart(10)}   ${counts.join(', ')}`
}

/** @returns {{ large: number, seconds: number } | null} null for wrong flags */
function parseOptions() {
  const options = { large: { type: 'string', default: '300' }, seconds: { type: 'string', default: '10' } }
  try {
    const { values } = parseArgs({ options })
    const [large, seconds] = [Number(values.large), Number(values.seconds)]
    return Number.isInteger(large) && large >= 0 && seconds > 0 ? { large, seconds } : null
  } catch {
    return null
  }
}

async function main() {
  const options = parseOptions()
  if (options === null || !isBuilt()) {
    console.error(options === null ? USAGE : 'The packages are not built. Run `npm run build` first.')
    process.exitCode = 2
    return
  }
  const { large, seconds } = options
  await runOnProduct(async (side) => {
    const president = await presidentOf(side.urls)
    const toPresident = side.urls.get(president)
    const [throughAnother] = [...side.urls.values()].filter((url) => url !== toPresident)
    for (const [where, url] of Object.entries({
      'to the president': toPresident,
      'through another priest': throughAnother,
    })) {
      const small = { bytes: SMALL_VALUE.length, inFlight: 1, seconds }
      const [ofLarge, direct, forwarded] = await Promise.all([
        onOwnThread({ url, bytes: LARGE_VALUE_BYTES, inFlight: large, seconds }),
        onOwnThread({ url: toPresident, ...small }),
        onOwnThread({ url: throughAnother, ...small }),
      ])
      console.log(`${large} writes of 1 MiB in flight ${where}`)
      console.log(row('large', ofLarge))
      console.log(row('small, to the president', direct))
      console.log(row('small, through another priest', forwarded))
    }
  })
}

if (isMainThread) await main()
else parentPort?.postMessage(await write(workerData))
