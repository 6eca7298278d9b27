import { randomUUID } from 'node:crypto'
import { httpToken } from '@paxon/messenger'
import { httpCaller } from '../http-caller.js'
import { cpuTimeOf, entryOf, inParallel, keyOf, timed, times } from '../measure.js'
import { urlOf, urlsOf } from '../sides.js'
import { VALUE } from '../values.js'

const KEYS = 100

/** @type {Record<string, { title: string, call: 'put' | 'keyedPut' | 'get', callers: number }>} */
const CASES = {
  'put-1': { title: 'puts, one at a time', call: 'put', callers: 1 },
  'put-64': { title: 'puts by 64 callers', call: 'put', callers: 64 },
  'keyed-put-1': { title: 'puts with an Idempotency-Key, one at a time', call: 'keyedPut', callers: 1 },
  'keyed-put-64': { title: 'puts with an Idempotency-Key by 64 callers', call: 'keyedPut', callers: 64 },
  'get-1': { title: 'linearizable reads, one at a time', call: 'get', callers: 1 },
  'get-64': { title: 'linearizable reads by 64 callers', call: 'get', callers: 64 },
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: "Puts and reads over HTTPS on kept connections to the leader, beside etcd's JSON gateway.",
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(CASES),
  full: { rounds: 5, seconds: 1, 'warm-up': 10 },
  tiny: { seconds: 0.1 },
  isBare: true,
  async measure(run) {
    /** @type {Record<string, Awaited<ReturnType<typeof clientOf>>>} */
    const clients = {}
    for (const [name, side] of Object.entries(await run.startAll())) {
      const client = await run.started(clientOf(side))
      await inParallel(KEYS, 64, client.put)
      const seconds = run.plan['warm-up'] / Object.keys(CASES).length
      for (const { call, callers } of Object.values(CASES)) await callsIn(client[call], callers, seconds)
      clients[name] = client
    }
    await run.measureEach(async (side, name) => {
      const { title, call, callers } = entryOf(CASES, name)
      const client = entryOf(clients, side)
      const cpuBefore = cpuTimeOf(client.pids)
      const { count, ms } = await callsIn(client[call], callers, run.plan.seconds)
      return {
        [title]: [(1_000 * count) / ms, '/s'],
        [`${title}: the servers' CPU time for each`]: [(cpuTimeOf(client.pids) - cpuBefore) / count, 'µs'],
      }
    })
  },
}

/** @param {(n: number) => Promise<unknown>} call @param {number} callers @param {number} seconds */
async function callsIn(call, callers, seconds) {
  const end = performance.now() + 1_000 * seconds
  let count = 0
  const repeat = async () => {
    while (performance.now() < end) await call(count++ % KEYS)
  }
  const ms = await timed(() => Promise.all(times(callers, repeat)))
  return { count, ms }
}

/** Both systems get JSON by POST through the same code. @param {import('../measure.js').Side} side */
async function clientOf(side) {
  const { cluster, secure } = side
  const leader = await urlOf(side, 'president')
  const url = secure?.at[urlsOf(side).indexOf(leader)] ?? leader.replace('wss:', 'https:')
  const headers = cluster ? { authorization: `Bearer ${httpToken(`${cluster.access.secret}`)}` } : {}
  const [put, get] = cluster ? ['v1/put', 'v1/get'] : ['v3/kv/put', 'v3/kv/range']
  const encoded = (/** @type {string} */ plain) => (cluster ? plain : Buffer.from(plain).toString('base64'))
  const { post, stop } = httpCaller(url, `${secure?.ca ?? cluster?.access.tls?.ca}`, headers)
  const entry = (/** @type {number} */ n) => ({ key: encoded(keyOf(n)), value: encoded(VALUE) })
  return {
    put: (/** @type {number} */ n) => post(put, entry(n)),
    // etcd ignores the header.
    keyedPut: (/** @type {number} */ n) => post(put, entry(n), { 'idempotency-key': randomUUID() }),
    get: (/** @type {number} */ n) => post(get, { key: encoded(keyOf(n)) }),
    stop,
    pids: side.pids,
  }
}
