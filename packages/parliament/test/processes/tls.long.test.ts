import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, cpSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { Citizen } from '@paxon/citizen'
import type { PriestStatus } from '@paxon/wire'
import { DEADLINE_MS, eventually, soon } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM, run, runShort } from '../../../../testing/processes/command-server.ts'
import { type Json, ownEnvironment, type Process } from '../../../../testing/processes/process.js'
import { samplesOf } from '../../../../testing/scrape.ts'
import { Load } from './load.ts'
import { RecordingProxy } from './recording-proxy.ts'

/**
 * Follows docs/operations/SECURITY.md, "TLS", with one parliament, from test to test. All connections lead through
 * proxies that record them.
 */

const SCRIPT = join(__dirname, '../../../../testing/make-certificates.sh')
const PRIESTS = ['alpha', 'beta', 'gamma'] as const
const ALL = [...PRIESTS, 'god'] as const
type Who = (typeof ALL)[number]

const island = new Cluster({ mode: 'up' })
const file = (...path: string[]) => join(island.folder, ...path)
const secret = randomBytes(32).toString('hex')
const withSecret = ['--secret-file', file('secret')]
const withCa = ['--tls-ca', file('clients.crt')]
const proxy = () => new RecordingProxy()
const proxies = { alpha: proxy(), beta: proxy(), gamma: proxy(), god: proxy() }
const { alpha, beta, god } = proxies
const running = new Map<Who, Process>()
const started: Process[] = []
const citizens: Citizen[] = []
let client: Citizen
let load: Load

const isEvent = (name: string) => (line: Json) => line.event === name
const makeCertificate = (folder: string, who: Who) => execFileSync(SCRIPT, [file(folder), who])
const filesOf = (who: Who) =>
  Object.entries({ cert: 'tls.crt', key: 'tls.key', ca: 'ca.crt' }).flatMap(([flag, name]) => [
    `--tls-${flag}`,
    file('tls', who, name),
  ])

/** @returns the address that it says it has */
async function start(who: Who, ...flags: readonly string[]): Promise<unknown> {
  const words =
    who === 'god'
      ? ['god', '--found', PRIESTS.join()]
      : [
          'priest',
          '--name',
          who,
          '--dir',
          island.dir,
          '--god',
          `ws://${god.at}`,
          '--advertise',
          `ws://${proxies[who].at}`,
        ]
  const command = island.spawn(...words, '--listen', '127.0.0.1:0', ...withSecret, ...flags)
  running.set(who, command)
  started.push(command)
  const listening = await command.says('listening')
  proxies[who].target = Number(command.said.find(isEvent('entered'))?.port ?? new URL(`${listening.god}`).port)
  return listening.peer ?? listening.god
}

const ready = (who: Who) =>
  eventually(`${who} is ready`, async () => (await fetch(`http://${proxies[who].at}/ready`)).ok || null)

async function restart(who: Who, ...flags: readonly string[]): Promise<unknown> {
  running.get(who)?.kill('SIGTERM')
  await running.get(who)?.end()
  proxies[who].target = null
  const address = await start(who, ...flags)
  if (who !== 'god') await ready(who)
  await load.more(20)
  return address
}

function citizenAt(scheme: string, names: readonly Who[]): Citizen {
  const at = names.map((name) => `${scheme}://${proxies[name].at}`)
  const citizen = new Citizen({ at, secret, tls: { ca: readFileSync(file('clients.crt')) }, deadlineMs: DEADLINE_MS })
  citizens.push(citizen)
  return citizen
}

const capture = () => Buffer.concat(ALL.map((who) => proxies[who].takeCapture())).toString('latin1')

/** Writes a value and reads it back. @returns whether that was seen on the way */
async function isValueSeen(): Promise<boolean> {
  const value = randomBytes(1_000).toString('hex')
  capture()
  await client.put('marked', value)
  expect(await client.get('marked')).toMatchObject({ value })
  const seen = capture()
  // To the president, to another priest, and back.
  expect(seen.length).toBeGreaterThan(3 * value.length)
  return seen.includes(value.slice(0, 16))
}

/** Its log, without what it had at the time of this call. */
function logFromNow(who: Who): () => readonly Json[] {
  const log = running.get(who)?.[who === 'god' ? 'logged' : 'said'] ?? []
  const { length } = log
  return () => log.slice(length)
}

/** Changes files, and waits until all have logged an event because of that. */
async function allLog(event: string, change: (who: Who) => unknown): Promise<void> {
  const logs = ALL.map(logFromNow)
  for (const who of ALL) change(who)
  await eventually(`all log ${event}`, () => logs.every((log) => log().some(isEvent(event))) || null)
}

