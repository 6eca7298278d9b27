import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { asErrno, isTemporaryError, replaceFile } from '@paxon/ledger'
import { fileJson, ParliamentError } from '@paxon/wire'

/** Exit code of a priest that was started with wrong options. */
export const EXIT_USAGE = 2
/** Exit codes of a priest that must not simply be started again. */
export const EXIT_INVARIANT = 70
export const EXIT_LEDGER = 74

/** The promise {@link Priest.done}, and what settles it. */
export class Completion {
  readonly done: Promise<void>
  resolve: () => void = () => {}
  reject: (error: unknown) => void = () => {}

  constructor() {
    this.done = new Promise((resolve, reject) => {
      this.resolve = resolve
      this.reject = reject
    })
    // An unhandled rejection would end the program. If it does not look at `done`, it looks at enter() or at the log.
    this.done.catch(() => {})
  }
}

export type StopReason = readonly [exit: number, code: 'LEDGER_FAILED' | 'INVARIANT_BROKEN', why: string]

/**
 * How a priest stops because of an error: its ledger has failed, or else an invariant does not hold or the law threw.
 */
export const stopReasonOf = (error: Error): StopReason =>
  error instanceof ParliamentError && error.code === 'LEDGER_FAILED'
    ? [EXIT_LEDGER, 'LEDGER_FAILED', error.message]
    : [EXIT_INVARIANT, 'INVARIANT_BROKEN', withCauses(error)]

/**
 * How a priest stops that could not enter. Null where it may simply be started again: after wrong use, and when the
 * process had no file descriptor or memory left for the moment.
 */
export function stopReasonAtEntry(error: unknown): StopReason | null {
  const isWrongUse =
    error instanceof ParliamentError && error.code !== 'LEDGER_FAILED' && error.code !== 'INVARIANT_BROKEN'
  return isWrongUse || isTemporaryError(error) ? null : stopReasonOf(asErrno(error))
}

/** The stacks of an error and of its causes. An error that the user's law threw is the cause of ours. */
function withCauses({ stack, message, cause }: Error): string {
  const text = stack ?? message
  if (cause === undefined) return text
  return `${text}\ncaused by ${cause instanceof Error ? withCauses(cause) : String(cause)}`
}

const FILE = 'STOPPED.json'

export interface Stopped {
  readonly exit: number
  readonly why: string
}

/**
 * The note of a priest that has stopped by itself. While it is there, the priest starts only when it is told to
 * (`resume`).
 */
export interface StoppedNote {
  /** @throws ParliamentError USAGE: it cannot be read for now, for example because no file descriptor is left */
  read(): Stopped | null
  leave(stopped: Stopped): void
  remove(): void
}

/** A note in memory, for priests in tests and in the simulator. */
export class MemoryNote implements StoppedNote {
  stopped: Stopped | null = null

  read(): Stopped | null {
    return this.stopped
  }

  leave(stopped: Stopped): void {
    this.stopped = stopped
  }

  remove(): void {
    this.stopped = null
  }
}

/** The note as `STOPPED.json` in the priest's folder. */
export function stoppedFile(folder: string): StoppedNote {
  const path = join(folder, FILE)
  return {
    read() {
      let bytes: Uint8Array
      try {
        bytes = readFileSync(path)
      } catch (error) {
        if (isTemporaryError(error)) throw temporarilyUnreadable(asErrno(error))
        return isMissing(error) ? null : UNREADABLE
      }
      return parse(bytes)
    },
    leave(stopped) {
      try {
        mkdirSync(folder, { recursive: true, mode: 0o700 })
        // A note that a full disk cut short would be read as another exit code, and an earlier note still holds.
        replaceFile(path, `${JSON.stringify(stopped)}\n`, 'written')
      } catch {
        // The disk may be what has failed. Then only the exit code says that the priest has stopped.
      }
    },
    remove: () => rmSync(path, { force: true, recursive: true }),
  }
}

/** Inside jest, errors of the file system are not `instanceof Error`. */
const isMissing = (error: unknown): boolean =>
  typeof error === 'object' && error !== null && 'code' in error && ['ENOENT', 'ENOTDIR'].includes(String(error.code))

const temporarilyUnreadable = ({ message }: Error): ParliamentError =>
  new ParliamentError(
    'USAGE',
    `there is no file descriptor, or no memory, left to read ${FILE} with (${message}): free some, or see ulimit -n, and start it again`,
  )

const UNREADABLE: Stopped = { exit: EXIT_INVARIANT, why: `${FILE} cannot be read` }

/** A note that makes no sense still says that the priest must not start. */
function parse(bytes: Uint8Array): Stopped {
  try {
    const json = fileJson(bytes)
    if (typeof json === 'object' && json !== null && 'exit' in json && 'why' in json) {
      return { exit: Number(json.exit), why: String(json.why) }
    }
  } catch {
    // No JSON: the same as JSON without these fields.
  }
  return UNREADABLE
}

/** A note has kept the priest from starting. Unlike the error that stopped it, this one says what to do. */
export class StoppedBeforeError extends ParliamentError {
  constructor({ exit, why }: Stopped) {
    const code = exit === EXIT_LEDGER ? 'LEDGER_FAILED' : 'INVARIANT_BROKEN'
    super(code, `this priest stopped before: ${why}; find out why, then start it with the option \`resume\``)
  }
}
