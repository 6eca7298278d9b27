import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { build } from 'esbuild'
import { BROWSER, launchBrowser, Site } from '../../testing/browser.js'
import { FIREFOX, launchFirefox } from '../../testing/firefox.js'
import { signal } from '../../testing/processes/machine.js'
import { THIS_BUILD } from '../../testing/processes/releases.js'
import { entryOf, median } from '../measure.js'
import { startProduct } from '../product.js'
import { cell, table, titleOf } from '../tables.js'

/** @import { Cluster } from '../../testing/processes/cluster.js' */
/** @import { Scenario } from '../rounds.js' */
/** @typedef {(cluster: Cluster, seconds: number, flags: string[]) => Promise<() => unknown>} Fault gives its end */

/** A page that has not written by then counts as having taken this long. */
const WAIT_MS = 30_000

/** The time counts from the return of these functions. @type {Record<string, Fault>} */
const FAULTS = {
  killed: async (cluster) => {
    await cluster.signal(await cluster.president(), 'SIGKILL')
    return () => {}
  },
  frozen: async (cluster) => {
    const pid = await cluster.signal(await cluster.president(), 'SIGSTOP')
    return () => signal(pid, 'SIGCONT')
  },
  outage: async (cluster, seconds, flags) => {
    await cluster.stop()
    await sleep(1_000 * seconds)
    await cluster.start(...flags)
    return () => {}
  },
}

/** The page writes all the time, as one with a watch would dial. `nextWrite` waits for a write that begins after it. */
const PAGE = `import { Citizen } from './dist/browser/entries/client.js'
globalThis.begin = async (at) => {
  const citizen = await Citizen.connect({ at, spread: false })
  let waiting = []
  globalThis.nextWrite = () => new Promise((resolve) => waiting.push(resolve))
  const write = async () => {
    const told = [...waiting]
    await citizen.put('page', 'x').then(() => {
      waiting = waiting.slice(told.length)
      for (const resolve of told) resolve()
    }, () => {})
    setTimeout(write, 10)
  }
  write()
}`

/** @type {Scenario} */
export const scenario = {
  about: `How long a page cannot write after its president was killed or frozen, and after all three priests have come back from an outage of --seconds. It waits ${WAIT_MS / 1_000} s at most. The priests run under "up", without TLS.`,
  sides: ['serve', 'against'],
  cases: ['chromium', 'firefox'].flatMap((browser) => Object.keys(FAULTS).map((fault) => `${browser}-${fault}`)),
  full: { rounds: 5, seconds: 20 },
  tiny: { seconds: 0.2, cases: 'chromium-killed' },
  lacks: () => (BROWSER === undefined ? 'Chromium' : null),
  canRun: (_, name) => FIREFOX !== undefined || !name.startsWith('firefox'),
  async measure(run) {
    const site = new Site()
    site.priests += ' http://127.0.0.1:*'
    const origin = await site.open()
    await run.started({ stop: () => site.close() })
    const flags = ['--log-level', 'error', '--allow-origin', origin]
    /** @type {Record<string, { cluster: Cluster, script: string }>} */
    const sides = {}
    for (const side of run.plan.sides) {
      const clone = (side === 'against' && run.plan.against) || THIS_BUILD
      const { cluster } = await run.started(startProduct(join(run.folder, side), flags.slice(2), clone))
      const { outputFiles } = await build({ stdin: { contents: PAGE, resolveDir: clone }, bundle: true, write: false })
      sides[side] = { cluster, script: outputFiles[0]?.text ?? '' }
    }
    await run.measureEach(async (side, name) => {
      const { cluster, script } = entryOf(sides, side)
      const [kind, fault = ''] = name.split('-')
      // A browser remembers failed sockets, so each measurement has a new one.
      const browser = await (kind === 'firefox' ? launchFirefox() : launchBrowser())
      try {
        /** @type {Record<'goto' | 'evaluate', (text: string) => Promise<unknown>>} */
        const page = await browser.newPage()
        await page.goto(origin)
        await page.evaluate(`(() => {${script}})()`)
        const first = cluster.urlOf(await cluster.president())
        const at = [first, ...cluster.urls.filter((url) => url !== first)]
        await page.evaluate(`begin(${JSON.stringify(at)}).then(() => nextWrite())`)
        const end = await entryOf(FAULTS, fault)(cluster, run.plan.seconds, flags)
        const begin = performance.now()
        await page.evaluate(`Promise.race([nextWrite(), new Promise((late) => setTimeout(late, ${WAIT_MS}))])`)
        const seconds = (performance.now() - begin) / 1_000
        end()
        return { [name]: [seconds, 's'] }
      } finally {
        await browser.close()
      }
    })
  },
  tables(run) {
    const { cases, sides } = run.plan
    const rows = cases.map((name) => {
      const medians = sides.map((side) => median(run.values(side, name, name)))
      const [own = Number.NaN, other = Number.NaN] = medians
      return [name, ...medians.map((seconds) => cell(seconds, 's')), cell(own / other, 'ratio')]
    })
    return [table(['until the next write', ...sides.map(titleOf), 'ratio'], rows)]
  },
}
