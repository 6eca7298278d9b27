import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Page } from 'playwright-core'
import { PROGRAM } from '../../../parliament/test/processes/command.js'
import { eventually } from '../../../parliament/test/processes/eventually.js'
import { Island } from '../../../parliament/test/processes/island.js'
import { HOSTILE } from '../book.js'
import { inBrowser } from './in-browser.js'

const ROOT = join(__dirname, '../../../..')

jest.setTimeout(240_000)

const island = new Island()
/** Of the page, with the token. */
let address: string

beforeAll(async () => {
  execFileSync(process.execPath, [join(ROOT, 'scripts/build-chamber.js')])
  await island.raise()
  address = String(island.up.said[0]?.chamber)
})

afterAll(() => island.remove())

test('god serves the page, and says where the priests are but not the token', async () => {
  const page = await fetch(address)
  expect([page.status, page.headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8'])
  const facts = await (await fetch(new URL('/parliament.json', address))).text()
  const priests = island.ready.priests.map(({ name, url }) => ({ name, url }))
  const changes = ['absent', 'freeze', 'kill', 'back']
  expect(JSON.parse(facts)).toEqual({ priests, hasSecret: false, changes, origin: new URL(address).origin })
})

const isHere = ({ hostname }: URL): boolean => hostname === '127.0.0.1' || hostname === 'localhost'

inBrowser('the live page', isHere, (newPage) => {
  let page: Page

  beforeEach(async () => {
    page = await newPage()
  })

  const cells = async (name: string) => await page.locator(`#priests [data-name=${name}] td`).allTextContents()
  const write = async (key: string, value: string) => {
    await page.getByLabel('Key', { exact: true }).fill(key)
    await page.getByLabel('Value', { exact: true }).fill(value)
    await page.getByRole('button', { name: 'Write' }).click()
    await page.locator('#write output', { hasText: /^decree \d+$/ }).waitFor()
  }
  const choose = async (name: string, item: string) => {
    await page.locator(`[data-priest=${name}]`).click()
    await page.locator('#menu').getByRole('button', { name: item }).click()
  }
  /** Waits until the page says of each priest what the priest says of itself. */
  const agrees = async () =>
    await eventually('the page agrees with status', async () => {
      const all = await Promise.all(
        island.ready.priests.map(async ({ name }) => {
          const status = await island.status(name)
          const expected = status && [status.state, status.president ?? '–', `${status.passed}`, `${status.lag}`]
          return JSON.stringify(await cells(name)) === JSON.stringify(expected)
        }),
      )
      return all.every(Boolean) ? true : null
    })

  test('says what status says, and shows what is written, as text', async () => {
    await page.goto(address)
    const president = await island.president()
    await page.locator('#caption', { hasText: `${president} presides` }).waitFor()
    await write('greeting', HOSTILE)
    await agrees()
    expect(await page.locator('.drawing .presides .name').textContent()).toBe(president)
    await page.locator('#decrees li', { hasText: HOSTILE }).waitFor()
    await page.locator('.drawing .decree', { hasText: '<img' }).first().waitFor()
    expect(await page.locator('img, [onerror]').count()).toBe(0)
    expect(await page.title()).toBe('The Chamber: live')
  })

  test.each([
    ['Make it absent', /absent/],
    ['Freeze its process', /no answer/],
    ['Kill its process', /no answer/],
  ])('can do to a priest: %s, and bring it back', async (what, state) => {
    await page.goto(address)
    await page.locator('#priests [data-name=beta]', { hasText: 'legislator' }).waitFor()
    await choose('beta', what)
    await page.locator('#priests [data-name=beta]', { hasText: state }).waitFor()
    await page.locator('#caption', { hasText: 'beta is not there' }).waitFor()
    expect(await island.status('beta')).toBeNull()
    await choose('beta', 'Bring it back')
    await page.locator('#priests [data-name=beta]', { hasText: 'legislator' }).waitFor()
    await island.president()
  })

  test('only reads without the token, and with a wrong one', async () => {
    await page.goto(new URL('/', address).href)
    await page.locator('#priests [data-name=beta]', { hasText: 'legislator' }).waitFor()
    await page.locator('[data-priest=beta]').click()
    await page.locator('#menu', { hasText: 'beta' }).waitFor()
    expect(await page.locator('#menu button').count()).toBe(0)
    await page.goto(`${new URL('/', address).href}?again#token=${'0'.repeat(32)}`)
    await page.locator('#priests [data-name=beta]', { hasText: 'legislator' }).waitFor()
    await choose('beta', 'Kill its process')
    await page.locator('#menu', { hasText: 'token' }).waitFor()
    expect(await island.status('beta')).toMatchObject({ present: true })
  })

  test('says where it has to be opened, if the priests refuse it', async () => {
    const elsewhere = await newPage()
    await elsewhere.goto(address.replace('127.0.0.1', 'localhost'))
    await elsewhere.locator('#caption', { hasText: new URL(address).origin }).waitFor()
  })

  test('a parliament’s secret is asked for, and its ledger, the live page and a replayed messagebook agree', async () => {
    const secret = 'f0'.repeat(16)
    const guarded = new Island()
    const file = join(mkdtempSync(join(tmpdir(), 'parliament-secret-')), 'secret')
    writeFileSync(file, secret)
    try {
      await guarded.raise('--secret-file', file, '--messagebook')
      await page.goto(String(guarded.up.said[0]?.chamber))
      const tell = async (text: string) => {
        await page.getByLabel('Secret').fill(text)
        await page.getByRole('button', { name: 'Open' }).click()
      }
      await tell('0f'.repeat(16))
      await page.locator('#secret', { hasText: 'another secret' }).waitFor()
      await tell(secret)
      await page.locator('#caption', { hasText: 'presides' }).waitFor()
      expect(await page.evaluate('JSON.stringify([{ ...localStorage }, { ...sessionStorage }])')).toBe('[{},{}]')

      for (const value of ['blue', 'green', HOSTILE]) await write('colour', value)
      const president = await page.locator('.drawing .presides .name').textContent()
      const folder = join(guarded.dir, String(president))
      const ledger = execFileSync(process.execPath, [PROGRAM, 'ledger', folder], { encoding: 'utf8' })
      const passed = [...ledger.matchAll(/^Decree (\d+), .*passed: (.*)$/gm)].map(
        ([, number, text]) => `${number} ${text}`,
      )
      const shown = async () => {
        const lines = await page
          .locator('.ledger-words', { hasText: String(president) })
          .locator('li')
          .all()
        return await Promise.all(
          lines.map(async (line) => `${await line.getAttribute('value')} ${await line.textContent()}`),
        )
      }
      const changes = passed.filter((line) => line.includes('colour'))
      expect(changes).toHaveLength(3)
      await eventually('the live page has the whole ledger', async () => ((await shown()).length === 3 ? true : null))
      expect(await shown()).toEqual(changes.map((line) => line.replace('put colour ', 'colour = ')))

      await page.goto(new URL('/index.html', String(guarded.up.said[0]?.chamber)).href)
      await page.setInputFiles('#book', join(folder, 'messagebook.jsonl'))
      await page.getByText(/^messagebook.jsonl: \d+ lines$/).waitFor()
      await page.keyboard.press('End')
      expect(await shown()).toEqual(passed)
    } finally {
      guarded.up.kill('SIGTERM')
      await guarded.up.end()
      await guarded.remove()
      rmSync(dirname(file), { recursive: true })
    }
  })

  test('a secret with limited rights is shown the priests, and told why it is shown no keys', async () => {
    const limited = new Island()
    const dir = mkdtempSync(join(tmpdir(), 'parliament-rights-'))
    const [shared, billing] = ['f0'.repeat(16), 'b1'.repeat(16)]
    writeFileSync(join(dir, 'secret'), shared)
    writeFileSync(join(dir, 'billing'), billing)
    writeFileSync(join(dir, 'rights'), JSON.stringify({ billing: { secretFiles: ['billing'], write: ['billing/'] } }))
    try {
      await limited.raise('--priests', '1', '--secret-file', join(dir, 'secret'), '--rights', join(dir, 'rights'))
      await page.goto(String(limited.up.said[0]?.chamber))
      await page.getByLabel('Secret').fill(billing)
      await page.getByRole('button', { name: 'Open' }).click()
      await page.locator('#caption', { hasText: 'presides' }).waitFor()
      await page.locator('#decrees .why', { hasText: 'rights' }).waitFor()
      await write('billing/plan', 'gold')
      expect([(await cells('alpha'))[0], await page.locator('#decrees li').count()]).toEqual(['legislator', 0])
    } finally {
      limited.up.kill('SIGTERM')
      await limited.up.end()
      await limited.remove()
      rmSync(dir, { recursive: true })
    }
  })

  test('no other web page changes a priest, even if it knows the token', async () => {
    const token = new URLSearchParams(new URL(address).hash.slice(1)).get('token')
    const { pid } = await island.becomes('beta', 'answers', () => true)
    const other: Server = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<p>'))
    other.listen(0, '127.0.0.1')
    await once(other, 'listening')
    const stranger = await newPage()
    await stranger.goto(`http://127.0.0.1:${(other.address() as AddressInfo).port}`)
    const request = { url: new URL('/priests', address).href, body: { token, priest: 'beta', change: 'kill' } }
    const answered = stranger.waitForResponse(request.url)
    await stranger.evaluate(
      `fetch(${JSON.stringify(request.url)}, { method: 'POST', mode: 'no-cors', body: ${JSON.stringify(JSON.stringify(request.body))} }).then(() => null, () => null)`,
    )
    expect((await answered).status()).toBe(403)
    other.close()
    expect(await island.status('beta')).toMatchObject({ pid })
  })
})
