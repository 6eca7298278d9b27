import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Cluster } from '../testing/processes/cluster.js'
import { Sandbox } from './packed/sandbox.ts'

/** Runs `serve` with TLS on the newest release of Node 26. The npm registry has it before conda-forge. */
const MAJOR = 26
const PLATFORM = `${process.platform}-${process.arch}`
const PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`
const ROOT = join(__dirname, '..')
const PROGRAM = join(ROOT, 'bin/paxon.js')
const ROUNDS = 10

/** A client would hide a failed dial by its retry. The pauses let a priest's hello arrive before it is read. */
const DIALS = `
  import { readFileSync } from 'node:fs'
  import { WebSocketNetwork } from '${pathToFileURL(join(ROOT, 'packages/messenger/src/index.ts'))}'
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
const sandbox = new Sandbox({ isNewest: true })
afterAll(() => sandbox.remove())

test('on the newest Node, no dial fails in a healthy parliament', async () => {
  const folder = sandbox.folder(`node-${MAJOR}`)
  // For a range, npm would install the version with the tag "latest", even if there is a newer one.
  const { stdout } = await sandbox.run(folder, 'npm', 'view', `${PACKAGE}@${MAJOR}`, 'version', '--json')
  const versions: string[] = [JSON.parse(stdout)].flat()
  const newest = versions.sort(new Intl.Collator('en', { numeric: true }).compare).at(-1)
  await sandbox.install(folder, '--ignore-scripts', `${PACKAGE}@${newest}`)
  const node = join(folder, 'node_modules', PACKAGE, 'bin/node')
  expect((await sandbox.run(folder, node, '--version')).stdout).toBe(`v${newest}\n`)

  const parliament = (...args: string[]) => sandbox.run(folder, node, PROGRAM, ...args, '--charter', 'charter')
  const cluster = new Cluster({ dir: folder, command: [node, PROGRAM], spawn: sandbox.optionsIn(folder) })
  try {
    await cluster.start()
    const ports = cluster.urls.map((url) => new URL(url).port)
    const priests = cluster.names.map((name) => cluster.processOf(name))
    await Promise.all(priests.map((priest) => priest.says('listening')))
    const failures = () => priests.map((priest) => priest.count('"tls failed"'))
    const atFirst = failures()
    for (let run = 0; run < 3; run++)
      expect(await parliament('health', '--deadline', '30s')).toMatchObject({
        stdout: expect.stringMatching(/^healthy/),
        stderr: '',
      })
    sandbox.write(folder, { 'dials.mjs': DIALS })
    const dialled = await sandbox.run(folder, node, 'dials.mjs', ...ports)
    expect(dialled.stdout).toBe('connected\n'.repeat(ROUNDS * ports.length))
    expect(failures()).toEqual(atFirst)
    for (const { stdout, stderr } of priests) expect(stdout + stderr).not.toMatch(/\(node:\d+\)/)
  } finally {
    await cluster.stop('SIGKILL')
  }
})
