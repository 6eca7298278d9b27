import { closeSync, openSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import { isatty } from 'node:tty'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Makes unhandled signals exit the process when it is a container's PID 1, which ignores them by default. The exit code
 * is 128 plus the signal's number, as in a shell.
 */
export function endOnSignals(): void {
  if (process.pid !== 1) return
  for (const signal of SIGNALS)
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
}

/**
 * Re-raises `signal` at exit. After Ctrl-C, bash stops a script only if its child died of SIGINT; an exit code means
 * that the child handled it.
 */
export function dieOfSignal(signal: NodeJS.Signals): void {
  process.once('exit', () => process.removeAllListeners(signal).kill(process.pid, signal))
}

/** Whether the terminal in which this process was started is still open. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return false
  }
}

/** Whether the process goes on when its terminal closes. */
let outlivesTerminal = false

/**
 * Returns the flags for Node that let a helper process outlive the terminal if this process does. They take effect once
 * Node has started. A session of its own would also keep Ctrl-C from the helper.
 */
export const helperFlags = (): string[] =>
  outlivesTerminal ? ['--import=data:text/javascript,process.on("SIGHUP",()=>{})'] : []

/**
 * Keeps a process that was started with `nohup` running when its terminal closes. nohup sets SIGHUP to be ignored, but
 * Node resets that at startup. So we infer nohup: there is a terminal, but stdin, stdout and stderr are all redirected.
 */
export function outliveTerminal(): void {
  const usesTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor))
  // On macOS nohup leaves stdin attached, so also check `$_`, which most shells set to the program's name.
  outlivesTerminal = hasTerminal() && (!usesTerminal || basename(process.env._ ?? '') === 'nohup')
  if (outlivesTerminal) process.on('SIGHUP', leaveUnlessTerminalCloses)
}

/** Whether a child may use this process's terminal. Under `nohup` it may not, since a hangup would end the child. */
export const sharesTerminal = (): boolean => hasTerminal() && !outlivesTerminal

/** Whether a signal has told the running command to end. */
let isEnding = false

/**
 * Sends this process SIGTERM, unless it runs under `nohup` and its terminal has closed. It waits briefly first, since
 * the shell may forward SIGHUP before the terminal is gone.
 */
function leaveUnlessTerminalCloses(): void {
  const leave = () => {
    if (!isEnding && (!outlivesTerminal || hasTerminal())) process.kill(process.pid, 'SIGTERM')
  }
  setTimeout(leave, REPEAT_MS).unref()
}

const PARENT_MS = 500
/** Matches an npm script that runs only this program, in the foreground. */
const ONLY_THIS_PROGRAM = /^(?:node )?['"]?(?:[^\s'"]*\/)?(?:parliament|paxon)(?:\.js)?['"]?(?:\s[^&;|]*)?$/

/**
 * Shuts down a process started by npm or npx once npm is killed. npm runs us through a shell, and
 * forwards SIGTERM only to that shell. We get no signal, so we poll until our parent pid changes.
 */
export function leaveWithNpm(): void {
  if (!ONLY_THIS_PROGRAM.test(process.env.npm_lifecycle_script ?? '')) return
  // Keep the priests that this process starts from inheriting this behaviour: they must outlive it.
  delete process.env.npm_lifecycle_script
  const parent = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === parent) return
    clearInterval(timer)
    leaveUnlessTerminalCloses()
  }, PARENT_MS)
  timer.unref()
}

/**
 * A signal repeated within this time is a duplicate: the terminal sends Ctrl-C to every process, and npm forwards it
 * again. A shell does the same with SIGHUP.
 */
export const REPEAT_MS = 500

/**
 * Calls `act` for each signal, with the count so far and its name. Duplicates within `REPEAT_MS` are ignored.
 * @returns a function that stops listening. The listener stays while a duplicate may still arrive, which would
 * otherwise kill the process.
 */
export function onSignals(
  act: (count: number, signal: (typeof SIGNALS)[number]) => void,
  signals: readonly (typeof SIGNALS)[number][] = SIGNALS,
): () => void {
  let count = 0
  const handled = signals.filter((signal) => signal !== 'SIGHUP' || !outlivesTerminal)
  const endings = handled.map((signal) => {
    let lastAt = Number.NEGATIVE_INFINITY
    const listener = () => {
      const now = performance.now()
      if (now - lastAt < REPEAT_MS) return
      lastAt = now
      isEnding = true
      count += 1
      act(count, signal)
    }
    process.on(signal, listener)
    return () => {
      const leftMs = lastAt + REPEAT_MS - performance.now()
      if (leftMs <= 0) process.off(signal, listener)
      else setTimeout(() => process.off(signal, listener), leftMs).unref()
    }
  })
  return () => {
    for (const end of endings) end()
  }
}
