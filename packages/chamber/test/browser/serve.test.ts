import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { accessibilityFaults, inWholeBrowser } from './in-browser.ts'

/** The live page under `serve`, in a browser that does not trust the charter's CA. */

jest.setTimeout(240_000)

const cluster = new Cluster()
afterAll(() => cluster.remove())

/** Clicks through Chromium's warning, as a user does. */
async function openAndAccept(page: Page, address: string): Promise<void> {
  await expect(page.goto(address)).rejects.toThrow('ERR_CERT_AUTHORITY_INVALID')
  await page.locator('#details-button').click()
  await page.locator('#proceed-link').click()
  await page.waitForURL(({ protocol }) => protocol === 'https:')
}

const isOwn = ({ hostname, protocol }: URL): boolean => hostname === '127.0.0.1' || protocol === 'data:'

inWholeBrowser('the page of serve', isOwn, (newPage) => {
  const patience = ['--deadline', `${DEADLINE_MS}ms`]
  const open = async () => {
    const page = await newPage()
    page.context().setDefaultTimeout(120_000)
    await openAndAccept(page, String((await cluster.json('chamber')).chamber))
    return page
  }
  const shows = (page: Page, name: string, hasText: string | RegExp) =>
    page.locator(`#priests [data-name=${name}]`, { hasText }).waitFor()

  beforeAll(() => cluster.start())

  test('says that only the browser cannot reach two priests, and its links are the cure', async () => {
    await cluster.json('preside', 'beta', ...patience)
    const page = await open()
    await page.locator('#reach', { hasText: 'cannot reach beta and gamma' }).waitFor()
    await page.locator('#caption .said', { hasText: /presides in ballot \S+$/ }).waitFor()
    expect(await accessibilityFaults(page)).toEqual([])
    for (const link of await page.locator('#reach a').allTextContents())
      await openAndAccept(await page.context().newPage(), link)
    await page.bringToFront()
    for (const name of ['beta', 'gamma']) await shows(page, name, /presides|follower/)
    await page.locator('#reach').waitFor({ state: 'hidden' })
  })

  test('shows the seat of a priest that has not started since a restore, and short numbers', async () => {
    const [backup, restored] = [join(cluster.folder, 'backup'), join(cluster.folder, 'restored')]
    await cluster.json('backup', '--to', backup, ...patience)
    await cluster.stop('SIGKILL')
    await cluster.json('restore', backup, '--dir', restored)
    for (const name of ['alpha', 'beta']) {
      rmSync(cluster.folderOf(name), { recursive: true })
      renameSync(join(restored, name), cluster.folderOf(name))
      cluster.startPriest(name)
    }
    await cluster.json('put', 'colour', 'blue', ...patience)
    const page = await open()
    await shows(page, 'beta', 'out of sight')
    await shows(page, 'gamma', 'absent')
    await page.locator('#caption', { hasText: 'Gamma is absent' }).waitFor()
    expect(await page.locator('.medallion .name').allTextContents()).toEqual(['alpha', 'beta', 'gamma'])
    await page.locator('.ledger .line', { hasText: /^…\d{5}.*colour$/ }).waitFor()
  })
})
