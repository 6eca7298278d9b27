import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DEADLINE_MS, soon } from '../../../../testing/eventually.js'
import { startNginx } from '../../../../testing/http/nginx.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM, run } from '../../../../testing/processes/command-server.ts'
import { ownEnvironment } from '../../../../testing/processes/process.js'

const ROOT = join(__dirname, '../../../..')
const PAGE = readFileSync(join(ROOT, 'docs/reference/HTTP.md'), 'utf8')
const EXAMPLES = [...PAGE.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, text = '']) => text)
const needsSecret = (example: string) => example.includes('--secret-file')

/** Tests that need a program. Without it they are left out, with a warning. */
function testWith(program: string, name: string, check: () => Promise<void>): void {
  if (spawnSync(program, [program === 'nginx' ? '-v' : '--version']).status === 0) test(name, check)
  else console.warn(`Left out for want of ${program}: ${name}`)
}

let island: Cluster
/** The tests under `serve` share their priests, so only the last one may kill any. */
let served: Cluster | undefined
afterEach(() => (island === served ? island.thaw() : island.remove()))
afterAll(() => served?.remove())

async function useServed(): Promise<void> {
  island = served ??= new Cluster()
  await (island.priests.length === 0 ? island.start() : island.json('health', '--wait', '1m'))
}

const folder = () => island.folder
const urls = () => island.priests.map(({ url }) => url.replace(/^ws/, 'http'))

async function raiseWithSecret(...flags: string[]): Promise<string> {
  island = new Cluster({ mode: 'up' })
  const secret = join(folder(), 'secret')
  writeFileSync(secret, 'a secret of the tests, long enough\n')
  await island.start('--secret-file', secret, ...flags)
  return secret
}

