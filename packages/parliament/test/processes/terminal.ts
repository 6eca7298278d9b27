import { join } from 'node:path'
import { soon } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM, runShort } from '../../../../testing/processes/command-server.ts'
import { signal } from '../../../../testing/processes/machine.js'
import { type Ended, ownEnvironment, type Process } from '../../../../testing/processes/process.js'

export interface StartOptions {
  readonly env?: Record<string, string>
  readonly input?: string
  /** A line for `sh`, in which `"$0" "$@"` is the command. */
  readonly shell?: string
}

/** Runs command lines exactly as a user types them, in the folder of a cluster, which ends whatever they start. */
export class Terminal {
  private made: Cluster | null = null

  /** A terminal that each test finds empty. */
  static forEachTest(): Terminal {
    const terminal = new Terminal()
    afterEach(() => terminal.clear())
    return terminal
  }

  get cluster(): Cluster {
    this.made ??= new Cluster({ mode: 'up' })
    return this.made
  }

  get folder(): string {
    return this.cluster.folder
  }

  start(args: readonly string[], { env, input = '', shell }: StartOptions = {}): Process {
    const command = [...(shell === undefined ? [] : ['sh', '-c', shell]), process.execPath, PROGRAM, ...args]
    return this.cluster.launch(command, { cwd: this.folder, env: { ...ownEnvironment(), ...env }, input })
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
    await this.made?.remove()
    this.made = null
  }
}

export const kill = (pid: number) => signal(pid, 'SIGKILL')

/** A `shell` that runs a command on a pseudo terminal, with `script` of util-linux, which every Debian has. */
export const onTerminal = (words: string, term = 'xterm') =>
  `export TERM=${term}; exec script --quiet --return --command "'$0' '$1' ${words}" /dev/null`
