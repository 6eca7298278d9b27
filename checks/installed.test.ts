import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { BROWSER, Site } from '../testing/browser.js'
import { freePort } from '../testing/processes/machine.js'
import { type Parliament, startParliament } from './packed/parliament.ts'
import { followReadme } from './packed/readme.ts'
import { Sandbox } from './packed/sandbox.ts'

/**
 * Installs the package `paxon` from a git URL and from a tarball, as docs/programs/INSTALL.md says, and uses it in
 * every kind of project that the page names. tarball.test.ts follows the README with a tarball.
 */
const ROOT = join(__dirname, '..')
const tool = (path: string) => join(ROOT, 'node_modules', path)
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const page = read('docs/programs/INSTALL.md') + read('docs/reference/PLATFORMS.md')
/** The oldest TypeScript that the page allows. */
const TYPESCRIPT = `typescript@${/TypeScript (\d+\.\d+) or later/.exec(page)?.[1]}`
const JSDOM = `jest-environment-jsdom@${JSON.parse(read('package.json')).devDependencies.jest}`

if (BROWSER === undefined) console.warn('No page is tested, because there is no Chromium.')

jest.setTimeout(600_000)

const sandbox = new Sandbox()
const repository = sandbox.folder('repository')
const fromGit = sandbox.folder('from git')
const fromTarball = sandbox.folder('from a tarball')
const tarball = join(sandbox.root, `paxon-${JSON.parse(read('package.json')).version}.tgz`)
const site = new Site()
/** What `npm pack` has printed on stderr. */
let packing: string
let origin: string
let parliament: Parliament

const NODE = process.execPath

beforeAll(async () => {
  await Promise.all([installFromGit(), installFromTarball()])
  origin = await site.open()
  const program = [NODE, join(fromTarball, 'node_modules/.bin/paxon')] as const
  parliament = await startParliament(sandbox, fromTarball, join(fromTarball, 'island'), program, origin)
})

afterAll(async () => {
  await parliament?.end()
  site.close()
  sandbox.remove()
})

async function installFromTarball(): Promise<void> {
  packing = (await sandbox.run(ROOT, 'npm', 'pack', '--pack-destination', sandbox.root)).stderr
  await sandbox.install(fromTarball, tarball, TYPESCRIPT, JSDOM)
}

/** The repository that npm clones has the files as they are, committed or not. */
async function installFromGit(): Promise<void> {
  const { stdout } = await sandbox.run(ROOT, 'git', 'ls-files', '--cached', '--others', '--exclude-standard')
  for (const path of stdout.split('\n').filter((path) => path !== '' && existsSync(join(ROOT, path))))
    cpSync(join(ROOT, path), join(repository, path))
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost']
  for (const args of [
    ['init', '--quiet'],
    ['add', '--all'],
    [...author, 'commit', '--quiet', '--message', 'all'],
  ])
    await sandbox.run(repository, 'git', ...args)
  await sandbox.install(fromGit, `git+file://${repository}`)
}

/** Writes a value and reads it. The address is the last argument. */
const program = (imports: string) => `${imports}
async function main(at) {
  const citizen = await Citizen.connect({ at })
  await citizen.put('colour', 'blue')
  const { value } = await citizen.get('colour')
  citizen.close()
  return value
}
`
const IMPORT = program("import { Citizen, Priest } from 'paxon'")
const REQUIRE = program("const { Citizen, Priest } = require('paxon')")
const PRINT = 'main(process.argv[2]).then((value) => console.log(value, typeof Priest))\n'
const PRINTED = 'blue function\n'
/** A priest locks its folder when it enters, which needs native code. */
const ENTER = `async function enter() {
  const priest = new Priest({ name: 'alpha', dir: 'data', god: [], listen: { host: '127.0.0.1', port: 0 } })
  await priest.enter()
  await priest.leave()
}
`

const SERVE = `const { found, serve } = require('paxon')
serve({ charter: 'charter' }).then(async ({ citizen, leave }) => {
  await found({ charter: 'charter' })
  await citizen.put('colour', 'blue')
  const ca = require('node:fs').readFileSync('charter/ca.crt')
  const page = await new Promise((resolve) => require('node:https').get(process.argv[2], { ca }, resolve))
  console.log((await citizen.get('colour')).value, page.resume().statusCode)
  await leave()
})
`

/** The same program, with types. */
const TYPED = `${IMPORT.replace('{ Citizen', '{ type CitizenOptions, Citizen').replace('(at)', "(at: CitizenOptions['at']): Promise<string | null>")}
import { Citizen as Client } from 'paxon/client'
import type { TestParliament } from 'paxon/testing'
Client satisfies typeof Citizen
export const client = (parliament: TestParliament): Promise<Client> => parliament.connect()
main(process.argv[2] ?? '').then((value: string | null) => console.log(value, typeof Priest))
`

describe('installed from a git URL,', () => followReadme(sandbox, fromGit))

