import { once } from 'node:events'
import { createReadStream, existsSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { eventually } from '../testing/eventually.js'
import { haveEnded } from '../testing/processes/machine.js'
import { Process } from '../testing/processes/process.js'
import { type Parliament, startParliament } from './packed/parliament.ts'
import { Sandbox } from './packed/sandbox.ts'

/** Installs the tarball of a release from its URL with the newest npm, pnpm and Yarn, by the lines of INSTALL. */
const INSTALL = readFileSync(join(__dirname, '../docs/programs/INSTALL.md'), 'utf8')
const URL_OF_PAGE = /https:\S+\/releases\/download\/\S+\.tgz/g

jest.setTimeout(600_000)

const sandbox = new Sandbox({ isNewest: true })
const tools = sandbox.folder('tools')
let tarball: string
let variables: string[]
const server = createServer((_, response) => createReadStream(tarball).pipe(response))

beforeAll(async () => {
  tarball = await sandbox.pack()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  await sandbox.install(tools, 'npm@latest', 'pnpm@latest', '@yarnpkg/cli-dist@latest')
  const registry = (await sandbox.run(tools, 'npm', 'config', 'get', 'registry')).stdout.trim()
  variables = [
    `PATH=${join(tools, 'node_modules/.bin')}:${process.env.PATH}`,
    `pnpm_config_store_dir=${sandbox.folder('store')}`,
    `YARN_GLOBAL_FOLDER=${sandbox.folder('yarn cache')}`,
    `YARN_NPM_REGISTRY_SERVER=${registry}`,
    `YARN_UNSAFE_HTTP_WHITELIST=127.0.0.1,${new URL(registry).hostname}`,
    'YARN_ENABLE_TELEMETRY=0',
    'YARN_ENABLE_IMMUTABLE_INSTALLS=0',
  ]
})

afterAll(() => {
  server.close()
  sandbox.remove()
})

describe.each([
  ['npm', ['npx', '--no-install'], 'npm ci'],
  ['pnpm', ['pnpm', 'exec'], 'pnpm install --frozen-lockfile'],
  ['yarn', ['yarn'], 'yarn install --immutable'],
])('installed by %s,', (manager, runner, again) => {
  const folder = sandbox.folder(manager)
  const shell = (lines: string) => sandbox.run(folder, 'env', ...variables, 'bash', '-ec', lines)
  const command = () => ['env', ...variables, ...runner, 'parliament']
  const run = (...words: string[]) => shell([...runner, 'parliament', ...words].join(' '))
  let up: Parliament

  beforeAll(async () => {
    const row = INSTALL.split('\n').find((line) => line.toLowerCase().startsWith(`| ${manager} `)) ?? ''
    const lines = [...row.matchAll(/`([^`]*)`/g)].map(([, line]) => line).join('\n')
    expect(INSTALL).toMatch(URL_OF_PAGE)
    sandbox.write(folder, { 'package.json': '{ "name": "app", "type": "module" }' })
    await shell(`url=http://127.0.0.1:${server.address().port}/paxon.tgz\n${lines}\nrm -rf node_modules\n${again}`)
    up = await startParliament(sandbox, folder, join(folder, 'island'), command())
  })
  afterAll(() => up?.end())

  test('init and backup write their files', async () => {
    await run('init', '127.0.0.1:4701')
    await run('put', 'colour', 'blue')
    for (const file of ['now.backup', 'now.gz']) {
      await run('backup', '--to', file)
      expect((await run('export', file)).stdout).toContain('blue')
    }
    expect(readFileSync(join(folder, 'charter/secret'), 'utf8')).toMatch(/^\w{64}\n$/)
  })

  test('the guard ends the command of a lock that is killed', async () => {
    const job = 'echo $$ $PPID > job.new && mv job.new job && exec sleep 60'
    const holder = new Process([...command(), 'lock', 'job', '--', 'sh', '-c', job], sandbox.optionsIn(folder))
    await eventually('the job', () => existsSync(join(folder, 'job')) || null, 60_000)
    const [pid, lock] = readFileSync(join(folder, 'job'), 'utf8').split(' ').map(Number)
    process.kill(lock, 'SIGKILL')
    await haveEnded([pid])
    await holder.ended
  })

  test('the TypeScript program of the page runs without a compiler', async () => {
    const [, program] = /^```ts\n([^`]*)^```$/m.exec(INSTALL) ?? []
    sandbox.write(folder, { 'first.ts': up.withAddress(program) })
    expect((await shell(`${manager === 'yarn' ? 'yarn ' : ''}node first.ts`)).stdout).toBe('this is run 1\n')
  })
})
