import { setTimeout as sleep } from 'node:timers/promises'
import { keyOf, VALUE } from './measure.js'
import { CLIENTS, IN_FLIGHT } from './report.js'

/**
 * @typedef {object} Load
 * @property {string} title
 * @property {string[]} peers the sides that can run it too
 * @property {number} inFlight of each client
 * @property {number} [clients] 1 by default
 * @property {Function} [operationOf] as for `load` in measure.js; a put by default
 * @property {typeof watchLoneWrites} [run] instead of `operationOf`
 */

const LARGE_VALUE = 'v'.repeat(100 * 1024)
/** The pause before a lone write. Priests may hold back an event that closely follows another one. */
const LONE_MS = 30

const freeLocks = (client) => async (n) => (await client.acquire(`lock-${n}`)).release()

const oneLock = (client) => async () => (await (client.queueFor?.('wanted') ?? client.acquire('wanted'))).release()

const reads = (client) => (n) => client.get(keyOf(n))

/** Each worker has a key of its own, so all conditions hold. */
function swaps(client, worker) {
  const key = `swapped-${worker}`
  let last
  return async () => {
    last = await (last ? client.cas(key, { ifVersion: last.version, to: VALUE }) : client.put(key, VALUE))
    if (last.ok === false) throw new Error(`The cas of ${key} has failed.`)
  }
}

/** One condition and two puts. */
function transactions(client, worker) {
  const key = `first-${worker}`
  const then = [key, `second-${worker}`].map((put) => ({ put, value: VALUE }))
  let last
  return async () => {
    last = await client.transact({ if: last ? [{ key, version: last.decree }] : [], then })
    if (!last.ok) throw new Error(`The transaction of ${key} has failed.`)
  }
}

/**
 * Writes at the president, and watches at another priest. Both times run from the call of `put`.
 *
 * @returns {Promise<import('./measure.js').Measured & { eventsMs: number[] }>}
 */
async function watchLoneWrites(side, [writer], seconds) {
  const { president } = await writer.status()
  const [, at] = [...side.urls].find(([name]) => name !== president)
  const watcher = await side.connect({ at, learn: false })
  const events = watcher.watch({ key: 'watched' })[Symbol.asyncIterator]()
  await events.next()
  const nextChange = async () => {
    const { value } = await events.next()
    if (value.kind !== 'change') await nextChange()
  }
  const latenciesMs = []
  const eventsMs = []
  const begin = performance.now()
  do {
    await sleep(LONE_MS)
    const sentAt = performance.now()
    const timed = async (promise, times) => {
      await promise
      times.push(performance.now() - sentAt)
    }
    await Promise.all([timed(writer.put('watched', VALUE), latenciesMs), timed(nextChange(), eventsMs)])
  } while (performance.now() - begin < seconds * 1000)
  watcher.close()
  const decrees = eventsMs.length
  return { perSecond: (decrees / (performance.now() - begin)) * 1000, decrees, latenciesMs, eventsMs }
}

const LOCKERS = ['redlock', 'etcd']

/** By the names that `--loads` takes. @type {Record<string, Load>} */
export const LOADS = {
  'lock-64': {
    title: 'uncontended locks, 64 in flight by 8 clients',
    peers: LOCKERS,
    clients: 8,
    inFlight: 8,
    operationOf: freeLocks,
  },
  'lock-1': { title: 'uncontended locks, one at a time', peers: LOCKERS, inFlight: 1, operationOf: freeLocks },
  'lock-wanted': {
    title: 'one lock, contended by 8 clients',
    peers: ['etcd'],
    clients: 8,
    inFlight: 1,
    operationOf: oneLock,
  },
  'get-256': { title: 'linearizable reads, 256 in flight', peers: ['etcd'], inFlight: 256, operationOf: reads },
  'get-1': { title: 'linearizable reads, one at a time', peers: ['etcd'], inFlight: 1, operationOf: reads },
  ...Object.fromEntries(
    IN_FLIGHT.map((inFlight) => [
      `put-${inFlight}`,
      { title: `puts, ${inFlight} in flight`, peers: ['etcd', 'baseline'], inFlight },
    ]),
  ),
  'put-clients': { title: `puts by ${CLIENTS} clients, one each`, peers: ['etcd'], clients: CLIENTS, inFlight: 1 },
  cas: { title: '`cas`, 64 in flight', peers: [], inFlight: 64, operationOf: swaps },
  transact: { title: 'transactions of two keys, 64 in flight', peers: [], inFlight: 64, operationOf: transactions },
  large: {
    title: 'values of 100 KiB, 16 in flight',
    peers: ['etcd'],
    inFlight: 16,
    operationOf: (client, worker) => () => client.put(`large-${worker}`, LARGE_VALUE),
  },
  watch: {
    title: 'latency from a single put to its watch event at a follower',
    peers: [],
    inFlight: 1,
    run: watchLoneWrites,
  },
}

export const PUTS = Object.keys(LOADS).filter((name) => name.startsWith('put-'))
