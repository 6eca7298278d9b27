import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** What the guard has to do unless it hears something newer. Each is a line of JSON on its stdin. */
export interface Order {
  /** The `ids` of a `ProcessTree`; none while no command runs. */
  readonly ids: readonly number[]
  /** A command is being started, and has no number yet. It gets this variable, `NAME=value`. */
  readonly starting?: string
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number
  /** When it sends SIGTERM also if its parent lives, by {@link machineMs}. Null: never. */
  readonly endAt: number | null
}

/** The monotonic clock that all processes of a machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint() / 1_000_000n)

const PROGRAM = fileURLToPath(new URL('./guard-process.js', import.meta.url))

/**
 * A process that ends the command if this process is killed or stands still. It is no child of the command, which may
 * wait for all its children. It has a session of its own, so that signals to the command's group or to ours miss it.
 */
export class Guard {
  #process: ChildProcess
  #order: Order | null = null
  #isDismissed = false

  constructor() {
    this.#process = this.#start()
  }

  /** False if the system could not start it. */
  get isThere(): boolean {
    return this.#process.pid !== undefined
  }

  tell(order: Order): void {
    this.#order = order
    this.#process.stdin?.write(`${JSON.stringify(order)}\n`)
  }

  /** Waits for its end, so that it leaves no zombie in a container whose first process reaps none. */
  async dismiss(): Promise<void> {
    this.#isDismissed = true
    if (this.isThere && this.#process.kill('SIGKILL'))
      await new Promise((resolve) => this.#process.once('exit', resolve))
  }

  #start(): ChildProcess {
    // Options such as --inspect and --require are meant for the command.
    const env = { ...process.env, NODE_OPTIONS: '' }
    const child = spawn(process.execPath, [PROGRAM], { detached: true, env, stdio: ['pipe', 'ignore', 'ignore'] })
    child.on('error', () => {})
    child.stdin?.on('error', () => {})
    child.on('exit', (_, signal) => {
      if (this.#isDismissed || signal === null) return
      this.#process = this.#start()
      if (this.#order !== null) this.tell(this.#order)
    })
    return child
  }
}
