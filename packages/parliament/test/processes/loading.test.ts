import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { ownEnvironment } from '../../../../testing/processes/process.js'

/** Which modules a command loads, and from where. Its input and output are pipes, as in a script or a container. */

const ROOT = join(PROGRAM, '../..')
const ESBUILD = join(ROOT, 'node_modules/.bin/esbuild')
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'loading-')))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function run(...words: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const options = { cwd: folder, env: { ...ownEnvironment(), NODE_OPTIONS: '' }, timeout: DEADLINE_MS }
    execFile(process.execPath, words, options, (_, stdout, stderr) => resolve(stdout + stderr)).stdin?.end('1')
  })
}

const LIST_MODULES = `process.on('exit', () => {
  const session = new (require('node:inspector').Session)()
  const urls = []
  session.connect()
  session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url))
  session.post('Debugger.enable')
  require('node:fs').writeFileSync('modules.txt', urls.join('\\n'))
})`

/** The files that Node has loaded, and the packages whose code they have. A bundle names its sources in comments. */
async function loadedBy(
  ...words: readonly string[]
): Promise<{ files: string[]; sources: string[]; packages: string[] }> {
  writeFileSync(join(folder, 'list.cjs'), LIST_MODULES)
  await run('--require', './list.cjs', ...words)
  const urls = readFileSync(join(folder, 'modules.txt'), 'utf8').match(/^file:.*/gm) ?? []
  const files = urls.map((url) => relative(ROOT, fileURLToPath(url))).filter((path) => !path.endsWith('list.cjs'))
  const sources = files.flatMap(
    (path) => readFileSync(join(ROOT, path), 'utf8').match(/(?<=^\/\/ )\S+\.[jt]s$/gm) ?? [],
  )
  const names = sources.filter((path) => !path.includes(':')).map((path) => path.split('/')[1] ?? '')
  expect(files.filter((path) => !/^(bin|dist|node_modules\/ws)\//.test(path))).toEqual([])
  return { files, sources, packages: [...new Set(names)].sort() }
}

const CLIENT = ['citizen', 'damerau-levenshtein', 'law', 'messenger', 'synod', 'wire', 'zod']
const PINO = `@pinojs atomic-sleep on-exit-leak-free pino pino-std-serializers quick-format-unescaped
  safe-stable-stringify sonic-boom thread-stream`.split(/\s+/)
const NOWHERE = '--at ws://127.0.0.1:1 --deadline 1ms'

test.each([
  [`put x - ${NOWHERE}`, []],
  [`status ${NOWHERE}`, ['god', 'ledger', 'sorted-btree']],
  [`health ${NOWHERE}`, ['god', 'ledger', 'sorted-btree']],
  ['down', ['god', 'ledger', 'sorted-btree', ...PINO]],
])('"%s" loads only ws and bundles, with the packages of a client and %j', async (line, further) => {
  const { packages } = await loadedBy(PROGRAM, ...line.split(' '))
  expect(packages).toEqual([...CLIENT, 'parliament', ...further].sort())
})

test('paxon/client loads only the packages of a client, and the ws that is installed', async () => {
  const { files, packages } = await loadedBy(join(ROOT, 'dist/entries/client.js'))
  expect(packages.filter((name) => name !== 'parliament')).toEqual(CLIENT)
  expect(files).toContain('node_modules/ws/lib/websocket.js')
})

test('a command of a client does not load the code for priests', async () => {
  const { sources } = await loadedBy(PROGRAM, ...`get x ${NOWHERE}`.split(' '))
  expect(sources.filter((path) => /\/(peers\/|peer-|god-|founding-|memory\/)/.test(path))).toEqual([])
})

test.each(['index.js', 'cjs/index.cjs'])('the classes of dist/%s have their names, for stack traces', async (file) => {
  const misnamed = `Object.entries(require(${JSON.stringify(join(ROOT, 'dist', file))}))
    .filter(([name, value]) => /^class/.test(value) && value.name !== name).map(([, value]) => value.name).join()`
  expect(await run('--no-warnings', '-p', misnamed)).toBe('\n')
})

test('a bundler finds in the library neither the commands nor a URL that webpack takes for an import', () => {
  const file = join(folder, 'library.mjs')
  const flags = ['--bundle', '--platform=node', '--format=esm', '--packages=external', '--ignore-annotations']
  execFileSync(ESBUILD, ['dist/index.js', ...flags, '--log-level=error', `--outfile=${file}`], { cwd: ROOT })
  const found = readFileSync(file, 'utf8').match(/"(?:ws|yargs)"|new URL\(.*, import\.meta\.url\)/g)
  expect([...new Set(found)]).toEqual(['"ws"'])
})

test.each([
  ['24.16.0', /^parliament: Node v.* too old.* 26\.6/],
  ['26.5.1', /too old/],
  ['26.6.0', /^\d/],
  ['26.15.0', /^\d/],
  ['27.0.0', /^\d/],
])('the command line checks the version of Node: %s', async (value, printed) => {
  writeFileSync(join(folder, 'old.cjs'), `Object.defineProperty(process.versions, 'node', { value: '${value}' })`)
  expect(await run('--require', './old.cjs', PROGRAM, '--version')).toMatch(printed)
})

test('a bundled priest that cannot find its native module says how to install it', async () => {
  const contents = `import { Priest } from './dist/index.js'
    new Priest({ name: 'alpha', dir: 'bundled', god: [], listen: { host: '127.0.0.1', port: 0 } })
      .enter().catch(({ message }) => console.log(message))`
  const flags = ['--bundle', '--platform=node', '--log-level=error', `--outfile=${join(folder, 'bundle.cjs')}`]
  execFileSync(ESBUILD, flags, { cwd: ROOT, input: contents })
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const advice = `pnpm add -E fs-native-extensions@${dependencies['fs-native-extensions']}`
  expect(await run('bundle.cjs')).toContain(advice)
  expect(readFileSync(join(ROOT, 'docs/reference/PLATFORMS.md'), 'utf8')).toContain(advice)
})

test('the package has the licence of each package that its bundles have a copy of', () => {
  const licences = readFileSync(join(ROOT, 'dist/LICENSES.txt'), 'utf8')
  for (const name of [...PINO, 'damerau-levenshtein', 'sorted-btree', 'zod'])
    expect(licences).toContain(`\n===== ${name}`)
})

test('a law behind a symbolic link finds the packages beside its real file, as pnpm lays them out', async () => {
  const store = join(folder, 'store', 'node_modules')
  for (const name of ['my-law', 'helper']) mkdirSync(join(store, name), { recursive: true })
  writeFileSync(join(store, 'helper', 'index.js'), "module.exports = 'the helper was found'")
  writeFileSync(join(store, 'my-law', 'law.mjs'), "import text from 'helper'\nconsole.log(text)\nprocess.exit()")
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(join(store, 'my-law'), join(folder, 'node_modules', 'my-law'))
  // Links are only missed below a folder that Node has loaded from before, as when a project has the command installed.
  writeFileSync(join(folder, 'seen.mjs'), '')
  const priest = [
    '--import',
    './seen.mjs',
    PROGRAM,
    'priest',
    '--name',
    'alpha',
    '--dir',
    'data',
    '--listen',
    '127.0.0.1:0',
  ]
  expect(await run(...priest, '--law', 'node_modules/my-law/law.mjs')).toContain('the helper was found')
})
