import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { priest } from '../packages/parliament/src/commands/priest.ts'
import { resolveSettings } from '../packages/parliament/src/input/settings.ts'

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const repository = JSON.parse(read('package.json'))
const names = Object.keys(JSON.parse(read('packages/floors.json')).packages)

/** Modules that do something when they are imported. */
const sideEffects: Readonly<Record<string, readonly string[]>> = {
  chamber: ['./dist/page/start.js'],
  parliament: ['./bin/parliament.js', './dist/parliament.js', './dist/running/guard-process.js', './dist/try-law.js'],
}

/** An entry of `exports`. The types come first, because the first condition that fits is used. */
const entry = (index: string) => `{"types":"./dist/${index}.d.ts","default":"./dist/${index}.js"}`

test.each(names)('package.json of @paxon/%s is private, and has its entry points and exact dependencies', (name) => {
  const manifest = JSON.parse(read(`packages/${name}/package.json`))
  const { exports, dependencies, ...rest } = manifest
  expect(rest).toEqual({
    name: `@paxon/${name}`,
    description: expect.any(String),
    version: repository.version,
    private: true,
    type: 'module',
    // For TypeScript with `"module": "commonjs"`, which does not read `exports`.
    main: './dist/index.js',
    types: './dist/index.d.ts',
    sideEffects: sideEffects[name] ?? false,
    ...(name === 'parliament' ? { bin: { parliament: 'bin/parliament.js' } } : {}),
  })
  const main = entry('index')
  const forBrowsers = ['archive', 'messenger', 'simulator'].includes(name)
    ? `{"browser":${entry('browser')},${main.slice(1)}`
    : main
  expect(JSON.stringify(exports)).toBe(`{".":${forBrowsers},"./package.json":"./package.json"}`)
  // Exact versions, because the packages are tested together and only with these dependencies.
  // Only ws has a range: it faces the network, so `npm update` must be able to bring its fixes.
  for (const [other, version] of Object.entries(dependencies))
    expect(version).toMatch(other === 'ws' ? /^\^\d+\.\d+\.\d+$/ : /^\d+\.\d+\.\d+$/)
  for (const [other, version] of Object.entries(dependencies))
    if (other.startsWith('@paxon/')) expect(version).toBe(repository.version)
})

test('package.json of paxon has the dependencies of all packages', () => {
  const manifests = names.map((name) => JSON.parse(read(`packages/${name}/package.json`)))
  const all = manifests.flatMap(({ dependencies }) => Object.entries<string>(dependencies))
  const others = all.filter(([name]) => !name.startsWith('@paxon/'))
  // Only the page uses diff and uPlot, and its script has copies. So users need not install them.
  const { diff, uplot } = repository.devDependencies
  expect({ ...repository.dependencies, diff, uplot }).toEqual(Object.fromEntries(others))
})

test('package-lock.json has the optional packages of every platform, without which `npm ci` of npm 11 fails', () => {
  const lock: { packages: Record<string, { optionalDependencies?: object }> } = JSON.parse(read('package-lock.json'))
  const locked = Object.keys(lock.packages)
  const missing = Object.values(lock.packages)
    .flatMap(({ optionalDependencies = {} }) => Object.keys(optionalDependencies))
    .filter((name) => !locked.some((path) => path.endsWith(`node_modules/${name}`)))
  expect(missing).toEqual([])
})

test('the audit of docker-compose.yml can read every ledger and write to none', () => {
  const services = read('docker-compose.yml')
    .split(/^(?= {2}\w+:$)/m)
    .map((text) => text.replace(/^ *#.*\n/gm, ''))
  const ledgers = services.flatMap((text) => /volumes: \["(\w+):\/data"/.exec(text)?.[1] ?? [])
  expect(ledgers).toHaveLength(5)
  const service = services.find((text) => text.startsWith('  audit:\n')) ?? ''
  const mounted = [...service.matchAll(/^ {6}- (.+)$/gm)].map(([, volume]) => volume)
  expect(mounted).toEqual(ledgers.map((name) => `${name}:/volumes/${name}:ro`))
  for (const line of ['<<: *process', 'profiles: [audit]', 'network_mode: none', 'restart: "no"'])
    expect(service).toContain(`\n    ${line}\n`)
  const [process = ''] = services
  for (const line of ['read_only: true', 'cap_drop: [ALL]']) expect(process).toContain(`\n  ${line}\n`)
  expect(service).not.toMatch(/^ {4}(ports|environment|user|read_only|cap_drop):/m)
})

test('the priests of docker-compose.yml keep a messagebook only if PARLIAMENT_MESSAGEBOOK is set', () => {
  const [head = '', services = ''] = read('docker-compose.yml').split(/^services:$/m)
  expect(head).toMatch(/^x-settings: &settings\n(?: .*\n)* {2}PARLIAMENT_MESSAGEBOOK: \$\{PARLIAMENT_MESSAGEBOOK:-\}$/m)
  const priests = services.split(/^(?= {2}\w+:$)/m).filter((text) => text.includes('\n    <<: *priest\n'))
  expect(priests).toHaveLength(5)
  for (const text of priests) expect(text).toContain('\n        <<: *settings,\n')
  const settingFor = (value: string) => {
    const env = { PARLIAMENT_MESSAGEBOOK: value }
    return resolveSettings(priest.settings, { flags: {}, env, config: null }).values.messagebook
  }
  expect(['', '1', 'digest'].map(settingFor)).toEqual([null, 'whole', 'digest'])
})
