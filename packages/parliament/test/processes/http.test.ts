import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DEADLINE_MS, soon } from '../../../../testing/eventually.js'
import { PROGRAM, run } from '../../../../testing/processes/command.js'
import { ownEnvironment } from '../../../../testing/processes/command-server.js'
import { Island } from '../../../../testing/processes/island.js'

const ROOT = join(__dirname, '../../../..')
const PAGE = readFileSync(join(ROOT, 'docs/HTTP.md'), 'utf8')
const EXAMPLES = [...PAGE.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, text = '']) => text)
const needsSecret = (example: string) => example.includes('--secret-file')

/** Tests that need a program. Without it they are left out, with a warning. */
function testWith(program: string, name: string, check: () => Promise<void>): void {
  if (spawnSync(program, ['--version']).status === 0) test(name, check)
  else console.warn(`Left out for want of ${program}: ${name}`)
}

let island: Island
beforeEach(() => {
  island = new Island()
})
afterEach(async () => {
  // `down` would need the secret.
  island.up.kill('SIGTERM')
  await island.up.end()
  await island.remove()
})

const folder = () => join(island.dir, '..')
const urls = () => island.ready.priests.map(({ url }) => url.replace(/^ws/, 'http'))

async function raiseWithSecret(...flags: string[]): Promise<string> {
  const secret = join(folder(), 'secret')
  writeFileSync(secret, 'a secret of the tests, long enough\n')
  await island.raise('--secret-file', secret, ...flags)
  return secret
}

/** Runs an example in a shell. One that follows a stream is ended after its first line. */
async function expectAsPromised(example: string): Promise<void> {
  mkdirSync(join(folder(), 'bin'), { recursive: true })
  const npx = `#!/bin/sh\nshift\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`
  writeFileSync(join(folder(), 'bin/npx'), npx, { mode: 0o755 })
  const script = example.replace(/http:\/\/127\.0\.0\.1:470(\d)/g, (_, n) => urls()[n - 1] ?? '')
  const isStream = example.startsWith('curl -N')
  const env = { ...ownEnvironment(), PATH: `${join(folder(), 'bin')}:${process.env.PATH}`, no_proxy: '*' }
  const shell = spawn('sh', ['-ec', isStream ? `exec ${script}` : script], { cwd: folder(), env })
  let stdout = ''
  shell.stdout.setEncoding('utf8').on('data', (text) => {
    stdout += text
    if (isStream && stdout.includes('\n')) shell.kill()
  })
  const [code] = await soon(example, once(shell, 'close'))
  const promised = [...example.matchAll(/# → (.*)$/gm)].map(([, line]) => line).join('')
  const shapeOf = (text: string) => text.replace(/\d+|\n|alpha|beta|gamma/g, '')
  expect({ code, stdout: shapeOf(stdout) }).toEqual({ code: isStream ? null : 0, stdout: shapeOf(promised) })
}

testWith('curl', 'each example of docs/HTTP.md prints what the page says', async () => {
  await island.raise()
  expect(EXAMPLES.length).toBeGreaterThan(4)
  for (const example of EXAMPLES) if (!needsSecret(example)) await expectAsPromised(example)
})

testWith('curl', 'the token that `parliament token` prints lets curl in', async () => {
  await raiseWithSecret()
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
        first = lock._valid_until
        while lock._valid_until == first: time.sleep(0.01)
        print("renewed" if lock._valid_until > first else "not renewed")
        lock._call("end", {"lease": lock._lease}, 20)
        while lock._valid_until > 0: time.sleep(0.01)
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
    process.kill(island.ready.priests[0]?.pid ?? Number.NaN, 'SIGKILL')
    expect((await python('main.py')).stdout).toBe(promised)
    expect((await python('-c', LOSING)).stdout).toBe('renewed\nlost\n')
  },
)
