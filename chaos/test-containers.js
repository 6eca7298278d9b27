import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { eventually } from '../testing/eventually.js'
import { votersIn } from '../testing/processes/ballots.js'
import { bound, IS_TIMED, missedBounds, summarize } from './bounds.js'
import { errorsIn } from './checker.js'
import { unexpectedAlarms } from './containers/alarms.js'
import { testChamber, testLink } from './containers/chamber-test.js'
import {
  removeSignalled,
  testAudit,
  testMountedLaw,
  testOnePort,
  testResume,
  testSignals,
} from './containers/compose-tests.js'
import { testCutLedgers } from './containers/cut-ledgers-test.js'
import { removePods, testKubernetes } from './containers/deploy-tests.js'
import { ComposeParliament, compose, docker, ROOT, runOutside } from './containers/docker.js'
import { removeMachines, testOperatorPage } from './containers/operator-test.js'
import { testReadme } from './containers/readme-test.js'
import { removeService, testService } from './containers/service-test.js'
import { testFirstStart, testStory, WITH_CITIZENS } from './containers/story-test.js'
import { patternOf, Shell, stepsOf } from './containers/walkthrough.js'
import { HistoryFile, readHistory } from './history.js'
import { Load } from './load.js'
import { undetectedErrors } from './planted-errors.js'
import { Random } from './random.js'

/**
 * Runs every command of docs/operations/CONTAINERS.md with a real container engine, and waits for all output that the
 * page promises, while citizens read and write. No error may be logged, decrees must keep passing whenever a
 * majority is up, priests that come back must catch up, and every acknowledged decree must be in every ledger. The
 * other parts are the tests in containers/. Names from PARTS as arguments run only these parts.
 * With `--record`, the part `readme` writes its log and its picture into the README.
 * Each run first builds the image. The argument `image` does only that, and `--built` takes the image that is there.
 * `--seed N` repeats the load of an earlier run. With TIMED=1 the bounds are tight, and no warning may be unexpected.
 * Set BUILD_NETWORK=host if image builds have no network of their own on this machine.
 */
const READY_MS_MAX = bound(15_000)
const SEEN_MS_MAX = bound(15_000)
const BACK_MS_MAX = bound(10_000)
const SETTLE_MS = 30_000
/** The load is light, because this tests the containers and not the speed. */
const LOAD_PAUSE_MS = 4_000
const SHOWN_ERRORS = 10
const SHOWN_OUTPUT = 40
const STEPS_MIN = 8

const PARTS = ['image', 'readme', 'story', 'page', 'service', 'compose', 'deploy']
const { values, positionals } = parseArgs({
  options: { built: { type: 'boolean' }, record: { type: 'boolean' }, seed: { type: 'string' } },
  allowPositionals: true,
})
const parts = positionals.length > 0 ? positionals : PARTS
if (!parts.every((part) => PARTS.includes(part))) throw new Error(`The parts of this test are ${PARTS.join(', ')}.`)

const ENV = join(ROOT, '.env')
if (existsSync(ENV) && !readFileSync(ENV).equals(readFileSync(join(ROOT, 'tour.env'))))
  throw new Error('This test writes .env, in which you have settings of your own. Move that file away first.')

function removeAll() {
  execFileSync('docker', ['compose', ...WITH_CITIZENS, 'down', '--volumes', '--remove-orphans'], {
    cwd: ROOT,
    stdio: 'inherit',
  })
  // Only the page and the README run with the settings of the tour. The other parts read the logs as JSON.
  rmSync(ENV, { force: true })
}
const seed = Number(values.seed ?? Date.now() % 1_000_000)
const folder = mkdtempSync(join(tmpdir(), 'parliament-containers-'))
const shell = new Shell(ROOT, join(folder, 'bin'))
/** @type {HistoryFile | null} */
let file = null
/** @type {ComposeParliament | null} */
let parliament = null
/** @type {Load | null} */
let load = null
/** Ends the commands that run in the background. @type {(() => void)[]} */
const endBackground = []
/** @type {import('./containers/alarms.js').Walked[]} */
const walked = []

/** @param {import('./containers/walkthrough.js').Step} step */
async function runStep(step) {
  const from = Date.now()
  await runBlocks(step)
  walked.push({ step, from, to: Date.now() })
}

