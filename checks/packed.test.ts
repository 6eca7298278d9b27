import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ORIGIN, type Parliament, startParliament } from './packed/parliament.js'
import { publicPackages, Registry } from './packed/registry.js'
import { Sandbox } from './packed/sandbox.js'

/** Installs the packages as npm would publish them, and runs the examples of their READMEs. */
const ROOT = join(__dirname, '..')
const names = publicPackages(ROOT)
const bin = (name: string) => join(ROOT, 'node_modules', '.bin', name)
const page = (name: string) => readFileSync(join(ROOT, 'packages', name, 'README.md'), 'utf8')

jest.setTimeout(300_000)

const sandbox = new Sandbox()
const tarballs = sandbox.folder('tarballs')
const tarball = (name: string) => join(tarballs, `paxon-${name}-${versionOf(name)}.tgz`)
const versionOf = (name: string): string =>
  JSON.parse(readFileSync(join(ROOT, 'packages', name, 'package.json'), 'utf8')).version
let registry: Registry

beforeAll(async () => {
  if (!existsSync(join(ROOT, 'packages', 'parliament', 'dist', 'parliament.js')))
    throw new Error('These tests need a build. Run `npm run build` first.')
  await sandbox.run(ROOT, 'npm', 'pack', '--workspaces', '--ignore-scripts', '--pack-destination', tarballs)
  registry = new Registry(ROOT, tarballs)
  sandbox.useRegistry(await registry.open())
})

afterAll(async () => {
  await registry?.close()
  sandbox.remove()
})

describe.each(names)('@paxon/%s, packed,', (name) => {
  test('contains its build, its sources, README and LICENSE, and nothing else', async () => {
    const { stdout } = await sandbox.run(tarballs, 'tar', '-tzf', tarball(name))
    const files = stdout.split('\n').filter((path) => path !== '')
    const sources = readdirSync(join(ROOT, 'packages', name, 'src'), { recursive: true, encoding: 'utf8' })
    const built = sources
      .filter((path) => path.endsWith('.ts') && !path.endsWith('.d.ts'))
      .flatMap((path) => ['js', 'd.ts'].map((end) => `package/dist/${path.replace(/ts$/, end)}`))
    expect(files).toEqual(expect.arrayContaining([...built, 'package/README.md', 'package/LICENSE']))
    const others = files.filter(
      (path) => !/^package\/(?:dist|src|bin)\/|^package\/(?:README.md|LICENSE|package.json)$/.test(path),
    )
    expect(others).toEqual([])
    expect(files.filter((path) => /\/test\/|\.test\.|tsbuildinfo/.test(path))).toEqual([])
  })

  test('can be installed into an empty folder, imported and required', async () => {
    const folder = sandbox.folder(`alone/${name}`)
    await sandbox.install(folder, `@paxon/${name}`)
    sandbox.write(folder, {
      'use.mjs': `import * as all from '@paxon/${name}'\nconsole.log(Object.keys(all).sort().join())\n`,
      'use.cjs': `console.log(Object.keys(require('@paxon/${name}')).sort().join())\n`,
    })
    const imported = await sandbox.run(folder, 'node', 'use.mjs')
    const required = await sandbox.run(folder, 'node', 'use.cjs')
    expect(imported.stdout).not.toBe('\n')
    expect(required.stdout).toBe(imported.stdout)
  })

  test('has no errors that publint or attw find', async () => {
    const lint = await sandbox.try(tarballs, bin('publint'), tarball(name), '--strict')
    expect(lint).toMatchObject({ code: 0, stdout: expect.stringContaining('All good') })
    // attw does not know that Node can require ES modules since 20.19. The resolution of Node 10 does not support
    // `exports`.
    const flags = ['--profile', 'node16', '--ignore-rules', 'cjs-resolves-to-esm', '--no-definitely-typed']
    await sandbox.run(tarballs, bin('attw'), tarball(name), ...flags)
  })
})

