// Measures how long many clients of one process need to get in at once, each with its first call.
// node bench/connects.js [CLIENTS …]

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from 'paxon/client'
import { runBenchmark } from './measure.js'
import { startProduct } from './product.js'

const DEADLINE_MS = 30_000

/** Milliseconds until half and all of the answers had come, and how many calls ended with each error. */
async function connect(urls, count) {
  const answeredMs = []
  const failed = {}
  const begin = performance.now()
  const citizens = Array.from({ length: count }, () => new Citizen({ at: urls, deadlineMs: DEADLINE_MS }))
  const call = async (citizen) => {
    try {
      await citizen.get('key')
      answeredMs.push(performance.now() - begin)
    } catch ({ code }) {
      failed[code] ??= { count: 0, firstMs: Math.round(performance.now() - begin), lastMs: 0 }
      failed[code].count += 1
      failed[code].lastMs = Math.round(performance.now() - begin)
    }
  }
  await Promise.all(citizens.map(call))
  for (const citizen of citizens) citizen.close()
  const at = (share) => Math.round(answeredMs[Math.ceil(share * answeredMs.length) - 1] ?? Number.NaN)
  return { answered: answeredMs.length, 'half, ms': at(0.5), 'all, ms': at(1), failed: JSON.stringify(failed) }
}

const counts = process.argv.slice(2).map(Number)
const rows = {}
await runBenchmark(async (folder, started) => {
  for (const count of counts.length === 0 ? [1_000, 2_000] : counts) {
    const { urls, stop } = await started(startProduct(mkdtempSync(join(folder, 'island-'))))
    rows[`${count} clients`] = await connect([...urls.values()], count).finally(stop)
  }
  console.table(rows)
})
