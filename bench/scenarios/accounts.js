import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantile } from '../../testing/figures.js'
import { Cluster } from '../../testing/processes/cluster.js'
import { cpuTimeOf, inParallel, keyOf, timed, times } from '../measure.js'
import { STEADY_WRITER, steadily, writerOf } from '../steady-writer.js'
import { figuresTable } from '../tables.js'

/**
 * @typedef {import('paxon/client').Citizen} Citizen
 * @typedef {{ cluster: Cluster, president: string, secret: string }} Team one way into a parliament
 * @typedef {(citizen: Citizen, n: number) => Promise<unknown>} Call
 * @typedef {import('../rounds.js').Figures} Figures
 */

const VALUE = 'x'.repeat(100)
const IN_FLIGHT = 64
/** The two sides take so many measurements in a round, since the speed of a machine drifts within seconds. */
const SLICES = 10
const CONNECTS_IN_SLICE = 10
/** A flood offers so many times this limit, for so many times `seconds`, which outlasts the deadline of its writes. */
const FLOOD = { rate: 50, offered: 20, length: 4 }
/** One of the accounts that the run adds. */
const FLOODER = 'team-1'
const NEIGHBOUR_PER_SECOND = 100
/** The flood comes from 127.0.0.1. Only Linux has further addresses for loopback. */
const NEIGHBOUR_ADDRESS = process.platform === 'linux' ? '127.0.0.2' : '127.0.0.1'
const LIMITS = { rate: 200, bandwidth: 20 * 1024 }

/** @type {Call} */
const put = (citizen, n) => citizen.put(keyOf(n), VALUE)
/** @type {Call} */
const get = (citizen, n) => citizen.get(keyOf(n))

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about:
    'An account beside an entry of the rights file, and what limits do to a flood and its neighbour. The size counts accounts.',
  sides: ['serve', 'against'],
  cases: ['put', 'get', 'connect', 'rate', 'bandwidth', 'http', 'library'],
  full: { rounds: 5, seconds: 3, size: 64 },
  tiny: { seconds: 0.2, size: 2 },
  canRun: (side, name) => side === 'serve' || name === 'http' || name === 'library',
  async measure(run) {
    const { size, seconds } = run.plan
    const [entries, mixed] = [await start(run, 'entries', size), await start(run, 'accounts', 1)]
    const { accounts } = mixed.cluster.citizen()
    // The secret that a priest tries last.
    const name = 'team-z'
    const account = await withAccounts(mixed, size, name)
    const { against } = run.plan
    const other = against ? await withAccounts(await start(run, 'against', 1, against), size, name) : account

    /** @type {Record<string, (team: Team) => Promise<Figures>>} */
    const cases = {
      put: async () => ({ "an account's puts, against an entry's": [await ratio(account, mixed, put), 'ratio'] }),
      get: async () => ({ "an account's gets, against an entry's": [await ratio(account, mixed, get), 'ratio'] }),
      connect: () => connecting(account, entries),
      rate: () => keptLimit('rate', 1),
      bandwidth: () => keptLimit('bandwidth', JSON.stringify({ op: 'put', key: keyOf(100), value: VALUE }).length),
      http: (team) => besideFlood('http', team),
      library: (team) => besideFlood('library', team),
    }
    /** The order alternates from round to round. */
    const limitedWasFirst = new Set()
    await run.measureEach(async (side, each) => (await cases[each]?.(side === 'against' ? other : account)) ?? {})

    /** @param {Team} one @param {Team} other @param {Call} call */
    async function ratio(one, other, call) {
      const sides = [one, other].map((team) => ({ citizen: connect(team), calls: 0, ms: 0 }))
      for (const { citizen } of sides) await flood(citizen, call, seconds / SLICES)
      for (let slice = 0; slice < SLICES; slice++)
        for (const side of slice % 2 === 0 ? sides : [...sides].reverse()) {
          const begin = performance.now()
          side.calls += await flood(side.citizen, call, seconds / SLICES)
          side.ms += performance.now() - begin
        }
      const [first = 0, second = 0] = sides.map(({ calls, ms }) => calls / ms)
      for (const { citizen } of sides) citizen.close()
      return first / second
    }

    /**
     * Both teams write in the same way, at the president.
     * @param {string} way @param {Team} team the neighbour @returns {Promise<Figures>}
     */
    async function besideFlood(way, { cluster, secret }) {
      const [president, { accounts }] = [await cluster.president(), cluster.citizen()]
      const [at, ca] = [cluster.urlOf(president), `${cluster.access.tls?.ca}`]
      const p99 = { limited: 0, free: 0 }
      const failed = { limited: 0, free: 0 }
      /** @type {(keyof typeof p99)[]} */
      const kinds = ['limited', 'free']
      const measurement = `${way} ${cluster.dir}`
      if (!limitedWasFirst.delete(measurement)) limitedWasFirst.add(measurement)
      for (const kind of limitedWasFirst.has(measurement) ? kinds : kinds.reverse()) {
        const rate = kind === 'limited' ? FLOOD.rate : null
        await accounts.set(FLOODER, { rate })
        // A neighbour that was kept would begin the second flood with all the connections of the first.
        const neighbour = writerOf({ way, name, at, secret, ca, localAddress: NEIGHBOUR_ADDRESS })
        await Promise.all(times(8, neighbour.put))
        const writer = JSON.stringify({ way, name: FLOODER, at, secret: (await accounts.access(FLOODER)).secret, ca })
        const pace = [FLOOD.offered * FLOOD.rate, FLOOD.length * seconds + 1].map(String)
        const flooder = cluster.launch([process.execPath, STEADY_WRITER, writer, ...pace])
        await flooder.line('"writing"')
        /** @type {Promise<number>[]} */
        const puts = []
        await steadily(NEIGHBOUR_PER_SECOND, FLOOD.length * seconds, () => {
          puts.push(timed(neighbour.put).catch(() => Number.POSITIVE_INFINITY))
        })
        const allMs = await Promise.all(puts)
        p99[kind] = Number(quantile(allMs, 0.99))
        failed[kind] = allMs.filter((ms) => !Number.isFinite(ms)).length
        await flooder.stop()
        neighbour.close()
      }
      console.error(`${way} at ${basename(cluster.dir)}: ${JSON.stringify({ p99, failed })}`)
      const title = `a neighbour's 99th percentile beside a flood (${way})`
      return {
        [`${title}, without a limit`]: [p99.free, 'ms'],
        [`${title}, with one`]: [p99.limited, 'ms'],
        [`${title}, with a limit against without`]: [p99.limited / p99.free, 'ratio'],
        [`its failed puts beside the limited flood (${way})`]: [failed.limited, 'count'],
      }
    }

    /** @param {keyof typeof LIMITS} limit @param {number} cost of one put @returns {Promise<Figures>} */
    async function keptLimit(limit, cost) {
      await accounts.set(name, { [limit]: LIMITS[limit] })
      const citizen = connect(account)
      let passed = 0
      const counted = /** @type {Call} */ (client, n) => put(client, 100 + (n % 900)).then(() => passed++)
      const flooding = flood(citizen, counted, Number.POSITIVE_INFINITY).catch(() => {})
      // The first second empties the bucket.
      await sleep(Math.min(1, seconds) * 1_000)
      const [before, begin] = [passed, performance.now()]
      await sleep(2 * seconds * 1_000)
      const perSecond = ((passed - before) * 1_000) / (performance.now() - begin)
      citizen.close()
      await flooding
      await accounts.set(name, { [limit]: null })
      return { [`what a flood gets, against its ${limit}`]: [(perSecond * cost) / LIMITS[limit], 'ratio'] }
    }
  },
  tables: (run) => [figuresTable(run)],
}

