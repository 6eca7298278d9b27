import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { connect } from 'node:http2'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { load } from './measure.js'

const MEMBERS = ['one', 'two', 'three']
const START_MS = 20_000

/**
 * Three members of etcd with its defaults, with which a majority syncs each put before it is answered, and a client of
 * the leader.
 *
 * @param {string} program path of `etcd`
 * @param {string} folder for the three data folders, which must not exist yet
 * @returns {Promise<import('./measure.js').Side & { url: string }>} `url`: that of the leader
 */
export async function startEtcd(program, folder) {
  mkdirSync(folder)
  const begin = performance.now()
  const urls = (await freePorts(2 * MEMBERS.length)).map((port) => `http://127.0.0.1:${port}`)
  const clientUrls = urls.slice(MEMBERS.length)
  const cluster = MEMBERS.map((name, i) => `${name}=${urls[i]}`).join()
  const members = MEMBERS.map((name, i) =>
    spawn(
      program,
      [
        ['--name', name],
        ['--data-dir', join(folder, name)],
        ['--listen-peer-urls', urls[i]],
        ['--initial-advertise-peer-urls', urls[i]],
        ['--listen-client-urls', clientUrls[i]],
        ['--advertise-client-urls', clientUrls[i]],
        ['--initial-cluster', cluster],
        ['--logger', 'zap'],
        ['--log-level', 'error'],
      ].flat(),
      { stdio: ['ignore', 'ignore', 'inherit'] },
    ),
  )
  const exited = Promise.all(members.map((member) => once(member, 'exit').catch(() => null)))
  const stop = async () => {
    for (const member of members) member.kill('SIGTERM')
    await exited
  }
  try {
    const leader = await Promise.race([leaderOf(clientUrls), rejectOnExit(members)])
    const client = new Client(leader)
    const readyMs = performance.now() - begin
    return {
      readyMs,
      url: leader,
      pids: members.map((member) => member.pid),
      load: (inFlight, seconds) => load([client], inFlight, seconds),
      async gather(count) {
        const many = Array.from({ length: count }, () => new Client(leader))
        return {
          load: (seconds) => load(many, 1, seconds),
          leave() {
            for (const one of many) one.close()
          },
        }
      },
      async stop() {
        client.close()
        await stop()
      },
    }
  } catch (failure) {
    await stop()
    throw failure
  }
}

/** @returns {Promise<never>} rejected as soon as a member ends */
const rejectOnExit = (members) =>
  new Promise((_, reject) => {
    for (const member of members) {
      member.once('error', reject)
      member.once('exit', (code) => reject(new Error(`etcd ended with exit code ${code} before it was ready`)))
    }
  })

/**
 * @param {string[]} urls of all members
 * @returns {Promise<string>} that of the leader, which answers puts without forwarding them
 */
async function leaderOf(urls) {
  const end = performance.now() + START_MS
  while (performance.now() < end) {
    for (const url of urls) {
      const status = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })
        .then((answer) => answer.json())
        .catch(() => null)
      if (status?.leader !== undefined && status.leader === status.header.member_id) return url
    }
    await sleep(50)
  }
  throw new Error(`etcd has no leader after ${START_MS / 1000} s`)
}

/** @returns {Promise<number[]>} */
async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => server.address().port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}

const HEADERS = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
  'content-type': 'application/grpc',
  te: 'trailers',
}

/**
 * A client of etcd that speaks gRPC over one HTTP/2 connection. It does less than any library would, so that the
 * benchmark measures etcd and not its client.
 */
class Client {
  /** @param {string} url of a member */
  constructor(url) {
    this.session = connect(url)
    this.session.on('error', () => {})
  }

  /**
   * @param {string} key
   * @param {string} value
   * @returns {Promise<void>} when etcd has acknowledged the write
   */
  put(key, value) {
    return new Promise((resolve, reject) => {
      const call = this.session.request(HEADERS)
      let status
      const readStatus = (headers) => {
        status ??= headers['grpc-status']
      }
      call.once('response', readStatus)
      call.once('trailers', readStatus)
      call.once('error', reject)
      call.once('close', () => {
        if (status === '0') resolve()
        else reject(new Error(`etcd refused a put: gRPC status ${status}`))
      })
      call.resume()
      call.end(putRequest(key, value))
    })
  }

  close() {
    this.session.close()
  }
}

/**
 * A PutRequest of etcd's rpc.proto with gRPC's flag and length before it. The key is field 1, the value field 2. Both
 * must be shorter than 128 bytes, so that each length takes one byte.
 */
function putRequest(key, value) {
  const message = Buffer.from(
    `\n${String.fromCharCode(key.length)}${key}\x12${String.fromCharCode(value.length)}${value}`,
    'latin1',
  )
  const frame = Buffer.alloc(5 + message.length)
  frame.writeUInt32BE(message.length, 1)
  message.copy(frame, 5)
  return frame
}
