import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { soon, TEST_MS } from '../eventually.js'
import { ownEnvironment, PROGRAM, runShort } from './command-server.js'

export { PROGRAM }

// Tests of processes wait for several things in turn. Each wait has a deadline of its own, and this is for their sum.
jest.setTimeout(TEST_MS)

export type Json = Readonly<Record<string, unknown>>

/** A `parliament` command with `--json`, as a process of its own. */
export class Command {
  /** What it has printed on stdout, a JSON object a line. */
  readonly said: Json[] = []
  /** The lines of its log, on stderr. */
  readonly logged: Json[] = []
  /** The exit code; null where a signal ended it. */
  readonly ended: Promise<number | null>
  private readonly process: ChildProcess
  private readonly words: string
  private wake: () => void = () => {}

  /** @param program the command of another release, or of this build */
  constructor(words: readonly string[], program = PROGRAM) {
    this.words = words.join(' ')
    this.process = spawn(process.execPath, [program, ...words, '--json'], { env: ownEnvironment() })
    const { stdout, stderr } = this.process
    if (stdout === null || stderr === null) throw new Error('a process without pipes')
    createInterface({ input: stdout }).on('line', (line) => this.heard(this.said, line))
    createInterface({ input: stderr }).on('line', (line) => this.heard(this.logged, line))
    this.ended = once(this.process, 'close').then(([code]) => code)
  }

  get pid(): number {
    return this.process.pid ?? Number.NaN
  }

  kill(signal: NodeJS.Signals): void {
    this.process.kill(signal)
  }

  /** Waits for the first such line on stdout, or in the log. */
  async line(from: 'said' | 'logged', is: (line: Json) => boolean): Promise<Json> {
    const found = async (): Promise<Json> => {
      for (;;) {
        const line = this[from].find(is)
        if (line !== undefined) return line
        await new Promise<void>((wake) => {
          this.wake = wake
        })
      }
    }
    const early = this.ended.then((code) => {
      const line = this[from].find(is)
      if (line !== undefined) return line
      throw new Error(`${this} ended with ${code} and said ${JSON.stringify([...this.said, ...this.logged])}`)
    })
    return await soon(`a line of ${this}`, Promise.race([found(), early]))
  }

  /** Waits for its end. @returns the exit code */
  async end(): Promise<number | null> {
    return await soon(`the end of ${this}`, this.ended)
  }

  toString(): string {
    return `parliament ${this.words}`
  }

  private heard(lines: Json[], line: string): void {
    lines.push(jsonOf(line))
    this.wake()
  }
}

/** Runs a short command to its end, with `--json`. */
export async function run(...args: readonly string[]): Promise<{ code: number | null; said: readonly Json[] }> {
  const { code, stdout } = await runShort({ args: [...args, '--json'], cwd: process.cwd() })
  const lines = stdout.split('\n').filter((line) => line !== '')
  return { code, said: lines.map(jsonOf) }
}

/** A line that is not JSON becomes a text. */
function jsonOf(line: string): Json {
  try {
    return JSON.parse(line)
  } catch {
    return { text: line }
  }
}
