import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { ParliamentError, type PriestStatus } from '@paxon/wire'
import { eventually } from '../eventually.js'
import { Command, type Json, PROGRAM, run } from './command.js'
import { isAlive } from './machine.js'

export interface Ready {
  readonly parliament: string
  readonly god: string
  readonly priests: readonly { readonly name: string; readonly url: string; readonly pid: number }[]
}

/** An island in a folder of its own, which `parliament up` starts at free ports, and its priests as processes. */
export class Island {
  readonly dir: string
  /** Starts all processes from now on. Tests of upgrades change it to that of another release. */
  program = PROGRAM
  private readonly folder = mkdtempSync(join(tmpdir(), 'parliament-'))
  private readonly commands: Command[] = []
  private readonly frozen = new Set<number>()
  private lastUp: Command | null = null
  private lastReady: Ready | null = null

  constructor() {
    this.dir = join(this.folder, 'island')
  }

  /** The god of the last {@link raise}. */
  get up(): Command {
    if (this.lastUp === null) throw new Error('nobody has raised this island')
    return this.lastUp
  }

  get ready(): Ready {
    if (this.lastReady === null) throw new Error('nobody has raised this island')
    return this.lastReady
  }

  /** Starts `up`, and waits until the island is ready. */
  async raise(...flags: readonly string[]): Promise<Ready> {
    const level = flags.includes('--log-level') ? [] : ['--log-level', 'warn']
    this.lastUp = this.start('up', '--dir', this.dir, '--port', '0', ...level, ...flags)
    // The address of the chamber page has another token at each start.
    const { chamber: _, ...line } = await this.lastUp.line('said', () => true)
    expect(line).toMatchObject({ event: 'ready' })
    this.lastReady = line as unknown as Ready
    // On folders without an island.json, a majority may answer before the last priest has a port. One that has stopped
    // for good never gets one.
    const { priests } = this.lastReady
    if (priests.some(({ url }) => url === null)) await this.comesTo(...priests.map(({ name }) => name)).catch(() => {})
    return this.ready
  }

  /** Waits until `up` runs these priests and no others, after a change of the roll. */
  async comesTo(...names: readonly string[]): Promise<Ready['priests']> {
    const priests = await eventually(`an island of ${names.join(', ')}`, () => {
      const { priests } = this.record() as unknown as Ready
      const running = priests.filter(({ name, url, pid }) => names.includes(name) && url !== null && pid !== null)
      return priests.length === names.length && running.length === names.length ? priests : null
    })
    this.lastReady = { ...this.ready, priests }
    return priests
  }

  /** Starts a command, which {@link remove} ends. */
  start(...words: readonly string[]): Command {
    const command = new Command(words, this.program)
    this.commands.push(command)
    return command
  }

  /** Starts one priest without god, at the address that it had. */
  startPriest(name: string, ...flags: readonly string[]): Command {
    const listen = new URL(this.urlOf(name)).host
    return this.start('priest', '--name', name, '--dir', this.dir, '--listen', listen, ...flags)
  }

  urlOf(name: string): string {
    const url = this.ready.priests.find((priest) => priest.name === name)?.url
    if (url === undefined) throw new Error(`there is no ${name}`)
    return url
  }

  /** A citizen that knows one priest, or all. The caller closes it. */
  citizen(name?: string): Citizen {
    const at = name === undefined ? this.ready.priests.map(({ url }) => url) : this.urlOf(name)
    return new Citizen({ at, learn: name === undefined })
  }

  /**
   * Null: it does not answer, or not within a second, as on a busy machine; who must answer is asked by {@link
   * becomes}.
   */
  async status(name: string): Promise<PriestStatus | null> {
    const citizen = this.citizen(name)
    try {
      return await citizen.status({ deadlineMs: 1_000 })
    } catch (error) {
      if (error instanceof ParliamentError) return null
      throw error
    } finally {
      citizen.close()
    }
  }

  /** Waits until a priest has such a status. */
  async becomes(name: string, what: string, is: (status: PriestStatus) => boolean): Promise<PriestStatus> {
    return await eventually(`${name} ${what}`, async () => {
      const status = await this.status(name)
      return status !== null && is(status) ? status : null
    })
  }

  /** Waits until all priests except the absent ones name the same president. */
  async president(...absent: readonly string[]): Promise<string> {
    const names = this.ready.priests.map(({ name }) => name).filter((name) => !absent.includes(name))
    return await eventually('a president', async () => {
      const heard = await Promise.all(names.map(async (name) => (await this.status(name))?.president ?? null))
      const [first = null] = heard
      return first !== null && names.includes(first) && heard.every((each) => each === first) ? first : null
    })
  }

  /** Sends a signal to the process that its status names. @returns its pid */
  async signal(name: string, signal: NodeJS.Signals): Promise<number> {
    const { pid } = await this.becomes(name, 'answers', () => true)
    process.kill(pid, signal)
    if (signal === 'SIGSTOP') this.frozen.add(pid)
    return pid
  }

  thaw(): void {
    for (const pid of this.frozen) if (isAlive(pid)) process.kill(pid, 'SIGCONT')
    this.frozen.clear()
  }

  /** `parliament decree …` to this island. */
  async decree(...words: readonly string[]): Promise<{ code: number | null; said: readonly Json[] }> {
    return await run('decree', ...words, '--dir', this.dir)
  }

  /** `parliament roll …` to this island. */
  async roll(...words: readonly string[]): Promise<{ code: number | null; said: readonly Json[] }> {
    return await run('roll', ...words, '--dir', this.dir).catch(async (error) => {
      throw new Error(`${error}\n${await this.report()}`)
    })
  }

  /** What may explain a hang, since the folder is removed after the test. */
  private async report(): Promise<string> {
    const ask = (command: string) => run(command, '--dir', this.dir, '--deadline', '2s').catch(String)
    const [roll, status] = await Promise.all([ask('roll'), ask('status')])
    const files = readdirSync(this.dir, { recursive: true, encoding: 'utf8' })
      .filter((file) => /(island\.json|STOPPED\.json|log\.jsonl)$/.test(file))
      .flatMap((file) => [`${file}:`, ...readFileSync(join(this.dir, file), 'utf8').split('\n').slice(-40)])
    return [JSON.stringify({ roll, status, up: this.lastUp?.logged }), ...files].join('\n')
  }

  /** `parliament ledger`: its head, and one line a decree. */
  async ledger(name: string): Promise<{ head: Json; decrees: readonly Json[] }> {
    const { code, said } = await run('ledger', join(this.dir, name))
    expect(code).toBe(0)
    const [head = {}, ...decrees] = said
    return { head, decrees }
  }

  /** DIR/island.json. */
  record(): Json {
    return JSON.parse(readFileSync(join(this.dir, 'island.json'), 'utf8'))
  }

  /** Ends everything that is still running, and removes the folder. */
  async remove(): Promise<void> {
    this.thaw()
    if (existsSync(join(this.dir, 'island.json'))) await run('down', '--dir', this.dir)
    for (const command of this.commands) command.kill('SIGKILL')
    await Promise.all(this.commands.map((command) => command.end()))
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** Waits until processes have ended that are not children of this one. */
export async function haveEnded(pids: readonly number[]): Promise<void> {
  await eventually(`the end of ${pids.join(', ')}`, () => (pids.some(isAlive) ? null : true))
}
