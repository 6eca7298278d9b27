import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../testing/eventually.js'
import { signal } from '../../testing/processes/machine.js'
import { entryOf, keyOf, median, sum, timed, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf, urlOf, urlsOf } from '../sides.js'
import { cell, table, titleOf } from '../tables.js'
import { VALUE } from '../values.js'

/** @import { Client, Side } from '../measure.js' */
/** @import { Figures, Plan, Scenario } from '../rounds.js' */
/** @typedef {[role: 'president' | 'follower', begin: NodeJS.Signals, end?: NodeJS.Signals]} Fault */

const WRITERS = 8
const IN_FLIGHT = 8
const TTL_MS = 3_000
/** The load runs for this time before each fault. */
const LEAD_MS = 300
/** How often the watched key is written. */
const TICK_MS = 20
/** etcd drops writes while it has no leader. So its clients repeat them after this time, as soon as ours probe. */
const ETCD_RETRY_MS = 200

/** A killed priest is started again, as by systemd. @type {Record<string, Fault>} */
const FAULTS = {
  'president-frozen': ['president', 'SIGSTOP', 'SIGCONT'],
  'president-disconnected': ['president', 'SIGUSR2', 'SIGUSR2'],
  'president-killed': ['president', 'SIGKILL'],
  'follower-frozen': ['follower', 'SIGSTOP', 'SIGCONT'],
  'follower-killed': ['follower', 'SIGKILL'],
}

/** @type {Scenario} */
export const scenario = {
  about:
    'What clients notice when one of three priests fails under load. The size is the number of locks, and CASE=N sets their ttlMs.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(FAULTS),
  full: { rounds: 5, seconds: TTL_MS / 1_000, size: 60 },
  tiny: { seconds: 0.2, size: 2, cases: 'president-frozen,follower-killed' },
  isBare: true,
  canRun: (side, name) => side !== 'etcd' || name === 'president-frozen',
  async measure(run) {
    const sides = await run.startAll({ restart: true })
    await run.measureEach((name, given) => {
      const [fault = '', ttlMs = TTL_MS] = given.split('=')
      return withClients(entryOf(sides, name), (side) =>
        side.cluster ? failOnce(side, entryOf(FAULTS, fault), run.plan, Number(ttlMs)) : freezeLeader(side),
      )
    })
  },
  tables(run) {
    const rows = run.pairs().map(({ side, name }) => {
      const of = (/** @type {string} */ figure) => run.values(side, name, figure)
      const pauses = [median(of('typical')), Math.max(...of('worst')), median(of('watch'))]
      return [
        `${name.replace('-', ' ')}${side === 'serve' ? '' : ` (${titleOf(side)})`}`,
        `${of('typical').length}`,
        ...pauses.map((ms) => cell(ms / 1_000, 's')),
        side === 'etcd' ? '' : `${sum(of('lost'))} of ${of('lost').length * run.plan.size}`,
      ]
    })
    const pauses = ['typical pause in writes', 'worst pause in writes', 'typical pause in the watch']
    return [
      table(
        ['fault', 'trials', ...pauses, 'locks lost'],
        rows.filter(([, trials]) => trials !== '0'),
      ),
    ]
  },
}

/**
 * One fault, with new clients. It lasts for `seconds`, and until all writes and the watch have gone on. It fails if a
 * write is not counted exactly once.
 * @param {Side} side @param {Fault} fault @param {Plan} plan @param {number} ttlMs @returns {Promise<Figures>}
 */
