import { once } from 'node:events'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'
import { Citizen } from '@paxon/citizen'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { runShort } from '../../../../testing/processes/command-server.ts'
import type { Json } from '../../../../testing/processes/process.js'
import type { CharterReport } from '../../src/charter-check/report.ts'
import { copyCharter, recipes, runLines } from './charter-steps.ts'

/**
 * The life of one parliament of `serve` processes, by the steps of DEPLOYMENT, ROLL, SECURITY and BACKUP in docs/. Each
 * machine has a disk and a copy of the charter of its own, and a program that knows only a URL writes all the time.
 */

const FOUNDERS = ['alpha', 'beta', 'gamma']
const HEIRS = ['delta', 'epsilon', 'zeta']
/** A priest issues the next certificate after a third, so it may be 8 s late on a busy machine. */
const LIFETIME = '15s'
const PATIENT = ['--deadline', '60s']

const cluster = new Cluster()
const file = (...path: string[]) => join(cluster.dir, ...path)
afterEach(async () => {
  program?.citizen.close()
  await cluster.remove()
})

/** Up to six priests start and work at once, so a busy machine needs more time than usual. */
const until = (what: string, is: () => boolean | Promise<boolean>) => eventually(what, is, TEST_MS)

/** Runs a command with the operator's own copy of the charter. */
const attempt = (...words: readonly string[]) =>
  runShort({ args: [...words, '--charter', 'charter', '--json'], cwd: file() })

async function operator(...words: readonly string[]): Promise<Json> {
  const { code, stdout, stderr } = await attempt(...words)
  if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${stdout}${stderr}`)
  return JSON.parse(stdout || '{}')
}

const charterOf = (name: string) => file(`charter-of-${name}`)
const addMachines = (names: readonly string[]) =>
  cluster.addHosts(...names.map((name) => ({ name, charter: charterOf(name) })))
const portOf = (name: string) => Number(new URL(cluster.urlOf(name)).port)

async function start(name: string, ...flags: readonly string[]): Promise<void> {
  copyCharter(cluster.charter, charterOf(name))
  await cluster.startPriest(name, { flags }).says('listening', TEST_MS)
}

/** When the certificate ends that it shows now. @throws unless the operator's charter accepts it */
async function certificateEnd(name: string): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port: portOf(name), ca: readFileSync(file('charter', 'ca.crt')) })
  await once(socket, 'secureConnect')
  const end = Date.parse(socket.getPeerCertificate().valid_to)
  socket.destroy()
  return end
}

const at = (names: readonly string[]) => names.flatMap((name) => ['--at', cluster.urlOf(name)])
const healthy = (...flags: readonly string[]) =>
  until('health', async () => (await attempt('health', ...flags)).code === 0)

/** Writes one new key after another, so that each lost write shows. */
class Program {
  readonly citizen: Citizen
  private readonly acknowledged: string[]
  private readonly ended: Promise<void>
  private failure: unknown = null
  private isOver = false

  constructor(citizen: Citizen, acknowledged: string[]) {
    this.citizen = citizen
    this.acknowledged = acknowledged
    this.ended = this.write().catch((error: unknown) => {
      this.failure = error
    })
  }

  /** @throws the error of a call that has failed */
  async goesOn(): Promise<void> {
    const goal = this.acknowledged.length + 10
    await until('more writes', () => this.failure !== null || this.acknowledged.length >= goal)
    if (this.failure !== null) throw this.failure
  }

  async stop(): Promise<void> {
    this.isOver = true
    await this.ended
    this.citizen.close()
    if (this.failure !== null) throw this.failure
  }

  private async write(): Promise<void> {
    while (!this.isOver) {
      const key = `written/${this.acknowledged.length}`
      await this.citizen.put(key, key)
      this.acknowledged.push(key)
      // Leaves the processor to the priests.
      await sleep(25)
    }
  }
}

let program: Program | undefined
const acknowledged: string[] = []

const citizenOfUrl = async (...flags: readonly string[]) =>
  await Citizen.connect(`${(await operator('url', ...flags)).url}`, { deadlineMs: 60_000 })

async function giveProgramItsUrl(...flags: readonly string[]): Promise<void> {
  const citizen = await citizenOfUrl(...flags)
  await program?.stop()
  program = new Program(citizen, acknowledged)
  await program.goesOn()
}

async function expectKept(keys: readonly string[], where: readonly string[]): Promise<void> {
  const citizen = await citizenOfUrl(...at(where))
  const kept = new Set<unknown>()
  try {
    for await (const { value } of citizen.list({ prefix: 'written/' })) kept.add(value)
  } finally {
    citizen.close()
  }
  expect(keys.filter((key) => !kept.has(key))).toEqual([])
}

async function loseDisk(machine: string): Promise<void> {
  await cluster.stopPriest(machine, 'SIGKILL')
  rmSync(cluster.diskOf(machine), { recursive: true })
  await program?.goesOn()
  await start(machine)
  await cluster.becomes(machine, 'votes again', ({ state }) => state === 'legislator', TEST_MS)
  await healthy()
}

/** The heirs have short certificates, and each is started again only when the first ones of all have ended. */
async function replaceAndRenew(founders: readonly string[], heirs: readonly string[]): Promise<void> {
  await Promise.all(heirs.map((heir) => start(heir, '--certificate-lifetime', LIFETIME)))
  const firstEnd = Math.max(...(await Promise.all(heirs.map((heir) => certificateEnd(heir)))))
  for (const [index, founder] of founders.entries()) {
    await operator('roll', 'replace', founder, `${heirs[index]}`, ...PATIENT)
    await cluster.stopPriest(founder)
    rmSync(cluster.diskOf(founder), { recursive: true })
    await program?.goesOn()
  }
  await until('the end of the first certificates', () => Date.now() > firstEnd + 1_000)
  for (const heir of heirs) {
    expect(await certificateEnd(heir)).toBeGreaterThan(firstEnd)
    await cluster.stopPriest(heir)
    await start(heir)
    await healthy(...at(heirs))
    await program?.goesOn()
  }
}

/** One machine is ahead in each step, and a restart makes new connections meanwhile. */
async function changeSecretAndAuthority(all: readonly string[]): Promise<void> {
  let lines = recipes().secret + recipes().authority
  for (let index = 0; lines !== ''; index++) {
    await runLines(lines, file())
    const [ahead = '', ...behind] = [...all.slice(index % all.length), ...all.slice(0, index % all.length)]
    await cluster.stopPriest(ahead)
    await start(ahead)
    await until(`${ahead} is ready`, async () => (await fetch(`http://127.0.0.1:${portOf(ahead)}/ready`)).ok)
    for (const machine of behind) copyCharter(cluster.charter, charterOf(machine))
    await program?.goesOn()
    if (lines.endsWith('charter/secret')) await giveProgramItsUrl(...at(all))
    const report = (await operator('charter', '--wait', '60s', ...at(all))) as unknown as CharterReport
    expect(report.removed.toSorted()).toEqual(FOUNDERS)
    expect(report.config?.at.toSorted()).toEqual(all.map((name) => cluster.urlOf(name)).sort())
    lines = report.next.flatMap((step) => step.lines).join('\n')
  }
}

