import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface, type Interface } from 'node:readline'
import type { Readable } from 'node:stream'
import { soon } from '../eventually.js'
import { Cluster } from './cluster.js'
import { type Ended, type Json, linesOf, ownEnvironment, type ShortCommand } from './process.js'
import { programOf } from './releases.js'

const SERVER = resolve(__dirname, 'command-server-process.js')
/** The `parliament` command of this build. A test that imports it fails if the build is older than the sources. */
export const PROGRAM = programOf()

interface Server {
  readonly child: ChildProcess
  readonly answers: Interface
  /** Has its output, as the files `stdout` and `stderr`. */
  readonly folder: string
  /** How much of these files belongs to earlier commands. */
  readonly read: { stdout: number; stderr: number }
}

/**
 * Runs short commands one after another in one process, since starting Node for each of them takes most of a second.
 * Commands that run until they are stopped, read stdin or are part of a shell's line need a process of their own.
 */
class CommandServer {
  private server: Server | null = null
  private last: Promise<unknown> = Promise.resolve()
  private isOver = false

  run(request: ShortCommand): Promise<Ended> {
    const what = `the end of parliament ${request.args.join(' ')}`
    const ended = this.last.then(() => soon(what, this.answer(request), request.deadlineMs))
    this.last = ended.then(
      () => (this.isOver ? this.stop() : undefined),
      () => this.stop(),
    )
    return ended
  }

  /** Later hooks of the test file may still run commands. The server stops after each of these. */
  async end(): Promise<void> {
    this.isOver = true
    await this.last
    await this.stop()
  }

  private async stop(): Promise<void> {
    if (this.server === null) return
    const { child, folder } = this.server
    this.server = null
    if (child.exitCode === null && child.signalCode === null)
      await new Promise((ended) => child.once('exit', ended).kill('SIGKILL'))
    rmSync(folder, { recursive: true, force: true })
  }

  private async answer({ args, cwd, env = {} }: ShortCommand): Promise<Ended> {
    this.server ??= start()
    const { child, answers, folder, read } = this.server
    const line = new Promise<string>((answered) => answers.once('line', answered))
    // A line also ends at U+2028 and U+2029, which JSON does not escape.
    child.stdin?.write(`${encodeURI(JSON.stringify({ args, cwd, env }))}\n`)
    const { code, hasExited } = JSON.parse(await line) as { code: number; hasExited: boolean }
    const newText = (stream: 'stdout' | 'stderr') => {
      const bytes = readFileSync(join(folder, stream))
      const text = bytes.toString('utf8', read[stream])
      read[stream] = bytes.length
      return text
    }
    const ended = { code, stdout: newText('stdout'), stderr: newText('stderr') }
    if (hasExited) await this.stop()
    return ended
  }
}

function start(): Server {
  const folder = mkdtempSync(join(tmpdir(), 'commands-'))
  const output = ['stdout', 'stderr'].map((name) => openSync(join(folder, name), 'a'))
  const child = spawn(process.execPath, [SERVER], {
    cwd: folder,
    env: ownEnvironment(),
    stdio: ['pipe', ...output, 'pipe'],
  })
  for (const fd of output) closeSync(fd)
  const answers = createInterface(child.stdio[3] as Readable)
  return { child, answers, folder, read: { stdout: 0, stderr: 0 } }
}

/** The one server of a test file. */
const server = new CommandServer()
afterAll(() => server.end())

/** Runs a short command to its end. */
export async function runShort(request: ShortCommand): Promise<Ended> {
  const ended = await server.run(request)
  if (ended.code === 0) await Cluster.afterCommand(request.args)
  return ended
}
Cluster.runShort = runShort

/** The same with `--json`. */
export async function run(...args: readonly string[]): Promise<{ code: number | null; said: readonly Json[] }> {
  const { code, stdout } = await runShort({ args: [...args, '--json'], cwd: process.cwd() })
  return { code, said: linesOf(stdout) }
}

/** What `parliament ledger` prints for the folder of a priest: a head, and one line a decree. */
export async function ledgerIn(folder: string): Promise<{ head: Json; decrees: readonly Json[] }> {
  const { code, said } = await run('ledger', folder)
  expect(code).toBe(0)
  const [head = {}, ...decrees] = said
  return { head, decrees }
}
