import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { launchBrowser } from '../testing/browser.js'
import { eventually } from '../testing/eventually.js'
import { launchFirefox } from '../testing/firefox.js'
import { Cluster, NAMES } from '../testing/processes/cluster.js'
import { freePorts } from '../testing/processes/machine.js'
import { programOf } from '../testing/processes/releases.js'
import { Random } from './random.js'
import { runPlainTest } from './run-test.js'

/**
 * Kills, freezes and restarts god and five priests while the console is open. After each round, once the parliament has
 * been steady for 10 s, the page must agree with `health`, give no advice, be legible, and not have loaded again.
 *
 * `--seed N` draws the same rounds as an earlier run, and `--short` takes fixed ones. `--firefox` replaces Chromium,
 * `--clone DIR` tests another built clone, and `--pictures DIR` saves a screenshot of each round.
 */
const [TEXT, SWITCH] = [{ type: 'string' }, { type: 'boolean' }]
const options = { seed: TEXT, short: SWITCH, firefox: SWITCH, clone: TEXT, pictures: TEXT }
const { values } = parseArgs({ options })
const seed = Number(values.seed ?? Date.now() % 1_000_000)
if (!Number.isInteger(seed)) throw new Error(`--seed must be a whole number, not ${values.seed}.`)

const PRIESTS = NAMES.slice(0, 5)
const STEADY_MS = 10_000
/** A busy machine may cause an election, and then the steady time begins again. */
const SETTLING_MS = 60_000
const ROUNDS = 4
const LAPTOP = { width: 1_366, height: 768 }
const PHONE = { width: 390, height: 844 }
const ILLEGIBLE = readFileSync(new URL('../packages/chamber/test/browser/illegible.js', import.meta.url), 'utf8')
/** Once each priest has admitted the page, `--allow-origin` is false advice at any moment, also in a tooltip. */
const NOTE_FAULTS = `(() => {
  window.faults = []
  addEventListener('error', ({ message }) => faults.push(message))
  addEventListener('unhandledrejection', ({ reason }) => faults.push(String(reason)))
  addEventListener('securitypolicyviolation', ({ blockedURI }) => faults.push('blocked: ' + blockedURI))
  setInterval(() => document.body.innerHTML.includes('--allow-origin') && faults.push('--allow-origin'), 250)
})()`

/**
 * A step is an act, whom it befalls, and the seconds until the next one. `revive` starts or thaws.
 * @typedef {[act: 'kill' | 'freeze' | 'revive', names: string[], seconds: number]} Step
 * @type {Step[][]}
 */
const SHORT = [
  [
    ['kill', [...PRIESTS, 'god'], 6],
    ['revive', ['god', ...PRIESTS.slice(0, 4)], 0],
  ],
  [
    ['freeze', ['alpha'], 0],
    ['kill', ['beta'], 0],
  ],
]

/** Each run has one long outage of all priests, since browsers punish that most. @returns {Step[][]} */
function drawRounds(random) {
  const all = ['god', ...PRIESTS]
  const whole = (least, most) => Math.floor(random.between(least, most + 1))
  let down = []
  const step = (act, names, seconds) => {
    down = all.filter((name) => (names.includes(name) ? act !== 'revive' : down.includes(name)))
    return [act, names, seconds]
  }
  const anyStep = () =>
    random.next() < down.length / 4
      ? step('revive', random.sample(down, whole(1, down.length)), whole(0, 5))
      : step(random.pick(['kill', 'freeze']), random.sample(all, whole(1, 3)), whole(0, 5))
  const outage = () => [
    step(random.pick(['kill', 'kill', 'freeze']), PRIESTS, whole(20, 40)),
    step('revive', random.sample(all, whole(4, 6)), 0),
  ]
  const outageAt = whole(0, ROUNDS - 1)
  return Array.from({ length: ROUNDS }, (_, round) => [
    ...Array.from({ length: whole(2, 4) }, anyStep),
    ...(round === outageAt ? outage() : []),
  ])
}

