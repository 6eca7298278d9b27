import { createHash } from 'node:crypto'
import { resolve } from 'node:path'
import {
  BrokenLawError,
  type Change,
  KeyValueLaw,
  LawExecutor,
  NewerLevelError,
  type Restoring,
  type StoredKey,
} from '@paxon/law'
import {
  type BackupHead,
  type Cause,
  causeOf,
  type Disk,
  isFileError,
  type LedgerReading,
  readSnapshot,
  snapshotsIn,
} from '@paxon/ledger'
import type { Founding } from '@paxon/synod'
import { definedOf, ParliamentError } from '@paxon/wire'
import { look, openArchive } from '../folders.ts'
import { type Deletion, Deletions } from './deletions.ts'

/** What a decree did to a key. */
export interface PastChange extends Cause {
  readonly decree: number
  readonly key: string
  /** Null for a deletion. */
  readonly value: string | null
  /** The time that the key had left after this change, if it has a time to live. */
  readonly ttlMs?: number
  /** The lease that the key is attached to, if any. */
  readonly lease?: number
  /** The value that this change replaced, if that was written before the available history begins. */
  readonly previous?: { readonly value: string; readonly version: number }
}

type OnLoaded = (bytes: number, of: number) => void

/** `advance` yields after this many decrees or bytes, which bounds the memory for collected changes. */
const STEP_DECREES = 256
const STEP_BYTES = 256 * 1024

/**
 * Reconstructs past states of the key-value store by replaying a ledger, as a priest does at startup. It holds one
 * state at a time, and can only move forward.
 */
export class PastStore {
  private readonly law = new KeyValueLaw()
  private readonly deletions = new Deletions()
  private readonly executor: LawExecutor
  /** The folder or file, for error messages. */
  private readonly source: string
  private readonly reading: LedgerReading | null
  /** The first decree whose changes are known. The state before it is known too. */
  from = 1
  /** The last decree that is known to have passed; `from - 1` if only one state is known. */
  to = 0

  /**
   * Opens a priest's folder at the oldest state that it has. The priest may be running.
   * @param isArchive accept a ledger that is behind its snapshots, since it will never catch up
   * @param onLoaded progress callback: bytes of that state loaded so far, and in total
   * @throws ParliamentError USAGE or LEDGER_FAILED
   */
  static ofFolder(disk: Disk, folder: string, isArchive = false, onLoaded?: OnLoaded): PastStore {
    const reading = openArchive(disk, folder)
    const { founding, doubted, agreed, writtenTo } = reading.durableState
    const [refused] = reading.refused
    if (refused !== undefined)
      throw new ParliamentError('USAGE', `${folder} cannot be read (${refused.why}): run this as the priest's user`)
    const doubt = (reading.endsEarly ? null : reading.doubt) ?? (doubted === reading.earlierDoubt ? null : doubted)
    if (doubt !== null) throw unusable(folder, `is damaged or in doubt (${doubt})`)
    if (founding === null) throw unusable(folder, 'belongs to no parliament yet')
    requireKeys(folder, founding.law)
    // Only priests with a custom law record digests.
    if (agreed.digest !== null) throw ownLaw(folder, 'it only has the name of the built-in one')
    if (writtenTo === 0 && !founding.roll.some(({ birth }) => birth === reading.me?.birth))
      throw unusable(folder, 'has no decrees, since its priest has not caught up yet')
    const saved = reading.snapshots.at(-1)?.number ?? 0
    // A snapshot beyond the ledger's end suggests missing decrees. But a running priest may have saved it just after
    // the ledger was read, so reread the ledger before failing.
    if (!isArchive && saved > lastIn(reading) && saved > lastIn(openArchive(disk, folder)))
      throw unusable(
        folder,
        `lacks the decrees ${writtenTo + 1} to ${saved}, which its last snapshot includes`,
        'try again if the priest is catching up, or ',
      )
    const store = new PastStore(folder, founding, reading)
    if (reading.keptFrom > 1) store.load(oldestSnapshot(disk, folder, reading), onLoaded)
    return store.beginningHere()
  }

  /** Names the missing page if the folder lacks its newest one, and so the latest writes; otherwise null. */
  get missingEnd(): string | null {
    return this.reading?.doubt ?? null
  }