async function failOnce(side, [role, begin, end], { size, seconds }, ttlMs) {
  const cluster = clusterOf(side)
  const victim = await urlOf(side, role)
  const pid = Number(cluster.priests.find(({ url }) => url === victim)?.pid)
  const [one = '', other = ''] = cluster.urls.filter((url) => url !== victim)
  const orders = [
    [victim, one, other],
    [one, victim, other],
    [other, one, victim],
  ]
  // Every second client stays with its first priest instead of moving to the president.
  const connect = (/** @type {number} */ n) =>
    side.connect({ at: orders[n % 3] ?? [], spread: false, learn: n % 2 === 0 })
  const counter = randomUUID()
  // The holders begin one after the other, so the fault meets them in all phases between two renewals.
  const hold = async (/** @type {number} */ n) => {
    await sleep((n / size) * (ttlMs / 3))
    return await (await connect(n)).acquire(`${counter}/${n}`, { ttlMs })
  }
  const locks = await Promise.all(times(size, hold))
  const reader = await connect(0)
  const endWatch = await startWatch(await connect(0), reader)
  const endWrites = startWrites(await Promise.all(times(WRITERS, connect)), (client) => client.increment(counter))
  await sleep(LEAD_MS)
  signal(pid, begin)
  await sleep(1_000 * seconds)
  const [{ count, pauses }, watchMs] = await Promise.all([endWrites(), endWatch()]).finally(
    () => end && signal(pid, end),
  )
  const lost = locks.filter((lock) => lock.signal.aborted).length
  await cluster.president()
  await cluster.settled()
  const { value } = await reader.get(counter)
  if (Number(value) !== count) throw new Error(`${count} increments have counted to ${value}.`)
  return { ...pauses, watch: [watchMs, 'ms'], lost: [lost, 'count'] }
}

/** The clients use the two other members, which spares them the search for one that answers. @param {Side} etcd */
async function freezeLeader(etcd) {
  const leader = await urlOf(etcd, 'president')
  const pid = Number(etcd.pids[urlsOf(etcd).indexOf(leader)])
  const others = urlsOf(etcd).filter((url) => url !== leader)
  const clients = await Promise.all(others.flatMap((at) => times(WRITERS / 2, () => etcd.connect({ at }))))
  const endWrites = startWrites(clients, (client, n) =>
    eventually('a put at etcd', () => {
      const late = sleep(ETCD_RETRY_MS, false)
      return Promise.race([client.put(keyOf(n), VALUE).catch(() => late), late])
    }),
  )
  await sleep(LEAD_MS)
  signal(pid, 'SIGSTOP')
  await sleep(ETCD_RETRY_MS)
  const { pauses } = await endWrites().finally(() => signal(pid, 'SIGCONT'))
  await sleep(LEAD_MS)
  return pauses
}

/**
 * Repeats writes without a pause, and notes the longest of each client.
 * @param {Client[]} clients @param {(client: Client, n: number) => Promise<unknown>} write
 * @returns {() => Promise<{ count: number, pauses: Figures }>} ends them
 */
function startWrites(clients, write) {
  let count = 0
  let isOver = false
  const repeat = async (/** @type {Client} */ client) => {
    let longest = 0
    while (!isOver) longest = Math.max(longest, await timed(() => write(client, count++)))
    return longest
  }
  const all = Promise.all(clients.map((client) => Promise.all(times(IN_FLIGHT, () => repeat(client)))))
  return async () => {
    isOver = true
    const longest = (await all).map((ofClient) => Math.max(...ofClient))
    return { count, pauses: { typical: [median(longest), 'ms'], worst: [Math.max(...longest), 'ms'] } }
  }
}

/**
 * Watches a key that another client keeps writing.
 * @param {Client} watcher @param {Client} writer
 * @returns {Promise<() => Promise<number>>} ends with the next event, and gives the longest time without one in ms
 */
async function startWatch(watcher, writer) {
  const after = await writer.position()
  let [lastAt, endAt, longest] = [performance.now(), Number.POSITIVE_INFINITY, 0]
  const onPut = () => {
    longest = Math.max(longest, performance.now() - lastAt)
    lastAt = performance.now()
  }
  const end = await watcher.watchPuts('tick', onPut, after)
  const ticks = (async () => {
    while (lastAt < endAt) await Promise.all([writer.increment('tick'), sleep(TICK_MS)])
  })()
  return async () => {
    endAt = performance.now()
    await ticks.finally(end)
    return longest
  }
}
