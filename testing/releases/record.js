// Builds this clone, and writes VERSION-package.tar.gz with its programs for Node and their declarations. With --data
// it instead writes VERSION-data.tar.gz with what they store:
//   node testing/releases/record.js [--data] [--clone BUILT_CLONE] [--port FIRST_OF_FOUR]
// What is expected comes from what was written and acknowledged, not from reading it back.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { LATEST_LEVEL as level } from '@paxon/law'
import { NodeDisk, readLedger } from '@paxon/ledger'

const HERE = import.meta.dirname
const TEXT = { type: 'string' }
const { values: flags } = parseArgs({ options: { data: { type: 'boolean' }, clone: TEXT, port: TEXT } })
const clone = resolve(flags.clone ?? join(HERE, '../..'))
const release = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8')).version
const port = Number(flags.port ?? 22_600)
if (flags.clone === undefined)
  execFileSync(process.execPath, [join(clone, 'scripts/build-package.ts')], { stdio: 'inherit' })

const { Citizen, Priest, found, httpDoor, serve, writeCharter } = await import(
  pathToFileURL(join(clone, 'dist/index.js')).href
)

const NAMES = ['alpha', 'beta', 'gamma']
const DAY_MS = 86_400_000
const VALUES = ['plain', '', 'Παξοί 🏛', 'two\nlines\r\n', '"\\', 'nul\0', '{"Παξοί":"🏛"}'.repeat(20)]
/** With these options, ledgers are cut after a few thousand decrees. */
const SMALL = { history: 0, snapshotIntervals: { decrees: 4_000 }, pageBytes: 64 * 1024 }
/** The dates of the writes since then must lie between these two. */
const datesSince = (from) => ({ from, to: new Date() })
const folder = mkdtempSync(join(tmpdir(), 'record-'))
const [programs, data] = ['programs', 'data'].map((name) => join(folder, name))

try {
  if (flags.data) await recordData()
  else recordPrograms()
} finally {
  rmSync(folder, { recursive: true, force: true })
}

async function recordData() {
  const expected = await storeKeys()
  for (const store of [storeDefinedLaw, storeCharter, storeChangedLaw, storeMigratedLaw, storeAccounts])
    Object.assign(expected, await store())
  writeFileSync(join(data, 'expected.json'), JSON.stringify(expected, null, 2))
  // Tests draw an authority of their own, since one that was stored would expire.
  pack(data, `${release}-data.tar.gz`, 'lock', 'blank', 'ca.key', 'ca.crt')
}

function pack(from, name, ...without) {
  const plain = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner']
  const excluded = without.map((file) => `--exclude=${file}`)
  execFileSync('tar', [...plain, ...excluded, '-I', 'gzip -9n', '-cf', join(HERE, name), '-C', from, '.'])
  console.log(`testing/releases/${name}`)
}

function recordPrograms() {
  const wanted = ['package.json', 'bin/*.js', 'dist/*.js', 'dist/entries/*.js', 'dist/types/**/*.{ts,json}']
  for (const path of globSync(wanted, { cwd: clone })) cpSync(join(clone, path), join(programs, path))
  pack(programs, `${release}-package.tar.gz`)
}

