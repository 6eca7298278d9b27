import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextIteration, setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { BLOCK_BYTES, readHeader } from '@paxon/ledger'
import { eventually } from '../testing/eventually.js'
import { Cluster, NAMES } from '../testing/processes/cluster.js'
import { isOnPath } from '../testing/processes/machine.js'
import { Process } from '../testing/processes/process.js'
import { createDisk, cutPower, REFUSED } from './disk-image.js'
import { Random } from './random.js'

/**
 * Three priests of `serve`, each on a real file system in an image file, lose power together: after the founding, under
 * load, after a backup, while they start, while their pages change format, and in the middle of saving and of loading a
 * snapshot. Every acknowledged write must be stored, and a watch must get it once. At the end their syncs are switched
 * off, and the same check must find a loss.
 *
 *     node chaos/test-power.js [--fs ext4|xfs] [--rounds 3] [--seed N]
 *
 * It needs Linux, root, loop devices, python3 and cc. Without them it exits with 77, which `.ci/run` counts as skipped.
 */
const SKIPPED = 77
/** The kernel ends all mounts and priests together with the test. */
const NAMESPACES = ['--mount', '--pid', '--mount-proc', '--kill-child']
const DEADLINE_MS = 90_000
const LANES = 16
/** The increments before a cut. With their padding, those of one round always fit into the history. */
const [INCREMENTS_MIN, INCREMENTS_MAX, SENT_MAX] = [500, 3_000, 8_000]
/** A snapshot of 40 frames. */
const [BALLAST_KEYS, BALLAST_VALUE_BYTES] = [40_000, 250]
const FLAGS = ['--snapshot-every', '500', '--history', '48MiB']
/** For LD_PRELOAD: syncs do nothing while the file $NO_SYNCS exists. */
const SYNC_SWITCH = `
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int fd) { return access(getenv("NO_SYNCS"), F_OK) == 0 ? 0 : syscall(SYS_fsync, fd); }
int fdatasync(int fd) { return access(getenv("NO_SYNCS"), F_OK) == 0 ? 0 : syscall(SYS_fdatasync, fd); }
`

const TEXT = { type: 'string' }
const { values } = parseArgs({ options: { fs: TEXT, rounds: TEXT, seed: TEXT, inside: TEXT } })
const { fs = 'ext4', rounds = 3, seed = Date.now() % 1_000_000 } = values
assert(['ext4', 'xfs'].includes(fs) && rounds >= 1, '--fs is ext4 or xfs, and --rounds is at least 1.')
const random = new Random(Number(seed))

class LostWrites extends Error {}

async function test(folder) {
  const disks = NAMES.slice(0, 3).map((name) => join(folder, name))
  try {
    for (const disk of disks) createDisk(disk, fs)
  } catch ({ message }) {
    skip(`a way to make and mount an image: ${message.replaceAll('\n', ' ')}`)
  }
  console.log(`power on ${fs}: seed ${seed}`)
  const [library, noSyncs] = [join(folder, 'sync-switch.so'), join(folder, 'no-syncs')]
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, '-x', 'c', '-'], { input: SYNC_SWITCH })
  const runner = ['env', `LD_PRELOAD=${library}`, `NO_SYNCS=${noSyncs}`, 'UV_USE_IO_URING=0']
  function clusterIn(name, ...variables) {
    const hosts = disks.map((disk) => ({ disk: join(disk, name), runner: [...runner, ...variables] }))
    const cluster = new Cluster({ dir: join(folder, `cluster-${name}`), hosts, deadlineMs: DEADLINE_MS })
    // It does not run `found`, since that could hide the loss of the founding.
    async function cut(flags = FLAGS) {
      await cluster.stop('SIGKILL')
      cutPower(disks)
      rmSync(noSyncs, { force: true })
      for (const name of cluster.names) cluster.startPriest(name, { flags })
    }
    return { cluster, cut }
  }

  for (let round = 0; round < rounds; round++)
    await cutWithinChangeOfFormat(clusterIn(`format-${round}`, `PARLIAMENT_HOLD_LEVEL=${LIVE_LEVEL}`), round)

  const { cluster, cut } = clusterIn('data')
  await cluster.start()
  assert.throws(() => cutPower([cluster.diskOf('alpha')]), { status: REFUSED })
  await cut()
  for (let round = 0; round < rounds; round++) {
    const backup = round % 3 === 1 && join(disks[0], `${round}.backup`)
    const count = await writeThrough(cluster, `${round}/`, random.between(INCREMENTS_MIN, INCREMENTS_MAX), async () => {
      if (backup) await cluster.json('backup', '--to', backup)
      await cut()
      if (round % 3 === 2) await pause(random.between(300, 3_000)).then(cut)
    })
    if (backup) assert.equal(await cluster.spawn('export', backup).end(DEADLINE_MS), 0, 'The backup is not whole.')
    console.log(`round ${round + 1}: all ${count} acknowledged increments are stored and watched`)
  }

  await cutWithinSnapshots(cluster, cut)

  // A ledger whose new page or snapshot is lost is given up. With neither, the loss shows in the answers.
  const cutWithoutSnapshots = () => cut([])
  await writeThrough(cluster, 'synced/', 100, cutWithoutSnapshots)
  await assert.rejects(
    async () => {
      // The kernel may happen to write its cache back just before one cut.
      for (const attempt of [1, 2, 3]) {
        writeFileSync(noSyncs, '')
        await writeThrough(cluster, `unsynced-${attempt}/`, 100, cutWithoutSnapshots)
      }
    },
    (error) => {
      console.log(`without syncs, the same check must fail: ${error.message}`)
      return error instanceof LostWrites
    },
  )
}

