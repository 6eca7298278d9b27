import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, statfsSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { eventually } from '../testing/eventually.js'
import { Cluster } from '../testing/processes/cluster.js'
import { THIS_BUILD } from '../testing/processes/releases.js'

/**
 * Rewrites one value of 1 MiB at three priests of `serve` whose disks have 600 MiB. Priests of 0.7.0 fill them, and are
 * upgraded. Then `--writes N` more must pass, 3,000 by default, while one priest is off twice and comes back. The disks
 * are in memory, in a mount namespace of this test, and take up to 1.8 GB. Without namespaces it exits with 77, which
 * `.ci/run` counts as skipped.
 */
const { values } = parseArgs({
  options: { writes: { type: 'string', default: '3000' }, 'has-namespace': { type: 'boolean' } },
})
if (!values['has-namespace']) {
  const words = ['--map-root-user', '--mount', ...process.argv, '--has-namespace']
  if (spawnSync('unshare', ['--map-root-user', '--mount', 'true']).status !== 0) {
    console.log('the small disks, for lack of namespaces')
    process.exit(77)
  }
  process.exit(spawnSync('unshare', words, { stdio: 'inherit' }).status ?? 1)
}

const MIB = 2 ** 20
const DISK_MIB = 600
const RETURN_MS = 120_000
const parliament = new Cluster({ release: '0.7.0', deadlineMs: RETURN_MS })
const mounted = []
let written = 0

const documentOf = (number) => `${number}`.padEnd(MIB, 'x')

function usedMiB(name) {
  const { blocks, bfree, bsize } = statfsSync(parliament.diskOf(name))
  return Math.round(((blocks - bfree) * bsize) / MIB)
}

/** @returns the most that a disk has held meanwhile, MiB */
async function rewrite(citizen, times) {
  let most = 0
  for (let left = times; left > 0; left--) {
    await citizen.put('state', documentOf(written + 1))
    written += 1
    most = Math.max(most, ...parliament.names.map(usedMiB))
  }
  return most
}

async function upgrade(name) {
  await parliament.stopPriest(name)
  parliament.startPriest(name, { release: THIS_BUILD })
  await parliament.becomes(name, 'has room', () => usedMiB(name) < DISK_MIB / 2)
}

async function fillAndUpgrade(citizen) {
  const refusal = await rewrite(citizen, DISK_MIB).catch((error) => error)
  if (refusal.code !== 'DISK_FULL') throw new Error(`0.7.0 has not filled the disks: ${refusal}`)
  console.log(`0.7.0 refuses write ${written + 1}, with ${parliament.names.map(usedMiB).join(', ')} MiB in use`)
  for (const name of ['alpha', 'beta']) await upgrade(name)
  await eventually('a write after the upgrade', () => citizen.put('small', '').catch(() => null))
  console.log('writes pass again once a majority is upgraded')
  await upgrade('gamma')
}

/** Gamma must have the value itself, and its vote must count. */
async function comeBack(citizen, release) {
  parliament.startPriest('gamma', { release })
  await parliament.settled()
  const { value } = await parliament.citizen('gamma').get('state', { level: 'local' })
  if (value !== documentOf(written)) throw new Error(`gamma has write ${Number.parseInt(value, 10)}, not ${written}.`)
  await parliament.stopPriest('beta')
  await citizen.put('small', '')
  parliament.startPriest('beta')
  await parliament.settled()
}

async function run() {
  await parliament.init()
  for (const name of ['alpha', 'beta', 'gamma']) {
    mkdirSync(parliament.diskOf(name))
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MIB}m`, 'none', parliament.diskOf(name)])
    mounted.push(parliament.diskOf(name))
  }
  // Gamma comes back as 0.7.0, which reads no later level.
  await parliament.start('--hold-level', '8')
  const citizen = parliament.citizen(undefined, { deadlineMs: 30_000 })
  await fillAndUpgrade(citizen)
  const third = Math.ceil(Number(values.writes) / 3)
  console.log(`${third} writes with all priests: at most ${await rewrite(citizen, third)} MiB in use`)
  for (const release of [THIS_BUILD, '0.7.0']) {
    await parliament.stopPriest('gamma')
    console.log(`${third} writes while gamma is off: at most ${await rewrite(citizen, third)} MiB in use`)
    if (release === '0.7.0') execFileSync('mount', ['-o', 'remount,size=10g', 'none', parliament.diskOf('gamma')])
    await comeBack(citizen, release)
    console.log(`gamma is back${release === '0.7.0' ? ' as 0.7.0, on a large disk' : ''}`)
  }
}

const abort = () => void parliament.stop().finally(() => process.exit(130))
process.once('SIGINT', abort).once('SIGTERM', abort)
try {
  await run()
} catch (failure) {
  console.error(failure instanceof Error ? failure.message : failure)
  console.error(`The logs are in ${parliament.dir}.`)
  process.exitCode = 1
}
await parliament.stop()
for (const disk of mounted) execFileSync('umount', [disk])
if (!process.exitCode) await parliament.remove()
