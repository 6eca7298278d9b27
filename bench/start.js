import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { Cluster } from '../testing/processes/cluster.js'
import { Process } from '../testing/processes/process.js'
import { runBenchmark } from './measure.js'
import { median } from './report.js'

/**
 * Measures how long it takes to import the client, to run `get`, and to start a priest and a parliament. `--against`
 * and `--package` each name the folder of a package `paxon`: a built clone, or `node_modules/paxon` of a project.
 * Without `--package` this clone is measured. Needs `npm ci` in `bench/peers`, for `ioredis`.
 */
const { values } = parseArgs({
  options: { against: { type: 'string' }, package: { type: 'string' }, rounds: { type: 'string', default: '15' } },
})
const PEERS = fileURLToPath(new URL('peers', import.meta.url))
const here = resolve(values.package ?? join(builtProgram(), '../..'))
const there = resolve(values.against ?? here)
const programOf = (folder) => join(folder, 'bin/paxon.js')
const rounds = Number(values.rounds)
if (![programOf(here), programOf(there), join(PEERS, 'node_modules/ioredis')].every(existsSync) || !(rounds >= 1)) {
  console.error('usage, after npm ci in bench/peers: node bench/start.js [--against DIR] [--package DIR] [--rounds 15]')
  process.exit(2)
}
// To read extra authorities would take longer than most of what is measured.
delete process.env.NODE_EXTRA_CA_CERTS

/** @returns {() => number} runs Node to its end, and gives the time, ms */
const timeOf = (cwd, ...words) => {
  return () => {
    const begin = performance.now()
    execFileSync(process.execPath, words, { cwd })
    return performance.now() - begin
  }
}

/** Lets the sides take turns, after a round that fills the caches, and prints the medians. */
async function compare(what, sides, ratioOf) {
  const names = Object.keys(sides)
  const results = []
  for (let round = 0; round <= rounds; round++) {
    const times = {}
    for (const name of round % 2 === 0 ? names : names.toReversed()) times[name] = await sides[name]()
    if (round > 0) results.push(times)
  }
  const times = names.map((name) => `${name} ${median(results.map((result) => result[name])).toFixed(0)} ms`)
  console.log(`${what}: ${median(results.map(ratioOf)).toFixed(2)} (${times.join(', ')})`)
}

await runBenchmark(async (folder, started) => {
  let folders = 0
  const newFolder = () => join(folder, String(folders++))

  async function up(from) {
    const begin = performance.now()
    const cluster = new Cluster({ mode: 'up', dir: newFolder(), command: [process.execPath, programOf(from)] })
    await started(Promise.resolve(cluster))
    await cluster.start('--log-level', 'error')
    return { ms: performance.now() - begin, url: cluster.urls[0], end: () => cluster.stop() }
  }

  async function upMs(from) {
    const { ms, end } = await up(from)
    await end()
    return ms
  }

  async function priestMs(from) {
    const begin = performance.now()
    // Nothing listens at the address of its god.
    const flags = ['--name', 'alpha', '--dir', newFolder(), '--listen', '127.0.0.1:0', '--god', 'ws://127.0.0.1:1']
    const priest = new Process([process.execPath, programOf(from), 'priest', ...flags])
    await started(Promise.resolve(priest))
    await priest.says('listening')
    const ms = performance.now() - begin
    await priest.stop()
    return ms
  }

  for (const [type, load] of [
    ['module', (name) => `import '${name}'`],
    ['commonjs', (name) => `require('${name}')`],
  ]) {
    const run = (cwd, code) => timeOf(cwd, `--input-type=${type}`, '-e', code)
    await compare(
      `what ${load('paxon/client')} adds : what ioredis adds`,
      { paxon: run(here, load('paxon/client')), bare: run(here, '0'), ioredis: run(PEERS, load('ioredis')) },
      ({ paxon, bare, ioredis }) => (paxon - bare) / (ioredis - bare),
    )
  }
  const { url, end } = await up(here)
  const command = (...words) => timeOf(folder, programOf(here), ...words, '--at', url)
  command('put', 'x', '1')()
  await compare(
    'get : node -e 0',
    { get: command('get', 'x'), bare: timeOf(folder, '-e', '0') },
    ({ get, bare }) => get / bare,
  )
  await end()
  if (values.against === undefined) return
  for (const [what, msOf] of [
    ['a priest until it listens', priestMs],
    ['up until it is ready', upMs],
  ])
    await compare(
      `${what}, here : there`,
      { here: () => msOf(here), there: () => msOf(there) },
      (ms) => ms.here / ms.there,
    )
})
