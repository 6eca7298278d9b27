import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { whole } from '../../testing/figures.js'
import { clusterOf } from '../sides.js'
import { figuresTable } from '../tables.js'

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The time of "import --sync" and of "undo" for --size keys, with the start of Node.',
  sides: ['serve', 'against'],
  cases: ['sync-and-undo'],
  full: { rounds: 3, size: 100_000 },
  tiny: { size: 200 },
  async measure(run) {
    const { size } = run.plan
    const file = join(run.folder, 'settings.env')
    writeFileSync(file, Array.from({ length: size }, (_, n) => `SETTING_${n}=value ${n}\n`).join(''))
    await run.measureEach(async (name) => {
      // Each measurement gets a new parliament, so that all read equally long histories.
      const side = await run.start(name)
      /** @param {string[]} words */
      const timed = async (...words) => {
        const begin = performance.now()
        const { written, deleted, undo } = Object((await clusterOf(side).json(...words)).result)
        if (written + deleted !== size) throw new Error(`${words[0]} has changed ${written + deleted} keys.`)
        return { seconds: (performance.now() - begin) / 1_000, undo: String(undo) }
      }
      try {
        const sync = await timed('import', file, '--prefix', 'shop/', '--sync')
        const decrees = /--decrees\S* \S+/.exec(sync.undo)?.[0].split(' ') ?? []
        const undo = await timed('undo', 'shop/', '--prefix', ...decrees)
        return { '`import --sync`': [sync.seconds, 's'], '`undo`': [undo.seconds, 's'] }
      } finally {
        await side.stop()
      }
    })
  },
  tables: (run) => [figuresTable(run, `${whole(run.plan.size)} keys`)],
}
