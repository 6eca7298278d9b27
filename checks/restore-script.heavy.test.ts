import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../testing/folder.ts'

/**
 * The checks by which deploy/kubernetes/restore.sh keeps data from being lost, with stand-ins for `kubectl` and
 * `parliament`. kubernetes.test.ts runs the script against a real API server, which takes minutes.
 */

const SCRIPT = join(__dirname, '../deploy/kubernetes/restore.sh')

/** A cluster with one priest. It notes each call, and FAULT says what goes wrong. */
const KUBECTL = `#!/bin/sh
echo "$*" >>calls
while [ "\${1#--}" != "$1" ]; do shift; done
case "$*" in
  config*) [ "$FAULT" != 'no context' ] && echo 'my cluster' ;;
  *'{.metadata.namespace}') echo shop ;;
  'get secret '*) cat secret.json ;;
  'get pvc '*) echo Bound ;;
  *'{.spec.replicas}') cat replicas ;;
  *'{.spec.template.spec}') echo '{ "containers": [{ "name": "priest", "volumeMounts": [], "startupProbe": {}, "lifecycle": {} }], "volumes": [] }' ;;
  scale*) [ "$FAULT" = 'scaled up' ] || echo "\${4#*=}" >replicas ;;
  wait*delete*) [ "$FAULT" != 'a priest runs' ] ;;
  create*) cat >pod.json ;;
  *adopt*) [ "$FAULT" = 'cut stream' ] || echo '{"hasSeat":true}' ;;
  exec*) tar -czf - replicas | head -c 40 ;;
esac
`
/** Its arguments are `restore BACKUP --charter CHARTER --dir FOLDER --json`. */
const PARLIAMENT = `#!/bin/sh
mkdir -p "$6/parliament-0"
echo '{ "from": { "parliament": "p", "decree": 1 } }'
`

type Charter = Readonly<Record<string, string>>

function authority() {
  const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=authority -keyout key -out cert'
  const cwd = temporaryFolder()
  execFileSync('openssl', words.split(' '), { cwd, stdio: 'pipe' })
  return { key: readFileSync(join(cwd, 'key'), 'utf8'), cert: readFileSync(join(cwd, 'cert'), 'utf8') }
}

const [own, next, other, company] = [authority(), authority(), authority(), authority()]
const production: Charter = { 'ca.key': own.key, 'ca.crt': own.cert + company.cert, secret: 'hush 1' }
const staging: Charter = { 'ca.key': other.key, 'ca.crt': other.cert + company.cert, secret: 'hush 2' }
const withoutKey = ({ 'ca.key': _, ...rest }: Charter): Charter => rest

/** A charter after the steps 1, 3 and 4 of the rotation in SECURITY. */
function rotated(charter: Charter, { cert, key } = next): [Charter, Charter, Charter] {
  const both = { ...charter, 'ca.crt': charter['ca.crt'] + cert, 'ca.crt.new': cert, secret: 'hush 3' }
  return [
    { ...both, 'ca.key.new': key },
    { ...both, 'ca.key': key },
    { 'ca.key': key, 'ca.crt': cert, secret: 'hush 3' },
  ]
}
const [step1, step3, step4] = rotated(production)

function restore(args: readonly string[], env: NodeJS.ProcessEnv = {}, ours = production, theirs = production) {
  const cwd = temporaryFolder()
  const bin = join(cwd, 'bin')
  mkdirSync(bin)
  writeFileSync(join(bin, 'kubectl'), KUBECTL, { mode: 0o755 })
  writeFileSync(join(bin, 'parliament'), PARLIAMENT, { mode: 0o755 })
  writeFileSync(join(cwd, 'replicas'), env.FAULT === 'many pods' ? '5\n' : '1\n')
  mkdirSync(join(cwd, 'charter'))
  for (const [name, text] of Object.entries(ours)) writeFileSync(join(cwd, 'charter', name), text)
  const data = Object.fromEntries(Object.entries(theirs).map(([name, text]) => [name, btoa(text)]))
  writeFileSync(join(cwd, 'secret.json'), JSON.stringify({ data }).slice(env.FAULT === 'cut secret' ? 20 : 0))
  const { status, stdout, stderr } = spawnSync('bash', [SCRIPT, ...args], {
    cwd,
    encoding: 'utf8',
    env: {
      PATH: `${bin}:${process.env.PATH}`,
      ...env,
    },
  })
  const calls = readFileSync(join(cwd, 'calls'), 'utf8')
  const changes = calls.match(/(?<=--)replicas=\d+|\badopt\b/g) ?? []
  expect(stdout + stderr).not.toMatch(/hush|PRIVATE|[\w+/]{64}/)
  return { status, stdout, stderr, changes, calls: calls.trim().split('\n'), cwd }
}

