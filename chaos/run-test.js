import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'
import { auditSummary } from './bounds.js'
import { HistoryFile } from './history.js'
import { audit } from './ledgers.js'

/**
 * @typedef {(parliament: Cluster, file: HistoryFile) => Promise<(() => void) | void>} Run throws if the test fails. It
 *   may return checks that need no running priest, which then run beside the audit.
 */

/** A snapshot about every second, and as little history as a ledger can have. */
const CUTTING = ['--snapshot-every', '500', '--history', '0MiB']
/** Longer than the deadline that any test gives a command. */
const COMMAND_MS = 180_000

/**
 * Runs a test on a new parliament, ends and audits that, and ends this process. A failed test leaves its folder.
 * @param {{ test: string, seed: number, priests: number, isCut: boolean, mode?: 'serve' | 'up', lastNames?: string[] }}
 *   options `lastNames`: the priests at the end, if the test changes the roll
 * @param {Run} run
 */
export async function runTest({ test, seed, priests, isCut, mode = 'serve', lastNames }, run) {
  const folder = mkdtempSync(join(tmpdir(), `parliament-${test}-`))
  const path = join(folder, 'history.jsonl')
  const flags = ['--messagebook', ...(isCut ? CUTTING : [])]
  const parliament = new Cluster({
    mode,
    count: priests,
    dir: join(folder, 'island'),
    restart: true,
    deadlineMs: COMMAND_MS,
    spawn: { detached: true },
  })
  const abort = () =>
    void parliament.stop().finally(() => {
      rmSync(folder, { recursive: true, force: true })
      process.exit(130)
    })
  process.once('SIGINT', abort).once('SIGTERM', abort)
  console.log(`${test}: seed ${seed}`)
  let failure = null
  let check
  try {
    await parliament.start(...flags)
    const names = lastNames ?? parliament.names
    check = await run(parliament, new HistoryFile(path, { test, seed, mode, priests: names }))
  } catch (error) {
    failure = error
  }
  const killed = await parliament.stop()
  if (failure === null) {
    const [audited, checked] = await Promise.allSettled([
      audit(parliament).then((report) => console.log(auditSummary(report))),
      Promise.resolve().then(check),
    ])
    failure = checked.reason ?? audited.reason ?? null
  }
  if (killed > 0) failure ??= new Error(`${killed} priests did not end when they were told to, and had to be killed.`)
  if (failure === null) rmSync(folder, { recursive: true, force: true })
  else {
    console.error(failure instanceof Error ? failure.message : failure)
    console.error(`Ledgers, logs and the history are in ${folder}. To check them again: node chaos/recheck.js ${path}`)
  }
  process.exit(failure === null ? 0 : 1)
}

/**
 * Runs a test that has no history to check, and ends its parliament. A failed test leaves its logs.
 * @param {Cluster} parliament
 * @param {() => Promise<void>} run throws if the test fails
 */
export async function runPlainTest(parliament, run) {
  const abort = () => void parliament.remove().finally(() => process.exit(130))
  process.once('SIGINT', abort).once('SIGTERM', abort)
  try {
    await run()
    await parliament.remove()
  } catch (failure) {
    console.error(failure instanceof Error ? failure.message : failure)
    console.error(`The logs are in ${parliament.dir}.`)
    await parliament.stop()
    process.exitCode = 1
  }
}