const program = async (name: string, ...words: string[]) => {
  const ended = promisify(execFile)(name, words, { timeout: DEADLINE_MS })
  ended.child.stdin?.end()
  return (await ended).stdout
}
const curl = (who: Who, path: string, ...words: string[]) =>
  program(
    'curl',
    '-sS',
    '--noproxy',
    '*',
    '--cacert',
    file('clients.crt'),
    `https://${proxies[who].at}${path}`,
    ...words,
  )

async function certificateShownBy(who: Who): Promise<string> {
  const check = ['-CAfile', file('clients.crt'), '-verify_return_error', '-verify_ip', '127.0.0.1']
  return String(new X509Certificate(await program('openssl', 's_client', '-connect', proxies[who].at, ...check)))
}

beforeAll(async () => {
  writeFileSync(file('secret'), secret)
  for (const who of ALL) makeCertificate('tls', who)
  copyFileSync(file('tls', 'ca.crt'), file('clients.crt'))
  await Promise.all(ALL.map((who) => proxies[who].open()))
  await Promise.all(ALL.map((who) => start(who)))
  await Promise.all(PRIESTS.map(ready))
})

afterAll(async () => {
  for (const citizen of citizens) citizen.close()
  await island.remove()
  for (const who of ALL) proxies[who].close()
})

test('without TLS anybody on the way sees a value, and wss:// is told what is missing', async () => {
  client = citizenAt('ws', PRIESTS)
  load = new Load(client)
  expect(await isValueSeen()).toBe(true)
  const refusal = { code: 'UNREACHABLE', outcome: 'none', message: expect.stringMatching(/^wss:.*no TLS.*--tls-cert/) }
  await expect(citizenAt('wss', PRIESTS).get('marked')).rejects.toMatchObject(refusal)
})

test('under load all get their files, and a client with wss:// follows the president without a plain connection', async () => {
  for (const who of ALL) expect(await restart(who, ...filesOf(who), '--allow-plain')).toMatch(/^ws:/)
  await load.stop()
  const { president } = await client.status()
  client.close()
  capture()
  const [follower = 'alpha'] = PRIESTS.filter((name) => name !== president)
  client = citizenAt('wss', [follower])
  load = new Load(client)
  const isAtPresident = ({ name, president }: PriestStatus) => name === president
  await eventually('the client is at the president', async () => isAtPresident(await client.status()) || null)
  const { said } = await run('status', '--at', `wss://${proxies[follower].at}`, ...withSecret, ...withCa)
  expect(said.map(({ name }) => name)).toEqual(PRIESTS)
  expect(capture()).not.toContain('GET /citizen')
})

test('under load all drop --allow-plain, and no value is seen any more', async () => {
  const page = ['--chamber', `https://${god.at}`]
  for (const who of ALL) expect(await restart(who, ...filesOf(who), ...(who === 'god' ? page : []))).toMatch(/^wss:/)
  expect(await isValueSeen()).toBe(false)
})

test('curl, openssl and the commands connect', async () => {
  const own = readFileSync(file('tls', 'alpha', 'tls.crt'), 'utf8')
  expect(await certificateShownBy('alpha')).toBe(own)
  const end = Date.parse(new X509Certificate(own).validTo) / 1_000
  expect(samplesOf(await curl('alpha', '/metrics'))).toMatchObject({ paxon_certificate_end_seconds: end })
  const priests = PRIESTS.map((name) => ({ name, url: `wss://${proxies[name].at}` }))
  const listed = async () => JSON.parse(await curl('god', '/parliament.json')).priests
  await eventually('god has met all', async () => (await listed()).length === PRIESTS.length || null)
  expect(await listed()).toEqual(priests)
  const at = ['--at', `wss://${beta.at}`, ...withSecret, ...withCa]
  expect(await run('inquire', 'marked', ...at)).toMatchObject({ code: 0 })
  expect(await run('present', 'beta', '--god', `wss://${god.at}`, ...withSecret, ...withCa)).toMatchObject({ code: 0 })
})

