import { closeSync, openSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import { isatty } from 'node:tty'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/**
 * Lets signals end the process as long as no command handles them. The first process of a container needs this, since
 * signals do nothing there by default. The exit code is 128 plus the number of the signal, as in a shell.
 */
export function endOnSignals(): void {
  if (process.pid !== 1) return
  for (const signal of SIGNALS)
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
}

/**
 * Lets the process die of a signal instead of exiting. After Ctrl-C, bash ends a script only if its child has died of
 * SIGINT: an exit code says that the child has handled it.
 */
export function dieOfSignal(signal: NodeJS.Signals): void {
  process.once('exit', () => process.removeAllListeners(signal).kill(process.pid, signal))
}

/** Whether the terminal in which this process was started is still open. */
export function hasTerminal(): boolean {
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
 * Lets a process that was started with `nohup` go on when its terminal closes. Node handles SIGHUP again that nohup had
 * it ignore, and cannot tell that it was ignored. But nohup leaves no terminal to read from or to write to.
 */
export function outliveTerminal(): void {
  const usesTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor))
  // On macOS nohup leaves stdin as it is, so the name that most shells pass on counts too.
  outlivesTerminal = hasTerminal() && (!usesTerminal || basename(process.env._ ?? '') === 'nohup')
  if (outlivesTerminal) process.on('SIGHUP', leaveUnlessTerminalCloses)
}

/** Whether a signal has told the running command to end. */
let isEnding = false

/** Waits a little, since the shell may pass a hangup on before the terminal is gone. */
function leaveUnlessTerminalCloses(): void {
  const leave = () => {
    if (!isEnding && (!outlivesTerminal || hasTerminal())) process.kill(process.pid, 'SIGTERM')
  }
  setTimeout(leave, REPEAT_MS).unref()
}

const PARENT_MS = 500
/** A script of npm that is nothing but this program, and does not run it in the background. */
const ONLY_THIS_PROGRAM = /^(?:node )?['"]?(?:[^\s'"]*\/)?(?:parliament|paxon)(?:\.js)?['"]?(?:\s[^&;|]*)?$/

/**
 * Lets a process that npm has started (`npx parliament up`) leave once npm was killed. npm runs programs by a shell and
 * passes SIGTERM on to that shell only, which dies of it.
 */
export function leaveWithNpm(): void {
  if (!ONLY_THIS_PROGRAM.test(process.env.npm_lifecycle_script ?? '')) return
  // Priests that this process starts have to outlive it.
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
 * After Ctrl-C the terminal signals every process, and npm then forwards the signal to its child, which gets it twice.
 * A shell does the same with a hangup. The second signal comes within this time.
 */
export const REPEAT_MS = 500

/**
 * Calls back for each signal, with the number of signals so far and its name. The same signal again within REPEAT_MS
 * does not count.
 * @returns stops listening. If a repeated signal may still come, the listener stays until that time is over, so that
 * the signal does not end the program.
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
