import { fork } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { signal } from '../testing/processes/machine.js'
import { clientFileOf } from '../testing/processes/releases.js'
import { cpuTimeOf, runBenchmark } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { isInstalled } from './peers/servers.js'
import { startServed } from './product.js'
import { machine, markdown, median, whole } from './report.js'
import { VALUE } from './values.js'

/**
 * Measures three priests of `serve` with a fleet of clients, each of which has a leased key and a mirror.
 * Each kill has a parliament of its own, and takes one to two minutes on two cores with 3,000 clients.
 */
const USAGE = `node bench/fleet.js [--clients 3000,...] [--keys 100] [--processes 3] [--kill follower,president]
                    [--against DIR] [--etcd]

--clients    how many there are; several sizes are measured one after the other
--keys       how many keys each of them mirrors
--processes  among how many processes the clients are shared out
--kill       which priest is killed; "nobody" measures only the idle fleet
--against    measures another built clone too
--etcd       measures etcd too, with TLS; its clients know one member each, so none is killed`

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
const TTL_MS = 30_000
const IDLE_MS = 10_000
const CHANGES = 5

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '3000' },
    keys: { type: 'string', default: '100' },
    processes: { type: 'string', default: '3' },
    kill: { type: 'string', default: 'follower,president' },
    against: { type: 'string' },
    etcd: { type: 'boolean' },
    help: { type: 'boolean' },
  },
})
const sizes = values.clients.split(',').map(Number)
const keys = Number(values.keys)
const processes = Number(values.processes)
const victims = values.kill.split(',')
const isKnown = (victim) => ['follower', 'president', 'nobody'].includes(victim)
if (values.help || !(keys >= 1 && processes >= 1 && Math.min(...sizes) >= processes) || !victims.every(isKnown)) {
  console.error(USAGE)
  process.exit(values.help ? 0 : 2)
}

const sum = (numbers) => numbers.reduce((all, each) => all + each, 0)

/** All that has crossed loopback, with its headers. Only Linux tells. */
const loopbackBytes = () =>
  existsSync('/proc/net/dev') ? Number(/lo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]) : Number.NaN

/** Starts the processes of the clients. `ask` gives each an order of fleet-clients.js, and gathers their answers. */
function startClients(clone) {
  const children = Array.from({ length: processes }, () =>
    fork(new URL('fleet-clients.js', import.meta.url), [clientFileOf(clone)], { serialization: 'advanced' }),
  )
  const ends = children.map((child) => once(child, 'exit'))
  const ask = (order, argumentOf = () => null) =>
    Promise.all(
      children.map(async (child, at) => {
        child.send({ order, argument: argumentOf(at) })
        const ended = ends[at].then(() => [{ error: 'a process of clients has ended' }])
        const [{ error, result }] = await Promise.race([once(child, 'message'), ended])
        if (error !== undefined) throw new Error(error)
        return result
      }),
    )
  async function stop() {
    for (const child of children) child.kill('SIGKILL')
    await Promise.all(ends)
  }
  return { pids: children.map(({ pid }) => pid), ask, stop }
}

