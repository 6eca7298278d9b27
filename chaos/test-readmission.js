import { rmSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'
import { cpuMs, signal } from '../testing/processes/machine.js'

/**
 * Measures how long a parliament of five with little processor time is without a president when its president dies in
 * the midst of a readmission, compared with a president that dies while nothing else happens. A readmission proposes
 * thousands of olive-day decrees at once, and the next ballot finds all of them in its LastVotes.
 * `--share` is the part of a core that each priest gets, and `--runs` how often both are measured.
 */
const EXTRA_MS_MAX = 2_000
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

/**
 * @param {number} share of a core, for each priest
 * @param {boolean} withReadmission
 * @returns {Promise<number>} how long it took from the death of the president to the next decree, ms
 */
async function measure(share, withReadmission) {
  const cluster = new Cluster({ count: 5 })
  let releases = []
  const end = () => {
    for (const release of releases) release()
    return cluster.remove()
  }
  const abort = () => void end().finally(() => process.exit(130))
  process.once('SIGINT', abort).once('SIGTERM', abort)
  try {
    await cluster.start()
    const citizen = cluster.citizen(undefined, { deadlineMs: DEADLINE_MS })
    for (let i = 0; i < 100; i++) await citizen.put(`key ${i}`, 'x')
    await cluster.stopPriest(LOSER, 'SIGKILL')
    if (withReadmission) rmSync(cluster.folderOf(LOSER), { recursive: true })
    cluster.startPriest(LOSER)
    releases = cluster.priests.map(({ pid }) => limit(pid, share))
    const readmits = (name) =>
      cluster
        .processOf(name)
        .says('readmits', DEADLINE_MS)
        .then(() => pause(PROPOSED_MS, name))
    const president = withReadmission
      ? await Promise.any(cluster.names.map(readmits))
      : (await pause(SETTLE_MS).then(() => citizen.status())).president
    if (president === null) throw new Error('There is no president to kill.')
    cluster.processOf(president).kill('SIGKILL')
    const died = performance.now()
    await citizen.put('after', 'x')
    return Math.round(performance.now() - died)
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort)
    await end()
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
