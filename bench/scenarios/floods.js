// @ts-check
import { Agent, get } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { httpToken } from '@paxon/messenger'
import { soon } from '../../testing/eventually.js'
import { quantile } from '../../testing/figures.js'
import { FLOODS, flood, stock } from '../../testing/processes/floods.js'
import { entryOf, median, timed, times } from '../measure.js'
import { clusterOf, urlOf } from '../sides.js'
import { cell, table, titleOf } from '../tables.js'
import { withClients } from '../turns.js'

/** @import { Figures, Scenario } from '../turns.js' */

const KINDS = Object.fromEntries(['nothing', 'storm', ...FLOODS].map((kind) => [kind.replaceAll(' ', '-'), kind]))
const ROLES = /** @type {const} */ (['president', 'follower'])
/** Of the quiet client over HTTP, where each carries one request at a time. */
const CONNECTIONS = 64
/** A read that takes longer counts as timed out, as with the default deadline of a client. */
const READ_MS = 10_000

/** @type {Scenario} */
export const scenario = {
  about: "A quiet client's get beside each kind of flood. A storm is the flood of connections at all priests.",
  sides: ['serve', 'against'],
  cases: Object.keys(KINDS),
  full: { rounds: 1, seconds: 5 },
  tiny: { seconds: 0.1, cases: 'nothing,lists' },
  async measure(run) {
    const sides = await run.startAll({ restart: true })
    /** @type {Record<string, number>} */
    const decrees = {}
    for (const [name, side] of Object.entries(sides)) decrees[name] = await stock(clusterOf(side))
    // The order of FLOODS matters, so each has all its rounds before the next one begins.
    for (const [name, kind] of Object.entries(KINDS).filter(([name]) => run.plan.cases.includes(name))) {
      const measure = (/** @type {string} */ side) =>
        withClients(entryOf(sides, side), (system) => beside(kind, system, entryOf(decrees, side), run.plan.seconds))
      await run.inTurns(measure, { cases: [name] })
    }
  },
  tables(run) {
    const { cases, sides } = run.plan
    const columns = sides.flatMap((side) => ROLES.map((role) => ({ side, role })))
    const head = columns.map(({ side, role }) => `${titleOf(side)}, at the ${role}`)
    return ['99th percentile', 'median'].map((figure) => {
      const rows = cases.map((name) => [
        name === 'storm' ? 'connections at all priests' : entryOf(KINDS, name),
        ...columns.map(({ side, role }) => cell(median(run.values(side, name, `${figure} ${role}`)), 'ms')),
      ])
      return table([`${figure} of a \`get\` beside`, ...head], rows)
    })
  },
}

/**
 * The quiet client shares the priest with the flooder, and beside a flood over HTTP also the door.
 * @param {string} kind @param {import('../measure.js').Side} side @param {number} decree @param {number} seconds
 */
async function beside(kind, side, decree, seconds) {
  const cluster = clusterOf(side)
  /** @type {Figures} */
  const figures = {}
  for (const role of ROLES) {
    const at = await urlOf(side, role)
    const quiet = await side.connect({ at, learn: false })
    const read = kind.includes('HTTP') ? readerOverHttp(cluster, at) : () => quiet.get('plan')
    // Over HTTP this opens the connections, a few at a time, since handshakes are another kind of flood.
    for (let open = 8; open <= CONNECTIONS; open += 8) await Promise.all(times(open, read))
    const priests = cluster.names.filter((name) => kind === 'storm' || cluster.urlOf(name) === at)
    const flooder =
      kind === 'nothing' ? null : await flood(cluster, kind === 'storm' ? 'connections' : kind, priests, decree)
    // It reads every 10 ms, whether or not the read before has ended. Otherwise a long wait would count only once.
    const reads = []
    for (const end = performance.now() + 1_000 * seconds; performance.now() < end; await sleep(10))
      reads.push(timed(() => soon('a get', read(), READ_MS)).catch(() => Number.POSITIVE_INFINITY))
    const ms = await Promise.all(reads)
    await flooder?.stop()
    // What the flood has left in the queues would disturb the next turn.
    await quiet.put('plan', 'ready')
    figures[`99th percentile ${role}`] = [Number(quantile(ms, 0.99)), 'ms']
    figures[`median ${role}`] = [median(ms), 'ms']
  }
  return figures
}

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
