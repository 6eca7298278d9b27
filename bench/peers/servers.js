import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const NEEDS = {
  etcd: { program: 'etcd', libraries: ['etcd3'] },
  redlock: { program: 'redis-server', libraries: ['redlock', 'ioredis'] },
}

export const isOnPath = (program, path = process.env.PATH ?? '') =>
  path.split(delimiter).some((folder) => existsSync(join(folder, program)))

const manifestOf = (library) => new URL(`node_modules/${library}/package.json`, import.meta.url)

/**
 * Whether the server of a peer is on the PATH and its clients are installed. If not, it prints what is missing.
 *
 * @param {keyof NEEDS} peer
 */
export function isInstalled(peer) {
  const { program, libraries } = NEEDS[peer]
  const missing = []
  if (!isOnPath(program)) missing.push(`${program} on the PATH`)
  if (!libraries.every((library) => existsSync(manifestOf(library)))) missing.push('`npm ci --prefix bench/peers`')
  if (missing.length > 0) console.error(`The peer ${peer} is left out. It needs ${missing.join(' and ')}.`)
  return missing.length === 0
}

export const libraryVersion = (name) => `${name} ${JSON.parse(readFileSync(manifestOf(name), 'utf8')).version}`

export const programVersion = (program) =>
  execFileSync(program, ['--version'], { encoding: 'utf8' }).match(/\d+\.\d+\.\d+/)?.[0]

/** Makes a certificate for this machine and these hosts. @returns its files, and the text of its authority */
export function makeCertificate(folder, hosts = []) {
  const script = fileURLToPath(new URL('../../testing/make-certificates.sh', import.meta.url))
  execFileSync('sh', [script, folder, 'tls', ...hosts])
  const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((name) => join(folder, 'tls', name))
  return { cert, key, ca: readFileSync(ca, 'utf8') }
}

/**
 * Starts one process for each list of arguments. Their data are thrown away, so `stop` kills them.
 *
 * @template T
 * @param {string} program
 * @param {string[][]} argLists
 * @param {() => Promise<T>} whenReady
 * @returns {Promise<{ pids: number[], stop: () => Promise<void>, ready: T }>}
 */
export async function startServers(program, argLists, whenReady) {
  const servers = argLists.map((args) => spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] }))
  const exits = servers.map((server) => once(server, 'exit'))
  const stop = async () => {
    for (const server of servers) server.kill('SIGKILL')
    await Promise.allSettled(exits)
  }
  const failed = Promise.race(exits).then(([code]) => {
    throw new Error(`${program} ended with exit code ${code} before it was ready`)
  })
  try {
    return { pids: servers.map((server) => server.pid), stop, ready: await Promise.race([whenReady(), failed]) }
  } catch (failure) {
    await stop()
    throw failure
  }
}
