import { LOADS } from './loads.js'
import { markdown, median, whole } from './report.js'

/**
 * Each row has a load, what the product is compared with, and the lowest ratio that is wanted, if any. The other side
 * is a peer with the same load, or another load of the product.
 */
const ROWS = [
  ['lock-64', 'redlock', 1.5],
  ['lock-64', 'etcd'],
  ['lock-1', 'redlock', 0.7],
  ['lock-1', 'etcd'],
  ['lock-wanted', 'etcd', 8],
  ['get-256', 'etcd', 18],
  ['get-256', 'put-256', 1],
  ['get-1', 'etcd', 2.2],
  ['put-1', 'etcd', 1.6],
  ['put-64', 'etcd', 8],
  ['put-256', 'etcd', 11],
  ['put-1', 'baseline', 0.75],
  ['put-64', 'baseline', 0.65],
  ['put-256', 'baseline', 0.45],
  ['put-clients', 'etcd', 6],
  ['cas', 'put-64', 0.8],
  ['transact', 'put-64', 0.6],
  ['large', 'etcd', 2.2],
]
/** The highest ratio that is wanted of the time until an event to the latency of its put. */
const EVENT_RATIO_MAX = 2

const NAMES = { product: 'Paxon', redlock: 'Redlock', etcd: 'etcd', baseline: 'baseline' }

const medianOf = (rounds, figure) => median(rounds.map((figures) => figures[figure] ?? Number.NaN))
const verdict = (goal, isMet) => (isMet ? goal : `${goal}, missed`)

/**
 * The product beside the others, as far as both were measured. Each ratio is that of the two figures as printed.
 *
 * @param {import('./turns.js').Results} results
 * @returns {string | null} null if nothing can be compared
 */
export function goalsTable(results) {
  const rows = ROWS.flatMap(([load, other, goal]) => {
    const both = [results[load]?.product, results[load]?.[other] ?? results[other]?.product]
    if (both.includes(undefined)) return []
    const [ours, theirs] = both.map((rounds) => Math.round(medianOf(rounds, 'perSecond')))
    const ratio = (ours / theirs).toFixed(2)
    const judged = goal === undefined ? '' : verdict(`${goal}`, Number(ratio) >= goal)
    return [[LOADS[load].title, `${whole(ours)}/s`, NAMES[other] ?? 'our puts', `${whole(theirs)}/s`, ratio, judged]]
  })
  if (results.watch?.product !== undefined) {
    const [event, put] = ['eventMs', 'p50Ms'].map((figure) => medianOf(results.watch.product, figure).toFixed(2))
    const ratio = (Number(event) / Number(put)).toFixed(2)
    const judged = verdict(`at most ${EVENT_RATIO_MAX}`, Number(ratio) <= EVENT_RATIO_MAX)
    rows.push([LOADS.watch.title, `${event} ms`, 'that put', `${put} ms`, ratio, judged])
  }
  return rows.length === 0 ? null : markdown(['load', 'Paxon', 'beside', 'its figure', 'ratio', 'goal'], rows)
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
