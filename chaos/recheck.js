import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'
import { summarize } from './bounds.js'
import { errorsIn } from './checker.js'
import { readHistory } from './history.js'
import { ledgersOf } from './ledgers.js'

/**
 * Checks again the history that a failed kill test has left, with the ledgers in the folder beside it if they still
 * exist.
 */
const [path] = process.argv.slice(2)
if (path === undefined || !existsSync(path)) {
  console.error(
    'Usage: node chaos/recheck.js FILE\nFILE is the history.jsonl that a failed test has left. Its path is in the output of the test.',
  )
  process.exit(2)
}
const history = readHistory(path)
const cluster = new Cluster({ mode: history.head.mode, dir: join(dirname(path), 'island') })
const ledgers = existsSync(cluster.dir) ? await ledgersOf(cluster, history.head.priests) : []
const { outagesMs, ...summary } = summarize(history)
console.log(JSON.stringify({ ...history.head, ...summary, longestOutageMs: outagesMs[0], ledgers: ledgers.length }))
const errors = errorsIn(history.calls, ledgers)
for (const error of errors) console.log(error)
console.log(errors.length === 0 ? 'no errors' : `${errors.length} errors`)
process.exitCode = errors.length === 0 ? 0 : 1
