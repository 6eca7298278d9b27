import { readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../testing/eventually.js'
import { quantile, whole } from '../../testing/figures.js'
import { ownEnvironment } from '../../testing/processes/process.js'
import { cpuTimeOf, entryOf, inParallel, MIB, peakMiBOf, timed, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf, urlOf } from '../sides.js'
import { figuresTable } from '../tables.js'

/** @import { Client, Side } from '../measure.js' */
/** @import { Figures, Run, Scenario } from '../rounds.js' */
/** @typedef {{ side: Side, client: Client, run: Run }} Trial */
/** @typedef {(trial: Trial) => Promise<number>} Step it gives the time that counts, in ms */

const KEYS_AT_ONCE = 100
const IN_FLIGHT = 4
/** What LIMITS counts for each of these keys. */
const KEY_BYTES = 312
const BYSTANDER_PAUSE_MS = 20
const DEADLINE_MS = 900_000

/** The steps follow each other on one store, so the fill runs even if its figures are not wanted. @type {Record<string, Step>} */
const STEPS = {
  fill: ({ client, run: { plan } }) =>
    timed(() => inParallel(Math.ceil(plan.size / KEYS_AT_ONCE), IN_FLIGHT, (n) => write(client, n, plan.size))),
  'worst-restart': restartBeforeSnapshot,
  backup: ({ side: { cluster }, client, run }) => {
    const file = join(run.folder, 'backup')
    return timed(() => cluster?.json('backup', '--to', file) ?? client.backUpTo?.(file))
  },
  restart: async ({ side }) => restart(side, await urlOf(side, 'follower')),
  'new-disk': async ({ side }) => restart(side, await urlOf(side, 'follower'), true),
}

/** @type {Scenario} */
export const scenario = {
  about:
    'A store of --size keys with 100 bytes each: how long it takes to fill it, to back it up and to get a follower back, and what another client notices meanwhile.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(STEPS),
  full: { rounds: 1, size: 300_000 },
  tiny: { size: 5_000, cases: 'fill,backup,restart,new-disk' },
  canRun: (side, name) => side !== 'etcd' || !['new-disk', 'worst-restart'].includes(name),
  async measure(run) {
    const { rounds, sides } = run.plan
    for (let round = 0; round < rounds; round++)
      for (const name of round % 2 === 0 ? sides : [...sides].reverse()) await tryOut(run, name)
  },
  tables: (run) => [figuresTable(run, `${whole(run.plan.size)} keys`)],
}

/** Only one side runs at a time, since a large store keeps the machine busy after its clients are done. @param {Run} run @param {string} name */
async function tryOut(run, name) {
  const limitGiB = Math.ceil((run.plan.size * KEY_BYTES) / (1_024 * MIB))
  const env = { ...ownEnvironment(), NODE_OPTIONS: `--max-old-space-size=${2_048 * limitGiB}` }
  const started = await run.start(name, { deadlineMs: DEADLINE_MS, spawn: { detached: true, env } })
  await started.cluster?.json('decree', 'limit', `${limitGiB}GiB`)
  const wanted = run.pairs().flatMap((pair) => (pair.side === name ? pair.name : []))
  await withClients(started, async (side) => {
    const [client, bystander] = [await side.connect(), await side.connect()]
    for (const step of Object.keys(STEPS).filter((each) => each === 'fill' || wanted.includes(each))) {
      const figures = await watched(step, { side, client, run }, bystander)
      if (wanted.includes(step)) run.measurements.push({ side: name, name: step, figures })
    }
  })
  await started.stop()
}

/** Takes a step while a bystander writes one key. @param {string} step @param {Trial} trial @param {Client} bystander @returns {Promise<Figures>} */
async function watched(step, trial, bystander) {
  const { side } = trial
  const pids = () => side.cluster?.priests.map(({ pid }) => pid) ?? side.pids
  const [electionsBefore, cpuBefore] = [Number(await side.elections?.()), cpuTimeOf(pids())]
  /** @type {number[]} */
  const waits = []
  let isOver = false
  const probe = async () => {
    for (; !isOver; await sleep(BYSTANDER_PAUSE_MS)) waits.push(await timed(() => bystander.put('probe', 'x')))
  }
  const working = entryOf(
    STEPS,
    step,
  )(trial).finally(() => {
    isOver = true
  })
  const [ms] = await Promise.all([working, probe()])
  return {
    [step]: [ms / 1_000, 's'],
    ...(step === 'fill' && { 'fill: processor time of the servers': [(cpuTimeOf(pids()) - cpuBefore) / 1e6, 's'] }),
    [`${step}: a bystander's median write`]: [Number(quantile(waits, 0.5)), 'ms'],
    [`${step}: its worst`]: [Number(quantile(waits, 1)), 'ms'],
    [`${step}: elections`]: [Number(await side.elections?.()) - electionsBefore, 'count'],
    [`${step}: a server's peak of memory so far`]: [Math.max(...pids().map(peakMiBOf)), 'MiB'],
  }
}

/** Writes the n-th hundred of the keys, which are scattered over the store. @param {Client} client @param {number} n @param {number} size */
function write(client, n, size) {
  const numbers = times(KEYS_AT_ONCE, (i) => (n * KEYS_AT_ONCE + i) % size)
  const keyOf = (/** @type {number} */ i) => `key/${String((i * 7_919) % 10_000_019).padStart(8, '0')}`
  return client.putAll(numbers.map((i) => [keyOf(i), `${i}-${Math.random()}`.padEnd(100, '.')]))
}

/** Kills a server, and waits until it is ready again. @param {Side} side @param {string} url */
function restart(side, url, losesDisk = false) {
  const { cluster } = side
  const isHealthy = () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    )
  return timed(async () => {
    if (cluster === undefined) return side.restart?.(url).then(() => eventually('etcd', isHealthy, DEADLINE_MS))
    const name = nameAt(side, url)
    const passed = Math.max(...(await cluster.statuses()).map((status) => status?.passed ?? 0))
    await cluster.stopPriest(name, 'SIGKILL')
    if (losesDisk) rmSync(cluster.folderOf(name), { recursive: true })
    cluster.startPriest(name)
    return await cluster.becomes(name, 'is back', ({ state, applied }) => state === 'legislator' && applied > passed)
  })
}

/** Rewrites keys until a follower has almost saved its next snapshot, which is when it has most to replay. @type {Step} */
async function restartBeforeSnapshot({ side, client, run }) {
  const url = await urlOf(side, 'follower')
  const folder = join(clusterOf(side).folderOf(nameAt(side, url)), 'snapshots')
  const largest = (/** @type {string} */ ending) =>
    Math.max(
      0,
      ...readdirSync(folder)
        .filter((file) => file.endsWith(ending))
        .map((file) => statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0),
    )
  for (let n = 0; largest('.writing') <= 0.8 * largest('.snapshot'); n += IN_FLIGHT)
    await Promise.all(times(IN_FLIGHT, (i) => write(client, n + i, run.plan.size)))
  return await restart(side, url)
}

/** @param {Side} side @param {string} url */
const nameAt = (side, url) => `${clusterOf(side).priests.find((priest) => priest.url === url)?.name}`
