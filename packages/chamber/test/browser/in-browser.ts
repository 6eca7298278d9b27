import axe from 'axe-core'
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { BROWSER, launchBrowser } from '../../../../testing/browser.js'

/** Opens an empty page of its own, with no memory of others. It is closed after the test. */
export type NewPage = (options?: BrowserContextOptions) => Promise<Page>

/** What the browser says about priests that are away, and about refused requests. */
const EXPECTED = /WebSocket connection|Failed to load resource/

/** What axe finds wrong with the page as it is now, by its usual rules and the one for labels that hide visible text. */
export async function accessibilityFaults(page: Page): Promise<string[]> {
  await page.evaluate(axe.source)
  const rules = { 'label-content-name-mismatch': { enabled: true } }
  // The page's policy forbids axe to load the style sheets again.
  const options = { rules, preload: false, resultTypes: ['violations'] }
  const { violations } = await page.evaluate<axe.AxeResults>(`axe.run(${JSON.stringify(options)})`)
  return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))
}

/**
 * Opens a link as a user does with Ctrl-click, which gives the new tab neither an opener nor a copy of any storage.
 * It needs {@link inWholeBrowser}, because such a tab crashes in the headless shell of Chromium 150, whatever its page.
 */
export async function inNewTab(link: Locator): Promise<Page> {
  const [page] = await Promise.all([
    link.page().context().waitForEvent('page'),
    link.click({ modifiers: ['ControlOrMeta'] }),
  ])
  await page.bringToFront()
  return page
}

/**
 * Tests pages in Chromium, if it is there. A test fails if a page has an error, or loads something from elsewhere.
 * @param isOwn whether an address belongs to the page
 */
export function inBrowser(
  name: string,
  isOwn: (url: URL) => boolean,
  tests: (newPage: NewPage) => void,
  launch = launchBrowser,
): void {
  if (BROWSER === undefined) return console.warn(`${name} is not opened, because there is no Chromium.`)
  describe(name, () => {
    let browser: Browser
    const wrong: string[] = []

    beforeAll(async () => {
      browser = await launch()
    })

    afterAll(async () => await browser?.close())

    afterEach(async () => {
      await Promise.all(browser.contexts().map((context) => context.close()))
      expect(wrong.splice(0)).toEqual([])
    })

    tests(async (options) => {
      const page = await (await browser.newContext(options)).newPage()
      page.on('pageerror', (error) => wrong.push(error.message))
      page.on('console', (message) => {
        if (message.type() === 'error' && !EXPECTED.test(message.text())) wrong.push(message.text())
      })
      page.on('request', (request) => isOwn(new URL(request.url())) || wrong.push(request.url()))
      return page
    })
  })
}

/** The same with the browser's own pages, which is slower. */
export const inWholeBrowser: typeof inBrowser = (name, isOwn, tests) =>
  inBrowser(name, isOwn, tests, () => launchBrowser([], { isWhole: true }))
