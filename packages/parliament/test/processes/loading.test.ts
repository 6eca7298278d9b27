import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DEADLINE_MS } from '../../../../testing/eventually.js'
import { PROGRAM } from '../../../../testing/processes/command.js'
import { ownEnvironment } from '../../../../testing/processes/command-server.js'

/** Which modules a command loads, and from where. Its input and output are pipes, as in a script or a container. */

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'loading-')))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function run(...words: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const options = { cwd: folder, env: ownEnvironment(), timeout: DEADLINE_MS }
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

/** The folders of this project's packages from which the command has loaded modules. */
async function loadedBy(line: string): Promise<string[]> {
  writeFileSync(join(folder, 'list.cjs'), LIST_MODULES)
  await run('--require', './list.cjs', PROGRAM, ...line.split(' '))
  const found = readFileSync(join(folder, 'modules.txt'), 'utf8').match(/(?:packages|@paxon)\/\w+(?=\/dist\/)/g)
  return [...new Set(found)].sort()
}

const CLIENT = ['citizen', 'law', 'messenger', 'parliament', 'synod', 'wire']
const NOWHERE = '--at ws://127.0.0.1:1 --deadline 1ms'

test.each([
  [`put x - ${NOWHERE}`, []],
  [`status ${NOWHERE}`, ['god', 'ledger']],
  [`health ${NOWHERE}`, ['god', 'ledger']],
  ['down', ['god', 'ledger']],
])('"%s" loads the packages of a client and %j, by their real paths', async (line, further) => {
  expect(await loadedBy(line)).toEqual([...CLIENT, ...further].sort().map((name) => `packages/${name}`))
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
