import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { ParliamentError } from 'paxon/client'
import { bound, summarize } from './bounds.js'
import { errorsIn } from './checker.js'
import { FaultInjector, ROUNDS } from './faults.js'
import { readHistory } from './history.js'
import { HttpClient } from './http-client.js'
import { ledgersOf } from './ledgers.js'
import { Load } from './load.js'
import { Random } from './random.js'
import { runTest } from './run-test.js'

/**
 * Kills priests of `serve` while clients with nothing but HTTPS read, write and compete for locks. The answers must be
 * linearizable and agree with the ledgers, no write that was answered with 503 may have happened, and no two clients
 * may rely on one lock at the same time. `--seed N` kills the same priests in the same order as an earlier run.
 */
const MINIMUM = { rounds: 4, acknowledged: 1_000, holds: 40, abandoned: 2 }
const SECONDS_MAX = 180
const SETTLE_MS = bound(10_000)
const LOCKS = ['north', 'south']
const WORKERS = 6
const TTL_MS = 1_000
/** So many holders never give their lock back, and rely on it for as long as they were told. */
const ABANDONED_SHARE = 0.08

const { values } = parseArgs({ options: { seed: { type: 'string' } } })
const seed = Number(values.seed ?? Date.now() % 1_000_000)

/** @typedef {{ name: string, token: number, from: number, to: number, isAbandoned: boolean }} Hold times in ms */

/** @type {import('./run-test.js').Run} */
async function run(parliament, file) {
  const { urls } = parliament
  const Client = HttpClient.bind(null, { ...parliament.access.tls, bearer: (await parliament.json('token')).token })
  const load = new Load(urls, file, new Random(seed + 1), { pauseMs: 400, Client, ...parliament.access })
  const faults = new FaultInjector(parliament, file, new Random(seed))
  /** @type {Hold[]} */
  const holds = []
  let isOver = false
  const workers = Promise.all(
    Array.from({ length: WORKERS }, async (_, i) => {
      const client = new Client({ at: [...urls.slice(i % urls.length), ...urls.slice(0, i % urls.length)] })
      const random = new Random(seed + 2 + i)
      while (!isOver) await holdOnce(client, random, holds).catch(pauseAfterFailure)
    }),
  )
  workers.catch(() => {})
  const reached = () => ({
    rounds: faults.rounds,
    acknowledged: load.acknowledged,
    holds: holds.length,
    abandoned: holds.filter(({ isAbandoned }) => isAbandoned).length,
  })
  const end = performance.now() + SECONDS_MAX * 1_000
  while (Object.entries(reached()).some(([name, count]) => count < MINIMUM[name])) {
    if (performance.now() > end) throw new Error(`Only ${JSON.stringify(reached())} in ${SECONDS_MAX} s.`)
    await faults.run(ROUNDS.three[faults.rounds % ROUNDS.three.length])
  }
  isOver = true
  await Promise.all([workers, load.stop()])
  // Leases that nobody has ended still cause decrees.
  await pause(2 * TTL_MS)
  await parliament.settled(load.highest, SETTLE_MS)
  await load.readStates()
  const ledgers = await ledgersOf(parliament)
  file.close()
  const history = readHistory(file.path)
  const errors = [...errorsIn(history.calls, ledgers), ...lockErrors(holds)]
  if (errors.length > 0) throw new Error(`${errors.length} errors:\n${errors.slice(0, 10).join('\n')}`)
  const { killed, presidents, acknowledged, unknown, failed, inquiries } = summarize(history)
  console.log(`${killed} kills, ${presidents} of them of presidents
${acknowledged} writes acknowledged, ${unknown} with unknown outcome, ${failed} without effect; ${inquiries} reads answered
the answers are linearizable and agree with every ledger
locks were held ${holds.length} times, ${reached().abandoned} of them until they ran out, and never by two at once`)
}

/** Takes a lock, and notes the time in which docs/reference/HTTP.md lets this client rely on it. */
async function holdOnce(client, random, holds) {
  const name = random.pick(LOCKS)
  const askedAt = performance.now()
  const { token, lease, validMs } = await client.call('lock', { name, ttlMs: TTL_MS, waitMs: 3 * TTL_MS })
  const hold = { name, token, from: performance.now(), to: askedAt + validMs, isAbandoned: true }
  holds.push(hold)
  for (let renewals = random.pick([0, 0, 1, 2]); renewals > 0; renewals--) {
    await pause(random.between(0, TTL_MS / 8))
    const sentAt = performance.now()
    await client.call('renew', { lease, token })
    hold.to = sentAt + 0.8 * TTL_MS
  }
  if (random.next() < ABANDONED_SHARE) return
  Object.assign(hold, { to: Math.min(hold.to, performance.now()), isAbandoned: false })
  await client.call('end', { lease })
}

async function pauseAfterFailure(error) {
  if (!(error instanceof ParliamentError)) throw error
  await pause(20)
}

/** In the order of the tokens, each hold must have ended before the next one begins. @param {Hold[]} holds */
const lockErrors = (holds) =>
  LOCKS.flatMap((name) => {
    const ordered = holds.filter((hold) => hold.name === name).sort((a, b) => a.token - b.token)
    return ordered.slice(1).flatMap((later, at) => {
      const earlier = ordered[at]
      if (earlier.token < later.token && earlier.to <= later.from) return []
      return [`${name} was held by two: ${JSON.stringify(earlier)} and ${JSON.stringify(later)}.`]
    })
  })

await runTest({ test: 'http', seed, priests: 3, isCut: false }, run)
