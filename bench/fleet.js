import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual, parseArgs } from 'node:util'
import { signal } from '../testing/processes/machine.js'
import { cpuTimeOf, runBenchmark, VALUE } from './measure.js'
import { citizenIn, startProduct } from './product.js'
import { machine, markdown, median, whole } from './report.js'

/**
 * Measures three priests with a fleet of clients, each of which has a lease and a mirror.
 * Each kill has a parliament of its own, and takes about three minutes on two cores.
 */
const USAGE = `node bench/fleet.js [--clients 9000] [--processes 3] [--kill follower,president] [--against DIR]

--clients    how many there are
--processes  among how many processes they are shared out
--kill       which priest is killed; "nobody" measures only the idle fleet
--against    measures another built clone too`

const REPOSITORY = fileURLToPath(new URL('..', import.meta.url))
const KEYS = 100
const TTL_MS = 30_000
const IDLE_MS = 8_000
const CHANGES = 5
/**
 * One process stands for thousands of programs. With Node's usual young generation, all that a client keeps from one
 * read to the next would grow old, and collecting it would take the cores from the priests, which keep their defaults.
 */
const YOUNG_HEAP = ['--min-semi-space-size=256', '--max-semi-space-size=256']

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '9000' },
    processes: { type: 'string', default: '3' },
    kill: { type: 'string', default: 'follower,president' },
    against: { type: 'string' },
    help: { type: 'boolean' },
  },
})
const [clients, processes] = [values.clients, values.processes].map(Number)
const victims = values.kill.split(',')
const isKnown = (victim) => ['follower', 'president', 'nobody'].includes(victim)
if (values.help || !(processes >= 1 && clients >= processes) || !victims.every(isKnown)) {
  console.error(USAGE)
  process.exit(values.help ? 0 : 2)
}

const sum = (numbers) => numbers.reduce((all, each) => all + each, 0)

/** Starts the processes of the clients. `ask` gives each an order of fleet-clients.js, and gathers their answers. */
function startClients(clone) {
  const children = Array.from({ length: processes }, () =>
    fork(new URL('fleet-clients.js', import.meta.url), [citizenIn(clone)], { execArgv: YOUNG_HEAP }),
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
async function measure(product, fleet, victim, row) {
  const writer = await product.connect({ deadlineMs: TTL_MS })
  for (let key = 0; key < KEYS; key++) await writer.put(`config/${key}`, VALUE)
  /** Writes a key. @returns when the last mirror had it, by the time of day */
  async function change() {
    const { decree } = await writer.put('config/0', `${Date.now()}`)
    return Math.max(...(await fleet.ask('reach', () => decree)))
  }

  // With the president first, each client saves a connection while it joins.
  const begun = await writer.status()
  const first = product.urls.get(begun.president)
  const at = [...new Set([first, ...product.urls.values()])]
  const begunAt = Date.now()
  await fleet.ask('lease', (n) => ({ at, count: Math.floor((clients + n) / processes), ttlMs: TTL_MS }))
  row('all have their leases, ms', Date.now() - begunAt)
  await fleet.ask('mirror')
  row('all have their mirrors too, ms', Date.now() - begunAt)

  await sleep(IDLE_MS / 2)
  const used = () => [product.pids, fleet.pids].map((pids) => cpuTimeOf(pids) ?? Number.NaN)
  const [before, idleAt] = [used(), Date.now()]
  await sleep(IDLE_MS)
  const [ofPriests, ofClients] = used().map((us, n) => (us - before[n]) / (10 * (Date.now() - idleAt)))
  row('idle: all priests, % of a core', ofPriests)
  row('idle: all clients, % of a core', ofClients)

  const changesMs = []
  for (let round = 0; round < CHANGES; round++) {
    const writtenAt = Date.now()
    changesMs.push((await change()) - writtenAt)
    await sleep(500)
  }
  row(`a change reaches all, median of ${CHANGES}, ms`, median(changesMs))
  row('the slowest of these, ms', Math.max(...changesMs))
  row('mirrors that were out of touch', sum(await fleet.ask('outOfTouch')))
  const { president, ballot } = await writer.status()
  row('another ballot so far', Number(!isDeepStrictEqual(ballot, begun.ballot)))
  if (victim === 'nobody') return

  const names = [...product.urls.keys()]
  const killedAt = Date.now()
  signal(product.pids[names.findIndex((name) => (name === president) === (victim === 'president'))], 'SIGKILL')
  const reachedAt = await change()
  row('killed: a change has reached all, ms', reachedAt - killedAt)
  const confirmedAt = Math.max(...(await fleet.ask('inTouch')))
  row('killed: all mirrors are in touch, ms', confirmedAt - killedAt)
  const renewedAt = Math.max(...(await fleet.ask('renewed', () => killedAt)))
  row('killed: all leases are renewed, ms', renewedAt - killedAt)
  // A lease that is renewed no more would end by now.
  await sleep(killedAt + TTL_MS + 2_000 - Date.now())
  row('killed: leases that were lost', sum(await fleet.ask('lostLeases')))
  row('killed: mirrors that were out of touch', sum(await fleet.ask('outOfTouch')))
  const isElected = !isDeepStrictEqual((await writer.status()).ballot, ballot)
  if (victim === 'follower') row('killed: another ballot', Number(isElected))
}

await runBenchmark(async (folder, started) => {
  console.log(`${whole(clients)} clients in ${processes} processes; ${machine()}`)
  for (const victim of victims)
    for (const [n, clone] of [REPOSITORY, values.against ?? []].flat().entries()) {
      const product = await started(startProduct(join(folder, `${victim}-${n}`), ['--no-restart'], clone))
      const fleet = await started(Promise.resolve(startClients(clone)))
      console.log(`\n${markdown([`${victim} is killed`, n === 0 ? 'Paxon' : clone], [])}`)
      const row = (what, figure) => console.log(`| ${what} | ${whole(figure)} |`)
      await measure(product, fleet, victim, row)
      await fleet.stop()
      await product.stop()
    }
})
