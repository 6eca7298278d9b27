import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, statfsSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'

/**
 * Rewrites one value of 1 MiB at three priests of `serve` whose disks have 600 MiB. `--writes N` must pass, 3,000 by
 * default, while one priest is off twice and comes back. The disks are in memory, in a mount namespace of this test,
 * and take up to 1.8 GB. Without namespaces it exits with 77, which `.ci/run` counts as skipped.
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
const parliament = new Cluster({ deadlineMs: RETURN_MS })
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

/** Gamma must have the value itself, and its vote must count. */
async function comeBack(citizen) {
  parliament.startPriest('gamma')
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
  await parliament.start()
  const citizen = parliament.citizen(undefined, { deadlineMs: 30_000 })
  const third = Math.ceil(Number(values.writes) / 3)
  console.log(`${third} writes with all priests: at most ${await rewrite(citizen, third)} MiB in use`)
  for (let round = 0; round < 2; round++) {
    await parliament.stopPriest('gamma')
    console.log(`${third} writes while gamma is off: at most ${await rewrite(citizen, third)} MiB in use`)
    await comeBack(citizen)
    console.log('gamma is back')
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
