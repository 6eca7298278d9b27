import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { extname, join } from 'node:path'
import type { Deadline } from './deadline.ts'

/** The guard's instructions, valid until the next order. Each is a line of JSON on its stdin. */
export interface Order {
  /** The `ids` of a `ProcessTree`; none while no command runs. */
  readonly ids: readonly number[]
  /** Set while a command is starting and has no pid yet: the `NAME=value` in its environment that identifies it. */
  readonly starting?: string
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number
  /** When to stop the command even if the parent is alive. Null for never. */
  readonly deadline: Deadline | null
}

/** The monotonic clock that all processes of a machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint() / 1_000_000n)

const PROGRAM = join(import.meta.dirname, `guard-process${extname(import.meta.filename)}`)
/** Windows has no SIGSTOP or SIGCONT. */
const CAN_BE_SUSPENDED = process.platform !== 'win32'
/** A process that dies of one of these has crashed, and so would its replacement. */
const CRASHES: readonly unknown[] = ['SIGABRT', 'SIGBUS', 'SIGFPE', 'SIGILL', 'SIGSEGV', 'SIGSYS', 'SIGTRAP']

/**
 * A watchdog process that stops the command if this process is killed or paused. It is not a child of the command,
 * because a command may wait for all its children. It has its own session, so that a signal to our process group or the
 * command's does not hit it. If it is killed, another takes its place.
 */
export class Guard {
  /** Null if none could be spawned. */
  #process: ChildProcess | null
  #order: Order | null = null
  #isDismissed = false
  readonly #started = Promise.withResolvers<void>()
  readonly #onFailure: () => void
  /** Why no process guards any more: it could not start, or has exited by itself. Null until then. */
  failure: string | null = null

  constructor(onFailure: () => void) {
    this.#onFailure = onFailure
    this.#process = this.#start()
  }

  /** Resolves when the process reads its orders, or has failed. */
  get started(): Promise<void> {
    return this.#started.promise
  }

  /** The process, if it runs. */
  get #running(): ChildProcess | null {
    const child = this.#process
    return child?.pid !== undefined && child.exitCode === null && child.signalCode === null ? child : null
  }

  tell(order: Order): void {
    this.#order = order
    const stdin = this.#process?.stdin
    stdin?.write(`${JSON.stringify(order)}\n`)
    // If the pipe is full, the guard has stopped reading. On resuming it would not see this order, and could end a
    // healthy command at an outdated deadline. Killing it starts a new guard, which gets this order.
    if (CAN_BE_SUSPENDED && order.deadline !== null && stdin?.writableLength) this.#process?.kill('SIGKILL')
  }

  /** Lets the guard finish stopping a command if it has begun to, and waits until it has exited. */
  async finish(): Promise<void> {
    this.#isDismissed = true
    const child = this.#running
    if (child === null) return
    child.stdin?.end()
    if (CAN_BE_SUSPENDED) child.kill('SIGCONT')
    await once(child, 'exit')
  }

  /** Kills the guard and waits for it, so that no zombie remains in a container whose PID 1 does not reap. */
  async dismiss(): Promise<void> {
    this.#isDismissed = true
    const child = this.#running
    if (child?.kill('SIGKILL')) await new Promise((resolve) => child.once('exit', resolve))
  }

  /** Node throws some failures to spawn, and reports others as an `error` event. */
  #start(): ChildProcess | null {
    try {
      return this.#spawn()
    } catch (error) {
      this.#fail(`cannot start (${(error as NodeJS.ErrnoException).code})`)
      return null
    }
  }

  #spawn(): ChildProcess {
    // Options such as --inspect and --require are meant for the command.
    const env = { ...process.env, NODE_OPTIONS: '' }
    const child = spawn(process.execPath, [PROGRAM], { detached: true, env, stdio: ['pipe', 'pipe', 'ignore'] })
    child.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (child.pid === undefined) this.#fail(`cannot start (${code})`)
    })
    child.stdin?.on('error', () => {})
    child.stdout?.on('data', () => this.#started.resolve())
    child.on('exit', (code, signal) => {
      if (this.#isDismissed) return
      if (signal === null || CRASHES.includes(signal)) return this.#fail(`has exited with ${signal ?? code}`)
      this.#process = this.#start()
      if (this.#order !== null) this.tell(this.#order)
    })
    return child
  }

  #fail(why: string): void {
    this.failure = `its guard, the watchdog process ${PROGRAM}, ${why}`
    this.#started.resolve()
    this.#onFailure()
  }
}
