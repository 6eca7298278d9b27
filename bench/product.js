import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'
import { clientFileOf, libraryOf, THIS_BUILD } from '../testing/processes/releases.js'
import { runBenchmark } from './measure.js'

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = THIS_BUILD) => existsSync(clientFileOf(clone))

/** @param {string} name of a commit, a tag or a branch @returns {string | null} its hash, if this repository has it */
export function commitOf(name) {
  const words = ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', words, { cwd: THIS_BUILD, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}

/** Clones this repository into a new folder, and builds a commit there. @returns that folder */
export function buildCommit(commit, clone) {
  console.error(`Installing and building ${commit} …`)
  execFileSync('git', ['clone', '--quiet', '--shared', '--no-checkout', THIS_BUILD, clone])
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
export const startProduct = (folder, flags = [], clone = THIS_BUILD, secret = undefined) => {
  const spawn = { stdio: ['ignore', 'pipe', 'inherit'] }
  return sideOf({ mode: 'up', dir: folder, release: clone, access: { secret }, spawn }, [
    '--log-level',
    'error',
    ...flags,
  ])
}

/** Runs three priests of `parliament serve`, with TLS and its default log. None is restarted. See `startProduct`. */
export const startServed = (folder, flags = [], clone = THIS_BUILD) =>
  sideOf({ dir: folder, release: clone, spawn: { detached: true } }, flags)

/** Starts a cluster, and gives it the shape that etcd and the baseline have too. */
async function sideOf(options, flags) {
  const cluster = new Cluster(options)
  const begin = performance.now()
  const { priests } = await cluster.start(...flags)
  const { access } = cluster
  return {
    cluster,
    access,
    readyMs: performance.now() - begin,
    urls: new Map(priests.map(({ name, url }) => [name, url])),
    pids: priests.map(({ pid }) => pid),
    connect: async ({ at = cluster.urls, learn, deadlineMs } = {}) =>
      await (await libraryOf(cluster.release)).Citizen.connect({ at, ...access, learn, deadlineMs }),
    elections: () => cluster.elections(),
    stop: () => cluster.stop(),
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
