import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Citizen } from 'paxon/client'
import { eventually } from '../../testing/eventually.js'
import { statusOf } from '../../testing/processes/cluster.js'
import { programOf } from '../../testing/processes/releases.js'
import { OUTPUT_BYTES_MAX, parseLedger } from '../ledgers.js'

/**
 * @typedef {import('../ledgers.js').Ledger} Ledger
 * @typedef {import('@paxon/citizen').PriestStatus} Status
 */

const run = promisify(execFile)

/** The repository's folder, which has docker-compose.yml. */
export const ROOT = join(import.meta.dirname, '../..')

/** @returns {Promise<string>} what docker printed on stdout @throws if it fails */
export async function docker(...words) {
  const { stdout } = await run('docker', words, { cwd: ROOT, maxBuffer: OUTPUT_BYTES_MAX })
  return stdout.trim()
}

export const compose = (...words) => docker('compose', ...words)

/** Runs the command line on this machine, outside of all containers. @returns the first line that it prints, parsed */
export async function runOutside(...words) {
  const { stdout } = await run(process.execPath, [programOf(), ...words, '--json'], { cwd: ROOT })
  return JSON.parse(stdout.trim().split('\n')[0])
}

/** The lines of a container's log that are JSON. */
export async function logOf(container) {
  const { stdout, stderr } = await run('docker', ['logs', container], { maxBuffer: OUTPUT_BYTES_MAX })
  return `${stdout}\n${stderr}`.split('\n').flatMap((line) => {
    try {
      return [JSON.parse(line)]
    } catch {
      return []
    }
  })
}

/** The five priests of docker-compose.yml, reached through their ports on this machine. */
export class ComposeParliament {
  names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
  urls = this.names.map((_, index) => `ws://127.0.0.1:${4701 + index}`)
  #clients

  /** @param {{ secret?: string }} options of the clients */
  constructor(options = {}) {
    this.#clients = this.urls.map((url) => new Citizen({ at: url, learn: false, ...options }))
  }

  /** @returns {Promise<(Status | null)[]>} null for a priest that does not answer */
  async statuses() {
    return await Promise.all(this.#clients.map(statusOf))
  }

  /** Waits until all five know a president and hold decree `upTo`. */
  async allCaughtUp(upTo, deadlineMs) {
    let statuses = []
    const isCaughtUp = (status) => status != null && status.president !== null && status.passed >= upTo
    const allAre = async () => {
      statuses = await this.statuses()
      return statuses.every(isCaughtUp)
    }
    try {
      await eventually('all have caught up', allAre, deadlineMs)
    } catch {
      const behind = this.names.filter((_, index) => !isCaughtUp(statuses[index]))
      throw new Error(`${behind.join(', ')} did not catch up to decree ${upTo} within ${deadlineMs / 1000} s.`)
    }
  }

  /** @returns {Promise<Ledger>} */
  async #ledger(name) {
    return parseLedger(name, await compose('exec', '-T', name, 'parliament', 'ledger', `/data/${name}`, '--json'))
  }

  /**
   * All five ledgers, once they are equal and reach at least to `upTo`. If an election passes another decree while they
   * are being read, they are read again.
   */
  async settledLedgers(upTo, deadlineMs) {
    /** @type {Ledger[]} */
    let ledgers = []
    const settled = async () => {
      const passed = (await this.statuses()).map((status) => status?.passed ?? -1)
      if (!passed.every((number) => number >= upTo && number === passed[0])) return false
      ledgers = []
      for (const name of this.names) ledgers.push(await this.#ledger(name))
      return ledgers.every(({ passedTo }) => passedTo === ledgers[0].passedTo)
    }
    await eventually(`the five priests all hold decree ${upTo}`, settled, deadlineMs)
    return ledgers
  }

  close() {
    for (const client of this.#clients) client.close()
  }
}
