import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { launchBrowser } from '../../testing/browser.js'
import { eventually } from '../../testing/eventually.js'
import { compose, ROOT } from './docker.js'

const README = join(ROOT, 'README.md')
const SEEN_MS_MAX = 120_000
const LOG_LINE = /^\w+-1 +\| \[([\d:.]+)\] INFO: (.*)$/

/** What the README says that its commands show, by the end of each command. Each must occur there. */
const SHOWS = {
  'parliament chamber': /^http:\/\/127\.0\.0\.1:4700\/#secret=/m,
  'get colour': /^blue$/m,
  'logs god': /is introduced by god to \w+/,
  'parliament status': /^alpha +present[\s\S]*^epsilon +unreachable/m,
  'logs alpha': /listens at ws:[\s\S]*finds epsilon absent/,
  'ledger alpha': /passed: put colour blue/,
  'messagebook alpha': /NextBallot[\s\S]*LastVote[\s\S]*put colour blue/,
  '--tail 5': /INFO: /,
  '--short': /failed[\s\S]*LastVote.*B3/,
}

/**
 * Runs each command of the README's tour, also those in its table and its sentences.
 * @param {import('./walkthrough.js').Shell} shell
 * @param {boolean} records whether the README gets its log and its picture from this run
 */
export async function testReadme(shell, records) {
  console.log("\nThe README's tour")
  const [tour] = /^## Watch it in Docker\n[\s\S]*?(?=^## )/m.exec(readFileSync(README, 'utf8'))
  const commands = tour.match(/(?<=^|`)(?:docker|cp) [^`\n]+/gm)
  const shown = tour.split('\n').filter((line) => LOG_LINE.test(line))
  assert.ok(shown.length > 0, 'The README shows no line of a log.')
  const unseen = new Set(Object.keys(SHOWS))
  let page = null
  const after = {
    'docker compose up': () => logs(/The parliament works/),
    'parliament chamber': async () => {
      if (records) page = await openConsole()
    },
    'get colour': async () => {
      await checkLog(shown)
      if (records) await record(shown, page)
    },
    'kill gamma delta': checkWithoutMajority,
    'compose start': async () => assert.match(await inGod('health', '--wait', '2m'), /^healthy/),
  }
  for (const command of commands) {
    console.log(`  $ ${command}`)
    const from = shell.output.length
    assert.equal(await shell.run(command.replace(/ up$/, ' up --detach')), 0, `This command failed: ${command}`)
    const endIn = (table) => Object.keys(table).find((end) => command.endsWith(end))
    if (unseen.delete(endIn(SHOWS))) assert.match(shell.output.slice(from).join('\n'), SHOWS[endIn(SHOWS)])
    await after[endIn(after)]?.()
  }
  assert.deepEqual([...unseen], [], 'The README lacks a command.')
}

const inGod = (...words) => compose('exec', '-T', 'god', 'parliament', ...words)

/** Waits until a line like this is logged. */
const logs = (pattern) =>
  eventually(`a line like ${pattern}`, async () => pattern.test(await compose('logs')), SEEN_MS_MAX)

async function loggedLines() {
  const timeOf = (line) => LOG_LINE.exec(line)[1]
  return stripVTControlCharacters(await compose('logs'))
    .split('\n')
    .filter((line) => LOG_LINE.test(line))
    .sort((a, b) => timeOf(a).localeCompare(timeOf(b)))
}

/** A line without what differs from run to run: names, numbers, who was late, and what B3 has found. */
const shapeOf = (line) =>
  LOG_LINE.exec(line)[2]
    .replace(/(takes over|absent \().*|; (?:later got|got no) Voted .*/, '$1')
    .replace(/\d+/g, '0')
    .replace(/(?:\b(?:alpha|beta|gamma|delta|epsilon)\b(?:, )?)+/g, 'NAMES')

async function checkLog(shown) {
  for (const line of shown) {
    const isLogged = async () => (await loggedLines()).map(shapeOf).includes(shapeOf(line))
    await eventually(`a line like this one of the README: ${line}`, isLogged, SEEN_MS_MAX)
  }
}

async function checkWithoutMajority() {
  await assert.rejects(
    inGod('put', 'colour', 'red', '--deadline', '3s'),
    /No answer.* \d of 5 present, a majority needs 3/,
  )
  assert.match(await inGod('url'), /@(?:127\.0\.0\.1:470[1-5]\/){5}/)
  assert.match(await inGod('chamber'), SHOWS['parliament chamber'])
}

/** The first line that the README shows is the tour's write, and the others are those of the next president. */
async function record(shown, page) {
  const { version } = JSON.parse(await inGod('get', 'colour', '--json'))
  const lines = await loggedLines()
  const [president] = lines.findLast((line) => line.includes(' is president ')).split(' ')
  const real = [
    lines.find((line) => line.includes(` passes decree ${version} `)),
    ...shown
      .slice(1)
      .map((old) => lines.findLast((line) => line.startsWith(president) && shapeOf(line) === shapeOf(old))),
  ].map((line) => line.replace(/^\S+ +/, (name) => name.trim().padEnd('epsilon-1  '.length)))
  writeFileSync(README, readFileSync(README, 'utf8').replace(shown.join('\n'), real.join('\n')))
  await page.locator('.letter', { hasText: 'Voted' }).first().waitFor()
  await page.screenshot({ path: join(ROOT, 'docs/operations/live.png'), animations: 'disabled' })
  await page.context().browser().close()
}

async function openConsole() {
  const browser = await launchBrowser()
  const page = await browser.newPage({ viewport: { width: 1_280, height: 860 }, reducedMotion: 'reduce' })
  await page.goto(await inGod('chamber'))
  await page.locator('.letter').first().waitFor()
  return page
}
