import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { isOnPath } from '../../testing/processes/machine.js'
import { Process } from '../../testing/processes/process.js'

const NEEDS = {
  etcd: { program: 'etcd', libraries: ['etcd3'] },
  redlock: { program: 'redis-server', libraries: ['redlock', 'ioredis'] },
}

const manifestOf = (library) => new URL(`node_modules/${library}/package.json`, import.meta.url)

/**
 * Whether the server of a side and its clients are installed. If not, it prints what is missing.
 *
 * @param {string} peer the name of any side
 * @param {string} etcd its server: `etcd`, or the path of a file that exists
 * @param {boolean} isBare whether etcd needs no library
 */
export function isInstalled(peer, etcd = 'etcd', isBare = false) {
  if (!Object.hasOwn(NEEDS, peer)) return true
  const { program, libraries } = NEEDS[peer]
  const missing = []
  if (!isOnPath(program) && (peer !== 'etcd' || etcd === program)) missing.push(`${program} on the PATH`)
  if (!isBare && !libraries.every((name) => existsSync(manifestOf(name)))) missing.push('`npm ci --prefix bench/peers`')
  if (missing.length > 0) console.error(`The peer ${peer} is left out. It needs ${missing.join(' and ')}.`)
  return missing.length === 0
}

export const libraryVersion = (name) => `${name} ${JSON.parse(readFileSync(manifestOf(name), 'utf8')).version}`

export const programVersion = (program) =>
  execFileSync(program, ['--version'], { encoding: 'utf8' }).match(/\d+\.\d+\.\d+/)?.[0]

/**
 * Starts one process for each list of arguments. Their data are thrown away, so `stop` kills them.
 *
 * @template T
 * @param {string} program
 * @param {string[][]} argLists
 * @param {() => Promise<T>} whenReady
 * @returns {Promise<{ pids: number[], stop: () => Promise<void>, restart: (i: number) => Promise<void>, ready: T }>}
 */
export async function startServers(program, argLists, whenReady) {
  const start = (args) => new Process([program, ...args], { stdio: ['ignore', 'ignore', 'inherit'] })
  const servers = argLists.map(start)
  const pids = servers.map((server) => server.pid)
  const restart = async (i) => {
    await servers[i].stop('SIGKILL')
    servers[i] = start(argLists[i])
    pids[i] = servers[i].pid
  }
  const stop = async () => void (await Promise.all(servers.map((server) => server.stop('SIGKILL'))))
  const failed = Promise.race(servers.map(({ ended }) => ended)).then(({ code }) => {
    throw new Error(`${program} ended with exit code ${code} before it was ready`)
  })
  try {
    return { pids, stop, restart, ready: await Promise.race([whenReady(), failed]) }
  } catch (failure) {
    await stop()
    throw failure
  }
}
