/**
 * Counts the round trips of each call, with TLS and the same delay on every link, beside etcd:
 * node bench/round-trips.js [--round-trip-ms 60] [--against DIR]
 * DIR is a built clone of another version. packages/priest/test/requests/round-trips.test.ts pins the counts.
 */
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'
import { farAway } from '../testing/processes/far-away.js'
import { freePorts } from '../testing/processes/machine.js'
import { libraryOf, THIS_BUILD } from '../testing/processes/releases.js'
import { runBenchmark } from './measure.js'
import { newEtcd3, startEtcd } from './peers/etcd.js'
import { isInstalled } from './peers/servers.js'
import { machine, markdown, median } from './report.js'

const { values } = parseArgs({
  options: { 'round-trip-ms': { type: 'string', default: '60' }, against: { type: 'string' } },
})
const roundTripMs = Number(values['round-trip-ms'])

const times = (count, make) => Array.from({ length: count }, (_, index) => make(index))
const increased = (value) => `${Number(value ?? 0) + 1}`
const put = (client) => client.put('key', '0')
const get = (client) => client.get('key')
const update = (client) => client.update('key')

/**
 * Each row gets a function that connects a client to the `president` or a `follower`. It returns the round trips, or
 * null if the system has no such call.
 */
const ROWS = [
  ['`put` at the president', at('president', put)],
  ['`put` at a follower', at('follower', put)],
  ['`get` at the president', at('president', get)],
  ['`get` at a follower', at('follower', get)],
  ['`get` at the president, while others read', getBesideOthers],
  ['`update` at the president', at('president', update)],
  ['`update` at a follower', at('follower', update)],
  ['a free lock at the president, until its work begins', at('president', untilWorkBegins)],
  ['a free lock at a follower, until its work begins', at('follower', untilWorkBegins)],
  ['a list of 5 free locks at the president, taken and released', listOfLocks],
  ['connecting to a follower, and a `get`', (open) => count(async () => get(await open('follower')), 3)],
  ['connecting to a follower, and a `put`', (open) => count(async () => put(await open('follower')), 3)],
  ['from a `put` to its event at a follower', putAndEvent],
  ['32 updates of one key by one client, in all', manyUpdates],
  ['a lock that 8 clients want, for each grant', wantedLock],
]

/** The median of calls that are made one by one. If a call returns `{ doneAt }`, it counts up to that time. */
async function count(call, calls = 7) {
  const took = []
  for (let i = 0; i < calls; i++) {
    // The pauses differ, so that the calls meet all phases of the heartbeats.
    await sleep(roundTripMs * (3 + i / calls))
    const begin = performance.now()
    took.push(((await call(i))?.doneAt ?? performance.now()) - begin)
  }
  return median(took) / roundTripMs
}

/** The call is made once before, so that the client has its connection, its session and its lease. */
function at(place, call) {
  return async (open) => {
    const client = await open(place)
    await call(client)
    return await count(() => call(client))
  }
}

function untilWorkBegins(client) {
  return client.lock('free', () => ({ doneAt: performance.now() }))
}

async function listOfLocks(open) {
  const client = await open('president')
  if (client.lockAll === undefined) return null
  await client.lockAll(['a'])
  return await count(() => client.lockAll(['a', 'b', 'c', 'd', 'e']), 3)
}

async function getBesideOthers(open) {
  const [client, other] = await Promise.all([open('president'), open('president')])
  await Promise.all([get(client), get(other)])
  const reads = []
  const timer = setInterval(() => reads.push(get(other)), roundTripMs / 4)
  const roundTrips = await count(() => get(client), 15)
  clearInterval(timer)
  await Promise.all(reads)
  return roundTrips
}

async function putAndEvent(open) {
  const [writer, watcher] = await Promise.all([open('president'), open('follower')])
  let onChange = () => {}
  await Promise.all([put(writer), watcher.watch('watched', () => onChange({ doneAt: performance.now() }))])
  return await count(async (i) => {
    const changed = new Promise((done) => {
      onChange = done
    })
    await writer.put('watched', `${i}`)
    return await changed
  })
}

async function manyUpdates(open) {
  const client = await open('president')
  await put(client)
  return await count(() => Promise.all(times(32, () => update(client))), 1)
}

