/**
 * What three servers cost at everyday loads, with TLS on all connections. Needs Linux.
 * node bench/everyday.js [--against DIR] [--rounds 3] [--seconds 5]
 * DIR is a built clone of another version. etcd is measured too if it is on the PATH. The sides take turns in each row.
 */
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { cpuMs, isOnPath, residentBytes } from '../testing/processes/machine.js'
import { keyOf, load, runBenchmark } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { startServed } from './product.js'
import { machine, markdown, median, whole } from './report.js'
import { VALUE } from './values.js'

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '5' },
  },
})
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)]
const SETTLE_MS = 5_000
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0)

/** The share of a core that the servers take at so many puts a second, %. */
async function shareAt(rate, { pids, client }) {
  const [before, began, puts] = [sum(pids.map(cpuMs)), performance.now(), []]
  for (let n = 0; n < rate * seconds; n++) {
    puts.push(client.put(keyOf(n), VALUE))
    await sleep(Math.max(0, began + (1_000 * (n + 1)) / rate - performance.now()))
  }
  await (rate === 0 ? sleep(1_000 * seconds) : Promise.all(puts))
  return (100 * (sum(pids.map(cpuMs)) - before)) / (performance.now() - began)
}

const etcdSide = async ({ about, pids, connect }) => ({ name: about.split(' with')[0], pids, client: await connect() })

await runBenchmark(async (folder, started) => {
  const sides = []
  for (const clone of values.against === undefined ? [undefined] : [undefined, resolve(values.against)]) {
    const side = await started(startServed(join(folder, `${sides.length}`), [], clone))
    sides.push({
      name: clone === undefined ? 'this version' : 'the other',
      pids: side.pids,
      client: await side.connect(),
    })
  }
  if (isOnPath('etcd')) sides.push(await etcdSide(await started(startEtcd('etcd', join(folder, 'etcd'), 'bare', true))))
  for (const { client } of sides) for (let n = 0; n < 20; n++) await client.put(keyOf(n), VALUE)
  await sleep(SETTLE_MS)
  const rows = []
  async function row(title, measure, show, isTogether = false) {
    const figures = sides.map(() => [])
    for (let round = 0; round < rounds; round++) {
      const turns = sides.map((side, i) => async () => figures[i].push(await measure(side)))
      if (isTogether) await Promise.all(turns.map((turn) => turn()))
      else for (const turn of turns) await turn()
    }
    rows.push([title, ...figures.map((all) => show(median(all)))])
  }
  const percent = (share) => `${share.toFixed(1)} %`
  await row('share of a core when idle', (side) => shareAt(0, side), percent, true)
  await row(
    'memory when idle',
    ({ pids }) => sum(pids.map(residentBytes)) / 2 ** 20,
    (mib) => `${whole(mib)} MiB`,
  )
  for (const rate of [10, 100]) await row(`at ${rate} puts a second`, (side) => shareAt(rate, side), percent)
  await row(
    'puts, one at a time',
    async ({ client }) => (await load([client], 1, seconds / 2)).perSecond,
    (rate) => `${whole(rate)}/s`,
  )
  console.log(`${machine()}\n\n${markdown(['the three servers', ...sides.map(({ name }) => name)], rows)}`)
})
