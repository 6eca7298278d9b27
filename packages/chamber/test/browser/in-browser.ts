import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { BROWSER, launchBrowser } from '../../../../testing/browser.js'

/** Opens an empty page of its own, with no memory of others. It is closed after the test. */
export type NewPage = (options?: BrowserContextOptions) => Promise<Page>

/** What the browser says about priests that are away, and about refused requests. */
const EXPECTED = /WebSocket connection|Failed to load resource/

/**
 * Tests pages in Chromium, if it is there. A test fails if a page has an error, or loads something from elsewhere.
 * @param isOwn whether an address belongs to the page
 */
export function inBrowser(name: string, isOwn: (url: URL) => boolean, tests: (newPage: NewPage) => void): void {
  if (BROWSER === undefined) return console.warn(`${name} is not opened, because there is no Chromium.`)
  describe(name, () => {
    let browser: Browser
    const wrong: string[] = []

    beforeAll(async () => {
      browser = await launchBrowser()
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
