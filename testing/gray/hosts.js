// The machines of one trial: network namespaces on a bridge that has no way out, with links and disks that can fail.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { NAMES } from '../processes/cluster.js'

/**
 * @typedef {{ name: string, ip: string, pid: number, runner: string[], disk: string, isNarrow?: boolean }} Host `pid`:
 *   of a process in its namespace; `runner`: a command that runs a program there; `disk`: the file that slow-sync.c
 *   reads
 */

/** Where the servers of both systems listen for each other. */
export const PEER_PORT = 4701
const PACKET_BYTES = 1514
const QUEUE_MS = 50
const SYNC_WAIT_MS = 10_000

const run = promisify(execFile)
function runAt({ runner }, ...words) {
  const [program, ...args] = [...runner, ...words]
  return run(program, args)
}

/** @param {Host} host @param {'ip' | 'tc'} tool @param {string[]} lines */
function batch(host, tool, lines) {
  const running = runAt(host, tool, '-batch', '-')
  running.child.stdin.end(`${lines.join('\n')}\n`)
  return running
}

/** The rules of one host take effect together. @param {Host[]} hosts @param {(host: Host) => string[]} rulesOf */
const nft = (hosts, rulesOf) =>
  Promise.all(hosts.map((host) => runAt(host, 'nft', ['add table ip gray', ...rulesOf(host)].join('\n'))))

/** This process's own namespace gets the bridge. @returns {Promise<{ hosts: Host[], clients: Host }>} */
export async function createHosts(count, folder) {
  const clients = { ip: '10.77.0.100', runner: [] }
  // Without gso_max_segs a packet would have up to 64 KiB. Without an address of its own the bridge takes that of a
  // port.
  await batch(clients, 'ip', [
    'link set lo up',
    'link add hub type bridge',
    `addr add ${clients.ip}/24 dev hub`,
    'link set hub address 02:00:00:00:00:01 gso_max_segs 1 up',
  ])
  const hosts = []
  for (const [i, name] of NAMES.slice(0, count).entries()) {
    const { pid, stdout } = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'])
    await once(stdout, 'data')
    const runner = ['nsenter', '--target', `${pid}`, '--net']
    const host = { name, ip: `10.77.0.${i + 1}`, pid, runner, disk: join(folder, `${name}.disk`) }
    await batch(clients, 'ip', [
      `link add ${name} gso_max_segs 1 type veth peer name eth0 netns ${pid}`,
      `link set ${name} master hub up`,
    ])
    await batch(host, 'ip', ['link set lo up', `addr add ${host.ip}/24 dev eth0`, 'link set eth0 gso_max_segs 1 up'])
    hosts.push(host)
  }
  await nft([...hosts, clients], () => ['add chain ip gray in { type filter hook input priority 0 ; }'])
  return { hosts, clients }
}

const dropRules = (froms, to, match = '') =>
  froms.filter((from) => from !== to).map(({ ip }) => `add rule ip gray in ip saddr ${ip} ${match} drop`)

/** Drops packets where they arrive, so that the sender is told nothing. @param {string} [match] in the words of nft */
export const drop = (froms, tos, match) => nft(tos, (to) => dropRules(froms, to, match))

export const cut = (these, those) => Promise.all([drop(these, those), drop(those, these)])

/** Lets packets pass again. With `passes`, only on those links, and all others between these hosts are cut. */
export const mendLinks = (hosts, passes = () => true) =>
  nft(hosts, (to) => {
    const cutOff = hosts.filter((from) => !passes(from, to))
    return ['flush chain ip gray in', ...dropRules(cutOff, to)]
  })

/** Gives each direction of each link between these hosts this rate, and a queue of 50 ms or ten packets. */
export async function narrow(hosts, kbit) {
  const queueBytes = Math.max(10 * PACKET_BYTES, Math.round((kbit * QUEUE_MS) / 8))
  const links = hosts.flatMap(({ ip }, i) => [
    `class add dev eth0 parent 1: classid 1:${i + 1} htb rate ${kbit}kbit burst 15k cburst 15k quantum ${PACKET_BYTES}`,
    `qdisc add dev eth0 parent 1:${i + 1} bfifo limit ${queueBytes}`,
    `filter add dev eth0 parent 1: protocol ip u32 match ip dst ${ip} flowid 1:${i + 1}`,
  ])
  await Promise.all(hosts.map((host) => batch(host, 'tc', ['qdisc add dev eth0 root handle 1: htb', ...links])))
  for (const host of hosts) host.isNarrow = true
}

/** Programs that start on these hosts from now on obey `delaySyncs`. */
export async function prepareDisks(hosts, folder) {
  const library = join(folder, 'slow-sync.so')
  await run('cc', ['-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'slow-sync.c')])
  for (const { runner, disk } of hosts)
    runner.push('env', `LD_PRELOAD=${library}`, `SYNC_DELAY=${disk}`, `SYNC_MET=${disk}.met`, 'UV_USE_IO_URING=0')
}

/** Resolves when a sync has met the delay. @throws if none does, since the trial would then measure no fault */
export async function delaySyncs({ name, disk }, ms) {
  writeFileSync(disk, `${ms}`)
  for (const end = performance.now() + SYNC_WAIT_MS; !existsSync(`${disk}.met`); await sleep(50))
    if (performance.now() > end) throw new Error(`No sync of ${name} went through the C library.`)
}

export async function mendAll(hosts, clients) {
  await mendLinks([...hosts, clients])
  for (const host of hosts) {
    rmSync(host.disk, { force: true })
    if (host.isNarrow) await batch(host, 'tc', ['qdisc del dev eth0 root'])
  }
}

/** What these hosts have sent so far, to each other and to clients. */
export const sentBytes = (hosts) =>
  hosts
    .map(({ pid }) => readFileSync(`/proc/${pid}/net/dev`, 'utf8').split('eth0:')[1].trim().split(/\s+/))
    .reduce((sum, counters) => sum + Number(counters[8]), 0)
