import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isOnPath } from '../processes/machine.js'
import { seconds } from './table.js'

/**
 * @typedef {{ fault: string, side: string, limit: number, etcd?: string, clone?: string }} Trial `side`: its name in
 *   the table; `limit`: in seconds; `etcd`: the program that runs in place of Paxon
 */

const TRIAL = join(import.meta.dirname, 'trial.js')
const PROGRAMS = ['unshare', 'nsenter', 'mount', 'ip', 'tc', 'nft', 'cc']
const NAMESPACES = ['--net', '--pid', '--mount-proc', '--kill-child']
if (process.getuid?.() !== 0) NAMESPACES.push('--map-root-user')
/** Debian has `nft` and `tc` only on the PATH of root. */
const PATH = `${process.env.PATH}:/usr/sbin:/sbin`

/**
 * Runs each trial in namespaces of its own. It exits with 2 if the machine does not allow that.
 *
 * @param {Trial[]} trials
 * @param {{ parallel: number, keep?: string }} options `keep`: a folder for the servers' logs
 * @returns each trial with its figures, or with an `error`
 */
export async function runTrials(trials, { parallel, keep }) {
  const missing = PROGRAMS.filter((program) => !isOnPath(program, PATH))
  if (spawnSync('unshare', [...NAMESPACES, 'true']).status !== 0) missing.push('the right to create namespaces')
  if (missing.length > 0) {
    console.error(`This needs Linux, with root or user namespaces. It lacks: ${missing.join(', ')}.`)
    process.exit(2)
  }
  // Each trial mounts a file system of its own here, which no other process sees.
  const folder = mkdtempSync(join(tmpdir(), 'parliament-gray-'))
  process.on('exit', () => rmSync(folder, { recursive: true }))
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => process.exit(130))
  const results = []
  const next = trials.entries()
  async function worker() {
    for (const [i, trial] of next) {
      const begin = performance.now()
      const result = await runOne({ ...trial, folder, keep: keep && join(keep, `${i + 1}-${trial.fault}`) })
      results[i] = { ...trial, ...result }
      const what = `trial ${i + 1} of ${trials.length} (${trial.fault}, ${trial.side})`
      const outcome = result.error ?? `writes paused for ${seconds(result.pauseMs)}`
      console.error(`${what} took ${seconds(performance.now() - begin)}: ${outcome}`)
    }
  }
  await Promise.all(Array.from({ length: parallel }, worker))
  return results
}

async function runOne(trial) {
  const child = spawn('unshare', [...NAMESPACES, process.execPath, TRIAL, JSON.stringify(trial)], {
    // No setting or proxy of the shell reaches the servers.
    env: { PATH },
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    // JSON has no Infinity.
    serialization: 'advanced',
  })
  let result = { error: 'The trial ended without a result.' }
  child.once('message', (message) => {
    result = message
  })
  await once(child, 'close')
  return result
}
