import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { startUp } from '../testing/processes/up.js'
import { runBenchmark } from './measure.js'

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
/** Older versions have no bundles. */
const hasBundles = (clone) => existsSync(join(clone, 'dist/parliament.js'))
export const commandIn = (clone) =>
  clone === REPOSITORY
    ? builtProgram()
    : join(clone, hasBundles(clone) ? 'bin/paxon.js' : 'packages/parliament/bin/parliament.js')
export const citizenIn = (clone) =>
  join(clone, hasBundles(clone) ? 'dist/entries/client.js' : 'packages/citizen/dist/index.js')

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = REPOSITORY) => existsSync(citizenIn(clone))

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
  const all = priests.map(({ url }) => url)
  const library = () => import(pathToFileURL(citizenIn(clone)).href)
  return {
    readyMs: performance.now() - begin,
    urls: new Map(priests.map(({ name, url }) => [name, url])),
    pids: priests.map(({ pid }) => pid),
    connect: async ({ at = all, learn, deadlineMs } = {}) =>
      await (await library()).Citizen.connect({ at, secret, learn, deadlineMs }),
    stop: up.end,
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
