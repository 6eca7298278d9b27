import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs, promisify } from 'node:util'
import { Citizen } from 'paxon/client'
import { farAway } from '../testing/processes/far-away.js'
import { Process } from '../testing/processes/process.js'
import { programOf } from '../testing/processes/releases.js'

/**
 * God and three priests with TLS and a secret, each behind a proxy on 127.0.0.1 that delays everything. The parliament
 * must be founded, serve a client and commands, keep its president, and replace it when it is killed.
 *
 *     node chaos/test-distance.js --round-trip-ms 2000 --seconds 600
 */
const { values } = parseArgs({
  options: { 'round-trip-ms': { type: 'string', default: '800' }, seconds: { type: 'string', default: '600' } },
})
const roundTripMs = Number(values['round-trip-ms'])
const seconds = Number(values.seconds)
assert(roundTripMs > 0 && seconds >= 0, '--round-trip-ms and --seconds are numbers.')

const NAMES = ['alpha', 'beta', 'gamma']
const MAKE_CERTIFICATES = join(import.meta.dirname, '../testing/make-certificates.sh')
/** For all that is not the waiting with one president. */
const LIMIT_MS = 60_000 + 300 * roundTripMs
const run = promisify(execFile)

const folder = mkdtempSync(join(tmpdir(), 'parliament-distance-'))
const secret = randomBytes(32).toString('hex')
const tlsFile = (file) => join(folder, 'tls', 'host', file)
const flags = [
  '--round-trip',
  `${roundTripMs}ms`,
  '--secret-file',
  join(folder, 'secret'),
  '--tls-ca',
  tlsFile('ca.crt'),
]
const serverFlags = [
  ...flags,
  '--tls-cert',
  tlsFile('tls.crt'),
  '--tls-key',
  tlsFile('tls.key'),
  '--listen',
  '127.0.0.1:0',
]
/** @type {Map<string, Process>} */
const processes = new Map()
const say = (text) => console.log(`${(performance.now() / 1000).toFixed(1).padStart(6)} s  ${text}`)

/** Starts god or a priest, and tells its proxy the port. */
function start(name, proxy, args) {
  const started = new Process([process.execPath, programOf(), ...args, ...serverFlags])
  processes.set(name, started)
  for (const input of [started.child.stdout, started.child.stderr])
    createInterface({ input }).on('line', (text) => {
      const line = text.startsWith('{') ? JSON.parse(text) : { level: 'error', msg: text }
      if (line.event === 'entered') proxy.port = line.port
      if (line.event === 'listening' && name === 'god') proxy.port = Number(new URL(line.god).port)
      if (['warn', 'error', 'fatal'].includes(line.level) || line.level >= 40) say(`${name}: ${line.msg}`)
    })
}

/** @returns its decree */
async function nextChange(events) {
  const { value } = await events.next()
  return value.kind === 'seen' ? await nextChange(events) : value.decree
}

async function test() {
  writeFileSync(join(folder, 'secret'), secret)
  await run('sh', [MAKE_CERTIFICATES, join(folder, 'tls'), 'host', '127.0.0.1'])
  const god = await farAway(roundTripMs)
  start('god', god, ['god', '--found', NAMES.join(','), '--json'])
  const at = []
  for (const name of NAMES) {
    const proxy = await farAway(roundTripMs)
    start(name, proxy, ['priest', '--name', name, '--dir', folder, '--god', god.url, '--advertise', proxy.url])
    at.push(proxy.url)
  }
  const command = async (...args) => {
    const { stdout } = await run(process.execPath, [programOf(), ...args, '--json', '--at', at.join(','), ...flags])
    return stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  }
  const ballots = async () => (await command('status')).map(({ ballot }) => ballot)

  const citizen = new Citizen({ at, secret, roundTripMs, tls: { ca: readFileSync(tlsFile('ca.crt')) } })
  await citizen.put('colour', 'green', { deadlineMs: LIMIT_MS })
  say('it is founded, and a write has passed')
  const events = citizen.watch({ key: 'colour' })
  const [held, before] = await Promise.all([citizen.acquire('printer'), ballots(), events.next()])
  const [[{ decree }], [{ health }]] = await Promise.all([command('put', 'colour', 'blue'), command('health')])
  assert.equal(health, 'healthy')
  assert.equal(await nextChange(events), decree)
  say('it serves a lock, a watch, and the commands put, status and health')

  await pause(seconds * 1000)
  const [ballot] = before
  assert.deepEqual(await ballots(), [ballot, ballot, ballot])
  const [, president] = ballot
  say(`${president} has presided in one ballot for more than ${seconds} s, and is killed`)
  processes.get(president).kill('SIGKILL')
  const written = await citizen.put('colour', 'red')
  say('a write has passed')
  const { value, by } = await citizen.get('colour')
  assert.equal(value, 'red')
  assert.equal(await nextChange(events), written.decree)
  assert.equal(await held.release(), true)
  say(`${by} answers; the watch has gone on, and the lock was held all the time`)
}

const interrupted = Promise.race(['SIGINT', 'SIGTERM'].map((signal) => once(process, signal)))
const failure = await Promise.race([
  test().then(
    () => null,
    (error) => error,
  ),
  pause(LIMIT_MS + seconds * 1000, 'It has taken too long.'),
  interrupted.then(() => 'It was interrupted.'),
])
await Promise.all([...processes.values()].map((each) => each.stop('SIGKILL')))
rmSync(folder, { recursive: true, force: true })
if (failure !== null) console.error(failure)
process.exit(failure === null ? 0 : 1)
