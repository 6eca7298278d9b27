import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster, NAMES } from '../testing/processes/cluster.js'
import { farAway } from '../testing/processes/far-away.js'
import { freePorts } from '../testing/processes/machine.js'
import { clientFileOf, libraryOf, THIS_BUILD } from '../testing/processes/releases.js'
import { runBenchmark } from './measure.js'

/** @import { ClusterOptions } from '../testing/processes/cluster.js' */
/** @import { CommonCalls, Side } from './measure.js' */

/** Of each call and each wait. A slow machine should give a bad figure, not an error. */
const DEADLINE_MS = 60_000

/** Whether the packages are built. @param {string} clone folder of a clone of this repository */
export const isBuilt = (clone = THIS_BUILD) => existsSync(clientFileOf(clone))

/** @param {string} name of a commit, a tag or a branch @returns {string | null} its hash, if this repository has it */
export function commitOf(name) {
  const words = ['rev-parse', '--verify', '--end-of-options', `${name}^{commit}`]
  const { status, stdout } = spawnSync('git', words, { cwd: THIS_BUILD, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : null
}

/** Builds a commit in a new clone. @param {string} commit @param {string} clone its folder, which is returned */
export function buildCommit(commit, clone) {
  console.error(`Installing and building ${commit} …`)
  execFileSync('git', ['clone', '--quiet', '--shared', '--no-checkout', THIS_BUILD, clone])
  /** @param {string} program @param {string[]} words */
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
 */
export const startProduct = (folder, flags = [], clone = THIS_BUILD, secret = undefined) =>
  sideOf(
    {
      mode: 'up',
      dir: folder,
      release: clone,
      access: secret ? { secret } : {},
      spawn: { stdio: ['ignore', 'pipe', 'inherit'] },
    },
    (cluster) => cluster.start('--log-level', 'error', ...flags),
  )

/**
 * Runs three priests of `parliament serve`, with TLS and its default log. See `startProduct`.
 * @param {string} folder @param {string[]} flags @param {string} clone @param {ClusterOptions} options
 */
export const startServed = (folder, flags = [], clone = THIS_BUILD, options = {}) =>
  sideOf({ dir: folder, release: clone, spawn: { detached: true }, ...options }, (cluster) => cluster.start(...flags))

/**
 * Runs each priest of `serve` behind a proxy that delays its links.
 * @param {string} folder @param {number} roundTripMs
 */
export async function startFarAway(folder, roundTripMs, clone = THIS_BUILD) {
  const proxies = await Promise.all((await freePorts(3)).map((port) => farAway(roundTripMs, port)))
  const hosts = proxies.map(({ url }) => ({ address: new URL(url).host }))
  return await sideOf({ dir: folder, release: clone, hosts, spawn: { detached: true } }, async (cluster) => {
    await cluster.init()
    for (const [i, { port }] of proxies.entries())
      cluster.startPriest(`${NAMES[i]}`, {
        flags: ['--listen', `127.0.0.1:${port}`, '--round-trip', `${roundTripMs}ms`],
      })
    await cluster.json('found', '--deadline', `${DEADLINE_MS}ms`)
  })
}

/**
 * Starts a cluster, and gives it the shape that the peers have too.
 * @param {ClusterOptions} options @param {(cluster: Cluster) => Promise<unknown>} start
 */
async function sideOf(options, start) {
  const cluster = new Cluster({ deadlineMs: DEADLINE_MS, ...options })
  const { Citizen } = await libraryOf(cluster.release)
  const begin = performance.now()
  await start(cluster).catch((failure) => cluster.stop('SIGKILL').then(() => Promise.reject(failure)))
  const { access, priests } = cluster
  /** @type {Side['connect']} */
  const connect = async ({ inFlight: _, isBare: __, ...own } = {}) => {
    const citizen = await Citizen.connect({ ...access, deadlineMs: DEADLINE_MS, ...own, at: own.at ?? cluster.urls })
    return Object.assign(citizen, commonCallsOf(citizen))
  }
  return {
    cluster,
    access,
    connect,
    readyMs: performance.now() - begin,
    urls: new Map(priests.map(({ name, url }) => [name, url])),
    pids: priests.map(({ pid }) => pid),
    leader: async () => cluster.urlOf(await cluster.president()),
    elections: () => cluster.elections(),
    stop: () => cluster.stop(),
  }
}

/** @param {import('paxon/client').Citizen} citizen @returns {CommonCalls} */
const commonCallsOf = (citizen) => ({
  async copy(prefix) {
    const mirror = citizen.mirror({ prefix })
    await mirror.ready
    const { size } = mirror
    mirror.close()
    return size
  },
  putAll: (pairs) => citizen.transact({ then: pairs.map(([put, value]) => ({ put, value })) }),
  queueFor: (name) => citizen.acquire(name),
  position: async () => (await citizen.get('-')).decree,
  async watchPuts(prefix, onPut, after) {
    const events = citizen.watch({ prefix }, { after })
    const reading = (async () => {
      for await (const event of events) {
        if (event.kind === 'state') throw new Error(`The history does not reach back to decree ${after}.`)
        if (event.kind === 'change') for (const { key } of event.changes) onPut(key)
      }
    })()
    return () => Promise.all([events.return?.(), reading])
  },
})

/**
 * Runs a benchmark of one parliament, as `runBenchmark` does.
 * @param {(product: Awaited<ReturnType<typeof startProduct>>, island: string) => Promise<unknown>} benchmark
 * @param {string[]} flags
 */
export const runOnProduct = (benchmark, flags = []) =>
  runBenchmark(async (folder, started) => {
    const island = join(folder, 'island')
    await benchmark(await started(startProduct(island, flags)), island)
  })
