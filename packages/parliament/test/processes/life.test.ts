import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'
import { promisify } from 'node:util'
import { Citizen } from '@paxon/citizen'
import { TEST_MS } from '../../../../testing/eventually.js'
import { type Command, type Json, PROGRAM } from '../../../../testing/processes/command.js'
import { ownEnvironment, runShort } from '../../../../testing/processes/command-server.js'
import { Island } from '../../../../testing/processes/island.js'
import { freePorts } from '../../../../testing/processes/machine.js'

/**
 * The life of one parliament of `serve` processes, by the steps of DEPLOYMENT, ROLL, SECURITY and BACKUP in docs/. Each
 * machine has a disk and a copy of the charter of its own, and a program that knows only a URL writes all the time.
 */

const FOUNDERS = ['alpha', 'beta', 'gamma']
const HEIRS = ['delta', 'epsilon', 'zeta']
/** A priest issues the next certificate after a third, so it may be 8 s late on a busy machine. */
const LIFETIME = '15s'
const PATIENT = ['--deadline', '60s']

let island: Island
const file = (...path: string[]) => join(dirname(island.dir), ...path)
beforeEach(() => {
  island = new Island()
})
afterEach(async () => {
  program?.citizen.close()
  await island.remove()
})

/** Up to six priests start and work at once, so a busy machine needs more time than `eventually` gives. */
async function until(what: string, is: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TEST_MS
  while (!(await is())) {
    if (performance.now() > deadline) throw new Error(`${what}: not within ${TEST_MS} ms`)
    await sleep(50)
  }
}

/** Runs a command with the operator's own copy of the charter. */
const attempt = (...words: readonly string[]) =>
  runShort({ args: [...words, '--charter', 'charter', '--json'], cwd: file() })

async function operator(...words: readonly string[]): Promise<Json> {
  const { code, stdout, stderr } = await attempt(...words)
  if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${stdout}${stderr}`)
  return JSON.parse(stdout || '{}')
}

class Machine {
  readonly name: string
  readonly port: number
  readonly host: string
  readonly url: string
  readonly disk: string
  private readonly charter: string
  private command: Command | null = null

  constructor(name: string, port: number) {
    this.name = name
    this.port = port
    this.host = `${name}=127.0.0.1:${port}`
    this.url = `wss://127.0.0.1:${port}`
    this.disk = file(`${port}`, 'data')
    this.charter = file(`${port}`, 'charter')
  }

  private get process(): Command {
    if (this.command === null) throw new Error(`${this.name} was never started`)
    return this.command
  }

  /** As `rsync -a --delete` does. */
  copyCharter(): void {
    const names = readdirSync(file('charter'))
    mkdirSync(this.charter, { recursive: true })
    for (const name of names) {
      copyFileSync(file('charter', name), join(this.charter, '.part'))
      renameSync(join(this.charter, '.part'), join(this.charter, name))
    }
    for (const name of readdirSync(this.charter)) if (!names.includes(name)) rmSync(join(this.charter, name))
  }

  async start(...flags: readonly string[]): Promise<void> {
    this.copyCharter()
    this.command = island.start('serve', '--charter', this.charter, '--host', this.host, '--dir', this.disk, ...flags)
    await this.logs('listening')
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    this.process.kill(signal)
    expect(await this.process.ended).toBe(signal === 'SIGTERM' ? 0 : null)
  }

  async logs(event: string, is: (line: Json) => boolean = () => true): Promise<void> {
    const { said, logged, ended } = this.process
    let hasEnded = false
    void ended.then(() => {
      hasEnded = true
    })
    await until(`${this.name} logs ${event}`, () => {
      if (hasEnded) throw new Error(`${this.name} has ended: ${JSON.stringify([said.slice(-5), logged])}`)
      return said.some((line) => line.event === event && is(line))
    })
  }

  async isReady(): Promise<void> {
    await until(`${this.name} is ready`, async () => (await fetch(`http://127.0.0.1:${this.port}/ready`)).ok)
  }

  /** Copies the charter, and waits until these files are in force. */
  async takes(changes: readonly string[]): Promise<void> {
    const before = new Set(this.process.said)
    this.copyCharter()
    for (const what of changes) await this.logs('files changed', (line) => !before.has(line) && line.what === what)
    expect(this.process.said.filter(({ event }) => event === 'files unusable')).toEqual([])
  }

  /** When the certificate ends that it shows now. @throws unless the operator's charter accepts it */
  async certificateEnd(): Promise<number> {
    const socket = connect({ host: '127.0.0.1', port: this.port, ca: readFileSync(file('charter', 'ca.crt')) })
    await once(socket, 'secureConnect')
    const end = Date.parse(socket.getPeerCertificate().valid_to)
    socket.destroy()
    return end
  }
}

const machines = async (names: readonly string[]) =>
  (await freePorts(names.length)).map((port, at) => new Machine(`${names[at]}`, port))
const at = (all: readonly Machine[]) => all.flatMap(({ url }) => ['--at', url])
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

async function expectKept(keys: readonly string[], where: readonly Machine[]): Promise<void> {
  const citizen = await citizenOfUrl(...at(where))
  const kept = new Set<unknown>()
  try {
    for await (const { value } of citizen.list({ prefix: 'written/' })) kept.add(value)
  } finally {
    citizen.close()
  }
  expect(keys.filter((key) => !kept.has(key))).toEqual([])
}

async function loseDisk(machine: Machine): Promise<void> {
  await machine.stop('SIGKILL')
  rmSync(machine.disk, { recursive: true })
  await program?.goesOn()
  await machine.start()
  await machine.logs('readmitted')
  await healthy()
}

