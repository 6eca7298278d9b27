import { ByteWriter, INTEGER_BYTES } from '../encoding.ts'
import { KeyValueLaw } from '../key-value/key-value-law.ts'
import { LeaseFilter, type OldLeases } from '../key-value/old-leases.ts'
import type { Law } from '../law.ts'
import { PieceReader, type Pieces } from '../piece-reader.ts'
import { LawExecutor } from './law-executor.ts'
import type { RollSeat } from './roll-history.ts'
import { OFFERS_FOLLOW, OWNER_FOLLOWS, sessionCount, UNACKED_ANSWERS_MAX } from './sessions.ts'

/** The starting point of a new parliament that is founded from another one's snapshot. */
export interface FirstState {
  /** The decree number of the initial state. The new parliament's decrees have higher numbers. */
  readonly number: number
  readonly seats: readonly RollSeat[]
  /** Generates a salt. If given, each account gets a new secret, since its old one may have been revoked since. */
  readonly drawSalt?: () => string
}

/**
 * Converts a snapshot of one parliament into the initial state of another. The law's state is copied byte for byte, so
 * this works for any law without running it.
 * @returns the new parliament's first snapshot, and its feature level
 * @throws RangeError if the bytes are not a snapshot, or the new parliament would reuse decree numbers
 */
export function firstStateOf(
  snapshot: Uint8Array,
  first: FirstState,
): { readonly snapshot: Uint8Array; readonly level: number } {
  const executor = begunAnew(snapshot, first)
  return { snapshot: executor.snapshot(), level: executor.level }
}

function begunAnew(snapshot: Uint8Array, { number, seats, drawSalt }: FirstState): LawExecutor {
  const executor = new LawExecutor(new UnreadLaw(), { seats, alpha: 1 })
  executor.restore(snapshot)
  executor.beginAnew(number, seats, drawSalt)
  return executor
}

/**
 * A streaming {@link firstStateOf} that holds one chunk in memory at a time. The results of `leases` and `keys` are
 * complete once `pieces` has been consumed.
 * @param first also has the law's name, and whether to drop leases with their locks and keys
 * @throws RangeError as {@link firstStateOf} does, also while iterating over `pieces`
 * @internal
 */
export async function firstStateInPieces(
  snapshot: Pieces,
  first: FirstState & { readonly law: string; readonly endLeases: boolean },
): Promise<{
  readonly pieces: AsyncIterable<Uint8Array>
  readonly level: number
  readonly revision: number | null
  /** The names of the accounts. */
  readonly accounts: readonly string[]
  readonly leases: () => OldLeases
  readonly keys: () => number | null
}> {
  const reader = new PieceReader(snapshot)
  const head = begunAnew(await headWithoutSessions(reader), first)
  const filter = new LeaseFilter(first.endLeases)
  async function* pieces(): AsyncGenerator<Uint8Array, undefined> {
    yield head.snapshot()
    yield* first.law === KeyValueLaw.NAME ? filter.pass(reader.rest()) : reader.rest()
  }
  return {
    pieces: pieces(),
    level: head.level,
    revision: first.law === KeyValueLaw.NAME ? null : head.terms.revision,
    accounts: head.accounts.all.map(({ name }) => name),
    leases: () => filter.found,
    keys: () => (first.law === KeyValueLaw.NAME ? filter.keys : null),
  }
}

/**
 * A sanity limit on a snapshot's membership history. That takes about 50 bytes for each ledger that was ever on the
 * roll, so a greater length means damage.
 */
const ROLLS_BYTES_MAX = 16 * 1024 * 1024

/**
 * Reads the header that `LawExecutor.snapshotInPieces` writes before the law's state, and returns it without sessions.
 * A new parliament drops them anyway, and their answers may take hundreds of MiB.
 */
export async function headWithoutSessions(reader: PieceReader): Promise<Uint8Array> {
  const head = new ByteWriter()
  const version = await reader.bytes(1)
  head.bytes(version)
  // The feature level (from version 2 on), the decree number, the time, and two digests of two words each.
  head.bytes(await reader.bytes((version[0] === 1 ? 6 : 7) * INTEGER_BYTES))
  const countOrMark = await reader.integer()
  const hasOffers = countOrMark === OFFERS_FOLLOW
  if (hasOffers) await reader.skip(INTEGER_BYTES)
  for (let sessions = sessionCount(hasOffers ? await reader.integer() : countOrMark); sessions > 0; sessions--) {
    // Skip the session's owner if it has one, its id, its `opensFrom` if any session has one, and its acknowledged seq.
    if ((await reader.integer()) === OWNER_FOLLOWS) await reader.skip((await reader.integer()) + INTEGER_BYTES)
    await reader.skip((hasOffers ? 2 : 1) * INTEGER_BYTES)
    for (let answers = await reader.integer(UNACKED_ANSWERS_MAX); answers > 0; answers--) {
      await reader.skip(2 * INTEGER_BYTES)
      await reader.skip(await reader.integer())
    }
  }
  head.integer(0)
  const rollsBytes = await reader.integer(ROLLS_BYTES_MAX)
  head.integer(rollsBytes)
  head.bytes(await reader.bytes(rollsBytes))
  return head.done()
}

/** A stand-in law that holds another law's state as opaque bytes. */
class UnreadLaw implements Law {
  readonly name = 'unread'
  readonly version = 1
  private state = new Uint8Array(0)

  apply(): never {
    throw new Error('a state that is only passed on carries out no decree')
  }

  query(): never {
    throw new Error('a state that is only passed on answers nothing')
  }

  snapshot(): Uint8Array {
    return this.state
  }

  restore(state: Uint8Array): void {
    this.state = new Uint8Array(state)
  }
}
