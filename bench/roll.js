import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Citizen } from '@paxon/citizen'
import { readIsland } from '@paxon/god'
import { runOnProduct } from './product.js'
import { quantile } from './report.js'
import { FILLER } from './values.js'

/** Measures how long changes of the roll delay writes. docs/internals/BENCHMARKS.md has the results. */
const USAGE = `node bench/roll.js [--keys N] [--rounds N] [--cut]

Starts three priests with N keys of 100 bytes (default 400,000), and makes each kind of change in each round (5).
Meanwhile a client at each priest writes one value after another.

--cut   writes on until the ledgers are cut, so that newcomers get a snapshot instead of all decrees`

const PROBE_MS = 5
/** Writes count for this long after a change, since `parliament up` ends the removed priests only then. */
const AFTERMATH_MS = 1_500
const IN_FLIGHT = 256
const DEADLINE_MS = 60_000

/** Each leaves three or four priests, and all together leave three. */
const CHANGES = [
  ['none', () => {}],
  ['add', (citizen, { newcomer }) => citizen.changeRoll({ add: [newcomer] })],
  ['remove a follower', (citizen, { follower }) => citizen.changeRoll({ remove: [follower] })],
  [
    'replace a follower',
    (citizen, { follower, newcomer }) => citizen.changeRoll({ add: [newcomer], remove: [follower] }),
  ],
  ['preside', (citizen, { follower }) => citizen.preside(follower)],
  [
    'replace the president',
    (citizen, { president, newcomer }) => citizen.changeRoll({ add: [newcomer], remove: [president] }),
  ],
  ['add', (citizen, { newcomer }) => citizen.changeRoll({ add: [newcomer] })],
  ['remove the president', (citizen, { president }) => citizen.changeRoll({ remove: [president] })],
]

async function measure(citizen, folder, rounds) {
  const results = new Map(CHANGES.map(([kind]) => [kind, []]))
  for (let count = 0; count < rounds * CHANGES.length; count++) {
    const [kind, change] = CHANGES[count % CHANGES.length]
    const { president, seats } = await citizen.roll()
    const follower = seats.find(({ name }) => name !== president).name
    const stop = await startProbes(readIsland(folder).priests.map(({ url }) => url))
    const begin = performance.now()
    await change(citizen, { president, follower, newcomer: `p${count}` })
    const changeMs = performance.now() - begin
    await setTimeout(AFTERMATH_MS)
    results.get(kind).push({ changeMs, writeMs: await stop() })
  }
  return results
}

/** @returns {Promise<() => Promise<number>>} ends the clients, and gives the time that the longest write took, ms */
async function startProbes(urls) {
  const clients = urls.map((at) => new Citizen({ at, deadlineMs: DEADLINE_MS }))
  await Promise.all(clients.map((client) => client.put('probe', FILLER)))
  let longest = 0
  let isOver = false
  const probes = clients.map(async (client) => {
    while (!isOver) {
      const begin = performance.now()
      await client.put('probe', FILLER)
      longest = Math.max(longest, performance.now() - begin)
      await setTimeout(PROBE_MS)
    }
    client.close()
  })
  return async () => {
    isOver = true
    await Promise.all(probes)
    return longest
  }
}

async function fill(citizen, keys) {
  let sent = 0
  const one = async () => {
    while (sent < keys) await citizen.put(`item-${sent++}`, FILLER)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, one))
}

async function areCut(urls) {
  const clients = urls.map((at) => new Citizen({ at, learn: false }))
  const statuses = await Promise.all(clients.map((client) => client.status().finally(() => client.close())))
  return statuses.every(({ keptFrom }) => keptFrom > 1)
}

function rowOf(runs) {
  const [writes, changes] = [runs.map(({ writeMs }) => writeMs), runs.map(({ changeMs }) => changeMs)]
  return {
    'longest write, median (ms)': Math.round(quantile(writes, 0.5)),
    'maximum (ms)': Math.round(Math.max(...writes)),
    'the change takes, median (ms)': Math.round(quantile(changes, 0.5)),
  }
}

const options = { keys: { type: 'string' }, rounds: { type: 'string' }, cut: { type: 'boolean' } }
const { values } = parseArgs({ options })
const [keys, rounds] = [Number(values.keys ?? 400_000), Number(values.rounds ?? 5)]
if (![keys, rounds].every((number) => Number.isInteger(number) && number > 0)) {
  console.error(USAGE)
  process.exit(2)
}
const cutting = ['--history', '0MiB', '--snapshot-every', `${Math.max(keys, 2_000)}`]
await runOnProduct(run, values.cut === true ? cutting : [])

async function run({ urls, connect }, folder) {
  const citizen = await connect({ deadlineMs: DEADLINE_MS })
  do await fill(citizen, keys)
  while (values.cut === true && !(await areCut([...urls.values()])))
  const rows = [...(await measure(citizen, folder, rounds))].map(([kind, runs]) => [kind, rowOf(runs)])
  console.log(`${keys} keys, ${rounds} rounds`)
  console.table(Object.fromEntries(rows))
}
