import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../testing/processes/machine.js'
import { BareEtcdClient } from './bare-etcd-client.js'
import { libraryVersion, programVersion, startServers } from './servers.js'

const MEMBERS = ['one', 'two', 'three']
const MAKE_CERTIFICATES = fileURLToPath(new URL('../../testing/make-certificates.sh', import.meta.url))
const START_MS = 20_000

/**
 * Three members of etcd with its defaults, with which a majority syncs each put before it is answered. Clients talk
 * to the leader, which saves them the forwarding.
 *
 * @param {string} program path of `etcd`
 * @param {string} folder for the three data folders, which must not exist yet
 * @param {'etcd3' | 'bare'} library that of the clients; the bare one can only put
 * @param {boolean} withTls between the members, and at a second port of each, which `secure` names
 * @returns {Promise<import('../measure.js').Side & { url: string, urls: string[], leader: () => Promise<string> }>}
 *   `url`: that of the first leader; `urls`: in the order of `pids`
 */
export async function startEtcd(program, folder, library = 'bare', withTls = false) {
  mkdirSync(folder)
  const ports = await freePorts(3 * MEMBERS.length)
  const take = (scheme) => ports.splice(0, MEMBERS.length).map((port) => `${scheme}://127.0.0.1:${port}`)
  const [urls, clientUrls, secureUrls] = [take(withTls ? 'https' : 'http'), take('http'), take('https')]
  if (withTls) execFileSync('sh', [MAKE_CERTIFICATES, folder, 'tls'])
  const tlsFlags = ['--peer-auto-tls', `--cert-file=${folder}/tls/tls.crt`, `--key-file=${folder}/tls/tls.key`]
  const cluster = MEMBERS.map((name, i) => `${name}=${urls[i]}`).join()
  const argsOf = (name, i) =>
    [
      ['--name', name],
      ['--data-dir', join(folder, name)],
      ['--listen-peer-urls', urls[i]],
      ['--initial-advertise-peer-urls', urls[i]],
      ['--listen-client-urls', withTls ? `${clientUrls[i]},${secureUrls[i]}` : clientUrls[i]],
      withTls ? tlsFlags : [],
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
    secure: withTls && { at: secureUrls, ca: readFileSync(join(folder, 'ca.crt'), 'utf8') },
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

/** A client with a leased key and a watched prefix, over one connection with TLS. */
export async function joinEtcd(url, ca, { key, value, ttlMs, prefix, onChange }) {
  const { Etcd3 } = await import('etcd3')
  const etcd = new Etcd3({
    hosts: url,
    credentials: { rootCertificate: Buffer.from(ca) },
    // gRPC shares a connection among all with equal options. With local pools a client would have one for each service.
    grpcOptions: { 'grpc.secondary_user_agent': key, 'grpc.ssl_target_name_override': 'localhost' },
  })
  await etcd
    .lease(ttlMs / 1_000)
    .put(key)
    .value(value)
  await etcd.getAll().prefix(prefix).strings()
  const watcher = await etcd.watch().prefix(prefix).create()
  watcher.on('put', onChange)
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
