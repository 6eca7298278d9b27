import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { programOf } from '../testing/processes/releases.js'

/**
 * @typedef {{ decree: number, ballot: [number, string] | null, value: Envelope | null, passed: boolean }} LedgerLine
 * @typedef {{ session: number | null, seq: number | null, acked: number | null, body: Body }} Envelope
 * @typedef {{ op: string, key?: string, value?: string, to?: string, if?: string, ifVersion?: number, ifAbsent?: true
 *   }} Body
 * @typedef {{ name: string, parliament: string, passedTo: number, keptFrom: number, decrees: LedgerLine[] }} Ledger
 *   `keptFrom`: its first decree; more than 1 if the priest has cut what came before
 */

export const OUTPUT_BYTES_MAX = 1024 ** 3
const run = promisify(execFile)

/** @param {import('../testing/processes/cluster.js').Cluster} cluster @returns {Promise<Ledger[]>} */
export const ledgersOf = (cluster, names = cluster.names) =>
  Promise.all(names.map((name) => readLedger(cluster.folderOf(name), name)))

/** @returns the report of `parliament audit --trace --json` */
export async function audit(folder) {
  const words = ['--max-old-space-size=4096', programOf(), 'audit', folder, '--trace', '--json']
  const { stdout } = await run(process.execPath, words, { maxBuffer: OUTPUT_BYTES_MAX }).catch((error) => error)
  return JSON.parse(stdout)
}

/** @param {string} folder of one priest @returns {Promise<Ledger>} */
async function readLedger(folder, name) {
  const words = [programOf(), 'ledger', folder, '--json']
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