  /**
   * Loads the single state in a backup.
   *
   * @throws ParliamentError USAGE or LEDGER_FAILED, and what `snapshot` throws
   */
  static async ofBackup(file: string, head: BackupHead, snapshot: AsyncIterable<Uint8Array>): Promise<PastStore> {
    requireKeys(file, head.law)
    const store = new PastStore(file, { roll: [], alpha: head.alpha, format: head.level }, null)
    let restoring: Restoring | undefined
    const failures: unknown[] = []
    const attempt = (step: (restoring: Restoring) => void) => {
      try {
        restoring ??= store.executor.restoreInPieces(head.bytes)
        if (failures.length === 0) step(restoring)
      } catch (error) {
        failures.push(error)
      }
    }
    // Keep reading after a failure: the likely cause is damage, which is only detected at the end of the backup.
    for await (const piece of snapshot) attempt((restoring) => restoring.add(piece))
    attempt((restoring) => restoring.finish())
    if (failures.length > 0) throw store.explained(failures[0])
    return store.beginningHere()
  }

  private constructor(
    source: string,
    { roll, alpha, format }: Pick<Founding, 'roll' | 'alpha' | 'format'>,
    reading: LedgerReading | null,
  ) {
    this.source = source
    this.reading = reading
    this.executor = new LawExecutor(this.law, { seats: roll, alpha, level: format })
  }

  private load(snapshot: Uint8Array, onLoaded?: OnLoaded): void {
    try {
      const restoring = this.executor.restoreInPieces(snapshot.length)
      for (let at = 0; at < snapshot.length; at += STEP_BYTES) {
        restoring.add(snapshot.subarray(at, at + STEP_BYTES))
        onLoaded?.(Math.min(at + STEP_BYTES, snapshot.length), snapshot.length)
      }
      restoring.finish()
    } catch (error) {
      throw this.explained(error)
    }
  }

  private beginningHere(): this {
    this.from = this.decree + 1
    this.to = Math.max(this.decree, this.reading?.durableState.writtenTo ?? 0)
    return this
  }

  /** Whether the ledger mentions decrees after {@link to}, which may have been acknowledged to a client. */
  get hasLater(): boolean {
    return this.reading !== null && lastIn(this.reading) > this.to
  }

  /** The last decree applied to the current state. */
  get decree(): number {
    return this.executor.number
  }

  /** Returns the current keys with `prefix`, in the order of `list`. */
  keys(prefix: string): Iterable<StoredKey> {
    return this.law.storedKeys(prefix, this.executor.time)
  }

  /**
   * Replays up to decree `to` in short steps. Each step yields its changes to the keys that `isWanted` selects.
   * @throws ParliamentError LEDGER_FAILED if a decree on the way cannot be read
   */
  *advance(
    to: number,
    isWanted: ((key: string) => boolean) | null = null,
  ): Generator<readonly PastChange[], undefined> {
    if (this.decree >= to) return
    const changed: Change[] = []
    this.law.onChanges = isWanted && ((_, changes) => changed.push(...changes))
    this.law.tellsLocks = false
    const replaced = new Map<string, NonNullable<PastChange['previous']>>()
    this.law.onReplacing =
      isWanted && ((key, value, version) => version < this.from && replaced.set(key, { value, version }))
    const step: PastChange[] = []
    let bytes = 0
    try {
      for (const { number, decree, passed } of this.reading?.decrees() ?? []) {
        if (number <= this.decree) continue
        if (number > this.decree + 1 || !passed) break
        if (replaced.size > 0) replaced.clear()
        const outcome = this.executor.apply(number, decree)
        if (outcome.kind === 'save') this.compareWithSnapshot()
        this.deletions.carriedOut(number, decree, outcome)
        let cause: Cause | undefined
        for (const change of changed.splice(0)) {
          if (!('key' in change && isWanted?.(change.key))) continue
          cause ??= causeOf(decree, this.executor.level)
          const { time, who, operation } = cause
          const { key, value } = change
          const previous = replaced.get(key)
          const end = value !== null && this.endOf(key)
          step.push({ decree: number, time, who, operation, key, value, ...end, ...(previous && { previous }) })
        }
        if (number === to) break
        bytes += decree.length
        if (number % STEP_DECREES !== 0 && bytes < STEP_BYTES && step.length < STEP_DECREES) continue
        bytes = 0
        yield step.splice(0)
      }
    } catch (error) {
      throw this.explained(error)
    }
    yield step
    if (this.decree < to)
      throw unusable(
        this.source,
        `lacks decree ${this.decree + 1}, since a file is damaged or was removed`,
        'try again if the priest has just cut its ledger, or ',
      )
  }