const cluster = new Cluster({ mode: 'up' })
const ports = await freePorts(1 + PRIESTS.length)
const addressOf = (name) => `127.0.0.1:${ports[1 + PRIESTS.indexOf(name)]}`
const origin = `http://${addressOf('god')}`
const program = [process.execPath, programOf(values.clone)]
/** Those that have not been killed. @type {Map<string, import('../testing/processes/process.js').Process>} */
const processes = new Map()
const frozen = new Set()
const working = () => PRIESTS.filter((name) => processes.has(name) && !frozen.has(name))

const ACTS = {
  async kill(name) {
    await processes.get(name)?.stop('SIGKILL')
    processes.delete(name)
    frozen.delete(name)
  },
  freeze(name) {
    processes.get(name)?.kill('SIGSTOP')
    if (processes.has(name)) frozen.add(name)
  },
  revive(name) {
    if (frozen.delete(name)) processes.get(name).kill('SIGCONT')
    if (processes.has(name)) return
    const words =
      name === 'god'
        ? ['god', '--found', PRIESTS.join(), '--chamber', origin]
        : [
            'priest',
            '--name',
            name,
            '--god',
            `ws://${addressOf('god')}`,
            '--dir',
            cluster.dir,
            '--allow-origin',
            origin,
          ]
    const log = join(cluster.dir, `${name}.log`)
    processes.set(name, cluster.launch([...program, ...words, '--listen', addressOf(name)], { log }))
  },
}

/** Who is present and who presides, as `health` says. */
async function health() {
  const at = PRIESTS.flatMap((name) => ['--at', `ws://${addressOf(name)}`])
  const command = cluster.launch([...program, 'health', ...at, '--deadline', '2s', '--json'])
  await command.end()
  const [{ present = 0, president = null, problems = [] } = {}] = command.said
  const absent = problems.filter(({ problem }) => problem === 'absent' || problem === 'cut off')
  const there = PRIESTS.filter((name) => !absent.some(({ priest }) => priest === name))
  return { present: present === 0 ? [] : there, president }
}

const textsOf = (page, selector) =>
  page.evaluate(`[...document.querySelectorAll('${selector}')].map((one) => one.textContent)`)

/** The same, as the page says. */
async function shown(page) {
  const states = await page.evaluate(`[...document.querySelectorAll('#priests tbody tr')]
    .map((row) => [row.dataset.name, row.querySelector('.sign').textContent])`)
  const named = (pattern) => states.filter(([, state]) => pattern.test(state)).map(([name]) => name)
  return { present: named(/^(presides|follower|hears no president)$/), president: named(/^presides$/).join() || null }
}

/** Waits until `health` tells what was done to the priests. */
function settled() {
  const look = async () => {
    const told = await health()
    const isLed = 2 * working().length > PRIESTS.length ? working().includes(told.president) : told.president === null
    return isLed && isDeepStrictEqual(told.present, working()) && told
  }
  return eventually(`health finds ${working().join(', ') || 'nobody'} at work`, look, SETTLING_MS)
}

/** Waits until the parliament has been steady. @returns what `health` and the page then say */
async function afterSteadyTime(page) {
  let before = await settled()
  const look = async () => {
    await sleep(STEADY_MS)
    const [onPage, advice, told] = await Promise.all([shown(page), textsOf(page, '#reach'), health()])
    if (isDeepStrictEqual(told, before)) return { told, onPage, advice }
    before = await settled()
    return null
  }
  return await eventually('a steady parliament', look, SETTLING_MS)
}

function expectSame(what, found, wanted) {
  if (!isDeepStrictEqual(found, wanted))
    throw new Error(`${what}: found ${JSON.stringify(found)}, and expected ${JSON.stringify(wanted)}.`)
}

