import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import type { Logger } from 'pino'
import { lockForProcess, withFolder } from './folders.ts'

/** The initial restart delay. It doubles after each short run, up to RESTART_MAX_MS. */
export const RESTART_FIRST_MS = 100
/** The longest restart delay. A run shorter than this counts as short. */
export const RESTART_MAX_MS = 5_000
/** The log in a priest's folder, which the priest rotates. It also receives stdout and stderr. */
const LOG_FILE = 'log.jsonl'
/**
 * How often god checks the file lock of a priest that it did not start, to notice its exit. Not needed while that
 * priest is connected.
 */
const LOCK_CHECK_MS = 100
/** Exit codes of a broken invariant (70) and a failed ledger (74). Another start could do more damage. */
const STOPPED_EXITS: readonly (number | null)[] = [70, 74]
/** Reports whether this exit code means that the priest stays down until started with `--resume`. */
export const isStoppedExit = (code: number | null): boolean => STOPPED_EXITS.includes(code)
/** The exit code for usage errors, such as a taken port or the wrong law. */
export const USAGE_EXIT = 2
/**
 * After this many starts in a row that end with exit code 2, the priest is not started again. One is not enough, since
 * a port may be taken only for a moment.
 */
export const USAGE_EXITS_MAX = 5

export interface PriestProcessOptions {
  readonly name: Name
  /** DIR/NAME. */
  readonly folder: string
  /** Returns the arguments for node. Called at each start. */
  readonly command: () => readonly string[]
  /** Whether a process holds a lock of this priest's folder. */
  readonly isLocked: () => boolean
  /**
   * Returns the pid of the process that holds the folder's lock, or null if that cannot be verified. `known` is the pid
   * that the caller expects.
   */
  readonly lockedBy: (known: number | null) => number | null
  /** Whether a priest that dies is started again. */
  readonly restarts: boolean
  readonly clock: Clock
  readonly logger: Logger
  /** Called when the pid changes: null after an exit, or while an adopted priest's pid is unknown. */
  readonly onPid: (pid: number | null) => void
  /** Called when a priest started here exits. `code` is null after a signal. */
  readonly onExit: (code: number | null) => void
  /** Called after `onExit` if the priest halted itself and will not be restarted. */
  readonly onStopped: () => void
}

type State =
  | { readonly state: 'none' }
  | { readonly state: 'child'; readonly child: ChildProcess; readonly since: number }
  /** Started by an earlier god or by hand. Its lock, and its connection to god, show whether it still runs. */
  | {
      readonly state: 'adopted'
      readonly pid: number | null
      readonly since: number
      readonly stopChecking: () => void
    }
  | { readonly state: 'pausing'; readonly cancel: () => void }

/**
 * Supervises one priest's process. The process has its own process group, so that signals to god's group, such as
 * Ctrl-C, do not reach it.
 */
export class PriestProcess {
  private readonly options: PriestProcessOptions
  private state: State = { state: 'none' }
  private restarts: boolean
  /** Whether the priest is being shut down, so that its exit needs no warning. */
  private isLeaving = false
  /** Whether `kill` was called. The priest then stays down until `bringBack`. */
  private isKilled = false
  private isFrozen = false
  /** Consecutive short runs, whatever their exit code. */
  private shortLives = 0
  /** Consecutive short runs that exited with USAGE_EXIT. */
  private usageExits = 0
  /** The pid of the process that is connected to god under this name; null when there is none. */
  private connectedPid: number | null = null

  constructor(options: PriestProcessOptions) {
    this.options = options
    this.restarts = options.restarts
  }

  get name(): Name {
    return this.options.name
  }

  /** Null if the priest is not running, or is adopted and its pid is unknown. */
  get pid(): number | null {
    if (this.state.state === 'child') return this.state.child.pid ?? null
    return this.state.state === 'adopted' ? this.state.pid : null
  }

  get isAlive(): boolean {
    return this.state.state === 'child' || this.state.state === 'adopted'
  }

  /** Null while the process runs, as far as god knows. */
  get trouble(): 'killed' | 'frozen' | 'ended' | null {
    if (this.isKilled) return 'killed'
    if (!this.isAlive) return 'ended'
    return this.isFrozen ? 'frozen' : null
  }

  get isAdopted(): boolean {
    return this.state.state === 'adopted'
  }

