import { availableParallelism, cpus } from 'node:os'

/** The numbers of puts in flight with which the product is compared with the baseline. */
export const IN_FLIGHT = [1, 64, 256]

/** So many clients with one put in flight each. The baseline has one client only. */
export const CLIENTS = 256

/**
 * The puts of one side in one round. `perSecond` has one figure for each of IN_FLIGHT, `p50Ms` is the latency with one
 * in flight, and `manyPerSecond` is for CLIENTS clients.
 *
 * @typedef {{ perSecond: number[], p50Ms: number, manyPerSecond?: number }} Turn
 * @typedef {Record<string, Turn[]>} Turns by side; each has one for each round
 */

/** @param {number[]} values not empty @param {number} part from 0 to 1 */
export function quantile(values, part) {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))]
}

/** @param {number[]} values not empty */
export const median = (values) => quantile(values, 0.5)

export function machine() {
  const model = cpus()[0]?.model ?? 'unknown'
  return `${availableParallelism()} cores (${model}), Node ${process.versions.node} on ${process.platform}`
}

export const whole = (value) => Math.round(value).toLocaleString('en-US')

/** @param {string[]} head @param {string[][]} rows */
export const markdown = (head, rows) =>
  [head, null, ...rows]
    .map((cells) => (cells === null ? `${'|---'.repeat(head.length)}|` : `| ${cells.join(' | ')} |`))
    .join('\n')

/**
 * The product's decrees a second divided by the other side's, for each round. Both sides of a ratio come from the same
 * round, so that other load on the machine affects both.
 *
 * @param {Turns} turns of the product and another side
 * @param {number} i index in IN_FLIGHT
 */
const ratiosAt = ({ product, ...others }, i) => {
  const [other] = Object.values(others)
  return product.map((turn, round) => turn.perSecond[i] / other[round].perSecond[i])
}

/**
 * The ratio to the baseline with many decrees in flight: the lower one of 64 and 256. The best round counts for each,
 * because other load on the machine only ever lowers the ratio.
 *
 * @param {Turns} turns of the product and the baseline
 */
export const lowestRatio = (turns) =>
  Math.min(...IN_FLIGHT.flatMap((inFlight, i) => (inFlight === 1 ? [] : Math.max(...ratiosAt(turns, i)))))

/** Product : baseline with 64 and with 256 decrees in flight. */
const RATIO_MIN = 0.4
/** Product : baseline with one decree in flight. */
const P50_RATIO_MAX = 1.6
/**
 * Decrees a second of CLIENTS clients, on a machine where the baseline reaches this many with 64 in flight. A slower
 * machine has to reach less in proportion.
 */
const MANY_PER_SECOND_MIN = 20_000
const BASELINE_PER_SECOND = 95_000

/**
 * The lower bounds that the medians miss. `npm run bench -- --asked` fails if there are any.
 *
 * @param {Turns} turns of the product and the baseline
 * @returns {string[]} one sentence for each
 */
export function missedGoals(turns) {
  const { baseline, product } = turns
  const medianOf = (side, figure) => median(side.map(figure))
  const missed = []
  for (const [i, inFlight] of IN_FLIGHT.entries()) {
    const ratio = median(ratiosAt(turns, i))
    if (inFlight > 1 && ratio < RATIO_MIN)
      missed.push(
        `With ${inFlight} decrees in flight the product reaches ${ratio.toFixed(3)} of the baseline; the goal is ${RATIO_MIN}.`,
      )
  }
  const p50 = medianOf(product, ({ p50Ms }) => p50Ms) / medianOf(baseline, ({ p50Ms }) => p50Ms)
  if (p50 > P50_RATIO_MAX)
    missed.push(
      `With one decree in flight the median latency is ${p50.toFixed(2)} times that of the baseline; the goal is ${P50_RATIO_MAX}.`,
    )
  const many = medianOf(product, ({ manyPerSecond }) => manyPerSecond)
  const speed = medianOf(baseline, ({ perSecond }) => perSecond[IN_FLIGHT.indexOf(64)]) / BASELINE_PER_SECOND
  const manyMin = MANY_PER_SECOND_MIN * Math.min(1, speed)
  if (many < manyMin)
    missed.push(
      `${CLIENTS} clients with one decree each reach ${whole(many)} a second; the goal on this machine is ${whole(manyMin)}.`,
    )
  return missed
}
