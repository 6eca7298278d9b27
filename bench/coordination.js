import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { Citizen } from '@paxon/citizen'
import { runOnProduct } from './product.js'
import { quantile } from './report.js'
import { FILLER } from './values.js'

/**
 * Measures locks, watches and lists of three priests: docs/internals/BENCHMARKS.md has the results.
 * `node bench/coordination.js [--keys 1000000] [--seconds 10]` takes about a minute.
 */
const { values } = parseArgs({
  options: { keys: { type: 'string', default: '1000000' }, seconds: { type: 'string', default: '10' } },
})
const ROUNDS = 500
const CONTENDERS = 20
const WORK_MS = 10
const WATCHERS = 1_000
const WATCHED_SECONDS = Number(values.seconds)
const PUTS_PER_SECOND = 5_000
const KEYS = Number(values.keys)
const PAGE = 100
const MEMORY_LIMIT = 1_000 * 1024 * 1024

const itemOf = (n) => `item-${String(n).padStart(7, '0')}`

async function timed(act) {
  const begin = performance.now()
  await act()
  return performance.now() - begin
}

async function medianOf(count, act) {
  const all = []
  for (let i = 0; i < count; i++) all.push(await timed(() => act(i)))
  return quantile(all, 0.5)
}

/** Puts at a fixed rate. @returns how many were acknowledged a second */
async function puts(citizen, seconds, perSecond) {
  const end = performance.now() + seconds * 1000
  const begin = performance.now()
  let sent = 0
  const all = []
  while (performance.now() < end) {
    const due = ((performance.now() - begin) / 1000) * perSecond
    while (sent < due) all.push(citizen.put(`watched-${sent++ % WATCHERS}`, FILLER))
    await setTimeout(2)
  }
  await Promise.all(all)
  return { sent, perSecond: (sent / (performance.now() - begin)) * 1000 }
}

/** Watches on a thread of its own, so that it does not take the time of the client that writes. */
async function watch({ at }) {
  const citizens = await Promise.all(Array.from({ length: 10 }, () => Citizen.connect({ at })))
  let changes = 0
  let ready = 0
  for (let i = 0; i < WATCHERS; i++)
    void (async () => {
      for await (const event of citizens[i % citizens.length].watch({ key: `watched-${i}` })) {
        if (event.kind === 'state' && ++ready === WATCHERS) parentPort.postMessage('ready')
        if (event.kind === 'change') changes += event.changes.length
      }
    })()
  parentPort.on('message', () => parentPort.postMessage(changes))
}

async function measure({ urls }) {
  const at = [...urls.values()]
  const citizen = await Citizen.connect({ at })
  await citizen.limitMemory(MEMORY_LIMIT)
  const rows = {}
  await medianOf(ROUNDS, () => citizen.put('warm', FILLER))
  const put = await medianOf(ROUNDS, () => citizen.put('key', FILLER))
  const lock = await medianOf(ROUNDS, async (i) => (await citizen.acquire(`lock-${i}`)).release())
  rows['a put'] = `${put.toFixed(2)} ms`
  rows['to acquire and release a free lock'] = `${lock.toFixed(2)} ms, ${(lock / put).toFixed(1)} puts`
  const contenders = await Promise.all(Array.from({ length: CONTENDERS }, () => Citizen.connect({ at })))
  const contend = () => Promise.all(contenders.map((one) => one.lock('busy', () => setTimeout(WORK_MS))))
  await contend()
  rows[`${CONTENDERS} contenders with ${WORK_MS} ms of work each`] = `${(await timed(contend)).toFixed(0)} ms`
  for (const one of contenders) one.close()

  const alone = await puts(citizen, WATCHED_SECONDS, PUTS_PER_SECOND)
  const watcher = new Worker(new URL(import.meta.url), { workerData: { at } })
  const told = () => new Promise((resolve) => watcher.once('message', resolve))
  await told()
  const watched = await puts(citizen, WATCHED_SECONDS, PUTS_PER_SECOND)
  await setTimeout(1_000)
  watcher.postMessage('count')
  const changes = await told()
  await watcher.terminate()
  rows[`puts a second, and with ${WATCHERS} watchers`] =
    `${alone.perSecond.toFixed(0)}, ${watched.perSecond.toFixed(0)}`
  rows['events of the watchers'] = `${changes} of ${watched.sent}`

  let next = 0
  const fill = async () => {
    while (next < KEYS) await citizen.put(itemOf(next++), FILLER, { deadlineMs: 60_000 })
  }
  await Promise.all(Array.from({ length: 256 }, fill))
  const get = await medianOf(ROUNDS, () => citizen.get(itemOf(KEYS >> 1)))
  const first = await medianOf(ROUNDS, () => citizen.page({ prefix: 'item-' }, { limit: PAGE }))
  const last = await medianOf(ROUNDS, () => citizen.page({ from: itemOf(KEYS - PAGE) }, { limit: PAGE }))
  rows['a get'] = `${get.toFixed(2)} ms`
  rows[`the first and the last ${PAGE} of ${KEYS} keys`] = `${first.toFixed(2)} ms, ${last.toFixed(2)} ms`
  citizen.close()
  return rows
}

if (isMainThread) await runOnProduct(async (product) => console.table(await measure(product)))
else await watch(workerData)
