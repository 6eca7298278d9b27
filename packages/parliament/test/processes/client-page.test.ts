import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

/** The examples of the manual and the docstrings, and the public types, as a strict TypeScript project sees them. */

const ROOT = resolve(__dirname, '../../../..')
const BUILT = join(ROOT, 'dist')
const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc')
const COMPILES_MS = 120_000

const PAGE = ['programs/CLIENT', 'programs/LOCKS', 'reference/CALLS']
  .map((name) => readFileSync(join(ROOT, `docs/${name}.md`), 'utf8'))
  .join('')
const BLOCKS = [...PAGE.matchAll(/^```[jt]s\n(.*?)^```/gms)].map(([, code = '']) => code)
const IMPORT = /^import .*\n/gm

/** The examples in their order, each in a block of its own. The addresses of the page become those of its parliament. */
const CLIENT = `${BLOCKS.flatMap((code) => code.match(IMPORT) ?? []).join('')}
import { TestParliament } from 'paxon'
await using parliament = await TestParliament.start()
const citizen = await parliament.connect()
process.env.PARLIAMENT_URL = parliament.url
${BLOCKS.map((code) => `{\n${code.replace(IMPORT, '')}}\n`).join('')}`.replace(
  /'ws:\/\/127\.0\.0\.1:470(\d)'/g,
  (_, digit) => `String(parliament.at[${Number(digit) - 1}])`,
)

/** Each `@example` of the sources as a module. It sees what its file exports, and a `citizen` and a `priest`. */
function docstringExamples(): Record<string, string> {
  const modules: Record<string, string> = {}
  for (const name of readdirSync(join(ROOT, 'packages')).filter((entry) => !entry.includes('.'))) {
    const sources = join(ROOT, 'packages', name, 'src')
    for (const path of readdirSync(sources, { recursive: true, encoding: 'utf8' }).filter((p) => p.endsWith('.ts'))) {
      const text = readFileSync(join(sources, path), 'utf8')
      const exported = [...text.matchAll(/^export (?:async )?(?:class|const|function) (\w+)/gm)].map(([, each]) => each)
      const built = join(BUILT, 'types', name, path.replace(/\.ts$/, '.js'))
      for (const { 1: example = '', index } of text.matchAll(/@example (.*?)(?:\*\/|\n *\* @)/gs)) {
        const line = text.slice(0, index).split('\n').length
        modules[`${name}-${path.replaceAll('/', '-')}-${line}.ts`] = `import { ${exported.join()} } from '${built}'
declare const citizen: import('paxon').Citizen, priest: import('paxon').Priest
declare const parliament: import('paxon').TestParliament
{\n${example.replace(/^ *\*/gm, '')}\n}`
      }
    }
  }
  return modules
}

