import { LOADS } from './loads.js'
import { cpuTimeOf, load } from './measure.js'
import { median } from './report.js'

/**
 * @typedef {{ loads: string[], rounds: number, seconds: number, warmUp: number }} Plan `seconds`: of each measurement;
 *   `warmUp`: seconds for each side
 * @typedef {{ perSecond: number, p50Ms?: number, eventMs?: number, clientUs: number, serversUs: number, bytes?: number
 *   }} Figures of one measurement. CPU time and bytes are those of one operation; `serversUs` is NaN without /proc.
 * @typedef {Record<string, Record<string, Figures[]>>} Results by load, side and round
 */

/** Warming up alternates too: of equal parliaments the one that was warmed up last is faster for minutes. */
const WARM_UP_TURNS = 2
/**
 * Each load runs for this part of a measurement before it is measured. Its clients are new, and with another load the
 * batches have other shapes, so V8 optimizes the code again.
 */
const SETTLE_PART = 0.4
/** A measurement that takes so much longer than it should will never end. */
const STUCK_MS = 60_000

const PEERS = new Set(Object.values(LOADS).flatMap(({ peers }) => peers))

/** Every side that is no peer is a parliament, and runs all loads. */
export const canRun = (side, load) => !PEERS.has(side) || LOADS[load].peers.includes(side)

/**
 * Measures sides that all stay started, in short turns. So all are warm, and other load on the machine affects all
 * alike.
 *
 * @param {Record<string, import('./measure.js').Side & { bytes?: () => number }>} sides
 * @param {Plan} plan
 * @returns {Promise<Results>}
 */
export async function measureInTurns(sides, { loads, rounds, seconds, warmUp }) {
  const turns = loads.flatMap((load) =>
    Object.keys(sides).flatMap((side) => (canRun(side, load) ? { load, side } : [])),
  )
  const turnsOf = (name) => turns.filter(({ side }) => side === name)
  for (const [name, side] of Object.entries(sides))
    for (const keys of new Set(turnsOf(name).flatMap(({ load }) => LOADS[load].needs ?? []))) await write(side, keys)
  for (let i = 0; warmUp > 0 && i < WARM_UP_TURNS; i++)
    for (const { load, side } of turns)
      await takeTurn(sides[side], LOADS[load], 0, warmUp / WARM_UP_TURNS / turnsOf(side).length)
  const results = Object.fromEntries(loads.map((load) => [load, {}]))
  for (let round = 1; round <= rounds; round++) {
    process.stderr.write(`round ${round} of ${rounds}\n`)
    for (const { load, side } of round % 2 === 1 ? turns : turns.toReversed()) {
      results[load][side] ??= []
      results[load][side].push(
        await takeTurn(sides[side], LOADS[load], warmUp > 0 ? seconds * SETTLE_PART : 0, seconds),
      )
    }
  }
  return results
}

async function write(side, { prefix, count, value }) {
  const client = await side.connect()
  await Promise.all(Array.from({ length: count }, (_, n) => client.put(`${prefix}${n}`, value)))
  await client.close()
}

/** @returns {Promise<Figures>} */
async function takeTurn(
  side,
  { title, clients: count = 1, inFlight, operationOf, run, value },
  settleSeconds,
  seconds,
) {
  const giveUp = () => {
    throw new Error(`This load does not end: ${title}.`)
  }
  const stuck = setTimeout(giveUp, (settleSeconds + seconds) * 1000 + STUCK_MS)
  const clients = side.load ? [] : await Promise.all(Array.from({ length: count }, () => side.connect({ inFlight })))
  const runFor = (time) =>
    side.load?.(inFlight, time, value) ?? run?.(side, clients, time) ?? load(clients, inFlight, time, operationOf)
  if (settleSeconds > 0) await runFor(settleSeconds)
  const before = countsOf(side)
  const { perSecond, decrees, latenciesMs, eventsMs = [] } = await runFor(seconds)
  const each = Object.entries(countsOf(side)).map(([name, count]) => [name, (count - before[name]) / decrees])
  await Promise.all(clients.map((client) => client.close()))
  await side.tidy?.()
  clearTimeout(stuck)
  const p50Ms = inFlight === 1 ? median(latenciesMs) : undefined
  return { perSecond, p50Ms, eventMs: median(eventsMs), ...Object.fromEntries(each) }
}

function countsOf(side) {
  const { user, system } = process.cpuUsage()
  return { clientUs: user + system, serversUs: cpuTimeOf(side.pids) ?? Number.NaN, bytes: side.bytes?.() }
}
