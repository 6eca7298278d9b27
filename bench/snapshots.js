import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Worker, workerData } from 'node:worker_threads'
import { Citizen } from '@paxon/citizen'
import { residentBytes } from '../testing/processes/machine.js'
import { keyOf } from './measure.js'
import { runOnProduct } from './product.js'
import { quantile } from './report.js'
import { FILLER } from './values.js'

/**
 * Measures what saving and cutting do for ledgers, memory and starts. docs/internals/BENCHMARKS.md has the results.
 */
const USAGE = `node bench/snapshots.js puts|grow|save|behind [--count N]

Starts three priests and measures them with writes of 100 bytes.

puts    N writes over 1,000 keys (default 10,000,000): bytes of a ledger, memory, and how soon a killed priest is back
grow    N new keys, beginning with none (2,000,000): the longest time without an answer
save    N keys that are there already (1,000,000), under load: the same, and latencies with and without a snapshot
behind  a priest that was absent for N writes (1,000,000): how soon it has caught up while half of the load goes on`

const COUNTS = { puts: 10_000_000, grow: 2_000_000, save: 1_000_000, behind: 1_000_000 }
const IN_FLIGHT = 256
const PROBE_MS = 5
const MIB = 1024 * 1024
/** Room for the keys of all measurements. */
const MEMORY_LIMIT = 2_000 * MIB
/** A priest that lacks fewer decrees than this keeps up: so many may be under way. */
const CAUGHT_UP = 4_096

/** Writes one value after another on a thread of its own, and notes how long each took. */
async function probe({ at, state }) {
  const citizen = await Citizen.connect({ at, learn: false })
  const view = new Float64Array(state)
  for (let count = 0; view[0] === 0; count = (count + 1) % (view.length - 2)) {
    const begin = performance.now()
    await citizen.put('probe', FILLER, { deadlineMs: 60_000 })
    view[2 + count] = performance.now() - begin
    view[1] += 1
    await setTimeout(PROBE_MS)
  }
  citizen.close()
}

/** @returns {() => Promise<number[]>} ends the probe and gives its latencies, ms */
function startProbe(urls) {
  const state = new SharedArrayBuffer(8 * 500_000)
  const worker = new Worker(new URL(import.meta.url), { workerData: { at: [...urls.values()], state } })
  const ended = new Promise((resolve, reject) => worker.once('exit', resolve).once('error', reject))
  return async () => {
    const view = new Float64Array(state)
    view[0] = 1
    await ended
    return [...view.subarray(2, 2 + Math.min(view[1], view.length - 2))]
  }
}

/** Writes with a fixed number in flight. @param {(n: number) => string} key @param {() => boolean} isOver */
async function write(citizen, key, inFlight, isOver) {
  let sent = 0
  const one = async () => {
    while (!isOver(sent)) await citizen.put(key(sent++), FILLER, { deadlineMs: 60_000 })
  }
  await Promise.all(Array.from({ length: inFlight }, one))
  return sent
}

const newKey = (n) => `item-${n}`
const upTo = (count) => (sent) => sent >= count
const rssOf = (pid) => residentBytes(pid) / 2 ** 20
const MB = (bytes) => `${(bytes / 1e6).toFixed(0)} MB`
const folderBytes = (folder) => Number(execFileSync('du', ['-sb', folder], { encoding: 'latin1' }).split('\t')[0])
const ms = (value) => `${value.toFixed(1)} ms`

async function statusOf(url) {
  const citizen = await Citizen.connect({ at: url, learn: false, deadlineMs: 60_000 })
  try {
    return await citizen.status()
  } finally {
    citizen.close()
  }
}

/** Asks again until the priest answers and is as far as the others. @returns seconds */
async function untilCaughtUp(url, others) {
  const begin = performance.now()
  for (;;) {
    const [own, other] = await Promise.all([statusOf(url).catch(() => null), statusOf(others)])
    if (own !== null && own.state === 'legislator' && own.applied > other.passed - CAUGHT_UP)
      return (performance.now() - begin) / 1000
    await setTimeout(20)
  }
}

/** Lets all priests save the state, as a backup does whose bytes nobody reads. */
async function untilSaved(citizen, urls) {
  const savedAt = async () => (await statusOf(urls.get('alpha'))).snapshot?.decree ?? 0
  const before = await savedAt()
  for await (const _ of citizen.backup()) break
  while ((await savedAt()) === before) await setTimeout(100)
}