test('the door for HTTP answers over https alone, also with a large value and a stream, and nothing is seen', async () => {
  const token = `${(await run('token', ...withSecret)).said[0]?.token}`
  const bearer = ['-H', `Authorization: Bearer ${token}`]
  const value = randomBytes(100_000).toString('hex')
  writeFileSync(file('value'), value)
  capture()
  const { decree } = JSON.parse(await curl('alpha', '/v1/keys/door', ...bearer, '-T', file('value')))
  expect(await curl('beta', '/v1/keys/door', ...bearer)).toBe(value)
  const options = { ca: readFileSync(file('clients.crt')), headers: { authorization: `Bearer ${token}` } }
  const stream = get(`https://${beta.at}/v1/watch?key=door&after=${decree}`, options)
  const [response] = await soon('the head of a stream', once(stream, 'response'))
  const lines: string[] = []
  createInterface({ input: response }).on('line', (line) => lines.push(line))
  await client.put('door', 'streamed')
  await eventually('the change', () => lines.find((line) => line.includes('streamed')) ?? null)
  response.destroy()
  expect(capture()).not.toMatch(new RegExp(`${token.slice(0, 16)}|${value.slice(0, 16)}|streamed`))

  const plain = await fetch(`http://${alpha.at}/v1/keys/door`, { method: 'DELETE', headers: options.headers })
  expect([plain.status, await plain.text()]).toEqual([400, expect.stringContaining('https://')])
  expect(await client.get('door')).toMatchObject({ value: 'streamed' })
})

test.each([
  ['inquire a --at', 'ws', 'wss://'],
  ['inquire a --at', 'wss', '--tls-ca'],
  ['watch a --at', 'ws', 'wss://'],
  ['status --deadline 20s --at', 'ws', 'wss://'],
  ['absent beta --god', 'ws', 'wss://'],
  ['down --god', 'wss', '--tls-ca'],
])('%s %s:// without an authority says in one sentence: %s', async (words, scheme, advice) => {
  const address = `${scheme}://${(words.endsWith('god') ? god : alpha).at}`
  const { code, stderr } = await runShort({ args: [...words.split(' '), address, ...withSecret], cwd: file() })
  expect({ code, lines: stderr.trim().split('\n') }).toEqual({ code: 1, lines: [expect.stringContaining(advice)] })
})

test('the variable that switches the check of certificates off in Node has no effect', async () => {
  const env = { ...ownEnvironment(), NODE_TLS_REJECT_UNAUTHORIZED: '0' }
  const words = [PROGRAM, 'inquire', 'marked', '--at', `wss://${alpha.at}`, ...withSecret]
  const refusal = { code: 1, stderr: expect.stringContaining('--tls-ca') }
  await expect(promisify(execFile)(process.execPath, words, { env })).rejects.toMatchObject(refusal)
})

test('refound does not take priests for gone that it cannot ask because of TLS', async () => {
  running.get('gamma')?.kill('SIGTERM')
  await running.get('gamma')?.end()
  proxies.gamma.target = null
  const words = ['refound', join(island.dir, 'gamma'), '--dir', file('refounded'), ...withSecret]
  const refusal = async (...flags: string[]) => (await runShort({ args: [...words, ...flags], cwd: file() })).stderr
  expect(await refusal()).toContain('--tls-ca')
  expect(await refusal(...withCa)).toContain('alpha, beta')
  await start('gamma', ...filesOf('gamma'))
  await ready('gamma')
})

test('certificates and authority are exchanged under load, and everybody can connect again', async () => {
  const watch = island.spawn('watch', 'watched', '--at', `wss://${alpha.at}`, ...withSecret, ...withCa)
  await client.put('watched', 'before')
  await watch.says((line) => JSON.stringify(line).includes('before'))
  for (const who of ALL) makeCertificate('next', who)
  const [old, next] = ['tls', 'next'].map((folder) => readFileSync(file(folder, 'ca.crt'), 'utf8'))
  const trust = async (ca: string) => {
    client.setTls({ ca })
    writeFileSync(file('clients.crt'), ca)
    await allLog('files changed', (who) => writeFileSync(file('tls', who, 'ca.crt'), ca))
  }
  const take = (name: string) => (who: Who) => cpSync(file('next', who, name), file('tls', who, name))
  await trust(`${old}${next}`)

  const before = await certificateShownBy('alpha')
  await allLog('files unusable', take('tls.crt'))
  expect(await certificateShownBy('alpha')).toBe(before)
  await allLog('files changed', take('tls.key'))
  await trust(`${next}`)
  for (const who of ALL) expect(await certificateShownBy(who)).toBe(readFileSync(file('next', who, 'tls.crt'), 'utf8'))

  const godsLog = logFromNow('god')
  for (const who of ALL) proxies[who].cut()
  await load.more(100)
  await Promise.all(PRIESTS.map(ready))
  await eventually('god meets all again', () => godsLog().filter(isEvent('priest met')).length >= 3 || null)
  await client.put('watched', 'after')
  await watch.says((line) => JSON.stringify(line).includes('after'))
  await load.stop()
})

