/**
 * Measures what it costs priests to know their clients, beside another version under `serve`:
 * node bench/clients.js DIR [ROUNDS] [CLIENTS]
 * DIR is a built clone of 0.7.0 or later. With 0 rounds or 0 clients that part is left out.
 */
import { join, resolve } from 'node:path'
import { Cluster } from '../testing/processes/cluster.js'
import { THIS_BUILD } from '../testing/processes/releases.js'
import { cpuTimeOf, keyOf, load, runBenchmark } from './measure.js'
import { startServed } from './product.js'
import { machine, median, whole } from './report.js'
import { VALUE } from './values.js'

const [clone = '', rounds = '9', clients = '3000'] = process.argv.slice(2)
const releases = [THIS_BUILD, resolve(clone)]
const AT_ONCE = 50

const LOADS = {
  puts: (citizen) => (n) => citizen.put(keyOf(n), VALUE),
  gets: (citizen) => (n) => citizen.get(keyOf(n)),
}

async function compareLoads(folder, started) {
  const sides = []
  for (const release of releases) {
    const side = await started(startServed(join(folder, `loads-${sides.length}`), [], release))
    sides.push({ ...side, citizen: await side.connect() })
  }
  for (const [title, operationOf] of Object.entries(LOADS)) {
    const turns = [[], []]
    for (let round = -3; round < Number(rounds); round++)
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const { citizen, pids } = sides[at]
        const before = cpuTimeOf(pids)
        const { perSecond, decrees } = await load([citizen], 64, 1, operationOf)
        if (round >= 0) turns[at].push({ perSecond, cpu: (cpuTimeOf(pids) - before) / decrees })
      }
    const ratioOf = (figure) => {
      const ratios = turns[0].map((turn, round) => turn[figure] / turns[1][round][figure])
      return `${median(ratios).toFixed(3)} (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`
    }
    console.log(
      `${title}, 64 in flight: ${ratioOf('perSecond')} times the rate, ${ratioOf('cpu')} times the priests' CPU`,
    )
  }
  for (const { citizen } of sides) citizen.close()
}

/** At each SIGURG a priest prints how many bytes of its heap and of buffers are in use. */
const REPORT = `process.on('SIGURG', () => { gc(); gc(); const { heapUsed, arrayBuffers } = process.memoryUsage()
  console.log(JSON.stringify({ inUse: heapUsed + arrayBuffers })) })`
const runner = ['env', `NODE_OPTIONS=--expose-gc --import=data:text/javascript,${encodeURIComponent(REPORT)}`]

function bytesInUse(priest) {
  const reports = () => priest.said.filter((line) => 'inUse' in line)
  const { length } = reports()
  priest.kill('SIGURG')
  return priest.until('its memory', () => reports()[length]?.inUse)
}

/** All clients are at one priest, so their list is as long as it can be. @returns the bytes that each costs it */
async function crowd(dir, release) {
  const cluster = new Cluster({ dir, release, hosts: [{ runner }] })
  let count = 0
  const connect = async (more) => {
    for (const end = count + more; count < end; ) {
      const some = Array.from({ length: Math.min(AT_ONCE, end - count) }, () => `shop/service-${count++}.js`)
      await Promise.all(some.map((name) => cluster.citizen('alpha', { name }).get(`settings/${name}`)))
    }
  }
  try {
    await cluster.start()
    // These pay for the code that is compiled.
    await connect(4 * AT_ONCE)
    const before = await bytesInUse(cluster.processOf('alpha'))
    await connect(Number(clients))
    const bytes = ((await bytesInUse(cluster.processOf('alpha'))) - before) / Number(clients)
    if (release === THIS_BUILD) await timeList(cluster)
    return bytes
  } finally {
    await cluster.remove()
  }
}

async function timeList(cluster) {
  const times = []
  let list
  for (let i = 0; i < 3; i++) {
    const begin = performance.now()
    list = await cluster.json('clients')
    times.push(performance.now() - begin)
  }
  console.log(`parliament clients: ${whole(median(times))} ms for ${list.clients.length}, ${list.leftOut} left out`)
}

await runBenchmark(async (folder, started) => {
  console.log(machine())
  if (Number(rounds) > 0) await compareLoads(folder, started)
  if (Number(clients) === 0) return
  const ours = await crowd(join(folder, 'ours', 'island'), releases[0])
  const theirs = await crowd(join(folder, 'theirs', 'island'), releases[1])
  console.log(`a client costs its priest ${whole(ours)} bytes, ${whole(ours - theirs)} more than in the other version`)
})
