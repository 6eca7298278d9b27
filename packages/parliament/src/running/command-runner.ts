import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { systemClock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { type Deadline, deadlineOf } from './deadline.ts'
import { furtherStdio } from './descriptors.ts'
import { Guard, machineMs } from './guard.ts'
import { inputFile } from './input-file.ts'
import { processTable } from './process-table.ts'
import { ProcessTree } from './process-tree.ts'

export interface RunnerOptions {
  /** The time between SIGTERM and SIGKILL when a command is stopped. */
  readonly graceMs: number
  /** How often the guard, our watchdog process, gets a new deadline. Required for runs with `leftMs`. */
  readonly beatMs?: number
  /**
   * Whether commands stay in our POSIX session, and so keep our terminal. If false, each gets a session of its own, by
   * which we can find even its orphaned processes.
   */
  readonly sharesSession: boolean
}

export interface RunOptions {
  /** An extra environment variable for the command. Its value differs from run to run. */
  readonly variable: readonly [name: string, value: number]
  readonly env?: Readonly<Record<string, string>>
  /** What the command reads on stdin. Default: our stdin. */
  readonly input?: readonly Uint8Array[]
  /** Returns how soon the command must be dead. That grows as its lock is renewed. */
  readonly leftMs?: () => number
}

export interface Outcome {
  /** The exit code of the first process, or 128 plus the number of the signal that killed it. */
  readonly exit: number
  /** Whether the command was stopped because this process missed the deadline of the guard, its watchdog process. */
  readonly hasStalled: boolean
}

/** The system has refused to start a command. */
export class CannotRun extends ParliamentError {
  /** As in a shell: 127 if the command does not exist, else 126. */
  readonly exit: number

  constructor(file: string, code = 'unknown') {
    super(
      'USAGE',
      `${file} cannot be run (${code}): ${ADVICE[code] ?? 'check the command and the limits of this machine'}`,
    )
    this.exit = code === 'ENOENT' || code === 'ENOTDIR' ? 127 : 126
  }
}

/** A command was stopped, since nothing would have stopped it if this process had died. */
export class GuardFailed extends ParliamentError {
  constructor(file: string, why: string) {
    super(
      'ABORTED',
      `${file} was ended, since ${why}: check the installation and the limits of this machine`,
      'unknown',
    )
  }
}

const ADVICE: Readonly<Record<string, string>> = {
  EACCES: 'if it is a script, allow it with chmod +x',
  ENOENT:
    'see whether it is there; a script also needs the interpreter that its first line names, and must not have CRLF line ends',
  ENOTDIR: 'see whether it is there',
}

/**
 * Runs the child commands of `lock` and `watch`, one at a time. After any signal, a run lasts until the command and all
 * its descendants have exited. A command that exits by itself may leave processes behind.
 */
export class CommandRunner {
  readonly #options: RunnerOptions
  #guard: Guard | null = null
  #run: CommandRun | null = null

  /** Starts forwarding SIGUSR1 and SIGUSR2 to the running command. Between runs they are ignored. */
  constructor(options: RunnerOptions) {
    this.#options = options
    for (const signal of USER_SIGNALS) process.on(signal, this.signal)
  }

  /** Starts the guard unless it runs, and waits until it reads its orders or has failed. Call it before each `run`. */
  async prepare(): Promise<void> {
    if (this.#guard?.failure !== null) this.#guard = new Guard(() => this.#run?.loseGuard())
    await this.#guard.started
  }

  /** Returns the guard for the command `file`. @throws CannotRun if it has failed */
  requireGuard(file: string): Guard {
    const guard = this.#guard
    if (guard?.failure !== null) throw new CannotRun(file, guard?.failure ?? 'no guard')
    return guard
  }

  /**
   * Runs a command to completion. It is spawned synchronously, before this returns its promise.
   * @throws CannotRun; GuardFailed after it has stopped a command whose guard has failed
   */
  async run([file = '', ...args]: readonly string[], { variable, env, input, leftMs }: RunOptions): Promise<Outcome> {
    const { graceMs, sharesSession } = this.#options
    const guard = this.requireGuard(file)
    const stdin = input === undefined ? null : inputFile(input)
    for (const signal of TERMINAL_SIGNALS) process.on(signal, this.signal)
    // Computes when the guard (our watchdog process) must stop the command. Read the clock before `leftMs`: if this
    // process pauses between the two, the deadline then gets earlier, not later.
    const nextDeadline = () => (leftMs === undefined ? null : deadlineOf(machineMs(), graceMs, leftMs()))
    const deadline = nextDeadline()
    guard.tell({ ids: [], starting: variable.join('='), graceMs, deadline })
    try {
      const child = start(file, args, {
        detached: !sharesSession,
        env: { ...process.env, ...env, [variable[0]]: String(variable[1]) },
        stdio: [stdin?.stdio ?? 'inherit', 'inherit', 'inherit', ...furtherStdio()],
      })
      if (child.pid === undefined) {
        const [{ code }] = (await once(child, 'error')) as [NodeJS.ErrnoException]
        throw new CannotRun(file, code)
      }
      this.#run = new CommandRun(child, child.pid, guard, { ...this.#options, nextDeadline }, deadline)
      stdin?.feed(child)
      const outcome = await this.#run.outcome()
      if (this.#run.wasUnguarded) throw new GuardFailed(file, String(guard.failure))
      return outcome
    } finally {
      guard.tell({ ids: [], graceMs, deadline: null })
      const wasEnded = this.#run?.isEnding
      this.#run = null
      // The guard may have sent its SIGTERM first. If that killed a parent, only the guard still knows the children.
      if (wasEnded) {
        this.#guard = null
        await guard.finish()
      }
      stdin?.close()
      for (const signal of TERMINAL_SIGNALS) process.off(signal, this.signal)
    }
  }

  /** Forwards a signal to the running command. No SIGKILL follows. */
  readonly signal = (how: NodeJS.Signals): void => this.#run?.signal(how)

  /** Stops the command with SIGTERM, and SIGKILL after `graceMs`. */
  readonly end = (): void => this.#run?.end()

  async close(): Promise<void> {
    await this.#guard?.dismiss()
    for (const signal of USER_SIGNALS) process.off(signal, this.signal)
  }
}

/**
 * These signals are forwarded only to the command's first process. They would kill its subprocesses, which do not
 * expect them.
 */
const USER_SIGNALS: readonly NodeJS.Signals[] = ['SIGUSR1', 'SIGUSR2']
/** Ctrl-\ and window resize. They need forwarding, since a terminal does not signal a command in another session. */
const TERMINAL_SIGNALS: readonly NodeJS.Signals[] = ['SIGQUIT', 'SIGWINCH']

/** Spawns the command. Node throws some failures, and reports others as an `error` event of a child without a `pid`. */
function start(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  try {
    return spawn(file, args, options)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // Run a script without a "#!" line through the shell; only glibc does that by itself.
    if (code === 'ENOEXEC') return spawn('/bin/sh', ['-c', 'exec "$@"', 'sh', file, ...args], options)
    throw new CannotRun(file, code)
  }
}

/** The delay before explaining on a terminal that we are waiting for leftover processes. */
const WONDER_MS = 2_000

interface GuardedOptions extends RunnerOptions {
  /** Returns the deadline that the guard should have as of now; null for none. */
  readonly nextDeadline: () => Deadline | null
}

/**
 * One run of a command. It keeps telling the guard (our watchdog process) which processes belong to the command, and
 * when to stop them.
 */
class CommandRun {
  readonly #child: ChildProcess
  readonly #guard: Guard
  readonly #options: GuardedOptions
  readonly #tree: ProcessTree
  /** Null until a signal arrives. Resolves when all the command's processes have exited. */
  #following: Promise<void> | null = null
  #left: readonly number[] = []
  /** When SIGKILL is due, and a promise of the end. Both are null unless the command is being stopped. */
  #killAt: number | null = null
  #ended: Promise<void> | null = null
  /** The last deadline that the guard got in time. */
  #deadline: Deadline | null
  #hasStalled = false
  /** Whether the command was stopped because the guard had failed. */
  wasUnguarded = false

  /** @param deadline the deadline that the guard was given before the command started */
  constructor(child: ChildProcess, pid: number, guard: Guard, options: GuardedOptions, deadline: Deadline | null) {
    this.#deadline = deadline
    this.#child = child
    this.#guard = guard
    this.#options = options
    // A signal may kill the parents that lead to a process, and this process may freeze just after sending it. So the
    // guard is told of each scan before any signal follows.
    this.#tree = new ProcessTree([pid], processTable, () => this.#tellGuard())
    this.#tellGuard()
  }

  get isEnding(): boolean {
    return this.#killAt !== null
  }

  async outcome(): Promise<Outcome> {
    const { beatMs } = this.#options
    let stopBeats = () => {}
    const beat = () => {
      this.#tellGuard()
      // With this timer, unlike `setInterval`, pending I/O is handled first. A lease renewal that has already arrived
      // thus counts for the new deadline.
      if (beatMs !== undefined) stopBeats = systemClock.after(beatMs, beat)
    }
    beat()
    const [code, how] = (await once(this.#child, 'exit')) as [number | null, NodeJS.Signals | null]
    this.#tellGuard()
    // If a signal killed the first process, wait for its descendants, which may have survived.
    if (how !== null) this.#follow()
    const wonder = setTimeout(() => this.#explainWaiting(), WONDER_MS)
    await this.#following
    this.#tellGuard()
    await this.#ended
    clearTimeout(wonder)
    stopBeats()
    return { exit: code ?? 128 + (how === null ? 0 : constants.signals[how]), hasStalled: this.#hasStalled }
  }

  signal(how: NodeJS.Signals): void {
    if (how === 'SIGWINCH') {
      // SIGWINCH stops nothing, so do not start waiting for the command's descendants.
      if (this.#child.pid !== undefined) new ProcessTree([this.#child.pid]).signal(how)
      return
    }
    // Find the descendants first, since the signal may kill the parents that lead to them.
    this.#follow()
    if (USER_SIGNALS.includes(how)) this.#child.kill(how)
    else this.#tree.signal(how)
  }

  end(): void {
    if (this.#killAt !== null) return
    const now = machineMs()
    // If this process was paused, a whole grace period from now could outlast the lock.
    this.#killAt = Math.min(now + this.#options.graceMs, this.#deadline?.killAt ?? Number.POSITIVE_INFINITY)
    this.#ended = this.#tree.end(Math.max(0, this.#killAt - now))
    this.#follow()
  }

  /** Stops the command, since the guard has exited. It does that too after it has stopped a command at its deadline. */
  loseGuard(): void {
    this.#tellGuard()
    this.wasUnguarded = !this.isEnding
    this.end()
  }

  #follow(): void {
    this.#following ??= this.#tree.follow((left) => {
      this.#left = left
    })
  }

  #tellGuard(): void {
    const { graceMs, nextDeadline } = this.#options
    const { ids } = this.#tree
    // The command is being stopped. Tell the guard process when SIGKILL is due, so that it does not grant a second
    // grace period if this process dies now.
    const killAt = this.#killAt
    if (killAt !== null) return this.#guard.tell({ ids, graceMs: 0, deadline: { endAt: killAt, killAt } })
    const deadline = nextDeadline()
    // The new deadline may already be past after the machine has slept. This process then stops the command itself.
    const isOver = deadline !== null && deadline.endAt <= machineMs()
    if (!isOver) this.#guard.tell({ ids, graceMs, deadline })
    // Check the old deadline only after sending the new one. If it has passed by now, the guard process may already be
    // stopping the command.
    this.#hasStalled = isOver || (this.#deadline !== null && this.#deadline.endAt <= machineMs())
    if (this.#hasStalled) this.end()
    else this.#deadline = deadline
  }

  #explainWaiting(): void {
    if (process.stderr.isTTY)
      process.stderr.write(`parliament: waiting for processes that the command has started: ${this.#left.join(' ')}\n`)
  }
}
