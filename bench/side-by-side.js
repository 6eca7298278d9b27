import { existsSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { startProduct, startServed } from './product.js'
import { median } from './report.js'
import { measureInTurns } from './turns.js'

/**
 * @typedef {{ flags: string[], comparedWith: string | null, clone?: string }} Variant `flags`: of `parliament up`;
 *   `comparedWith`: the variant that its figures are divided by; `clone`: whose build it is, this one's by default
 */

/** What a messagebook costs. @type {Record<string, Variant>} */
const MESSAGEBOOKS = {
  none: { flags: [], comparedWith: null },
  whole: { flags: ['--messagebook'], comparedWith: 'none' },
  digest: { flags: ['--messagebook', 'digest'], comparedWith: 'none' },
}

/** This build and another one, optionally each with messagebooks as well. @returns {Record<string, Variant>} */
const builds = (clone, messagebook) => ({
  there: { flags: [], comparedWith: null, clone },
  here: { flags: [], comparedWith: 'there' },
  ...(messagebook && {
    'there, book': { flags: ['--messagebook'], comparedWith: 'there', clone },
    'here, book': { flags: ['--messagebook'], comparedWith: 'here' },
  }),
})

const row = (name, cells) => `${name.padEnd(36)}${cells.map((cell) => cell.padStart(20)).join('')}`

/**
 * Compares parliaments without and with messagebooks, or those of two builds.
 *
 * @param {import('./turns.js').Plan & { against?: string, serve: boolean, messagebook: boolean,
 *   keepBooks: boolean }} options `against`: the folder of another clone
 * @param {string} folder where the islands are created
 * @param {(side: Promise<import('./measure.js').Side>) => Promise<import('./measure.js').Side>} started
 * @returns {Promise<string>} the report
 */
export async function compareSideBySide(options, folder, started) {
  const { against, serve, messagebook, keepBooks, loads } = options
  const start = serve ? startServed : startProduct
  const variants = against === undefined ? MESSAGEBOOKS : builds(against, messagebook)
  const sides = {}
  for (const [name, { flags, clone }] of Object.entries(variants)) {
    const island = join(folder, name)
    sides[name] = {
      ...(await started(start(island, flags, clone))),
      bytes: () => bookBytes(island),
      tidy: () => keepBooks || emptyBooks(island),
    }
  }
  return report(await measureInTurns(sides, options), variants, loads)
}

/** The messagebooks of the three priests, if they keep any. */
const booksOf = (island) =>
  ['alpha', 'beta', 'gamma'].map((name) => join(island, name, 'messagebook.jsonl')).filter((path) => existsSync(path))

const bookBytes = (island) => booksOf(island).reduce((sum, path) => sum + statSync(path).size, 0)

/** The priests only append, so they go on writing at the beginning of the emptied files. */
function emptyBooks(island) {
  for (const path of booksOf(island)) truncateSync(path)
}

/** The ratios are medians of those within each round. */
function report(results, variants, loads) {
  const names = Object.keys(variants)
  const compared = names.filter((name) => variants[name].comparedWith !== null)
  const withBooks = names.filter((name) => variants[name].flags.length > 0)
  const headings = compared.map((name) => `${name} : ${variants[name].comparedWith}`)
  const rows = (cellsOf) => loads.map((load) => row(`  ${load}`, cellsOf(results[load])))
  const ratios = (figure) => (turns) =>
    compared.map((name) => {
      const others = turns[variants[name].comparedWith]
      return median(turns[name].map((turn, round) => figure(turn) / figure(others[round]))).toFixed(3)
    })
  const medians = (figure, of) => (turns) => of.map((name) => median(turns[name].map(figure)).toFixed(1))
  const cpuUs = (turn) => turn.clientUs + turn.serversUs
  const sections = [
    ['CPU time an operation', headings, ratios(cpuUs)],
    ['operations a second', headings, ratios((turn) => turn.perSecond)],
    ['operations a second', names, medians((turn) => turn.perSecond, names)],
    ['CPU time of the client, µs', names, medians((turn) => turn.clientUs, names)],
    ['CPU time of the priests, µs', names, medians((turn) => turn.serversUs, names)],
    ['bytes an operation, three books', withBooks, medians((turn) => turn.bytes, withBooks)],
  ]
  return sections
    .flatMap(([title, columns, cellsOf]) => (columns.length === 0 ? [] : [row(title, columns), ...rows(cellsOf)]))
    .join('\n')
}
