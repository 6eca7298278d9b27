import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { startBaseline } from './baseline/baseline.js'
import { LOADS, PUTS } from './loads.js'
import { runBenchmark } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { startRedlock } from './peers/redlock.js'
import { isInstalled } from './peers/servers.js'
import { buildCommit, commitOf, isBuilt, startProduct, startServed } from './product.js'
import { IN_FLIGHT, lowestRatio, machine, whole } from './report.js'
import { compareSideBySide } from './side-by-side.js'
import { buildsTable, costsTable, memoryTable, ratiosTable } from './tables.js'
import { canRun, measureInTurns } from './turns.js'

/** The benchmark: `npm run bench`. docs/reference/PERFORMANCE.md has its results. */
const USAGE = `npm run bench -- [--loads NAME,...] [--only SIDE,...] [--rounds 5] [--seconds 0.7] [--warm-up 20]
             [--at-least 0.4] [--etcd PROGRAM] [--messagebook [--keep-books]] [--against DIR|COMMIT] [--serve]

Measures three priests in turn with etcd, with Redlock, and with three processes that only send and sync the same bytes
(bench/baseline). A peer is left out unless its server (etcd, redis-server) is on the PATH and its client is installed
(npm ci --prefix bench/peers). Values are JSON documents of 200 bytes, 4 kB (medium) and 100 kB (large).

--loads        which loads; all by default or with --only, and else the puts with any of the flags from --at-least on:
               ${Object.keys(LOADS).join(', ')}
--only         which sides: product (parliament up), and with TLS serve (parliament serve), against (the build of
               --against under serve), etcd, redlock; baseline, which has TLS if serve is measured
--rounds       how many rounds
--seconds      how long each measurement takes
--warm-up      how many seconds each side is warmed up with its loads; 0 measures it directly after its start
--at-least     fails if the product stays below this part of the baseline in every round, with 64 or with 256 in flight
--etcd         compares puts with this program alone, through a bare gRPC client that needs no installation
--messagebook  compares three parliaments: without, with whole and with short messagebooks
--keep-books   does not empty the messagebooks after each measurement
--against      compares this build with that of another clone, or with a commit, which it builds first;
               with --messagebook each also with messagebooks
--serve        with --against or --messagebook: the priests run under serve instead of up
--asked        has no effect`

const FLAGS = {
  loads: { type: 'string' },
  only: { type: 'string' },
  rounds: { type: 'string', default: '5' },
  seconds: { type: 'string', default: '0.7' },
  'warm-up': { type: 'string', default: '20' },
  asked: { type: 'boolean', default: false },
  'at-least': { type: 'string', default: '0' },
  etcd: { type: 'string' },
  messagebook: { type: 'boolean', default: false },
  'keep-books': { type: 'boolean', default: false },
  against: { type: 'string' },
  serve: { type: 'boolean', default: false },
}

const STARTERS = {
  product: (folder) => startProduct(folder),
  serve: (folder) => startServed(folder),
  against: (folder, { against }) => startServed(folder, [], against),
  baseline: (folder, { sides }) => startBaseline(folder, sides.includes('serve')),
  etcd: (folder, { etcd }) => (etcd === undefined ? startEtcd('etcd', folder, 'etcd3', true) : startEtcd(etcd, folder)),
  redlock: (folder) => startRedlock(folder),
}

async function compareWithPeers(options, folder, started) {
  const sides = {}
  for (const name of options.sides) sides[name] = await started(STARTERS[name](join(folder, name), options))
  for (const { about } of Object.values(sides)) if (about !== undefined) console.log(about)
  if (sides.product !== undefined) console.log(`\`parliament up\` was ready after ${whole(sides.product.readyMs)} ms`)
  const results = await measureInTurns(sides, options)
  const tables = [ratiosTable(results), buildsTable(results), costsTable(results), memoryTable(sides)]
  for (const table of tables) if (table !== null) console.log(`\n${table}`)
  if (options.atLeast > 0) checkBounds(results, options)
}

function checkBounds(results, { atLeast }) {
  const turnsOf = (side) =>
    results['put-1'][side].map((_, round) => ({
      perSecond: IN_FLIGHT.map((inFlight) => results[`put-${inFlight}`][side][round].perSecond),
    }))
  const turns = { baseline: turnsOf('baseline'), product: turnsOf('product') }
  if (lowestRatio(turns) < atLeast)
    throw new Error(
      `The product reaches ${lowestRatio(turns).toFixed(2)} of the baseline; --at-least requires ${atLeast}.`,
    )
}

