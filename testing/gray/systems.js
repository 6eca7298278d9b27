// Paxon and etcd behind one interface. Both have their default settings, and end with the trial's namespace.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { openSync, readFileSync } from 'node:fs'
import https from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { makeCertificate } from '../certificate.js'
import { Cluster } from '../processes/cluster.js'
import { libraryOf } from '../processes/releases.js'
import { PEER_PORT } from './hosts.js'

/**
 * @typedef {import('./hosts.js').Host} Host
 * @typedef {object} System
 * @property {(key: string, value: string) => Promise<unknown>} put
 * @property {(key: string, value: string) => Promise<unknown>} putAside through another connection
 * @property {(host: Host) => void} [connectAside] where that begins, if its client can find the president itself
 * @property {(president: Host, member: Host) => void} [route] tells a client that finds no member itself which to use
 * @property {(host: Host) => unknown} moveWriter the next puts go to this host, and may go on to others if it fails
 * @property {AbortSignal} [lock] the signal of a lock that a third client holds
 * @property {() => Promise<Host | undefined>} president
 * @property {() => number} elections how many were won so far
 * @property {(host: Host) => Promise<unknown>} ready rejects unless the host says that it is ready
 * @property {(host: Host) => Promise<unknown>} putAt
 * @property {(host: Host, prefix: string) => Promise<Map<string, string>>} keysAt from its own state, once up to date
 */

/** That of Paxon's client. */
const DEADLINE_MS = 10_000
const PROBE_MS = 3_000

/** @returns {Promise<System>} */
export async function startPaxon(hosts, folder, clone) {
  const addressOf = ({ ip }) => `${ip}:${PEER_PORT}`
  const places = hosts.map((host) => ({ address: addressOf(host), runner: host.runner }))
  const served = new Cluster({ dir: folder, release: clone, hosts: places, spawn: { detached: true } })
  await served.start()
  const { urls: at, access } = served
  const { Citizen } = await libraryOf(clone)
  const [writer, holder] = [1, 2].map(() => new Citizen({ at, ...access }))
  let [putter, another] = [writer]
  function through(host, use) {
    const citizen = new Citizen({ at: `wss://${addressOf(host)}`, learn: false, deadlineMs: PROBE_MS, ...access })
    return use(citizen).finally(() => citizen.close())
  }
  return {
    put: (key, value) => putter.put(key, value),
    putAside: (key, value) => another.put(key, value),
    connectAside(host) {
      another = new Citizen({ at: `wss://${addressOf(host)}`, ...access })
    },
    async moveWriter(host) {
      const first = `wss://${addressOf(host)}`
      const moved = new Citizen({ at: [first, ...at.filter((url) => url !== first)], spread: false, ...access })
      await moved.put('first', '')
      putter = moved
    },
    lock: (await holder.acquire('gray')).signal,
    president: () => writer.status().then(({ president }) => hosts.find(({ name }) => name === president)),
    elections: () => served.elections(),
    ready: (host) => request(`https://${addressOf(host)}/ready`, access.tls),
    putAt: (host) => through(host, (citizen) => citizen.put('probe', '')),
    keysAt: (host, prefix) =>
      through(host, async (citizen) => {
        const { decree: atLeast } = await writer.put('probe', '')
        const keys = new Map()
        for await (const { key, value } of citizen.list({ prefix }, { level: 'local', atLeast })) keys.set(key, value)
        return keys
      }),
  }
}

/** It has TLS too, and is called through its JSON gateway. @returns {System} */
export function startEtcd(hosts, folder, program) {
  const peerUrl = ({ ip }) => `https://${ip}:${PEER_PORT}`
  const clientUrl = ({ ip }) => `https://${ip}:2379`
  const { cert, key, ca } = makeCertificate(
    folder,
    hosts.map(({ ip }) => ip),
  )
  const logOf = ({ name }) => join(folder, `${name}.log`)
  for (const host of hosts) {
    const flags = [
      `--name=${host.name}`,
      `--data-dir=${join(folder, host.name)}`,
      `--listen-peer-urls=${peerUrl(host)}`,
      `--initial-advertise-peer-urls=${peerUrl(host)}`,
      `--listen-client-urls=${clientUrl(host)}`,
      `--advertise-client-urls=${clientUrl(host)}`,
      '--peer-auto-tls',
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--initial-cluster=${hosts.map((each) => `${each.name}=${peerUrl(each)}`)}`,
    ]
    const log = openSync(logOf(host), 'a')
    spawn(host.runner[0], [...host.runner.slice(1), program, ...flags], { detached: true, stdio: ['ignore', log, log] })
  }
  const call = async (host, path, body, ms) =>
    JSON.parse(await request(`${clientUrl(host)}/v3/${path}`, { body, ms, ca }))
  const putAt = (host, key, value, ms) => call(host, 'kv/put', { key: btoa(key), value: btoa(value) }, ms)
  let [leader, member] = hosts
  let mayMove = false
  return {
    // etcd drops a proposal that cannot reach the leader, so the client has to try again.
    async put(key, value) {
      const end = Date.now() + DEADLINE_MS
      for (let ms = 1_000; Date.now() < end; ms *= 2) {
        const tried = member
        if (await succeeds(putAt(tried, key, value, Math.max(1, Math.min(ms, end - Date.now()))))) return
        if (mayMove && member === tried) member = hosts[(hosts.indexOf(tried) + 1) % hosts.length]
        await sleep(100)
      }
      throw new Error('The put has reached its deadline.')
    },
    putAside: (key, value) => putAt(leader, key, value, DEADLINE_MS),
    route(president, host) {
      leader = president
      member = host
    },
    moveWriter(host) {
      member = host
      mayMove = true
    },
    async president() {
      const statuses = await Promise.all(hosts.map((host) => call(host, 'maintenance/status', {})))
      return hosts[statuses.findIndex((status) => status.leader === status.header.member_id)]
    },
    elections: () => hosts.flatMap((host) => readFileSync(logOf(host), 'utf8').match(/became leader at/g) ?? []).length,
    ready: (host) => request(`${clientUrl(host)}/health`, { ca }),
    putAt: (host) => putAt(host, 'probe', ''),
    async keysAt(host, prefix) {
      const { kvs = [] } = await call(host, 'kv/range', { key: btoa(prefix), range_end: btoa(`${prefix}~`) })
      return new Map(kvs.map(({ key, value }) => [atob(key), atob(value)]))
    },
  }
}

export const succeeds = async (promise) => (await Promise.allSettled([promise]))[0].status === 'fulfilled'

/** @returns {Promise<string>} the body @throws unless the status is 200 */
async function request(url, { body, ms = PROBE_MS, ca } = {}) {
  const options = { method: body ? 'POST' : 'GET', signal: AbortSignal.timeout(ms), ca }
  const sent = https.request(url, options).end(JSON.stringify(body))
  // An error after the head has arrived also fails the reading of the body.
  sent.on('error', () => {})
  const [response] = await once(sent, 'response')
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${url} answers ${response.statusCode}: ${answer}`)
  return answer
}
