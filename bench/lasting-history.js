/**
 * What a lasting history costs under `serve`: the vote of a new disk, the history of one key, and one long TTL.
 * node bench/lasting-history.js [--against DIR] [--full 700000] [--decrees 100000] [--idle 180]
 * DIR is a built clone of another version. `--full` writes fill the default history, and `--idle` is in seconds.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'
import { runBenchmark } from './measure.js'
import { measureCommand } from './measure-command.js'
import { FILLER } from './values.js'

const text = (value) => ({ type: 'string', default: value })
const { values } = parseArgs({
  options: { against: { type: 'string' }, full: text('700000'), decrees: text('100000'), idle: text('180') },
})
const DEADLINE_MS = 120_000
const MIB = 2 ** 20

async function secondsOf(work) {
  const begin = performance.now()
  await work()
  return Number(((performance.now() - begin) / 1_000).toFixed(2))
}

async function fill(cluster, count) {
  const citizen = cluster.citizen(undefined, { deadlineMs: DEADLINE_MS })
  let sent = 0
  const write = async () => {
    while (sent < count) await citizen.put(`key-${sent++ % 1_000}`, FILLER)
  }
  await Promise.all(Array.from({ length: 256 }, write))
  await cluster.settled()
}

async function newDisk(cluster) {
  await fill(cluster, Number(values.full))
  const president = await cluster.president()
  const name = cluster.names.find((each) => each !== president)
  const { historyFrom } = await cluster.becomes(president, 'there', () => true)
  await cluster.stopPriest(name)
  rmSync(cluster.diskOf(name), { recursive: true })
  const votes = () => cluster.becomes(name, 'a voter', ({ state }) => state === 'legislator')
  const seconds = await secondsOf(() => Promise.all([cluster.startPriest(name), votes()]))
  return { 'votes after (s)': seconds, 'history from': (await votes()).historyFrom, 'at the others': historyFrom }
}

async function oneKey(cluster, count) {
  await fill(cluster, count)
  const read = (...words) =>
    secondsOf(async () => {
      const { exit } = await measureCommand('history', ...words)
      if (exit !== 0) throw new Error(`history exited with ${exit}`)
    })
  const rss = async () => Math.round((await cluster.becomes('alpha', 'there', () => true)).rss / MIB)
  const before = await rss()
  let peak = before
  const reading = read('key-0', ...cluster.target)
  while ((await Promise.race([reading, sleep(100)])) === undefined) peak = Math.max(peak, await rss())
  return {
    'from the priest (s)': await reading,
    'from its folder (s)': await read(cluster.folderOf('alpha'), 'key-0'),
    'priest before (MiB)': before,
    'at its peak (MiB)': peak,
  }
}

async function longTtl(cluster) {
  const citizen = cluster.citizen()
  const folder = join(cluster.folderOf(await cluster.president()), 'ledger')
  // Pages end with zeros that are written ahead.
  const written = () =>
    readdirSync(folder)
      .filter((name) => name.endsWith('.page'))
      .reduce((sum, name) => sum + readFileSync(join(folder, name)).findLastIndex((byte) => byte !== 0), 0)
  async function bytesOf(work) {
    const before = written()
    await work()
    return written() - before
  }
  const put = (key, options) => citizen.put(key, FILLER, options).then(() => sleep(2_000))
  await put('weekly', { ttlMs: 7 * 86_400_000 })
  const ofWrite = await bytesOf(() => put('setting'))
  const ofIdling = await bytesOf(() => sleep(1_000 * Number(values.idle)))
  const daily = 100 * ofWrite + (ofIdling * 86_400) / Number(values.idle)
  return { 'days in 32 MiB, at 100 writes a day': Number(((32 * MIB) / daily).toFixed(1)) }
}

await runBenchmark(async (folder, started) => {
  async function measure(title, options, flags, work) {
    const cluster = new Cluster({
      ...options,
      dir: join(folder, 'cluster'),
      deadlineMs: DEADLINE_MS,
      spawn: { detached: true },
    })
    await started(Promise.resolve(cluster))
    await cluster.start(...flags)
    console.table({ [title]: await work(cluster) })
    await cluster.remove()
  }
  if (values.against) await measure('new disk, other clone', { release: resolve(values.against) }, [], newDisk)
  await measure('new disk', {}, [], newDisk)
  for (const count of [1, 10].map((times) => times * Number(values.decrees)))
    await measure(`one key in ${count} decrees`, { count: 1 }, ['--history', 'all'], (cluster) =>
      oneKey(cluster, count),
    )
  await measure('one key for a week', {}, [], longTtl)
})