test('the pod that opens a volume has no probe and no hook, and commands reach its container and no sidecar', () => {
  const { metadata, spec } = JSON.parse(readFileSync(join(restore(['backup']).cwd, 'pod.json'), 'utf8'))
  expect(Object.keys(spec.containers[0]).sort()).toEqual(['command', 'name', 'volumeMounts'])
  expect(metadata.annotations).toEqual({ 'kubectl.kubernetes.io/default-container': spec.containers[0].name })
})

test('a restore stops the priests, replaces their data, and starts them again', () => {
  expect(restore(['backup'])).toMatchObject({ status: 0, changes: ['replicas=0', 'adopt', 'replicas=1'] })
})

test.each([
  ['both trust one company', staging, production],
  [
    'each trusts the other',
    { ...staging, 'ca.crt': other.cert + own.cert },
    { ...production, 'ca.crt': own.cert + other.cert },
  ],
  ['both are in a rotation', rotated(staging, authority())[1], step3],
  ['it has no key', withoutKey(staging), production],
  ['neither has a key', withoutKey(staging), withoutKey(production)],
])('the charter of another cluster is refused before anything is changed, if %s', (_, ours, theirs) => {
  expect(restore(['backup'], {}, ours, theirs)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('shares no authority'),
    changes: [],
  })
})

test.each([
  ['after step 1 of a rotation', step1, production],
  ['after step 3', step3, step1],
  ['after step 4', step4, step3],
  ['from before a rotation', production, step3],
  ['without its key', withoutKey(production), production],
  ['if neither has the key', withoutKey(production), withoutKey(production)],
])('its own charter is accepted %s', (_, ours, theirs) => {
  // The check of the replicas comes next, and ends the run early.
  expect(restore(['backup'], { FAULT: 'many pods' }, ours, theirs).stderr).toContain('there are 5 pods')
})

test('a Secret that arrives damaged is refused, and not quoted', () => {
  expect(restore(['backup'], { FAULT: 'cut secret' })).toMatchObject({ status: 2, changes: [] })
})

test.each([
  ['', 'backup', '--context=my cluster --namespace=shop '],
  ['no context', 'backup', '--namespace=shop '],
  ['', '--fetch backups', '--context=my cluster --namespace=shop '],
])('each call of kubectl keeps to the target that was read first: %j, %s', (FAULT, args, flags) => {
  const [, , ...calls] = restore(args.split(' '), { FAULT }).calls
  expect(calls.length).toBeGreaterThan(4)
  expect(calls.filter((call) => !call.startsWith(flags))).toEqual([])
})

test.each([
  ['a priest runs', 2, ['replicas=0']],
  ['scaled up', 2, ['replicas=0']],
  ['cut stream', 1, ['replicas=0', 'adopt']],
])('%s: the restore fails, and starts no priest', (FAULT, status, changes) => {
  expect(restore(['backup'], { FAULT })).toMatchObject({ status, changes, stderr: expect.stringContaining('stopped') })
})

test('backups that arrive cut short are not kept', () => {
  const { status, stderr, cwd } = restore(['--fetch', 'backups'])
  expect([status, existsSync(join(cwd, 'backups'))]).toEqual([1, false])
  expect(stderr).toContain('gzip')
})
