import { type LawExecutor, NewerLevelError } from '@paxon/law'
import { isTemporaryError, type Ledger } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import type { Log } from '../logging/log.ts'

/**
 * The ledger's first decrees were truncated, and none of its snapshots is readable. The priest must fetch one from a
 * peer before its law can start.
 */
export class NoSnapshotError extends Error {
  override readonly name = 'NoSnapshotError'
}

export interface RestoreOptions {
  readonly ledger: Pick<Ledger, 'snapshots' | 'keptFrom' | 'notes'>
  readonly executor: LawExecutor
  /** A snapshot of the executor from before it applied any decree. */
  readonly firstState: Uint8Array
  /** No snapshot of a later decree is restored. */
  readonly upTo: number
  readonly log: Log
  /** Returning false cancels the restore without a callback. */
  readonly isWanted: () => boolean
  /** Reports how many bytes of the snapshot have been read. */
  readonly onRead: (bytes: number, of: number) => void
  /** Gets the snapshot from which a user-defined law was just restored. */
  readonly onRestored?: (snapshot: Uint8Array) => void
}

/**
 * Restores the law from the newest snapshot that a majority shares, or to its initial state if there is none. The event
 * loop runs between chunks, and the law is unchanged until the last one is read. Calls `done` synchronously if no
 * snapshot has to be read.
 */
export function restoreLaw(options: RestoreOptions, done: (error: Error | null) => void): void {
  const { ledger, executor, firstState, upTo, log, isWanted, onRead } = options
  const { snapshots, keptFrom } = ledger
  const end = (replaceState: () => void) =>
    errorOf(() => {
      replaceState()
      ledger.notes.goOnFrom(executor)
    })
  const newest = snapshots.all.filter(({ agreed, number }) => agreed && number <= upTo).at(-1)
  if (newest === undefined) return done(keptFrom > 1 ? new NoSnapshotError() : end(() => executor.restore(firstState)))

  const { number, bytes: length } = newest
  const restoring = executor.restoreInPieces(length, options.onRestored)
  // A majority has the same snapshot, so blame a failure on the law's `restore`, not on the disk.
  const ended = (error: Error | null) =>
    done(error === null || error instanceof NewerLevelError ? error : cannotRestore(number, error))
  const useOlder = (unreadable: ParliamentError | null): void => {
    if (isTemporaryError(unreadable?.cause)) return done(unreadable)
    const why = unreadable?.message ?? 'it ends too early'
    log.warn(
      { event: 'snapshot unreadable', number, why },
      `cannot read the snapshot of the law as of decree ${number}, and uses an older one: ${why}`,
    )
    snapshots.remove(number, unreadable)
    restoreLaw(options, done)
  }
  const readOn = (at: number): void => {
    onRead(at, length)
    if (at === length) return ended(end(() => restoring.finish()))
    snapshots.lend(number, at, length - at, (piece, unreadable) => {
      if (!isWanted()) return
      if (piece === null || piece.length === 0) return useOlder(unreadable)
      const error = errorOf(() => restoring.add(piece))
      if (error === null) readOn(at + piece.length)
      else ended(error)
    })
  }
  readOn(0)
}

const cannotRestore = (number: number, cause: Error): ParliamentError =>
  new ParliamentError(
    'INVARIANT_BROKEN',
    `the law cannot restore its own snapshot as of decree ${number} (${cause.message}): restore() must accept what snapshot() returns`,
    undefined,
    { cause },
  )

/** @returns what was thrown; null if nothing was */
export function errorOf(act: () => void): Error | null {
  try {
    act()
    return null
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error))
  }
}