  /**
   * Takes over a priest that is already running.
   * @param recordedPid the pid in `island.json`, used if the lock names none
   */
  adopt(recordedPid: number | null): void {
    const pid = this.options.lockedBy(recordedPid) ?? recordedPid
    const stopChecking = this.connectedPid === null ? this.checkLockLater() : () => {}
    this.become({ state: 'adopted', pid, since: this.options.clock.now(), stopChecking })
    this.options.onPid(pid)
    this.options.logger.info({ event: 'priest adopted', priest: this.name, pid }, 'was already running: adopted')
  }

  /**
   * Starts the priest, or adopts it if it is running. Does nothing if it is already adopted or being shut down.
   * @param recordedPid as for adopt()
   * @throws ParliamentError USAGE when its folder cannot be used
   */
  start(recordedPid: number | null = null): void {
    if (this.isLeaving || this.isAdopted) return
    const { folder, command, clock, logger, isLocked, onPid } = this.options
    const lock = isLocked() ? null : withFolder(folder, () => lockForProcess(folder))
    if (lock === null) return this.adopt(recordedPid)
    const child = spawnPriest(folder, command, lock)
    const since = clock.now()
    this.become({ state: 'child', child, since })
    child.once('error', (error) =>
      logger.error({ event: 'priest not started', priest: this.name }, `cannot be started: ${error.message}`),
    )
    child.once('close', (code, signal) => this.ended(code, since, signal))
    onPid(child.pid ?? null)
    logger.info({ event: 'priest started', priest: this.name, pid: child.pid }, 'started')
  }

  /**
   * Records that a priest of this name connected to god. One started by hand is adopted, and supervised from then on.
   */
  connected(pid: number): void {
    this.connectedPid = pid
    this.isKilled = false
    if (this.state.state === 'none' && !this.isLeaving && this.isLocked()) return this.adopt(pid)
    if (this.state.state !== 'adopted') return
    this.become({ ...this.state, pid, stopChecking: () => {} })
    this.options.onPid(pid)
  }

  /** Records that the priest disconnected from god. */
  disconnected(): void {
    this.connectedPid = null
    if (this.state.state === 'adopted') this.become({ ...this.state, stopChecking: this.checkLockLater() })
  }

  stopRestarting(): void {
    // Resume a frozen process, or it could not handle the request to exit.
    if (this.isFrozen) this.signal('SIGCONT')
    this.isLeaving = true
    this.restarts = false
    if (this.state.state === 'pausing') this.become({ state: 'none' })
  }

  /** Kills the priest, which stays down until {@link bringBack}. */
  kill(): void {
    this.isKilled = true
    if (this.state.state === 'pausing') this.become({ state: 'none' })
    this.signal('SIGKILL')
  }

  /** Undoes a freeze (SIGSTOP) or {@link kill}. */
  bringBack(): void {
    this.isKilled = false
    // Unconditional, since an earlier god may have frozen the process.
    this.signal('SIGCONT')
    if (this.state.state === 'pausing') this.become({ state: 'none' })
    if (this.state.state === 'none') this.startAgain()
  }

  /**
   * Signals the priest if it is running. A priest that this god did not start is signalled only while it verifiably
   * holds its folder's lock. Otherwise its pid may by now belong to another process.
   */
  signal(signal: 'SIGTERM' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    this.isFrozen = signal === 'SIGSTOP'
    if (this.state.state === 'child') this.state.child.kill(signal)
    if (this.state.state !== 'adopted' || !this.isLocked()) return
    const pid = this.options.lockedBy(this.state.pid)
    if (pid === null) return
    try {
      process.kill(pid, signal)
    } catch (error) {
      this.options.logger.warn({ event: 'signal failed', priest: this.name, pid }, `cannot be sent a signal: ${error}`)
    }
  }

  /** Reports whether the priest has exited. For an adopted priest, this checks its lock. */
  checkEnded(): boolean {
    if (this.state.state === 'adopted' && !this.isLocked()) this.ended(null, this.state.since)
    return !this.isAlive
  }

  /**
   * Like `options.isLocked`, but returns false instead of throwing if the folder is unreadable, since no priest can
   * work on a failed disk. `start` must not guess, so it calls `options.isLocked` directly.
   */
  private isLocked(): boolean {
    try {
      return this.options.isLocked()
    } catch (error) {
      this.options.logger.warn({ event: 'not looked at', priest: this.name }, `cannot be looked at: ${error}`)
      return false
    }
  }

