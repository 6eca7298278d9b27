import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import type { Page } from 'playwright-core'
import { DEADLINE_MS, eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { HOSTILE } from '../book.ts'
import { accessibilityFaults, inNewTab, inWholeBrowser } from './in-browser.ts'

const ILLEGIBLE = readFileSync(join(__dirname, 'illegible.js'), 'utf8')

jest.setTimeout(240_000)

const island = new Cluster({ mode: 'up' })
/** Of the page, with the token. */
let address: string

beforeAll(async () => {
  await island.start()
  address = String(island.up.said[0]?.chamber)
})

afterAll(() => island.remove())

test('god serves the page, and says where the priests are but not the token', async () => {
  const page = await fetch(address)
  expect([page.status, page.headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8'])
  const facts = await (await fetch(new URL('/parliament.json', address))).text()
  const priests = island.priests.map(({ name, url }) => ({ name, url }))
  const changes = ['absent', 'freeze', 'kill', 'back']
  expect(JSON.parse(facts)).toEqual({
    priests,
    hasSecret: false,
    changes,
    troubles: {},
    origin: new URL(address).origin,
  })
})

const patientCitizen = () => new Citizen({ at: island.urls, deadlineMs: DEADLINE_MS })

const isHere = ({ hostname }: URL): boolean => hostname === '127.0.0.1' || hostname === 'localhost'

inWholeBrowser('the live page', isHere, (newPage) => {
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
  const show = (view: string) => page.getByRole('link', { name: view, exact: true }).press('Enter')
  const press = (name: string) => page.getByRole('button', { name, exact: true }).press('Enter')
  const row = (name: string, hasText = '') =>
    page.locator('.view:not([hidden]) tbody tr', { has: page.getByRole('rowheader', { name, exact: true }), hasText })
  /** Looks at the view on a phone and in a wide window, one dark and one light. */
  const expectLegible = async () => {
    for (const [width, colorScheme] of [
      [360, 'dark'],
      [1_280, 'light'],
    ] as const) {
      await page.setViewportSize({ width, height: 1_800 })
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' })
      expect(await page.evaluate(`${ILLEGIBLE}; illegible(4.5, 11)`)).toEqual([])
      const widths = `[...document.querySelectorAll('html, main')].map((one) => one.scrollWidth)`
      expect(await page.evaluate(widths)).toEqual([width, width])
    }
    expect(await page.locator('img, [onerror]').count()).toBe(0)
    expect(await accessibilityFaults(page)).toEqual([])
  }
  /** Waits until the page says of each priest what the priest says of itself. */
  const agrees = async () =>
    await eventually('the page agrees with status', async () => {
      const all = await Promise.all(
        island.priests.map(async ({ name }) => {
          const status = await island.status(name)
          const state = status?.president === name ? 'presides' : 'follower'
          const expected = status && [state, `${status.applied}`, `${status.lag}`]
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
    expect(await page.title()).toMatch(/Paxon$/)
  })

  test('replays the vote that the president tells of, and gives a long decree one line', async () => {
    await page.emulateMedia({ reducedMotion: 'reduce' })
    await page.goto(address)
    await page.locator('#caption', { hasText: 'quorum' }).waitFor()
    // A letter is there only for a moment, so the page itself notes each one.
    await page.evaluate(`window.seen = []; new MutationObserver(() => {
      for (const one of document.querySelectorAll('.letter'))
        seen.push(one.ariaLabel + ' ' + getComputedStyle(one).transitionDuration)
    }).observe(document.querySelector('.letters'), { childList: true })`)
    const citizen = patientCitizen()
    await citizen.put('citizens/bob', '2027-01-02T15:00:00.000Z').finally(() => citizen.close())
    await page
      .locator('.drawing .decree', { hasText: /^put citizens\/bob 2027-.*…$/ })
      .first()
      .waitFor()
    await eventually('a vote for the last decree was drawn, without motion', async () => {
      const president = await island.president()
      const { decree, voters = [] } = (await island.status(president))?.lastPassed ?? {}
      const vote = new RegExp(`Voted, letter from (${voters.join('|')}) to ${president}: .* ${decree}\\. 0s`)
      return (await page.evaluate<string[]>('seen')).find((label) => vote.test(label)) ?? null
    })
  })

  test('shows the last decrees when it opens, and keys and locks, all by keyboard', async () => {
    const citizen = patientCitizen()
    try {
      await citizen.putAll(Array.from({ length: 30 }, (_, index) => [`users/${10 + index}`, HOSTILE] as const))
      const lease = await citizen.lease({ ttlMs: 600_000 })
      const { version } = await citizen.put('node', 'one\r\ntwo', { lease })
      const held = await citizen.acquire(HOSTILE, { value: 'first', ttlMs: 600_000 })
      const waiter = citizen.acquire(HOSTILE, { value: 'second', ttlMs: 600_000 })
      waiter.catch(() => {})
      await citizen.limitPrefix('users/', 2 ** 20)
      await page.goto(address)
      await page.locator('#store .bar', { hasText: /users\/0%.*1 MiB/ }).waitFor()
      await page.locator('#decrees li', { hasText: `${version}put node one` }).waitFor()
      await page.locator('#store', { hasText: /KiB, limit 128 MiB/ }).waitFor()
      await show('Overview')
      await page.locator('#hour [data-name=rss]', { hasText: /alpha \d+ MiB/ }).waitFor()
      await show('Paxos at work')

      await page.getByLabel('Key', { exact: true }).fill('node')
      await press('Write')
      await page.locator('dialog pre', { hasText: 'one' }).waitFor()
      await page.keyboard.press('Escape')

      await show('Keys')
      await row('node', `${version}${lease.id}`).waitFor()
      await show('users/')
      await row('users/34', HOSTILE).waitFor()
      await press('Next')
      await row('users/35').waitFor()
      await citizen.put('users/36', 'changed')
      await row('users/36', 'changed').waitFor()
      expect(await page.evaluate('document.activeElement.textContent')).toBe('Next')
      await press('Up')

      await show('node')
      const value = page.getByRole('dialog').getByLabel('Value')
      await value.fill('mine\ntoo')
      await citizen.put('node', 'theirs\r\n', { lease })
      await press('Save')
      await page.locator('dialog pre', { hasText: 'theirs' }).waitFor()
      expect((await citizen.get('node')).value).toBe('theirs\r\n')
      await page.getByRole('button', { name: 'go on with my text' }).press('Enter')
      await press('Save')
      await row('node', 'mine').waitFor()
      expect(await citizen.get('node')).toMatchObject({ value: 'mine\r\ntoo', lease: lease.id })

      await press('New key…')
      await page.getByRole('dialog').getByLabel('Key').fill(HOSTILE)
      await page.getByLabel('Time to live').fill('36000')
      await page.keyboard.press('Enter')
      await row(HOSTILE, ' h').waitFor()
      const isCalm = 'document.querySelector(".changed") === null && document.getAnimations().length === 0'
      await eventually('no row is marked', async () => ((await page.evaluate(isCalm)) ? true : null))
      await expectLegible()
      await show(HOSTILE)
      await press('Delete…')
      await press('Delete')
      await row(HOSTILE).waitFor({ state: 'detached' })

      await show('Locks')
      await row(HOSTILE, `token ${held.token}`).locator('ol', { hasText: 'second' }).waitFor()
      await expectLegible()
      const free = page.getByRole('button', { name: `token ${held.token}` })
      await free.press('Enter')
      // The question opens with the focus on the answer that does nothing.
      await page.keyboard.press('Enter')
      await page.locator('dialog').waitFor({ state: 'detached' })
      expect((await citizen.lockStatus(HOSTILE)).holders).toMatchObject([{ token: held.token }])
      await free.press('Enter')
      await press('Free')
      await row(HOSTILE, `token ${(await waiter).token}`).waitFor()
    } finally {
      await citizen[Symbol.asyncDispose]()
    }
  })

  test('no value passes for another decree, or turns the words around it', async () => {
    const citizen = patientCitizen()
    try {
      await citizen.putAll(Array.from({ length: 16 }, (_, index) => [`lines/${index}`, 'one\r\n 99 put two'] as const))
      await citizen.acquire('turned', { value: '\u202eworker', ttlMs: 600_000 })
      await page.goto(address)
      await page.locator('#decrees li', { hasText: 'put lines/15 one↵ 99 put two' }).waitFor()
      // The oldest decree is not cut off.
      expect(await page.evaluate('decrees.scrollHeight - decrees.clientHeight')).toBe(0)
      await show('Locks')
      await row('turned', '\\u202eworker lease').getByRole('button').click()
      await page
        .getByRole('dialog')
        .getByText(/^\\u202eworker.* holds turned/)
        .waitFor()
    } finally {
      await citizen[Symbol.asyncDispose]()
    }
  })

  test('says that a key which has ended during an edit comes back without its lease', async () => {
    const citizen = patientCitizen()
    try {
      await citizen.put('brief', 'old', { lease: await citizen.lease({ ttlMs: 600_000 }) })
      await page.goto(`${address}&view=keys`)
      await show('brief')
      await page.getByRole('dialog').getByText('ends with lease').waitFor()
      await citizen.delete('brief')
      await press('Save')
      await page.getByRole('button', { name: 'go on with my text' }).press('Enter')
      expect(await page.locator('dialog .why').textContent()).toContain('without a lease')
      expect((await citizen.get('brief')).value).toBeNull()
    } finally {
      await citizen[Symbol.asyncDispose]()
    }
  })

  test('shows an election, a change of the roll that waits, and a lost majority in every view', async () => {
    const citizen = patientCitizen()
    try {
      await citizen.put('motto', 'agree')
      await page.goto(address)
      const old = await island.president()
      await page.locator('#happenings', { hasText: `${old} presides` }).waitFor()
      await choose(old, 'Make it absent')
      const president = await island.president(old)
      await page
        .locator('#happenings .election', { hasText: `${president} presides` })
        .first()
        .waitFor()
      const third = String(island.priests.find(({ name }) => name !== old && name !== president)?.name)
      // Of the other two only one is there, so this would leave no majority.
      const stop = new AbortController()
      const change = citizen.changeRoll({ remove: [third] }, { signal: stop.signal }).catch(() => {})
      await show('Locks')
      await page.locator('#locks [aria-busy=false]').waitFor()
      await show('Priests')
      await row(third, 'to be removed').waitFor()
      await page.locator('#machines .waits', { hasText: old }).waitFor()
      await expectLegible()
      stop.abort()
      await change
      await citizen.cancelRollChange()

      await show('Paxos at work')
      await choose(third, 'Make it absent')
      await page.getByRole('alert').getByText('1 of 3').waitFor()
      await eventually('the title tells it', async () => ((await page.title()).includes('No majority') ? true : null))
      await show('Keys')
      await row('motto').waitFor()
      await page.locator('#alarm').waitFor()
      await show('Locks')
      await page.locator('#locks .why', { hasText: 'out of date' }).waitFor()
      await show('Paxos at work')
      for (const name of [old, third]) {
        await page.locator(`[data-absence] [data-priest=${name}]`).waitFor()
        await choose(name, 'Bring it back')
      }
      await page.locator('#alarm').waitFor({ state: 'hidden' })
      await island.president()
    } finally {
      citizen.close()
    }
  })

  test.each([
    ['Make it absent', 'cut off'],
    ['Freeze its process', 'frozen'],
    ['Kill its process', 'killed'],
  ])('can do to a priest: %s, and bring it back', async (what, state) => {
    await page.goto(address)
    await page.locator('#priests [data-name=beta]', { hasText: /presides|follower/ }).waitFor()
    await choose('beta', what)
    await page.locator('#priests [data-name=beta]', { hasText: state }).waitFor()
    await page.locator('#caption', { hasText: 'beta is absent' }).waitFor()
    await page.locator(`[data-absence="${state}"] [data-priest=beta]`).waitFor()
    await page.locator('#happenings .absence', { hasText: state }).first().waitFor()
    const isGrey = `getComputedStyle(document.querySelector('.absent .promise')).stroke ===
      getComputedStyle(document.querySelector('.absent .note')).fill`
    await eventually('its ring is grey', () => page.evaluate<boolean>(isGrey))
    expect(await page.locator('.cuts path').count()).toBe(state === 'cut off' ? 1 : 0)
    expect(await island.status('beta')).toBeNull()
    await choose('beta', 'Bring it back')
    await page.locator('#priests [data-name=beta]', { hasText: /presides|follower/ }).waitFor()
    await island.president()
  })

  test('on a phone the tabs fit into one row, and the tours are linked below', async () => {
    await page.setViewportSize({ width: 360, height: 740 })
    await page.goto(address)
    await page.getByRole('link', { name: 'Locks' }).waitFor()
    const links = await page.locator('#sources').getByRole('link').all()
    const boxes = await Promise.all(links.map((link) => link.boundingBox()))
    expect(new Set(boxes.map((box) => box?.y)).size).toBe(1)
    expect(await page.evaluate('sources.scrollWidth')).toBe(360)
    await page.getByRole('link', { name: 'Guided tours' }).waitFor()
  })

  test('only reads without the token, and with a wrong one', async () => {
    await page.goto(new URL('/', address).href)
    await page.locator('#priests [data-name=beta]', { hasText: /presides|follower/ }).waitFor()
    await page.locator('[data-priest=beta]').click()
    await page.locator('#menu', { hasText: 'beta' }).waitFor()
    expect(await page.locator('#menu button').count()).toBe(0)
    await page.goto(`${new URL('/', address).href}?again#token=${'0'.repeat(32)}`)
    await page.locator('#priests [data-name=beta]', { hasText: /presides|follower/ }).waitFor()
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
    const guarded = new Cluster({ mode: 'up' })
    const file = join(mkdtempSync(join(tmpdir(), 'parliament-secret-')), 'secret')
    writeFileSync(file, secret)
    try {
      await guarded.start('--priests', '1', '--secret-file', file, '--messagebook')
      await page.goto(String(guarded.up.said[0]?.chamber))
      const tell = async (text: string) => {
        await page.getByLabel('Secret').fill(text)
        await page.getByRole('button', { name: 'Open' }).click()
      }
      await tell('0f'.repeat(16))
      await page.locator('#secret', { hasText: 'another secret' }).waitFor()
      await tell(secret)
      await page.locator('#caption', { hasText: 'presides in ballot' }).waitFor()
      expect(await page.evaluate('JSON.stringify([{ ...localStorage }, { ...sessionStorage }])')).toBe('[{},{}]')

      for (const [index, value] of ['blue', 'green', HOSTILE].entries()) await write(`colour-${index}`, value)
      const president = await page.locator('.drawing .presides .name').textContent()
      const folder = join(guarded.dir, String(president))
      const ledger = execFileSync(process.execPath, [PROGRAM, 'ledger', folder], { encoding: 'utf8' })
      const passed = [...ledger.matchAll(/^Decree (\d+), .*passed: (.*)$/gm)].map(
        ([, number, text]) => `${number} ${text}`,
      )
      const words = page.locator('.ledger-words', { has: page.locator('h3', { hasText: String(president) }) })
      const shown = async () => {
        const lines = await words.locator('li').all()
        return await Promise.all(
          lines.map(async (line) => `${await line.getAttribute('data-number')} ${await line.textContent()}`),
        )
      }
      const isWrite = (line: string) => line.includes('colour')
      expect(passed.filter(isWrite)).toHaveLength(3)
      await words.getByText(HOSTILE).waitFor({ state: 'attached' })
      expect((await shown()).filter(isWrite)).toEqual(passed.filter(isWrite))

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

  test('the link of `chamber` opens a parliament with a secret, which gets into no log and leaves the address', async () => {
    const secret = `${'f0'.repeat(16)}+&#%`
    const guarded = new Cluster({ mode: 'up' })
    const file = join(mkdtempSync(join(tmpdir(), 'parliament-secret-')), 'secret')
    writeFileSync(file, secret)
    try {
      await guarded.start('--secret-file', file, '--log-level', 'debug')
      const words = [PROGRAM, 'chamber', '--dir', guarded.dir, '--secret-file', file]
      const link = execFileSync(process.execPath, words, { encoding: 'utf8' }).trim()
      await page.goto(new URL('/', link).href)
      await page.locator('#secret', { hasText: 'parliament chamber' }).waitFor()
      expect(await accessibilityFaults(page)).toEqual([])
      for (const open of [() => page.goto(link), () => page.reload()]) {
        await open()
        await page.locator('#caption', { hasText: 'presides in ballot' }).waitFor()
        expect(page.url()).not.toContain('f0f0')
      }
      expect(await accessibilityFaults(page)).toEqual([])
      const other = await inNewTab(page.getByRole('link', { name: 'Keys', exact: true }))
      await other.locator('#keys', { hasText: 'No key is here' }).waitFor()
      expect(other.url()).toBe(`${new URL('/', link).href}#view=keys`)
      await other.close()

      const pid = Number(guarded.priests.find(({ name }) => name === 'beta')?.pid)
      process.kill(pid, 'SIGSTOP')
      rmSync(join(guarded.dir, 'beta'), { recursive: true })
      process.kill(pid, 'SIGKILL')
      await page.locator('[data-priest="beta.2"] .initial', { hasText: 'β' }).waitFor()
      await page.locator('#decrees li', { hasText: /the last of \d{4} decrees/ }).waitFor()
      expect(readFileSync(join(guarded.dir, 'alpha/log.jsonl'), 'utf8')).not.toContain('f0f0f0')
      expect(JSON.stringify(guarded.up.logged)).not.toContain('f0f0f0')
    } finally {
      guarded.up.kill('SIGTERM')
      await guarded.up.end()
      await guarded.remove()
      rmSync(dirname(file), { recursive: true })
    }
  })

  test('a secret with limited rights is shown the priests, and only the keys and locks within them', async () => {
    const limited = new Cluster({ mode: 'up' })
    const dir = mkdtempSync(join(tmpdir(), 'parliament-rights-'))
    const [shared, billing] = ['f0'.repeat(16), 'b1'.repeat(16)]
    writeFileSync(join(dir, 'secret'), shared)
    writeFileSync(join(dir, 'billing'), billing)
    writeFileSync(join(dir, 'rights'), JSON.stringify({ billing: { secretFiles: ['billing'], write: ['billing/'] } }))
    try {
      await limited.start('--priests', '1', '--secret-file', join(dir, 'secret'), '--rights', join(dir, 'rights'))
      await page.goto(String(limited.up.said[0]?.chamber))
      await page.getByLabel('Secret').fill(billing)
      await page.getByRole('button', { name: 'Open' }).click()
      await page.locator('#caption', { hasText: 'presides in ballot' }).waitFor()
      await page.locator('#decrees .why', { hasText: 'rights' }).waitFor()
      await write('billing/plan', 'gold')
      expect([(await cells('alpha'))[0], await page.locator('#decrees li').count()]).toEqual(['presides', 0])
      await show('Clients')
      await page.getByRole('button', { name: 'Show consoles' }).click()
      await page.locator('#clients', { hasText: 'entry billing' }).waitFor()
      await show('Locks')
      await page.locator('#locks .folder', { hasText: 'billing/' }).waitFor()
      await limited
        .citizen(undefined, { secret: shared, name: 'payroll.js' })
        .acquire('billing/run', { ttlMs: 600_000 })
      await page.locator('#locks input').fill('billing/')
      await page.locator('#locks .keeper', { hasText: 'not known' }).waitFor()
      expect(await row('billing/run').textContent()).not.toMatch(/payroll|pid/)
      await show('Keys')
      await page.locator('#keys .folder', { hasText: 'billing/' }).click()
      await row('billing/plan', 'gold').waitFor()
      await press('New key…')
      await page.getByRole('dialog').getByLabel('Key').fill('payroll')
      await press('Save')
      await page.getByRole('dialog').getByRole('alert').getByText('payroll').waitFor()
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
