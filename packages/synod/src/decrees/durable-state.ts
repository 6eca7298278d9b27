import { type Ballot, compareBallots } from '../ballot.ts'
import { type Decree, forEachDecree, lastOf, partOf, type Run, type Vote } from '../decree.ts'
import type { Founding, FoundingBallot } from '../founding/founding.ts'
import { legislatorText, type Name } from '../names.ts'
import { RangeMap } from '../range-map.ts'
import type { Address, Agreed, LedgerRecord, PeerLedger } from '../records.ts'

/**
 * What the ledger holds for a number above writtenTo: the priest's latest vote, or a decree that it
 * learnt without a vote.
 */
export type Entry = Vote | { readonly ballot: null; readonly decree: Decree }

/**
 * A priest's persistent state: the result of applying all its ledger records. Each ledger page (segment file) begins
 * with a checkpoint of it. Decrees up to `writtenTo` are not included, since they are read from the pages.
 */
export interface DurableState {
  lastTried: Ballot | null
  nextBal: Ballot | null
  /** Commit index: all decrees up to here are known to have passed. Never decreases. */
  passedTo: number
  /**
   * All decrees up to here have passed and were written to the ledger's files. Those in `holes` were later lost to
   * damage. At most `passedTo`.
   */
  writtenTo: number
  /**
   * Numbers up to `writtenTo` that were lost to damage, as sorted, non-adjacent ranges. They are fetched again from
   * peers.
   */
  holes: { from: number; to: number }[]
  /** Votes and learnt decrees above writtenTo. */
  entries: RangeMap<Entry>
  begun: { ballot: Ballot; from: number; quorum: readonly string[] } | null
  foundingPromise: FoundingBallot | null
  foundingVote: { ballot: FoundingBallot; founding: Founding } | null
  founding: Founding | null
  addresses: ReadonlyMap<Name, Address>
  peerLedgers: readonly PeerLedger[]
  agreed: Agreed
  /**
   * The incarnation number that this ledger got when a decree put it on the roll. Null if none has, as for a founding
   * member.
   */
  incarnation: number | null
  /** Why this ledger must never vote again; null when it may. */
  doubted: string | null
}

export const emptyDurableState = (): DurableState => ({
  lastTried: null,
  nextBal: null,
  passedTo: 0,
  writtenTo: 0,
  holes: [],
  entries: new RangeMap(),
  begun: null,
  foundingPromise: null,
  foundingVote: null,
  founding: null,
  addresses: new Map(),
  peerLedgers: [],
  agreed: { digest: null, boundary: null },
  incarnation: null,
  doubted: null,
})

/** Applies one record to the state. Promises, votes and `passedTo` never regress, whatever the order of the records. */
export function applyRecord(state: DurableState, record: LedgerRecord): void {
  switch (record.type) {
    case 'LastTried':
      if (compareBallots(record.ballot, state.lastTried) > 0) state.lastTried = record.ballot
      return
    case 'NextBal':
      raisePromise(state, record.ballot)
      return
    case 'Voted':
      raisePromise(state, record.ballot)
      addEntries(state, record, record.ballot)
      raiseWrittenTo(state)
      return
    case 'Learnt':
      addEntries(state, record, null)
      raiseWrittenTo(state)
      return
    case 'PassedTo':
      if (record.number > state.passedTo) state.passedTo = record.number
      raiseWrittenTo(state)
      return
    case 'Begun':
      state.begun = {
        ballot: record.ballot,
        from: record.from,
        quorum: record.quorum.map(legislatorText),
      }
      return
    case 'FoundingPromised':
      state.foundingPromise = record.ballot
      return
    case 'FoundingVoted':
      state.foundingPromise = record.ballot
      state.foundingVote = { ballot: record.ballot, founding: record.founding }
      return
    case 'Founded':
      state.founding = record.founding
      return
    case 'Addresses':
      state.addresses = record.addresses
      return
    case 'PeerLedgers':
      state.peerLedgers = record.peers
      return
    case 'Agreed':
      state.agreed = record.agreed
      return
    case 'Seated':
      state.incarnation = record.incarnation
      return
    case 'Doubted':
      state.doubted = record.why
      return
  }
}