/** Runs an example in a shell. One that follows a stream is ended after its first line. */
async function expectAsPromised(example: string): Promise<void> {
  mkdirSync(join(folder(), 'bin'), { recursive: true })
  const npx = `#!/bin/sh\nshift 2\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`
  writeFileSync(join(folder(), 'bin/npx'), npx, { mode: 0o755 })
  const script = example.replace(/http:\/\/127\.0\.0\.1:470(\d)/g, (_, n) => urls()[n - 1] ?? '')
  const isStream = example.startsWith('curl -N')
  const env = { ...ownEnvironment(), PATH: `${join(folder(), 'bin')}:${process.env.PATH}`, no_proxy: '*' }
  const shell = island.launch(['sh', '-ec', isStream ? `exec ${script}` : script], { cwd: folder(), env })
  if (isStream) await shell.says(() => true).then(() => shell.kill('SIGTERM'))
  const { code, stdout } = await soon(example, shell.ended)
  const promised = [...example.matchAll(/# → (.*)$/gm)].map(([, line]) => line).join('')
  const shapeOf = (text: string) => text.replace(/[0-9a-f]{32}|\d+|\n|alpha|beta|gamma/g, '')
  expect({ code, stdout: shapeOf(stdout) }).toEqual({ code: isStream ? null : 0, stdout: shapeOf(promised) })
}

testWith('curl', 'each example of docs/reference/HTTP.md prints what the page says', async () => {
  island = new Cluster({ mode: 'up' })
  await island.start()
  expect(EXAMPLES.length).toBeGreaterThan(4)
  for (const example of EXAMPLES) if (!needsSecret(example)) await expectAsPromised(example)
})

testWith('curl', 'the line with an Idempotency-Key passes a dead priest, and fails if all are dead', async () => {
  island = new Cluster({ mode: 'up' })
  await island.start('--no-restart')
  const example = EXAMPLES.find((each) => each.includes('Idempotency-Key: order')) ?? ''
  await island.signal('alpha', 'SIGKILL')
  await expectAsPromised(example)
  expect((await island.citizen('beta').get('orders')).value).toBe('1')
  await island.stop()
  await expect(expectAsPromised(example)).rejects.toThrow(/"code": 7/)
})

testWith('curl', 'the token that `parliament token` prints lets curl in', async () => {
  await raiseWithSecret('--priests', '1')
  await expectAsPromised(EXAMPLES.find(needsSecret) ?? 'false')
  expect(await fetch(`${urls()[0]}/v1/keys/colour`)).toMatchObject({ status: 401 })
  expect(await run('token')).toMatchObject({ code: 2, said: [{ error: { code: 'USAGE' } }] })
})

/** Holds a lock until it has renewed it, ends the lease behind its back, and waits until it has noticed that. */
const LOSING = `
import os, sys, time
from paxon_lock import Lock, LockLost
try:
    with Lock(sys.argv[1:], "lost", ttl=4, bearer=os.environ["TOKEN"]) as lock:
        grant = lock._grant
        first = grant.valid_until
        while grant.valid_until == first: time.sleep(0.01)
        print("renewed" if grant.valid_until > first else "not renewed")
        lock._call("end", {"lease": grant.lease})
        grant.done.wait()
except LockLost:
    print("lost")
`

testWith(
  'python3',
  'the lock of examples/python excludes others, passes a dead priest, and notices its loss',
  async () => {
    const { said } = await run('token', '--secret-file', await raiseWithSecret('--no-restart'))
    const env = { ...process.env, TOKEN: String(said[0]?.token), no_proxy: '*' }
    const options = { cwd: join(ROOT, 'examples/python'), env, timeout: 2 * DEADLINE_MS }
    const python = (...words: string[]) => promisify(execFile)('python3', ['-B', ...words, ...urls()], options)
    const page = readFileSync(join(ROOT, 'examples/README.md'), 'utf8')
    const [, promised] = /^python3 .*\n```\n+```text\n([^`]*)/m.exec(page) ?? []
    process.kill(island.priests[0]?.pid ?? Number.NaN, 'SIGKILL')
    expect((await python('main.py')).stdout).toBe(promised)
    expect((await python('-c', LOSING)).stdout).toBe('renewed\nlost\n')
  },
)

testWith('python3', 'that lock passes a frozen priest, and names a certificate that it does not trust', async () => {
  await useServed()
  const env = { ...process.env, TOKEN: String((await island.json('token')).token), no_proxy: '*' }
  const options = { cwd: join(ROOT, 'examples/python'), timeout: 2 * DEADLINE_MS }
  const main = (more = {}) =>
    promisify(execFile)('python3', ['-B', 'main.py', ...urls()], { ...options, env: { ...env, ...more } })
  await expect(main()).rejects.toMatchObject({ stderr: expect.stringContaining('CERTIFICATE_VERIFY_FAILED') })
  await island.signal('alpha', 'SIGSTOP')
  expect((await main({ SSL_CERT_FILE: join(island.charter, 'ca.crt') })).stdout).toContain('7 are left')
})

/** Waits for longer than the proxy would, in requests that are shorter. */
const WAITING = `
import sys, time
from paxon_lock import Lock, Refused
assert Lock.request_timeout < 60
Lock.request_timeout = 1.5
began = time.monotonic()
try:
    Lock(sys.argv[2:], "held", wait=2.5, bearer=sys.argv[1]).__enter__()
except Refused as refusal:
    print(refusal.code, time.monotonic() - began > 2.4)
`

testWith('nginx', 'behind nginx as in the manual, waits harm nobody, keys stay, and no write is repeated', async () => {
  await useServed()
  const bearer = String((await island.json('token')).token)
  const headers = { authorization: `Bearer ${bearer}` }
  const url = await startNginx(island)
  const ask = (method: string, path: string, body: string) => fetch(`${url}/v1/${path}`, { method, body, headers })
  const post = (call: string, given: object) => ask('POST', call, JSON.stringify(given))
  /** nginx takes its priests in turn. */
  const atEach = async (send: () => Promise<Response>) =>
    (await Promise.all(island.priests.map(send))).map(({ status }) => status).sort()
  const { lease, token } = JSON.parse(await (await post('lock', { name: 'held', ttlMs: 600_000 })).text())
  expect(await atEach(() => post('lock', { name: 'held' }))).toEqual([504, 504, 504])
  expect(await atEach(() => post('renew', { lease, token }))).toEqual([200, 200, 200])

  const options = { cwd: join(ROOT, 'examples/python'), env: { ...process.env, no_proxy: '*' }, timeout: DEADLINE_MS }
  expect((await promisify(execFile)('python3', ['-B', '-c', WAITING, bearer, url], options)).stdout).toBe(
    'LOCKED True\n',
  )

  expect(await ask('PUT', 'keys/a//b%2F', 'whole')).toMatchObject({ status: 200 })
  expect(await (await post('get', { key: 'a//b/' })).json()).toMatchObject({ value: 'whole' })
  expect(await (await fetch(`${url}/v1/keys/a//b/`, { headers })).text()).toBe('whole')
  expect(await post('put', { key: 'large', value: 'x'.repeat(1024 * 1024) })).toMatchObject({ status: 200 })

  await island.stopPriest('alpha', 'SIGKILL')
  expect(await atEach(() => ask('PUT', 'keys/k', ''))).toContain(502)
  expect(await atEach(() => post('get', { key: 'k', level: 'local' }))).toEqual([200, 200, 200])
})
