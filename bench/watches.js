/**
 * What the history of watches costs writers, and how fast consumers catch up, under `serve`:
 * node bench/watches.js [--against DIR] [--rounds 5] [--backlog 10000] [--consumers 1000]
 * DIR is a built clone of another version. etcd is measured too if it is installed, also with TLS.
 */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { keyOf, load, runBenchmark } from './measure.js'
import { newEtcd3, startEtcd } from './peers/etcd.js'
import { isInstalled } from './peers/servers.js'
import { startServed } from './product.js'
import { machine, median, whole } from './report.js'
import { LARGE_VALUE, VALUE } from './values.js'

const text = (value) => ({ type: 'string', default: value })
const { values } = parseArgs({
  options: { against: { type: 'string' }, rounds: text('5'), backlog: text('10000'), consumers: text('1000') },
})
const [rounds, backlog, consumers] = [values.rounds, values.backlog, values.consumers].map(Number)
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i))
const residentMiB = (pid) => Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))[1]) / 1024

async function timed(work) {
  const begin = performance.now()
  await work()
  return performance.now() - begin
}

async function write(client, count) {
  let n = 0
  await Promise.all(
    times(256, async () => {
      while (n < count) await client.put(keyOf(n++), VALUE)
    }),
  )
}

async function comparePuts(sides) {
  const clients = await Promise.all(sides.map((side) => side.connect({ deadlineMs: 60_000 })))
  for (const [value, inFlight] of [
    [VALUE, 64],
    [LARGE_VALUE, 16],
  ]) {
    const rate = async (side, seconds) =>
      (await load([clients[side]], inFlight, seconds, (client) => (n) => client.put(keyOf(n % 100), value))).perSecond
    for (const side of [0, 1]) await rate(side, 3)
    const ratios = []
    for (let round = 0; round < 4 * rounds; round++) {
      const rates = []
      for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) rates[side] = await rate(side, 0.5)
      ratios.push(rates[0] / rates[1])
    }
    console.log(
      `puts of ${whole(value.length)} bytes, ${inFlight} in flight: ${median(ratios).toFixed(2)} of the other version`,
    )
  }
}

async function readPaxon(citizen, after, count) {
  let left = count
  for await (const event of citizen.watch({ prefix: 'key-' }, { after })) {
    if (event.kind === 'state') throw new Error('The backlog is longer than the history.')
    if (event.kind === 'change' && --left === 0) break
  }
}

async function etcdReader(etcd) {
  await write(await etcd.connect(), 10 * backlog)
  const client = await newEtcd3(etcd.secure.at[0], etcd.secure.ca)
  const last = Number((await client.get('-').exec()).header.revision)
  return async (count) => {
    const watcher = client
      .watch()
      .prefix('key-')
      .startRevision(`${last - count + 1}`)
      .watcher()
    let left = count
    await new Promise((done) => watcher.on('put', () => --left === 0 && done()))
    await watcher.cancel()
  }
}

async function catchUp(here, writer, readEtcd) {
  const places = new Map()
  for (const count of [10 * backlog, backlog]) {
    places.set(count, (await writer.get('-')).decree)
    await write(writer, count === backlog ? count : count - backlog)
  }
  const reader = await here.connect({ at: here.urls.get('alpha'), learn: false })
  for (const count of [backlog, 10 * backlog]) {
    const [ours, theirs, resident] = [[], [], [residentMiB(here.pids[0])]]
    const sampling = setInterval(() => resident.push(residentMiB(here.pids[0])), 20)
    for (let round = 0; round < rounds; round++) {
      ours.push(await timed(() => readPaxon(reader, places.get(count), count)))
      if (readEtcd) theirs.push(await timed(() => readEtcd(count)))
    }
    clearInterval(sampling)
    const beside = readEtcd ? `, etcd ${whole(median(theirs))} ms` : ''
    console.log(
      `${whole(count)} changes behind: ${whole(median(ours))} ms${beside}; the priest has up to ${whole(Math.max(...resident))} MiB`,
    )
  }
}

async function comeBack(here, writer) {
  const { decree } = await writer.get('-')
  await write(writer, 1_000)
  const [elections, latencies] = [here.elections(), []]
  let isOver = false
  const writing = (async () => {
    while (!isOver) latencies.push(await timed(() => writer.put('other', VALUE)))
  })()
  const ms = await timed(() =>
    Promise.all(times(consumers, async () => readPaxon(await here.connect({ deadlineMs: 120_000 }), decree, 1_000))),
  )
  isOver = true
  await writing
  console.log(
    `${whole(consumers)} consumers connect and read 1,000 changes each: ${whole(ms)} ms, with ` +
      `${here.elections() - elections} elections; a put in the consumers' process takes ${whole(median(latencies))} ms`,
  )
}

await runBenchmark(async (folder, started) => {
  console.log(machine())
  if (values.against !== undefined) {
    const sides = []
    for (const clone of [undefined, resolve(values.against)])
      sides.push(await started(startServed(join(folder, `puts-${sides.length}`), [], clone)))
    await comparePuts(sides)
    for (const side of sides) await side.stop()
  }
  const here = await started(startServed(join(folder, 'here')))
  const etcd = isInstalled('etcd') ? await started(startEtcd('etcd', join(folder, 'etcd'), 'bare', true)) : null
  if (etcd !== null) console.log(`${etcd.about} for puts, and etcd3 for watches`)
  const writer = await here.connect({ deadlineMs: 60_000 })
  await catchUp(here, writer, etcd && (await etcdReader(etcd)))
  await etcd?.stop()
  await comeBack(here, writer)
})
