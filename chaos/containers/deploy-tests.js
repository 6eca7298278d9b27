import { deepStrictEqual, match, rejects } from 'node:assert'
import { execFile } from 'node:child_process'
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../../testing/eventually.js'
import { docker, ROOT, runOutside } from './docker.js'

/** Runs deploy/kubernetes in containers that stand for pods. */
const run = promisify(execFile)
const BACK_MS_MAX = 20_000
const CHANGE_MS_MAX = 60_000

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
    await removePods()
    rmSync(folder, { recursive: true, force: true })
  }
}

export async function removePods() {
  await docker('rm', '--force', ...PRIESTS, ...NEWCOMERS).catch(() => {})
  await docker('volume', 'rm', SECRET, ...VOLUMES).catch(() => {})
  await docker('network', 'rm', POD_NETWORK).catch(() => {})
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
  await eventually('The new pods become learners', areLearning, BACK_MS_MAX)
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
  await eventually('The three pods become healthy', isHealthy, BACK_MS_MAX)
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
    await eventually(`GET /ready of ${name} answers ${status}`, answers, BACK_MS_MAX)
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
