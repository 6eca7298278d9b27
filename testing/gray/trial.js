// One fault on one new cluster. run-trials.js starts this as the first process of new namespaces, so the kernel removes
// its servers, links and mounts when it ends.

import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { faultOf } from './faults.js'
import { createHosts, mendAll, prepareDisks, sentBytes } from './hosts.js'
import { startEtcd, startPaxon, succeeds } from './systems.js'
import { PREFIX, Writer } from './writer.js'

const HEALTHY_MS = 60_000

async function runTrial({ fault: name, etcd, clone, limit, folder }) {
  const fault = faultOf(name)
  // The data are in memory, so that only the disks of a fault are slow, whatever other trials write.
  execFileSync('mount', ['-t', 'tmpfs', 'gray', folder])
  const { hosts, clients } = await createHosts(fault.priests, folder)
  if (fault.isOfDisks) await prepareDisks(hosts, folder)
  const marked = fault.marksLast ? hosts[0] : undefined
  marked?.runner.push('env', 'PARLIAMENT_LAST_RESORT=true')
  const system = etcd ? startEtcd(hosts, folder, etcd) : await startPaxon(hosts, folder, clone)
  await retry('The servers did not get ready', () => Promise.all(hosts.map(system.ready)))
  await system.put('first', '')
  const writer = new Writer(system)
  await sleep(1_000)

  const president = await retry('Nobody presides', () =>
    system.president().then((host) => (host === marked ? undefined : host)),
  )
  const all = [president, ...hosts.filter((host) => host !== president).reverse()]
  const scene = { all, president, follower: all[1], last: all.at(-1), clients, writer, n: fault.n }
  system.route?.(president, president)
  system.connectAside?.(scene.last)
  await system.putAside('first', '')
  await fault.prepare?.(scene)
  if (!fault.usesPresident) system.route?.(president, scene.last)
  if (fault.writerAt) await system.moveWriter(scene[fault.writerAt])
  const figures = await measure(fault, scene, system, limit)

  await mendAll(hosts, clients)
  for (const host of hosts) {
    const keys = await retry(`${host.name} cannot be read after the fault`, () => system.keysAt(host, PREFIX))
    const lost = writer.acknowledged.filter(({ key, value }) => keys.get(key) !== value)
    if (lost.length > 0) throw new Error(`${host.name} has lost ${lost.length} acknowledged writes.`)
  }
  return { ...figures, acknowledged: writer.acknowledged.length }
}

/** Watches a fault for its least time, and then until writes have recovered or `limit` seconds have passed. */
async function measure(fault, scene, system, limit) {
  const { all, writer, follower } = scene
  const before = { elections: system.elections(), bytes: sentBytes(all) }
  const lateness = monitorEventLoopDelay()
  lateness.enable()
  const begin = performance.now()
  await Promise.all([fault.strike(scene), sleep(1000 * fault.seconds)])
  while (!writer.isSteady() && performance.now() < begin + 1000 * limit) await sleep(100)
  const end = performance.now()
  const counts = { elections: system.elections() - before.elections, bytes: sentBytes(all) - before.bytes }
  // The fault stays until the last put has ended, or its repair would flatter these puts.
  await writer.stop()
  return {
    ...writer.figures(begin, end),
    ...counts,
    isLockLost: fault.isOutage ? undefined : system.lock?.aborted,
    lateMs: lateness.percentile(99) / 1e6,
    probe: fault.probesFollower && {
      writes: await succeeds(system.putAt(follower)),
      isReady: await succeeds(system.ready(follower)),
    },
  }
}

/** @returns the first result of `attempt` that is neither undefined nor a failure */
async function retry(failure, attempt) {
  for (const end = performance.now() + HEALTHY_MS; ; await sleep(200)) {
    const [{ value, reason }] = await Promise.allSettled([attempt()])
    if (value !== undefined) return value
    if (performance.now() > end) throw new Error(`${failure}. ${reason?.message ?? ''}`)
  }
}

if (process.pid !== 1 || Object.keys(networkInterfaces()).length > 0)
  throw new Error('A trial changes the network, so it needs namespaces of its own. Run npm run bench -- gray.')
process.on('disconnect', () => process.exit())
const trial = JSON.parse(process.argv[2])
const result = await runTrial(trial).catch(({ message }) => ({ error: message }))
if (trial.keep !== undefined)
  for (const name of readdirSync(trial.folder))
    if (name.endsWith('.log')) cpSync(join(trial.folder, name), join(trial.keep, name))
process.send(result, () => process.exit())