async function wantedLock(open) {
  const clients = await Promise.all(times(8, (i) => open(i % 3 === 0 ? 'president' : 'follower')))
  await Promise.all(clients.map((client, i) => client.lock(`own/${i}`, () => {})))
  const thrice = async (client) => {
    for (let i = 0; i < 3; i++) await client.queueFor('wanted')
  }
  return (await count(() => Promise.all(clients.map(thrice)), 1)) / (3 * clients.length)
}

async function startPaxon(dir, release, started) {
  const ports = await freePorts(3)
  const proxies = await Promise.all(ports.map((port) => farAway(roundTripMs, port)))
  const cluster = new Cluster({ dir, release, hosts: proxies.map(({ url }) => ({ address: new URL(url).host })) })
  await started(Promise.resolve(cluster))
  await cluster.init()
  for (const [i, name] of ['alpha', 'beta', 'gamma'].entries())
    cluster.startPriest(name, { flags: ['--listen', `127.0.0.1:${ports[i]}`, '--round-trip', `${roundTripMs}ms`] })
  await cluster.json('found')
  const president = await cluster.president()
  const names = { president, follower: cluster.names.find((name) => name !== president) }
  const { Citizen } = await libraryOf(release)
  const connect = async (place) => {
    const at = cluster.urlOf(names[place])
    const citizen = await Citizen.connect({ at, ...cluster.access, learn: false, deadlineMs: 60_000 })
    return {
      put: (key, value) => citizen.put(key, value),
      get: (key) => citizen.get(key),
      update: (key) => citizen.update(key, increased),
      lock: (name, work) => citizen.lock(name, work),
      lockAll: (names) => citizen.lock(names, () => {}),
      queueFor: (name) => citizen.lock(name, () => {}),
      async watch(prefix, onChange) {
        const mirror = citizen.mirror({ prefix })
        await mirror.ready
        mirror.onChange(onChange)
      },
      close: () => citizen.close(),
    }
  }
  return { connect, stop: () => cluster.stop() }
}

async function startFarEtcd(dir, started) {
  const via = async (url) => (await farAway(roundTripMs, Number(new URL(url).port))).url.replace('wss:', 'https:')
  const side = await started(startEtcd('etcd', dir, 'etcd3', true, via))
  const leader = side.urls.indexOf(side.url)
  const urls = { president: await via(side.secure.at[leader]), follower: await via(side.secure.at[(leader + 1) % 3]) }
  const connect = async (place) => {
    const etcd = await newEtcd3(urls[place], side.secure.ca, { 'grpc.use_local_subchannel_pool': 1 })
    return {
      put: (key, value) => etcd.put(key).value(value).exec(),
      get: (key) => etcd.get(key).string(),
      update: (key) =>
        etcd.stm({ retries: 1_000 }).transact(async (tx) => tx.put(key).value(increased(await tx.get(key).string()))),
      lock: (name, work) => etcd.lock(name).do(work),
      // The library's locks fail if they are held. Only its elections have a queue.
      queueFor: async (name) => (await etcd.election(name).campaign('').wait()).resign(),
      async watch(prefix, onChange) {
        const watcher = await etcd.watch().prefix(prefix).create()
        watcher.on('put', onChange).on('error', () => {})
      },
      close: () => etcd.close(),
    }
  }
  console.error(side.about)
  return { connect, stop: side.stop }
}

async function columnOf({ connect, stop }) {
  const column = []
  for (const [what, row] of ROWS) {
    const clients = []
    const open = async (place) => {
      const client = await connect(place)
      clients.push(client)
      return client
    }
    column.push((await row(open))?.toFixed(1) ?? '')
    console.error(`${what}: ${column.at(-1)}`)
    await Promise.all(clients.map((client) => client.close()))
  }
  await stop()
  return column
}

await runBenchmark(async (folder, started) => {
  const columns = { Paxon: await columnOf(await startPaxon(join(folder, 'paxon'), THIS_BUILD, started)) }
  if (values.against !== undefined)
    columns['the other build'] = await columnOf(
      await startPaxon(join(folder, 'other'), resolve(values.against), started),
    )
  if (isInstalled('etcd')) columns.etcd = await columnOf(await startFarEtcd(join(folder, 'etcd'), started))
  const rows = ROWS.map(([what], i) => [what, ...Object.values(columns).map((column) => column[i])])
  console.log(`${machine()}, round trips of ${roundTripMs} ms\n`)
  console.log(markdown(['round trips of', ...Object.keys(columns)], rows))
})
