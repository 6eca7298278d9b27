import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { Command, run } from '../../../../testing/processes/command.js'
import { freePort } from '../../../../testing/processes/machine.js'
import { accessibilityFaults, inBrowser } from './in-browser.js'

/** The live page under `serve`, in a browser that does not trust the charter's CA. */

jest.setTimeout(240_000)

const folder = mkdtempSync(join(tmpdir(), 'chamber-serve-'))
const charter = ['--charter', join(folder, 'charter')]
const hosts: string[] = []
const running: Command[] = []

async function parliament(...words: string[]) {
  const ended = await run(...words, ...charter)
  expect(ended).toMatchObject({ code: 0 })
  return ended.said[0]
}

function serve(some: readonly string[], dir: string): void {
  for (const host of some) running.push(new Command(['serve', ...charter, '--host', host, '--dir', dir]))
}

async function stopAll(): Promise<void> {
  for (const priest of running) priest.kill('SIGKILL')
  await Promise.all(running.splice(0).map((priest) => priest.end()))
}

/** Clicks through Chromium's warning, as a user does. */
async function openAndAccept(page: Page, address: string): Promise<void> {
  await expect(page.goto(address)).rejects.toThrow('ERR_CERT_AUTHORITY_INVALID')
  await page.locator('#details-button').click()
  await page.locator('#proceed-link').click()
  await page.waitForURL(({ protocol }) => protocol === 'https:')
}

afterAll(async () => {
  await stopAll()
  rmSync(folder, { recursive: true, force: true })
})

const isOwn = ({ hostname, protocol }: URL): boolean => hostname === '127.0.0.1' || protocol === 'data:'

inBrowser('the page of serve', isOwn, (newPage) => {
  const patience = ['--deadline', `${DEADLINE_MS}ms`]
  const open = async () => {
    const page = await newPage()
    page.context().setDefaultTimeout(120_000)
    await openAndAccept(page, String((await parliament('chamber'))?.chamber))
    return page
  }
  const shows = (page: Page, name: string, hasText: string | RegExp) =>
    page.locator(`#priests [data-name=${name}]`, { hasText }).waitFor()

  beforeAll(async () => {
    while (hosts.length < 3) hosts.push(`127.0.0.1:${await freePort()}`)
    await parliament('init', ...hosts)
    serve(hosts, join(folder, 'data'))
    await parliament('found', ...patience)
  })

  test('says that only the browser cannot reach two priests, and its links are the cure', async () => {
    await parliament('preside', 'beta', ...patience)
    const page = await open()
    await page.locator('#reach', { hasText: 'cannot reach beta and gamma' }).waitFor()
    await page.locator('#caption .said', { hasText: /presides in ballot \S+$/ }).waitFor()
    expect(await accessibilityFaults(page)).toEqual([])
    for (const link of await page.locator('#reach a').allTextContents())
      await openAndAccept(await page.context().newPage(), link)
    await page.bringToFront()
    for (const name of ['beta', 'gamma']) await shows(page, name, /president|follower/)
    await page.locator('#reach').waitFor({ state: 'hidden' })
  })

  test('shows the seat of a priest that has not started since a restore, and short numbers', async () => {
    const [backup, restored] = [join(folder, 'backup'), join(folder, 'restored')]
    await parliament('backup', '--to', backup, ...patience)
    await stopAll()
    await parliament('restore', backup, '--dir', restored)
    serve(hosts.slice(0, 2), restored)
    await parliament('put', 'colour', 'blue', ...patience)
    const page = await open()
    await shows(page, 'beta', 'out of sight')
    await shows(page, 'gamma', 'away')
    await page.locator('#caption', { hasText: 'Gamma is not there' }).waitFor()
    expect(await page.locator('.medallion .name').allTextContents()).toEqual(['alpha', 'beta', 'gamma'])
    await page.locator('.ledger .line', { hasText: /^…\d{5}.*colour$/ }).waitFor()
  })
})