/** Names of a priest that presides, and of one that does not. */
async function rolesOf(urls) {
  const { president } = await statusOf(urls.get('alpha'))
  return { president, other: [...urls.keys()].find((name) => name !== president) }
}

const MEASUREMENTS = {
  async puts(count, { citizen, urls, pids, folder }) {
    const rss = []
    const timer = setInterval(() => rss.push(Math.max(...pids.map(rssOf))), 1000)
    const begin = performance.now()
    await write(citizen, keyOf, IN_FLIGHT, upTo(count))
    clearInterval(timer)
    const seconds = (performance.now() - begin) / 1000
    const quarter = (n) => quantile(rss.slice((n * rss.length) / 4, ((n + 1) * rss.length) / 4), 0.5)
    const sizes = [...urls.keys()].map((name) => folderBytes(join(folder, name)))
    const { president, other } = await rolesOf(urls)
    process.kill(pids[[...urls.keys()].indexOf(other)], 'SIGKILL')
    await setTimeout(20)
    const back = await untilCaughtUp(urls.get(other), urls.get(president))
    return {
      'decrees a second': (count / seconds).toFixed(0),
      'largest folder of a priest': MB(Math.max(...sizes)),
      'memory, second quarter': MB(quarter(1) * 1e6),
      'memory, last quarter': MB(quarter(3) * 1e6),
      'a killed priest is back after': `${back.toFixed(1)} s`,
    }
  },
  async grow(count, { citizen, urls }) {
    const end = startProbe(urls)
    await write(citizen, newKey, 64, upTo(count))
    const latencies = await end()
    return { p99: ms(quantile(latencies, 0.99)), longest: ms(Math.max(...latencies)) }
  },
  async save(count, { citizen, urls }) {
    await write(citizen, newKey, IN_FLIGHT, upTo(count))
    const rows = {}
    await untilSaved(citizen, urls)
    for (const saves of [false, true, false, true]) {
      const before = (await statusOf(urls.get('alpha'))).snapshot?.decree ?? 0
      const end = startProbe(urls)
      const until = performance.now() + 10_000
      // The writes are small and few enough that no snapshot is due by itself.
      const load = write(citizen, keyOf, 16, () => performance.now() > until)
      if (saves) await untilSaved(citizen, urls)
      await load
      const latencies = await end()
      const after = (await statusOf(urls.get('alpha'))).snapshot?.decree ?? 0
      const name = `${saves ? 'with' : 'without'} a snapshot${after > before === saves ? '' : ' (unexpected)'}`
      rows[`${name}, ${Object.keys(rows).length / 2 + 1}`] =
        `p99 ${ms(quantile(latencies, 0.99))}, longest ${ms(Math.max(...latencies))}`
      rows[`decrees, ${Object.keys(rows).length}`] = latencies.length
    }
    return rows
  },
  async behind(count, { citizen, urls, pids }) {
    const { president, other } = await rolesOf(urls)
    const begin = performance.now()
    const pid = pids[[...urls.keys()].indexOf(other)]
    process.kill(pid, 'SIGUSR2')
    await write(citizen, keyOf, IN_FLIGHT, upTo(count))
    const perSecond = (count / (performance.now() - begin)) * 1000
    let isOver = false
    const half = async () => {
      for (let next = performance.now(); !isOver; next += 10) {
        const batch = Array.from({ length: perSecond / 200 }, (_, i) => citizen.put(keyOf(i), FILLER))
        await Promise.all([...batch, setTimeout(Math.max(0, next + 10 - performance.now()))])
      }
    }
    const load = half()
    process.kill(pid, 'SIGUSR2')
    const seconds = await untilCaughtUp(urls.get(other), urls.get(president))
    isOver = true
    await load
    return { 'maximum, decrees a second': perSecond.toFixed(0), 'caught up after': `${seconds.toFixed(1)} s` }
  },
}

const measure = (name, count) =>
  runOnProduct(async ({ urls, pids, connect }, folder) => {
    const citizen = await connect()
    await citizen.limitMemory(MEMORY_LIMIT)
    console.log(`${name} ${count}`)
    console.table(await MEASUREMENTS[name](count, { citizen, urls, pids, folder }))
  })

if (workerData) await probe(workerData)
else {
  const { positionals, values } = parseArgs({ options: { count: { type: 'string' } }, allowPositionals: true })
  const [name] = positionals
  if (!(name in MEASUREMENTS)) {
    console.error(USAGE)
    process.exitCode = 2
  } else await measure(name, Number(values.count ?? COUNTS[name]))
}
