import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../testing/eventually.js'
import { compose, docker, logOf, runOutside } from './docker.js'

/** Tests of the image and of docker-compose.yml that docs/operations/CONTAINERS.md does not contain. */
const SEEN_MS_MAX = 15_000

const SIGNALLED = 'parliament-first-process'
const LEAVE_MS_MAX = 2_000
/** While this law is being loaded, the priest has not installed its signal handlers yet. */
const LAW_THAT_NEVER_LOADS =
  'console.log(\'{"event":"law is read"}\'); await new Promise((_) => setInterval(() => {}, 1e6))'

/**
 * Runs a priest as the first process of a container, without an init. The kernel gives such a process no default action
 * for signals, so the priest has to handle them itself: SIGUSR2 makes it absent and present, SIGTERM and SIGHUP let it
 * leave within 2 s with exit code 0. SIGTERM also ends it while it is still loading.
 */
export async function testSignals() {
  for (const signal of ['TERM', 'HUP']) {
    try {
      await startPriest([])
      await logged('listening')
      await docker('kill', '--signal', 'USR2', SIGNALLED)
      await logged('cut off')
      await docker('kill', '--signal', 'USR2', SIGNALLED)
      await logged('back')
      const ms = await endBy(signal, '0')
      console.log(`  signals: after SIGUSR2 twice, SIG${signal} ended the priest in ${ms} ms with exit code 0`)
    } finally {
      await removeSignalled()
    }
  }
  await withLaw(LAW_THAT_NEVER_LOADS, async () => {
    await logged('law is read')
    console.log(`  signals: SIGTERM ended a priest that was still loading in ${await endBy('TERM', '143')} ms`)
  })
}

/** A law that is mounted into the image imports `paxon`, although nothing is installed beside it. */
export async function testMountedLaw() {
  const law =
    "import { defineLaw } from 'paxon'\nexport default defineLaw({ name: 'mounted', commands: { rest() {} } })"
  await withLaw(law, () => logged('listening'))
  console.log('  law: a priest has started with a mounted law that imports paxon')
}

async function withLaw(source, check) {
  const folder = mkdtempSync(join(tmpdir(), 'parliament-law-'))
  try {
    chmodSync(folder, 0o755)
    writeFileSync(join(folder, 'law.mjs'), source)
    await startPriest(['--volume', `${folder}:/law:ro`], '--law', '/law/law.mjs')
    await check()
  } finally {
    await removeSignalled()
    rmSync(folder, { recursive: true, force: true })
  }
}

export const removeSignalled = () => docker('rm', '--force', SIGNALLED).catch(() => {})

const startPriest = (options, ...words) =>
  docker(
    ...['run', '-d', '--init=false', '--read-only', '--name', SIGNALLED, '--tmpfs', '/data:uid=1000', ...options],
    ...['paxon-parliament', 'priest', '--name', 'alpha', '--dir', '/data', ...words],
  )

/**
 * @returns {Promise<number>} ms until the priest had ended
 * @throws if it took too long or ended with another exit code
 */
async function endBy(signal, expectedCode) {
  const beganAt = performance.now()
  await docker('kill', '--signal', signal, SIGNALLED)
  const timeout = new Promise((resolve) => setTimeout(resolve, SEEN_MS_MAX, 'no exit code').unref())
  const code = await Promise.race([docker('wait', SIGNALLED), timeout])
  const ms = Math.round(performance.now() - beganAt)
  if (code !== expectedCode)
    throw new Error(
      `A priest that is the first process ended with ${code} after SIG${signal}, not with ${expectedCode}.`,
    )
  if (ms > LEAVE_MS_MAX)
    throw new Error(
      `A priest that is the first process took ${ms} ms to end after SIG${signal}; ${LEAVE_MS_MAX} are allowed.`,
    )
  return ms
}

const logged = (event) =>
  eventually(
    `The priest that is the first process logs "${event}"`,
    async () => (await logOf(SIGNALLED)).some((line) => line.event === event),
    SEEN_MS_MAX,
  )

const runService = (...words) => compose('run', '--rm', '-T', ...words)
/** The user that the image runs as. */
const NODE_USER = '1000'

/**
 * Audits the running parliament: there is no violation, all five ledgers are read, and the container can write to none
 * of them.
 *
 * @param {number} upTo a decree that has passed
 */
export async function testAudit(upTo) {
  const report = JSON.parse((await runService('audit', '--json')).split('\n').at(-1))
  if (!report.ok) throw new Error(`The audit found a violation: ${JSON.stringify(report.violations[0])}`)
  const { priests, decrees } = report.checked
  const last = report.from + decrees - 1
  if (priests !== 5 || last < upTo)
    throw new Error(`The audit read ${priests} ledgers up to decree ${last}; expected are 5 up to at least ${upTo}.`)
  const figure = await runService('audit', '--decree', `${upTo}`)
  if (!figure.includes('quorum and [voters]'))
    throw new Error(`\`audit --decree ${upTo}\` did not print the ballots of the decree: ${figure}`)
  const probe = 'id -u; for path in /volumes/alpha/alpha /app /volumes; do if touch $path/x; then echo $path; fi; done'
  const [user, ...writable] = (await runService('--entrypoint', 'sh', 'audit', '-c', probe)).split('\n')
  if (user !== NODE_USER) throw new Error(`The audit runs as user ${user}, not as ${NODE_USER}.`)
  if (writable.length > 0) throw new Error(`The audit can write to ${writable.join(', ')}.`)
  console.log(
    `  audit: no violation from decree ${report.from} to ${last}; it runs as user ${user} and can write to no ledger`,
  )
}

