import type { LawState } from '@paxon/wire'
import type { Halt } from './law-guard.js'

/** What a priest knows of its own law. `LawKeeper.facts` gathers it. */
export interface LawFacts {
  /** A majority has passed different decrees than this ledger holds. The priest is about to start over as a learner. */
  readonly isInDoubt: boolean
  /** The answers differ from a majority's even after a rebuild, or no majority can agree on any. */
  readonly isNotDeterministic: boolean
  /** The law differed from a majority's, so it is being restored from a snapshot and the ledger. */
  readonly isRebuilding: boolean

  // The remaining facts apply only to a user-defined law, since nobody can edit the built-in one.

  /** Why the law must stop applying decrees, for example because it was edited and contradicts its past answers. */
  readonly halt: Halt | null
  /** The law has reproduced all answers that a majority is known to have shared. */
  readonly isChecked: boolean
  /**
   * Another member gave different answers to the same decrees, and no majority is known for either. Ours may be wrong.
   */
  readonly isDisputed: boolean
  /**
   * The priest has missed the last change of the law, so it may still run the old code. It stays unproven until it
   * takes part in a later change of the law.
   */
  readonly isUnproven: boolean
  /** `migrate` may have run, and no majority has shared its result yet. It might not be deterministic. */
  readonly mayHaveMigrated: boolean
  /** The priest is a learner that waits for a seat. */
  readonly wantsSeat: boolean
}

export interface Verdict {
  /**
   * How a read is handled.
   * - `answer`: the reply is sent immediately.
   * - `hold`: the reply is computed, but sent only once a majority is known to have given the same answers up to that
   *   decree. It is dropped at its deadline, or if the action becomes `wait` or `refuse`.
   * - `wait`: the read waits until the law has recovered by itself.
   * - `refuse`: the client gets an error, and tries another priest.
   */
  readonly action: 'answer' | 'hold' | 'wait' | 'refuse'
  /** The law's condition. Completes the sentence "The law is …". */
  readonly why: keyof typeof CASES
  /**
   * Whether the replies to writes are held, as for `hold`. Writes are refused like reads, but wait only for their own
   * decree.
   */
  readonly holdsWrites: boolean
  /**
   * Whether the state may be read, including by watches, leases and sweeps. Those are not held: only the built-in law
   * has them, and it is never disputed or unconfirmed.
   */
  readonly mayRead: boolean
  /** Whether the priest may count as ready. Replies that are held for just one round trip do not prevent that. */
  readonly isReady: boolean
  /**
   * If false, the priest gets no new seat, and as president hands over to one that may preside. With a `halt` it
   * resigns immediately.
   */
  readonly mayPreside: boolean
  /**
   * Whether only a dispute keeps the priest from presiding. The core is informed at the next tick, since most disputes
   * end immediately.
   */
  readonly isDisputedSeat: boolean
  /**
   * Whether a snapshot may be written. Without this check, edited laws could form a majority for a state that
   * contradicts past answers.
   */
  readonly maySave: boolean
  /** Whether an operator must intervene. The priest then does not even forward requests to the president. */
  readonly hasFailed: boolean
  readonly halt: Halt | null
  /** The condition in status replies, limited to the values that released clients understand. */
  readonly status: LawState
}

/**
 * Decides whether this priest's law can be trusted. The priest keeps voting unless its ledger is in doubt. Pauses are
 * handled in amendments.ts, since they are part of the replicated state.
 */
export function verdictOn(facts: LawFacts): Verdict {
  const why = caseOf(facts)
  const { action, status } = CASES[why]
  const mayRead = action === 'answer' || action === 'hold'
  const isReady = mayRead && why !== 'disputed'
  return {
    action,
    why,
    // A rebuild alone holds no writes. The law reaches a new write only after it has repeated the decree at which it
    // differed, and if it differs there again, the action becomes `refuse`.
    // `isDisputed` is left out, since a rebuild begins by forgetting the answers that were disputed.
    holdsWrites:
      action === 'hold' || (action === 'wait' && (!facts.isChecked || facts.isUnproven || facts.mayHaveMigrated)),
    mayRead,
    isReady,
    // A disputed president should hand over, since it may be cut off from the priest that could end the dispute. A
    // disputed learner may still get a seat, since it may be that priest.
    mayPreside: isReady || (mayRead && facts.wantsSeat),
    isDisputedSeat: why === 'disputed' && !facts.wantsSeat,
    maySave: facts.isChecked && facts.halt === null,
    hasFailed: action === 'refuse' && why !== 'in doubt',
    halt: facts.halt,
    status,
  }
}

/** Returns the most severe condition that applies. */
function caseOf(facts: LawFacts): Verdict['why'] {
  if (facts.isInDoubt) return 'in doubt'
  if (facts.halt !== null) return facts.halt.kind === 'needs a snapshot' ? 'waiting for a snapshot' : 'halted'
  if (facts.isNotDeterministic) return 'not deterministic'
  if (facts.isRebuilding || !facts.isChecked) return 'rebuilding'
  if (facts.isDisputed) return 'disputed'
  return facts.isUnproven || facts.mayHaveMigrated ? 'unconfirmed' : 'good'
}

const CASES = {
  'in doubt': { action: 'refuse', status: 'in doubt' },
  halted: { action: 'refuse', status: 'not deterministic' },
  'not deterministic': { action: 'refuse', status: 'not deterministic' },
  'waiting for a snapshot': { action: 'wait', status: 'rebuilding' },
  rebuilding: { action: 'wait', status: 'rebuilding' },
  disputed: { action: 'hold', status: 'good' },
  unconfirmed: { action: 'hold', status: 'good' },
  good: { action: 'answer', status: 'good' },
} as const

export const NO_TROUBLE: LawFacts = {
  isInDoubt: false,
  isNotDeterministic: false,
  isRebuilding: false,
  halt: null,
  isChecked: true,
  isDisputed: false,
  isUnproven: false,
  mayHaveMigrated: false,
  wantsSeat: false,
}

/** Returns a text that completes "The law is …", with advice for the operator. */
export function explained({ why, halt }: Verdict): string {
  if (why !== 'disputed') return halt === null ? why : `halted: ${halt.why}`
  return 'disputed: its results differ from those of another priest, and no majority agrees on either. Start the priests that are absent, and check that all run the same deterministic law on the same Node'
}
