// packages/priest/test/requests/round-trips.heavy.test.ts pins these counts.
import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { entryOf, inParallel, median, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { urlOf } from '../sides.js'
import { figuresTable } from '../tables.js'

/**
 * @typedef {(client: import('../measure.js').Client) => Promise<unknown>} Call
 * @typedef {object} Tools
 * @property {(role: 'president' | 'follower') => Promise<import('../measure.js').Client>} open connects a client
 * @property {(call: () => Promise<unknown>, calls?: number) => Promise<number>} count gives the median round trips of
 *   calls that are made one by one. If a call gives a number, that is the time up to which it counts.
 * @property {number} roundTripMs
 * @property {number} quietMs a minute, unless the run is tiny
 * @typedef {(tools: Tools) => Promise<number>} Row
 */

/** @type {Call} */
const put = (client) => client.put('key', '0')
/** @type {Call} */
const get = (client) => client.get('key')
/** @type {Call} */
const update = (client) => client.update('key', (value) => `${Number(value ?? 0) + 1}`)
/** @type {Call} */
const lock = (client) => client.lock('free', () => performance.now())
/** @type {Call} */
const lockFive = (client) => client.lock(['a', 'b', 'c', 'd', 'e'], () => {})

/** @type {Record<string, [title: string, Row, unit?: 'count']>} */
const ROWS = {
  put: ['`put` at the president', at('president', put)],
  'put-follower': ['`put` at a follower', at('follower', put)],
  get: ['`get` at the president', at('president', get)],
  'get-follower': ['`get` at a follower', at('follower', get)],
  'get-busy': ['`get` at the president, while others read', getBesideOthers],
  update: ['`update` at the president', at('president', update)],
  'update-follower': ['`update` at a follower', at('follower', update)],
  lock: ['a free lock at the president, until its work begins', at('president', lock)],
  'lock-follower': ['a free lock at a follower, until its work begins', at('follower', lock)],
  'lock-rare': ['a free lock at the president after a quiet minute, until its work begins', rareLock],
  locks: ['a list of 5 free locks at the president, taken and released', at('president', lockFive, 3)],
  'connect-get': ['connecting to a follower, and a `get`', first('follower', get)],
  'connect-put': ['connecting to a follower, and a `put`', first('follower', put)],
  'connect-put-president': ['connecting to the president, and a `put`', first('president', put)],
  'connect-lock': ['connecting to a follower, and a free lock until its work begins', first('follower', lock)],
  'connect-lock-president': [
    'connecting to the president, and a free lock until its work begins',
    first('president', lock),
  ],
  event: ['from a `put` to its event at a follower', putAndEvent],
  updates: ['32 updates of one key by one client, in all', manyUpdates],
  once: ['300 calls of `runOnce` with one name by one client, in all', manyOnce],
  'once-decrees': ['the same in decrees, not round trips', decreesOfManyOnce, 'count'],
  'lock-wanted': ['a lock that 8 clients want, for each grant', wantedLock],
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The round trips of each call, behind proxies that delay every link. The size is a round trip in ms.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(ROWS),
  full: { rounds: 1, size: 60, parallel: 1 },
  tiny: { size: 2 },
  canRun: (side, name) => side !== 'etcd' || !['locks', 'once', 'once-decrees'].includes(name),
  async measure(run) {
    const roundTripMs = run.plan.size
    const quietMs = run.plan.isTiny ? 0 : 60_000
    /** @type {Tools['count']} */
    async function count(call, calls = 7) {
      const took = []
      for (let i = 0; i < (run.plan.isTiny ? 1 : calls); i++) {
        // The pauses differ, so that the calls meet all phases of the heartbeats.
        await sleep(roundTripMs * (3 + i / calls))
        const begin = performance.now()
        const end = await call()
        took.push((typeof end === 'number' ? end : performance.now()) - begin)
      }
      return median(took) / roundTripMs
    }
    const sides = await run.startAll({ roundTripMs })
    for (const name of run.plan.cases) {
      const [title, row, unit = 'trips'] = entryOf(ROWS, name)
      const tripsAt = async (/** @type {import('../measure.js').Side} */ side) => {
        const urls = { president: await urlOf(side, 'president'), follower: await urlOf(side, 'follower') }
        return await row({
          open: (role) => side.connect({ at: urls[role], learn: false }),
          count,
          roundTripMs,
          quietMs,
        })
      }
      const options = {
        cases: [name],
        isTogether: run.plan.parallel > 1,
        stuckMs: 60_000 + quietMs + 5_000 * roundTripMs,
      }
      await run.measureEach(
        async (side) => ({ [title]: [await withClients(entryOf(sides, side), tripsAt), unit] }),
        options,
      )
    }
  },
  tables: (run) => [figuresTable(run, 'round trips of')],
}

/**
 * The call is made once before, so that the client has its connection, its session and its lease.
 * @param {'president' | 'follower'} role @param {Call} call @param {number} [calls] @returns {Row}
 */
function at(role, call, calls) {
  return async ({ open, count }) => {
    const client = await open(role)
    await call(client)
    return await count(() => call(client), calls)
  }
}

/** Each call is the first of a new client. @param {'president' | 'follower'} role @param {Call} call @returns {Row} */
function first(role, call) {
  return ({ open, count }) => count(() => open(role).then(call), 5)
}

/** @param {Tools} tools */
async function getBesideOthers({ open, count, roundTripMs }) {
  const [client, other] = await Promise.all([open('president'), open('president')])
  const reads = [get(client), get(other)]
  await Promise.all(reads)
  const timer = setInterval(() => reads.push(get(other)), Math.max(5, roundTripMs / 4))
  const trips = await count(() => get(client), 15).finally(() => clearInterval(timer))
  await Promise.all(reads)
  return trips
}

/** @param {Tools} tools */
async function putAndEvent({ open, count }) {
  const [writer, watcher] = await Promise.all([open('president'), open('follower')])
  const events = new EventEmitter()
  await put(writer)
  const end = await watcher.watchPuts('key', () => events.emit('put', performance.now()), await watcher.position())
  return await count(async () => {
    const [[arrivedAt]] = await Promise.all([once(events, 'put'), put(writer)])
    return arrivedAt
  }).finally(end)
}

/** @param {Tools} tools */
async function manyUpdates({ open, count }) {
  const client = await open('president')
  await Promise.all([put(client), update(client), update(client)])
  return await count(() => Promise.all(times(32, () => update(client))), 1)
}

/** A client gives up its idle lease meanwhile, and has to begin another. @param {Tools} tools */
async function rareLock({ open, roundTripMs, quietMs }) {
  const clients = await Promise.all(times(5, () => open('president')))
  const tripsOf = async (/** @type {import('../measure.js').Client} */ client, /** @type {number} */ i) => {
    await client.lock(`rare/${i}`, () => {})
    await sleep(quietMs + 10 * i * roundTripMs)
    const begin = performance.now()
    return ((await client.lock(`rare/${i}`, () => performance.now())) - begin) / roundTripMs
  }
  return median(await Promise.all(clients.map(tripsOf)))
}

let onceNames = 0

/** An earlier lock has opened the client's session. @param {Tools['open']} open */
async function prepareOnce(open) {
  const [client, name] = [await open('president'), `token/${++onceNames}`]
  await lock(client)
  return { client, burst: () => Promise.all(times(300, () => client.runOnce(name, () => 'fresh'))) }
}

/** @param {Tools} tools */
async function manyOnce({ open, count }) {
  return await count((await prepareOnce(open)).burst, 1)
}

/** @param {Tools} tools */
async function decreesOfManyOnce({ open }) {
  const { client, burst } = await prepareOnce(open)
  const before = await client.position()
  await burst()
  return (await client.position()) - before
}

/** @param {Tools} tools */
async function wantedLock({ open, count }) {
  const clients = await Promise.all(times(8, (i) => open(i % 3 === 0 ? 'president' : 'follower')))
  await Promise.all(clients.map((client, i) => client.lock(`own/${i}`, () => {})))
  /** @type {Call} */
  const thrice = (client) => inParallel(3, 1, async () => (await client.queueFor('wanted')).release())
  return (await count(() => Promise.all(clients.map(thrice)), 1)) / (3 * clients.length)
}