describe('installed from a git URL by pnpm,', () => {
  const folder = sandbox.folder('by pnpm')

  beforeAll(async () => {
    const tools = sandbox.folder('pnpm')
    await sandbox.install(tools, 'pnpm')
    const url = `git+file://${repository}#${(await sandbox.run(repository, 'git', 'rev-parse', 'HEAD')).stdout.trim()}`
    sandbox.write(folder, { 'package.json': '{}', 'pnpm-workspace.yaml': `allowBuilds:\n  paxon@${url}: true\n` })
    await sandbox.run(folder, join(tools, 'node_modules/.bin/pnpm'), 'add', url, '--store-dir', sandbox.folder('store'))
  })

  followReadme(sandbox, folder)
})

test('the package is built without a warning', () => {
  expect(packing).not.toContain('[WARNING]')
})

test('publint and attw find no errors in the package', async () => {
  await sandbox.run(ROOT, tool('.bin/publint'), tarball, '--strict')
  const entries = readdirSync(join(ROOT, 'packages/parliament/src/entries')).map((file) => basename(file, '.ts'))
  // The resolution of Node 10 does not support `exports`.
  const flags = ['--profile', 'node16', '--no-definitely-typed', '--entrypoints', '.', ...entries]
  await sandbox.run(ROOT, tool('.bin/attw'), tarball, ...flags)
})

/** The commands of examples/README.md with the output that the page shows. */
const EXAMPLES = [...read('examples/README.md').matchAll(/^```sh\n(node .*)\n```\n+```text\n([^`]*)^```/gm)]

test.each(EXAMPLES.map(([, command = '', prints]) => ({ command, prints })))(
  '$command prints in the installed package what examples/README.md says',
  async ({ command, prints }) => {
    const [, ...args] = parliament.withAddress(command).split(' ')
    sandbox.write(fromTarball, { 'late-answers.mjs': read('checks/packed/late-answers.js') })
    const late = ['--import', '../../late-answers.mjs']
    expect((await sandbox.run(join(fromTarball, 'node_modules/paxon'), NODE, ...late, ...args)).stdout).toBe(prints)
  },
)

const SAME_CLASSES = `console.log(
  ['Citizen', 'ParliamentError'].every((name) => client[name] && client[name] === paxon[name]),
  typeof testing.TestParliament === 'function' && testing.TestParliament === paxon.TestParliament,
)`

test('the entries have the classes of paxon, as ES modules and as CommonJS', async () => {
  const entries = Object.entries({ paxon: 'paxon', client: 'paxon/client', testing: 'paxon/testing' })
  sandbox.write(fromTarball, {
    'entries.mjs': entries.map(([name, from]) => `import * as ${name} from '${from}'\n`).join('') + SAME_CLASSES,
    'entries.cjs': entries.map(([name, from]) => `const ${name} = require('${from}')\n`).join('') + SAME_CLASSES,
  })
  for (const args of [['entries.mjs'], ['entries.cjs'], ['--no-experimental-require-module', 'entries.cjs']])
    expect((await sandbox.run(fromTarball, NODE, ...args)).stdout).toBe('true true\n')
})

test.each([
  ['node', "import * as client from 'paxon/client'"],
  ['node', "const client = require('paxon/client')"],
  ['browser', "import * as client from 'paxon/client'"],
  ['browser', "const client = require('paxon/client')"],
])('for %s, %s loads only the client', async (platform, line) => {
  const folder = join(fromTarball, 'client-only')
  sandbox.write(folder, { 'main.js': `${line}\nconsole.log(client)\n` })
  const flags = ['--bundle', `--platform=${platform}`, '--outfile=bundle.js']
  await sandbox.run(folder, tool('.bin/esbuild'), 'main.js', ...flags)
  const classes = readFileSync(join(folder, 'bundle.js'), 'utf8').match(/\b(?:Citizen|Priest|God)(?=\d* = class)/g)
  expect(classes).toEqual(['Citizen'])
})

test.each([
  ['commonjs', ['use.ts']],
  ['node16', ['use.cts', 'use.mts']],
])('the oldest TypeScript, strict and with "module": "%s", compiles %j, which run', async (module, sources) => {
  const folder = join(fromTarball, `typescript-${module}`)
  const types = { types: ['node'], typeRoots: [tool('@types')] }
  const options = { module, target: 'es2022', strict: true, exactOptionalPropertyTypes: true, esModuleInterop: true }
  sandbox.write(folder, {
    'package.json': '{}',
    'tsconfig.json': JSON.stringify({ compilerOptions: { ...options, ...types } }),
    ...Object.fromEntries(sources.map((source) => [source, TYPED])),
  })
  await sandbox.run(folder, NODE, join(fromTarball, 'node_modules/typescript/bin/tsc'), '-p', '.')
  for (const source of sources) {
    const { stdout } = await sandbox.run(folder, NODE, source.replace('ts', 'js'), parliament.url)
    expect(stdout).toBe(PRINTED)
  }
})

test('Jest runs a client and a priest, and a client with fake timers or jsdom as the pages say', async () => {
  const folder = join(fromTarball, 'jest')
  const [timers = 'nothing'] = page.match(/jest\.useFakeTimers\(\{.*?\}\)/) ?? []
  const [codec = 'nothing'] = page.match(/^Object\.assign\(globalThis.*$/m) ?? []
  const jsdom = `/**\n * @jest-environment jsdom\n * @jest-environment-options ${JSON.stringify({ url: origin })}\n */\n`
  const testOf = (name: string) => `test('${name}', async () => expect(await main('${parliament.url}')).toBe('blue'))\n`
  sandbox.write(folder, {
    'package.json': '{ "jest": { "setupFiles": ["./codec.js"] } }',
    'codec.js': `if (typeof document === 'object') ${codec}`,
    'jsdom.test.js': jsdom + REQUIRE + testOf('jsdom'),
    'priest.test.js': `${REQUIRE}${ENTER}test('priest', enter)\n`,
    'plain.test.js': REQUIRE + testOf('plain'),
    'timers.test.js': `${REQUIRE}${timers}\n${testOf('timers')}`,
  })
  const { stderr } = await sandbox.run(folder, NODE, tool('jest/bin/jest.js'), '--rootDir', folder, '--runInBand')
  expect(stderr).toContain('Tests:       4 passed, 4 total')
})

test('esbuild makes an ES module for Node with the command of the page', async () => {
  const folder = join(fromTarball, 'esbuild')
  sandbox.write(folder, { 'main.js': IMPORT + PRINT })
  const [, command = ''] = page.match(/^npx (esbuild (?:.*\\\n)*.*)$/m) ?? []
  await sandbox.run(folder, 'bash', '-c', join(ROOT, 'node_modules/.bin', command))
  expect((await sandbox.run(folder, NODE, 'bundle.mjs', parliament.url)).stdout).toBe(PRINTED)
})

test('a priest runs in the bundle that esbuild makes for Node by default, which is CommonJS', async () => {
  const folder = join(fromTarball, 'esbuild-cjs')
  sandbox.write(folder, { 'main.js': `${IMPORT}${ENTER}enter().then(() => console.log('left'))\n` })
  await sandbox.run(folder, tool('.bin/esbuild'), 'main.js', '--bundle', '--platform=node', '--outfile=bundle.cjs')
  expect((await sandbox.run(folder, NODE, 'bundle.cjs')).stdout).toBe('left\n')
})

test.each([
  ['the package, with the chamber', 'main.cjs', 200],
  ['a bundle, which has no chamber', 'bundle.cjs', 404],
])('serve and found work as CommonJS from %s', async (_, file, status) => {
  const address = `127.0.0.1:${await freePort()}`
  const folder = join(fromTarball, `serve-${file}`)
  sandbox.write(folder, { 'main.cjs': SERVE })
  await sandbox.run(folder, tool('.bin/esbuild'), 'main.cjs', '--bundle', '--platform=node', '--outfile=bundle.cjs')
  await sandbox.run(folder, NODE, '../node_modules/.bin/paxon', 'init', address)
  const { stdout } = await sandbox.run(folder, NODE, '--no-experimental-require-module', file, `https://${address}`)
  expect(stdout).toBe(`blue ${status}\n`)
})

