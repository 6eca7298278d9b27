// Measures `past` at a priest whose store is full, beside `export` from that priest's folder.
// node bench/past.js [KEYS]
import { join } from 'node:path'
import { measureCommand } from './measure-command.js'
import { runOnProduct } from './product.js'

/** With values of this size, so many keys fill the default store to 98 %. */
const VALUE = 'x'.repeat(1_000)
const KEYS = Number(process.argv[2] ?? 108_000)
const RUNS = 3

const keyOf = (i) => `k/${String(i).padStart(6, '0')}`
const median = (figures) => figures.toSorted((a, b) => a - b)[figures.length >> 1]

async function medianMs(run) {
  const times = []
  for (let i = 0; i < RUNS; i++) {
    const begun = performance.now()
    await run()
    times.push(performance.now() - begun)
  }
  return Math.round(median(times))
}

await runOnProduct(
  async (product, island) => {
    const citizen = await product.connect({ deadlineMs: 120_000 })
    try {
      await citizen.putAll(Array.from({ length: KEYS }, (_, i) => [keyOf(i), VALUE]))
      // The keys are to be older than the last snapshot, as settings are. A backup begins with one.
      for await (const _ of citizen.backup()) break
      for (let i = 0; i < 10; i++) await Promise.all(Array.from({ length: 1_000 }, () => citizen.put('other', VALUE)))
      const key = keyOf(KEYS - 1)
      const { decree: before } = await citizen.put(key, 'a mistake')
      const { store, name } = await citizen.status()

      const rows = {}
      async function measure(row, run) {
        const { rss } = await citizen.status()
        let most = rss
        const sampling = setInterval(async () => (most = Math.max(most, (await citizen.status()).rss)), 20)
        const ms = await medianMs(run).finally(() => clearInterval(sampling))
        rows[row] = { ms, 'the priest grows by (MiB)': Math.round((most - rss) / 2 ** 20) }
      }
      const read = (what, expected) => async () => {
        let count = 0
        for await (const { value } of citizen.past(what, { before })) count += Number(value === VALUE)
        if (count !== expected) throw new Error(`${JSON.stringify(what)} has ${count} keys, and not ${expected}`)
      }
      const command =
        (...words) =>
        async () => {
          const { exit } = await measureCommand('export', ...words, '--before', `${before}`)
          if (exit !== 0) throw new Error(`export ${words.join(' ')} exited with ${exit}`)
        }
      await measure('past of one key', read({ key }, 1))
      await measure('export of it from the priest', command(key, '--at', product.urls.get(name)))
      await measure('export of it from the folder', command(join(island, name), key))
      await measure('past of 10,000 keys', read({ prefix: 'k/00' }, Math.min(KEYS, 10_000)))
      await measure('past of 100,000 keys', read({ prefix: 'k/0' }, Math.min(KEYS, 100_000)))
      console.log(`${KEYS} keys fill the store to ${store.usedPercent} %. Times are medians of ${RUNS}.`)
      console.table(rows)
    } finally {
      citizen.close()
    }
  },
  ['--priests', '1'],
)
