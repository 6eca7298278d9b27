import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { NAMES } from '../testing/processes/cluster.js'
import { programOf } from '../testing/processes/releases.js'

/**
 * @typedef {{ decree: number, ballot: [number, string] | null, value: Envelope | null, passed: boolean }} LedgerLine
 * @typedef {{ session: number | null, seq: number | null, acked: number | null, earlier?: number[], body: Body
 *   }} Envelope
 * @typedef {{ op: string, key?: string, value?: string, to?: string, if?: string, ifVersion?: number, ifAbsent?: true,
 *   seqs?: number[] }} Body
 * @typedef {{ name: string, parliament: string, passedTo: number, keptFrom: number, decrees: LedgerLine[] }} Ledger
 *   `keptFrom`: its first decree; more than 1 if the priest has cut what came before
 */

export const OUTPUT_BYTES_MAX = 1024 ** 3
const run = promisify(execFile)

/** @param {import('../testing/processes/cluster.js').Cluster} cluster @returns {Promise<Ledger[]>} */
export const ledgersOf = (cluster, names = cluster.names) =>
  Promise.all(names.map((name) => readLedger(cluster.folderOf(name), name)))

/** @returns the report of `parliament audit --trace --json` on all ledgers, also those of retired priests */
export async function audit(cluster) {
  // Under `serve` each priest has a disk of its own, and the audit takes one folder.
  const folder = join(cluster.folder, 'ledgers')
  mkdirSync(folder)
  for (const name of NAMES)
    if (existsSync(cluster.folderOf(name))) symlinkSync(cluster.folderOf(name), join(folder, name))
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
