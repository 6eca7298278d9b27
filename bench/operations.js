// What the clients of the scenario `loads` do.
import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { keyOf, load, timed } from './measure.js'
import { urlOf } from './sides.js'
import { LARGE_VALUE, MEDIUM_VALUE, VALUE } from './values.js'

/** @import { Client, Measured, OperationOf, Side } from './measure.js' */
/**
 * @typedef {{ prefix: string, count: number, value: string }} Keys each is the prefix and a number below the count
 * @typedef {(side: Side, clients: Client[], seconds: number) => Promise<Measured>} RunLoad
 * @typedef {object} Load
 * @property {string} title
 * @property {string[]} beside the peers that can run it too
 * @property {number} inFlight of each client
 * @property {number} [clients] 1 by default
 * @property {OperationOf} [operationOf] a put by default
 * @property {RunLoad} [run] instead of `operationOf`
 * @property {string} [value] what the baseline writes
 * @property {Keys} [needs] the keys that it reads, which are written first
 */

const SMALL = { prefix: 'key-', count: 1000, value: VALUE }
const MEDIUM = { prefix: 'medium-', count: 64, value: MEDIUM_VALUE }
const LARGE = { prefix: 'large-', count: 16, value: LARGE_VALUE }

const SERVICE = z.object({ id: z.number(), name: z.string(), on: z.boolean() })
const DOCUMENT = z.object({ services: z.array(SERVICE), note: z.string() })
/** The pause before a lone write. Priests may hold back an event that closely follows another one. */
const LONE_MS = 30
const WRITERS = ['etcd', 'baseline']
const LOCKERS = ['redlock', 'etcd']

/** @type {Record<string, Load>} */
export const LOADS = {
  'lock-64': {
    title: 'uncontended locks, 64 in flight by 8 clients',
    beside: LOCKERS,
    clients: 8,
    inFlight: 8,
    operationOf: freeLocks,
  },
  'lock-1': { title: 'uncontended locks, one at a time', beside: LOCKERS, inFlight: 1, operationOf: freeLocks },
  'lock-wanted': {
    title: 'one lock, contended by 8 clients',
    beside: ['etcd'],
    clients: 8,
    inFlight: 1,
    operationOf: oneLock,
  },
  'update-32': { title: 'updates of one key, 32 in flight', beside: ['etcd'], inFlight: 32, operationOf: updates },
  'update-wanted': {
    title: 'updates of one key, 4 in flight by each of 8 clients',
    beside: ['etcd'],
    clients: 8,
    inFlight: 4,
    operationOf: updates,
  },
  'get-256': {
    title: 'linearizable reads, 256 in flight',
    beside: ['etcd'],
    inFlight: 256,
    ...reads(SMALL),
  },
  'get-1': { title: 'linearizable reads, one at a time', beside: ['etcd'], inFlight: 1, ...reads(SMALL) },
  'put-1': { title: 'puts, 1 in flight', beside: WRITERS, inFlight: 1 },
  'put-64': { title: 'puts, 64 in flight', beside: WRITERS, inFlight: 64 },
  'put-256': { title: 'puts, 256 in flight', beside: WRITERS, inFlight: 256 },
  'one-key': { title: 'puts of one key, 64 in flight', beside: [], inFlight: 64, ...puts({ ...SMALL, count: 1 }) },
  letters: { title: 'puts of 200 letters', beside: [], inFlight: 64, ...puts(lettersFor(SMALL)) },
  'put-clients': { title: 'puts by 256 clients, one each', beside: ['etcd'], clients: 256, inFlight: 1 },
  cas: { title: '`cas`, 64 in flight', beside: [], inFlight: 64, operationOf: swaps },
  transact: {
    title: 'transactions of two keys, 64 in flight',
    beside: [],
    inFlight: 64,
    operationOf: transactions,
  },
  atomically: {
    title: '`atomically` on one key each, 64 in flight',
    beside: [],
    inFlight: 64,
    operationOf: atomicAdds,
  },
  'atomically-1': { title: '`atomically`, one at a time', beside: [], inFlight: 1, operationOf: atomicAdds },
  typed: { title: 'typed puts, 64 in flight', beside: [], inFlight: 64, operationOf: typedPuts },
  expiry: { title: 'puts with a TTL, 64 in flight', beside: [], inFlight: 64, operationOf: expiringPuts },
  medium: {
    title: 'puts of 4 kB, 64 in flight',
    beside: WRITERS,
    inFlight: 64,
    ...puts(MEDIUM),
  },
  'letters-medium': { title: 'puts of 4,000 letters', beside: [], inFlight: 64, ...puts(lettersFor(MEDIUM)) },
  large: { title: 'puts of 100 kB, 16 in flight', beside: WRITERS, inFlight: 16, ...puts(LARGE) },
  'letters-large': { title: 'puts of 100,000 letters', beside: [], inFlight: 16, ...puts(lettersFor(LARGE)) },
  'watch-large': {
    title: 'puts of 100 kB that reach a watch at a follower, 16 in flight',
    beside: ['etcd'],
    inFlight: LARGE.count,
    run: watchLargeWrites,
  },
  'get-large': { title: 'linearizable reads of 100 kB, 16 in flight', beside: ['etcd'], inFlight: 16, ...reads(LARGE) },
  'mirror-large': {
    title: "a mirror's first copy of 16 values of 100 kB",
    beside: ['etcd'],
    inFlight: 1,
    ...firstCopies(LARGE),
  },
  mirror: { title: "a mirror's first copy of 1,000 keys", beside: ['etcd'], inFlight: 1, ...firstCopies(SMALL) },
  watch: {
    title: 'latency from a single put to its watch event at a follower',
    beside: [],
    inFlight: 1,
    run: watchLoneWrites,
  },
}