test.each(['', 'module-sync'])(
  'a bundle for browsers can require paxon, with the conditions "%s"',
  async (conditions) => {
    const folder = join(fromTarball, 'required-page')
    sandbox.write(folder, { 'page.js': REQUIRE })
    const flags = ['--bundle', '--platform=browser', `--conditions=${conditions}`, '--outfile=bundle.js']
    await sandbox.run(folder, tool('.bin/esbuild'), 'page.js', ...flags)
    expect(readFileSync(join(folder, 'bundle.js'), 'utf8')).toContain('BrowserNetwork')
  },
)

if (BROWSER !== undefined)
  test('a page can use paxon, and reports no violation of its strict policy', async () => {
    const folder = join(fromTarball, 'page')
    const script = `${IMPORT.replace(', Priest', '')}
      const violations = []
      document.addEventListener('securitypolicyviolation', (event) => violations.push(event.blockedURI))
      const value = await main(${JSON.stringify(parliament.url)}).catch(String)
      await fetch('/result', { method: 'POST', body: JSON.stringify({ value, violations }) })`
    sandbox.write(folder, { 'page.js': script })
    const flags = ['--bundle', '--platform=browser', '--format=esm', '--outfile=bundle.js', '--log-level=warning']
    await sandbox.run(folder, tool('.bin/esbuild'), 'page.js', ...flags)
    const result = await site.show(readFileSync(join(folder, 'bundle.js'), 'utf8'))
    expect(result).toEqual({ value: 'blue', violations: [] })
  })
