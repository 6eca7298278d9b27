import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../testing/eventually.js'
import { freePort } from '../testing/processes/machine.js'
import { type Parliament, startParliament } from './packed/parliament.ts'
import { Sandbox } from './packed/sandbox.ts'

/**
 * Makes the projects of SERVICE and TESTING, and that of docs/reference/PLATFORMS.md for Next.js, from the blocks of
 * these pages, and runs them with the newest versions of the frameworks.
 */
const ROOT = join(__dirname, '..')
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const SERVICE = read('docs/programs/SERVICE.md')
const [NEXT = ''] = /(?<=^## Next\.js\n).*?(?=^## )/ms.exec(read('docs/reference/PLATFORMS.md')) ?? []

/** The blocks whose first line names a file. */
const filesOf = (page: string): Record<string, string> =>
  Object.fromEntries([...page.matchAll(/^```\w+\n\/\/ (\S+)\n([\s\S]*?)^```$/gm)].map(([, path, text]) => [path, text]))

jest.setTimeout(600_000)

const sandbox = new Sandbox({ isNewest: true })
const shop = sandbox.folder('shop')
const shell = (line: string) => sandbox.run(shop, 'bash', '-ec', line)
let tarball: string
let parliament: Parliament

beforeAll(async () => {
  tarball = await sandbox.pack()
  await sandbox.install(shop, tarball)
  await shell(SERVICE.match(/^npm .*/gm)?.join('\n') ?? 'false')
  sandbox.write(shop, filesOf(SERVICE + read('docs/programs/TESTING.md')))
  parliament = await startParliament(sandbox, shop, join(shop, 'island'), [join(shop, 'node_modules/.bin/parliament')])
})

afterAll(async () => {
  await parliament?.end()
  sandbox.remove()
})

/** Runs a web server while `use` works. @returns its exit code after SIGTERM */
async function withServer(folder: string, args: string[], use: (address: string) => Promise<void>): Promise<unknown> {
  const PORT = String(await freePort())
  const env = { PATH: process.env.PATH, PORT, PARLIAMENT_URL: parliament.url, NEXT_TELEMETRY_DISABLED: '1' }
  const server = spawn(process.execPath, args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] })
  const ended = once(server, 'exit')
  try {
    await eventually('the server', () => fetch(`http://127.0.0.1:${PORT}/visits`).catch(() => null))
    await use(`127.0.0.1:${PORT}`)
  } finally {
    server.kill()
  }
  return (await ended)[0]
}

test('the service, the tests and the program of the README compile strictly, and curl gets what the page shows', async () => {
  sandbox.write(shop, { 'src/first.ts': /^```js\n([\s\S]*?)^```$/m.exec(read('README.md'))?.[1] ?? 'no program' })
  await shell('npx tsc && npx --no-install parliament put stock/lamp 5')
  const calls = [...SERVICE.matchAll(/^\$ (curl .*)\n(.*)/gm)]
  expect(calls).toHaveLength(2)
  const exitCode = await withServer(shop, ['src/main.ts'], async (address) => {
    for (const [, command = '', prints] of [...calls, ...calls])
      expect((await shell(`no_proxy='*' ${command.replace('127.0.0.1:3000', address)}`)).stdout).toBe(prints)
  })
  expect(exitCode).toBe(0)
})

test('the tests of the pages pass in Vitest, without a warning', async () => {
  const { stdout, stderr } = await shell('npx vitest run src')
  expect(stdout).toMatch(/Tests +3 passed \(3\)/)
  expect(stderr).not.toContain('PAXON')
})

test.each([
  ['stand still cause one warning', false, "citizen.get('a').catch(() => {})", 1],
  ['advance work without a warning', true, "await citizen.get('a')", 0],
])('timers that were faked before the import and %s', async (_, advance, call, warnings) => {
  sandbox.write(shop, {
    'early.config.js': "export default { test: { globals: true, testTimeout: 30_000, setupFiles: ['./early.js'] } }",
    'early.js': `vi.useFakeTimers({ shouldAdvanceTime: ${advance} })`,
    'early.test.js': `import { Citizen } from 'paxon/client'
      test('a call', async () => { const citizen = new Citizen('${parliament.url}'); ${call}; citizen.close() })`,
  })
  const { stderr } = await shell('npx vitest run --reporter default --config early.config.js early.test')
  expect(stderr.match(/PAXON_FAKE_TIMERS/g) ?? []).toHaveLength(warnings)
})

/** Tells which edit of the module it runs with, and which client it gets. */
const PROBE = `import { Citizen } from 'paxon/client'
import { edit, getCitizen } from '../../lib/citizen'
export function POST() {
  const citizen = getCitizen()
  citizen.firstEdit ??= edit
  return Response.json({ edit, firstEdit: citizen.firstEdit, sameClass: citizen instanceof Citizen })
}`

test('Next.js builds without a URL, and keeps one client across reloads', async () => {
  const site = sandbox.folder('site')
  const files = filesOf(NEXT)
  const types = ['typescript@7', '@types/node@26', '@types/react@19']
  await sandbox.install(site, tarball, 'next@16', 'react@19', 'react-dom@19', ...types)
  sandbox.write(site, files)
  await sandbox.run(site, 'env', '-u', 'NODE_ENV', 'NEXT_TELEMETRY_DISABLED=1', 'npx', 'next', 'build')
  sandbox.write(site, { 'app/probe/route.js': PROBE })
  const save = (edit: number) =>
    sandbox.write(site, { 'lib/citizen.ts': `${files['lib/citizen.ts']}export const edit = ${edit}\n` })
  save(1)
  await withServer(site, ['node_modules/.bin/next', 'dev', '--hostname', '127.0.0.1'], async (address) => {
    const post = async (path: string) => (await fetch(`http://${address}/${path}`, { method: 'POST' })).text()
    for (const edit of [1, 2, 3]) {
      if (edit > 1) save(edit)
      const reloaded = () => post('probe').then((text) => (text.startsWith(`{"edit":${edit}`) ? text : null))
      const probed = JSON.parse(await eventually('the reload', reloaded))
      expect(probed).toEqual({ edit, firstEdit: 1, sameClass: true })
      expect(JSON.parse(await post('visits'))).toEqual({ visits: edit })
    }
  })
})
