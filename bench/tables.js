import { LOADS } from './loads.js'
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
  ['large', 'etcd'],
]

const NAMES = { product: 'Paxon', redlock: 'Redlock', etcd: 'etcd', baseline: 'baseline' }

const medianOf = (rounds, figure) => median(rounds.map((figures) => figures[figure] ?? Number.NaN))

/**
 * The product beside the others, as far as both were measured. Each ratio is that of the two figures as printed.
 *
 * @param {import('./turns.js').Results} results
 * @returns {string | null} null if nothing can be compared
 */
export function ratiosTable(results) {
  const rows = ROWS.flatMap(([load, other]) => {
    const both = [results[load]?.product, results[load]?.[other] ?? results[other]?.product]
    if (both.includes(undefined)) return []
    const [ours, theirs] = both.map((rounds) => Math.round(medianOf(rounds, 'perSecond')))
    const ratio = (ours / theirs).toFixed(2)
    return [[LOADS[load].title, `${whole(ours)}/s`, NAMES[other] ?? 'our puts', `${whole(theirs)}/s`, ratio]]
  })
  if (results.watch?.product !== undefined) {
    const [event, put] = ['eventMs', 'p50Ms'].map((figure) => medianOf(results.watch.product, figure).toFixed(2))
    const ratio = (Number(event) / Number(put)).toFixed(2)
    rows.push([LOADS.watch.title, `${event} ms`, 'that put', `${put} ms`, ratio])
  }
  return rows.length === 0 ? null : markdown(['load', 'Paxon', 'beside', 'its figure', 'ratio'], rows)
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
