import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePorts } from './machine.js'

export const NAMES = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
/** The time that the priests have to leave before they are killed. */
const LEAVE_MS = 10_000
/** The default of systemd. */
const RESTART_MS = 100

/**
 * Runs a parliament as it is deployed: `init`, one `serve` for each priest, and `found`. So all connections have TLS.
 *
 * @param {readonly string[]} command the program that runs the command line, and its first arguments
 * @param {string} dir gets the charter, and for each priest a folder NAME and a file NAME.log
 * @param {readonly string[]} flags further flags of `serve`
 * @param {object} options
 * @param {number} [options.count] how many priests listen at free ports of loopback
 * @param {{ address: string, runner?: string[] }[]} [options.hosts] instead of `count`: the HOST:PORT of each priest,
 *   and a command that runs a program there
 * @param {boolean} [options.restart] whether a priest that was killed is started again
 */
export function startServe(command, dir, flags = [], { count = 3, hosts, restart = false } = {}) {
  const charter = join(dir, 'charter')
  // The shell's variables may name another parliament.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PARLIAMENT_')))
  const ending = new AbortController()
  const { signal } = ending
  const running = new Set()
  const logs = new Set()
  const run = (...words) =>
    promisify(execFile)(command[0], [...command.slice(1), ...words, '--charter', charter], { env, signal })
  const logText = () => [...logs].map((path) => readFileSync(path, 'utf8')).join('')

  function serve(founder) {
    const { name, address, runner = [] } = founder
    const [program, ...args] = [...runner, ...command, 'serve', '--charter', charter, '--host', address, '--dir', dir]
    const path = join(dir, `${name}.log`)
    const log = openSync(path, 'a')
    // Linux shares the processor among sessions, so each priest gets its own, as it does under `up` and under systemd.
    const child = spawn(program, [...args, ...flags], { env, detached: true, stdio: ['ignore', log, log] })
    closeSync(log)
    logs.add(path)
    running.add(child)
    child.once('exit', async (_code, cause) => {
      running.delete(child)
      if (!restart || cause !== 'SIGKILL') return
      await sleep(RESTART_MS)
      if (!signal.aborted) serve(founder)
    })
    return { name, url: `wss://${address}`, pid: child.pid }
  }

  /** @returns {Promise<number>} how many priests had to be killed */
  async function end() {
    ending.abort()
    const send = (name) => [...running].map((child) => child.kill(name))
    const exits = Promise.all([...running].map((child) => once(child, 'exit')))
    send('SIGTERM')
    await Promise.race([exits, sleep(LEAVE_MS, null, { ref: false })])
    const killed = send('SIGKILL').length
    await exits
    return killed
  }

  /** Starts and founds the parliament. @returns {Promise<{ name: string, url: string, pid: number }[]>} the priests */
  async function ready() {
    const places = hosts ?? (await freePorts(count)).map((port) => ({ address: `127.0.0.1:${port}` }))
    const founders = places.map((place, i) => ({ ...place, name: NAMES[i] }))
    try {
      mkdirSync(dir, { recursive: true })
      await run('init', ...founders.map(({ name, address }) => `${name}=${address}`))
      const priests = founders.map(serve)
      await run('found')
      return priests
    } catch ({ message }) {
      await end()
      throw new Error(`The parliament did not start. ${message}\n${logText().slice(-2_000)}`)
    }
  }

  /** The options that a `Citizen` needs besides `at`. */
  function access() {
    const read = (name) => readFileSync(join(charter, name), 'utf8')
    return { secret: read('secret').trim(), tls: { ca: read('ca.crt') } }
  }

  /** How often a priest has become president so far, which it logs at the level `info`. */
  const elections = () => logText().split('"event":"presides"').length - 1

  return { ready, run, end, access, elections }
}