/** Each half of the old charter is refused by itself. */
async function expectOldCharterRefused(all: readonly string[]): Promise<void> {
  const refusal = async (flag: string, name: string) => {
    const { stdout, stderr } = await attempt('get', 'written/0', flag, file('old', name), ...at(all), ...PATIENT)
    return stdout + stderr
  }
  expect(await refusal('--secret-file', 'secret')).toMatch(/WRONG_SECRET/)
  expect(await refusal('--tls-ca', 'ca.crt')).toMatch(/unknown authority/)
  await cluster.addHosts({ name: 'eta', charter: file('old') })
  const serve = cluster.startPriest('eta', { flags: [...at(all), '--round-trip', '2s'] })
  expect(await serve.end(TEST_MS)).toBe(2)
  expect(JSON.stringify([serve.said, serve.logged])).toMatch(/has another (authority|secret) than this charter/)
}

async function restoreOntoNewMachines(old: readonly string[]): Promise<void> {
  const beforeBackup = [...acknowledged]
  await operator('backup', '--to', file('paxon.backup'), ...at(old))
  await program?.stop()
  program = undefined
  await expectKept(acknowledged, old)
  const fresh = await addMachines(FOUNDERS)
  const config = JSON.parse(readFileSync(file('charter', 'config.json'), 'utf8'))
  writeFileSync(
    file('charter', 'config.json'),
    JSON.stringify({ ...config, at: fresh.map((name) => cluster.urlOf(name)) }),
  )
  await operator('restore', file('paxon.backup'), '--dir', file('restored'))
  await Promise.all(old.map((machine) => cluster.stopPriest(machine)))
  for (const name of fresh) cpSync(file('restored', name), cluster.folderOf(name), { recursive: true })
  await Promise.all(fresh.map((machine) => start(machine)))
  await healthy()
  await expectKept(beforeBackup, fresh)
  await giveProgramItsUrl()
}

test(
  'a parliament outlives a disk, its founders, its certificates, its secret, its authority and all its machines',
  async () => {
    const [founders, heirs] = [await addMachines(FOUNDERS), await addMachines(HEIRS)]
    await operator('init', ...founders.map((name) => `127.0.0.1:${portOf(name)}`))
    await Promise.all(founders.map((founder) => start(founder)))
    expect(await operator('found', ...PATIENT)).toMatchObject({ isNew: true })
    await giveProgramItsUrl()

    const { president } = await (program as Program).citizen.status()
    await loseDisk(`${president}`)
    await replaceAndRenew(founders, heirs)
    cpSync(file('charter'), file('old'), { recursive: true })
    await changeSecretAndAuthority(heirs)
    await expectOldCharterRefused(heirs)
    await restoreOntoNewMachines(heirs)
    await program?.stop()
  },
  5 * TEST_MS,
)
