import { markdown, whole } from '../testing/figures.js'
import { entryOf, median } from './measure.js'
import { SIDES } from './sides.js'

/** @typedef {keyof typeof DECIMALS} Unit */

const DECIMALS = { s: 2, ms: 2, µs: 1, '%': 1, '/s': 0, 'kB/s': 0, MiB: 0, bytes: 0, count: 0, ratio: 2, trips: 1 }

/** NaN was not measured, and Infinity did not happen in time. @param {number} value @param {Unit} unit */
export function cell(value, unit) {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? '' : 'timed out'
  const number = value >= 100 ? whole(value) : value.toFixed(Math.min(DECIMALS[unit], value >= 10 ? 1 : 2))
  return ['count', 'ratio', 'trips'].includes(unit) ? number : `${number}${unit === '/s' ? '' : ' '}${unit}`
}

/** @param {string} side */
export const titleOf = (side) => entryOf(SIDES, side).title

/**
 * Markdown without its empty columns, or nothing if there are no rows.
 * @param {string[]} head @param {string[][]} rows
 */
export function table(head, rows) {
  const filled = (/** @type {string[]} */ cells) => cells.filter((_, column) => rows.some((row) => row[column]))
  return rows.length === 0 ? '' : markdown(filled(head), rows.map(filled))
}

/** The median of each figure, with a column for each side. @param {import('./rounds.js').Run} run */
export function figuresTable({ measurements, plan: { sides } }, heading = 'what') {
  const units = new Map(measurements.flatMap(({ figures }) => Object.entries(figures)))
  const rows = [...units].map(([title, [, unit]]) => {
    const valuesOf = (/** @type {string} */ side) =>
      measurements.flatMap((measurement) => (measurement.side === side ? (measurement.figures[title]?.[0] ?? []) : []))
    return [title, ...sides.map((side) => cell(median(valuesOf(side)), unit))]
  })
  return table([heading, ...sides.map(titleOf)], rows)
}
