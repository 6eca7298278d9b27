import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { makeCertificate } from '../testing/certificate.js'
import { temporaryFolder } from '../testing/folder.js'

/**
 * The checks by which deploy/kubernetes/restore.sh keeps data from being lost, with stand-ins for `kubectl` and
 * `parliament`. kubernetes.test.ts runs the script against a real API server, which takes minutes.
 */

const SCRIPT = join(__dirname, '../deploy/kubernetes/restore.sh')

/** A cluster with one priest. It notes each call, and FAULT says what goes wrong. */
const KUBECTL = `#!/bin/sh
echo "$*" >>calls
case "$*" in
  'get secret '*) base64 <"$AUTHORITY" ;;
  'get pvc '*) echo Bound ;;
  *'{.spec.replicas}') cat replicas ;;
  *'{.spec.template.spec}') echo '{ "containers": [{ "name": "priest", "volumeMounts": [] }], "volumes": [] }' ;;
  scale*) [ "$FAULT" = 'scaled up' ] || echo "\${4#*=}" >replicas ;;
  wait*delete*) [ "$FAULT" != 'a priest runs' ] ;;
  create*) cat >/dev/null ;;
  *adopt*) [ "$FAULT" = 'cut stream' ] || echo '{"hasSeat":true}' ;;
  exec*) tar -czf - replicas | head -c 40 ;;
esac
`
/** Its arguments are `restore BACKUP --charter CHARTER --dir FOLDER --json`. */
const PARLIAMENT = `#!/bin/sh
mkdir -p "$6/parliament-0"
echo '{ "from": { "parliament": "p", "decree": 1 } }'
`

const [production, staging] = [temporaryFolder(), temporaryFolder()].map((folder) => {
  makeCertificate(folder)
  return join(folder, 'tls')
})

function restore(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const cwd = temporaryFolder()
  const bin = join(cwd, 'bin')
  mkdirSync(bin)
  writeFileSync(join(bin, 'kubectl'), KUBECTL, { mode: 0o755 })
  writeFileSync(join(bin, 'parliament'), PARLIAMENT, { mode: 0o755 })
  writeFileSync(join(cwd, 'replicas'), '1\n')
  const { status, stderr } = spawnSync('bash', [SCRIPT, ...args], {
    cwd,
    encoding: 'utf8',
    env: {
      PATH: `${bin}:${process.env.PATH}`,
      AUTHORITY: `${production}/ca.crt`,
      PARLIAMENT_CHARTER: production,
      ...env,
    },
  })
  const changes = readFileSync(join(cwd, 'calls'), 'utf8').match(/(?<=--)replicas=\d+|\badopt\b/g) ?? []
  return { status, stderr, changes, cwd }
}

test('a restore stops the priests, replaces their data, and starts them again', () => {
  expect(restore(['backup'])).toMatchObject({ status: 0, changes: ['replicas=0', 'adopt', 'replicas=1'] })
})

test('the charter of another cluster is refused before anything is changed', () => {
  expect(restore(['backup'], { PARLIAMENT_CHARTER: staging })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('shares no authority'),
    changes: [],
  })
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
