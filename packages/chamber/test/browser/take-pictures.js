import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { launchBrowser } from '../../../../testing/browser.js'
import { Cluster } from '../../../../testing/processes/cluster.js'

/** Takes the manual's pictures of the console, from parliaments with a few made-up services. Build first. */

const DOCS = fileURLToPath(new URL('../../../../docs/operations', import.meta.url))
/** Long enough to fill most of the curves. */
const WATCHED_MS = 45_000
const SERVICES = [
  ['shop/orders.js', 'web-1', 700, "put('orders/' + (1000 + count), 'paid')"],
  ['search/indexer.js', 'jobs-2', 100, "page({ prefix: 'orders/' })"],
  ['billing/worker.js', 'jobs-1', 1_900, "put('invoices/' + (70 + count), 'sent')"],
]

const browser = await launchBrowser()
try {
  await withParliament({ count: 3 }, async (cluster, page) => {
    const { console: link } = await cluster.spawn('console', ...cluster.target).says(() => true)
    const deploy = cluster.citizen(undefined, { name: false })
    for (const port of [5432, 5342]) await deploy.put('cfg/db', JSON.stringify({ host: 'db-1', port }))
    await deploy[Symbol.asyncDispose]()
    await watchElection(cluster, page, link)
    await page.screenshot({ path: join(DOCS, 'console.png') })
    await page.evaluate("location.hash = 'view=keys&history=cfg/db'")
    await page.locator('.past ins').first().waitFor()
    await page.locator('.past').screenshot({ path: join(DOCS, 'key-history.png') })
  })
  await withParliament({ count: 5, mode: 'up' }, async (cluster, page) => {
    await watchElection(cluster, page, cluster.up.said[0].chamber)
    await page.screenshot({ path: join(DOCS, 'live.png') })
  })
} finally {
  await browser.close()
}

async function withParliament(options, take) {
  const cluster = new Cluster(options)
  try {
    await cluster.start()
    for (const service of SERVICES) startService(cluster, ...service)
    const page = await browser.newPage({ viewport: { width: 1_280, height: 860 }, colorScheme: 'light' })
    await take(cluster, page)
    await page.close()
  } finally {
    await cluster.remove()
  }
}

/** Each has a process of its own, which names a made-up host. */
function startService(cluster, name, host, pauseMs, call) {
  const program = `
    require('node:os').hostname = () => '${host}'
    import('paxon/client').then(async ({ Citizen }) => {
      const citizen = new Citizen(${JSON.stringify({ at: cluster.urls, ...cluster.access, name })})
      for (let count = 0; ; count++) {
        await citizen.${call}
        await new Promise((resolve) => setTimeout(resolve, ${pauseMs}))
      }
    })`
  cluster.launch([process.execPath, '--eval', program])
}

async function watchElection(cluster, page, link) {
  await page.goto(link)
  await sleep(WATCHED_MS)
  const president = await cluster.president()
  if (cluster.mode === 'up') {
    await page.locator(`[data-priest=${president}]`).click()
    await page.getByRole('button', { name: 'Kill its process' }).click()
    await page.evaluate('document.activeElement.blur()')
  } else await cluster.stopPriest(president, 'SIGKILL')
  await cluster.president(president)
  await sleep(WATCHED_MS / 5)
}
