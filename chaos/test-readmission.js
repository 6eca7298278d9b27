import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Citizen } from 'paxon/client'
import { cpuMs, freePorts, signal } from '../testing/processes/machine.js'
import { COMMAND, eventually, pause } from './parliament.js'

/**
 * Measures how long a parliament of five with little processor time is without a president when its president dies in
 * the midst of a readmission, compared with a president that dies while nothing else happens. A readmission proposes
 * thousands of olive-day decrees at once, and the next ballot finds all of them in its LastVotes.
 * `--share` is the part of a core that each priest gets, and `--runs` how often both are measured.
 */
const EXTRA_MS_MAX = 2_000
const NAMES = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
/** The priest that loses its ledger. */
const LOSER = 'delta'
const DEADLINE_MS = 300_000
/** How long after the proposal the president is killed: BeginBallot has left by then. */
const PROPOSED_MS = 40
/** The time after the start of a priest until it costs no more than the others. */
const SETTLE_MS = 8_000

/** Like the limit of a container, a priest may run for a part of each period. */
const PERIOD_MS = 100
const CHECK_MS = 10

/** The processor time of all threads of a process so far, ms; 0 once it has ended. */
function usedMs(/** @type {number} */ pid) {
  try {
    return cpuMs(pid)
  } catch {
    return 0
  }
}

/** Stops a process whenever it has used its share of a period. @returns {() => void} ends that */
function limit(/** @type {number} */ pid, /** @type {number} */ share) {
  let periodEnd = 0
  let usedBefore = 0
  let isStopped = false
  const timer = setInterval(() => {
    const now = performance.now()
    const used = usedMs(pid)
    if (now >= periodEnd) {
      periodEnd = now + PERIOD_MS
      usedBefore = used
      if (isStopped) signal(pid, 'SIGCONT')
      isStopped = false
    } else if (!isStopped && used - usedBefore >= share * PERIOD_MS) {
      signal(pid, 'SIGSTOP')
      isStopped = true
    }
  }, CHECK_MS)
  return () => {
    clearInterval(timer)
    signal(pid, 'SIGCONT')
  }
}

/** A god and five priests as processes of their own, which nobody starts again. */
class Priests {
  /** @type {Map<string, { pid: number, release: () => void }>} */
  #running = new Map()
  #folder
  #ports

  constructor(/** @type {string} */ folder, /** @type {number[]} */ ports) {
    this.#folder = folder
    this.#ports = ports
    mkdirSync(folder, { recursive: true })
    this.#spawn('god', ['god', '--listen', `127.0.0.1:${ports[0]}`, '--found', NAMES.join(',')])
    for (const name of NAMES) this.start(name)
  }

  get urls() {
    return this.#ports.slice(1).map((port) => `ws://127.0.0.1:${port}`)
  }

  start(/** @type {string} */ name) {
    const [god] = this.#ports
    const port = this.#ports[1 + NAMES.indexOf(name)]
    const at = ['--god', `ws://127.0.0.1:${god}`, '--listen', `127.0.0.1:${port}`]
    this.#spawn(name, ['priest', '--name', name, '--dir', join(this.#folder, 'island'), ...at])
  }

  #spawn(/** @type {string} */ name, /** @type {string[]} */ words) {
    const log = openSync(this.#logOf(name), 'a')
    const { pid = 0 } = spawn(process.execPath, [COMMAND, ...words], { stdio: ['ignore', log, log] })
    closeSync(log)
    this.#running.set(name, { pid, release: () => {} })
  }

  #logOf(/** @type {string} */ name) {
    return join(this.#folder, `${name}.log`)
  }

  limitAll(/** @type {number} */ share) {
    for (const name of NAMES) {
      const priest = this.#running.get(name)
      if (priest !== undefined) priest.release = limit(priest.pid, share)
    }
  }

  loseLedger(/** @type {string} */ name) {
    rmSync(join(this.#folder, 'island', name), { recursive: true, force: true })
  }

  kill(/** @type {string} */ name) {
    const priest = this.#running.get(name)
    this.#running.delete(name)
    priest?.release()
    if (priest !== undefined) signal(priest.pid, 'SIGKILL')
  }

  /** @returns {string | undefined} who has proposed to give a priest its vote back */
  readmitter() {
    return NAMES.find((name) => readFileSync(this.#logOf(name), 'utf8').includes('"event":"readmits"'))
  }

  end() {
    for (const name of [...this.#running.keys()]) this.kill(name)
  }
}

/**
 * @param {number} share of a core, for each priest
 * @param {boolean} withReadmission
 * @returns {Promise<number>} how long it took from the death of the president to the next decree, ms
 */
async function measure(share, withReadmission) {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-readmission-'))
  const priests = new Priests(folder, await freePorts(1 + NAMES.length))
  const citizen = new Citizen({ at: priests.urls, deadlineMs: DEADLINE_MS })
  const end = () => {
    citizen.close()
    priests.end()
    rmSync(folder, { recursive: true, force: true })
  }
  const abort = () => {
    end()
    process.exit(130)
  }
  process.once('SIGINT', abort).once('SIGTERM', abort)
  try {
    for (let i = 0; i < 100; i++) await citizen.put(`key ${i}`, 'x')
    priests.kill(LOSER)
    if (withReadmission) priests.loseLedger(LOSER)
    priests.start(LOSER)
    priests.limitAll(share)
    if (withReadmission) {
      await eventually(async () => priests.readmitter() !== undefined, DEADLINE_MS, 'nobody proposed a readmission')
      await pause(PROPOSED_MS)
    } else await pause(SETTLE_MS)
    const president = withReadmission ? priests.readmitter() : (await citizen.status()).president
    if (president == null) throw new Error('There is no president to kill.')
    priests.kill(president)
    const died = performance.now()
    await citizen.put('after', 'x')
    return Math.round(performance.now() - died)
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort)
    end()
  }
}

const median = (/** @type {number[]} */ numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 0

const { values } = parseArgs({
  options: { share: { type: 'string', default: '0.12' }, runs: { type: 'string', default: '5' } },
})
const share = Number(values.share)
const runs = Number(values.runs)
if (!(share > 0 && share <= 1) || !Number.isInteger(runs) || runs < 1) {
  console.error('Usage: test-system readmission [--share 0.12] [--runs 5]')
  console.error('--share is the part of a core that each priest gets, above 0 and at most 1.')
  process.exit(2)
}
/** @type {{ plain: number[], readmission: number[] }} */
const ms = { plain: [], readmission: [] }
for (let i = 0; i < runs; i++) {
  ms.plain.push(await measure(share, false))
  ms.readmission.push(await measure(share, true))
  console.log(`next decree after ${ms.plain.at(-1)} ms; during a readmission after ${ms.readmission.at(-1)} ms`)
}
const extraMs = median(ms.readmission) - median(ms.plain)
console.log(
  `With ${share} of a core for each priest, a readmission makes it ${extraMs} ms longer (medians of ${runs}).`,
)
if (extraMs > EXTRA_MS_MAX) {
  console.error(`It may take at most ${EXTRA_MS_MAX} ms longer.`)
  process.exitCode = 1
}
