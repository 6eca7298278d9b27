import { setTimeout as sleep } from 'node:timers/promises'
import { load } from './measure.js'
import { CLIENTS, IN_FLIGHT } from './report.js'
import { LARGE_VALUE, MEDIUM_VALUE, VALUE } from './values.js'

/**
 * @typedef {object} Load
 * @property {string} title
 * @property {string[]} peers the sides that can run it too
 * @property {number} inFlight of each client
 * @property {number} [clients] 1 by default
 * @property {Function} [operationOf] as for `load` in measure.js; a put by default
 * @property {typeof watchLoneWrites} [run] instead of `operationOf`
 * @property {string} [value] what the baseline writes
 * @property {Keys} [needs] the keys that it reads, which are written first
 *
 * @typedef {{ prefix: string, count: number, value: string }} Keys each is the prefix and a number below the count
 */

const SMALL = { prefix: 'key-', count: 1000, value: VALUE }
const MEDIUM = { prefix: 'medium-', count: 64, value: MEDIUM_VALUE }
const LARGE = { prefix: 'large-', count: 16, value: LARGE_VALUE }

/** As many bytes with nothing to escape. They have keys of their own, so that reads always get documents. */
const lettersFor = ({ prefix, count, value }) => ({
  prefix: prefix.toUpperCase(),
  count,
  value: 'v'.repeat(value.length),
})

/** The pause before a lone write. Priests may hold back an event that closely follows another one. */
const LONE_MS = 30

const freeLocks = (client) => async (n) => (await client.acquire(`lock-${n}`)).release()

const oneLock = (client) => async () => (await (client.queueFor?.('wanted') ?? client.acquire('wanted'))).release()

const puts = ({ prefix, count, value }) => ({
  value,
  operationOf: (client) => (n) => client.put(`${prefix}${n % count}`, value),
})

const reads = (keys) => ({
  needs: keys,
  operationOf: (client) => (n) => client.get(`${keys.prefix}${n % keys.count}`),
})

const firstCopies = (keys) => ({
  needs: keys,
  operationOf: (client) => async () => {
    const size = await (client.copy?.(keys.prefix) ?? mirrorOnce(client, keys.prefix))
    if (size !== keys.count) throw new Error(`A copy of ${keys.prefix} has ${size} keys instead of ${keys.count}.`)
  },
})

async function mirrorOnce(citizen, prefix) {
  const mirror = citizen.mirror({ prefix })
  await mirror.ready
  const { size } = mirror
  mirror.close()
  return size
}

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
  const watcher = await connectToFollower(side, writer)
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

/** Each worker puts a key of its own, and goes on when a watcher at a follower has got the value. */
async function watchLargeWrites(side, [writer], seconds) {
  const { prefix, count, value } = LARGE
  const watcher = await connectToFollower(side, writer)
  const waiting = new Map()
  const onPut = (key) => waiting.get(key)?.()
  const endWatch = await (watcher.watchPuts?.(prefix, onPut) ?? watchPuts(watcher, prefix, onPut))
  const measured = await load([writer], count, seconds, (_, worker) => {
    const key = `${prefix}${worker}`
    return () => Promise.all([new Promise((seen) => waiting.set(key, seen)), writer.put(key, value)])
  })
  await endWatch()
  watcher.close()
  return measured
}

/** Begins after the last write, so that the watcher is sent no state. @returns what ends the watch */
async function watchPuts(citizen, prefix, onPut) {
  const events = citizen.watch({ prefix }, { after: (await citizen.get(prefix)).decree })
  const reading = (async () => {
    for await (const { changes = [] } of events) for (const { key } of changes) onPut(key)
  })()
  return () => Promise.all([events.return(), reading])
}

async function connectToFollower(side, client) {
  const leader = await (side.leader?.() ?? client.status().then(({ president }) => side.urls.get(president)))
  return await side.connect({ at: [...side.urls.values()].find((url) => url !== leader), learn: false })
}

const WRITERS = ['etcd', 'baseline']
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
  'get-256': { title: 'linearizable reads, 256 in flight', peers: ['etcd'], inFlight: 256, ...reads(SMALL) },
  'get-1': { title: 'linearizable reads, one at a time', peers: ['etcd'], inFlight: 1, ...reads(SMALL) },
  ...Object.fromEntries(
    IN_FLIGHT.map((inFlight) => [
      `put-${inFlight}`,
      { title: `puts, ${inFlight} in flight`, peers: WRITERS, inFlight },
    ]),
  ),
  letters: { title: 'puts of 200 letters', peers: [], inFlight: 64, ...puts(lettersFor(SMALL)) },
  'put-clients': { title: `puts by ${CLIENTS} clients, one each`, peers: ['etcd'], clients: CLIENTS, inFlight: 1 },
  cas: { title: '`cas`, 64 in flight', peers: [], inFlight: 64, operationOf: swaps },
  transact: { title: 'transactions of two keys, 64 in flight', peers: [], inFlight: 64, operationOf: transactions },
  medium: { title: 'puts of 4 kB, 64 in flight', peers: WRITERS, inFlight: 64, ...puts(MEDIUM) },
  'letters-medium': { title: 'puts of 4,000 letters', peers: [], inFlight: 64, ...puts(lettersFor(MEDIUM)) },
  large: { title: 'puts of 100 kB, 16 in flight', peers: WRITERS, inFlight: 16, ...puts(LARGE) },
  'letters-large': { title: 'puts of 100,000 letters', peers: [], inFlight: 16, ...puts(lettersFor(LARGE)) },
  'watch-large': {
    title: 'puts of 100 kB that reach a watch at a follower, 16 in flight',
    peers: ['etcd'],
    inFlight: LARGE.count,
    run: watchLargeWrites,
  },
  'get-large': { title: 'linearizable reads of 100 kB, 16 in flight', peers: ['etcd'], inFlight: 16, ...reads(LARGE) },
  'mirror-large': {
    title: "a mirror's first copy of 16 values of 100 kB",
    peers: ['etcd'],
    inFlight: 1,
    ...firstCopies(LARGE),
  },
  mirror: { title: "a mirror's first copy of 1,000 keys", peers: ['etcd'], inFlight: 1, ...firstCopies(SMALL) },
  watch: {
    title: 'latency from a single put to its watch event at a follower',
    peers: [],
    inFlight: 1,
    run: watchLoneWrites,
  },
}

export const PUTS = Object.keys(LOADS).filter((name) => name.startsWith('put-'))
