import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { load, runBenchmark } from './measure.js'
import { startProduct } from './product.js'
import { quantile } from './report.js'

const IN_FLIGHT = 64
const ROUND_SECONDS = 2
const KEYS_PER_DECREE = 125
const MEMORY_LIMIT = 512 * 1024 * 1024
const [keys = 1_000_000, rounds = 7] = process.argv.slice(2).map(Number)

/** Each kind of write in turn with plain puts. */
async function rates(citizen) {
  const writers = {
    puts: citizen,
    'puts with a TTL': { put: (key, value) => citizen.put(key, value, { ttlMs: 60_000 }) },
    'increments of one key': { put: () => citizen.increment('counter') },
  }
  const measured = Object.fromEntries(Object.keys(writers).map((name) => [name, []]))
  // The first round warms up.
  for (let round = -1; round < rounds; round++)
    for (const [name, writer] of Object.entries(writers)) {
      const { perSecond } = await load([writer], IN_FLIGHT, ROUND_SECONDS)
      if (round >= 0) measured[name].push(perSecond)
    }
  const rowOf = (all) => ({
    'a second': Math.round(quantile(all, 0.5)),
    'of puts': quantile(
      all.map((rate, round) => rate / measured.puts[round]),
      0.5,
    ).toFixed(2),
  })
  console.table(Object.fromEntries(Object.entries(measured).map(([name, all]) => [name, rowOf(all)])))
}

/** All keys get what is left until the same moment as their TTL. */
async function massExpiry(citizen) {
  await citizen.limitMemory(MEMORY_LIMIT)
  const dueAt = performance.now() + 5_000 + keys / 25
  let next = 0
  const fill = async () => {
    while (next < keys) {
      const ttlMs = dueAt - performance.now()
      const then = Array.from({ length: Math.min(KEYS_PER_DECREE, keys - next) }, () => ({
        put: `due/${next++}`,
        value: '1',
        ttlMs,
      }))
      await citizen.transact({ then }, { deadlineMs: 60_000 })
    }
  }
  await Promise.all(Array.from({ length: 4 }, fill))
  await setTimeout(dueAt - performance.now())
  const latenciesMs = []
  const isLeft = async () => (await citizen.page({ prefix: 'due/' }, { limit: 1 })).entries.length > 0
  do {
    // One after another, so that a write is under way at any moment.
    for (const end = performance.now() + 100; performance.now() < end; ) {
      const sentAt = performance.now()
      await citizen.put('beside', '1')
      latenciesMs.push(performance.now() - sentAt)
    }
  } while (await isLeft())
  const seconds = ((performance.now() - dueAt) / 1_000).toFixed(1)
  const [median, longest] = [0.5, 1].map((share) => quantile(latenciesMs, share).toFixed(1))
  console.log(`${keys} keys were gone ${seconds} s after they were due.`)
  console.log(`${latenciesMs.length} writes meanwhile took ${median} ms in the median, and ${longest} ms at most.`)
}

await runBenchmark(async (folder, started) => {
  for (const measure of [rates, massExpiry]) {
    const { connect, stop } = await started(startProduct(join(folder, measure.name)))
    const citizen = await connect()
    await measure(citizen)
    citizen.close()
    await stop()
  }
})
