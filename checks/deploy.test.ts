import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { god } from '../packages/parliament/src/commands/god.js'
import { priest } from '../packages/parliament/src/commands/priest.js'
import { readPlainly, resolveSettings, type Settings } from '../packages/parliament/src/settings/settings.js'
import { EXIT_INVARIANT, EXIT_LEDGER } from '../packages/priest/src/stopping.js'

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const COMMANDS: Readonly<Record<string, Settings>> = { god: god.settings, priest: priest.settings }

/** A command that a file of deploy/ runs, with its environment. Values that differ from host to host are examples. */
interface Run {
  readonly file: string
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

const EXAMPLES: Readonly<Record<string, string>> = {
  PRIEST_NAME: 'alpha',
  PRIEST_HOST: 'a.example.org',
  GOD_HOST: 'a.example.org',
  GOD_OTHERS: 'ws://b.example.org:4700',
  GOD_FOUND: 'alpha,beta,gamma',
  FOUND: 'alpha,beta,gamma',
  PARLIAMENT_NAME: 'parliament-0',
  NAMESPACE: 'default',
  PRIEST_ALLOW_PLAIN: 'true',
  GOD_CHAMBER_TOKEN: '0123456789abcdef',
  CREDENTIALS_DIRECTORY: '/run/credentials/x',
}
const filled = (text: string) =>
  text
    .replaceAll(/\$[{(](\w+)(?::?[-?][^})]*)?[})]/g, (_, name: string) => EXAMPLES[name] ?? `(no example for ${name})`)
    .replace('metadata.name', 'parliament-0')
    .replaceAll('%S', '/var/lib')
    .replaceAll('%i', 'alpha')
const pairs = (text: string, pattern: RegExp) =>
  Object.fromEntries([...text.matchAll(pattern)].map(([, name = '', value = '']) => [name, filled(value)]))