function raisePromise(state: DurableState, ballot: Ballot): void {
  if (compareBallots(ballot, state.nextBal) > 0) state.nextBal = ballot
}

/**
 * Whether a new vote in `ballot` replaces the entry for `number`. A null `ballot` stands for a passed decree learnt
 * from a peer. A vote never replaces such a decree, nor a vote in a higher ballot. It is also ignored once the number
 * has passed, since it may be for a decree that lost.
 */
export function replacesEntry(state: DurableState, number: number, ballot: Ballot | null): boolean {
  if (number <= state.writtenTo) return ballot === null && !holdsDecree(state, number)
  if (ballot === null) return true
  const entry = state.entries.get(number)
  const over = entry === undefined || (entry.ballot !== null && compareBallots(ballot, entry.ballot) >= 0)
  return over && number > state.passedTo
}

/**
 * Splits a run into parts over which {@link replacesEntry} is constant, and calls `call` for each.
 * @param call may change the state for the numbers of its part
 */
export function forEachReplaced(
  state: DurableState,
  run: Run,
  ballot: Ballot | null,
  call: (replaces: boolean, from: number, to: number) => void,
): void {
  const end = lastOf(run)
  for (let from = run.from; from <= end;) {
    const replaces = replacesEntry(state, from, ballot)
    let to = sameTo(state, from)
    while (to < end && replacesEntry(state, to + 1, ballot) === replaces) to = sameTo(state, to + 1)
    to = Math.min(to, end)
    call(replaces, from, to)
    from = to + 1
  }
}

/** Returns the end of a range, starting at `number`, that shares one entry (or none) and does not cross `passedTo`. */
function sameTo({ writtenTo, passedTo, entries }: DurableState, number: number): number {
  if (number <= writtenTo) return number
  return Math.min(entries.sameTo(number), number <= passedTo ? passedTo : Number.POSITIVE_INFINITY)
}

function addEntries(state: DurableState, run: Run, ballot: Ballot | null): void {
  forEachReplaced(state, run, ballot, (replaces, first, last) => {
    if (!replaces) return
    const { writtenTo, entries } = state
    for (let number = first; number <= Math.min(last, writtenTo); number++) fillHole(state, number)
    if (last <= writtenTo) return
    forEachDecree(partOf(run, Math.max(first, writtenTo + 1), last), (decree, from, to) => {
      entries.set(from, ballot === null ? { ballot, decree } : { ballot, decree }, to)
    })
  })
}

/** Moves writtenTo over the entries that are known to have passed. */
function raiseWrittenTo(state: DurableState): void {
  while (state.writtenTo < state.passedTo && state.entries.has(state.writtenTo + 1)) {
    const from = state.writtenTo + 1
    state.writtenTo = Math.min(state.entries.sameTo(from), state.passedTo)
    state.entries.delete(from, state.writtenTo)
  }
}

/** Removes `number` from `holes` after its lost decree was fetched again. */
function fillHole(state: DurableState, number: number): void {
  const index = state.holes.findIndex((hole) => hole.from <= number && number <= hole.to)
  const hole = state.holes[index]
  if (hole === undefined) return
  const rest = [
    { from: hole.from, to: number - 1 },
    { from: number + 1, to: hole.to },
  ].filter((part) => part.from <= part.to)
  state.holes.splice(index, 1, ...rest)
}

/** Returns the number up to which the ledger holds all passed decrees without a gap. */
export const heldToOf = (state: DurableState): number => {
  const first = state.holes[0]
  return first === undefined ? state.writtenTo : first.from - 1
}

/** Whether the pages of the ledger hold the decree that passed as this number. */
export const holdsDecree = (state: Pick<DurableState, 'writtenTo' | 'holes'>, number: number): boolean =>
  number <= state.writtenTo && !state.holes.some((hole) => hole.from <= number && number <= hole.to)
