import { availableParallelism, cpus } from 'node:os'

export { markdown, median, quantile, whole } from '../testing/figures.js'

/** The numbers of puts in flight with which the product is compared with the baseline. */
export const IN_FLIGHT = [1, 64, 256]

/** So many clients with one put in flight each. The baseline has one client only. */
export const CLIENTS = 256

/**
 * The puts of one side in one round. `perSecond` has one figure for each of IN_FLIGHT.
 *
 * @typedef {{ perSecond: number[] }} Turn
 * @typedef {Record<string, Turn[]>} Turns by side; each has one for each round
 */

export function machine() {
  const model = cpus()[0]?.model ?? 'unknown'
  return `${availableParallelism()} cores (${model}), Node ${process.versions.node} on ${process.platform}`
}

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
