import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { priest } from '../packages/parliament/src/commands/priest.ts'
import { resolveSettings } from '../packages/parliament/src/input/settings.ts'

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const repository = JSON.parse(read('package.json'))

// Only ws has a range: it faces the network, so `npm update` must be able to bring its fixes.
test('package.json has exact versions, because Paxon is tested only with these', () => {
  for (const [name, version] of Object.entries(repository.dependencies))
    expect(version).toMatch(name === 'ws' ? /^\^\d+\.\d+\.\d+$/ : /^\d+\.\d+\.\d+$/)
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