  /**
   * Returns the first `deletePrefix` that overlaps `prefix` and is half done in the current state. A large deletion
   * takes several decrees, and its client may give up midway. To check that the deletion continues, this method replays
   * further, which changes the current state.
   */
  splitDeletion(prefix: string): Deletion | undefined {
    const { decree } = this
    const open = this.deletions.unfinished.filter(
      (each) => each.prefix.startsWith(prefix) || prefix.startsWith(each.prefix),
    )
    const goesOn = ({ last }: Deletion) => last > decree
    try {
      if (open.length > 0) for (const _ of this.advance(this.to)) if (open.every(goesOn)) break
    } catch {
      return open[0]
    }
    return open.find(goesOn)
  }

  private endOf(key: string): Pick<StoredKey, 'ttlMs' | 'lease'> | null {
    if (this.law.expiringCount + this.law.leaseCount === 0) return null
    const [stored] = this.keys(key)
    return definedOf({ ttlMs: stored?.ttlMs, lease: stored?.lease })
  }

  /**
   * Throws if the ledger's snapshot at this decree differs from the replayed state. That reveals a custom law that
   * extends the built-in one under the same name. Below feature level 6, nothing else does.
   */
  private compareWithSnapshot(): void {
    const saved = this.reading?.snapshots.find(({ number, agreed }) => agreed && number === this.decree)
    if (saved === undefined) return
    const hash = createHash('sha256')
    for (const piece of this.executor.snapshotInPieces()) hash.update(piece)
    if (!hash.digest('hex').startsWith(saved.digest))
      throw ownLaw(this.source, `its snapshot of decree ${saved.number} differs from what the built-in law gives`)
  }

  private explained(error: unknown): unknown {
    if (error instanceof NewerLevelError) return new ParliamentError('USAGE', `${this.source}: ${error.message}`)
    const isOfData = error instanceof RangeError || error instanceof BrokenLawError || isFileError(error)
    return isOfData && !(error instanceof ParliamentError)
      ? unusable(this.source, `cannot be read (${(error as Error).message})`)
      : error
  }
}

/** Returns the highest decree number in a ledger, passed or not. */
const lastIn = ({ durableState: { passedTo, entries } }: LedgerReading): number =>
  [...entries.within()].reduce((last, { to }) => Math.max(last, to), passedTo)

function oldestSnapshot(disk: Disk, folder: string, { me, keptFrom }: LedgerReading): Uint8Array {
  // List the snapshots again, so that a permission error is thrown as such. `LedgerReading` silently omits unreadable
  // snapshots, which would look like damage.
  const snapshots = look(folder, [], () => snapshotsIn(disk, resolve(folder), me))
  for (const info of snapshots.filter(({ agreed, number }) => agreed && number + 1 >= keptFrom)) {
    const bytes = readSnapshot(disk, resolve(folder), info)
    if (bytes !== null) return bytes
  }
  throw unusable(folder, `has no intact snapshot that can be read for the decrees before ${keptFrom}`)
}

function requireKeys(source: string, { name, version }: Founding['law']): void {
  if (name !== KeyValueLaw.NAME || version !== 1) throw ownLaw(source, `${name}, version ${version}`)
}

const ownLaw = (source: string, which: string): ParliamentError =>
  new ParliamentError(
    'USAGE',
    `${source} has a law of your own (${which}), and only the built-in key-value store can be read: "parliament ledger" prints the decrees of any law`,
  )

const unusable = (source: string, why: string, first = ''): ParliamentError =>
  new ParliamentError('LEDGER_FAILED', `${source} ${why}: ${first}use another priest's folder or a backup`, 'none')
