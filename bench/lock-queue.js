import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Citizen } from '@paxon/citizen'
import { runOnProduct } from './product.js'
import { quantile } from './report.js'

/**
 * Measures how often a second one lock changes hands, with a short queue and with a long one. Each holder gives the
 * lock back at once and waits again, so the queue keeps its length.
 * `node bench/lock-queue.js` takes about a minute.
 */
const { values } = parseArgs({
  options: {
    waiters: { type: 'string', default: '10000' },
    citizens: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '5' },
    'ttl-ms': { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '3' },
  },
})
const [LONG, CITIZENS, SECONDS, ROUNDS] = [values.waiters, values.citizens, values.seconds, values.rounds].map(Number)
/** A machine that is busy with other work needs a longer one, or the waiters lose their leases while they queue up. */
const TTL_MS = Number(values['ttl-ms'])
const SHORT = 10
const PATIENCE_MS = 120_000

async function grantsPerSecond(at, name, waiters) {
  const connect = () => Citizen.connect({ at, deadlineMs: PATIENCE_MS })
  const [gate, ...citizens] = await Promise.all(Array.from({ length: 1 + CITIZENS }, connect))
  const closed = await gate.acquire(name)
  let grants = 0
  let isOver = false
  const contend = async (citizen) => {
    while (!isOver) await citizen.lock(name, () => grants++, { ttlMs: TTL_MS })
  }
  const failed = Promise.all(Array.from({ length: waiters }, (_, i) => contend(citizens[i % CITIZENS])))
  try {
    const pause = (ms) => Promise.race([setTimeout(ms), failed])
    const end = performance.now() + PATIENCE_MS
    while ((await gate.lockStatus(name)).waitingCount < waiters) {
      if (performance.now() > end) throw new Error(`${waiters} waiters have not queued up in ${PATIENCE_MS} ms`)
      await pause(100)
    }
    await closed.release()
    await pause(1_000)
    const [before, begin] = [grants, performance.now()]
    await pause(SECONDS * 1_000)
    return ((grants - before) / (performance.now() - begin)) * 1_000
  } finally {
    isOver = true
    failed.catch(() => {})
    await Promise.all([gate, ...citizens].map((citizen) => citizen[Symbol.asyncDispose]()))
  }
}

await runOnProduct(async (product) => {
  const at = [...product.urls.values()]
  const rounds = []
  for (let round = 0; round < ROUNDS; round++) {
    const short = await grantsPerSecond(at, `short-${round}`, SHORT)
    const long = await grantsPerSecond(at, `long-${round}`, LONG)
    rounds.push(long / short)
    console.log(`grants a second: ${short.toFixed(0)} with ${SHORT} waiters, ${long.toFixed(0)} with ${LONG}`)
  }
  const share = quantile(rounds, 0.5)
  console.log(`the long queue reaches ${share.toFixed(2)} of the short one in the median`)
})
