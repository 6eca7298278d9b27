import { once } from 'node:events'
import { createWriteStream, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { makeCertificate } from '../../testing/certificate.js'
import { freePorts } from '../../testing/processes/machine.js'
import { BareEtcdClient } from './bare-etcd-client.js'
import { libraryVersion, programVersion, startServers } from './servers.js'

const MEMBERS = ['one', 'two', 'three']
const START_MS = 20_000
/** Old values are removed only between measurements, and a long one with large values could fill the default 2 GiB. */
const QUOTA_BYTES = 8 * 2 ** 30

/**
 * Three members of etcd with its defaults, with which a majority syncs each put before it is answered. Clients talk
 * to the leader, which saves them the forwarding.
 *
 * @param {string} program path of `etcd`
 * @param {string} folder for the three data folders, which must not exist yet
 * @param {'etcd3' | 'bare'} library that of the clients; the bare one has few calls
 * @param {boolean} withTls between the members, and at a second port of each, which `secure` names and `connect` uses
 * @param {(url: string) => Promise<string>} via gives the address at which the other members and `connect` reach one
 * @returns {Promise<import('../measure.js').Side & { url: string, urls: string[], leader: () => Promise<string> }>}
 *   `url`: that of the first leader; `urls`: in the order of `pids`
 */
export async function startEtcd(program, folder, library = 'bare', withTls = false, via = async (url) => url) {
  mkdirSync(folder)
  const ports = await freePorts(3 * MEMBERS.length)
  const take = (scheme) => ports.splice(0, MEMBERS.length).map((port) => `${scheme}://127.0.0.1:${port}`)
  const [urls, clientUrls, secureUrls] = [take(withTls ? 'https' : 'http'), take('http'), take('https')]
  const { cert, key, ca } = withTls ? makeCertificate(folder) : {}
  const tlsFlags = ['--peer-auto-tls', `--cert-file=${cert}`, `--key-file=${key}`]
  const advertised = await Promise.all(urls.map(via))
  const doors = await Promise.all((withTls ? secureUrls : clientUrls).map(via))
  const cluster = MEMBERS.map((name, i) => `${name}=${advertised[i]}`).join()
  const argsOf = (name, i) =>
    [
      ['--name', name],
      ['--data-dir', join(folder, name)],
      ['--listen-peer-urls', urls[i]],
      ['--initial-advertise-peer-urls', advertised[i]],
      ['--listen-client-urls', withTls ? `${clientUrls[i]},${secureUrls[i]}` : clientUrls[i]],
      withTls ? tlsFlags : [],
      ['--advertise-client-urls', clientUrls[i]],
      ['--initial-cluster', cluster],
      ['--quota-backend-bytes', `${QUOTA_BYTES}`],
      ['--logger', 'zap'],
      ['--log-level', 'fatal'],
    ].flat()
  const leader = () => leaderOf(clientUrls)
  const { pids, stop, restart, ready: url } = await startServers(program, MEMBERS.map(argsOf), leader)
  const client = library === 'bare' ? 'a bare gRPC client' : libraryVersion('etcd3')
  return {
    about: `etcd ${programVersion(program)} with ${client}`,
    url,
    urls: clientUrls,
    secure: withTls && { at: secureUrls, ca },
    leader,
    pids,
    stop,
    restart: (at) => restart(clientUrls.indexOf(at)),
    elections: async () => Number((await post(await leader(), 'maintenance/status')).raftTerm),
    async connect({ at = url, isBare = library === 'bare' } = {}) {
      const to = doors[clientUrls.indexOf(at)]
      return isBare ? new BareEtcdClient(to, { ca, servername: 'localhost' }) : await connectEtcd3(to, ca)
    },
    tidy: () => compact(url),
  }
}

/** @param {string} [ca] the authority of a member with TLS */
export async function newEtcd3(hosts, ca, grpcOptions = {}) {
  const { Etcd3 } = await import('etcd3')
  return new Etcd3({
    hosts,
    credentials: ca && { rootCertificate: Buffer.from(ca) },
    grpcOptions: { ...grpcOptions, 'grpc.ssl_target_name_override': 'localhost' },
  })
}

async function connectEtcd3(hosts, ca) {
  // Otherwise gRPC lets all clients of a process share one connection.
  const etcd = await newEtcd3(hosts, ca, { 'grpc.use_local_subchannel_pool': 1 })
  return {
    put: (key, value) => etcd.put(key).value(value).exec(),
    putAll: (pairs) =>
      etcd.kv.txn({
        success: pairs.map(([key, value]) => ({ request_put: { key: Buffer.from(key), value: Buffer.from(value) } })),
      }),
    async backUpTo(file) {
      const blobs = (await etcd.maintenance.snapshot({})).map(({ blob }) => blob)
      await pipeline(blobs, createWriteStream(file, { flush: true }))
    },
    get: (key) => etcd.get(key).string(),
    /** The library has no mirror. Its first copy would be this read of a range. */
    copy: async (prefix) => Object.keys(await etcd.getAll().prefix(prefix).strings()).length,
    update: (key, change) =>
      etcd.stm({ retries: 1_000 }).transact(async (tx) => tx.put(key).value(change(await tx.get(key).string()))),
    position: async () => Number((await etcd.get('-').exec()).header.revision),
    async watchPuts(prefix, onPut, after) {
      const watch = etcd.watch().prefix(prefix)
      const watcher = (after === undefined ? watch : watch.startRevision(`${after + 1}`)).watcher()
      watcher.on('put', ({ key, value }) => onPut(key.toString(), value.toString()))
      await once(watcher, 'connected')
      return () => watcher.cancel()
    },
    lock: (name, work) => etcd.lock(name).do(work),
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
  // gRPC shares a connection among all with equal options. With local pools a client would have one for each service.
  const etcd = await newEtcd3(url, ca, { 'grpc.secondary_user_agent': key })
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