/** @param {import('./containers/walkthrough.js').Step} step */
async function runBlocks({ title, blocks }) {
  const from = shell.output.length
  console.log(`\n${title}`)
  const stopsMajority = /majority/.test(title)
  if (stopsMajority) file?.addEvent({ what: 'killed', name: 'a majority', wasPresident: false, majority: false })
  for (const { kind, lines } of blocks) {
    for (const line of lines) {
      if (kind === 'commands') await runCommand(line)
      else await waitForOutput(line, from)
    }
  }
  if (blocks.some(({ lines }) => lines.includes('docker logs carl'))) checkRescue(shell.output.slice(from).join('\n'))
  if (parliament === null || load === null) return
  await parliament.allCaughtUp(load.highest, BACK_MS_MAX)
  if (stopsMajority) file?.addEvent({ what: 'up', name: 'a majority', wasPresident: false, majority: true })
}

/**
 * The page promises that one number goes from beta's open vote through the takeover to the client's answer, and
 * that the ledgers have only a minority's votes in the old ballot.
 */
function checkRescue(output) {
  const number = Number(/Decree (\d+), .*: put citizens\/carl/.exec(output)[1])
  const names = (pattern) =>
    [...output.matchAll(pattern)]
      .flatMap(([, list]) => list.match(/\d+(-\d+)?/g))
      .map((run) => run.split('-').map(Number))
      .some(([first, last = first]) => first <= number && number <= last)
  assert.ok(names(/takes over decrees? ([^:]+):/g), `No line takes over decree ${number}.`)
  assert.ok(names(/ (?:beta|gamma|delta) passes decrees? (\S+)/g), `No new president passes decree ${number}.`)
  assert.ok(names(/carl is told that its write has passed as decree (\d+)/g), `Carl is not told of decree ${number}.`)
  const [first, ...later] = votersIn(output)
  assert.deepEqual(
    [first, later.at(-1)],
    [
      ['alpha', 'beta'],
      ['beta', 'gamma', 'delta'],
    ],
  )
}

async function runCommand(line) {
  console.log(`  $ ${line}`)
  if (/ logs -f\b/.test(line)) return void endBackground.push(shell.runInBackground(line))
  const beganAt = performance.now()
  const code = await shell.run(line)
  // The page uses --deadline to show a command that gives up, so that one must fail.
  const mustFail = / --deadline /.test(line)
  if ((code !== 0) !== mustFail)
    throw new Error(`This command ended with exit code ${code}, but should ${mustFail ? 'fail' : 'succeed'}: ${line}`)
  if (/ up --wait/.test(line)) {
    const ms = performance.now() - beganAt
    console.log(`    ready after ${(ms / 1000).toFixed(1)} s`)
    if (ms > READY_MS_MAX) throw new Error(`The parliament was not ready within ${READY_MS_MAX / 1000} s.`)
  }
}

/** @param {string} line of the page @param {number} from which line of the output on */
async function waitForOutput(line, from) {
  const pattern = patternOf(line)
  const found = () => shell.output.slice(from).find((text) => pattern.test(text))
  await eventually(`output like "${line}"`, async () => found() !== undefined, SEEN_MS_MAX)
  console.log(`    ${found().replace(/secret=\w+/, 'secret=…')}`)
}

async function testPage() {
  const [first, ...steps] = stepsOf(readFileSync(join(ROOT, 'docs/operations/CONTAINERS.md'), 'utf8'))
  if (steps.length < STEPS_MIN)
    throw new Error(
      `docs/operations/CONTAINERS.md has ${steps.length} steps after the start; at least ${STEPS_MIN} are expected.`,
    )
  await runStep(first)
  // The start of a browser starves the priests of a small machine, so the timed load begins after it.
  await testLink(shell.output.find((line) => line.includes('#secret=')))
  await testUrl()
  const secret = readFileSync(join(ROOT, '.secret'), 'utf8').trim()
  parliament = new ComposeParliament({ secret })
  await parliament.allCaughtUp(1, BACK_MS_MAX)
  file = new HistoryFile(join(folder, 'history.jsonl'), { test: 'containers', seed, priests: parliament.names })
  load = new Load(parliament.urls, file, new Random(seed), { pauseMs: LOAD_PAUSE_MS, secret })
  for (const step of steps) await runStep(step)
  // Which warnings a priest logs depends on the speed of the machine.
  const alarms = unexpectedAlarms(shell.output, walked).filter((line) => IS_TIMED || !line.includes('] WARN: '))
  if (alarms.length > 0) throw new Error(`The page does not lead one to expect these lines:\n${alarms.join('\n')}`)
  if ((await compose(...WITH_CITIZENS, 'logs')).includes(secret)) throw new Error('A log has the secret.')
  await load.stop()
  // The ledgers must come to rest.
  await compose('stop', 'ada', 'bob')
  await parliament.allCaughtUp(load.highest, BACK_MS_MAX)
  await load.readStates()
  const ledgers = await parliament.settledLedgers(load.highest, SETTLE_MS)
  file.close()
  check(readHistory(file.path), ledgers)
  parliament.close()
  await testOtherTerminal()
}

