import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { freePorts } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import { Load } from './load.ts'

/**
 * Follows CHANGELOG.md, "Change over to a charter", under load. A call that fails ends the load with its
 * error.
 */

const MAKE_CERTIFICATES = join(__dirname, '../../../../testing/make-certificates.sh')
const NAMES = ['alpha', 'beta', 'gamma'] as const

let island: Cluster
let hosts: readonly string[]
let citizen: Citizen
let load: Load
const running = new Map<string, Process>()
const file = (...path: string[]) => join(island.folder, ...path)
const withCharter = () => ['--charter', file('charter')]

beforeEach(() => {
  island = new Cluster({ mode: 'up' })
})
afterEach(async () => {
  await island.remove()
  citizen.close()
})

function connect(to: Citizen): void {
  citizen = to
  load = new Load(citizen)
}

async function stop(name: string): Promise<void> {
  running.get(name)?.kill('SIGTERM')
  expect(await running.get(name)?.end()).toBe(0)
}

const isReady = (host = '') =>
  eventually(`${host} is ready`, async () => {
    const response = await fetch(`http://${host.split('=')[1]}/ready`).catch(() => null)
    return response?.ok || null
  })

/** Founds a parliament with `god` and `priest`, puts it under load, and does the first two steps. */
async function begin(hasTls: boolean): Promise<void> {
  const [god, ...addresses] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`)
  hosts = NAMES.map((name, at) => `${name}=${addresses[at]}`)
  const secret = randomBytes(32).toString('hex')
  writeFileSync(file('secret'), `${secret}\n`)
  if (hasTls) execFileSync(MAKE_CERTIFICATES, [file('tls'), 'all'])
  const tls = Object.entries({ cert: 'tls.crt', key: 'tls.key', ca: 'ca.crt' })
  const flags = ['--secret-file', file('secret')]
  if (hasTls) flags.push(...tls.flatMap(([flag, name]) => [`--tls-${flag}`, file('tls', 'all', name)]))
  running.set('god', island.spawn('god', '--found', NAMES.join(), '--listen', `${god}`, ...flags))
  flags.push('--dir', island.dir, '--god', `ws://${god}`)
  for (const [at, name] of NAMES.entries())
    running.set(name, island.spawn('priest', '--name', name, '--listen', `${addresses[at]}`, ...flags))
  const at = addresses.map((address) => `${hasTls ? 'wss' : 'ws'}://${address}`)
  const trust = hasTls ? { tls: { ca: readFileSync(file('tls', 'ca.crt')) } } : {}
  connect(new Citizen({ at, secret, deadlineMs: 60_000, ...trust }))
  await citizen.put('from before', 'kept')
  expect(await run('init', '--secret-file', file('secret'), ...withCharter(), ...hosts)).toMatchObject({ code: 0 })
  await stop('god')
}

async function serveEach(...flags: readonly string[]): Promise<void> {
  for (const [at, name] of NAMES.entries()) {
    await stop(name)
    running.set(name, island.spawn('serve', ...withCharter(), '--dir', island.dir, '--host', `${hosts[at]}`, ...flags))
    await isReady(hosts[at])
    await load.more(20)
  }
}

async function giveClientsTheUrl(): Promise<void> {
  const { said } = await run('url', ...withCharter())
  await load.stop()
  citizen.close()
  connect(await Citizen.connect(`${said[0]?.url}`, { deadlineMs: 60_000 }))
  await load.more(20)
}

async function expectNothingLost(): Promise<void> {
  await load.stop()
  expect(await citizen.get('from before')).toMatchObject({ value: 'kept' })
  const { said } = await run('status', ...withCharter())
  const asBefore = { url: expect.stringMatching(/^wss:/), incarnation: 1, state: 'legislator' }
  expect(said).toMatchObject(NAMES.map(() => asBefore))
}

test('a plain parliament changes over priest by priest', async () => {
  await begin(false)
  await serveEach('--allow-plain')
  await giveClientsTheUrl()
  await serveEach()
  await expectNothingLost()
})

test('one with TLS does so without a plain connection, and leaves its old authority behind', async () => {
  await begin(true)
  const [ca, own] = [file('charter', 'ca.crt'), readFileSync(file('charter', 'ca.crt'))]
  appendFileSync(ca, readFileSync(file('tls', 'ca.crt')))
  copyFileSync(ca, file('tls', 'all', 'ca.crt'))
  for (const name of NAMES) await running.get(name)?.says('files changed')
  await giveClientsTheUrl()
  await serveEach()
  writeFileSync(ca, own)
  await giveClientsTheUrl()
  await expectNothingLost()
})
