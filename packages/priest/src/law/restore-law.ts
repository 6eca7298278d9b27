import { type LawExecutor, NewerLevelError } from '@paxon/law'
import { isTemporaryError, type Ledger, type SnapshotInfo } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import type { Log } from '../logging/log.js'

/**
 * The first decrees were cut from the ledger, and none of its snapshots can be read. The priest has to fetch one from
 * others before its law can start.
 */
export class NoSnapshotError extends Error {
  override readonly name = 'NoSnapshotError'
}

export interface RestoreOptions {
  readonly ledger: Pick<Ledger, 'snapshots' | 'keptFrom' | 'notes'>
  readonly executor: LawExecutor
  /** A snapshot of the executor from before it applied any decree. */
  readonly firstState: Uint8Array
  /** The last decree that the law may have carried out afterwards. */
  readonly upTo: number
  readonly log: Log
}

/** How much of a snapshot is read at once. */
const READ_BYTES = 4 * 1024 * 1024

/**
 * Puts the law to the state of the newest agreed snapshot, or to its first state where there is none. The decrees that
 * follow are in the ledger. Calls back in the same turn where no snapshot has to be read.
 */
export function restoreLaw(options: RestoreOptions, done: (error: Error | null) => void): void {
  const { ledger, executor, firstState, upTo, log } = options
  const { snapshots, keptFrom } = ledger
  const restore = (state: Uint8Array) =>
    errorOf(() => {
      executor.restore(state)
      ledger.notes.goOnFrom(executor)
    })
  const newest = snapshots.all.filter(({ agreed, number }) => agreed && number <= upTo).at(-1)
  if (newest === undefined) {
    if (keptFrom > 1) return done(new NoSnapshotError())
    return done(restore(firstState))
  }
  const { number } = newest
  readSnapshot(ledger, newest, (bytes, unreadable) => {
    if (bytes === null) {
      if (isTemporaryError(unreadable?.cause)) return done(unreadable)
      const why = unreadable?.message ?? 'it ends too early'
      log.warn(
        { event: 'snapshot unreadable', number, why },
        `cannot read the snapshot of the law as of decree ${number}, and uses an older one: ${why}`,
      )
      snapshots.remove(number)
      return restoreLaw(options, done)
    }
    const error = restore(bytes)
    // A majority has these bytes, so it is not the disk that has made them unreadable.
    done(error === null || error instanceof NewerLevelError ? error : cannotRestore(number, error))
  })
}

const cannotRestore = (number: number, cause: Error): ParliamentError =>
  new ParliamentError(
    'INVARIANT_BROKEN',
    `the law cannot restore its own snapshot as of decree ${number} (${cause.message}): what snapshot() gives, restore() must take`,
    undefined,
    { cause },
  )

function readSnapshot(
  ledger: RestoreOptions['ledger'],
  { number, bytes: length }: SnapshotInfo,
  done: (bytes: Uint8Array | null, error: ParliamentError | null) => void,
): void {
  const all = new Uint8Array(length)
  const readOn = (at: number): void => {
    if (at === length) return done(all, null)
    ledger.snapshots.read(number, at, READ_BYTES, (bytes, error) => {
      if (bytes === null || bytes.length === 0 || at + bytes.length > length) return done(null, error)
      all.set(bytes, at)
      readOn(at + bytes.length)
    })
  }
  readOn(0)
}

/** @returns what was thrown; null if nothing was */
export function errorOf(act: () => void): Error | null {
  try {
    act()
    return null
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error))
  }
}