/**
 * Starts a parliament with so many entries in its rights file.
 * @param {import('../rounds.js').Run} run @param {string} name @param {number} count @param {string} [release]
 * @returns {Promise<Team>}
 */
async function start(run, name, count, release) {
  const cluster = new Cluster({ dir: join(run.folder, name), release, spawn: { detached: true }, deadlineMs: 60_000 })
  await run.started({ stop: () => cluster.stop('SIGKILL') })
  await cluster.init()
  const secrets = times(count, () => randomBytes(32).toString('hex'))
  for (const [n, secret] of secrets.entries()) writeFileSync(join(cluster.charter, `${n}.secret`), secret)
  const rights = secrets.map((_, n) => [`entry-${n}`, { secretFiles: [`${n}.secret`], write: [''] }])
  writeFileSync(join(cluster.charter, 'rights.json'), JSON.stringify(Object.fromEntries(rights)))
  await cluster.start()
  return { cluster, president: await cluster.president(), secret: `${secrets.at(-1)}` }
}

/**
 * Adds so many accounts.
 * @param {Team} team @param {number} count @param {string} last @returns the last one's way in
 */
async function withAccounts(team, count, last) {
  const { accounts } = team.cluster.citizen()
  for (let n = 1; n < Math.max(2, count); n++) await accounts.add(`team-${n}`, { write: [''] })
  return { ...team, secret: (await accounts.add(last, { write: [''] })).secret }
}

/** @param {Team} team */
const connect = ({ cluster, president, secret }) => cluster.citizen(president, { secret, deadlineMs: 60_000 })

/** @param {Citizen} citizen @param {Call} call @param {number} seconds @returns how many calls were answered */
async function flood(citizen, call, seconds) {
  const end = performance.now() + 1_000 * seconds
  let count = 0
  await Promise.all(
    times(IN_FLIGHT, async () => {
      while (performance.now() < end) await call(citizen, count++)
    }),
  )
  return count
}

/** @param {Team} one @param {Team} other @returns {Promise<Figures>} */
async function connecting(one, other) {
  const sides = [one, other].map((team) => ({ team, ms: 0, pids: [team.cluster.processOf(team.president).pid] }))
  const cpuBefore = sides.map(({ pids }) => cpuTimeOf(pids))
  for (let slice = 0; slice < SLICES; slice++)
    for (const side of slice % 2 === 0 ? sides : [...sides].reverse()) {
      const begin = performance.now()
      await inParallel(CONNECTS_IN_SLICE, 1, async () => {
        const citizen = connect(side.team)
        await citizen.status().finally(() => citizen.close())
      })
      side.ms += performance.now() - begin
    }
  const [ms = 0, otherMs = 0] = sides.map((side) => side.ms)
  const [cpu = 0, otherCpu = 0] = sides.map(({ pids }, at) => cpuTimeOf(pids) - (cpuBefore[at] ?? 0))
  return {
    'the time to connect with the last account, against the last of as many entries': [ms / otherMs, 'ratio'],
    "the priest's CPU time for that": [cpu / otherCpu, 'ratio'],
  }
}
