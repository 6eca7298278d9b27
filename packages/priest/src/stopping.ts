import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { asErrno, errorCode, isTemporaryError, replaceFile } from '@paxon/ledger'
import { fileJson, ParliamentError } from '@paxon/wire'

/** Exit code of a priest that was started with wrong options. */
export const EXIT_USAGE = 2
/** Exit codes after which a priest must not be restarted without investigation. */
export const EXIT_INVARIANT = 70
export const EXIT_LEDGER = 74

export type StopReason = readonly [exit: number, code: 'LEDGER_FAILED' | 'INVARIANT_BROKEN', why: string]

/** Classifies a fatal error: a ledger failure, or else a broken invariant, which includes an exception from the law. */
export const stopReasonOf = (error: Error): StopReason =>
  error instanceof ParliamentError && error.code === 'LEDGER_FAILED'
    ? [EXIT_LEDGER, 'LEDGER_FAILED', error.message]
    : [EXIT_INVARIANT, 'INVARIANT_BROKEN', withCauses(error)]

/**
 * Classifies an error from `enter`. Returns null if a plain restart is fine: after a usage error, or a temporary lack
 * of file descriptors or memory.
 */
export function stopReasonAtEntry(error: unknown): StopReason | null {
  const isWrongUse =
    error instanceof ParliamentError && error.code !== 'LEDGER_FAILED' && error.code !== 'INVARIANT_BROKEN'
  return isWrongUse || isTemporaryError(error) ? null : stopReasonOf(asErrno(error))
}

/**
 * Describes a failed write or fsync of the ledger. After an I/O error, the file system may be read-only, so that the
 * ledger could not record the failure. Only a reboot then explains its torn last batch to the next start.
 */
export function unwritableLedgerText(error: NodeJS.ErrnoException): string {
  const text = `the ledger cannot be written: ${error.message}`
  if (error.code !== 'EIO' && error.code !== 'EROFS') return text
  return `${text}; reboot this machine before you start the priest again, since after a mere remount it may lose its vote`
}

/** Returns the stack traces of an error and its causes, which include any exception from a user-defined law. */
function withCauses({ stack, message, cause }: Error): string {
  const text = stack ?? message
  if (cause === undefined) return text
  return `${text}\ncaused by ${cause instanceof Error ? withCauses(cause) : String(cause)}`
}

const FILE = 'STOPPED.json'

export interface Stopped {
  readonly exit: number
  readonly why: string
  /** If the folder's parliament was replaced, or the folder is a clone: the id for the option `lift`. */
  readonly id?: string
  /** If the folder is a clone: the state of its ledger. The stop is void once the ledger is a newer one. */
  readonly ledger?: string
}

/** Records why a priest has stopped itself. While the note exists, a start needs the option `resume` or `lift`. */
export interface StoppedNote {
  /**
   * @throws ParliamentError USAGE: the note is temporarily unreadable, for example because no file descriptor is left
   */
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
        // `resume` overrides a failure, so a failure must not replace a stop that needs `lift`.
        if (stopped.exit !== EXIT_USAGE && this.read()?.exit === EXIT_USAGE) return
        // Replace the file atomically. Otherwise a full disk could destroy an earlier note, and leave a truncated one
        // that is read with the wrong exit code.
        replaceFile(path, `${JSON.stringify(stopped)}\n`, 'written')
      } catch {
        // The disk may be what has failed, and only the exit code then reports the stop. A folder that has vanished is
        // not made again, since `mv` would put the moved one inside it.
      }
    },
    remove: () => rmSync(path, { force: true, recursive: true }),
  }
}

/** Avoids `instanceof Error`, which is false for file system errors inside jest. */
const isMissing = (error: unknown): boolean => ['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '')

const temporarilyUnreadable = ({ message }: Error): ParliamentError =>
  new ParliamentError(
    'USAGE',
    `there is no file descriptor, or no memory, left to read ${FILE} with (${message}): free some, or see ulimit -n, and start it again`,
  )

const UNREADABLE: Stopped = { exit: EXIT_INVARIANT, why: `${FILE} cannot be read` }

/** Parses STOPPED.json. A malformed file still prevents the priest from starting. */
function parse(bytes: Uint8Array): Stopped {
  try {
    const json = fileJson(bytes)
    if (typeof json === 'object' && json !== null && 'exit' in json && 'why' in json) {
      return {
        exit: Number(json.exit),
        why: String(json.why),
        ...('id' in json && { id: String(json.id) }),
        ...('ledger' in json && { ledger: String(json.ledger) }),
      }
    }
  } catch {
    // Treat invalid JSON like JSON without these fields.
  }
  return UNREADABLE
}

/** Thrown when STOPPED.json prevents a start. Its message repeats the original failure and says what to do. */
export class StoppedBeforeError extends ParliamentError {
  constructor({ exit, why }: Stopped) {
    // A note with `EXIT_USAGE` has its own advice.
    const code = exit === EXIT_USAGE ? 'USAGE' : exit === EXIT_LEDGER ? 'LEDGER_FAILED' : 'INVARIANT_BROKEN'
    const advice = code === 'USAGE' ? '' : '; find out why, then start it with the option `resume`'
    super(code, `this priest stopped before: ${why}${advice}`)
  }
}
