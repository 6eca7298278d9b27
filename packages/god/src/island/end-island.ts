import { resolve } from 'node:path'
import type { Clock } from '@paxon/messenger'
import { checkOptionsOf, commandLine, ParliamentError } from '@paxon/wire'
import { commandGod } from '../command-god.ts'
import { waitUntil } from '../wait.ts'
import { hasGod, pidOfGod } from './folders.ts'
import { ISLAND_OPTIONS, Island, type IslandOptions } from './island.ts'
import { readIsland } from './island-file.ts'

/**
 * The default deadline for stopping all priests. It covers 3 s for a graceful exit, the time to kill those that remain,
 * and extra waits if no god is running.
 */
const DEADLINE_MS = 10_000
/** The longest interval between a priest's attempts to reconnect to god. */
const RECONNECT_MS = 1_600
const POLL_MS = 10

export interface EndIslandOptions extends Omit<IslandOptions, 'size' | 'port' | 'restarts' | 'launch'> {
  /** How long to wait, in ms; default 10,000. A shutdown in progress continues after the deadline. */
  readonly deadlineMs?: number | undefined
}

/**
 * Stops all priests of an island, and its god if one is running, like `parliament down`. Resolves once their locks are
 * free.
 * @throws ParliamentError USAGE if there is no island; WRONG_SECRET; UNREACHABLE or OUTCOME_UNKNOWN if not all have
 * exited
 */
export async function endIsland(given: EndIslandOptions): Promise<void> {
  checkOptionsOf('endIsland', given, { ...ISLAND_OPTIONS, deadlineMs: true })
  const { deadlineMs = DEADLINE_MS, ...options } = given
  const { disk, network, clock, randomHex, secret } = options
  const endMs = clock.now() + deadlineMs
  const dir = resolve(options.dir)
  const record = readIsland(dir)
  if (record === null)
    throw new ParliamentError(
      'USAGE',
      `there is no parliament in ${dir}: name the folder that it was started in with --dir, or the address of its god, such as --god ws://127.0.0.1:4700`,
    )
  if (!hasGod(disk, dir)) {
    const island = new Island({ ...options, size: null, port: null, restarts: false, launch: null })
    const late = `not all in ${dir} had ended within ${deadlineMs} ms: see "${commandLine('status', [], { dir })}", or run "${commandLine('down', [], { dir })}" again`
    return await withDeadline(island.endAll(RECONNECT_MS), clock, deadlineMs, late)
  }
  try {
    await commandGod({ network, clock, randomHex, secret, url: record.god, command: 'down', deadlineMs })
  } catch (error) {
    throw hasGod(disk, dir) ? explainHungGod(error, dir) : error
  }
  if (await waitUntil(clock, endMs - clock.now(), POLL_MS, () => !hasGod(disk, dir))) return
  throw new ParliamentError(
    'OUTCOME_UNKNOWN',
    `the priests in ${dir} have ended, and god has not: see process ${record.pid}`,
  )
}

/**
 * Improves the UNREACHABLE error when god's process exists but hangs. The usual message advises starting god, which
 * fails while that process holds the folder's lock.
 */
function explainHungGod(error: unknown, dir: string): unknown {
  const pid = pidOfGod(dir)
  if (pid === null || !(error instanceof ParliamentError && error.code === 'UNREACHABLE')) return error
  const how = `"kill -CONT ${pid}" resumes it if Ctrl-Z has stopped it, "kill -KILL ${pid}" ends it; then down again`
  return new ParliamentError('UNREACHABLE', `god in ${dir} is running and does not answer: ${how}`, 'none', {
    cause: error,
  })
}

/**
 * Stops waiting for work that cannot be cancelled.
 * @throws ParliamentError OUTCOME_UNKNOWN with this message, after the deadline
 */
async function withDeadline<T>(work: Promise<T>, clock: Clock, deadlineMs: number, message: string): Promise<T> {
  let cancel = () => {}
  const late = new Promise<never>((_, reject) => {
    cancel = clock.after(deadlineMs, () => reject(new ParliamentError('OUTCOME_UNKNOWN', message)))
  })
  return await Promise.race([work, late]).finally(() => cancel())
}
