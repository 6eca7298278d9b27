import { parseArgs } from 'node:util'
import { bound, countFaults, missedBounds, missedFaults, summarize } from './bounds.js'
import { errorsIn, KeyValueModel } from './checker.js'
import { FaultInjector, ROUNDS } from './faults.js'
import { readHistory } from './history.js'
import { ledgersOf } from './ledgers.js'
import { Load } from './load.js'
import { undetectedErrors } from './planted-errors.js'
import { Random } from './random.js'
import { runTest } from './run-test.js'

/**
 * Kills real priests under the load of sixteen citizens (`--pauses`: freezes them as well; `--three`: three priests
 * instead of five, one at a time). Then it checks that decrees kept passing, that every acknowledged decree is in every
 * ledger and was executed once, that the answers are linearizable, and that the messagebooks show only steps that the
 * protocol allows.
 *
 * With `--cut` the priests save snapshots all the time and cut their ledgers, so that kills meet both. The ledgers then
 * lack most decrees, and what was acknowledged must be in the state of each priest. `--short` takes half as long, and
 * `--seed N` kills the same priests in the same order as an earlier run. With `--serve` the priests run as they are
 * deployed, under `serve` with TLS, instead of under `up`.
 */
const TESTS = {
  kills: {
    priests: 5,
    seconds: 40,
    acknowledgedMin: 20_000,
    roundsMin: 16,
    faultMinimum: { pairs: 12, presidentShare: 0.5 },
  },
  pauses: { priests: 5, seconds: 40, acknowledgedMin: 20_000, roundsMin: 9, faultMinimum: { pairShare: 1 / 3 } },
  three: { priests: 3, seconds: 20, acknowledgedMin: 10_000, roundsMin: 8, faultMinimum: {} },
}
/** Each kind of round at least once. */
const SHORT = {
  kills: { seconds: 20, acknowledgedMin: 10_000, roundsMin: 8, faultMinimum: { pairs: 6, presidentShare: 0.5 } },
  pauses: { seconds: 20, acknowledgedMin: 10_000 },
}
/** A ledger always keeps the last 8,192 decrees, and is cut by whole pages. */
const CUT_ACKNOWLEDGED_MIN = 20_000
const SETTLE_MS = bound(10_000)
/** A machine that has not reached the minimum by then is too slow for this test. */
const SECONDS_MAX = 180
const SHOWN_ERRORS = 10

const { values } = parseArgs({
  options: {
    pauses: { type: 'boolean' },
    three: { type: 'boolean' },
    cut: { type: 'boolean' },
    short: { type: 'boolean' },
    serve: { type: 'boolean' },
    seed: { type: 'string' },
  },
})
const test = values.pauses === true ? 'pauses' : values.three === true ? 'three' : 'kills'
const plan = { ...TESTS[test], ...(values.short === true && SHORT[test]) }
const { priests, seconds: secondsMin, roundsMin, faultMinimum } = plan
const acknowledgedMin = Math.max(plan.acknowledgedMin, values.cut === true ? CUT_ACKNOWLEDGED_MIN : 0)
const seed = Number(values.seed ?? Date.now() % 1_000_000)
const text = (count) => count.toLocaleString('en-US')

/** @type {import('./run-test.js').Run} */
async function run(parliament, file) {
  const random = new Random(seed)
  const load = new Load(parliament.urls, file, new Random(seed + 1), parliament.access)
  const faults = new FaultInjector(parliament, file, random)
  const began = performance.now()
  const rounds = ROUNDS[test]
  const seconds = () => (performance.now() - began) / 1000
  // Whether two priests are down at the same time is partly chance, so the run goes on until it was hard enough.
  const isEasy = () => faults.rounds < roundsMin || missedFaults(countFaults(file.events), faultMinimum).length > 0
  while (seconds() < secondsMin || isEasy() || load.acknowledged < acknowledgedMin) {
    if (seconds() > SECONDS_MAX)
      throw new Error(
        `The machine is too slow for this test: ${text(load.acknowledged)} decrees and ${faults.rounds} rounds of faults in ${SECONDS_MAX} s.`,
      )
    await faults.run(rounds[faults.rounds % rounds.length])
  }
  await load.stop()
  const deadline = faults.lastBackMs + SETTLE_MS
  await parliament.settled(load.highest, deadline - performance.now())
  const settledMs = performance.now() - faults.lastBackMs
  await load.readStates()
  const ledgers = await ledgersOf(parliament)
  file.close()
  return () => check(readHistory(file.path), ledgers, settledMs)
}

/** Prints the figures of the run. @throws if there is an error, or if decrees did not keep passing */
function check(history, ledgers, settledMs) {
  const summary = summarize(history)
  const faults = countFaults(history.events)
  const longest = summary.outagesMs.slice(0, 5).map(Math.round)
  console.log(`${summary.killed} kills and ${summary.frozen} pauses in ${Math.round(summary.seconds)} s, ${summary.presidents} of them of presidents
${faults.faults} faults, ${faults.pairs} with two priests down at the same time, ${faults.pairsWithPresident} of these with the president
${text(summary.acknowledged)} of ${text(summary.petitions)} decrees acknowledged, ${summary.unknown} with unknown outcome, ${summary.failed} without effect; ${text(summary.inquiries)} reads answered
longest times without a decree while a majority was up: ${longest.join(', ')} ms
all ledgers equal ${Math.round(settledMs)} ms after the last priest was back; ${ledgersText(ledgers)}`)
  const start = performance.now()
  const errors = errorsIn(history.calls, ledgers)
  if (errors.length > 0) throw new Error(`${errors.length} errors:\n${errors.slice(0, SHOWN_ERRORS).join('\n')}`)
  const ms = Math.round(performance.now() - start)
  console.log(`the answers are linearizable and agree with every ledger (checked in ${ms} ms)`)
  const undetected = undetectedErrors(history.calls, values.cut === true ? [] : ledgers)
  if (undetected.length > 0) throw new Error(`The checker does not recognise: ${undetected.join('; ')}.`)
  const missed = missedBounds(summary)
  if (missed.length > 0) throw new Error(missed.join(' '))
}

/** @throws if decrees should have been cut and were not */
function ledgersText(ledgers) {
  const [{ passedTo }] = ledgers
  if (values.cut !== true) {
    const { repeats } = new KeyValueModel(ledgers[0])
    return `${text(passedTo)} decrees in each, ${repeats} petitions sent twice and executed once`
  }
  // A ledger is cut only when a page is full, and a priest that was killed late has not filled one.
  if (ledgers.every(({ keptFrom }) => keptFrom === 1)) throw new Error('No decree was cut from any ledger.')
  return `${text(passedTo)} decrees have passed, and the ledgers begin with ${ledgers.map(({ keptFrom }) => text(keptFrom)).join('; ')}`
}

await runTest({ test, seed, priests, isCut: values.cut === true, mode: values.serve ? 'serve' : 'up' }, run)
