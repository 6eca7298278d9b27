import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { launchBrowser } from '../../../../testing/browser.js'
import { Cluster } from '../../../../testing/processes/cluster.js'

/**
 * Takes the manual's pictures of the console, from a parliament with a few made-up services. Build first.
 * That of the README comes from `./scripts/test-system containers readme --record`.
 */

const DOCS = join(import.meta.dirname, '../../../../docs/operations')
/** The time of each phase: calm, a flood, and after the kill. */
const PHASE_MS = 15_000
const SERVICES = [
  ['shop/orders.js', 'web-1', 700, "put('orders/' + (1000 + count), 'paid')"],
  ['search/indexer.js', 'jobs-2', 100, "page({ prefix: 'orders/' })"],
  ['billing/worker.js', 'jobs-1', 1_900, "put('invoices/' + (70 + count), 'sent')"],
]
const FLOOD = ['export/run.js', 'jobs-2', 2, "put('exports/' + count, 'x'.repeat(900))"]

const browser = await launchBrowser()
try {
  const tour = await browser.newPage({ viewport: { width: 1_280, height: 760 }, reducedMotion: 'reduce' })
  await tour.goto(new URL('../../../../dist/site/index.html#tour=rivals&step=25', import.meta.url).href)
  await tour.screenshot({ path: join(DOCS, 'chamber.png'), animations: 'disabled' })
  await tour.close()
  await withParliament({ count: 3 }, async (cluster, page) => {
    const { console: link } = await cluster.spawn('console', ...cluster.target).says(() => true)
    const deploy = cluster.citizen(undefined, { name: false })
    for (const port of [5432, 5342]) await deploy.put('cfg/db', JSON.stringify({ host: 'db-1', port }))
    await deploy[Symbol.asyncDispose]()
    await sleep(2 * PHASE_MS)
    await startService(cluster, ...FLOOD)
    await sleep(PHASE_MS)
    const president = await cluster.president()
    await cluster.stopPriest(president, 'SIGKILL')
    await cluster.president(president)
    await sleep(PHASE_MS)
    await page.setViewportSize({ width: 1_366, height: 1_120 })
    await page.goto(link)
    await page.locator('.charts canvas').first().waitFor()
    await page.locator('#busiest tbody tr').first().waitFor()
    await page.locator('#decrees li').first().waitFor()
    await page.screenshot({ path: join(DOCS, 'console.png') })
    await page.evaluate("location.hash = 'view=keys&history=cfg/db'")
    await page.locator('.past ins').first().waitFor()
    await page.evaluate('document.activeElement.blur()')
    await page.locator('.past').screenshot({ path: join(DOCS, 'key-history.png') })
  })
} finally {
  await browser.close()
}

async function withParliament(options, take) {
  const cluster = new Cluster(options)
  try {
    await cluster.start()
    for (const service of SERVICES) await startService(cluster, ...service)
    const page = await browser.newPage({ viewport: { width: 1_280, height: 860 }, colorScheme: 'light' })
    await take(cluster, page)
    await page.close()
  } finally {
    await cluster.remove()
  }
}

/** Each has a process of its own, which names a made-up host, and an account if there is a main secret. */
async function startService(cluster, name, host, pauseMs, call) {
  const access = { ...cluster.access }
  if (access.secret !== undefined) {
    const admin = cluster.citizen(undefined, { name: 'parliament account' })
    access.secret = (await admin.accounts.add(name.split('/')[0], { write: [''] })).secret
    admin.close()
  }
  const program = `
    require('node:os').hostname = () => '${host}'
    import('paxon/client').then(async ({ Citizen }) => {
      const citizen = new Citizen(${JSON.stringify({ at: cluster.urls, ...access, name })})
      for (let count = 0; ; count++) {
        await citizen.${call}
        await new Promise((resolve) => setTimeout(resolve, ${pauseMs}))
      }
    })`
  cluster.launch([process.execPath, '--eval', program])
}
