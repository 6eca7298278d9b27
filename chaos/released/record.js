// Lets a release store islands and a backup, for packages/parliament/test/processes/stored-data.test.ts:
//   node chaos/released/store-data.js BUILT_CLONE ARCHIVE.tar.gz [PORT]
// What is expected comes from what was written and acknowledged, not from reading it back.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'

const [clone, archive] = process.argv.slice(2, 4).map((path) => resolve(path))
const port = Number(process.argv[4] ?? 22_600)
const load = (name) => import(pathToFileURL(join(clone, 'packages', name, 'dist/index.js')).href)
const { Citizen } = await load('citizen')
const { Priest } = await load('priest')

const NAMES = ['alpha', 'beta', 'gamma']
const DAY_MS = 86_400_000
const VALUES = ['plain', '', 'Παξοί 🏛', 'two\nlines\r\n', '"\\', 'nul\0']
const folder = mkdtempSync(join(tmpdir(), 'store-data-'))

/** Founds an island whose priests support this feature level, and ends it after `use`. */
async function withIsland(level, options, use) {
  const words = ['god', '--listen', `127.0.0.1:${port}`, '--found', NAMES.join(), '--json']
  const program = join(clone, 'packages/parliament/bin/parliament.js')
  const god = spawn(process.execPath, [program, ...words], { stdio: ['ignore', 'pipe', 'ignore'] })
  const priests = NAMES.map((name, index) => {
    const listen = { host: '127.0.0.1', port: port + 1 + index }
    const dir = join(folder, `level-${level}`)
    return new Priest({ ...options, name, dir, listen, god: [`ws://127.0.0.1:${port}`], latestLevel: level })
  })
  try {
    await once(createInterface(god.stdout), 'line')
    await Promise.all(priests.map((priest) => priest.enter()))
    await Promise.all(priests.map((priest) => priest.ready({ deadlineMs: 120_000 })))
    const citizen = new Citizen({ at: priests[0], deadlineMs: 120_000 })
    const stored = await use(citizen, priests).finally(() => citizen.close())
    for (const priest of priests) assert.equal(priest.status().level, level)
    return stored
  } finally {
    await Promise.all(priests.map((priest) => priest.leave({ all: true })))
    god.kill()
    await once(god, 'close')
  }
}

/** Writes keys that begin with `part`, and notes in `keys` what `get` must answer. */
async function writeKeys(citizen, part, keys) {
  for (const [index, value] of VALUES.entries()) {
    const key = `${part}/${index}/${value}`
    keys[key] = { value, version: (await citizen.put(key, value)).version }
  }
  await citizen.put(`${part}/deleted`, '1')
  await citizen.delete(`${part}/deleted`)
  keys[`${part}/deleted`] = { value: null, version: null }
  const { version } = await citizen.cas(`${part}/swapped`, { ifAbsent: true, to: '2' })
  keys[`${part}/swapped`] = { value: '2', version }
}

/** Adds what level 3 has: a transaction, a lease with a key, and a lock, whose token is noted in `tokens`. */
async function writeAll(citizen, part, { keys, tokens }) {
  await writeKeys(citizen, part, keys)
  const { decree } = await citizen.transact({ then: [{ put: `${part}/transacted`, value: '3' }] })
  keys[`${part}/transacted`] = { value: '3', version: decree }
  const lease = await citizen.lease({ ttlMs: DAY_MS })
  keys[`${part}/leased`] = { value: '4', version: (await citizen.put(`${part}/leased`, '4', { lease })).version }
  tokens[`${part}/lock`] = (await citizen.acquire(`${part}/lock`, { ttlMs: DAY_MS, value: 'ada' })).token
}

try {
  const expected = {}
  await withIsland(2, {}, async (citizen) => {
    expected['level-2'] = { keys: {}, tokens: {} }
    await writeKeys(citizen, 'in-ledger', expected['level-2'].keys)
  })
  await withIsland(
    3,
    { history: 0, snapshotIntervals: { decrees: 4_000 }, pageBytes: 64 * 1024 },
    async (citizen, priests) => {
      const state = { keys: {}, tokens: {} }
      await writeAll(citizen, 'in-snapshot', state)
      while (priests.some((priest) => priest.status().keptFrom <= 100))
        await Promise.all(Array.from({ length: 500 }, () => citizen.put('churn', '')))
      await writeFile(join(folder, 'level-3.backup'), citizen.backup())
      expected['level-3.backup'] = structuredClone(state)
      await writeAll(citizen, 'in-ledger', state)
      expected['level-3'] = state
    },
  )
  writeFileSync(join(folder, 'expected.json'), JSON.stringify(expected, null, 2))
  const plain = [
    '--sort=name',
    '--mtime=@0',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '--exclude=lock',
    '--exclude=blank',
  ]
  execFileSync('tar', [...plain, '-I', 'gzip -9n', '-cf', archive, '-C', folder, '.'])
} finally {
  rmSync(folder, { recursive: true, force: true })
}
