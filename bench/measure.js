import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../testing/eventually.js'
import { quantile } from '../testing/figures.js'
import { ownEnvironment } from '../testing/processes/process.js'
import { THIS_BUILD } from '../testing/processes/releases.js'
import { VALUE } from './values.js'

/** @import { Cluster, CitizenOptions } from '../testing/processes/cluster.js' */
/**
 * @typedef {object} CommonCalls what Paxon and etcd do in different ways
 * @property {(prefix: string) => Promise<number>} copy reads the first copy of a mirror, and gives its size
 * @property {(pairs: [key: string, value: string][]) => Promise<unknown>} putAll writes them in one transaction
 * @property {(file: string) => Promise<void>} [backUpTo] of etcd; Paxon has a command for that
 * @property {(name: string) => Promise<{ release(): unknown }>} queueFor waits for a lock
 * @property {() => Promise<number>} position gives the number of the last write
 * @property {(prefix: string, onPut: (key: string) => void, after: number) => Promise<() => unknown>} watchPuts gives
 *   the function that ends the watch
 */
/**
 * @typedef {import('paxon/client').Citizen & CommonCalls} Client that of a peer has only the calls that its cases need
 * @typedef {(client: Client, worker: number) => (n: number) => Promise<unknown>} OperationOf what one worker repeats
 * @typedef {{ perSecond: number, decrees: number, latenciesMs: number[], eventsMs?: number[] }} Measured `decrees`:
 *   operations in all; `latenciesMs`: filled only with one in flight
 * @typedef {<T extends { stop(): unknown }>(starting: T | Promise<T>) => Promise<T>} Started has it stopped at the end
 */
/**
 * @typedef {object} Side a running system that is measured
 * @property {number[]} pids of its servers
 * @property {() => Promise<unknown>} stop
 * @property {(options?: CitizenOptions & { inFlight?: number, isBare?: boolean }) => Promise<Client>} connect
 * @property {(inFlight: number, seconds: number, value?: string) => Promise<Measured>} [load] the baseline has this
 *   instead of clients
 * @property {string[] | Map<string, string>} [urls] of its servers
 * @property {() => Promise<string>} [leader] gives one of `urls`
 * @property {() => number | Promise<number>} [elections] a count that each election raises
 * @property {(url: string) => Promise<void>} [restart] kills a member of etcd, and starts it again
 * @property {Cluster} [cluster] of Paxon
 * @property {{ at: string[], ca: string }} [secure] the ports of etcd that have TLS
 * @property {() => number} [bookBytes] the size of its messagebooks
 * @property {() => unknown} [tidy] removes what a load has left behind
 * @property {string} [about] its programs and their versions
 */

/**
 * Runs a benchmark and ends the process. However it ends, `over` is aborted, its servers are stopped and its folder is
 * removed.
 *
 * @param {(folder: string, started: Started, over: AbortSignal) => Promise<void>} benchmark
 */
