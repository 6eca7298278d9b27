// Measures what some methods of the priests cost, where that is less than two equal parliaments differ by. One
// parliament runs in this process, with its client, and the methods are switched on and off in short turns.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Citizen } from '../packages/citizen/dist/index.js'
import { God } from '../packages/god/dist/index.js'
import { openLog } from '../packages/parliament/dist/output/logger.js'
import { godEnvironment } from '../packages/parliament/dist/settings/god.js'
import { Priest } from '../packages/priest/dist/index.js'
import { load } from './measure.js'
import { median } from './report.js'

const NAMES = ['alpha', 'beta', 'gamma']
const IN_FLIGHT = [1, 64]
const TURN_SECONDS = 0.1
const WARM_UP_SECONDS = 5
/** Each order is as frequent as the other, so a machine that gets slower or faster favours neither. */
const ORDERS = [
  ['on', 'off', 'off', 'on'],
  ['off', 'on', 'on', 'off'],
]

const [seconds = 60] = process.argv.slice(2).map(Number)

/** `timed` is `on`, and adds up the time that the calls take. */
let mode = 'on'
let insideMs = 0

/**
 * Prints the cost with each load. The program's argument is the number of seconds for each.
 *
 * @param {string} what names the methods in the output
 * @param {[{ prototype: object }, string][]} methods each takes up to three arguments, and returns nothing
 * @param {(priests: Priest[], logFile: string) => unknown} check throws if the methods have not done their work
 */
export async function measureSwitched(what, methods, check) {
  for (const [{ prototype }, method] of methods) addSwitch(prototype, method)
  const dir = mkdtempSync(join(tmpdir(), 'parliament-switched-'))
  const logFile = join(dir, 'log.jsonl')
  try {
    const priests = await found(dir, logFile)
    const citizen = await Citizen.connect({ at: priests.map(({ address }) => address.citizens) })
    console.log(`with ${what} : without; medians of rounds, with the range in which they lie to 95 %`)
    for (const inFlight of IN_FLIGHT) {
      const result = await compare(citizen, inFlight)
      await check(priests, logFile)
      console.log(result)
    }
    citizen.close()
    await Promise.all(priests.map((priest) => priest.leave({ all: true })))
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

function addSwitch(prototype, method) {
  const real = prototype[method]
  if (real === undefined) throw new Error(`${prototype.constructor.name} has no method ${method}.`)
  prototype[method] = function (a, b, c) {
    if (mode === 'off') return
    const beganAt = mode === 'timed' ? performance.now() : 0
    real.call(this, a, b, c)
    if (mode === 'timed') insideMs += performance.now() - beganAt
  }
}

async function found(dir, logFile) {
  const { log } = await openLog({ 'log-level': 'info', 'log-format': 'json' }, { priest: 'all' }, logFile)
  const listener = { onMet() {}, onLost() {}, onFounded() {}, onStopped: console.error, async onDown() {} }
  const listen = { host: '127.0.0.1', port: 0 }
  const god = new God({ ...godEnvironment(), ...listen, names: NAMES, logger: log, listener })
  await god.enter()
  const priests = NAMES.map((name) => new Priest({ name, dir, listen, god: [`ws://127.0.0.1:${god.port}`], log }))
  await Promise.all(priests.map((priest) => priest.enter().then(() => priest.ready())))
  await god.close()
  return priests
}

async function turn(citizen, inFlight, itsMode) {
  mode = itsMode
  insideMs = 0
  const before = process.cpuUsage()
  const { decrees, perSecond } = await load([citizen], inFlight, TURN_SECONDS)
  const { user, system } = process.cpuUsage(before)
  mode = 'on'
  return { mode: itsMode, cpuUs: (user + system) / decrees, perSecond, inside: (insideMs * 1000) / (user + system) }
}

async function compare(citizen, inFlight) {
  await load([citizen], inFlight, WARM_UP_SECONDS)
  const rounds = []
  for (const end = performance.now() + seconds * 1000; performance.now() < end; ) {
    const turns = []
    for (const each of [...ORDERS[rounds.length % 2], 'timed']) turns.push(await turn(citizen, inFlight, each))
    rounds.push(turns)
  }
  const sum = (turns, of, figure) => turns.reduce((all, turn) => all + (turn.mode === of ? turn[figure] : 0), 0)
  const ratios = (figure) => rounds.map((turns) => sum(turns, 'on', figure) / sum(turns, 'off', figure))
  const inside = median(rounds.map((turns) => sum(turns, 'timed', 'inside')))
  return `${inFlight} in flight, ${rounds.length} rounds
  CPU time a decree   ${withRange(ratios('cpuUs'))}
  decrees a second    ${withRange(ratios('perSecond'))}
  time in the calls   ${(100 * inside).toFixed(2)} % of all CPU time, with that of reading the clock`
}

/** The median, and the values between which it lies to 95 %, whatever their distribution. */
function withRange(values) {
  const sorted = values.toSorted((a, b) => a - b)
  const low = Math.max(0, Math.floor(sorted.length / 2 - 0.98 * Math.sqrt(sorted.length)))
  return `${median(sorted).toFixed(4)}  (${sorted[low].toFixed(4)} to ${sorted.at(-1 - low).toFixed(4)})`
}
