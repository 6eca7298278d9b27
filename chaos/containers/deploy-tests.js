import { deepStrictEqual, match, rejects } from 'node:assert'
import { execFile } from 'node:child_process'
import { chmodSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../parliament.js'
import { docker, ROOT, runOutside } from './docker.js'
import { testChamberWithTls } from './tls.js'

/** Runs the files of deploy/ in containers that stand for hosts and pods. */
const run = promisify(execFile)
const BACK_MS_MAX = 20_000
const CHANGE_MS_MAX = 60_000

const HOST_FILES = ['-f', 'deploy/compose/compose.yml', '-f', 'chaos/containers/three-hosts.yml']
const HOST_NETWORK = 'parliament-hosts'
const HOSTS = [
  { name: 'alpha', host: 'host-a', address: '10.177.0.11' },
  { name: 'beta', host: 'host-b', address: '10.177.0.12' },
  { name: 'gamma', host: 'host-c', address: '10.177.0.13' },
]
const NEW_HOST = { name: 'delta', host: 'host-d', address: '10.177.0.14' }

/**
 * Runs deploy/compose on three hosts, each of which is a container with its own address. The first fails and comes back
 * with another address under its old name; then it is needed for the majority, because the second fails. A fourth host
 * takes the seat of the second, and makes a backup, which is restored on the first three.
 */
export async function testThreeHosts() {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-hosts-'))
  const on = ({ host, address }, ...words) => {
    const project = ['-p', host, '--project-directory', join(folder, host)]
    const env = { ...process.env, HOST_NAME: host, ADDRESS: address }
    return run('docker', ['compose', ...project, ...HOST_FILES, ...words], { cwd: ROOT, env })
  }
  const restoreOn = ({ name, host, address }) => {
    const compose = `docker compose -p ${host} --project-directory "$FOLDER/${host}" ${HOST_FILES.join(' ')}`
    const script = restoreLinesOfManual()
      .replaceAll('alpha', name)
      .replace('restored', '"$FOLDER/restored"')
      .replaceAll('docker compose', compose)
    const env = { ...process.env, HOST_NAME: host, ADDRESS: address, FOLDER: folder }
    return run('sh', ['-ec', script], { cwd: ROOT, env })
  }
  const [a, b, c] = HOSTS
  const command = (host, ...words) => docker('exec', `${host.host}-priest-1`, 'parliament', ...words)
  const put = async (host, value) => JSON.parse(await command(host, 'decree', 'put', 'x', value, '--json')).decree
  const holds = (host, decree) => {
    const isThere = async () => {
      const lines = (await command(host, 'status', '--json').catch(() => '{}')).split('\n')
      const status = lines.map((text) => JSON.parse(text)).find(({ name }) => name === host.name)
      return status?.president != null && status.passed >= decree
    }
    return eventually(isThere, BACK_MS_MAX, `${host.name} on ${host.host} did not come to hold decree ${decree}`)
  }
  try {
    const charter = await makeCharter(
      folder,
      HOSTS.map(({ host }) => host),
    )
    for (const { name, host } of [...HOSTS, NEW_HOST]) {
      cpSync(charter, join(folder, host, 'charter'), { recursive: true })
      const named = name === NEW_HOST.name ? `${name}=${host}` : host
      writeFileSync(join(folder, host, 'parliament.env'), `PARLIAMENT_HOST=${named}\n`)
    }
    await docker('network', 'create', '--subnet', '10.177.0.0/24', HOST_NETWORK)
    await Promise.all(HOSTS.map((host) => on(host, 'up', '-d', 'priest')))
    await command(a, 'found')
    await on(a, 'kill')
    await holds(c, await put(b, 'without host-a'))
    await on(a, 'rm', '--force')
    const moved = { ...a, address: '10.177.0.21' }
    await on(moved, 'up', '-d', 'priest')
    await holds(moved, await put(c, 'host-a has another address'))
    await testChamberWithTls(
      charter,
      HOSTS.map(({ name, host }) => ({ name, host, container: `${host}-priest-1` })),
    )
    await on(b, 'kill')
    console.log(
      `  three hosts: decree ${await put(moved, 'without host-b')} passed after host-a had got another address`,
    )
    await on(NEW_HOST, 'up', '-d')
    const roll = await changeRoll(`${c.host}-priest-1`, 'replace', b.name, NEW_HOST.name)
    deepStrictEqual(roll, [a.name, NEW_HOST.name, c.name])
    await testBackups(`${NEW_HOST.host}-backup-1`)
    await put(c, 'after the backup')
    await on(NEW_HOST, 'cp', 'backup:/data', join(folder, 'backups'))
    await runOutside('restore', join(folder, 'backups'), '--charter', charter, '--dir', join(folder, 'restored'))
    await Promise.all([moved, b, c, NEW_HOST].map((host) => on(host, 'stop')))
    await Promise.all([moved, b, c].map(restoreOn))
    match(await command(b, 'get', 'x', '--deadline', `${BACK_MS_MAX}ms`), /^without host-b/)
    const decree = await put(b, 'restored')
    for (const host of HOSTS) await holds(host, decree)
    console.log(`  three hosts: the roll became ${roll.join(', ')}; its backup was restored as the manual says`)
  } finally {
    await Promise.allSettled([...HOSTS, NEW_HOST].map((host) => on(host, 'down', '--volumes')))
    await docker('network', 'rm', HOST_NETWORK).catch(() => {})
    rmSync(folder, { recursive: true, force: true })
  }
}

const restoreLinesOfManual = () =>
  /### With Compose\n.*?```sh\n(.*?)```/s.exec(readFileSync(join(ROOT, 'docs/BACKUP.md'), 'utf8'))[1]

/** The container of deploy/compose has made one backup, and its health check fails once that is too old. */
async function testBackups(container) {
  const [, check] = JSON.parse(await docker('inspect', '--format', '{{json .Config.Healthcheck.Test}}', container))
  const inside = (script) => docker('exec', container, 'sh', '-c', script)
  const isHealthy = async () => (await inside(check).catch(() => null)) !== null
  await eventually(isHealthy, BACK_MS_MAX, `${container} made no backup`)
  await inside('touch -d "2 days ago" /data/*.backup')
  await rejects(inside(check))
}

/** Runs `init`, and lets the user of the containers read the files. @returns the folder of the charter */
async function makeCharter(folder, hosts) {
  const charter = join(folder, 'charter')
  await runOutside('init', '--charter', charter, ...hosts)
  chmodSync(charter, 0o755)
  for (const name of readdirSync(charter)) chmodSync(join(charter, name), 0o444)
  return charter
}

/** Runs `parliament roll` in a container. @returns {Promise<string[]>} the names that have seats then, sorted */
async function changeRoll(container, ...words) {
  const command = ['parliament', 'roll', ...words, '--json', '--deadline', `${CHANGE_MS_MAX}ms`]
  const { seats } = JSON.parse(await docker('exec', container, ...command))
  return seats.map(({ name }) => name).sort()
}

const POD_NETWORK = 'parliament-pods'
const SECRET = 'parliament-pods-charter'
const BACKUP = 'parliament-backup'
const PRIESTS = ['parliament-0', 'parliament-1', 'parliament-2']
const NEWCOMERS = ['parliament-3', 'parliament-4']
const VOLUMES = [...[...PRIESTS, ...NEWCOMERS].map((name) => `${name}-data`), `${BACKUP}-backups`]
/** Lays the charter out as a Secret is: links to files with the owner and mode of `defaultMode` and `fsGroup`. */
const FILL_SECRET = `cd /volumes/${SECRET}; cp -r /given ..data; chown -R 0:1000 .; chmod 440 ..data/*; ln -s ..data/* .`
/** A new volume is as `fsGroup` leaves it. */
const FORMAT = `for v in ${VOLUMES.join(' ')}; do cd /volumes/$v; mkdir lost+found; chown 0:1000 .; chmod 2775 .; done`

/** The name that the Service gives a pod. */
const hostOf = (name) => `${name}.parliament.default.svc`

/**
 * Runs deploy/kubernetes without a cluster. Each pod is a container with the arguments, variables, user and mounts of
 * the manifest, in a network with the names that the Service gives. The parliament is founded, one pod is replaced, the
 * CronJob runs, and the parliament grows to five and shrinks again.
 */
export async function testKubernetes() {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-pods-'))
  try {
    const charter = await makeCharter(folder, await foundersOfManifest())
    await docker('network', 'create', POD_NETWORK)
    await docker(
      ...['run', '--rm', '--user', '0', '--volume', `${charter}:/given:ro`],
      ...[SECRET, ...VOLUMES].flatMap((volume) => ['--volume', `${volume}:/volumes/${volume}`]),
      ...['--entrypoint', 'sh', 'paxon-parliament', '-ec', `${FILL_SECRET}; ${FORMAT}`],
    )
    await rejects(runPod(BACKUP, podOf('CronJob', BACKUP), ['--rm'], ['--deadline', '500ms']), { code: 1 })
    await Promise.all(PRIESTS.map(startPriest))
    const [one, , three] = PRIESTS
    await docker('exec', one, 'parliament', 'found')
    await probesAnswer(PRIESTS, READY)
    await docker('rm', '--force', three)
    await docker('exec', one, 'parliament', 'decree', 'put', 'x', 'without one pod')
    await startPriest(three)
    await probesAnswer([three], READY)
    const answer = await docker('exec', three, 'parliament', 'inquire', 'x')
    console.log(`  three pods of deploy/kubernetes: the third was replaced and answers: ${answer}`)
    const { stderr } = await runPod(BACKUP, podOf('CronJob', BACKUP), ['--rm'])
    match(stderr, /^backed up .* to \/backups\//m)
    console.log(`  the CronJob: ${stderr.trim()}`)
    await growAndShrink()
  } finally {
    await docker('rm', '--force', ...PRIESTS, ...NEWCOMERS).catch(() => {})
    await docker('volume', 'rm', SECRET, ...VOLUMES).catch(() => {})
    await docker('network', 'rm', POD_NETWORK).catch(() => {})
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The hosts that the head of the manifest gives to `init`. */
async function foundersOfManifest() {
  const { stdout } = await run('sh', ['-c', `echo ${/^# +parliament init (.*)/m.exec(manifest())[1]}`])
  return stdout.trim().split(' ')
}

/** The disruption budget relies on this: a pod is ready only while it has a seat. */
async function growAndShrink() {
  const [one] = PRIESTS
  await Promise.all(NEWCOMERS.map(startPriest))
  const areLearning = async () => {
    const { learners } = JSON.parse(await docker('exec', one, 'parliament', 'roll', '--json'))
    return NEWCOMERS.every((name) => learners.includes(name))
  }
  await eventually(areLearning, BACK_MS_MAX, 'The new pods did not become learners')
  await probesAnswer(NEWCOMERS, NOT_READY)
  deepStrictEqual(await changeRoll(one, 'add', ...NEWCOMERS), [...PRIESTS, ...NEWCOMERS])
  await probesAnswer(NEWCOMERS, READY)
  deepStrictEqual(await changeRoll(one, 'remove', ...NEWCOMERS), PRIESTS)
  await probesAnswer(NEWCOMERS, NOT_READY)
  await docker('rm', '--force', ...NEWCOMERS)
  // A removed priest may have presided, and a priest that answers later than in a second counts as absent.
  const isHealthy = async () => {
    const said = await docker('exec', one, 'parliament', 'health').catch(({ stdout }) => stdout.trim())
    console.log(`  five pods and three again: ${said}`)
    return said.startsWith('healthy')
  }
  await eventually(isHealthy, BACK_MS_MAX, 'The three pods did not become healthy')
}

const startPriest = (name) => runPod(name, podOf('StatefulSet', name), ['--detach', '--network-alias', hostOf(name)])

/** @param {string} name @param {Pod} pod @param {string[]} flags of Docker @param {string[]} more arguments */
const runPod = (name, { args, env, user, mounts }, flags, more = []) =>
  run('docker', [
    ...['run', ...flags, '--name', name, '--network', POD_NETWORK, '--user', user],
    ...['--read-only', '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges'],
    ...Object.entries(env).flatMap(([key, value]) => ['--env', `${key}=${value}`]),
    ...Object.entries(mounts).flatMap(([volume, path]) => [
      '--volume',
      volume === 'charter' ? `${SECRET}:${path}:ro` : `${name}-${volume}:${path}`,
    ]),
    ...['paxon-parliament', ...args, ...more],
  ])

const READY = '200'
const NOT_READY = '503'

/** Waits until the readiness probe of each pod would get this HTTP status. */
async function probesAnswer(names, status) {
  const script = "fetch('http://127.0.0.1:4701/ready').then(({ status }) => process.stdout.write(String(status)))"
  for (const name of names) {
    const answers = async () => (await docker('exec', name, 'node', '-e', script).catch(() => null)) === status
    await eventually(answers, BACK_MS_MAX, `GET /ready of ${name} did not answer ${status}`)
  }
}

/**
 * What the manifest says about a container. Each field is on a line of its own there, so no YAML parser is needed.
 *
 * @typedef {{ args: string[], env: Record<string, string>, user: string, mounts: Record<string, string> }} Pod
 * @param {string} kind
 * @param {string} name of the pod
 * @returns {Pod}
 */
function podOf(kind, name) {
  const part = manifest()
    .split(/^---$/m)
    .find((document) => document.includes(`\nkind: ${kind}\n`))
  const find = (pattern) => {
    const [, text] = pattern.exec(part ?? '') ?? []
    if (text === undefined) throw new Error(`The ${kind} in deploy/kubernetes has no line like ${pattern.source}.`)
    return text
  }
  const env = {}
  for (const [, key, value, field] of part.matchAll(
    /- \{\s+name: (\w+),\s+value(?:: "?([^"}]+?)"?,?\s+|From: .*fieldPath: ([\w.]+) .*)\}/g,
  ))
    env[key] = field === undefined ? value.replaceAll(/\$\((\w+)\)/g, (_, other) => env[other]) : fieldOf(field, name)
  const mounts = [...part.matchAll(/\{ name: (\w+), mountPath: ([\w/]+)/g)].map(([, volume, path]) => [volume, path])
  return {
    args: JSON.parse(find(/^ +args: (\[.*\])$/m)),
    env,
    user: `${find(/runAsUser: (\d+)/)}:${find(/runAsGroup: (\d+)/)}`,
    mounts: Object.fromEntries(mounts),
  }
}

const manifest = () => readFileSync(join(ROOT, 'deploy/kubernetes/parliament.yaml'), 'utf8')

function fieldOf(field, name) {
  if (field === 'metadata.namespace') return 'default'
  if (field !== 'metadata.name')
    throw new Error(`deploy/kubernetes uses the field ${field}, which this test does not know.`)
  return name
}