/**
 * Founds a parliament at the level before the latest, lets it rise, and cuts the power when a priest begins a page of
 * the latest format. In odd rounds the cut waits until that page has its name.
 */
async function cutWithinChangeOfFormat({ cluster, cut }, round) {
  await cluster.start()
  const formatsOf = (name, isWanted) => {
    const pages = join(cluster.folderOf(name), 'ledger')
    return readdirSync(pages)
      .filter(isWanted)
      .map((file) => formatOf(join(pages, file)))
  }
  const isPage = (file) => file.endsWith('.page')
  const isWatched = (file) => isPage(file) || (round % 2 === 0 && file === 'blank')
  const hasBegun = () => cluster.names.some((name) => formatsOf(name, isWatched).includes(LATEST_LEVEL))
  const latestFormats = () => cluster.names.map((name) => Math.max(...formatsOf(name, isPage)))
  const rising = [...FLAGS, '--hold-level', `${LATEST_LEVEL}`]
  let atCut = []
  const count = await writeThrough(cluster, 'format/', INCREMENTS_MIN, async () => {
    assert(!hasBegun(), 'A page has the latest format while the level is held.')
    await cut(rising)
    for (const end = Date.now() + DEADLINE_MS; !hasBegun(); await nextIteration())
      assert(Date.now() < end, 'No page gets the latest format.')
    await cut(rising)
    atCut = latestFormats()
  })
  await eventually('all pages of the latest format', () => Math.min(...latestFormats()) === LATEST_LEVEL, DEADLINE_MS)
  await cluster.stop('SIGKILL')
  console.log(`a cut at formats ${atCut.join(', ')}: all ${count} acknowledged increments are stored and watched`)
}

/** @returns the format in a page's header; 0 if there is none, or the file has just been renamed */
function formatOf(path) {
  try {
    const [fd, block] = [openSync(path), Buffer.alloc(BLOCK_BYTES)]
    readSync(fd, block)
    closeSync(fd)
    return readHeader(block)?.format ?? 0
  } catch (error) {
    if (error.code === 'ENOENT') return 0
    throw error
  }
}

/** Cuts the power when a priest has written a part of a snapshot, and when it has loaded a part of one. */
async function cutWithinSnapshots(cluster, cut) {
  const ballast = Array.from({ length: BALLAST_KEYS }, (_, n) => [
    `ballast/${n}`,
    `${n}`.padEnd(BALLAST_VALUE_BYTES, '.'),
  ])
  await (await whenReady(cluster)).putAll(new Map(ballast))
  const folder = join(cluster.folderOf('alpha'), 'snapshots')
  const isPart = (file) =>
    file.endsWith('.writing') && statSync(join(folder, file), { throwIfNoEntry: false })?.size > 1e6
  const moments = {
    saving: () => readdirSync(folder).some(isPart),
    loading: async () => {
      const progress = (await cluster.status('alpha'))?.progress
      return progress?.step === 'loading' && progress.done > 0
    },
  }
  for (const [name, hasCome] of Object.entries(moments)) {
    // The moment is short, so there are several attempts.
    for (let attempt = 1, isWithin = false; !isWithin; attempt++) {
      assert(attempt <= 5, `No cut has met the ${name} of a snapshot.`)
      if (name === 'loading') await cut()
      const occasion =
        name === 'saving'
          ? cluster.citizen().backup().next()
          : cluster.processOf('alpha').says(({ event }) => event === 'hears' || event === 'presides', DEADLINE_MS)
      const over = Promise.allSettled([occasion]).then(() => true)
      do isWithin = await hasCome()
      while (!isWithin && !(await Promise.race([over, pause(2, false)])))
      if (isWithin) await cut()
    }
    const reader = await whenReady(cluster)
    const stored = new Map()
    for await (const { key, value } of reader.list({ prefix: 'ballast/' })) stored.set(key, value)
    assert(
      ballast.every(([key, value]) => stored.get(key) === value),
      `Keys are lost after a cut while ${name}.`,
    )
    await cluster.json('backup', '--to', join(cluster.folder, 'ballast.backup'))
    await cluster.all('agree on a snapshot', ({ snapshot }) => snapshot?.state === 'agreed')
    console.log(`a cut while ${name} a snapshot: all priests have the same state`)
  }
}

