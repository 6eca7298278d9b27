import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { folderOf, LAST, programOf, THIS_BUILD } from '../testing/processes/releases.js'
import { writePrograms } from './released-types.ts'

/** Programs that compiled against the types of the last release compile against those of this build. */

jest.setTimeout(120_000)

/** What depends on inference cannot be derived from a declaration. */
const INFERRED = `
import type { AtomicallyOptions, Citizen, HeldLock, Registration } from './present.js'
declare const citizen: Citizen, registration: Registration, untyped: any
const token: Promise<number> = citizen.lock(untyped, async ({ token }) => token)
const tokens: Promise<number | undefined> = citizen.lock(untyped, ({ tokens }) => tokens.a)
const explicit = citizen.lock<number>(untyped, (held) => held.token)
const bound = citizen.lock.bind(citizen)('a', (held) => held.token)
const double: Pick<Citizen, 'lock'> = { lock: async (_name, work) => work(untyped) }
const name = (options: AtomicallyOptions): string | undefined => options.lock?.name
const sets: Promise<void>[] = ['a', 'b'].map(registration.set)
const fake: Pick<Registration, 'set'> = { set: async (value) => void value.length }
// @ts-expect-error
citizen.lock('a', (held) => held.tokens)
// @ts-expect-error
citizen.lock(['a'], (held: HeldLock) => held.token)
`

// There the declarations find the packages that others have written.
const cache = join(THIS_BUILD, 'node_modules/.cache')
mkdirSync(cache, { recursive: true })
const folder = mkdtempSync(join(cache, 'paxon-types-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Errors in test doubles and subclasses that this version accepts. The changelog has the step for each. */
const INTENDED = [
  /Property 'list' is missing in type /,
  /Property 'invalid' is missing in type 'Mirror</,
  /Property '\[Symbol.dispose\]' is missing .* 'Omit<Mirror</,
  /Property '\[Symbol.asyncDispose\]' is missing .* 'Omit<(Consuming|KeyHistory|Serving),/,
  /Property '\[Symbol.asyncDispose\]' is missing in type 'AsyncIterableIterator<(Leader|WatchEvent)\b/,
]

function releasedTypes(): string {
  const to = mkdtempSync(join(folder, 'released-'))
  cpSync(join(folderOf(LAST.release), 'dist/types'), to, { recursive: true })
  return to
}

const plant = (root: string, file: string, from: string | RegExp, to: string) =>
  writeFileSync(join(root, file), readFileSync(join(root, file), 'utf8').replace(from, to))

/** The lines that do not compile, each with its file and error. */
function errorsIn(files: readonly string[], options = {}): string[] {
  const compilerOptions = {
    noEmit: true,
    strict: true,
    skipLibCheck: true,
    module: 'nodenext',
    types: ['node'],
    ...options,
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
  const compiler = join(THIS_BUILD, 'node_modules/typescript/bin/tsc')
  const { stdout, stderr, status } = spawnSync(process.execPath, [compiler], { cwd: folder, encoding: 'utf8' })
  if (status === 0) return []
  return `${stdout}${stderr}`.split(/\n(?=\S)/).map((error) =>
    error.replace(/^(.*?)\((\d+),\d+\)/, (_, file: string, line: string) => {
      const code = readFileSync(resolve(folder, file), 'utf8').split('\n')[Number(line) - 1]
      return `${basename(file)}: ${code}\n`
    }),
  )
}

test('a program for browsers compiles without the types of Node', () => {
  programOf()
  writeFileSync(join(folder, 'page.ts'), "export * from '../../../dist/types/citizen/index.js'")
  const options = { skipLibCheck: false, module: 'esnext', lib: ['es2023', 'dom'], types: [] }
  expect(errorsIn(['page.ts'], options)).toEqual([])
})

test('uses, wrappers, subclasses and test doubles of each public method still compile', () => {
  programOf()
  const present = join(THIS_BUILD, 'dist/types')
  writeFileSync(join(folder, 'present.ts'), "export * from '../../../dist/types/parliament/library.js'")
  writeFileSync(join(folder, 'inferred.ts'), INFERRED)
  const programs = writePrograms(releasedTypes(), present)
  const errors = errorsIn([...programs, 'inferred.ts'])
  expect(errors.filter((error) => !INTENDED.some((intended) => intended.test(error)))).toEqual([])
  expect(INTENDED.filter((intended) => !errors.some((error) => intended.test(error)))).toEqual([])
})

test('the check finds changes that break programs, and a method that it does not cover', () => {
  const [released, changed] = [releasedTypes(), releasedTypes()]
  plant(changed, 'citizen/citizen.d.ts', /(consume\(.*Consuming);/, '$1 & { done: Promise<void> };')
  plant(changed, 'citizen/citizen.d.ts', 'preside(name: string', "preside(name: 'alpha'")
  plant(changed, 'citizen/keys/put-cas-increment.d.ts', 'readonly by?: number', 'readonly by?: 1')
  plant(changed, 'citizen/keys/lease.d.ts', 'end(options?: CallOptions): Promise<boolean>;', '')
  plant(released, 'citizen/locks/held-lock.d.ts', /$/, 'export interface HeldLock { merged(): void }')
  const errors = errorsIn(writePrograms(released, changed))
  for (const line of [
    /^Citizen.named.ts: consume\(/,
    /now\.preside\(/,
    /now\.increment\(/,
    /now\.end\(/,
    /uncovered.*"merged"/s,
  ])
    expect(errors).toContainEqual(expect.stringMatching(line))
})

test('the check finds a new required member of an interface, and allows an optional one', () => {
  const [released, changed] = [releasedTypes(), releasedTypes()]
  plant(changed, 'citizen/watches/mirror.d.ts', /interface Mirror\b.*\{/, '$& until(): void; perhaps?(): void')
  plant(changed, 'citizen/locks/held-lock.d.ts', /interface HeldLock\b.*\{/, '$& readonly since: Date')
  const errors = errorsIn(writePrograms(released, changed))
  expect(errors).toContainEqual(expect.stringMatching(/^Mirror\.named.*'until'/s))
  expect(errors).toContainEqual(expect.stringMatching(/^HeldLock\.named.*'since'/s))
  expect(errors.filter((error) => !/'until'|'since'/.test(error))).toEqual([])
})
