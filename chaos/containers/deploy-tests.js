import { deepStrictEqual } from 'node:assert'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../parliament.js'
import { docker, ROOT } from './docker.js'
import { makeCertificate, testChamberWithTls } from './tls.js'

/** Runs the files of deploy/ in containers that stand for hosts and pods. */
const run = promisify(execFile)
const BACK_MS_MAX = 20_000
const CHANGE_MS_MAX = 60_000

const HOST_FILES = ['-f', 'deploy/compose/compose.yml', '-f', 'chaos/containers/three-hosts.yml']
const TLS_FILES = ['-f', 'deploy/compose/compose.tls.yml', '-f', 'chaos/containers/published-ports.yml']
const HOST_NETWORK = 'parliament-hosts'
const HOSTS = [
  { name: 'alpha', host: 'host-a', address: '10.177.0.11', env: { COMPOSE_PROFILES: 'god' } },
  { name: 'beta', host: 'host-b', address: '10.177.0.12' },
  { name: 'gamma', host: 'host-c', address: '10.177.0.13', env: { COMPOSE_PROFILES: 'god', GOD_FOUND: '' } },
]
const NEW_HOST = { name: 'delta', host: 'host-d', address: '10.177.0.14' }

/**
 * Runs deploy/compose on three hosts, each of which is a container with its own address. The god that founds is on the
 * first. That host fails and comes back with another address under its old name; then it is needed for the majority,
 * because the second fails. A fourth host takes the seat of the second, and only the god of the third is left to help.
 * From before the second fails, all have TLS.
 */