async function expectLegible(page, round) {
  for (const size of [PHONE, LAPTOP]) {
    await page.setViewportSize(size)
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))')
    if (values.pictures) await page.screenshot({ path: join(values.pictures, `${round}-${size.width}.png`) })
    const look = `(() => { ${ILLEGIBLE}; return illegible(1, 11).filter((text) => text.endsWith(' px')) })()`
    expectSame(`Texts that are too small at a width of ${size.width}`, await page.evaluate(look), [])
    const isWhole = await page.evaluate(`document.querySelector('.said').getBoundingClientRect().bottom <= innerHeight`)
    expectSame(`The caption is on the screen at a width of ${size.width}`, isWhole, true)
  }
}

async function run(browser) {
  mkdirSync(cluster.dir)
  for (const name of ['god', ...PRIESTS]) ACTS.revive(name)
  const page = await browser.newPage()
  await page.setViewportSize(LAPTOP)
  await settled()
  await page.goto(origin)
  await eventually('the page shows five priests', async () => (await shown(page)).present.length === PRIESTS.length)
  await page.evaluate(NOTE_FAULTS)
  for (const [round, steps] of (values.short ? SHORT : drawRounds(new Random(seed))).entries()) {
    for (const [act, names, seconds] of steps) {
      console.log(`  ${act} ${names.join(', ')}, and wait ${seconds} s`)
      await Promise.all(names.map(ACTS[act]))
      await sleep(1_000 * seconds)
    }
    const { told, onPage, advice } = await afterSteadyTime(page)
    expectSame('Who is present and presides on the page', onPage, told)
    expectSame('Advice', advice, [''])
    expectSame('Faults of the page', await page.evaluate('window.faults?.slice(0, 3) ?? "a reload"'), [])
    const marked = await textsOf(page, '.priest:has(.last-seen) .name')
    expectSame(
      'Ledgers marked as last seen',
      marked,
      PRIESTS.filter((name) => !told.present.includes(name)),
    )
    await expectLegible(page, round + 1)
    console.log(`round ${round + 1}: the page agrees with ${JSON.stringify(told)}`)
  }
  await reloadBesideTheAbsent(page)
  if (!values.short) await foundAnother(page)
}

/** A reload does not end the browser's punishment for sockets that have failed. */
async function reloadBesideTheAbsent(page) {
  ACTS.revive('god')
  const knowsAll = async () => {
    const { priests } = await (await fetch(`${origin}/parliament.json`)).json()
    return working().every((name) => priests.some((priest) => priest.name === name))
  }
  await eventually('god knows the priests', () => knowsAll().catch(() => false), SETTLING_MS)
  await page.reload()
  const agrees = async () => isDeepStrictEqual((await shown(page)).present, working())
  await eventually('the page shows the priests after a reload', agrees, STEADY_MS)
}

/** A new parliament at the same addresses must not appear as the old one's future. */
async function foundAnother(page) {
  for (const name of PRIESTS) ACTS.revive(name)
  await settled()
  // The page loads again if god did not know all addresses before, and cannot be read meanwhile.
  const showsAll = async () => (await shown(page).catch(() => null))?.present.length === PRIESTS.length
  await eventually('the page shows five priests', showsAll)
  await page.evaluate('window.isOld = true')
  await Promise.all(['god', ...PRIESTS].map(ACTS.kill))
  for (const name of PRIESTS) rmSync(cluster.folderOf(name), { recursive: true })
  for (const name of ['god', ...PRIESTS]) ACTS.revive(name)
  await settled()
  const isNew = async () => (await page.evaluate('!window.isOld')) && (await showsAll())
  await eventually('the page loads again for another parliament', () => isNew().catch(() => false), STEADY_MS)
}

const flags = [values.short ? '--short' : `--seed ${seed}`, values.firefox && '--firefox'].filter(Boolean).join(' ')
console.log(`console: ${flags}`)
await runPlainTest(cluster, async () => {
  const browser = await (values.firefox ? launchFirefox() : launchBrowser())
  try {
    await run(browser)
  } catch (failure) {
    throw new Error(`${failure.message}\nTo replay it: node chaos/test-console.js ${flags}`)
  } finally {
    await Promise.all([browser.close(), ...[...frozen].map(ACTS.kill)])
  }
})
