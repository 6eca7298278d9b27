import { isInquiry, replyOf } from './history.js'

/**
 * What a run must have reached to count as a test: writes went on, and enough priests were down at the same time.
 * `checks/bounds.test.ts` tests these bounds.
 *
 * @typedef {import('./history.js').Call} Call
 * @typedef {import('./history.js').Event} Event
 * @typedef {{ from: number, to: number }} Span in ms
 */

/**
 * A busy machine can miss a tight bound, so these count only with TIMED=1, which `.ci/run --all` sets. Otherwise each
 * is three times as wide, so that only a stall fails.
 */
export const IS_TIMED = process.env.TIMED === '1'
/** @param {number} tight */
export const bound = (tight) => (IS_TIMED ? tight : 3 * tight)

/** Some citizens know only one priest, and some do not wait for long, so a few outcomes are always unknown. */
const UNKNOWN_PERCENT_MAX = bound(5)
const OUTAGE_MS_MAX = bound(2_000)

/**
 * One sentence for each bound that the run missed.
 * @param {ReturnType<typeof summarize>} summary
 * @returns {string[]}
 */
export function missedBounds({ petitions, acknowledged, unknown, outagesMs: [longest = 0] }) {
  return [
    ...(acknowledged === 0 ? ['No decree was acknowledged.'] : []),
    ...(100 * unknown > petitions * UNKNOWN_PERCENT_MAX
      ? [`The outcome of ${unknown} of ${petitions} petitions is unknown; at most ${UNKNOWN_PERCENT_MAX} % may be.`]
      : []),
    ...(longest > OUTAGE_MS_MAX
      ? [
          `No decree passed for ${Math.round(longest)} ms while a majority was up; at most ${OUTAGE_MS_MAX} ms are allowed.`,
        ]
      : []),
  ]
}

/** The figures of a run. @param {import('./history.js').History} history */
export function summarize({ calls, events }) {
  const petitions = calls.filter((call) => !isInquiry(call))
  const acknowledged = petitions.filter((call) => replyOf(call) !== null)
  const unknown = petitions.filter(({ ended }) => ended === null || ended.how.kind === 'unknown')
  const failed = petitions.filter(({ ended }) => ended?.how.kind === 'none')
  const countOf = (what) => events.filter((event) => event.what === what).length
  const times = acknowledged.map(({ ended }) => ended?.ms ?? 0).sort((a, b) => a - b)
  const gaps = times.map((from, place) => ({ from, to: times[place + 1] ?? Math.max(from, loadEndMs(calls)) }))
  const outages = outagesIn(gaps, spansWithoutMajority(events))
  return {
    petitions: petitions.length,
    acknowledged: acknowledged.length,
    unknown: unknown.length,
    failed: failed.length,
    inquiries: calls.filter((call) => isInquiry(call) && replyOf(call) !== null).length,
    killed: countOf('killed'),
    frozen: countOf('frozen'),
    presidents: events.filter(({ wasPresident }) => wasPresident).length,
    seconds: ((times.at(-1) ?? 0) - (times[0] ?? 0)) / 1000,
    /** The longest times without an acknowledged decree while a majority was up, the longest first. */
    outagesMs: outages.map(lengthOf),
    longestOutage: outages[0],
  }
}

/**
 * When the last call of the load began or its last petition ended. Until then decrees had to pass.
 * @param {readonly Call[]} calls
 */
const loadEndMs = (calls) =>
  calls
    .filter(({ wish }) => wish.level !== 'final')
    .reduce((last, call) => Math.max(last, call.beganMs, isInquiry(call) ? 0 : (call.ended?.ms ?? 0)), 0)

/** @param {readonly Event[]} events @returns {Span[]} */
function spansWithoutMajority(events) {
  /** @type {Span[]} */
  const spans = []
  for (const { majority, ms } of events) {
    const last = spans.at(-1)
    if (!majority && last?.to !== Number.POSITIVE_INFINITY) spans.push({ from: ms, to: Number.POSITIVE_INFINITY })
    if (majority && last?.to === Number.POSITIVE_INFINITY) last.to = ms
  }
  return spans
}