export async function testThreeHosts() {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-hosts-'))
  const secret = join(folder, 'secret')
  writeFileSync(secret, 'a secret for this run', { mode: 0o444 })
  const files = [...HOST_FILES]
  const on = (host, ...words) => {
    const env = {
      PRIEST_NAME: host.name,
      PRIEST_HOST: host.host,
      GOD_HOST: 'host-a',
      GOD_OTHERS: 'ws://host-c:4700',
      COMPOSE_PROFILES: '',
      ADDRESS: host.address,
      PRIEST_TLS: join(folder, host.name),
      ...host.env,
    }
    const options = { cwd: ROOT, env: { ...process.env, ...env, PARLIAMENT_SECRET: secret } }
    return run('docker', ['compose', '-p', host.host, ...files, ...words], options)
  }
  const [a, b, c] = HOSTS
  const put = async (host, value) => {
    const { stdout } = await on(host, 'exec', '-T', 'priest', 'parliament', 'decree', 'put', 'x', value, '--json')
    return JSON.parse(stdout).decree
  }
  const holds = (host, decree) => {
    const command = ['parliament', 'status', '--json', '--at', `ws://${host.host}:4701`]
    const isThere = async () => {
      const { stdout } = await on(host, 'exec', '-T', 'priest', ...command).catch(() => ({ stdout: '{}' }))
      const status = stdout
        .split('\n')
        .filter((text) => text !== '')
        .map((text) => JSON.parse(text))
        .find(({ name }) => name === host.name)
      return status?.president != null && status.passed >= decree
    }
    return eventually(isThere, BACK_MS_MAX, `${host.name} on ${host.host} did not come to hold decree ${decree}`)
  }
  try {
    await docker('network', 'create', '--subnet', '10.177.0.0/24', HOST_NETWORK)
    for (const host of HOSTS) await on(host, 'up', '-d')
    await put(a, 'all')
    await on(a, 'kill')
    const decree = await put(b, 'without host-a')
    await holds(c, decree)
    await on(a, 'rm', '--force')
    const moved = { ...a, address: '10.177.0.21' }
    await on(moved, 'up', '-d')
    await holds(moved, await put(c, 'host-a has another address'))
    const folders = [...HOSTS, NEW_HOST].map(({ name, host }) => makeCertificate(folder, name, host))
    files.push(...TLS_FILES)
    await Promise.all([moved, b, c].map((host) => on(host, 'up', '-d')))
    await put(b, 'with TLS')
    await testChamberWithTls({
      page: `https://${a.host}:4700`,
      secret: readFileSync(secret, 'utf8'),
      priests: HOSTS.map(({ name }) => name),
      folders,
      places: [[a.host, 4700], ...HOSTS.map(({ host }) => [host, 4701])].map(([host, port]) => [
        `${host}:${port}`,
        `${host}-priest-1`,
      ]),
    })
    await on(b, 'kill')
    console.log(
      `  three hosts: decree ${await put(moved, 'without host-b')} passed after host-a had got another address`,
    )
    await on(moved, 'kill', 'god')
    await on(NEW_HOST, 'up', '-d')
    const roll = await changeRoll(`${c.host}-priest-1`, 'replace', b.name, NEW_HOST.name)
    deepStrictEqual(roll, [a.name, NEW_HOST.name, c.name])
    const { stdout, stderr } = await on(c, 'logs', 'god')
    if (!`${stdout}${stderr}`.includes('founds nothing')) throw new Error('GOD_FOUND= left the god its names.')
    console.log(`  three hosts: with the second god alone, the roll became ${roll.join(', ')}`)
  } finally {
    for (const host of [...HOSTS, NEW_HOST]) await on(host, 'down', '--volumes').catch(() => {})
    await docker('network', 'rm', HOST_NETWORK).catch(() => {})
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Runs `parliament roll` in a container. @returns {Promise<string[]>} the names that have seats then, sorted */
async function changeRoll(container, ...words) {
  const command = ['parliament', 'roll', ...words, '--json', '--deadline', `${CHANGE_MS_MAX}ms`]
  const { seats } = JSON.parse(await docker('exec', container, ...command))
  return seats.map(({ name }) => name).sort()
}

const POD_NETWORK = 'parliament-pods'
const SECRET = 'parliament-pods-secret'
const GOD = 'parliament-god'
const DOMAIN = 'parliament.example.org'
const PRIESTS = ['parliament-0', 'parliament-1', 'parliament-2']
const NEWCOMERS = ['parliament-3', 'parliament-4']
/** Writes a new secret with the owner and mode that `defaultMode` and `fsGroup` give it. */
const CREATE_SECRET =
  'head -c 32 /dev/urandom | sha256sum | cut -c 1-64 > /secret/secret; chown 0:1000 /secret/secret; chmod 440 /secret/secret'

/**
 * Runs deploy/kubernetes without a cluster. Each pod is a container with the arguments, variables, user and mounts of
 * the manifest, in a network with the names that the services give. The priests found a parliament, and one pod is
 * replaced. Then all get the manifest with TLS, and follow docs/DEPLOYMENT.md: god loses its names, and the parliament
 * grows to five and shrinks again.
 */
export async function testKubernetes() {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-pods-'))
  try {
    await docker('network', 'create', POD_NETWORK)
    await runAsRoot(SECRET, '/secret', CREATE_SECRET)
    await Promise.all(PRIESTS.map((name) => startWithNewVolume(name)))
    await startPod(GOD, podOf('Deployment', GOD))
    await probesAnswer(PRIESTS, READY)
    const [one, , three] = PRIESTS
    await docker('rm', '--force', three)
    await docker('exec', one, 'parliament', 'decree', 'put', 'x', 'without one pod')
    await startPod(three, podOf('StatefulSet', three))
    await probesAnswer([three], READY)
    const answer = await docker('exec', three, 'parliament', 'inquire', 'x')
    console.log(`  three pods of deploy/kubernetes: the third was replaced and answers: ${answer}`)
    await growAndShrink(makeCertificate(folder, 'pods', ...certifiedHosts()))
  } finally {
    await docker('rm', '--force', ...PRIESTS, ...NEWCOMERS, GOD).catch(() => {})
    await docker('volume', 'rm', SECRET, ...[...PRIESTS, ...NEWCOMERS].map((name) => `${name}-data`)).catch(() => {})
    await docker('network', 'rm', POD_NETWORK).catch(() => {})
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The hosts that the head of the manifest gives to the script for certificates. */
const certifiedHosts = () =>
  /make-certificates\.sh tls pods (.*)/.exec(manifest(true))[1].replaceAll("'", '').split(' ')

/**
 * The disruption budget relies on this: a pod is ready only while it has a seat.
 * @param {string} tls the folder with the certificate
 */
async function growAndShrink(tls) {
  const [one] = PRIESTS
  const god = podOf('Deployment', GOD, tls)
  delete god.env.PARLIAMENT_FOUND
  await docker('rm', '--force', GOD, ...PRIESTS)
  await Promise.all([
    startPod(GOD, god),
    ...PRIESTS.map((name) => startPod(name, podOf('StatefulSet', name, tls))),
    ...NEWCOMERS.map((name) => startWithNewVolume(name, tls)),
  ])
  await probesAnswer(PRIESTS, READY)
  const areLearning = async () => {
    const { learners } = JSON.parse(await docker('exec', one, 'parliament', 'roll', '--json'))
    return NEWCOMERS.every((name) => learners.includes(name))
  }
  await eventually(areLearning, BACK_MS_MAX, 'The new pods did not become learners')
  await probesAnswer(NEWCOMERS, NOT_READY)
  await testChamberWithTls({
    page: god.env.PARLIAMENT_CHAMBER,
    secret: await docker('exec', one, 'cat', '/secret/secret'),
    priests: PRIESTS,
    folders: [tls],
    places: [[`god.${DOMAIN}:4700`, GOD], ...PRIESTS.map((name) => [`${name}.${DOMAIN}:4701`, name])],
  })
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

async function startWithNewVolume(name, tls) {
  await runAsRoot(`${name}-data`, '/data', 'mkdir /data/lost+found; chown 0:1000 /data; chmod 2775 /data')
  await startPod(name, podOf('StatefulSet', name, tls))
}

const runAsRoot = (volume, path, script) =>
  docker(
    ...['run', '--rm', '--user', '0', '--volume', `${volume}:${path}`],
    ...['--entrypoint', 'sh', 'paxon-parliament', '-c', script],
  )

/** The names that the services, and the user's own domain, give a pod. */
const aliasesOf = (name) =>
  name === GOD ? [GOD] : [`${name}.parliament`, `${name}.parliament.default.svc`, `${name}.${DOMAIN}`]

/** @param {string} name @param {Pod} pod */
const startPod = (name, { args, env, user, port, mounts, tls }) =>
  docker(
    ...['run', '--detach', '--name', name, '--network', POD_NETWORK, '--user', user, '--publish', `127.0.0.1::${port}`],
    ...aliasesOf(name).flatMap((alias) => ['--network-alias', alias]),
    ...['--read-only', '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges'],
    ...Object.entries(env).flatMap(([key, value]) => ['--env', `${key}=${value}`]),
    ...Object.entries(mounts).flatMap(([volume, path]) => [
      '--volume',
      { secret: `${SECRET}:${path}:ro`, tls: `${tls}:${path}:ro` }[volume] ?? `${name}-${volume}:${path}`,
    ]),
    'paxon-parliament',
    ...args,
  )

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
 * @typedef {{ args: string[], env: Record<string, string>, user: string, port: string,
 *   mounts: Record<string, string>, tls?: string }} Pod
 * @param {string} kind
 * @param {string} name of the pod
 * @param {string} [tls] the folder with the certificate, for the manifest with TLS
 * @returns {Pod}
 */
export function podOf(kind, name, tls) {
  const part = manifest(tls !== undefined)
    .split(/^---$/m)
    .find((document) => document.includes(`\nkind: ${kind}\n`))
  const find = (pattern) => {
    const [, text] = pattern.exec(part ?? '') ?? []
    if (text === undefined) throw new Error(`The ${kind} in deploy/kubernetes has no line like ${pattern.source}.`)
    return text
  }
  const env = {}
  for (const [, key, value, field] of part.matchAll(
    /- \{ name: (\w+), value(?:: "?([^"}]+?)"? |From: .*fieldPath: ([\w.]+) .*)\}/g,
  ))
    env[key] = field === undefined ? value.replaceAll(/\$\((\w+)\)/g, (_, other) => env[other]) : fieldOf(field, name)
  const mounts = [...part.matchAll(/\{ name: (\w+), mountPath: ([\w/]+)/g)].map(([, volume, path]) => [volume, path])
  return {
    args: JSON.parse(find(/^ +args: (\[.*\])$/m)),
    env,
    user: `${find(/runAsUser: (\d+)/)}:${find(/runAsGroup: (\d+)/)}`,
    port: find(/containerPort: (\d+)/),
    mounts: Object.fromEntries(mounts),
    tls,
  }
}

const manifest = (hasTls) =>
  readFileSync(join(ROOT, `deploy/kubernetes/parliament${hasTls ? '-tls' : ''}.yaml`), 'utf8')

function fieldOf(field, name) {
  if (field === 'metadata.namespace') return 'default'
  if (field !== 'metadata.name')
    throw new Error(`deploy/kubernetes uses the field ${field}, which this test does not know.`)
  return name
}
