import { randomBytes } from 'node:crypto'
import { BROWSER, launchBrowser } from '../../testing/browser.js'
import { compose } from './docker.js'

const PAGE = 'http://127.0.0.1:4700'
const SEEN_MS_MAX = 20_000

/**
 * Opens the chamber page as docs/operations/CHAMBER.md says: it shows who presides, and with the token it makes a
 * priest absent and brings it back. Without the token it offers nothing.
 *
 * @param {string} secret of the parliament
 */
export async function testChamber(secret) {
  if (BROWSER === undefined) return console.log('  chamber: not opened, because there is no Chromium')
  const token = randomBytes(16).toString('hex')
  process.env.PARLIAMENT_CHAMBER_TOKEN = token
  await compose('up', '-d', '--no-deps', '--wait', 'god')
  const browser = await launchBrowser()
  try {
    const open = async (address) => {
      const page = await openChamber(browser, address, secret)
      await page.locator('[data-priest=beta]').click()
      await page.locator('#menu', { hasText: 'beta' }).waitFor()
      return page
    }
    const reader = await open(PAGE)
    const offered = await reader.locator('#menu button').allTextContents()
    if (offered.length > 0) throw new Error(`The chamber page offers this without the token: ${offered.join(', ')}.`)
    const page = await open(`${PAGE}/#token=${token}`)
    await page.getByRole('button', { name: 'Make it absent' }).click()
    await reader.locator('#priests [data-name=beta]', { hasText: 'absent' }).waitFor()
    await page.locator('#caption', { hasText: 'beta is absent' }).waitFor()
    await page.locator('[data-priest=beta]').click()
    await page.getByRole('button', { name: 'Bring it back' }).click()
    await reader.locator('#priests [data-name=beta]', { hasText: /presides|follower/ }).waitFor()
    console.log(`  chamber: made beta absent and brought it back; ${await reader.locator('#caption').textContent()}`)
  } finally {
    await browser.close()
  }
}

/** The link that the page's command has printed opens the living parliament, without a question. */
export async function testLink(link) {
  if (BROWSER === undefined) return console.log('  chamber: not opened, because there is no Chromium')
  const browser = await launchBrowser()
  try {
    const page = await browser.newPage()
    await page.goto(link)
    await page.locator('#caption', { hasText: /presides in ballot \S+\./ }).waitFor({ timeout: SEEN_MS_MAX })
  } finally {
    await browser.close()
  }
}

/** Gives the page the secret, and waits until it shows who presides. */
export async function openChamber(browser, address, secret) {
  const page = await (await browser.newContext()).newPage()
  page.setDefaultTimeout(SEEN_MS_MAX)
  await page.goto(address)
  await page.getByLabel('Secret').fill(secret)
  await page.getByRole('button', { name: 'Open' }).click()
  await page.locator('#caption', { hasText: /presides in ballot \S+\./ }).waitFor()
  return page
}
