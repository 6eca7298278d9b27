import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { soon, TEST_MS } from '../../../../testing/eventually.js'
import { type Ended, ownEnvironment, PROGRAM, runShort } from '../../../../testing/processes/command-server.js'
import { signal } from '../../../../testing/processes/machine.js'

// Tests of processes wait for several things in turn. Each wait has a deadline of its own, and this is for their sum.
jest.setTimeout(TEST_MS)

/** A command that is running. */
export class Running {
  readonly child: ChildProcess
  readonly ended: Promise<Ended>
  private readonly lines: string[] = []
  private stderr = ''
  private news: () => void = () => {}

  constructor(child: ChildProcess) {
    this.child = child
    child.stderr?.on('data', (part: Buffer) => {
      this.stderr += String(part)
    })
    if (child.stdout !== null)
      createInterface(child.stdout).on('line', (line) => {
        this.lines.push(line)
        this.news()
      })
    this.ended = new Promise((done) =>
      child.on('close', (code) => {
        this.news()
        done({ code, stdout: this.lines.map((line) => `${line}\n`).join(''), stderr: this.stderr })
      }),
    )
  }

  /**
   * Waits for the first line on stdout that contains this text.
   * @throws Error with all that the command has printed and logged, when it ends without that line or takes too long
   */
  async line(text: string): Promise<string> {
    return await soon(`a line with "${text}"`, this.found(text)).catch(({ message }: Error) => {
      throw new Error(`${message}: ${this.lines.join('\n')}\n${this.stderr}`)
    })
  }

  /** How many lines on stdout contain this text. */
  count(text: string): number {
    return this.lines.filter((line) => line.includes(text)).length
  }

  private async found(text: string): Promise<string> {
    for (;;) {
      const found = this.lines.find((line) => line.includes(text))
      if (found !== undefined) return found
      if (this.child.exitCode !== null || this.child.signalCode !== null) throw new Error(`it ended without "${text}"`)
      await new Promise<void>((next) => {
        this.news = next
      })
    }
  }
}

export interface StartOptions {
  readonly env?: Record<string, string>
  readonly input?: string
  /** A line for `sh`, in which `"$0" "$@"` is the command. */
  readonly shell?: string
}

/** Runs commands in a folder of its own, without the settings of this process. */
export class Terminal {
  private made: string | null = null
  private readonly running: Running[] = []

  /** A terminal that each test finds empty. */
  static forEachTest(): Terminal {
    const terminal = new Terminal()
    afterEach(() => terminal.clear())
    return terminal
  }

  get folder(): string {
    this.made ??= mkdtempSync(join(tmpdir(), 'parliament-'))
    return this.made
  }

  start(args: readonly string[], options: StartOptions = {}): Running {
    const { shell } = options
    const [program, words] = shell === undefined ? [process.execPath, []] : ['sh', ['-c', shell, process.execPath]]
    const child = spawn(program, [...words, PROGRAM, ...args], {
      cwd: this.folder,
      env: { ...ownEnvironment(), ...options.env },
      stdio: ['pipe', 'pipe', 'pipe'],
    })
    child.stdin?.on('error', () => {})
    child.stdin?.end(options.input ?? '')
    const running = new Running(child)
    this.running.push(running)
    return running
  }

  /** Starts `up` with one priest, and waits until it is ready. */
  async raiseOnePriest(): Promise<{ readonly url: string; readonly pid: number }> {
    const up = this.start(['up', '--priests', '1', '--port', '0', '--json'])
    return JSON.parse(await up.line('ready')).priests[0]
  }

  /** Runs a command to its end, in the shared process for short commands if that is possible. */
  run(args: readonly string[], options: StartOptions = {}): Promise<Ended> {
    const { env = {}, input, shell } = options
    const needsOwnProcess = input !== undefined || shell !== undefined || env.NODE_OPTIONS !== undefined
    if (!needsOwnProcess) return runShort({ args, cwd: this.folder, env })
    return soon(`the end of ${args.join(' ')}`, this.start(args, options).ended)
  }

  /** The lines that a command prints with --json. */
  async json(args: readonly string[]): Promise<Record<string, unknown>[]> {
    const { code, stdout, stderr } = await this.run([...args, '--json'])
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${stdout}${stderr}`)
    return stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>)
  }

  path(...names: readonly string[]): string {
    return join(this.folder, ...names)
  }

  /** Kills what is still running, and removes the folder. */
  async clear(): Promise<void> {
    for (const { child } of this.running) child.kill('SIGKILL')
    await Promise.all(this.running.splice(0).map(({ ended }) => ended))
    for (const pid of this.priestPids()) kill(pid)
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
    this.made = null
  }

  private priestPids(): number[] {
    const file = this.path('island', 'island.json')
    if (!existsSync(file)) return []
    const { priests } = JSON.parse(readFileSync(file, 'utf8')) as { priests: { pid: number | null }[] }
    return priests.flatMap(({ pid }) => pid ?? [])
  }
}

export const kill = (pid: number) => signal(pid, 'SIGKILL')