  private ended(code: number | null, since: number, signal: NodeJS.Signals | null = null): void {
    const { clock, logger, folder, onPid, onExit, onStopped } = this.options
    const wasChild = this.state.state === 'child'
    this.isFrozen = false
    const isShort = clock.now() - since < RESTART_MAX_MS
    this.shortLives = isShort ? this.shortLives + 1 : 0
    this.usageExits = isShort && code === USAGE_EXIT ? this.usageExits + 1 : 0
    this.become({ state: 'none' })
    const fields = { event: 'priest ended', priest: this.name, code, signal: signal ?? undefined }
    const text = signal === null ? 'ended' : `ended by ${signal}`
    if (this.isLeaving || this.isKilled) logger.info(fields, text)
    else logger.warn(fields, `${text} although nobody told it to`)
    onPid(null)
    // The child found the lock taken: someone has just started this priest by hand.
    if (wasChild && code === USAGE_EXIT && this.isLocked()) return this.adopt(this.connectedPid)
    if (wasChild) onExit(code)
    const hasStopped = isStoppedExit(code) || hasStoppedFile(folder)
    if (hasStopped) onStopped()
    if (!this.restarts || this.isKilled) return
    if (hasStopped) {
      const next = needsLift(folder) ? LIFT_ADVICE : 'start it by hand with --resume'
      const how = `see STOPPED.json and the log in ${folder}, then ${next}`
      logger.error({ event: 'priest stays ended', priest: this.name, code }, `stopped by itself: ${how}`)
      return
    }
    if (this.usageExits >= USAGE_EXITS_MAX) {
      const why = `failed at ${USAGE_EXITS_MAX} starts in a row and is not started again: see its log in ${folder}`
      logger.error({ event: 'priest stays ended', priest: this.name, code }, `${why}, then run "parliament up" again`)
      return
    }
    const ms = Math.min(RESTART_MAX_MS, RESTART_FIRST_MS * 2 ** Math.max(0, this.shortLives - 1))
    this.become({ state: 'pausing', cancel: clock.after(ms, () => this.startAgain()) })
  }

  /**
   * Restarts the priest. No caller could handle an error, so a failure such as a missing folder counts as an immediate
   * exit and is retried.
   */
  private startAgain(): void {
    try {
      this.start()
    } catch (error) {
      this.options.logger.error({ event: 'priest not started', priest: this.name }, `cannot be started: ${error}`)
      this.ended(null, this.options.clock.now())
    }
  }

  private checkLockLater(): () => void {
    return this.options.clock.after(LOCK_CHECK_MS, () => {
      if (this.state.state === 'adopted' && !this.checkEnded()) this.disconnected()
    })
  }

  private become(state: State): void {
    if (this.state.state === 'adopted') this.state.stopChecking()
    if (this.state.state === 'pausing') this.state.cancel()
    this.state = state
  }
}

/** Spawns the process and hands it the lock's descriptor. Node does not pass that on to grandchildren. */
function spawnPriest(folder: string, command: () => readonly string[], lock: number): ChildProcess {
  const descriptors = [lock]
  try {
    const log = withFolder(folder, () => openSync(logFileIn(folder), 'a', 0o600))
    descriptors.push(log)
    return spawn(process.execPath, command(), { detached: true, stdio: ['ignore', log, log, lock], env: childEnv() })
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor)
  }
}

/** Reports whether a priest has left a STOPPED.json, which forbids an automatic restart. */
export const hasStoppedFile = (folder: string): boolean => existsSync(join(folder, 'STOPPED.json'))

/** Reports whether a priest has stopped since its parliament was replaced, which `--resume` does not override. */
export function needsLift(folder: string): boolean {
  try {
    return JSON.parse(readFileSync(join(folder, 'STOPPED.json'), 'utf8')).exit === USAGE_EXIT
  } catch {
    return false
  }
}

export const LIFT_ADVICE =
  'end the other parliament if this one is the right one, and run "parliament up" again with the --lift that the log names'

/** Reports whether any process has this pid. */
export function isProcessRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

export const logFileIn = (folder: string): string => join(folder, LOG_FILE)

/**
 * Returns the last log message of a priest that failed to start: the `msg` of a JSON line, or else the line without the
 * program's name.
 */
export function lastLogMessage(folder: string): string | null {
  const line = linesOf(logFileIn(folder)).at(-1)
  if (line === undefined) return null
  try {
    const json: unknown = JSON.parse(line)
    return typeof json === 'object' && json !== null && 'msg' in json ? String(json.msg).replace(/^ends: /, '') : line
  } catch {
    return line.replace(/^parliament: /, '')
  }
}

function linesOf(path: string): string[] {
  try {
    return readFileSync(path, 'utf8')
      .split('\n')
      .filter((line) => line.trim() !== '')
  } catch {
    return []
  }
}

/** Strips `PARLIAMENT_*` variables, which are meant for god. Priests get all settings as flags. */
const childEnv = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PARLIAMENT_')))
