import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { signal } from './machine.js'

const READY_MS = 60_000
/** The time that the priests have to leave before `up` is killed. */
const LEAVE_MS = 10_000

/**
 * Starts `parliament up` at free ports.
 *
 * @param {readonly string[]} command the program that runs the command line, and its first arguments
 * @param {string} dir the island's folder
 * @param {readonly string[]} flags further flags of `up`
 * @param {import('node:child_process').SpawnOptions} options with `detached`, `end` signals the whole process group as
 *   Ctrl-C does. That is for npx, which ends at once and leaves the program that it runs.
 */
export function startUp([program, ...args], dir, flags = [], options = {}) {
  const words = [...args, 'up', '--json', '--dir', dir, '--port', '0', ...flags]
  const up = spawn(program, words, { stdio: ['ignore', 'pipe', 'inherit'], ...options })
  let log = ''
  up.stderr?.on('data', (text) => (log += text))
  // The program behind npx keeps stdout open until it has ended too.
  const ended = once(up, options.detached ? 'close' : 'exit')
  const kill = (name) => (options.detached ? signal(-up.pid, name) : up.kill(name))
  const first = once(createInterface({ input: up.stdout }), 'line', { signal: AbortSignal.timeout(READY_MS) })
  const said = Promise.race([first, ended.then(([code]) => [`nothing, and ended with ${code}`])]).catch(() => [
    `nothing within ${READY_MS / 1000} s`,
  ])

  async function end() {
    kill(options.detached ? 'SIGINT' : 'SIGTERM')
    const late = setTimeout(kill, LEAVE_MS, 'SIGKILL')
    await ended.finally(() => clearTimeout(late))
  }

  /** Ends `up` unless it gets ready. @returns {Promise<{ name: string, url: string, pid: number }[]>} the priests */
  async function ready() {
    const [line] = await said
    if (line.includes('"event":"ready"')) return JSON.parse(line).priests
    await end()
    throw new Error(`\`parliament up\` did not start. It printed ${line}\n${log}`)
  }

  return { ready, end }
}
