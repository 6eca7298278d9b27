import { setTimeout as sleep } from 'node:timers/promises'
import { whole } from '../../testing/figures.js'
import { signal } from '../../testing/processes/machine.js'
import { startCrowd, TTL_MS } from '../crowd.js'
import { cpuTimeOf, inParallel, median, procFile, sum, timed, times } from '../measure.js'
import { withClients } from '../rounds.js'
import { clusterOf, urlOf, urlsOf } from '../sides.js'
import { figuresTable } from '../tables.js'
import { VALUE } from '../values.js'

/** @import { Figures, Plan, Scenario } from '../rounds.js' */
/** @typedef {ReturnType<typeof startCrowd>} Crowd */

const KEYS = 100
const PROCESSES = 3
const CHANGES = 5

/** @type {Scenario} */
export const scenario = {
  about: '--size clients with a lease and a mirror join and idle. Except in the case "idle", a priest is then killed.',
  sides: ['serve', 'against', 'etcd'],
  cases: ['idle', 'follower', 'president'],
  full: { rounds: 1, seconds: 10, 'warm-up': 5, size: 3_000 },
  tiny: { seconds: 0.2, size: 6, cases: 'president' },
  // The clients of etcd know one member each.
  canRun: (side, name) => side !== 'etcd' || name === 'idle',
  async measure(run) {
    /** Each measurement has new servers, since a kill moves the clients. @param {string} name @param {string} victim */
    async function measure(name, victim) {
      const servers = await run.start(name)
      const crowds = await Promise.all(times(PROCESSES, () => run.started(startCrowd(servers))))
      try {
        return await withClients(servers, (side) => measureFleet(side, crowds, victim, run.plan))
      } finally {
        for (const each of [...crowds, servers]) await each.stop()
      }
    }
    await run.measureEach(measure, { stuckMs: 180_000 + 50 * run.plan.size })
  },
  tables: (run) => [figuresTable(run, `${whole(run.plan.size)} clients`)],
}

/**
 * @param {import('../measure.js').Side} side @param {Crowd[]} crowds @param {string} victim @param {Plan} plan
 * @returns {Promise<Figures>}
 */
async function measureFleet(side, crowds, victim, plan) {
  const ask = (/** @type {Parameters<Crowd['ask']>} */ ...order) =>
    Promise.all(crowds.map((crowd) => crowd.ask(...order)))
  const writer = await side.connect()
  await Promise.all([ask('prepare'), inParallel(KEYS, KEYS, (n) => writer.put(`config/${n}`, VALUE))])
  /** Writes a key. @returns after how many seconds the last mirror had it */
  async function change() {
    const writtenAt = Date.now()
    await writer.put('config/0', `${writtenAt}`)
    return (Math.max(...(await ask('reach', writtenAt))) - writtenAt) / 1_000
  }

  const [usAtFirst, electionsAtFirst] = [cpuTimeOf(side.pids), side.cluster?.elections() ?? 0]
  const joinMs = await timed(() =>
    Promise.all(crowds.map((crowd, n) => crowd.ask('join', Math.floor((plan.size + n) / PROCESSES)))),
  )
  const joinUs = cpuTimeOf(side.pids) - usAtFirst
  await sleep(1_000 * plan['warm-up'])
  const [usBefore, bytesBefore] = [cpuTimeOf(side.pids), loopbackBytes()]
  const idleMs = await timed(() => sleep(1_000 * plan.seconds))
  /** @type {Figures} */
  const figures = {
    'all start at once, and have joined after': [joinMs / 1_000, 's'],
    'CPU time of the servers until then': [joinUs / 1e6, 's'],
    'their share of one core while no keys change': [(cpuTimeOf(side.pids) - usBefore) / (10 * idleMs), '%'],
    'traffic meanwhile': [(loopbackBytes() - bytesBefore) / idleMs, 'kB/s'],
  }
  const changes = []
  for (; changes.length < CHANGES; await sleep(plan.isTiny ? 10 : 500)) changes.push(await change())
  figures['a change has reached all clients after'] = [median(changes), 's']
  if (side.cluster === undefined) return figures
  const [lost, elections] = [sum(await ask('lostLeases')), side.cluster.elections()]
  figures['leases lost until then'] = [lost, 'count']
  figures['elections until then'] = [elections - electionsAtFirst, 'count']
  if (victim !== 'follower' && victim !== 'president') return figures

  signal(Number(side.pids[urlsOf(side).indexOf(await urlOf(side, victim))]), 'SIGKILL')
  const killedAt = Date.now()
  const served = Math.max(await change(), (Math.max(...(await ask('inTouch'))) - killedAt) / 1_000)
  // A lease that is no longer renewed would end by then.
  if (!plan.isTiny) await sleep(Math.max(0, killedAt + TTL_MS + 2_000 - Date.now()))
  return {
    ...figures,
    [`the ${victim} is killed, and all are served again after`]: [served, 's'],
    [`leases that killing the ${victim} has cost`]: [sum(await ask('lostLeases')) - lost, 'count'],
    [`elections after killing the ${victim}`]: [clusterOf(side).elections() - elections, 'count'],
  }
}

/** All that has crossed loopback, with its headers. */
const loopbackBytes = () => Number(/lo:\s*(\d+)/.exec(procFile('net/dev'))?.[1])