/** As many bytes with nothing to escape. They have their own keys, so that reads get documents. @param {Keys} keys */
function lettersFor({ prefix, count, value }) {
  return { prefix: prefix.toUpperCase(), count, value: 'v'.repeat(value.length) }
}

/** @param {Keys} keys @returns {Partial<Load>} */
function puts({ prefix, count, value }) {
  return { value, operationOf: (client) => (n) => client.put(`${prefix}${n % count}`, value) }
}

/** @param {Keys} keys @returns {Partial<Load>} */
function reads(keys) {
  return { needs: keys, operationOf: (client) => (n) => client.get(`${keys.prefix}${n % keys.count}`) }
}

/** @param {Keys} keys @returns {Partial<Load>} */
function firstCopies(keys) {
  return {
    needs: keys,
    operationOf: (client) => async () => {
      const size = await client.copy(keys.prefix)
      if (size !== keys.count) throw new Error(`A copy of ${keys.prefix} has ${size} keys instead of ${keys.count}.`)
    },
  }
}

/** @type {OperationOf} */
function freeLocks(client) {
  return async (n) => (await client.acquire(`lock-${n}`)).release()
}

/** @type {OperationOf} */
function oneLock(client) {
  return async () => (await client.queueFor('wanted')).release()
}

/** @type {OperationOf} */
function updates(client) {
  return () => client.update('counter', (value) => `${Number(value ?? 0) + 1}`)
}

/** @type {OperationOf} */
function atomicAdds(client, worker) {
  const key = `added-${worker}`
  return () => client.atomically(async (tx) => tx.put(key, `${Number((await tx.get(key)).value) + 1}`))
}

/** @type {OperationOf} */
function typedPuts(client) {
  const [documents, document] = [client.json('typed-', DOCUMENT), JSON.parse(VALUE)]
  return (n) => documents.put(keyOf(n), document)
}

/** The keys outlive the run, so that no other load pays for deleting them. @type {OperationOf} */
function expiringPuts(client) {
  return (n) => client.put(`expiring-${n % SMALL.count}`, VALUE, { ttlMs: 86_400_000 })
}

/** Each worker has a key of its own, so all conditions hold. @type {OperationOf} */
function swaps(client, worker) {
  const key = `swapped-${worker}`
  let ifVersion = 0
  return async () => {
    const answer = await (ifVersion ? client.cas(key, { ifVersion, to: VALUE }) : client.put(key, VALUE))
    if ('ok' in answer && !answer.ok) throw new Error(`The cas of ${key} has failed.`)
    ifVersion = answer.version
  }
}

/** One condition and two puts. @type {OperationOf} */
function transactions(client, worker) {
  const key = `first-${worker}`
  const then = [key, `second-${worker}`].map((put) => ({ put, value: VALUE }))
  let version = 0
  return async () => {
    const { ok, decree } = await client.transact({ if: version ? [{ key, version }] : [], then })
    if (!ok) throw new Error(`The transaction of ${key} has failed.`)
    version = decree
  }
}

/** Both times run from the call of `put`. @type {RunLoad} */
async function watchLoneWrites(side, clients, seconds) {
  const { events, end } = await watchAtFollower(side, 'watched')
  /** @type {[putMs: number, eventMs: number][]} */
  const pairs = []
  const measured = await load(clients, 1, seconds, (writer) => async () => {
    await sleep(LONE_MS)
    const event = timed(() => once(events, 'watched'))
    pairs.push([await timed(() => writer.put('watched', VALUE)), await event])
  }).finally(end)
  return { ...measured, latenciesMs: pairs.map(([ms]) => ms), eventsMs: pairs.map(([, ms]) => ms) }
}

/** Each worker puts a key of its own, and goes on when the watcher has got the value. @type {RunLoad} */
async function watchLargeWrites(side, clients, seconds) {
  const { prefix, count, value } = LARGE
  const { events, end } = await watchAtFollower(side, prefix)
  return await load(clients, count, seconds, (writer, worker) => {
    const key = `${prefix}${worker}`
    return () => Promise.all([once(events, key), writer.put(key, value)])
  }).finally(end)
}

/** Emits the key of each later put. @param {Side} side @param {string} prefix */
async function watchAtFollower(side, prefix) {
  const watcher = await side.connect({ at: await urlOf(side, 'follower'), learn: false })
  const events = new EventEmitter().setMaxListeners(0)
  return { events, end: await watcher.watchPuts(prefix, (key) => events.emit(key), await watcher.position()) }
}