/**
 * The time in each gap after the last moment without a majority.
 * @param {Span[]} gaps
 * @param {Span[]} withoutMajority
 */
const outagesIn = (gaps, withoutMajority) =>
  gaps
    .map(({ from, to }) => {
      const before = withoutMajority.filter((span) => span.from < to)
      return { from: before.reduce((begin, span) => Math.max(begin, Math.min(span.to, to)), from), to }
    })
    .sort((a, b) => lengthOf(b) - lengthOf(a))

/** @param {Span} span */
const lengthOf = ({ from, to }) => to - from

/**
 * A fault begins when all priests are up and one goes down, and ends when all are up again.
 *
 * @typedef {{ faults: number, pairs: number, pairsWithPresident: number }} FaultCounts `pairs`: faults in which exactly
 *   two priests were down at the same time; `pairsWithPresident`: those in which the president was one of the two
 * @typedef {{ pairs?: number, pairShare?: number, presidentShare?: number }} FaultMinimum `pairShare`: the part of all
 *   faults that must be pairs; `presidentShare`: the part of all pairs that must include the president
 */

/**
 * God restarts a killed priest no sooner than this. When the priest is up again is noticed only later, so this is how
 * long it was certainly down.
 */
const DOWN_MS_MIN = 100

/** @param {readonly Event[]} events @returns {FaultCounts} */
export function countFaults(events) {
  const faults = faultsOf(events)
  const pairs = faults.filter(isPair)
  const withPresident = pairs.filter((victims) => victims.some(({ wasPresident }) => wasPresident))
  return { faults: faults.length, pairs: pairs.length, pairsWithPresident: withPresident.length }
}

/** One sentence for each minimum that the run missed. @param {FaultCounts} counts @param {FaultMinimum} minimum */
export function missedFaults({ faults, pairs, pairsWithPresident }, minimum) {
  const percent = (share) => `at least ${Math.round(100 * share)} % must be.`
  const { pairs: pairsMin = 0, pairShare = 0, presidentShare = 0 } = minimum
  return [
    ...(pairs < pairsMin
      ? [`Two priests were down at the same time ${pairs} times; it must be at least ${pairsMin}.`]
      : []),
    ...(pairs < faults * pairShare
      ? [`Two priests were down at the same time in ${pairs} of ${faults} faults; ${percent(pairShare)}`]
      : []),
    ...(pairsWithPresident < pairs * presidentShare
      ? [
          `The president was one of two priests down in ${pairsWithPresident} of ${pairs} faults; ${percent(presidentShare)}`,
        ]
      : []),
  ]
}

/**
 * The victims of each fault, in the order in which they went down.
 * @param {readonly Event[]} events
 * @returns {Event[][]}
 */
function faultsOf(events) {
  /** @type {Event[][]} */
  const faults = []
  const down = new Set()
  for (const event of events) {
    if (event.what === 'up') down.delete(event.name)
    else {
      if (down.size === 0) faults.push([])
      down.add(event.name)
      faults.at(-1)?.push(event)
    }
  }
  return faults
}

/** Whether exactly two priests went down, and the first was certainly still down when the second was. */
const isPair = ([first, second, ...more]) =>
  second !== undefined && more.length === 0 && (first.what === 'frozen' || second.ms < first.ms + DOWN_MS_MIN)

/**
 * Sums up the report of `parliament audit --trace --json`.
 *
 * @returns {string} one sentence
 * @throws if there is a violation, or if a priest has no messagebook or no line was replayed, since then nothing was
 *   tested
 */
export function auditSummary(report) {
  if (report.ok !== true)
    throw new Error(`The audit found violations: ${JSON.stringify(report.violations ?? report, null, 2)}`)
  const { priests, books, ballots, votes, promises, lines } = report.checked
  if (!(lines > 0)) throw new Error('The audit replayed no line of a messagebook.')
  if (books !== priests) throw new Error(`The audit found messagebooks of only ${books} of ${priests} priests.`)
  const text = (count) => count.toLocaleString('en-US')
  return `audit: ${text(ballots)} ballots, ${text(votes)} votes, ${promises} promises and ${text(lines)} lines of messagebooks, no violation`
}
