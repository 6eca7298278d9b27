import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { IN_FLIGHT, median, whole } from './report.js'
import { VALUE } from './values.js'

/**
 * @typedef {{ perSecond: number, decrees: number, latenciesMs: number[] }} Measured `perSecond`: operations a second;
 *   `decrees`: operations in all; `latenciesMs`: filled only with one in flight
 *
 * @typedef {object} Side a running system that is measured
 * @property {number[]} pids of its servers
 * @property {() => Promise<void>} stop
 * @property {(options?: { at?: string, learn?: boolean, inFlight?: number }) => Promise<object>} [connect] gives a new
 *   client, with the calls of a `Citizen` that its loads need
 * @property {(inFlight: number, seconds: number, value?: string) => Promise<Measured>} [load] instead of `connect`
 * @property {() => Promise<void> | void} [tidy] removes what a measurement has left behind
 * @property {string} [about] its programs and their versions
 */

/** The key of the n-th write: one of a thousand, in turn. @param {number} n */
export const keyOf = (n) => `key-${n % 1000}`

const putsOf = (client) => (n) => client.put(keyOf(n), VALUE)

/**
 * Keeps a fixed number of operations in flight for some time.
 *
 * @param {readonly object[]} clients
 * @param {number} inFlight of each client
 * @param {number} seconds
 * @param {(client: object, worker: number) => (n: number) => Promise<unknown>} operationOf gives the operation that one
 *   worker repeats; a put by default
 * @returns {Promise<Measured>}
 */
export async function load(clients, inFlight, seconds, operationOf = putsOf) {
  const latenciesMs = []
  const begin = performance.now()
  let sent = 0
  let isOver = false
  setTimeout(() => {
    isOver = true
  }, seconds * 1000)
  const isTimed = inFlight === 1
  let workers = 0
  const repeat = async (client) => {
    const operation = operationOf(client, workers++)
    while (!isOver) {
      sent += 1
      const sentAt = isTimed ? performance.now() : 0
      await operation(sent)
      if (isTimed) latenciesMs.push(performance.now() - sentAt)
    }
  }
  const all = clients.flatMap((client) => Array.from({ length: inFlight }, () => repeat(client)))
  await Promise.all(all)
  return { perSecond: (sent / (performance.now() - begin)) * 1000, decrees: sent, latenciesMs }
}

/**
 * Loads two parliaments in turn, and prints what the second reaches of the first.
 * @param {{ citizen: object, pids: number[] }[]} sides
 */
export async function compareTwo(sides, { rounds, seconds }) {
  for (const inFlight of IN_FLIGHT) {
    const all = Array.from({ length: rounds }, () => [])
    // Each goes first as often as the other, so a machine that gets slower or faster favours neither.
    for (const [round, turns] of all.entries())
      for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const cpuUs = startCpuClock(sides[side].pids)
        const { perSecond, decrees } = await load([sides[side].citizen], inFlight, seconds)
        turns[side] = { perSecond, cpuUs: (cpuUs() ?? Number.NaN) / decrees }
      }
    const perSecond = (side) => whole(median(all.map((turns) => turns[side].perSecond)))
    const ratio = (figure) => median(all.map(([first, second]) => second[figure] / first[figure]))
    console.log(
      `${String(inFlight).padStart(5)} in flight: ${perSecond(1)} against ${perSecond(0)} writes a second, ` +
        `ratio ${ratio('perSecond').toFixed(2)}; ` +
        `CPU time a write ${ratio('cpuUs').toFixed(2)}`,
    )
  }
}

/** The unit in which /proc counts CPU time; 10 ms on every Linux. */
const TICK_US = 10_000

/**
 * Measures the CPU time of some processes and of this one, which is the client. Other load on the machine makes decrees
 * slower, but hardly changes their CPU time. So CPU time can be compared where decrees a second cannot.
 *
 * @param {number[]} pids
 * @returns {() => number | null} gives the CPU time since the start in µs, or null if there is no /proc
 */
export function startCpuClock(pids) {
  const own = process.cpuUsage()
  const others = cpuTimeOf(pids)
  return () => {
    const now = cpuTimeOf(pids)
    if (others === null || now === null) return null
    const { user, system } = process.cpuUsage(own)
    return now - others + user + system
  }
}

/**
 * @param {number[]} pids
 * @returns {number | null} user and system time since these processes started, in µs; null if there is no /proc
 */
export function cpuTimeOf(pids) {
  try {
    let ticks = 0
    for (const pid of pids) {
      const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
      // The second field is the program's name in parentheses and may contain spaces. `utime` and `stime` are the 12th
      // and 13th field behind it.
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
      ticks += Number(fields[11]) + Number(fields[12])
    }
    return ticks * TICK_US
  } catch {
    return null
  }
}

/** The most memory that a process has had since its start, in MiB; NaN if there is no /proc. */
export function peakMiBOf(pid) {
  const path = `/proc/${pid}/status`
  return existsSync(path) ? Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(path, 'latin1'))?.[1]) / 1024 : Number.NaN
}

/**
 * Runs a benchmark and ends the process. However it ends, its servers are stopped and its folder is removed. A
 * benchmark that sees a wrong result sets `process.exitCode`.
 *
 * @param {(folder: string, started: (side: Promise<Side>) => Promise<Side>) => Promise<void>} benchmark passes each
 *   side that it starts through `started`
 */
export async function runBenchmark(benchmark) {
  // The folder is on the disk of the clone. The system's temporary folder may be in memory, where a sync costs nothing.
  const folder = mkdtempSync(join(fileURLToPath(new URL('..', import.meta.url)), '.bench-'))
  const sides = []
  const started = (side) => {
    sides.push(side.catch(() => null))
    return side
  }
  let isOver = false
  process.exitCode = await new Promise((end) => {
    process.on('SIGINT', () => end(130)).on('SIGTERM', () => end(130))
    const fail = (failure) => {
      if (!isOver) console.error(failure.message)
      end(1)
    }
    // A client of a peer may fail in the background.
    process.on('uncaughtException', fail)
    benchmark(folder, started).then(() => end(process.exitCode ?? 0), fail)
  })
  isOver = true
  while (sides.length > 0) await (await sides.pop())?.stop()
  rmSync(folder, { recursive: true, force: true })
  // Clients may have left open handles, which would keep this process alive.
  process.exit()
}
