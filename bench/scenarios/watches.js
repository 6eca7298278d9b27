import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { whole } from '../../testing/figures.js'
import { residentBytes } from '../../testing/processes/machine.js'
import { entryOf, inParallel, keyOf, MIB, timed, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf, urlsOf } from '../sides.js'
import { figuresTable } from '../tables.js'
import { VALUE } from '../values.js'

/** @import { Client, Side } from '../measure.js' */
/** @typedef {(side: Side, after: number, count: number) => Promise<import('../rounds.js').Figures>} Read */

/** How many changes were missed, as a multiple of the size. @type {Record<string, [number, Read]>} */
const CASES = { short: [10, catchUp], long: [100, catchUp], crowd: [1, comeBack], consume: [50, countBacklog] }

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about:
    'A consumer catches up on 10 and 100 times --size changes, and --size consumers on --size changes each. `consume` counts 50 times --size.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(CASES),
  full: { rounds: 3, size: 1_000 },
  tiny: { size: 5 },
  canRun: (side, name) => side !== 'etcd' || name === 'short' || name === 'long',
  lacks: () => (process.platform === 'linux' ? null : 'Linux'),
  async measure(run) {
    const sides = await run.startAll()
    for (const name of run.plan.cases) {
      const [factor, read] = entryOf(CASES, name)
      const count = factor * run.plan.size
      /** @type {Record<string, number>} */
      const positions = {}
      const measure = (/** @type {string} */ side) =>
        withClients(entryOf(sides, side), async (system) => {
          positions[side] ??= await writeBacklog(system, count)
          return await read(system, positions[side], count)
        })
      await run.measureEach(measure, { cases: [name], stuckMs: 120_000 + 2 * count })
    }
  },
  tables: (run) => [figuresTable(run, 'what a consumer has missed')],
}

/** @param {Side} side @param {number} count @returns the position before it */
async function writeBacklog(side, count) {
  const position = await (await side.connect()).position()
  const writer = await side.connect({ isBare: true })
  await inParallel(count, 256, (n) => writer.put(keyOf(n), VALUE))
  return position
}

/** @type {Read} */
async function catchUp(side, after, count) {
  const reader = await side.connect({ at: `${urlsOf(side)[0]}`, learn: false })
  const resident = [residentBytes(side.pids[0])]
  const sampling = setInterval(() => resident.push(residentBytes(side.pids[0])), 20)
  const ms = await timed(() => readBacklog(reader, after, count)).finally(() => clearInterval(sampling))
  return {
    [`${whole(count)} changes`]: [ms / 1_000, 's'],
    [`most memory of the server that sends these ${whole(count)}`]: [Math.max(...resident) / MIB, 'MiB'],
  }
}

/** @type {Read} */
async function comeBack(side, after, count) {
  const elections = clusterOf(side).elections()
  const ms = await timed(() => Promise.all(times(count, async () => readBacklog(await side.connect(), after, count))))
  return {
    [`${whole(count)} changes, for each of ${whole(count)} consumers that connect at once`]: [ms / 1_000, 's'],
    'elections meanwhile': [clusterOf(side).elections() - elections, 'count'],
  }
}

/** One decree wrote each change, and the time ends with the commit that has counted the last. @type {Read} */
async function countBacklog(side, after, count) {
  const citizen = /** @type {import('paxon/client').Citizen} */ (/** @type {unknown} */ (await side.connect()))
  const [name, stop] = [randomUUID(), new AbortController()]
  const sum = citizen.watch({ key: `${name}/sum` })
  await citizen.put(name, `${(await sum.next()).value?.cursor}`.replace(/\d+$/, `${after}`))
  /** @type {Parameters<typeof citizen.consume>[2]} */
  const add = async (changes, tx) =>
    tx.put(`${name}/sum`, `${Number((await tx.get(`${name}/sum`)).value) + changes.length}`)
  const ms = await timed(async () => {
    const consuming = citizen.consume(name, { prefix: 'key-' }, add, { signal: stop.signal })
    for await (const event of sum) if (event.kind === 'change' && Number(event.changes[0]?.value) >= count) break
    stop.abort()
    await consuming
  })
  return { [`${whole(count)} changes, counted by \`consume\``]: [ms / 1_000, 's'] }
}

/** @param {Client} client @param {number} after @param {number} count */
async function readBacklog(client, after, count) {
  const events = new EventEmitter()
  let left = count
  const done = once(events, 'done')
  const end = await client.watchPuts('key-', () => --left === 0 && events.emit('done'), after)
  await done.finally(end)
}
