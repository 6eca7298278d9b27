import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { startServe } from '../testing/processes/serve.js'
import { startUp } from '../testing/processes/up.js'
import { runBenchmark } from './measure.js'

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
/** Older versions have no bundles. */
const hasBundles = (clone) => existsSync(join(clone, 'dist/parliament.js'))
export const commandIn = (clone = REPOSITORY) =>
  clone === REPOSITORY
    ? builtProgram()
    : join(clone, hasBundles(clone) ? 'bin/paxon.js' : 'packages/parliament/bin/parliament.js')
export const citizenIn = (clone) =>
  join(clone, hasBundles(clone) ? 'dist/entries/client.js' : 'packages/citizen/dist/index.js')
export const libraryIn = (clone = REPOSITORY) => import(pathToFileURL(citizenIn(clone)).href)

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = REPOSITORY) => existsSync(citizenIn(clone))

/** @param {string} name of a commit, a tag or a branch @returns {string | null} its hash, if this repository has it */
export function commitOf(name) {
  const words = ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', words, { cwd: REPOSITORY, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}

/** Clones this repository into a new folder, and builds a commit there. @returns that folder */
export function buildCommit(commit, clone) {
  console.error(`Installing and building ${commit} …`)
  execFileSync('git', ['clone', '--quiet', '--shared', '--no-checkout', REPOSITORY, clone])
  const run = (program, ...words) => execFileSync(program, words, { cwd: clone, stdio: 'pipe' })
  run('git', 'checkout', '--detach', commit)
  run('npm', 'ci', '--ignore-scripts', '--prefer-offline', '--no-audit')
  run('npm', 'run', 'build')
  return clone
}

/**
 * Runs `parliament up` with three priests.
 *
 * @param {string} folder the island's folder, which must not exist yet
 * @param {string[]} flags further flags of `up`
 * @param {string} clone the clone whose command line and client library are used
 * @param {string} [secret] that of the clients
 * @returns {Promise<import('./measure.js').Side & { urls: Map<string, string>, readyMs: number }>} `urls`: where
 *   clients find each priest, by its name
 */
export async function startProduct(folder, flags = [], clone = REPOSITORY, secret = undefined) {
  const begin = performance.now()
  const up = startUp([process.execPath, commandIn(clone)], folder, ['--log-level', 'error', ...flags])
  const priests = await up.ready()
  return { ...sideOf(priests, clone, { secret }), readyMs: performance.now() - begin, stop: up.end }
}

/** Runs three priests of `parliament serve`, with TLS and its default log. None is restarted. See `startProduct`. */
export async function startServed(folder, flags = [], clone = REPOSITORY) {
  const { ready, access, elections, end } = startServe([process.execPath, commandIn(clone)], folder, flags)
  return { ...sideOf(await ready(), clone, access()), access: access(), elections, stop: end }
}

function sideOf(priests, clone, access) {
  const all = priests.map(({ url }) => url)
  return {
    urls: new Map(priests.map(({ name, url }) => [name, url])),
    pids: priests.map(({ pid }) => pid),
    connect: async ({ at = all, learn, deadlineMs } = {}) =>
      await (await libraryIn(clone)).Citizen.connect({ at, ...access, learn, deadlineMs }),
  }
}

/**
 * Runs a benchmark of one parliament, as `runBenchmark` does.
 * @param {(product: Awaited<ReturnType<typeof startProduct>>, island: string) => Promise<unknown>} benchmark
 */
export const runOnProduct = (benchmark, flags = []) =>
  runBenchmark(async (folder, started) => {
    const island = join(folder, 'island')
    await benchmark(await started(startProduct(island, flags)), island)
  })
