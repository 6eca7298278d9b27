import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { BrowserContextOptions, Page } from 'playwright-core'
import { perform, TOURS, type TourName } from '../../src/index.ts'
import { HOSTILE, hostileBook } from '../book.ts'
import { accessibilityFaults, inBrowser } from './in-browser.ts'

const ROOT = join(__dirname, '../../../..')
const TOUR_MS_MAX = 120_000
const folder = mkdtempSync(join(tmpdir(), 'parliament-chamber-'))
const site = join(ROOT, 'dist/site')

jest.setTimeout(120_000)

afterAll(() => rmSync(folder, { recursive: true, force: true }))

test('the script has the licence of uPlot', () => {
  const licence = readFileSync(join(ROOT, 'node_modules/uplot/LICENSE'), 'utf8')
  expect(readFileSync(join(site, 'chamber.js'), 'utf8').includes(licence.trim())).toBe(true)
})

const isFile = ({ protocol }: URL): boolean => protocol === 'file:'

inBrowser('the page', isFile, (newPage) => {
  let page: Page

  /** Opens the page from its file, as a double click does. */
  async function open(hash = '', options: BrowserContextOptions = {}): Promise<void> {
    page = await newPage(options)
    await page.clock.install()
    await page.goto(`${pathToFileURL(join(site, 'index.html'))}${hash}`)
  }

  const place = () => page.locator('#player output').textContent()
  const choose = async (what: string, item: string) => {
    await page.locator(what).click()
    await page.locator('#menu').getByRole('button', { name: item }).click()
  }

  test.each(Object.keys(TOURS) as TourName[])('the tour %s plays to its end within two minutes', async (tour) => {
    const recording = perform({ kind: 'tour', tour })
    await open()
    await page.getByRole('link', { name: TOURS[tour].title }).click()
    await page.locator('[aria-current=page]', { hasText: TOURS[tour].title }).waitFor()
    const steps = recording.length - (TOURS[tour].opensAt ?? 0)
    expect(await place()).toBe(`1 / ${steps}`)
    await page.getByRole('button', { name: 'Play', exact: true }).click()
    await page.clock.runFor(TOUR_MS_MAX)
    expect(await place()).toBe(`${steps} / ${steps}`)
    expect(await page.locator('#caption .said').textContent()).toBe(recording.captionAt(recording.length - 1))
    const broken = await page.locator('#conditions li.broken b').allTextContents()
    expect(broken).toEqual(tour === 'minority' ? ['B2', 'Agreement'] : [])
    expect(await page.locator('.cuts path').count()).toBe(tour === 'minority' ? 1 : 0)
    expect(await page.locator('.drawing .priest').count()).toBe(TOURS[tour].priests)
  })

  test('the first screen has one idea and the rest on request, and a letter tells its way, its ballot and its decree', async () => {
    await open()
    const shown = () => page.locator('#conditions li, .invariants, #text').filter({ visible: true }).count()
    expect([await shown(), await page.locator('#legend li').count()]).toEqual([1, 3])
    await page.locator('#details button').click()
    expect(await shown()).toBe(6)
    expect(await page.locator('#legend').textContent()).toMatch(/leader.*term.*log entry/)
    const { frames } = perform({ kind: 'tour', tour: 'decree' })
    const step = frames.findIndex(({ events }) => events.some((one) => one.type === 'begun' && one.from === 2))
    await page.getByRole('slider').fill(`${step}`)
    await page.locator('.letter', { hasText: 'α→β BeginBallot' }).press('Enter')
    expect(await page.locator('#menu').textContent()).toMatch(/alpha → beta.*Ballot 1:alpha.*Decree 2: olive tax/)
    expect(await page.locator('.routes path').count()).toBeGreaterThan(1)
  })

  test('the text for seed 7 is that of the command', async () => {
    await open('#seed=7')
    const command = [join(ROOT, 'bin/paxon.js'), 'synod', '--seed', '7']
    expect(await page.locator('#text pre').textContent()).toBe(
      execFileSync(process.execPath, command, { encoding: 'utf8' }),
    )
  })

  test('keys step in both directions, and the address leads to the same step again', async () => {
    await open('#seed=7')
    for (const key of ['ArrowRight', 'ArrowRight', 'ArrowRight', 'ArrowLeft']) await page.keyboard.press(key)
    expect(await place()).toMatch(/^3 \//)
    const text = await page.locator('#text [aria-current]').textContent()
    expect(new URL(page.url()).hash).toBe('#seed=7&step=2')
    await page.reload()
    expect(await page.locator('#text [aria-current]').textContent()).toBe(text)
    await page.keyboard.press('End')
    const [last, count] = (await place())?.split(' / ') ?? []
    expect(last).toBe(count)
    await page.keyboard.press('Home')
    await page.keyboard.press('Space')
    expect(await page.locator('#play').textContent()).toBe('Pause')
  })

  test('the browser’s way back leads to what was shown before', async () => {
    await open('#seed=7&step=2')
    await page.getByRole('link', { name: 'By hand' }).click()
    await page.getByText('Choose a priest').waitFor()
    await page.goBack()
    await page.locator('[aria-current=page]', { hasText: 'A random run' }).waitFor()
    expect(await place()).toMatch(/^3 \//)
  })

  test('a letter can be held and let go by keyboard', async () => {
    await open('#seed=7&step=2')
    await page.locator('.letter').first().focus()
    await page.keyboard.press('Enter')
    await page.locator('#menu').getByRole('button', { name: 'Hold it back' }).press('Enter')
    expect(await page.locator('.letter.held').count()).toBe(1)
    await page.clock.runFor(5_000)
    expect(await page.locator('.letter.held').count()).toBe(1)
    await page.locator('.letter.held').focus()
    await page.keyboard.press('Enter')
    await page.locator('#menu').getByRole('button', { name: 'Let it go' }).press('Enter')
    expect(await page.locator('.letter.held').count()).toBe(0)
  })

  test('by keyboard a priest is made president, and has the focus afterwards', async () => {
    await open('#stage=3')
    await page.locator('[data-priest=beta]').focus()
    for (const item of ['Stand for president', 'Ask for a decree']) {
      await page.keyboard.press('Enter')
      await page.locator('#menu').getByRole('button', { name: item }).press('Enter')
      await page.clock.runFor(30_000)
      expect(await page.evaluate('document.activeElement.dataset.priest')).toBe('beta')
    }
    expect(await page.locator('.drawing .line.passed .decree', { hasText: 'Wednesday' }).count()).toBe(3)
  })

  test('Escape leads from a menu back to its priest, also if that was drawn anew', async () => {
    await open('#tour=decree')
    await page.getByRole('button', { name: 'Play', exact: true }).click()
    await page.locator('[data-priest=beta]').press('Enter')
    await page.clock.runFor(20_000)
    await page.keyboard.press('Escape')
    expect(await page.evaluate('document.activeElement.dataset.priest')).toBe('beta')
    expect(await page.locator('#menu').isVisible()).toBe(false)
  })

  test('what somebody writes is text, in a decree, in the address and in a messagebook', async () => {
    await open('#stage=3')
    await choose('[data-priest=alpha]', 'Stand for president')
    await page.clock.runFor(60_000)
    await page.locator('[data-priest=alpha]').click()
    await page.keyboard.insertText('Markt 🫒')
    await page.keyboard.press('Enter')
    await page.clock.runFor(60_000)
    expect(await page.locator('#ledgers').textContent()).toContain('Markt 🫒')
    expect(await page.locator('body').textContent()).not.toMatch(/\d+ bytes|Wednesday/)
    await page.locator('[data-priest=alpha]').click()
    await page.locator('#menu input').fill(HOSTILE)
    await page.locator('#menu').getByRole('button', { name: 'Ask for a decree' }).click()
    await page.clock.runFor(60_000)
    const expectText = async () => {
      expect(await page.locator('#ledgers').textContent()).toContain(HOSTILE)
      expect(await page.locator('.drawing .decree').last().textContent()).toContain('<img')
      expect(await page.locator('img, [onerror]').count()).toBe(0)
    }
    await expectText()
    await page.reload()
    await page.keyboard.press('End')
    await expectText()
    const book = join(folder, 'messagebook.jsonl')
    writeFileSync(book, hostileBook())
    await page.setInputFiles('#book', book)
    await page.getByText('messagebook.jsonl: 8 lines').waitFor()
    expect(await page.locator('#ledgers').textContent()).not.toContain(HOSTILE)
    await page.keyboard.press('End')
    await expectText()
  })

  test('a file that is no messagebook is named, and the page goes on', async () => {
    await open('#seed=7')
    await page.setInputFiles('#book', {
      name: 'holiday.jsonl',
      mimeType: 'text/plain',
      buffer: Buffer.from('{}\nx\n'),
    })
    expect(await page.getByRole('alert').textContent()).toContain('holiday.jsonl')
    expect(await page.getByRole('button', { name: 'Another story' }).count()).toBe(1)
    await page.keyboard.press('ArrowRight')
    expect(await place()).toMatch(/^2 \//)
  })

  test('a phone needs no scrolling to the side, and with reduced motion nothing moves', async () => {
    await open('#tour=death&step=8', { viewport: { width: 360, height: 740 }, reducedMotion: 'reduce' })
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360)
    const transition = "getComputedStyle(document.querySelector('.letter')).transitionDuration"
    expect(await page.evaluate(transition)).toBe('0s')
  })

  test.each(['#tour=minority&step=16', '#seed=7&priests=5&unreliable=0.2&step=9', '#seed=3&priests=9&step=16'])(
    'on a phone no letter covers another at %s',
    async (hash) => {
      await open(hash, { viewport: { width: 360, height: 740 }, reducedMotion: 'reduce' })
      const boxes = await page.evaluate<Record<'left' | 'right' | 'top' | 'bottom', number>[]>(
        `[...document.querySelectorAll('.letter .paper')].map((one) => one.getBoundingClientRect().toJSON())`,
      )
      const covered = boxes.filter((a) =>
        boxes.some((b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom),
      )
      expect(boxes.length).toBeGreaterThan(4)
      expect(covered).toEqual([])
    },
  )

  test('axe finds no fault with priests and letters', async () => {
    await open('#tour=minority&step=16', { reducedMotion: 'reduce' })
    await page.locator('.letter').first().waitFor()
    expect(await accessibilityFaults(page)).toEqual([])
  })

  test('on a phone a step brings what the tour says above the timeline', async () => {
    await open('#tour=minority', { viewport: { width: 360, height: 740 }, reducedMotion: 'reduce' })
    await page.getByRole('button', { name: 'A step forward' }).click()
    const edge = (id: string, side: string) =>
      page.evaluate<number>(`document.querySelector('${id}').getBoundingClientRect().${side}`)
    expect(await edge('#caption .said', 'bottom')).toBeLessThanOrEqual(await edge('#player', 'top'))
    expect(await edge('#drawing', 'top')).toBeGreaterThanOrEqual(0)
  })

  test.each([
    [1280, 'light'],
    [375, 'dark'],
  ] as const)('in a window of %i px every text of the tours can be read, also in %s', async (width, colorScheme) => {
    const check = readFileSync(join(__dirname, 'illegible.js'), 'utf8')
    for (const tour of Object.keys(TOURS)) {
      await open(`#tour=${tour}&step=0`, { viewport: { width, height: 1_800 }, colorScheme, reducedMotion: 'reduce' })
      await page.locator('#details button').click()
      const { frames } = perform({ kind: 'tour', tour: tour as TourName })
      for (const [step, { caption }] of frames.entries()) {
        if (caption === null) continue
        await page.getByRole('slider').fill(`${step}`)
        expect(await page.evaluate(`${check}; illegible(4.5, 11)`)).toEqual([])
      }
    }
  })

  test('dark and light follow the system, until somebody chooses', async () => {
    await open('', { colorScheme: 'dark' })
    const ground = () => page.evaluate('getComputedStyle(document.body).backgroundColor')
    const dark = await ground()
    await page.getByRole('button', { name: 'Dark or light' }).click()
    const light = await ground()
    expect(light).not.toBe(dark)
    await page.reload()
    expect(await ground()).toBe(light)
  })
})
