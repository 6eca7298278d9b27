import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../testing/processes/machine.js'
import { Sandbox } from './packed/sandbox.js'

/**
 * Runs `serve` with TLS on the newest release of each supported Node. The npm registry has those before conda-forge.
 */
const MAJORS = [20, 22, 24, 26]
const PLATFORM = `${process.platform}-${process.arch}`
const PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`
const ROOT = join(__dirname, '..')
const PROGRAM = join(ROOT, 'bin/paxon.js')
const NAMES = ['alpha', 'beta', 'gamma']
const ROUNDS = 10

/** A client would hide a failed dial by its retry. The pauses let a priest's hello arrive before it is read. */
const DIALS = `
  import { readFileSync } from 'node:fs'
  import { WebSocketNetwork } from '${pathToFileURL(join(ROOT, 'packages/messenger/dist/index.js'))}'
  const authorities = [readFileSync('charter/ca.crt', 'utf8')]
  const options = { door: 'citizen', timeoutMs: 30000, maxFrameBytes: 65536, authorities }
  const dial = (port) => new Promise((resolve) =>
    new WebSocketNetwork().dial({ ...options, url: 'wss://127.0.0.1:' + port }, (connection, failure) => {
      connection?.close(1000, 'done')
      resolve(failure?.message ?? 'connected')
    }))
  setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5), 1).unref()
  for (let round = 0; round < ${ROUNDS}; round++)
    for (const result of await Promise.all(process.argv.slice(2).map(dial))) console.log(result)
`

jest.setTimeout(300_000)
const sandbox = new Sandbox()
afterAll(() => sandbox.remove())

test.each(MAJORS)('on the newest Node %d, no dial fails in a healthy parliament', async (major) => {
  const folder = sandbox.folder(`node-${major}`)
  // For a range, npm would install the version with the tag "latest", even if there is a newer one.
  const { stdout } = await sandbox.run(folder, 'npm', 'view', `${PACKAGE}@${major}`, 'version', '--json')
  const versions: string[] = [JSON.parse(stdout)].flat()
  const newest = versions.sort(new Intl.Collator('en', { numeric: true }).compare).at(-1)
  await sandbox.install(folder, '--ignore-scripts', `${PACKAGE}@${newest}`)
  const node = join(folder, 'node_modules', PACKAGE, 'bin/node')
  expect((await sandbox.run(folder, node, '--version')).stdout).toBe(`v${newest}\n`)

  const parliament = (...args: string[]) => sandbox.run(folder, node, PROGRAM, ...args, '--charter', 'charter')
  const ports = (await freePorts(NAMES.length)).map(String)
  const hosts = NAMES.map((name, at) => `${name}=127.0.0.1:${ports[at]}`)
  await parliament('init', ...hosts)
  let log = ''
  const priests = hosts.map((host, at) => {
    const args = [PROGRAM, 'serve', '--charter', 'charter', '--host', host, '--dir', `data-${at}`]
    const child = spawn(node, args, sandbox.optionsIn(folder))
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (log += text))
    return { child, closed: once(child, 'close') }
  })
  try {
    await parliament('found')
    expect(log).toContain('"listening"')
    const healthyFrom = log.length
    for (let run = 0; run < 3; run++)
      expect(await parliament('health', '--deadline', '30s')).toMatchObject({
        stdout: expect.stringMatching(/^healthy/),
        stderr: '',
      })
    sandbox.write(folder, { 'dials.mjs': DIALS })
    const dialled = await sandbox.run(folder, node, 'dials.mjs', ...ports)
    expect(dialled.stdout).toBe('connected\n'.repeat(ROUNDS * ports.length))
    expect(log.slice(healthyFrom)).not.toContain('"tls failed"')
    expect(log).not.toMatch(/\(node:\d+\)/)
  } finally {
    for (const { child } of priests) child.kill('SIGKILL')
    await Promise.all(priests.map(({ closed }) => closed))
  }
})