/** Calls `cut` under load, after so many increments. @returns how many were acknowledged @throws if one is lost */
async function writeThrough(cluster, prefix, increments, cut) {
  const writer = await whenReady(cluster)
  const events = writer.watch({ prefix })
  const { cursor } = (await events.next()).value
  await events.return()
  const acknowledged = Array(LANES).fill(0)
  const total = () => acknowledged.reduce((sum, count) => sum + count)
  let sent = 0
  const lanes = Promise.allSettled(
    acknowledged.map(async (_, lane) => {
      while (sent++ < SENT_MAX) {
        const padding = writer.put(`padding/${lane}`, 'x'.repeat((sent * 997) % 4_000))
        await Promise.all([padding, writer.increment(prefix + lane).then(() => acknowledged[lane]++)])
      }
    }),
  )
  await eventually('the writes before the cut', () => total() >= increments, DEADLINE_MS)
  await cut()
  await lanes

  const reader = await whenReady(cluster)
  await reader.put(`${prefix}end`, '')
  const stored = await Promise.all(acknowledged.map(async (_, lane) => Number((await reader.get(prefix + lane)).value)))
  for (const [lane, count] of acknowledged.entries()) {
    const finding = `${prefix}${lane}: ${count} increments were acknowledged, and ${stored[lane]} are stored.`
    if (stored[lane] < count) throw new LostWrites(finding)
    assert(stored[lane] <= count + 1, finding)
  }
  assert.deepEqual(await watched(reader, prefix, cursor), stored)
  return total()
}

/** @returns how many increments of each lane a watch gets after the cursor */
async function watched(reader, prefix, after) {
  const counts = Array(LANES).fill(0)
  for await (const event of reader.watch({ prefix }, { after, signal: AbortSignal.timeout(DEADLINE_MS) })) {
    assert.notEqual(event.kind, 'state', 'The watch got the state in place of the changes.')
    for (const { key, value } of event.changes ?? []) {
      if (key === `${prefix}end`) return counts
      assert.equal(Number(value), ++counts[key.slice(prefix.length)], 'The watch skipped or repeated a change.')
    }
  }
}

/** @returns a client, once all priests say that they are ready */
async function whenReady(cluster) {
  const priests = cluster.names.map((name) => cluster.processOf(name))
  await Promise.all(priests.map((priest) => priest.says('listening', DEADLINE_MS)))
  const damaged = priests.filter(({ said }) => said.some(({ event }) => event === 'learner'))
  if (damaged.length > 1) throw new LostWrites(`A majority has given up its ledgers.\n${damaged.join('\n')}`)
  for (const { name, url } of cluster.priests) {
    const priest = cluster.processOf(name)
    const isReady = async () => (await fetch(`${url.replace('wss', 'http')}/ready`).catch(() => null))?.ok === true
    await eventually(`${name} is ready`, isReady, DEADLINE_MS).catch(({ message }) =>
      assert.fail(`${message}\n${priest}`),
    )
  }
  return cluster.citizen(undefined, { deadlineMs: DEADLINE_MS })
}

function skip(lacking) {
  console.log(`the loss of power on ${fs}, for lack of ${lacking}`)
  process.exit(SKIPPED)
}

/** Runs this script again in namespaces of its own. @returns its exit code */
async function inNamespaces() {
  for (const program of ['python3', 'cc']) if (!isOnPath(program)) skip(program)
  if (spawnSync('unshare', [...NAMESPACES, 'true']).status !== 0) skip('the right to mount')
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'parliament-power-')))
  const inner = new Process(['unshare', ...NAMESPACES, ...process.argv, '--inside', folder], { stdio: 'inherit' })
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => inner.kill('SIGKILL'))
  const { code } = await inner.ended
  if (code === 1) console.error(`The images and the logs are in ${folder}.`)
  else rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  return code ?? 130
}

if (values.inside === undefined) process.exitCode = await inNamespaces()
else
  await test(values.inside).catch((failure) => {
    console.error(failure.message)
    process.exitCode = 1
  })
process.exit()
