import { BROWSER, launchBrowser } from '../../../../testing/browser.js'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'

const SOON_MS = 5_000
const cluster = new Cluster()
afterAll(() => cluster.remove())

if (BROWSER === undefined) console.warn('The console is not opened, because there is no Chromium.')
else
  test('the console shows an absent priest, a lost majority and a full store within 5 s', async () => {
    await cluster.start()
    const { console: link } = await cluster.spawn('console', ...cluster.target).says(() => true)
    const browser = await launchBrowser()
    try {
      const page = await browser.newPage()
      const shows = (selector: string, hasText: string, timeout = SOON_MS) =>
        page.locator(selector, { hasText }).first().waitFor({ timeout })
      const isHealthy = () => shows('#verdict.healthy', '3 of 3', DEADLINE_MS)
      await page.goto(String(link))
      for (const name of cluster.names) {
        await isHealthy()
        await cluster.stopPriest(name)
        await shows('#problems [data-name=absent]', name)
        cluster.startPriest(name)
      }
      await isHealthy()
      for (const name of ['alpha', 'beta']) await cluster.signal(name, 'SIGSTOP')
      await shows('#alarm', 'majority needs 2').finally(() => cluster.thaw())
      await isHealthy()
      const citizen = cluster.citizen()
      await citizen.putAll(['a', 'b'].map((key) => [key, 'v'.repeat(600_000)] as const))
      await citizen.limitMemory(2 ** 20)
      await shows('.unavailable #problems', 'A full store')
    } finally {
      await browser.close()
    }
  })
