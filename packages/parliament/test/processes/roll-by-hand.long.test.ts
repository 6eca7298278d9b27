import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import type { RollStatus } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import type { Process } from '../../../../testing/processes/process.js'
import { LAST, THIS_BUILD, unpack } from '../../../../testing/processes/releases.js'

/** Changes of the roll with gods and priests that are started one by one, as in containers. */

const island = new Cluster({ mode: 'up' })
const inFolder = (name: string) => join(island.folder, name)
const secret = ['--secret-file', inFolder('secret')]
const priests = new Map<string, { readonly process: Process; readonly url: string }>()
/** An address at which no priest answers. */
const nowhere = createServer((socket) => socket.destroy())
let god: Process
let godAt = '127.0.0.1:0'
let parliament: unknown

async function startGod(...flags: readonly string[]): Promise<void> {
  god = island.spawn('god', '--listen', godAt, ...secret, ...flags)
  godAt = new URL(`${(await god.says('listening')).god}`).host
}

async function restartGod(...flags: readonly string[]): Promise<void> {
  god.kill('SIGKILL')
  await god.end()
  await startGod(...flags)
}

async function start(name: string, { flags = secret, dir = island.dir, release = THIS_BUILD } = {}): Promise<Process> {
  island.release = release
  const words = ['--name', name, '--dir', dir, '--god', `ws://${godAt}`, '--listen', '127.0.0.1:0']
  const process = island.spawn('priest', ...words, ...flags)
  island.release = THIS_BUILD
  priests.set(name, { process, url: `${(await process.says('listening')).citizens}` })
  return process
}

async function stop(name: string): Promise<void> {
  priests.get(name)?.process.kill('SIGKILL')
  await priests.get(name)?.process.end()
}

const ask = (name: string, ...words: readonly string[]) =>
  run(...words, '--at', priests.get(name)?.url ?? '', ...secret)

beforeAll(async () => {
  for (const name of ['secret', 'other secret']) writeFileSync(inFolder(name), randomBytes(32).toString('hex'))
  await once(nowhere.listen(0, '127.0.0.1'), 'listening')
  await startGod('--found', 'alpha')
  await start('alpha')
  parliament = (await god.says('founded')).parliament
})

afterAll(async () => {
  await island.remove()
  nowhere.close()
})

test('a change waits for newcomers that do not fit, says why, holds up no write, and is cancelled', async () => {
  unpack('2527c30-islands.tar.gz', inFolder('foreign'))
  const law = resolve(__dirname, '../../../../testing/law/bytes-bank.js')
  const advertised = `ws://127.0.0.1:${(nowhere.address() as AddressInfo).port}`
  const reasons = {
    beta: /is not accepted \(.*parliament [0-9a-f]{32}/,
    gamma: /has not come/,
    delta: /is not accepted \(.*bank/,
    epsilon: /is not accepted \(.*(?:version|level|release)/,
    zeta: /cannot be reached \(/,
    eta: /has not come/,
  }
  // Two are started before the command, and the others after it.
  await Promise.all([
    start('beta', { dir: inFolder('foreign/key-value') }),
    start('epsilon', { release: LAST.release }),
  ])
  const at = ['--at', priests.get('alpha')?.url ?? '', ...secret]
  const change = island.spawn('roll', 'add', ...Object.keys(reasons), ...at)
  await change.logs(({ text }) => /the change waits: .*eta has not come/.test(`${text}`))
  const [gamma] = await Promise.all([
    start('gamma', { flags: ['--secret-file', inFolder('other secret')] }),
    start('delta', { flags: [...secret, '--law', law] }),
    start('zeta', { flags: [...secret, '--advertise', advertised] }),
  ])
  await gamma.says('god unproved')
  let whys: Record<string, string> = {}
  await eventually('all reasons', async () => {
    const { unready } = (await ask('alpha', 'roll')).said[0] as unknown as RollStatus
    whys = Object.fromEntries(unready.map(({ name, why }) => [name, why]))
    return Object.entries(reasons).every(([name, reason]) => reason.test(whys[name] ?? '')) || null
  }).catch((cause) => Promise.reject(new Error(JSON.stringify(whys, null, 2), { cause })))
  expect(await ask('alpha', 'decree', 'put', 'colour', 'blue')).toMatchObject({ code: 0 })
  expect(await ask('alpha', 'roll', 'cancel')).toMatchObject({ said: [{ cancelled: true, wanted: ['alpha'] }] })
  expect(await change.end()).toBe(1)
})

test('they get their seats once they are started with another folder, the right law and this release', async () => {
  await Promise.all(['beta', 'gamma', 'delta', 'epsilon', 'zeta'].map(stop))
  const names = ['beta', 'delta', 'epsilon']
  await Promise.all(names.map((name) => start(name)))
  expect(await ask('alpha', 'roll', 'add', ...names)).toMatchObject({ code: 0, said: [{ seats: { length: 4 } }] })
})

test('a god with the name of long ago founds no second parliament when that priest has lost its disk, and warns', async () => {
  await stop('alpha')
  rmSync(join(island.dir, 'alpha'), { recursive: true })
  await Promise.all([restartGod('--found', 'alpha'), start('alpha')])
  expect(await god.says('founded')).toMatchObject({ parliament })
  expect(await god.logs('other roll')).toMatchObject({ unnamed: ['beta', 'delta', 'epsilon'] })
  expect(await ask('beta', 'roll', 'remove', 'alpha')).toMatchObject({ code: 0, said: [{ seats: { length: 3 } }] })
  await stop('alpha')
})

test('a god with the new names joins, though none of them is a founder', async () => {
  await restartGod('--found', 'beta,delta,epsilon')
  expect(await god.says('founded')).toMatchObject({ parliament })
})

test('a god without --found lets priests find each other that have all moved, and brings a newcomer in', async () => {
  const names = ['beta', 'delta', 'epsilon']
  await Promise.all(names.map(stop))
  await restartGod()
  await Promise.all([...names, 'theta'].map((name) => start(name)))
  const replaced = await ask('beta', 'roll', 'replace', 'beta', 'theta')
  expect(replaced).toMatchObject({ code: 0, said: [{ wanted: ['delta', 'epsilon', 'theta'] }] })
  expect(await ask('theta', 'inquire', 'colour')).toMatchObject({ said: [{ value: 'blue' }] })
})