const DELTA = 'parliament-delta-1'
const RESUMED = 'parliament-delta-resumed'
const RESTARTED_MS_MAX = 60_000
/** Docker restarts the container again and again, with growing pauses. The test waits for this many times. */
const RESTARTS = 3

/**
 * A priest that has stopped for good, here because of a failed disk, does not take part again after a restart. Its log
 * says what to do, and `--resume`, as docs/operations/RUNBOOK.md describes it, brings it back.
 *
 * @param {import('./docker.js').ComposeParliament} parliament
 */
export async function testResume(parliament, upTo, backMs) {
  const note = JSON.stringify({ exit: 74, why: 'the ledger cannot be written: EIO' })
  await compose('exec', '-T', 'delta', 'sh', '-c', `echo '${note}' > /data/delta/STOPPED.json`)
  await compose('kill', 'delta')
  const before = (await logOf(DELTA)).length
  const logsSince = async (event) => (await logOf(DELTA)).slice(before).filter((line) => line.event === event)
  await compose('start', 'delta')
  const restarts = async () => Number(await docker('inspect', '--format', '{{.RestartCount}}', DELTA))
  const isRestarted = async () => (await restarts()) >= RESTARTS
  await eventually(`Docker restarts a priest with STOPPED.json ${RESTARTS} times`, isRestarted, RESTARTED_MS_MAX)
  await compose('stop', 'delta')
  if ((await logsSince('entered')).length > 0) throw new Error('A priest with STOPPED.json took part without --resume.')
  const ends = await logsSince('ended')
  const isRight = ({ exit, msg }) => exit === 74 && /--resume/.test(msg)
  if (ends.length < RESTARTS || !ends.every(isRight))
    throw new Error(`A priest with STOPPED.json must end with 74 and name --resume. It logged: ${JSON.stringify(ends)}`)
  console.log(`  stopped for good: exit code 74 ${ends.length} times; "${ends[0].msg}"`)

  await compose('run', '-d', '--no-deps', '--use-aliases', '--name', RESUMED, 'delta', 'priest', '--resume')
  const hasEntered = async () => (await logOf(RESUMED)).some(({ event }) => event === 'entered')
  await eventually('A priest that was started with --resume logs "entered"', hasEntered, SEEN_MS_MAX)
  await docker('stop', RESUMED)
  await docker('rm', RESUMED)
  await compose('up', '-d', '--no-deps', 'delta')
  await parliament.allCaughtUp(upTo, backMs)
  console.log('  stopped for good: takes part again after --resume')
}

const ONE_PORT_FILES = ['-f', 'docker-compose.yml', '-f', 'chaos/containers/one-port.yml']

/**
 * Replaces all priests but alpha by containers that publish no port, one after the other, as in an upgrade. Citizens
 * outside can then use the parliament through alpha's port alone, whoever is president.
 *
 * @param {readonly string[]} connection the flags with which a command reaches alpha
 */
export async function testOnePort(connection) {
  const value = `outside ${Date.now()}`
  for (const name of ['beta', 'gamma', 'delta', 'epsilon']) {
    await compose(...ONE_PORT_FILES, 'up', '-d', '--no-deps', name)
    await eventually(`${name}, which was replaced, takes part again`, () => takesPart(name), SEEN_MS_MAX)
  }
  // Alpha must forward the requests, so it may not be the president.
  await compose(...ONE_PORT_FILES, 'exec', '-T', 'beta', 'parliament', 'preside', 'beta')
  const { decree } = await runOutside('decree', 'put', 'colour', value, ...connection)
  const inquiry = await runOutside('inquire', 'colour', ...connection)
  if (inquiry.value !== value || inquiry.by === 'alpha')
    throw new Error(
      `Through alpha's port, another priest should answer "${value}". The answer was ${JSON.stringify(inquiry)}.`,
    )
  console.log(`  one port: alpha forwarded decree ${decree}, and ${inquiry.by} answered the read`)
}

async function takesPart(name) {
  const command = ['parliament', 'status', '--at', 'ws://127.0.0.1:4701', '--json']
  const output = await compose(...ONE_PORT_FILES, 'exec', '-T', name, ...command).catch(() => '{}')
  const status = output
    .split('\n')
    .map((text) => JSON.parse(text))
    .find((line) => line.name === name)
  return status?.role === 'legislator' && status.president !== null
}
