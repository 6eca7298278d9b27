import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { makeCertificate } from '../../testing/certificate.js'
import { freePorts } from '../../testing/processes/machine.js'
import { libraryVersion, programVersion, startServers } from './servers.js'

const PROGRAM = 'redis-server'
/** The default of the product. */
const TTL_MS = 10_000

/**
 * Three independent Redis servers that sync each write before they answer, as Redlock needs them to survive a restart.
 * Their clients use TLS.
 *
 * @param {string} folder for the three data folders, which must not exist yet
 * @returns {Promise<import('../measure.js').Side>}
 */
export async function startRedlock(folder) {
  const { Redis } = await import('ioredis')
  const { default: Redlock } = await import('redlock')
  const ports = await freePorts(3)
  const { cert, key, ca } = makeCertificate(folder)
  const argsOf = (port) => {
    const dir = join(folder, String(port))
    mkdirSync(dir, { recursive: true })
    const tls = { port: 0, 'tls-port': port, 'tls-cert-file': cert, 'tls-key-file': key, 'tls-auth-clients': 'no' }
    const settings = { bind: '127.0.0.1', ...tls, dir, appendonly: 'yes', appendfsync: 'always', save: '' }
    return Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
  }
  const connect = async ({ inFlight = 1 } = {}) => {
    // Pipelining sends the commands of one iteration of the event loop together, which only delays a lone one.
    const options = { host: '127.0.0.1', tls: { ca }, enableAutoPipelining: inFlight > 1 }
    // A connection is refused until its server has started. A command that fails for good still rejects.
    const servers = ports.map((port) => new Redis({ ...options, port }).on('error', () => {}))
    await Promise.all(servers.map((server) => server.ping()))
    const redlock = new Redlock(servers)
    return { acquire: (name) => redlock.acquire([name], TTL_MS), close: () => redlock.quit() }
  }
  const { pids, stop } = await startServers(PROGRAM, ports.map(argsOf), async () => (await connect()).close())
  const libraries = `${libraryVersion('redlock')} and ${libraryVersion('ioredis')}`
  return { about: `Redis ${programVersion(PROGRAM)} with ${libraries}`, pids, stop, connect }
}
