import { whole } from '../../testing/figures.js'
import { inParallel, MIB, median, memoryProbe } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf } from '../sides.js'
import { figuresTable } from '../tables.js'

/** @import { Figures, Scenario } from '../rounds.js' */

const AT_ONCE = 50
const LISTS = 3

/** @type {Scenario} */
export const scenario = {
  about: 'The memory of one priest with --size clients, and the time of "parliament clients".',
  sides: ['serve', 'against'],
  cases: ['list'],
  full: { rounds: 1, size: 3_000 },
  tiny: { size: 20 },
  async measure(run) {
    const { spawn, read } = memoryProbe(run.folder)
    await run.measureEach(async (name) => {
      // All clients are at one priest, so their list is as long as it can be.
      const priest = await run.start(name, { count: 1, spawn })
      return await withClients(priest, async (side) => {
        let count = 0
        const connect = (/** @type {number} */ more) =>
          inParallel(more, AT_ONCE, async () => {
            const name = `shop/service-${count++}.js`
            await (await side.connect({ name })).get(`settings/${name}`)
          })
        // The first tenth pays for the code that is compiled.
        await connect(Math.floor(run.plan.size / 10))
        const [before, rest] = [await read(side), run.plan.size - count]
        await connect(rest)
        const { heapUsed, arrayBuffers, rss } = await read(side)
        /** @type {Figures} */
        const memory = {
          'heap and buffers for each client': [
            (heapUsed + arrayBuffers - before.heapUsed - before.arrayBuffers) / rest,
            'bytes',
          ],
          'all memory of the priest': [rss / MIB, 'MiB'],
        }
        // An older build has no such command.
        const hasList = name === 'serve' || (await clusterOf(side).run('clients')).code === 0
        return { ...memory, ...(hasList && (await timeList(clusterOf(side), run.plan.isTiny ? 1 : LISTS))) }
      }).finally(priest.stop)
    })
  },
  tables: (run) => [figuresTable(run, `${whole(run.plan.size)} clients`)],
}

/** @param {ReturnType<typeof clusterOf>} cluster @param {number} count @returns {Promise<Figures>} */
async function timeList(cluster, count) {
  const seconds = []
  let listed
  while (seconds.length < count) {
    const begin = performance.now()
    listed = (await cluster.json('clients')).clients
    seconds.push((performance.now() - begin) / 1_000)
  }
  return {
    '`parliament clients`, with the start of Node': [median(seconds), 's'],
    'clients in that list': [Array.isArray(listed) ? listed.length : Number.NaN, 'count'],
  }
}
