import { Agent, get } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { httpToken } from '@paxon/messenger'
import { soon } from '../../testing/eventually.js'
import { quantile } from '../../testing/figures.js'
import { FLOODS, flood, stock } from '../../testing/processes/floods.js'
import { Process } from '../../testing/processes/process.js'
import { entryOf, median, timed, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf, urlOf, urlsOf } from '../sides.js'
import { cell, table, titleOf } from '../tables.js'

/** @import { Side } from '../measure.js' */
/** @import { Figures, Scenario } from '../rounds.js' */

const KINDS = Object.fromEntries(['nothing', 'storm', ...FLOODS].map((kind) => [kind.replaceAll(' ', '-'), kind]))
/** Those that etcd-flooder.js has too. */
const OF_ETCD = ['nothing', 'lists', 'failing-transactions', 'writes']
const ROLES = /** @type {const} */ (['president', 'follower'])
/** Of the quiet client over HTTP, where each carries one request at a time. */
const CONNECTIONS = 64
/** A read that takes longer counts as timed out, as with the default deadline of a client. */
const READ_MS = 10_000

/** @type {Scenario} */
export const scenario = {
  about: "A quiet client's get beside each kind of flood. A storm is the flood of connections at all priests.",
  sides: ['serve', 'against', 'etcd'],
  isBare: true,
  canRun: (side, name) => side !== 'etcd' || OF_ETCD.includes(name),
  cases: Object.keys(KINDS),
  full: { rounds: 1, seconds: 5 },
  tiny: { seconds: 0.1, cases: 'nothing,lists' },
  async measure(run) {
    const sides = await run.startAll({ restart: true })
    /** @type {Record<string, number>} */
    const decrees = {}
    for (const [name, side] of Object.entries(sides))
      decrees[name] = await (side.cluster ? stock(side.cluster) : stockEtcd(side))
    // The order of FLOODS matters, so each has all its rounds before the next one begins.
    for (const [name, kind] of Object.entries(KINDS).filter(([name]) => run.plan.cases.includes(name))) {
      const measure = (/** @type {string} */ side) =>
        withClients(entryOf(sides, side), (system) => beside(kind, system, entryOf(decrees, side), run.plan.seconds))
      await run.measureEach(measure, { cases: [name] })
    }
  },
  tables(run) {
    const { cases, sides } = run.plan
    const columns = sides.flatMap((side) => ROLES.map((role) => ({ side, role })))
    const head = columns.map(({ side, role }) => `${titleOf(side)}, at the ${role}`)
    /** @param {string} figure @param {import('../tables.js').Unit} unit @param {string} title */
    const tableOf = (figure, unit, title) => {
      const valuesOf = (/** @type {string} */ name) =>
        columns.map(({ side, role }) => median(run.values(side, name, `${figure} ${role}`)))
      const rows = cases.map((name) => [
        name === 'storm' ? 'connections at all priests' : entryOf(KINDS, name),
        ...valuesOf(name).map((value) => cell(value, unit)),
      ])
      const worst = columns.map((_, at) => Math.max(...cases.map((name) => valuesOf(name)[at] || 0)))
      if (unit === 'ms') rows.push(['**the worst flood**', ...worst.map((value) => cell(value, unit))])
      return table([title, ...head], rows)
    }
    return [
      ...['99th percentile', 'median'].map((figure) => tableOf(figure, 'ms', `${figure} of a \`get\` beside`)),
      tableOf('flood', '/s', 'calls of the flood'),
    ]
  },
}

/**
 * The quiet client shares the priest with the flooder, and beside a flood over HTTP also the door.
 * @param {string} kind @param {Side} side @param {number} decree @param {number} seconds
 */
async function beside(kind, side, decree, seconds) {
  /** @type {Figures} */
  const figures = {}
  for (const role of ROLES) {
    const at = await urlOf(side, role)
    const quiet = await side.connect({ at, learn: false })
    const read = kind.includes('HTTP') ? readerOverHttp(clusterOf(side), at) : () => quiet.get('plan')
    // Over HTTP this opens the connections, a few at a time, since handshakes are another kind of flood.
    for (let open = 8; open <= CONNECTIONS; open += 8) await Promise.all(times(open, read))
    const flooder = kind === 'nothing' ? null : await floodAt(side, at, kind, decree)
    const startedAt = performance.now()
    // It reads every 10 ms, whether or not the read before has ended. Otherwise a long wait would count only once.
    const reads = []
    for (const end = performance.now() + 1_000 * seconds; performance.now() < end; await sleep(10))
      reads.push(timed(() => soon('a get', read(), READ_MS)).catch(() => Number.POSITIVE_INFINITY))
    const ms = await Promise.all(reads)
    const floodedMs = performance.now() - startedAt
    const { done = 0 } = (await flooder?.stop()) ?? {}
    // What the flood has left in the queues would disturb the next measurement.
    await quiet.put('plan', 'ready')
    figures[`99th percentile ${role}`] = [Number(quantile(ms, 0.99)), 'ms']
    figures[`median ${role}`] = [median(ms), 'ms']
    figures[`flood ${role}`] = [(1_000 * Number(done)) / floodedMs, '/s']
  }
  return figures
}

/** @param {Side} side @param {string} at @param {string} kind @param {number} decree */
async function floodAt(side, at, kind, decree) {
  const { cluster, secure } = side
  if (cluster !== undefined) {
    const priests = cluster.names.filter((name) => kind === 'storm' || cluster.urlOf(name) === at)
    return await flood(cluster, kind === 'storm' ? 'connections' : kind, priests, decree)
  }
  const program = join(import.meta.dirname, '../peers/etcd-flooder.js')
  const url = secure?.at[urlsOf(side).indexOf(at)]
  const flooder = new Process([process.execPath, program, kind, `${url}`, `${secure?.ca}`])
  await flooder.line('"flooding"')
  return { stop: () => flooder.stop().then(() => flooder.said.at(-1) ?? {}) }
}

/** The same keys as `stock` writes. @param {Side} side */
const stockEtcd = (side) =>
  withClients(side, async ({ connect }) => {
    const client = await connect()
    await Promise.all(Array.from({ length: 2_000 }, (_, i) => client.put(`items/${i}`, 'x'.repeat(200))))
    await client.put('plan', 'ready')
    return 0
  })

/** @param {ReturnType<typeof clusterOf>} cluster @param {string} url @returns {() => Promise<unknown>} */
function readerOverHttp({ access: { secret, tls } }, url) {
  const agent = new Agent({ ca: `${tls?.ca}`, keepAlive: true, maxSockets: CONNECTIONS })
  const options = { agent, headers: { authorization: `Bearer ${httpToken(`${secret}`)}` } }
  return () =>
    new Promise((done, fail) => {
      get(`${url.replace('wss:', 'https:')}/v1/keys/plan`, options, (answer) => {
        if (answer.statusCode !== 200) fail(new Error(`A get over HTTP has the status ${answer.statusCode}.`))
        answer.resume().on('end', done)
      }).on('error', fail)
    })
}