const TYPES = `
import * as paxon from 'paxon'
import { audit } from '${BUILT}/types/archive/index.js'
declare const citizen: paxon.Citizen, priest: paxon.Priest, lease: paxon.Lease

await paxon.Citizen.connect({ at: 'ws://alpha:4701', secret: process.env.SECRET })
new paxon.Priest({ name: 'alpha', dir: '.', secret: process.env.SECRET, timing: { enterMs: undefined } })

// Where an option does not take undefined, the error names it.
type Strict<T> = T extends object
  ? { [K in keyof T]-?: {} extends Pick<T, K> ? ({ [_ in K]: undefined } extends Pick<T, K> ? never : K) : never }[keyof T]
  : never
type ArgumentsOf<F> = F extends (...given: infer A) => unknown ? A[number]
  : F extends new (...given: infer A) => unknown ? A[number] : never
declare const strictIn: <F>(offered: F) => Strict<Exclude<ArgumentsOf<F>, Uint8Array>>
declare const methodsOf: <T>(object: T) => T[keyof T]
const strict: never[] = [
  strictIn(paxon.Citizen), strictIn(paxon.Citizen.connect), strictIn(methodsOf(citizen)), strictIn(methodsOf(lease)),
  strictIn(paxon.Priest), strictIn(priest.ready), strictIn(priest.leave), strictIn(paxon.WebSocketNetwork),
  strictIn(paxon.God), strictIn(paxon.Island), strictIn(paxon.commandGod), strictIn(paxon.endIsland),
  strictIn(paxon.setPresence), strictIn(paxon.restore), strictIn(paxon.refound), strictIn(audit),
  strictIn(paxon.TestParliament.start), strictIn(paxon.TestParliament.prototype.connect),
]
const isFound: 'a'[] extends Strict<{ a?: 1; b?: 1 | undefined }>[] ? true : false = true

const standard: LockManager = citizen.locks

const got = await citizen.get('k')
if (got.value !== null) got.version satisfies number
const { value, version } = await citizen.get('k')
await citizen.cas('k', value === null ? { ifAbsent: true, to: '', lease } : { ifVersion: version, to: value }, { lease })
const swapped = await citizen.cas('k', { if: 'a', to: 'b' })
if (swapped.ok || swapped.value !== null) swapped.version satisfies number
const updated = await citizen.update('k', (old) => old, { lease })
if (updated.value !== null) updated.version satisfies number
const read = await citizen.transact({ then: [{ get: 'k' }] })
if (read.ok && read.results[0].value !== null) read.results[0].version satisfies number
`

const folder = mkdtempSync(join(tmpdir(), 'client-page-'))
const examples = docstringExamples()
let errors: string[] = []

const node = (...words: readonly string[]) =>
  new Promise<{ isDone: boolean; stdout: string; stderr: string }>((done) => {
    const env = { ...process.env, SECRET: undefined }
    execFile(process.execPath, words, { cwd: folder, env, timeout: COMPILES_MS }, (error, stdout, stderr) =>
      done({ isDone: error === null, stdout, stderr }),
    )
  })

beforeAll(async () => {
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: true,
    target: 'es2026',
    module: 'nodenext',
    types: ['node'],
    paths: { paxon: [join(BUILT, 'index.d.mts')], 'paxon/*': [join(BUILT, 'entries/*.d.mts')] },
  }
  const files = {
    ...examples,
    'client.ts': CLIENT,
    'types.ts': TYPES,
    'typed-keys.ts': readFileSync(join(__dirname, 'typed-keys-program.ts'), 'utf8'),
    'package.json': '{ "type": "module" }',
    'tsconfig.json': JSON.stringify({ compilerOptions }),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  const { stdout, stderr } = await node(COMPILER, '-p', '.')
  errors = `${stdout}${stderr}`.split('\n').filter((line) => line !== '')
}, COMPILES_MS)

afterAll(() => rmSync(folder, { recursive: true, force: true }))

test('all examples compile, options take undefined, and a value that is not null has a version', () => {
  expect(BLOCKS.length).toBeGreaterThan(20)
  expect(Object.keys(examples).length).toBeGreaterThan(20)
  expect(errors).toEqual([])
})

test('no example of a docstring has code behind a comment, as after its lines were joined', () => {
  const comments = Object.values(examples).flatMap((code) => code.match(/ \/\/ .*/g) ?? [])
  expect(comments.filter((comment) => /\w\(|\bawait\b/.test(comment))).toEqual([])
})

test(
  'the examples of the page print what it says, and no warning',
  async () => {
    const program = readFileSync(join(folder, 'client.js'), 'utf8')
    const built = (_: string, entry = '') =>
      `'${pathToFileURL(join(BUILT, entry ? `entries${entry}.js` : 'index.js'))}'`
    writeFileSync(join(folder, 'run.js'), program.replace(/'paxon(\/[a-z-]+)?'/g, built))
    const said = [...CLIENT.matchAll(/\/\/ → (.*)/g)].map(([, line]) => `${line}\n`)
    expect(await node('run.js')).toEqual({ isDone: true, stdout: said.join(''), stderr: '' })
  },
  COMPILES_MS,
)