test('a priest logs why it cannot connect, and warns of the end of its certificate', async () => {
  const stranger = new Authority()
  const { cert, key } = stranger.issue({ to: 13 })
  writeFileSync(file('stranger.pem'), cert + key)
  const pem = ['--tls-cert', file('stranger.pem'), '--tls-key', file('stranger.pem')]
  const words = ['--name', 'delta', '--dir', island.dir, '--listen', '127.0.0.1:0', '--god', `ws://${god.at}`]
  const delta = island.spawn('priest', ...words, ...withSecret, ...pem)
  await delta.says('certificate ends')
  const failed = { url: `wss://${god.at}`, why: expect.stringContaining('--tls-ca') }
  expect(await delta.says('tls failed')).toMatchObject(failed)
})

test('no log has anything of a key', () => {
  const logs = JSON.stringify(started.map(({ said, logged }) => [said, logged]))
  expect(logs).toContain('files unusable')
  for (const who of ALL)
    for (const line of readFileSync(file('tls', who, 'tls.key'), 'utf8').split('\n'))
      if (line.length > 16) expect(logs).not.toContain(line)
})

describe('a start with files that cannot be used', () => {
  const authority = new Authority()
  const good = authority.issue()
  const saved = (name: string, text: string) => {
    writeFileSync(file(name), text)
    return file(name)
  }
  const flags = ({ cert, key }: typeof good) => ['--tls-cert', saved('a.crt', cert), '--tls-key', saved('a.key', key)]
  const priest = ['priest', '--name', 'zeta', '--listen', '127.0.0.1:0']
  const aGod = ['god', '--listen', '127.0.0.1:0']
  const base64 = Buffer.from(good.key).toString('base64')

  test.each<[string, () => string[]]>([
    ['a.crt.*expired', () => [...priest, ...flags(authority.issue({ from: -2, to: -1 }))]],
    ['a.crt.*expired', () => [...aGod, ...flags(authority.issue({ from: -2, to: -1 }))]],
    ['a.crt.*b.test', () => [...priest, ...flags(good), '--advertise', 'wss://b.test:1']],
    ['a.crt.*c.test', () => [...priest, ...flags(good), '--advertise-citizens', 'ws://c.test:1']],
    ['a.crt.*d.test', () => [...aGod, ...flags(good), '--chamber', 'https://d.test:1']],
    ['--chamber.*https', () => [...aGod, ...flags(good), '--chamber', 'http://127.0.0.1:1']],
    ['a.key.*a.crt', () => [...priest, ...flags({ ...good, key: authority.key })]],
    ['a.crt.*clients.crt', () => [...priest, ...flags(good), ...withCa]],
    ['--tls-key', () => [...priest, ...flags(good).slice(0, 2)]],
    ['--tls-ca missing.*ENOENT', () => ['inquire', 'a', '--tls-ca', 'missing']],
    ['--tls-ca.*PRIVATE KEY', () => ['status', '--tls-ca', saved('a.key', good.key)]],
    ['--tls-key.*path', () => [...priest, `--tls-key=${good.key}`]],
    ['--tls-key.*path', () => [...priest, '--tls-key', base64]],
    ['tls-key', () => [...priest, '--tls-key', good.key]],
  ])('ends with 2 and one sentence that has %s, and nothing of the key', async (cause, words) => {
    const { code, stdout, stderr } = await runShort({ args: words(), cwd: file() })
    expect({ code, stdout, stderr }).toEqual({ code: 2, stdout: '', stderr: expect.stringMatching(`^.*${cause}.*\n$`) })
    for (const part of [good.key.split('\n')[2], base64.slice(120, 140)])
      expect(stderr).not.toContain(part?.slice(0, 20))
  })
})

describe('the script for certificates', () => {
  const script = (...words: string[]) => spawnSync(SCRIPT, [file('my files'), ...words], { encoding: 'utf8' })
  const read = (name: string) => readFileSync(file('my files', 'one', name), 'utf8')

  test('names each host, lets only its user read the keys, and renews with the same key and authority', () => {
    expect(script('one', 'a.test', '10.0.0.1', 'fd00::1', '*.pods.test').status).toBe(0)
    const [cert, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map(read)
    const first = new X509Certificate(`${cert}`)
    const found = [first.checkHost('a.test'), first.checkHost('b.pods.test'), first.checkIP('10.0.0.1')]
    expect([...found, first.checkIP('fd00::1')]).not.toContain(undefined)
    for (const name of ['ca.key', 'one/tls.key']) expect(statSync(file('my files', name)).mode & 0o077).toBe(0)
    expect(script('one', 'a.test').status).toBe(0)
    expect([read('tls.crt') === cert, read('tls.key'), read('ca.crt')]).toEqual([false, key, ca])
  })

  test.each(['a.test:4701', 'wss://a.test', '*.short', 'a,IP:10.0.0.1', '', '10.0.0.300'])('refuses "%s"', (host) => {
    expect(script('two', host)).toMatchObject({ status: 2, stdout: '' })
  })
})
