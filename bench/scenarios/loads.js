import { soon } from '../../testing/eventually.js'
import { cpuTimeOf, entryOf, inParallel, load, median, peakMiBOf, times } from '../measure.js'
import { LOADS } from '../operations.js'
import { withClients } from '../rounds.js'
import { SIDES } from '../sides.js'
import { cell, table, titleOf } from '../tables.js'

/** @import { Side } from '../measure.js' */
/** @import { Figures, Run, Scenario } from '../rounds.js' */

const PUTS = Object.keys(LOADS).filter((name) => name.startsWith('put-'))
const PEERS = ['etcd', 'redlock', 'baseline']
/** Warming up alternates too: of equal parliaments the one that was warmed up last is faster for minutes. */
const WARM_UP_RUNS = 2
/**
 * Each load runs for this part of a measurement before it is measured. Its clients are new, and with another load the
 * batches have other shapes, so V8 optimizes the code again.
 */
const SETTLE_PART = 0.4

/** @type {Scenario} */
export const scenario = {
  about: 'Operations a second under full load, with the CPU time of each and the peak memory.',
  sides: ['serve', 'against', ...PEERS],
  cases: Object.keys(LOADS),
  full: { rounds: 5, seconds: 0.7, 'warm-up': 20 },
  tiny: {
    seconds: 0.05,
    cases: Object.keys(LOADS)
      .filter((name) => !/clients|letters-/.test(name))
      .join(),
  },
  canRun: (side, name) =>
    side === 'rights' ? PUTS.includes(name) : !PEERS.includes(side) || entryOf(LOADS, name).beside.includes(side),
  async measure(run) {
    const { seconds, 'warm-up': warmUp, atLeast } = run.plan
    const sides = await run.startAll()
    const loadsOf = (/** @type {string} */ side) =>
      run.pairs().flatMap((pair) => (pair.side === side ? entryOf(LOADS, pair.name) : []))
    for (const [name, side] of Object.entries(sides))
      for (const { prefix, count, value } of new Set(loadsOf(name).flatMap(({ needs }) => needs ?? []))) {
        const client = await side.connect()
        await inParallel(count, count, (n) => client.put(`${prefix}${n}`, value))
        client.close()
      }
    /** @param {string} side @param {string} name @param {number} settle @param {number} time */
    const measure = (side, name, settle, time) =>
      withClients(entryOf(sides, side), (system) => measureLoad(system, name, settle, time)).finally(sides[side]?.tidy)
    for (const { side, name } of times(warmUp > 0 ? WARM_UP_RUNS : 0, () => run.pairs()).flat()) {
      const time = warmUp / WARM_UP_RUNS / loadsOf(side).length
      await soon(`warming up ${side} with ${name}`, measure(side, name, 0, time), 1_000 * (time + 60))
    }
    await run.measureEach((side, name) => measure(side, name, warmUp > 0 ? seconds * SETTLE_PART : 0, seconds))
    if (atLeast === 0) return
    // The best round counts, because other load on the machine only ever lowers the ratio.
    const part = Math.min(
      ...['put-64', 'put-256'].map((name) => Math.max(...ratios(run, name, 'serve', 'baseline', 'rate'))),
    )
    if (part < atLeast)
      throw new Error(`Paxon reaches ${part.toFixed(2)} of the baseline; --at-least requires ${atLeast}.`)
  },
  tables: (run) => [
    ...['serve', 'product'].map((side) => comparisons(run, side)),
    ...run.plan.sides.map((side) => ratiosToBase(run, side)),
    costs(run),
    peaks(run),
  ],
}

/**
 * @param {Side} side @param {string} name @param {number} settle @param {number} seconds
 * @returns {Promise<Figures>}
 */
async function measureLoad(side, name, settle, seconds) {
  const { clients: count = 1, inFlight, operationOf, run, value } = entryOf(LOADS, name)
  const clients = side.load ? [] : await Promise.all(times(count, () => side.connect({ inFlight })))
  const runFor = (/** @type {number} */ time) =>
    side.load?.(inFlight, time, value) ?? run?.(side, clients, time) ?? load(clients, inFlight, time, operationOf)
  if (settle > 0) await runFor(settle)
  const before = { client: process.cpuUsage(), servers: cpuTimeOf(side.pids), bytes: side.bookBytes?.() ?? 0 }
  const { perSecond, decrees, latenciesMs, eventsMs } = await runFor(seconds)
  const { user, system } = process.cpuUsage(before.client)
  return {
    rate: [perSecond, '/s'],
    client: [(user + system) / decrees, 'µs'],
    servers: [(cpuTimeOf(side.pids) - before.servers) / decrees, 'µs'],
    peak: [Math.max(...side.pids.map(peakMiBOf)), 'MiB'],
    ...(inFlight === 1 && { latency: [median(latenciesMs), 'ms'] }),
    ...(eventsMs && { event: [median(eventsMs), 'ms'] }),
    ...(side.bookBytes && { books: [(side.bookBytes() - before.bytes) / decrees, 'bytes'] }),
  }
}

/** The first table of PERFORMANCE, with the baseline of BENCHMARKS. @param {Run} run @param {string} side */
function comparisons(run, side) {
  if (!run.plan.sides.includes(side)) return ''
  const sides = [side, ...PEERS.filter((peer) => run.plan.sides.includes(peer))]
  const rows = run.plan.cases.map((name) => {
    const [figure, unit] =
      name === 'watch' ? /** @type {const} */ (['event', 'ms']) : /** @type {const} */ (['rate', '/s'])
    return [entryOf(LOADS, name).title, ...sides.map((each) => cell(median(run.values(each, name, figure)), unit))]
  })
  return table(['load', ...sides.map(titleOf)], rows)
}

/** @param {Run} run @param {string} side */
function ratiosToBase(run, side) {
  const { base } = entryOf(SIDES, side)
  if (base === undefined) return ''
  const rows = run.plan.cases.map((name) => [
    name,
    ...['rate', 'client', 'servers'].map((figure) => cell(median(ratios(run, name, side, base, figure)), 'ratio')),
  ])
  const head = [`${titleOf(side)} ÷ ${titleOf(base)}`, 'a second', 'CPU time, client', 'CPU time, 3 servers']
  return table(
    head,
    rows.filter(([, rate]) => rate),
  )
}

/**
 * Both figures of a ratio come from the same round, so that other load on the machine affects both.
 * @param {Run} run @param {string} name @param {string} side @param {string} base @param {string} figure
 */
function ratios(run, name, side, base, figure) {
  const theirs = run.values(base, name, figure)
  return run
    .values(side, name, figure)
    .map((ours, round) => ours / Number(theirs[round]))
    .filter(Number.isFinite)
}

/** All that was measured, with the costs of one operation. @param {Run} run */
function costs(run) {
  const units = Object.entries(
    /** @type {const} */ ({ rate: '/s', latency: 'ms', client: 'µs', servers: 'µs', books: 'bytes' }),
  )
  const rows = run
    .pairs()
    .map(({ side, name }) => [
      name,
      titleOf(side),
      ...units.map(([figure, unit]) => cell(median(run.values(side, name, figure)), unit)),
    ])
  return table(
    ['load', 'side', 'rate', 'median latency', 'CPU time, client', 'CPU time, 3 servers', 'in 3 books'],
    rows,
  )
}

/** @param {Run} run */
function peaks({ measurements }) {
  const last = new Map(measurements.map(({ side, figures: { peak } }) => [titleOf(side), peak ? cell(...peak) : '']))
  return table(['side', 'peak memory of a server, over all its loads'], [...last])
}
