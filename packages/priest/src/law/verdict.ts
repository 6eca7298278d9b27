import type { LawState } from '@paxon/wire'
import type { Halt } from './law-guard.js'

/** What a priest knows of its own law. `LawKeeper.facts` gathers it. */
export interface LawFacts {
  /** A majority has passed other decrees than this ledger has. The priest is about to begin anew as a learner. */
  readonly isInDoubt: boolean
  /** The answers differ from a majority's even after a rebuild, or no majority can agree on any. */
  readonly isNotDeterministic: boolean
  /** The law differed from a majority's, so it is being restored from a snapshot and the ledger. */
  readonly isRebuilding: boolean

  // The rest concerns only a law of the user's own, since nobody can edit the built-in one.

  /** Why it must carry out no more decrees, for example because it was edited and contradicts its past. */
  readonly halt: Halt | null
  /** It has reproduced all answers that a majority is known to have shared. */
  readonly isChecked: boolean
  /** A seat has other answers to the same decrees, and no majority is known for either. Ours may be the wrong ones. */
  readonly isDisputed: boolean
  /**
   * The priest has missed the last change of the law, so it may still run the old code. It stays unproven until it
   * takes part in a later change of the law.
   */
  readonly isUnproven: boolean
  /** `migrate` may have run and need not be deterministic, and no majority has shared its result yet. */
  readonly mayHaveMigrated: boolean
  /** The priest is a learner that waits for a seat. */
  readonly wantsSeat: boolean
}

export interface Verdict {
  /**
   * What becomes of a read.
   * - `answer`: the reply leaves at once.
   * - `hold`: the law makes the reply, which leaves once a majority of the roll is known to have given the same answers
   *   up to that decree. It is dropped at its deadline, or if the action becomes `wait` or `refuse`.
   * - `wait`: the law is not asked until it has recovered, which it does by itself.
   * - `refuse`: the client gets an error, and goes to another priest.
   */
  readonly action: 'answer' | 'hold' | 'wait' | 'refuse'
  /** It completes the sentence "The law is …". */
  readonly why: keyof typeof CASES
  /** Whether the result of a write is held. A write is refused like a read, but it waits only for its own decree. */
  readonly holdsWrites: boolean
  /**
   * Whether the state may be read, also for watches, leases and sweeps. These need no holding: only the built-in law
   * has them, and it is never disputed or unconfirmed.
   */
  readonly mayRead: boolean
  /** Whether the priest may count as ready. Replies that are held for just one round trip do not prevent that. */
  readonly isReady: boolean
  /**
   * If not, it gets no new seat, and as president it hands over to a priest that may. With a `halt` it resigns at once.
   */
  readonly mayPreside: boolean
  /** Whether a dispute alone keeps it from presiding. The core hears of that only at a tick, since most end at once. */
  readonly isDisputedSeat: boolean
  /** Whether a snapshot may be written. Otherwise edited laws could form a majority for a state against the past. */
  readonly maySave: boolean
  /** Only a person can help, so the priest does not even forward requests to the president. */
  readonly hasFailed: boolean
  readonly halt: Halt | null
  /** Released clients read only these values in a status. */
  readonly status: LawState
}

/**
 * Decides whether the law of this priest can be trusted. Whatever the verdict, only a ledger in doubt stops voting. A
 * pause is not decided here but in amendments.ts, since it is part of the state and the same on all priests.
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
    // A disputed president may not reach the priest that could end the dispute. A learner may be that priest.
    mayPreside: isReady || (mayRead && facts.wantsSeat),
    isDisputedSeat: why === 'disputed' && !facts.wantsSeat,
    maySave: facts.isChecked && facts.halt === null,
    hasFailed: action === 'refuse' && why !== 'in doubt',
    halt: facts.halt,
    status,
  }
}

/** The gravest fact decides. */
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

/** Completes "The law is …", with what to do about it. */
export function explained({ why, halt }: Verdict): string {
  if (why !== 'disputed') return halt === null ? why : `halted: ${halt.why}`
  return 'disputed: its results differ from those of another priest, and no majority agrees on either. Start the priests that are absent, and check that all run the same deterministic law on the same Node'
}