export async function runBenchmark(benchmark) {
  // The folder is on the disk of the clone. The system's temporary folder may be in memory, where a sync costs nothing.
  const folder = mkdtempSync(join(THIS_BUILD, '.bench-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  /** @type {Promise<{ stop(): unknown } | null>[]} */
  const running = []
  /** @type {Started} */
  const started = async (starting) => {
    running.push(Promise.resolve(starting).catch(() => null))
    return await starting
  }
  const over = new AbortController()
  process.exitCode = await new Promise((end) => {
    process.on('SIGINT', () => end(130)).on('SIGTERM', () => end(130))
    const fail = (/** @type {Error} */ failure) => {
      if (!over.signal.aborted) console.error(failure.message)
      end(1)
    }
    // A client of a peer may fail in the background.
    process.on('uncaughtException', fail)
    benchmark(folder, started, over.signal).then(() => end(process.exitCode ?? 0), fail)
  })
  over.abort()
  while (running.length > 0) await (await running.pop())?.stop()
  // Clients may have left open handles, which would keep this process alive.
  process.exit()
}

/**
 * Keeps a fixed number of operations in flight at each client, which are puts by default.
 * @param {Client[]} clients @param {number} inFlight @param {number} seconds @param {OperationOf} operationOf
 * @returns {Promise<Measured>}
 */
export async function load(clients, inFlight, seconds, operationOf = (client) => (n) => client.put(keyOf(n), VALUE)) {
  /** @type {number[]} */
  const latenciesMs = []
  const begin = performance.now()
  let sent = 0
  let isOver = false
  setTimeout(() => {
    isOver = true
  }, seconds * 1000)
  const isTimed = inFlight === 1
  let workers = 0
  const repeat = async (/** @type {Client} */ client) => {
    const operation = operationOf(client, workers++)
    while (!isOver) {
      sent += 1
      const sentAt = isTimed ? performance.now() : 0
      await operation(sent)
      if (isTimed) latenciesMs.push(performance.now() - sentAt)
    }
  }
  await Promise.all(clients.flatMap((client) => times(inFlight, () => repeat(client))))
  return { perSecond: (sent / (performance.now() - begin)) * 1000, decrees: sent, latenciesMs }
}

/** Acts `count` times. @param {number} count @param {number} atOnce @param {(n: number) => Promise<unknown>} act */
export async function inParallel(count, atOnce, act) {
  let next = 0
  const work = async () => {
    while (next < count) await act(next++)
  }
  await Promise.all(times(atOnce, work))
}

/** @param {() => unknown} work @returns how long it took, in ms */
export async function timed(work) {
  const begin = performance.now()
  await work()
  return performance.now() - begin
}

/** The unit in which /proc counts CPU time; 10 ms on every Linux. */
const TICK_US = 10_000

/** Without Linux it is empty, so the figures from it are NaN. @param {string} path */
export const procFile = (path) => (existsSync(`/proc/${path}`) ? readFileSync(`/proc/${path}`, 'latin1') : '')

/** @param {number[]} pids @returns user and system time since these processes started, in µs */
export function cpuTimeOf(pids) {
  // The program's name in parentheses may contain spaces. `utime` and `stime` are the 12th and 13th field behind it.
  const stats = pids.map((pid) =>
    procFile(`${pid}/stat`)
      .replace(/^.*\) /, '')
      .split(' '),
  )
  return TICK_US * sum(stats.map((fields) => Number(fields[11]) + Number(fields[12])))
}

/** What a process has for itself, without files such as its program, which processes share. @param {number} pid */
export const ownMiBOf = (pid) => Number(/^RssAnon:\s+(\d+)/m.exec(procFile(`${pid}/status`))?.[1]) / 1024

/** The most memory that a process has had since its start. @param {number} pid */
export const peakMiBOf = (pid) => Number(/^VmHWM:\s+(\d+)/m.exec(procFile(`${pid}/status`))?.[1]) / 1024

/**
 * Reads the memory of priests that were started with `spawn`, after they have collected their garbage. That takes two
 * collections, since buffers are freed only after the one that finds them unused.
 * @param {string} folder
 */
export function memoryProbe(folder, nodeOptions = '') {
  const file = join(folder, 'memory.json')
  const report = `import { writeFileSync } from 'node:fs'
    process.on('SIGURG', () => { gc(); gc()
      writeFileSync(${JSON.stringify(file)}, JSON.stringify(process.memoryUsage())) })`
  const NODE_OPTIONS = `${nodeOptions} --expose-gc --import=data:text/javascript,${encodeURIComponent(report)}`
  return {
    spawn: { env: { ...ownEnvironment(), NODE_OPTIONS } },
    /** @param {Side} side with one priest @returns {Promise<NodeJS.MemoryUsage>} */
    async read({ pids }) {
      rmSync(file, { force: true })
      for (const pid of pids) process.kill(pid, 'SIGURG')
      return JSON.parse(
        await eventually("the priest's memory", () => (existsSync(file) && readFileSync(file, 'utf8')) || null),
      )
    },
  }
}

export const MIB = 2 ** 20

/** The key of the n-th write: one of a thousand, in turn. @param {number} n */
export const keyOf = (n) => `key-${n % 1000}`

/** @template T @param {number} count @param {(n: number) => T} make */
export const times = (count, make) => Array.from({ length: count }, (_, n) => make(n))

/** @param {number[]} values */
export const sum = (values) => values.reduce((all, each) => all + each, 0)

/** Of an even number of values it is the mean of the middle two, and of none NaN. @param {number[]} values */
export const median = (values) => (Number(quantile(values, 0.5)) + Number(quantile(values, 0.5 - 1e-9))) / 2

/** @template T @param {Record<string, T>} entries @param {string} name */
export function entryOf(entries, name) {
  const entry = Object.hasOwn(entries, name) ? entries[name] : undefined
  if (entry === undefined) throw new Error(`"${name}" is not one of ${Object.keys(entries).join(', ')}.`)
  return entry
}
