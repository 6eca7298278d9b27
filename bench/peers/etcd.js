import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../testing/processes/machine.js'
import { BareEtcdClient } from './bare-etcd-client.js'
import { libraryVersion, programVersion, startServers } from './servers.js'

const MEMBERS = ['one', 'two', 'three']
const START_MS = 20_000

/**
 * Three members of etcd with its defaults, with which a majority syncs each put before it is answered. Clients talk
 * to the leader, which saves them the forwarding.
 *
 * @param {string} program path of `etcd`
 * @param {string} folder for the three data folders, which must not exist yet
 * @param {'etcd3' | 'bare'} library that of the clients; the bare one can only put
 * @returns {Promise<import('../measure.js').Side & { url: string, urls: string[], leader: () => Promise<string> }>}
 *   `url`: that of the first leader; `urls`: in the order of `pids`
 */
export async function startEtcd(program, folder, library = 'bare') {
  mkdirSync(folder)
  const urls = (await freePorts(2 * MEMBERS.length)).map((port) => `http://127.0.0.1:${port}`)
  const clientUrls = urls.slice(MEMBERS.length)
  const cluster = MEMBERS.map((name, i) => `${name}=${urls[i]}`).join()
  const argsOf = (name, i) =>
    [
      ['--name', name],
      ['--data-dir', join(folder, name)],
      ['--listen-peer-urls', urls[i]],
      ['--initial-advertise-peer-urls', urls[i]],
      ['--listen-client-urls', clientUrls[i]],
      ['--advertise-client-urls', clientUrls[i]],
      ['--initial-cluster', cluster],
      ['--logger', 'zap'],
      ['--log-level', 'fatal'],
    ].flat()
  const leader = () => leaderOf(clientUrls)
  const { pids, stop, ready: url } = await startServers(program, MEMBERS.map(argsOf), leader)
  const client = library === 'bare' ? 'a bare gRPC client' : libraryVersion('etcd3')
  return {
    about: `etcd ${programVersion(program)} with ${client}`,
    url,
    urls: clientUrls,
    leader,
    pids,
    stop,
    connect: async ({ at = url } = {}) => (library === 'bare' ? new BareEtcdClient(at) : connectEtcd3(at)),
    tidy: () => compact(url),
  }
}

async function connectEtcd3(hosts) {
  const { Etcd3 } = await import('etcd3')
  // Otherwise gRPC lets all clients of a process share one connection.
  const etcd = new Etcd3({ hosts, grpcOptions: { 'grpc.use_local_subchannel_pool': 1 } })
  return {
    put: (key, value) => etcd.put(key).value(value).exec(),
    get: (key) => etcd.get(key).string(),
    acquire: (name) => etcd.lock(name).acquire(),
    /** The library's locks fail if they are held. Only its elections have a queue. */
    async queueFor(name) {
      const campaign = await etcd.election(name).campaign('').wait()
      return { release: () => campaign.resign() }
    },
    close: () => etcd.close(),
  }
}

async function post(url, path, body = {}) {
  const signal = AbortSignal.timeout(START_MS)
  return (await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), signal })).json()
}

/** etcd keeps all old values until it is told otherwise. They would slow down the next load, and fill its quota. */
async function compact(url) {
  const { header } = await post(url, 'maintenance/status')
  await post(url, 'kv/compaction', { revision: header.revision, physical: true })
}

/**
 * @param {string[]} urls of all members
 * @returns {Promise<string>} that of the leader, which answers puts without forwarding them
 */
async function leaderOf(urls) {
  const end = performance.now() + START_MS
  while (performance.now() < end) {
    for (const url of urls) {
      const status = await post(url, 'maintenance/status').catch(() => null)
      if (status?.leader !== undefined && status.leader === status.header.member_id) return url
    }
    await sleep(50)
  }
  throw new Error(`etcd has no leader after ${START_MS / 1000} s`)
}
