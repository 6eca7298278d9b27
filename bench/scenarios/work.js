import { workOff } from '../../examples/work/work-off.js'
import { entryOf, inParallel, timed, times } from '../measure.js'
import { clusterOf } from '../sides.js'
import { VALUE } from '../values.js'

const WORKERS = { one: 1, eight: 8 }

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'How fast the workers of examples/work finish a backlog of --size items whose work takes no time.',
  sides: ['serve', 'against'],
  cases: Object.keys(WORKERS),
  full: { rounds: 3, size: 500 },
  tiny: { size: 20 },
  async measure(run) {
    const { size } = run.plan
    const sides = await run.startAll()
    await run.measureEach(async (side, name) => {
      const cluster = clusterOf(entryOf(sides, side))
      const [writer, workers] = [cluster.citizen(), times(entryOf(WORKERS, name), () => cluster.citizen())]
      await inParallel(size, 64, (n) => writer.put(`todo/${n}`, VALUE))
      await Promise.all(workers.map((citizen) => citizen.get('todo/0')))
      const [done, stopping] = [new Set(), new AbortController()]
      const work = (/** @type {{ key: string }} */ { key }) => done.add(key).size === size && stopping.abort()
      const options = { signal: stopping.signal, ttlMs: undefined }
      const ms = await timed(() => Promise.all(workers.map((citizen) => workOff(citizen, 'todo/', work, options))))
      for (const citizen of [writer, ...workers]) citizen.close()
      return { [`items a second, ${name} at work`]: [(1_000 * size) / ms, '/s'] }
    })
  },
}
