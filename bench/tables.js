import { LOADS } from './loads.js'
import { peakMiBOf } from './measure.js'
import { markdown, median, whole } from './report.js'

/** Each row has a load, and what it is compared with: a peer with the same load, or another load of the product. */
const ROWS = [
  ['lock-64', 'redlock'],
  ['lock-64', 'etcd'],
  ['lock-1', 'redlock'],
  ['lock-1', 'etcd'],
  ['lock-wanted', 'etcd'],
  ['get-256', 'etcd'],
  ['get-256', 'put-256'],
  ['get-1', 'etcd'],
  ['put-1', 'etcd'],
  ['put-64', 'etcd'],
  ['put-256', 'etcd'],
  ['put-1', 'baseline'],
  ['put-64', 'baseline'],
  ['put-256', 'baseline'],
  ['put-clients', 'etcd'],
  ['cas', 'put-64'],
  ['transact', 'put-64'],
  ['medium', 'etcd'],
  ['large', 'etcd'],
  ['medium', 'baseline'],
  ['large', 'baseline'],
  ['put-64', 'letters'],
  ['medium', 'letters-medium'],
  ['large', 'letters-large'],
  ['get-large', 'etcd'],
  ['watch-large', 'etcd'],
  ['mirror', 'etcd'],
  ['mirror-large', 'etcd'],
]

const NAMES = {
  product: '`up`',
  serve: '`serve`',
  against: 'the other build',
  redlock: 'Redlock',
  etcd: 'etcd',
  baseline: 'baseline',
}

const medianOf = (rounds, figure) => median(rounds.map((figures) => figures[figure] ?? Number.NaN))

/**
 * Paxon under `up` and under `serve` beside the others, as far as they were measured. Each ratio is that of the figures
 * as printed. Where Paxon is compared with itself, each side has a figure of its own to be divided by.
 *
 * @param {import('./turns.js').Results} results
 * @returns {string | null} null if nothing can be compared
 */
export function ratiosTable(results) {
  const sides = ['product', 'serve', 'against'].filter((side) => Object.values(results).some((load) => side in load))
  if (sides.length === 0) return null
  /** @param {[number, number][]} pairs for each side, its figure and the one that it is compared with */
  const row = (load, other, pairs, textOf) => [
    LOADS[load].title,
    ...pairs.map(([ours]) => textOf(ours)),
    other,
    [...new Set(pairs.map(([, theirs]) => textOf(theirs)))].join(' and '),
    ...pairs.map(([ours, theirs]) => (ours / theirs).toFixed(2)),
  ]
  const rows = ROWS.flatMap(([load, other]) => {
    const measured = sides.map((side) => [results[load]?.[side], results[load]?.[other] ?? results[other]?.[side]])
    if (measured.flat().includes(undefined)) return []
    const pairs = measured.map((both) => both.map((rounds) => Math.round(medianOf(rounds, 'perSecond'))))
    return [row(load, NAMES[other] ?? `Paxon's ${LOADS[other].title}`, pairs, (rate) => `${whole(rate)}/s`)]
  })
  if (results.watch !== undefined) {
    const pairOf = (side) =>
      ['eventMs', 'p50Ms'].map((figure) => Number(medianOf(results.watch[side], figure).toFixed(2)))
    rows.push(row('watch', 'the latency of that put', sides.map(pairOf), (ms) => `${ms.toFixed(2)} ms`))
  }
  const names = sides.map((side) => NAMES[side])
  const head = ['load', ...names, 'compared with', 'its figure', ...names.map((name) => `${name} ÷ that`)]
  return rows.length === 0 ? null : markdown(head, rows)
}

/** This build divided by the other one. The ratios are medians of those within each round. */
export function buildsTable(results) {
  const rows = Object.entries(results).flatMap(([load, { serve, against }]) => {
    if (serve === undefined || against === undefined) return []
    const ratio = (figure) => median(serve.map((turn, round) => turn[figure] / against[round][figure])).toFixed(2)
    return [[load, ...['perSecond', 'clientUs', 'serversUs'].map(ratio)]]
  })
  const head = [`${NAMES.serve} ÷ ${NAMES.against}`, 'a second', 'CPU time, client', 'CPU time, 3 servers']
  return rows.length === 0 ? null : markdown(head, rows)
}

/** @param {Record<string, import('./measure.js').Side>} sides which still run */
export function memoryTable(sides) {
  const rows = Object.entries(sides).flatMap(([side, { pids }]) => {
    const peaks = pids.map(peakMiBOf).sort((a, b) => b - a)
    return peaks.some(Number.isNaN) ? [] : [[NAMES[side], peaks.map((peak) => `${whole(peak)} MiB`).join(', ')]]
  })
  return rows.length === 0 ? null : markdown(['side', 'peak memory of each server, over all its loads'], rows)
}

/** All that was measured, with the CPU time of one operation. @param {import('./turns.js').Results} results */
export function costsTable(results) {
  const cell = (rounds, figure, digits, unit) => {
    const value = medianOf(rounds, figure)
    return Number.isNaN(value) ? '' : `${value.toFixed(digits)} ${unit}`
  }
  const rows = Object.entries(results).flatMap(([load, sides]) =>
    Object.entries(sides).map(([side, rounds]) => [
      load,
      NAMES[side],
      whole(medianOf(rounds, 'perSecond')),
      cell(rounds, 'p50Ms', 2, 'ms'),
      cell(rounds, 'clientUs', 1, 'µs'),
      cell(rounds, 'serversUs', 1, 'µs'),
    ]),
  )
  return markdown(['load', 'side', 'a second', 'median latency', 'CPU time, client', 'CPU time, 3 servers'], rows)
}
