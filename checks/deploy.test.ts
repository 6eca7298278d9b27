import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { backup } from '../packages/parliament/src/commands/backup.ts'
import { serve } from '../packages/parliament/src/commands/serve.ts'
import { readPlainly, resolveSettings, type Settings } from '../packages/parliament/src/input/settings.ts'
import { EXIT_INVARIANT, EXIT_LEDGER } from '../packages/priest/src/stopping.ts'

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const withoutComments = (text: string) => text.replaceAll(/^ *#.*\n/gm, '')

const UNIT = 'deploy/systemd/parliament.service'
const BACKUP_UNIT = 'deploy/systemd/parliament-backup.service'
const TIMER = 'deploy/systemd/parliament-backup.timer'
const COMPOSE = 'deploy/compose/compose.yml'
const KUBERNETES = 'deploy/kubernetes/parliament.yaml'
const FILES = [UNIT, BACKUP_UNIT, TIMER, COMPOSE, KUBERNETES]

/** The words of each command that a file runs, whether it has them as a list or in a line of the shell. */
const commandsOf = (file: string): string[][] =>
  [...withoutComments(read(file)).matchAll(/(?:args|command): (\[.*\])$|(?:env|timeout 1h) parliament (.*)$/gm)].map(
    ([, list, line = '']) => (list === undefined ? line.split(' ') : JSON.parse(list)),
  )

/** The variables that a file sets, or that its comments advise to set. */
const variablesOf = (file: string): Record<string, string> =>
  Object.fromEntries(
    [...read(file).matchAll(/(PARLIAMENT_\w+)(?:=|: |,?\s+value: "?)([^\s"]+?)\.?(?=[\s"])/g)].map(
      ([, name, value = '']) => [
        name,
        value.replaceAll('$(POD)', 'parliament-0').replaceAll('$(NAMESPACE)', 'default'),
      ],
    ),
  )

function resolved<S extends Settings>(settings: S, file: string, name: string) {
  const words = commandsOf(file).find(([command]) => command === name) ?? []
  const flags = readPlainly(settings, words.slice(1))?.flags
  if (words.length === 0 || flags === undefined) throw new Error(`${file} runs no ${name} with flags that it accepts`)
  return resolveSettings(settings, { flags, env: variablesOf(file), config: null })
}

test('each of the three ways runs a priest and a backup, and none founds a parliament by starting', () => {
  const all = ['systemd', 'compose', 'kubernetes'].flatMap((way) =>
    readdirSync(join(root, 'deploy', way)).map((name) => `deploy/${way}/${name}`),
  )
  expect(all.sort()).toEqual([...FILES, 'deploy/kubernetes/restore.sh'].sort())
  expect(FILES.flatMap(commandsOf).map(([name]) => name)).toEqual(Array(3).fill(['serve', 'backup']).flat())
  for (const file of FILES) expect(withoutComments(read(file))).not.toMatch(/found/i)
})

test.each([UNIT, COMPOSE, KUBERNETES])('serve accepts the flags of %s, and reads all of its variables', (file) => {
  const { origins } = resolved(serve.settings, file, 'serve')
  expect(origins).toMatchObject({ charter: 'PARLIAMENT_CHARTER', host: 'PARLIAMENT_HOST', dir: '--dir' })
  expect(Object.values(origins)).toEqual(expect.arrayContaining(Object.keys(variablesOf(file))))
})

test.each([BACKUP_UNIT, COMPOSE, KUBERNETES])(
  'the backup of %s has the charter, and keeps seven daily files',
  (file) => {
    expect(resolved(backup.settings, file, 'backup').values).toMatchObject({
      charter: expect.any(String),
      keep: 7,
      'if-older': 86_400_000,
    })
  },
)

test('systemd restarts a priest without a limit, unless it has stopped for good', () => {
  expect(read(UNIT)).toContain('\nRestart=always\n')
  expect(read(UNIT)).toContain('\nStartLimitIntervalSec=0\n')
  expect(read(UNIT)).toContain(`\nRestartPreventExitStatus=${EXIT_INVARIANT} ${EXIT_LEDGER}\n`)
})

test('deploy/compose reads no variable of the shell but the name of the image', () => {
  expect(read(COMPOSE).match(/\$\{?\w+/g)).toEqual([expect.stringMatching(/PARLIAMENT_IMAGE$/)])
})

test.each([
  ['docker-compose.yml', 'on-failure'],
  [COMPOSE, 'unless-stopped'],
])('%s restarts containers without a limit, since Docker counts restarts over their whole life', (file, policy) => {
  expect(read(file).match(/^ +restart: .*(?:on-failure|unless-stopped).*$/gm)).toEqual([`  restart: ${policy}`])
})

test('the Service of deploy/kubernetes gives the pods the names that their charter has', () => {
  const text = read(KUBERNETES)
  expect(text).toContain('\n  replicas: 3\n')
  expect(text).toContain('\n  serviceName: parliament\n')
  expect(text).toContain('\nmetadata: { name: parliament }\nspec:\n  clusterIP: None\n')
  expect(text).toContain('for n in 0 1 2; do echo parliament-$n=parliament-$n.parliament.default.svc;')
  expect(variablesOf(KUBERNETES).PARLIAMENT_HOST).toBe('parliament-0=parliament-0.parliament.default.svc')
})

test('the certificates in Kubernetes are also for the names of the Service', () => {
  const names = resolved(serve.settings, KUBERNETES, 'serve').values['tls-name']
  expect(names).toEqual(expect.arrayContaining(['parliament', 'parliament.default.svc', 'parliament-http.default.svc']))
})

test('the Service for clients of HTTP leads only to pods that are ready', () => {
  const service = read(KUBERNETES)
    .split('\n---\n')
    .find((part) => part.includes('{ name: parliament-http }'))
  expect(service).toContain('selector: { app: parliament, part: priest }')
  expect(service).not.toContain('publishNotReadyAddresses')
})

test('every container in Kubernetes requests a processor and memory, so that it is not the first to be evicted', () => {
  const requests = read(KUBERNETES).match(/resources: \{ requests: \{ cpu: \w+, memory: \w+ \} \}/g)
  expect(requests).toHaveLength(commandsOf(KUBERNETES).length)
})

test('kubectl exec and logs reach the priest, also if a sidecar is put before it', () => {
  const [, name] = /kubectl\.kubernetes\.io\/default-container: (\w+)/.exec(read(KUBERNETES)) ?? []
  expect(read(KUBERNETES)).toContain(`containers:\n        - name: ${name}\n`)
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

test('each metric of the dashboard is chosen by job and namespace, which together name one parliament', () => {
  const { panels, templating } = JSON.parse(
    readFileSync(join(__dirname, '../deploy/monitoring/dashboard.json'), 'utf8'),
  )
  expect(templating.list).toMatchObject([
    { name: 'datasource' },
    { name: 'job' },
    { name: 'namespace', query: 'label_values(paxon_presides{job="$job"}, namespace)' },
  ])
  const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)).join('\n')
  const metrics = queries.match(/\b(?:paxon|process|nodejs)_\w+(?:\{.*?\})?/g)
  expect(metrics.filter((metric: string) => !metric.includes('{job="$job",namespace="$namespace"'))).toEqual([])
})