/** The command of a systemd unit. The comment at its top shows the environment file. */
function unitRun(file: string): Run {
  const text = read(file)
  const [, line = ''] = /^ExecStart=.*parliament\.js (.*)$/m.exec(text) ?? []
  const given = pairs(
    text.replaceAll(/^(?:Environment|ExecStart)=(.*)$/gm, (_, all: string) => all.replaceAll(' ', '\n')),
    /^(PARLIAMENT_\w+)=(.*)$/gm,
  )
  return { file, words: filled(line).split(' '), env: { ...given, ...pairs(text, /^# {3}(PARLIAMENT_\w+)=(.*)$/gm) } }
}

/** The commands of all containers in a file. The variables of each follow its command. */
function containerRuns(file: string, words: RegExp, variables: RegExp): Run[] {
  const text = read(file)
  const found = [...text.matchAll(words)]
  return found.map((match, at) => {
    const part = text.slice(match.index, found[at + 1]?.index)
    return { file, words: JSON.parse(filled(match[1] ?? '')) as string[], env: pairs(part, variables) }
  })
}

const KUBERNETES = 'deploy/kubernetes/parliament.yaml'
const KUBERNETES_TLS = 'deploy/kubernetes/parliament-tls.yaml'
const COMPOSE_TLS = 'deploy/compose/compose.tls.yml'
const COMPOSE_VARIABLES = /^ +(PARLIAMENT_\w+): (.*)$/gm
const composeRuns = containerRuns('deploy/compose/compose.yml', /^ +command: (\[.*\])$/gm, COMPOSE_VARIABLES)
const podRuns = (file: string) =>
  containerRuns(
    file,
    /^ +args: (\[.*\])$/gm,
    /- \{ name: (PARLIAMENT_\w+), value(?:: "?|From: .*fieldPath: )([^"}]+?)"? \}/g,
  )

/** Compose adds the variables that both services share, and then those of this one. */
function withComposeTls({ file, words, env }: Run): Run {
  const [shared = '', ...services] = read(COMPOSE_TLS).split(/^ {2}(?=\w+:$)/m)
  const own = services.find((service) => service.startsWith(`${words[0]}:`))
  return { file: `${COMPOSE_TLS} over ${file}`, words, env: { ...env, ...pairs(shared + own, COMPOSE_VARIABLES) } }
}

const tlsRuns = [...composeRuns.map(withComposeTls), ...podRuns(KUBERNETES_TLS)]
const runs = [
  unitRun('deploy/systemd/parliament-priest@.service'),
  unitRun('deploy/systemd/parliament-god.service'),
  ...composeRuns,
  ...podRuns(KUBERNETES),
]

test.each([...runs, ...tlsRuns])(
  'the command $words of $file accepts its flags, and reads all of its variables',
  ({ file, words, env }) => {
    const [command = '', ...rest] = words
    const settings = COMMANDS[command] ?? {}
    const flags = readPlainly(settings, rest)?.flags
    if (flags === undefined) throw new Error(`${command} does not accept these flags: ${rest.join(' ')}`)
    const { values, origins } = resolveSettings(settings, { flags, env, config: null })
    // PARLIAMENT_AT is for commands that a user runs inside the container.
    const variables = Object.keys(env).filter((name) => name !== 'PARLIAMENT_AT')
    expect(Object.values(origins)).toEqual(expect.arrayContaining(variables))
    expect(values['secret-file']).toEqual(expect.any(String))
    // Compose publishes ports for both kinds of addresses. Elsewhere a host or a pod may have IPv6 only.
    expect(values.listen).toMatchObject({ host: file.endsWith('compose.yml') ? '0.0.0.0' : '::' })
    if (command === 'priest') expect(values.advertise).toMatch(/^ws:\/\/[a-z0-9.-]+:4701$/)
    else expect(values.found).toHaveLength(3)
  },
)

test.each(runs.filter(({ words }) => words[0] === 'god'))(
  'the god of $file founds nothing once its variable is empty',
  ({ words, env }) => {
    const flags = readPlainly(god.settings, words.slice(1))?.flags ?? {}
    const { values } = resolveSettings(god.settings, { flags, env: { ...env, PARLIAMENT_FOUND: '' }, config: null })
    expect(values.found).toBeNull()
  },
)

test('deploy/ runs a god and a priest in each of three ways', () => {
  expect(runs.map(({ words }) => words[0]).sort()).toEqual(['god', 'god', 'god', 'priest', 'priest', 'priest'])
})

test('with TLS all have their files, and the priests let in the page that god serves over https', () => {
  const ofAll = (name: string) => tlsRuns.map(({ env }) => env[`PARLIAMENT_${name}`])
  for (const name of ['TLS_CERT', 'TLS_KEY', 'TLS_CA']) expect(ofAll(name)).not.toContain(undefined)
  const pages = ofAll('CHAMBER').filter((page) => page?.startsWith('https://'))
  expect(pages).toHaveLength(2)
  expect(ofAll('ALLOW_ORIGIN').filter(Boolean)).toEqual(pages)
})

test('the manifest with TLS has each line of the one without, so that all which holds for that holds for it', () => {
  const linesOf = (file: string) =>
    read(file)
      .replaceAll(/wss:|\.\$\(NAMESPACE\)\.svc/g, (found) => (found === 'wss:' ? 'ws:' : ''))
      .split('\n')
      .filter((line) => !line.startsWith('#'))
  const missing = linesOf(KUBERNETES)
  for (const line of linesOf(KUBERNETES_TLS)) if (line === missing[0]) missing.shift()
  expect(missing).toEqual([])
})

test('systemd restarts a priest without a limit, unless it has stopped for good', () => {
  const unit = read('deploy/systemd/parliament-priest@.service')
  expect(unit).toContain('\nStartLimitIntervalSec=0\n')
  expect(unit).toContain(`\nRestartPreventExitStatus=${EXIT_INVARIANT} ${EXIT_LEDGER}\n`)
  const god = read('deploy/systemd/parliament-god.service')
  expect(god).toContain('\nStartLimitIntervalSec=0\n')
  expect(god).not.toContain('RestartPreventExitStatus')
})

test('deploy/compose reads no variable that shells set for other purposes, since these would beat .env', () => {
  const names = new Set(
    [...`${read('deploy/compose/compose.yml')}${read(COMPOSE_TLS)}`.matchAll(/\$\{(\w+)/g)].map(([, name]) => name),
  )
  expect([...names].filter((name) => !/^(?:PRIEST|GOD|PARLIAMENT)_/.test(name ?? ''))).toEqual([])
  // A shell on that host may have settings of the command line too.
  const settings: unknown[] = [god, priest].flatMap((command) =>
    Object.values(command.settings as Settings).map(({ env }) => env),
  )
  expect([...names].filter((name) => settings.includes(name))).toEqual([])
})

test.each(['docker-compose.yml', 'deploy/compose/compose.yml'])(
  '%s restarts failed containers without a limit, since Docker counts restarts over the whole life of a container',
  (file) => {
    expect(read(file).match(/^ +restart: .*on-failure.*$/gm)).toEqual(['  restart: on-failure'])
  },
)

test('the services of deploy/kubernetes give the pods the names that god and the other priests use', () => {
  const text = read(KUBERNETES)
  const [, replicas] = /^ {2}replicas: (\d+)$/m.exec(text) ?? []
  const pods = Array.from({ length: Number(replicas) }, (_, index) => `parliament-${index}`)
  expect(pods).toHaveLength(3)
  expect(text).toContain('\n  serviceName: parliament\n')
  expect(text).toContain('\nmetadata: { name: parliament }\nspec:\n  clusterIP: None\n')
  expect(text).toContain('\nmetadata: { name: parliament-god }\nspec:\n  selector: { app: parliament, part: god }\n')
  expect(text).toContain(`{ name: PARLIAMENT_FOUND, value: "${pods.join()}" }`)
  expect(text).toContain('value: "ws://$(PARLIAMENT_NAME).parliament:4701"')
})

test('a pod without a seat is not ready, yet it starts at once and the others find it', () => {
  const text = read(KUBERNETES)
  expect(text).toContain('readinessProbe: { httpGet: { path: /ready,')
  expect(text).toContain('\n  podManagementPolicy: Parallel\n')
  expect(text).toContain('\n  publishNotReadyAddresses: true\n')
})

test('Kubernetes evicts one priest at a time however many there are, and takes no seat from a pod that stops', () => {
  expect(read(KUBERNETES)).toContain('\n  maxUnavailable: 1\n')
  expect(read(KUBERNETES)).not.toMatch(/minAvailable|preStop/)
})

test('Kubernetes replaces no priest by itself, since it would not wait for one that is down already', () => {
  expect(read(KUBERNETES)).toContain('\n  updateStrategy: { type: OnDelete }\n')
})
