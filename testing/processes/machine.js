import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { delimiter, join } from 'node:path'
import { eventually } from '../eventually.js'

/** @param {number} pid @param {NodeJS.Signals | 0} name @returns {boolean} whether the process exists */
export function signal(pid, name) {
  try {
    return process.kill(pid, name)
  } catch {
    return false
  }
}

/** A zombie does not count, since some systems take seconds to remove one whose parent has died. @param {number} pid */
export function isAlive(pid) {
  try {
    return !/^State:\s+Z.*^Threads:\s+1$/ms.test(readFileSync(`/proc/${pid}/status`, 'latin1'))
  } catch {
    return signal(pid, 0)
  }
}

/** Whether SIGSTOP has stopped a process. It needs Linux. @param {number} pid */
export function isFrozen(pid) {
  try {
    return /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'latin1'))
  } catch {
    return false
  }
}

/**
 * Whether a process lives and has this text among its arguments, since the system may have given its id to another one.
 * @param {number} pid
 * @param {string} text
 */
export function runsWith(pid, text) {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(text)
  } catch {
    return !existsSync('/proc/self/cmdline') && isAlive(pid)
  }
}

/**
 * The other processes that work in this folder or name it in their command line. A zombie does neither. It finds none
 * without /proc.
 * @param {string} folder
 */
export function processesIn(folder) {
  const pids = existsSync('/proc/self/cmdline') ? readdirSync('/proc').map(Number) : []
  return pids.filter((pid) => pid > 0 && pid !== process.pid && (runsWith(pid, folder) || worksIn(pid, folder)))
}

/** What this process starts gets this variable, and passes it on. */
export const OWNER = { STARTED_BY_TEST: `${process.pid}` }

/** Whether a process descends from this one, also if its parent has died. @param {number} pid */
export function isOwn(pid) {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0').includes(`STARTED_BY_TEST=${process.pid}`)
  } catch {
    return false
  }
}

/** @param {number} pid @param {string} folder */
function worksIn(pid, folder) {
  try {
    return readlinkSync(`/proc/${pid}/cwd`).startsWith(folder)
  } catch {
    return false
  }
}

/** Waits for the end of processes that are not children of this one. @param {readonly number[]} pids */
export async function haveEnded(pids) {
  await eventually(`the end of ${pids.join(', ')}`, () => !pids.some(isAlive))
}

/** The processor time of all threads of a process so far. It needs Linux. @param {number} pid */
export const cpuMs = (pid) =>
  readdirSync(`/proc/${pid}/task`)
    .map((thread) => Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ')[0]))
    .reduce((ms, ns) => ms + ns / 1e6, 0)

/** It needs Linux. @param {number | undefined} pid */
export const residentBytes = (pid) =>
  1_024 * Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1])

/** @param {number} count @returns {Promise<number[]>} different ports at which nobody listens */
export async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => /** @type {import('node:net').AddressInfo} */ (server.address()).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}

export const freePort = async () => Number((await freePorts(1))[0])

/** @param {string} program */
export const isOnPath = (program, path = process.env.PATH ?? '') =>
  path.split(delimiter).some((folder) => existsSync(join(folder, program)))