/** @param {string[]} args @throws if they are wrong */
function parseOptions(args) {
  const { values } = parseArgs({ args, options: FLAGS })
  const number = (flag, what, isRight) => {
    if (!isRight(Number(values[flag]))) throw new Error(`--${flag} must be ${what}, not ${values[flag]}.`)
    return Number(values[flag])
  }
  const names = (flag, known) => {
    const given = values[flag]?.split(',')
    const unknown = given?.find((name) => !Object.hasOwn(known, name))
    if (unknown !== undefined) throw new Error(`--${flag} takes ${Object.keys(known).join(', ')}, not ${unknown}.`)
    return given && [...new Set(given)]
  }
  const rounds = number('rounds', 'a whole number of at least 1', (n) => Number.isInteger(n) && n >= 1)
  const seconds = number('seconds', 'a number above 0', (n) => n > 0)
  const warmUp = number('warm-up', 'a number of at least 0', (n) => n >= 0)
  const atLeast = number('at-least', 'a number of at least 0', (n) => n >= 0)
  const only = names('only', STARTERS)
  const chosen = names('loads', LOADS)
  const { etcd, against, serve, messagebook, 'keep-books': keepBooks } = values
  const isSideBySide = messagebook || (against !== undefined && !only)
  const hasBounds = atLeast > 0
  if (hasBounds && (only || chosen || isSideBySide || etcd !== undefined))
    throw new Error('--at-least cannot go with --only, --loads, --etcd, --messagebook or --against.')
  if (etcd !== undefined && (only || isSideBySide))
    throw new Error('--etcd cannot go with --only, --messagebook or --against.')
  if (etcd !== undefined && chosen?.some((load) => !PUTS.includes(load)))
    throw new Error(`--etcd measures only these loads: ${PUTS.join(', ')}.`)
  if (etcd !== undefined && !existsSync(etcd)) throw new Error(`--etcd: the file ${etcd} does not exist.`)
  if (messagebook && only) throw new Error('--only cannot go with --messagebook.')
  if (only && only.includes('against') !== (against !== undefined))
    throw new Error('--against and the side "against" of --only need each other.')
  if (keepBooks && !messagebook) throw new Error('--keep-books needs --messagebook.')
  if (serve && !messagebook && against === undefined) throw new Error('--serve needs --against or --messagebook.')
  const commit = against === undefined || isBuilt(resolve(against)) ? undefined : commitOf(against)
  if (commit === null)
    throw new Error(`--against: ${against} is neither a commit nor a built clone of this repository (npm run build).`)

  const loads = chosen ?? (hasBounds || isSideBySide || etcd !== undefined ? PUTS : Object.keys(LOADS))
  const canBeMeasured = (side) =>
    loads.some((load) => canRun(side, load)) && (!['etcd', 'redlock'].includes(side) || isInstalled(side))
  let sides = ['product']
  if (etcd !== undefined) sides.push('etcd')
  else if (hasBounds) sides.push('baseline')
  else if (!isSideBySide)
    sides = (only ?? Object.keys(STARTERS).filter((side) => side !== 'against')).filter(canBeMeasured)
  if (sides.length === 0) throw new Error('None of these sides can run any of these loads.')
  if ((sides.includes('product') || sides.includes('serve')) && !isBuilt())
    throw new Error('The packages are not built. Run `npm run build` first.')
  const plan = { loads, rounds, seconds, warmUp }
  const variants = { isSideBySide, messagebook, keepBooks, serve, commit, against: against && resolve(against) }
  return { ...plan, ...variants, sides, etcd, atLeast }
}

let options
try {
  options = parseOptions(process.argv.slice(2))
} catch (wrong) {
  console.error(`${wrong.message}\n\n${USAGE}`)
  process.exit(2)
}
await runBenchmark(async (folder, started) => {
  const { rounds, seconds, warmUp } = options
  console.log(`Medians of ${rounds} rounds of ${seconds} s, after ${warmUp} s of warming up; ${machine()}`)
  if (options.commit !== undefined) options.against = buildCommit(options.commit, join(folder, 'clone'))
  if (options.isSideBySide) console.log(await compareSideBySide(options, folder, started))
  else await compareWithPeers(options, folder, started)
})