/** @param {(what: string, figure: number) => void} row */
async function measure({ product, fleet, writer }, { clients, victim }, row) {
  for (let key = 0; key < keys; key++) await writer.put(`config/${key}`, VALUE)
  /** Writes a key. @returns when the last mirror had it, by the time of day */
  async function change() {
    const writtenAt = Date.now()
    await writer.put('config/0', `${writtenAt}`)
    return Math.max(...(await fleet.ask('reach', () => writtenAt)))
  }

  const where = product.secure ?? { at: [...product.urls.values()], access: product.access }
  const used = () => [product.pids, fleet.pids].map((pids) => cpuTimeOf(pids) ?? Number.NaN)
  const electionsAtFirst = product.elections?.()
  const [[usedAtFirst], begunAt] = [used(), Date.now()]
  await fleet.ask('join', (n) => ({
    ...where,
    count: Math.floor((clients + n) / processes),
    value: VALUE,
    ttlMs: TTL_MS,
  }))
  row('all have joined, ms', Date.now() - begunAt)
  row('processor time of the servers until then, ms', (used()[0] - usedAtFirst) / 1_000)

  await sleep(IDLE_MS / 2)
  const [before, bytesBefore, idleAt] = [used(), loopbackBytes(), Date.now()]
  await sleep(IDLE_MS)
  const [ofPriests, ofClients] = used().map((us, n) => (us - before[n]) / (10 * (Date.now() - idleAt)))
  row('idle: all servers, % of a core', ofPriests)
  row('idle: all clients, % of a core', ofClients)
  row('idle: traffic on loopback, kB/s', (loopbackBytes() - bytesBefore) / (Date.now() - idleAt))

  const changesMs = []
  for (let round = 0; round < CHANGES; round++) {
    const writtenAt = Date.now()
    changesMs.push((await change()) - writtenAt)
    await sleep(500)
  }
  row(`a change reaches all, median of ${CHANGES}, ms`, median(changesMs))
  row('the slowest of these, ms', Math.max(...changesMs))
  if (product.secure) return
  row('mirrors that were out of touch', sum(await fleet.ask('outOfTouch')))
  const lostBefore = sum(await fleet.ask('lostLeases'))
  row('leases that were lost', lostBefore)
  const { president } = await writer.status()
  const electionsBefore = product.elections()
  row('elections', electionsBefore - electionsAtFirst)
  if (victim === 'nobody') return

  const names = [...product.urls.keys()]
  const killedAt = Date.now()
  signal(product.pids[names.findIndex((name) => (name === president) === (victim === 'president'))], 'SIGKILL')
  const reachedAt = await change()
  row('killed: a change has reached all, ms', reachedAt - killedAt)
  const confirmedAt = Math.max(...(await fleet.ask('inTouch')))
  row('killed: all mirrors are in touch, ms', confirmedAt - killedAt)
  const renewedAt = Math.max(...(await fleet.ask('renewed', () => killedAt)))
  row('killed: all leases are renewed or lost, ms', renewedAt - killedAt)
  // A lease that is renewed no more would end by now.
  await sleep(Math.max(0, killedAt + TTL_MS + 2_000 - Date.now()))
  row('killed: leases that were lost', sum(await fleet.ask('lostLeases')) - lostBefore)
  row('killed: mirrors that were out of touch', sum(await fleet.ask('outOfTouch')))
  row('killed: elections', product.elections() - electionsBefore)
}

const printRow = (what, figure) =>
  console.log(`| ${what} | ${Number.isFinite(figure) ? whole(figure) : 'not reached'} |`)

await runBenchmark(async (folder, started) => {
  console.log(`The clients mirror ${keys} keys and run in ${processes} processes; ${machine()}`)
  const clones = [REPOSITORY, values.against ?? []].flat()
  const withEtcd = values.etcd && isInstalled('etcd')
  const trials = sizes.flatMap((clients) => [
    ...victims.flatMap((victim) => clones.map((clone) => ({ clients, victim, clone }))),
    ...(withEtcd ? [{ clients, victim: 'nobody', clone: null }] : []),
  ])
  for (const [n, trial] of trials.entries()) {
    const { clients, victim, clone } = trial
    const dir = join(folder, `${n}`)
    const product = await started(clone === null ? startEtcd('etcd', dir, 'etcd3', true) : startServed(dir, [], clone))
    const fleet = await started(Promise.resolve(startClients(clone ?? REPOSITORY)))
    const writer = await product.connect({ deadlineMs: TTL_MS })
    const head = [
      `${whole(clients)} clients, ${victim} is killed`,
      clone === REPOSITORY ? 'Paxon' : (clone ?? product.about),
    ]
    console.log(`\n${markdown(head, [])}`)
    await measure({ product, fleet, writer }, trial, printRow)
    writer.close()
    await fleet.stop()
    await product.stop()
  }
})