/** Starts an island, which is founded if it is new, and ends it after `use`. */
async function withIsland(island, options, use) {
  const words = ['god', '--listen', `127.0.0.1:${port}`, '--found', NAMES.join(), '--json']
  if (options.secret !== undefined) words.push('--secret-file', join(data, `${island}.secret`))
  const program = join(clone, 'bin/paxon.js')
  const god = spawn(process.execPath, [program, ...words], { stdio: ['ignore', 'pipe', 'ignore'] })
  const priests = NAMES.map((name, index) => {
    const listen = { host: '127.0.0.1', port: port + 1 + index }
    return new Priest({ ...SMALL, ...options, name, dir: join(data, island), listen, god: [`ws://127.0.0.1:${port}`] })
  })
  try {
    await once(createInterface(god.stdout), 'line')
    await Promise.all(priests.map((priest) => priest.enter()))
    await Promise.all(priests.map((priest) => priest.ready({ deadlineMs: 120_000 })))
    const citizen = new Citizen({ at: priests[0], deadlineMs: 120_000 })
    const stored = await use(citizen, (write) => untilCut(priests, write)).finally(() => citizen.close())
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

/** Adds leases, locks, counters and limits. The tokens of locks are noted in `tokens`, and limits in `prefixes`. */
async function writeAll(citizen, part, { keys, tokens, prefixes }) {
  await writeKeys(citizen, part, keys)
  const { decree } = await citizen.transact({
    if: [{ key: `${part}/swapped`, below: 3 }],
    ifRanges: [{ prefix: `${part}/none/`, count: 0, newest: 0 }],
    then: [{ put: `${part}/transacted`, value: '3' }],
  })
  keys[`${part}/transacted`] = { value: '3', version: decree }
  const lease = await citizen.lease({ ttlMs: DAY_MS })
  await citizen.put(`${part}/leased`, '', { lease })
  keys[`${part}/leased`] = { value: '4', version: (await citizen.update(`${part}/leased`, () => '4')).version }
  for (const mode of ['exclusive', 'shared'])
    tokens[`${part}/${mode}`] = (await citizen.acquire(`${part}/${mode}`, { ttlMs: DAY_MS, value: 'ada', mode })).token
  keys[`${part}/due`] = { value: '5', version: (await citizen.put(`${part}/due`, '5', { ttlMs: DAY_MS })).version }
  keys[`${part}/counted`] = { value: '1', version: (await citizen.increment(`${part}/counted`)).version }
  const prefix = `${part}/full/`
  await citizen.limitPrefix(prefix, 1)
  await assert.rejects(citizen.put(`${prefix}key`, '6'), { code: 'REFUSED_BY_LAW' })
  prefixes.push({ prefix, limitBytes: 1 })
}

/** Counts over HTTP with an `Idempotency-Key`, and notes in `repeats` what the same request must answer later. */
async function countOnce(key, { keys, repeats }) {
  const request = { method: 'POST', headers: { 'Idempotency-Key': key }, body: JSON.stringify({ key }) }
  const answer = await (await fetch(`http://127.0.0.1:${port + 1}/v1/increment`, request)).json()
  keys[key] = { value: '1', version: answer.version }
  repeats.push({ request, answer })
}

/** Takes a lock over HTTP with an `Idempotency-Key`, and notes its token in `tokens`. */
async function lockOnce(name, { tokens }) {
  const body = JSON.stringify({ name, ttlMs: DAY_MS, value: 'ada' })
  const request = { method: 'POST', headers: { 'Idempotency-Key': name }, body }
  const answer = await fetch(`http://127.0.0.1:${port + 1}/v1/lock`, request)
  assert.equal(answer.status, 200)
  tokens[name] = (await answer.json()).token
}

/** Repeats a write until every priest has a snapshot and has cut its ledger. */
async function untilCut(priests, write) {
  while (priests.some((priest) => priest.status().keptFrom <= 100))
    await Promise.all(Array.from({ length: 500 }, write))
}

/** Waits until the ledger of alpha says that these writes have passed, since `history` shows no others. */
async function untilRecorded(island, keys) {
  const last = Math.max(...Object.values(keys).map(({ version }) => version ?? 0))
  const signal = AbortSignal.timeout(120_000)
  while (readLedger(new NodeDisk(), join(data, island, 'alpha')).durableState.writtenTo < last)
    await setTimeout(50, null, { signal })
}

function storeKeys() {
  const island = `level-${level}`
  return withIsland(island, { http: httpDoor }, async (citizen, untilCut) => {
    const from = new Date()
    const state = { keys: {}, tokens: {}, prefixes: [], repeats: [] }
    await writeAll(citizen, 'in-snapshot', state)
    await countOnce('in-snapshot/once', state)
    await untilCut(() => citizen.put('churn', ''))
    await writeFile(join(data, `${island}.backup`), citizen.backup())
    const inBackup = structuredClone(state)
    await writeAll(citizen, 'in-ledger', state)
    await lockOnce('in-ledger/over-http', state)
    await countOnce('in-ledger/once', state)
    await untilRecorded(island, state.keys)
    return { [island]: { ...state, dates: datesSince(from) }, [`${island}.backup`]: inBackup }
  })
}

/** An island with the main secret in `accounts.secret`, and a backup of it. */
function storeAccounts() {
  const secret = 'the main secret of the stored accounts'
  writeFileSync(join(data, 'accounts.secret'), secret)
  return withIsland('accounts', { secret }, async (citizen, untilCut) => {
    const state = { keys: {}, tokens: {}, accounts: [], removed: [] }
    await writeAccounts(secret, 'in-snapshot', state)
    await untilCut(() => citizen.put('churn', ''))
    await writeFile(join(data, 'accounts.backup'), citizen.backup())
    const inBackup = structuredClone(state)
    await writeAccounts(secret, 'in-ledger', state)
    await untilRecorded('accounts', state.keys)
    const pages = join(data, 'accounts/alpha/ledger')
    const isChained = (page) => page.isFile() && readFileSync(join(pages, page.name)).includes('"after"')
    assert(readdirSync(pages, { withFileTypes: true }).some(isChained), 'no update was chained')
    return { accounts: state, 'accounts.backup': inBackup }
  })
}

/** Removes one account, and leaves another with limits and two secrets. Its client makes a chain of updates. */
async function writeAccounts(mainSecret, name, { keys, accounts, removed }) {
  const connect = (secret) => new Citizen({ at: `ws://127.0.0.1:${port + 1}`, secret, deadlineMs: 120_000 })
  const admin = connect(mainSecret)
  removed.push((await admin.accounts.add(`removed-${name}`, { read: [''] })).secret)
  await admin.accounts.remove(`removed-${name}`)
  const settings = { read: ['cfg/'], write: [`${name}/`], rate: 1_000, bandwidth: 1_048_576, operate: true }
  const secrets = [(await admin.accounts.add(name, settings)).secret, (await admin.accounts.rotate(name)).secret]
  accounts.push({ name, ...settings, secrets })
  const [service, key] = [connect(secrets[0]), `${name}/chained`]
  await service.put(key, '')
  const updates = await Promise.all([...'abcdefgh'].map((letter) => service.update(key, (old) => old + letter)))
  keys[key] = { value: 'abcdefgh', version: updates.at(-1).version }
  for (const each of [admin, service]) each.close()
}

async function storeDefinedLaw() {
  const { default: law } = await import('./accounts-law.js')
  return await withIsland('defined-law', { law }, async (citizen, untilCut) => {
    const balances = {}
    const add = async (name, amount) => {
      await citizen.law().commands.add(name, amount)
      balances[name] = (balances[name] ?? 0) + amount
    }
    await add('in-snapshot', 7)
    await untilCut(() => add('churn', 1))
    await add('in-ledger', 8)
    await assert.rejects(add('in-ledger', -9), { code: 'REFUSED_BY_LAW' })
    return { 'defined-law': balances }
  })
}

/** Starts an island with one account, replaces its law by that of `file` in a pause, and ends it after `use`. */
async function withNextLaw(island, file, use) {
  const [before, after] = await Promise.all([import('./accounts-law.js'), import(file)])
  await withIsland(island, { law: before.default, history: 'all' }, async (citizen) => {
    assert.equal(await citizen.law().commands.add('before', 7), 7)
    await citizen.pauseLaw()
  })
  return await withIsland(island, { law: after.default, history: 'all' }, async (citizen) => {
    await citizen.resumeLaw()
    return await use(citizen)
  })
}

/** An island whose law was edited, with calls of both laws in its ledgers, and a backup of it. */
function storeChangedLaw() {
  return withNextLaw('changed-law', './edited-accounts-law.js', async (citizen) => {
    const { add, open } = citizen.law().commands
    assert.equal(await add('after', 7), 6)
    await writeFile(join(data, 'changed-law.backup'), citizen.backup())
    await open('opened')
    assert.equal(await add('after', 7), 12)
    return { 'changed-law.backup': { before: 7, after: 6 }, 'changed-law': { before: 7, after: 12, opened: 0 } }
  })
}

/** An island whose state was migrated to revision 2, and a backup of it. */
function storeMigratedLaw() {
  return withNextLaw('migrated-law', './migrated-accounts-law.js', async (citizen) => {
    await writeFile(join(data, 'migrated-law.backup'), citizen.backup())
    assert.equal(await citizen.law().commands.add('after', 1), 100)
    return { 'migrated-law.backup': { before: 700 }, 'migrated-law': { before: 700, after: 100 } }
  })
}

/** A charter with one founder, and the folder `served` of that priest. */
async function storeCharter() {
  const [charter, host] = [join(data, 'charter'), `127.0.0.1:${port}`]
  await writeCharter({ charter, hosts: [host] })
  const member = await serve({ charter, host, dir: join(data, 'served') })
  try {
    const { parliament } = await found({ charter })
    const [keys, from] = [{}, new Date()]
    await writeKeys(member.citizen, 'served', keys)
    await untilRecorded('served', keys)
    return { served: { parliament, keys, dates: datesSince(from) } }
  } finally {
    await member.leave()
  }
}
