import { execFile } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { Citizen, ParliamentError } from 'paxon/client'
import { builtProgram } from '../scripts/build-stamp.cjs'
import { signal } from '../testing/processes/machine.js'
import { startServe } from '../testing/processes/serve.js'
import { startUp } from '../testing/processes/up.js'

/**
 * @typedef {import('@paxon/citizen').PriestStatus} Status
 * @typedef {{ decree: number, ballot: [number, string] | null, value: Envelope | null, passed: boolean }} LedgerLine
 * @typedef {{ session: number | null, seq: number | null, acked: number | null, body: Body }} Envelope
 * @typedef {{ op: string, key?: string, value?: string, to?: string, if?: string, ifVersion?: number, ifAbsent?: true
 *   }} Body
 * @typedef {{ name: string, parliament: string, passedTo: number, keptFrom: number, decrees: LedgerLine[] }} Ledger
 *   `keptFrom`: its first decree; more than 1 if the priest has cut what came before
 */

/** The command line. */
export const COMMAND = builtProgram()
export const OUTPUT_BYTES_MAX = 1024 ** 3
const READY_MS = 60_000
/** A priest that has not answered by then counts as not answering. */
const STATUS_MS = 500
const POLL_MS = 20
const run = promisify(execFile)

/** The real processes of `parliament up` or `parliament serve`, at free ports. Priests that are killed start again. */
export class Parliament {
  /** @type {readonly { name: string, url: string }[]} */
  priests = []
  /** The options that a client needs besides `at`. */
  access
  #folder
  #processes
  /** The ids of all processes of priests that were ever seen. @type {Set<number>} */
  #pids = new Set()
  /** One client for each priest. @type {Map<string, Citizen>} */
  #clients = new Map()

  /**
   * @param {string} folder the island's folder, which must not exist yet
   * @param {number} priests how many
   * @param {readonly string[]} flags further flags of `up` or `serve`
   * @param {{ secret?: string, isServed?: boolean }} options `secret`: that of the clients; `isServed`: each priest
   * runs
   *   under `serve`, with TLS. `command` and `comesTo` need `up`.
   */
  constructor(folder, priests, flags = [], { isServed = false, ...access } = {}) {
    this.#folder = folder
    this.access = access
    const command = [process.execPath, COMMAND]
    this.#processes = isServed
      ? startServe(command, folder, flags, { count: priests, restart: true })
      : startUp(command, folder, ['--priests', `${priests}`, '--log-level', 'error', ...flags])
  }

  get urls() {
    return this.priests.map(({ url }) => url)
  }

  /** Waits until the parliament is ready. */
  async ready() {
    const priests = await this.#processes.ready()
    this.access = this.#processes.access?.() ?? this.access
    this.#follow(priests)
  }

  /** Waits until `parliament up` has processes for these names and for no others, after a change of the roll. */
  async comesTo(names) {
    const read = () => JSON.parse(readFileSync(`${this.#folder}/island.json`, 'utf8')).priests
    const holds = async () => {
      const priests = read()
      this.#follow(priests)
      return priests.length === names.length && priests.every(({ name, url }) => names.includes(name) && url !== null)
    }
    await eventually(holds, READY_MS, `the island did not come to have ${names.join(', ')}`)
  }

  #follow(priests) {
    this.priests = priests
    for (const { name, url, pid } of priests) {
      if (pid !== null) this.#pids.add(pid)
      if (url !== null && !this.#clients.has(name)) this.#clients.set(name, clientOf(url, this.access))
    }
  }

  /** Runs a command of `parliament` for this island. @returns what it prints @throws if it fails */
  async command(...words) {
    const { stdout } = await run(process.execPath, [COMMAND, ...words, '--dir', this.#folder, '--json']).catch(
      ({ code, stdout, stderr }) => {
        throw new Error(`\`parliament ${words.join(' ')}\` ended with ${code}: ${stdout}${stderr}`)
      },
    )
    return JSON.parse(stdout)
  }

  /** @returns {Promise<Status | null>} null if the priest does not answer */
  async status(name) {
    const client = this.#clients.get(name)
    const status = client === undefined ? null : await statusOf(client)
    if (status !== null) this.#pids.add(status.pid)
    return status
  }

  /** The status of each priest, in the order of `priests`. */
  async statuses() {
    return await Promise.all(this.priests.map(({ name }) => this.status(name)))
  }

  /** @returns {Promise<Ledger[]>} */
  async ledgers() {
    return await Promise.all(this.priests.map(({ name }) => readLedger(`${this.#folder}/${name}`, name)))
  }

  /** Waits until all priests hold the same decrees, at least up to number `upTo`. */
  async settled(upTo, deadlineMs) {
    const holds = async () => {
      const passed = (await this.statuses()).map((status) => status?.passed ?? -1)
      return passed.every((number) => number >= upTo && number === passed[0])
    }
    await eventually(holds, deadlineMs, `the priests did not all come to hold decree ${upTo}`)
  }

  /**
   * Ends all processes, as Ctrl-C does, and kills those that stay.
   * @returns {Promise<number>} how many had to be killed
   */
  async end() {
    for (const client of this.#clients.values()) client.close()
    for (const pid of this.#pids) signal(pid, 'SIGCONT')
    const killed = (await this.#processes.end()) ?? 0
    const left = [...this.#pids].filter((pid) => this.#isPriest(pid))
    for (const pid of left) signal(pid, 'SIGKILL')
    // A priest may have been restarted without ever being seen here. `down` finds it by its lock.
    await run(process.execPath, [COMMAND, 'down', '--dir', this.#folder]).catch(() => {})
    return killed + left.length
  }

  /** @returns the report of `parliament audit --trace --json` */
  async audit() {
    const words = ['--max-old-space-size=4096', COMMAND, 'audit', this.#folder, '--trace', '--json']
    const { stdout } = await run(process.execPath, words, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error) => error)
    return JSON.parse(stdout)
  }

  /** Whether the process lives and belongs to this parliament. The system may have given its id to another process. */
  #isPriest(pid) {
    if (!signal(pid, 0)) return false
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(this.#folder)
    } catch {
      return !existsSync('/proc/self/cmdline')
    }
  }
}

/** A client that asks this one priest only. @param {string} url @param {{ secret?: string }} options */
export const clientOf = (url, options) => new Citizen({ at: url, learn: false, ...options })

/** @param {Citizen} client of one priest @returns {Promise<Status | null>} null if the priest does not answer */
export async function statusOf(client) {
  try {
    return await client.status({ deadlineMs: STATUS_MS })
  } catch (error) {
    if (error instanceof ParliamentError) return null
    throw error
  }
}

/** @param {string} folder of one priest @returns {Promise<Ledger>} */
export async function readLedger(folder, name) {
  const words = [COMMAND, 'ledger', folder, '--json']
  const { stdout } = await run(process.execPath, words, { maxBuffer: OUTPUT_BYTES_MAX })
  return parseLedger(name, stdout)
}

/** @param {string} name @param {string} output of `parliament ledger --json` @returns {Ledger} */
export function parseLedger(name, output) {
  const [head, ...decrees] = output
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const { parliament, passedTo, keptFrom } = head
  return { name, parliament, passedTo, keptFrom, decrees }
}

/**
 * Waits until a condition holds.
 * @param {() => Promise<boolean>} holds
 * @param {string} failure says what did not happen
 */
export async function eventually(holds, deadlineMs, failure) {
  const deadline = performance.now() + deadlineMs
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`${failure} within ${deadlineMs / 1000} s.`)
    await pause(POLL_MS)
  }
}

export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