/** The URL that the page has exported is all that a program on this machine needs. */
async function testUrl() {
  await shell.run('echo "$PARLIAMENT_URL"')
  const url = shell.output.findLast((line) => line.startsWith('paxon'))
  const { value } = await runOutside('get', 'colour', '--url', url)
  if (value !== 'blue') throw new Error(`With the URL of the page, the colour is ${value}.`)
}

/** This process has none of the variables of the page's shell. */
async function testOtherTerminal() {
  await compose('up', '--wait', '--force-recreate', '--no-deps', 'alpha')
  if (!(await compose('logs', 'alpha')).includes('] INFO: ')) throw new Error('A recreated priest has no readable log.')
  await compose('down')
  const left = await docker('ps', '--all', '--quiet', '--filter', 'label=com.docker.compose.project=parliament')
  if (left !== '') throw new Error(`"docker compose down" has left these containers: ${left}`)
}

async function testCompose() {
  console.log('\nTests that are not on the page')
  await testSignals()
  await testMountedLaw()
  await compose('up', '--wait')
  const secret = await compose('exec', '-T', 'alpha', 'cat', '/secret/secret')
  const secretFile = join(folder, 'secret')
  writeFileSync(secretFile, secret, { mode: 0o600 })
  const connection = ['--at', 'ws://127.0.0.1:4701', '--secret-file', secretFile]
  const { decree } = await runOutside('decree', 'put', 'colour', 'blue', ...connection)
  parliament = new ComposeParliament({ secret })
  await parliament.allCaughtUp(decree, BACK_MS_MAX)
  await testAudit(decree)
  await testResume(parliament, decree, BACK_MS_MAX)
  await testAudit(await testCutLedgers(parliament, join(folder, 'cut.jsonl'), { seed, secret }))
  await testChamber(secret)
  await testOnePort(connection)
  // These containers and their health checks would take processor time from the next part.
  parliament.close()
  removeAll()
}

async function testDeploy() {
  console.log('\nThe files of deploy/')
  await testOperatorPage()
  await testKubernetes()
}

function check(history, ledgers) {
  const errors = errorsIn(history.calls, ledgers)
  if (errors.length > 0) throw new Error(`${errors.length} errors:\n${errors.slice(0, SHOWN_ERRORS).join('\n')}`)
  const undetected = undetectedErrors(history.calls, ledgers)
  if (undetected.length > 0) throw new Error(`The checker does not recognise: ${undetected.join('; ')}.`)
  const summary = summarize(history)
  const [longest = 0] = summary.outagesMs
  const outageAt = performance.timeOrigin + (summary.longestOutage?.from ?? performance.now())
  const where = `in or after the step "${walked.findLast(({ from }) => from <= outageAt).step.title}"`
  const text = (count) => count.toLocaleString('en-US')
  console.log(`
${text(summary.acknowledged)} of ${text(summary.petitions)} decrees acknowledged, ${summary.unknown} with unknown outcome; ${text(ledgers[0].passedTo)} in each of five ledgers
longest time without a decree while a majority was up: ${Math.round(longest)} ms, ${where}`)
  const missed = missedBounds(summary)
  if (missed.length > 0) throw new Error(`${missed.join(' ')} The longest pause began ${where}.`)
}

async function runPart(name, test) {
  if (!parts.includes(name)) return
  const began = performance.now()
  await test()
  console.log(`The part ${name} took ${Math.round((performance.now() - began) / 1000)} s`)
}

function cleanUp() {
  for (const end of endBackground) end()
  shell.end()
  parliament?.close()
  rmSync(folder, { recursive: true, force: true })
  removeAll()
}

// A run that was killed has left its containers, networks and volumes.
await Promise.all([removeSignalled(), removeMachines(), removePods(), removeService()])
removeAll()
process.once('SIGINT', () => {
  cleanUp()
  process.exit(130)
})
try {
  if (!values.built) await testFirstStart()
  await runPart('story', () => testStory().then(removeAll))
  await runPart('page', () => testPage().then(removeAll))
  await runPart('readme', () => testReadme(shell, values.record === true).then(removeAll))
  await runPart('service', testService)
  await runPart('compose', testCompose)
  await runPart('deploy', testDeploy)
  cleanUp()
} catch (failure) {
  console.error(`\nThe last output was:\n${shell.output.slice(-SHOWN_OUTPUT).join('\n')}`)
  // The cause comes last, because the summary of CI shows only the last lines.
  console.error(`\n${failure instanceof Error ? failure.message : failure}`)
  cleanUp()
  process.exit(1)
}
