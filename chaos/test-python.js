import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'
import { ownEnvironment } from '../testing/processes/process.js'
import { THIS_BUILD } from '../testing/processes/releases.js'
import { Random } from './random.js'
import { runPlainTest } from './run-test.js'

/**
 * Copies of the lock in examples/python contend while priests of `serve` are killed, restarted and frozen. None may
 * give up, no two may hold a lock at once, and no kill or restart may leave a lock idle until a lease runs out.
 * `--seed N` repeats the choices of an earlier run, and `--example DIR` tests another paxon_lock.py.
 */
const TTLS_MS = { long: 30_000, short: 2_000 }
/** A lease that is left behind has at least three quarters of its TTL. */
const IDLE_MS_MAX = TTLS_MS.long / 2
/** Leases of the short lock run out meanwhile, so that a thawed priest may hand out a grant that has ended. */
const FROZEN_MS = 2 * TTLS_MS.short
const WAIT_MS = 90_000

const { values } = parseArgs({ options: { seed: { type: 'string' }, example: { type: 'string' } } })
const seed = Number(values.seed ?? Date.now() % 1_000_000)
const random = new Random(seed)
const parliament = new Cluster({ deadlineMs: WAIT_MS, spawn: { detached: true } })

/** @typedef {{ token: number, from: number, to: number }} Hold times in ms */
/** @type {{ lock: string, worker: import('../testing/processes/process.js').Process }[]} */
const workers = []

async function run() {
  console.log(`python: seed ${seed}`)
  await parliament.start()
  await startWorkers()
  await eachHoldsAgain()
  for (const how of /** @type {const} */ (['SIGKILL', 'SIGTERM', 'SIGKILL']))
    await withPresidentAndFollower(async (name) => {
      await parliament.stopPriest(name, how)
      await pause(random.between(0, 1_000))
      parliament.startPriest(name)
    })
  const idleMs = checkIdleTime()
  await withPresidentAndFollower(async (name) => {
    await parliament.signal(name, 'SIGSTOP')
    await pause(FROZEN_MS)
    parliament.thaw()
  })
  const handovers = Object.keys(TTLS_MS).flatMap(handoversOf)
  const overlap = handovers.find(({ earlier, later }) => earlier.token === later.token || earlier.to >= later.from)
  if (overlap) throw new Error(`A lock was held by two: ${JSON.stringify(overlap)}`)
  console.log(`locks changed hands ${handovers.length} times, and were never held by two at once
kills and restarts left a lock with a TTL of ${TTLS_MS.long} ms idle for ${idleMs} ms at most`)
}

/** Each lock has one worker that begins at each priest. */
async function startWorkers() {
  const urls = parliament.urls.map((url) => url.replace('wss:', 'https:'))
  const env = {
    ...ownEnvironment(),
    TOKEN: `${(await parliament.json('token')).token}`,
    SSL_CERT_FILE: join(parliament.charter, 'ca.crt'),
    PYTHONPATH: values.example ?? join(THIS_BUILD, 'examples/python'),
    no_proxy: '*',
  }
  for (const [lock, ttlMs] of Object.entries(TTLS_MS))
    for (const at of urls.keys()) {
      const words = [join(THIS_BUILD, 'chaos/lock-worker.py'), lock, `${ttlMs / 1_000}`]
      const worker = parliament.launch(['python3', '-B', ...words, ...urls.slice(at), ...urls.slice(0, at)], { env })
      workers.push({ lock, worker })
    }
}

/** @param {(name: string) => Promise<void>} fault */
async function withPresidentAndFollower(fault) {
  for (const presides of [true, false]) {
    const president = await parliament.president()
    const name = random.pick(parliament.names.filter((each) => (each === president) === presides))
    await pause(random.between(0, 300))
    await fault(name)
    await parliament.catchesUp(name)
    await eachHoldsAgain()
  }
}

/** Twice, so that each has asked anew at its first priest. It fails if a worker has ended. */
const eachHoldsAgain = () =>
  Promise.all(
    workers.map(({ worker }) => {
      const wanted = worker.count('"token"') + 2
      return worker.until('the lock', () => worker.count('"token"') >= wanted || undefined, WAIT_MS)
    }),
  )

/** @returns the longest time between two holders so far, in ms */
function checkIdleTime() {
  const ms = Math.round(Math.max(...handoversOf('long').map(({ earlier, later }) => later.from - earlier.to)))
  if (ms > IDLE_MS_MAX) throw new Error(`A lock with a TTL of ${TTLS_MS.long} ms was idle for ${ms} ms.`)
  return ms
}

/** In the order of the tokens. @param {string} name */
function handoversOf(name) {
  const lines = workers.flatMap(({ lock, worker }) => (lock === name ? worker.said : []))
  const holds = /** @type {Hold[]} */ (lines).sort((a, b) => a.token - b.token)
  return holds.slice(1).map((later, at) => ({ earlier: holds[at] ?? later, later }))
}

await runPlainTest(parliament, run)
