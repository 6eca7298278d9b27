import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import type { Logger } from 'pino'
import { lockForProcess, withFolder } from './folders.js'

/** The pause before a dead priest is started again. It doubles after each short life, up to RESTART_MAX_MS. */
export const RESTART_FIRST_MS = 100
/** The longest pause. A life that was shorter than this counts as short. */
export const RESTART_MAX_MS = 5_000
/** In a priest's folder. The priest rotates it; whatever else its process prints goes there too. */
const LOG_FILE = 'log.jsonl'
/** How often the lock of an adopted priest is checked while that priest is not connected to god. */
const LOCK_CHECK_MS = 100
/** Exit codes of a broken invariant (70) and a failed ledger (74). Another start could do more damage. */
const STOPPED_EXITS: readonly (number | null)[] = [70, 74]
/** Whether a priest with this exit code has stopped for good, until a person starts it with `--resume`. */
export const isStoppedExit = (code: number | null): boolean => STOPPED_EXITS.includes(code)
/** The exit code of wrong use, such as a port that is taken, or another law than the parliament's. */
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
  /** The arguments for node; asked for at each start. */
  readonly command: () => readonly string[]
  /** Whether a process holds a lock of this priest's folder. */
  readonly isLocked: () => boolean
  /** The pid of that process, which may be `known`; null where it is not proved. */
  readonly lockedBy: (known: number | null) => number | null
  /** Whether a priest that dies is started again. */
  readonly restarts: boolean
  readonly clock: Clock
  readonly logger: Logger
  /** The pid has changed. It is null when the priest has ended, and while the pid of an adopted one is unknown. */
  readonly onPid: (pid: number | null) => void
  /** A priest that was started here has ended. The code is null after a signal. */
  readonly onExit: (code: number | null) => void
  /** The priest has stopped by itself and is not started again. Called after onExit. */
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
 * Keeps one priest of the island running, as a process of its own. It has its own process group, so that a signal to
 * god's group, such as Ctrl-C, does not reach it.
 */
export class PriestProcess {
  private readonly options: PriestProcessOptions
  private state: State = { state: 'none' }
  private restarts: boolean
  /** The priest is meant to end, so its end is no warning. */
  private isLeaving = false
  /** Somebody has killed it, and wants it to stay ended until it is brought back. */
  private isKilled = false
  private isFrozen = false
  /** Short lives in a row, however they ended. */
  private shortLives = 0
  /** Short lives in a row that ended with USAGE_EXIT. */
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

  /** Null when it does not run, or is adopted and its pid is unknown. */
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
   * Takes over a priest that runs already.
   * @param recordedPid the pid in `island.json`, used where the lock names none
   */
  adopt(recordedPid: number | null): void {
    const pid = this.options.lockedBy(recordedPid) ?? recordedPid
    const stopChecking = this.connectedPid === null ? this.checkLockLater() : () => {}
    this.become({ state: 'adopted', pid, since: this.options.clock.now(), stopChecking })
    this.options.onPid(pid)
    this.options.logger.info({ event: 'priest adopted', priest: this.name, pid }, 'was already running: adopted')
  }

  /**
   * Starts the priest, or adopts it if it runs already. Does nothing once it is adopted or meant to end.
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
    child.once('close', (code) => this.ended(code, since))
    onPid(child.pid ?? null)
    logger.info({ event: 'priest started', priest: this.name, pid: child.pid }, 'started')
  }

  /**
   * A priest of this name has connected to god. One that was started by hand is adopted, and restarted from then on.
   */
  connected(pid: number): void {
    this.connectedPid = pid
    this.isKilled = false
    if (this.state.state === 'none' && !this.isLeaving && this.isLocked()) return this.adopt(pid)
    if (this.state.state !== 'adopted') return
    this.become({ ...this.state, pid, stopChecking: () => {} })
    this.options.onPid(pid)
  }

  /** The connection to god has ended. */
  disconnected(): void {
    this.connectedPid = null
    if (this.state.state === 'adopted') this.become({ ...this.state, stopChecking: this.checkLockLater() })
  }

  /** From now on the priest is not started again once it has ended. */
  stopRestarting(): void {
    // A frozen process would not hear that it is to leave.
    if (this.isFrozen) this.signal('SIGCONT')
    this.isLeaving = true
    this.restarts = false
    if (this.state.state === 'pausing') this.become({ state: 'none' })
  }

  /** Kills the priest, which then stays ended until {@link bringBack}. */
  kill(): void {
    this.isKilled = true
    if (this.state.state === 'pausing') this.become({ state: 'none' })
    this.signal('SIGKILL')
  }

  /** Ends what freezing and {@link kill} have done. */
  bringBack(): void {
    this.isKilled = false
    // Also if an earlier god has frozen it.
    this.signal('SIGCONT')
    if (this.state.state === 'pausing') this.become({ state: 'none' })
    if (this.state.state === 'none') this.startAgain()
  }

  /**
   * Sends a signal if the priest runs. An adopted one gets it only while it is proved to hold its lock: otherwise the
   * pid may belong to another process.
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

  /** Checks an adopted priest by its lock. @returns whether the priest has ended */
  checkEnded(): boolean {
    if (this.state.state === 'adopted' && !this.isLocked()) this.ended(null, this.state.since)
    return !this.isAlive
  }

  /**
   * False also where the folder cannot be read, as on a failed disk: no priest can write a ledger there. Only `start`
   * must know for certain, and asks the option itself.
   */
  private isLocked(): boolean {
    try {
      return this.options.isLocked()
    } catch (error) {
      this.options.logger.warn({ event: 'not looked at', priest: this.name }, `cannot be looked at: ${error}`)
      return false
    }
  }

  private ended(code: number | null, since: number): void {
    const { clock, logger, folder, onPid, onExit, onStopped } = this.options
    const wasChild = this.state.state === 'child'
    this.isFrozen = false
    const isShort = clock.now() - since < RESTART_MAX_MS
    this.shortLives = isShort ? this.shortLives + 1 : 0
    this.usageExits = isShort && code === USAGE_EXIT ? this.usageExits + 1 : 0
    this.become({ state: 'none' })
    const fields = { event: 'priest ended', priest: this.name, code }
    if (this.isLeaving || this.isKilled) logger.info(fields, 'ended')
    else logger.warn(fields, 'ended although nobody told it to')
    onPid(null)
    // Our process found the lock taken: a person has just started this priest.
    if (wasChild && code === USAGE_EXIT && this.isLocked()) return this.adopt(this.connectedPid)
    if (wasChild) onExit(code)
    const hasStopped = isStoppedExit(code) || hasStoppedFile(folder)
    if (hasStopped) onStopped()
    if (!this.restarts || this.isKilled) return
    if (hasStopped) {
      const how = `see STOPPED.json and the log in ${folder}, then start it by hand with --resume`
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
   * No caller could handle an error here. A folder that is gone for a while is tried again, like a process that ends at
   * once.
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

/** Starts the process, and leaves the descriptor of the lock to it. Node does not pass it on to further processes. */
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

/** Whether a priest has left a STOPPED.json, which says that it must not simply be started again. */
export const hasStoppedFile = (folder: string): boolean => existsSync(join(folder, 'STOPPED.json'))

/** Whether a process with this pid exists, whatever it is. */
export function isProcessRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/** The log of the priest that lives in this folder. */
export const logFileIn = (folder: string): string => join(folder, LOG_FILE)

/**
 * The last message in the log of a priest that did not start: the reason in a JSON line, else the line without the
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

/** Settings of god's own command must not reach the priests: each gets all of its settings as flags. */
const childEnv = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PARLIAMENT_')))