describe('in one folder', () => {
  const folder = sandbox.folder('together')
  /** This folder has no packages, so npx has to install them. */
  const elsewhere = sandbox.folder('elsewhere')
  let parliament: Parliament

  beforeAll(async () => {
    await sandbox.install(folder, '@paxon/parliament', '@paxon/chamber')
    parliament = await startParliament(sandbox, elsewhere, join(folder, 'island'))
  })

  afterAll(async () => {
    await parliament?.end()
  })

  test.each(names)('the example in the README of @paxon/%s prints what the README says', async (name) => {
    const example = examplesOf(page(name)).find(({ language }) => language === 'js')
    if (example === undefined) throw new Error(`the README of @paxon/${name} has no example`)
    sandbox.write(folder, { [`${name}.mjs`]: parliament.withAddress(example.text) })
    const { stdout } = await sandbox.run(folder, 'node', `${name}.mjs`)
    expect(stdout).toBe(promisedOutput(example))
    expect(stdout).not.toBe('')
  })

  test('the commands in the README of @paxon/parliament work with npx in a folder without packages', async () => {
    const [first, ...rest] = examplesOf(page('parliament'))
      .filter(({ language }) => language === 'sh')
      .flatMap(({ text }) => text.trim().split('\n'))
    // The command that has started this parliament.
    expect(first).toBe('npx @paxon/parliament up')
    expect(rest.length).toBeGreaterThan(1)
    for (const line of rest) {
      const [command = '', output] = line.split('#').map((part) => part.trim())
      const [program = '', ...args] = command.split(/\s+/)
      const { stdout } = await sandbox.run(elsewhere, program, ...args, '--dir', join(folder, 'island'))
      if (output !== undefined) expect(withoutVariableParts(stdout)).toBe(withoutVariableParts(output))
    }
  })

  test('TypeScript compiles programs that import or require every package, and they run', async () => {
    const typed = sandbox.folder('together/typed')
    const imports = names.map((name) => `import * as ${name} from '@paxon/${name}'`)
    const required = names.map((name) => `import ${name} = require('@paxon/${name}')`)
    const use = `const put: Uint8Array = law.putBody('colour', 'blue')\nconsole.log(put.length, [${names.join(', ')}].length)\n`
    sandbox.write(typed, {
      'use.mts': `${imports.join('\n')}\n${use}`,
      'use.cts': `${required.join('\n')}\n${use}`,
      'tsconfig.json': tsconfig({
        module: 'nodenext',
        types: ['node'],
        typeRoots: [join(ROOT, 'node_modules/@types')],
      }),
    })
    await sandbox.run(typed, bin('tsc'), '-p', '.')
    const outputs = [await sandbox.run(typed, 'node', 'use.mjs'), await sandbox.run(typed, 'node', 'use.cjs')]
    expect(outputs.map(({ stdout }) => stdout)).toEqual([`42 ${names.length}\n`, `42 ${names.length}\n`])
  })

  test('the client library can be bundled for browsers without any code or types of Node', async () => {
    const app = sandbox.folder('page')
    await sandbox.install(app, '@paxon/citizen')
    sandbox.write(app, {
      'page.ts': [
        "import { Citizen, ParliamentError } from '@paxon/citizen'",
        'export async function main(at: string): Promise<string | null> {',
        '  const citizen = await Citizen.connect({ at })',
        "  await citizen.put('page', 'was here')",
        "  const { value } = await citizen.get('page')",
        '  citizen.close()',
        '  return value',
        '}',
        'export function codeWithSecret(at: string): string {',
        '  try {',
        "    new Citizen({ at, secret: 'of a parliament that has one' })",
        '  } catch (error) {',
        '    if (error instanceof ParliamentError) return error.code',
        '  }',
        "  return 'nothing'",
        '}',
        'export const isError = (error: unknown): boolean => error instanceof ParliamentError',
      ].join('\n'),
      'tsconfig.json': tsconfig({
        module: 'esnext',
        moduleResolution: 'bundler',
        lib: ['es2023', 'dom'],
        types: [],
        noEmit: true,
      }),
    })
    await sandbox.run(app, bin('tsc'), '-p', '.')
    const flags = ['--bundle', '--platform=browser', '--format=iife', '--global-name=page', '--metafile=meta.json']
    await sandbox.run(app, bin('esbuild'), 'page.ts', ...flags, '--outfile=bundle.js', '--log-level=warning')
    const meta = JSON.parse(readFileSync(join(app, 'meta.json'), 'utf8'))
    const parts: Record<string, { bytesInOutput: number }> = meta.outputs['bundle.js'].inputs
    // Files of which the bundle still contains something after unused code has been removed.
    const inputs = Object.keys(parts).filter((path) => (parts[path]?.bytesInOutput ?? 0) > 0)
    expect(
      inputs.filter((path) =>
        /node:|node_modules\/ws\/|messenger\/dist\/websocket\/(?!options)|zod\/v4\/locales\/(?!en\.js)/.test(path),
      ),
    ).toEqual([])
    expect(inputs).toEqual(expect.arrayContaining([expect.stringMatching(/messenger\/dist\/browser\/network\.js$/)]))
    expect(meta.outputs['bundle.js'].imports).toEqual([])
    const bundle = readFileSync(join(app, 'bundle.js'), 'utf8')
    expect(bundle.match(/\brequire\(|"node:|\bBuffer\b/g)).toBeNull()
    const script = join(__dirname, 'packed', 'browser-page.js')
    const ws = join(folder, 'node_modules', 'ws', 'wrapper.mjs')
    const { stdout } = await sandbox.run(app, 'node', script, 'bundle.js', parliament.url, ws, ORIGIN)
    expect(stdout).toBe('USAGE\nwas here\n')
  })
})

/** Decree numbers and the priest that answers differ from run to run. */
const withoutVariableParts = (text: string) =>
  text
    .trim()
    .replace(/\s+/g, ' ')
    .replace(/\d+/g, 'N')
    .replace(/by \w+/, 'by NAME')

const tsconfig = (options: object) =>
  JSON.stringify({
    compilerOptions: {
      target: 'es2023',
      strict: true,
      exactOptionalPropertyTypes: true,
      skipLibCheck: false,
      ...options,
    },
  })

/** A code block of a Markdown page. */
interface Example {
  readonly language: string
  readonly text: string
}

function examplesOf(page: string): Example[] {
  return [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, language = '', text = '']) => ({ language, text }))
}

/** The output that an example promises in its comments `// → …`. */
const promisedOutput = ({ text }: Example): string =>
  [...text.matchAll(/\/\/ → (.*)$/gm)].map(([, line]) => `${line}\n`).join('')