/** The heirs have short certificates, and each is started again only when the first ones of all have ended. */
async function replaceAndRenew(founders: readonly Machine[], heirs: readonly Machine[]): Promise<void> {
  await Promise.all(heirs.map((heir) => heir.start('--certificate-lifetime', LIFETIME)))
  const firstEnd = Math.max(...(await Promise.all(heirs.map((heir) => heir.certificateEnd()))))
  for (const [index, founder] of founders.entries()) {
    await operator('roll', 'replace', founder.name, `${heirs[index]?.name}`, ...PATIENT)
    await founder.stop()
    rmSync(founder.disk, { recursive: true })
    await program?.goesOn()
  }
  await until('the end of the first certificates', () => Date.now() > firstEnd + 1_000)
  for (const heir of heirs) {
    expect(await heir.certificateEnd()).toBeGreaterThan(firstEnd)
    await heir.stop()
    await heir.start()
    await healthy(...at(heirs))
    await program?.goesOn()
  }
}

const [SECRETS, CERTIFICATES] = ['the secrets', 'the certificates']
const CHANGES = [[SECRETS, CERTIFICATES], [SECRETS], [SECRETS, CERTIFICATES], [CERTIFICATES]]

/** Runs the lines of the manual. One machine is ahead in each step, and a restart makes new connections meanwhile. */
async function changeSecretAndAuthority(all: readonly Machine[]): Promise<void> {
  const manual = readFileSync(join(__dirname, '../../../../docs/operations/SECURITY.md'), 'utf8')
  const [, recipe = ''] = manual.slice(manual.indexOf('## Change the secret and the authority')).split(/```(?:sh)?\n/)
  const steps = recipe.split(/^(?=# \d)/m)
  expect(steps).toHaveLength(CHANGES.length)
  for (const [index, step] of steps.entries()) {
    const script = `parliament() { "$NODE" "$PROGRAM" "$@"; }\n${step}`
    const env = { ...ownEnvironment(), NODE: process.execPath, PROGRAM }
    await promisify(execFile)('sh', ['-ec', script], { cwd: file(), env })
    const [ahead, ...behind] = [...all.slice(index % all.length), ...all.slice(0, index % all.length)]
    await ahead?.stop()
    await ahead?.start()
    await ahead?.isReady()
    await Promise.all(behind.map((machine) => machine.takes(CHANGES[index] ?? [])))
    await program?.goesOn()
    if (step.includes('new URL')) await giveProgramItsUrl(...at(all))
  }
}

/** Each half of the old charter is refused by itself. */
async function expectOldCharterRefused(all: readonly Machine[]): Promise<void> {
  const refusal = async (flag: string, name: string) => {
    const { stdout, stderr } = await attempt('get', 'written/0', flag, file('old', name), ...at(all), ...PATIENT)
    return stdout + stderr
  }
  expect(await refusal('--secret-file', 'secret')).toMatch(/WRONG_SECRET/)
  expect(await refusal('--tls-ca', 'ca.crt')).toMatch(/unknown authority/)
  const [kept] = await machines(['eta'])
  const place = ['--host', `${kept?.host}`, '--dir', `${kept?.disk}`]
  const serve = island.start('serve', '--charter', file('old'), ...place, ...at(all), '--round-trip', '2s')
  expect(await Promise.race([serve.ended, sleep(TEST_MS, 'it runs', { ref: false })])).toBe(2)
  expect(JSON.stringify([serve.said, serve.logged])).toMatch(/not the charter of its parliament/)
}

async function restoreOntoNewMachines(old: readonly Machine[]): Promise<void> {
  const beforeBackup = [...acknowledged]
  await operator('backup', '--to', file('paxon.backup'), ...at(old))
  await program?.stop()
  program = undefined
  await expectKept(acknowledged, old)
  const fresh = await machines(FOUNDERS)
  const config = JSON.parse(readFileSync(file('charter', 'config.json'), 'utf8'))
  writeFileSync(file('charter', 'config.json'), JSON.stringify({ ...config, at: fresh.map(({ url }) => url) }))
  await operator('restore', file('paxon.backup'), '--dir', file('restored'))
  await Promise.all(old.map((machine) => machine.stop()))
  for (const { name, disk } of fresh) cpSync(file('restored', name), join(disk, name), { recursive: true })
  await Promise.all(fresh.map((machine) => machine.start()))
  await healthy()
  await expectKept(beforeBackup, fresh)
  await giveProgramItsUrl()
}

test(
  'a parliament outlives a disk, its founders, its certificates, its secret, its authority and all its machines',
  async () => {
    const all = await machines([...FOUNDERS, ...HEIRS])
    const [founders, heirs] = [all.slice(0, FOUNDERS.length), all.slice(FOUNDERS.length)]
    await operator('init', ...founders.map(({ port }) => `127.0.0.1:${port}`))
    await Promise.all(founders.map((founder) => founder.start()))
    expect(await operator('found', ...PATIENT)).toMatchObject({ isNew: true })
    await giveProgramItsUrl()

    const { president } = await (program as Program).citizen.status()
    await loseDisk(founders.find(({ name }) => name === president) as Machine)
    await replaceAndRenew(founders, heirs)
    cpSync(file('charter'), file('old'), { recursive: true })
    await changeSecretAndAuthority(heirs)
    await expectOldCharterRefused(heirs)
    await restoreOntoNewMachines(heirs)
    await program?.stop()
  },
  5 * TEST_MS,
)
