import type { LawState } from '@paxon/wire'
import type { Halt } from './law-guard.ts'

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
  /** The law has yet to reproduce the last answers that a priest gave before it was killed. */
  readonly owesAnswers: boolean
  /**
   * Another member's law gave different answers to the same decrees, and no majority has sided with either yet. So ours
   * may be the wrong one.
   */
  readonly isDisputed: boolean
  /**
   * The priest was away when the law's code was last changed, so it may still run the old code. This stays true until
   * the priest takes part in a later change.
   */
  readonly isUnproven: boolean
  /**
   * The law's `migrate` function may have converted the state, and no majority has confirmed the result yet. `migrate`
   * might not be deterministic.
   */
  readonly mayHaveMigrated: boolean
  /** The priest is a learner that is waiting to become a voting member. */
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
   * Whether the reply to a write is delayed until a majority is known to have computed the same answers. Unlike reads,
   * writes go ahead when `action` is `wait`. Both are rejected when it is `refuse`.
   */
  readonly holdsWrites: boolean
  /**
   * Whether the law's state may be read: `action` is `answer` or `hold`. Watches, leases and key expiry need no other
   * check, since they exist only in the built-in law, whose replies are never held.
   */
  readonly mayRead: boolean
  /**
   * Whether the priest may report that it is ready. It may even while each reply waits one round trip for the peers to
   * confirm it.
   */
  readonly isReady: boolean
  /**
   * Whether the law is sound enough for this priest to preside. If not, a president hands over to another priest, or
   * resigns immediately if its law has halted. A learner needs this too, to become a voting member.
   */
  readonly mayPreside: boolean
  /**
   * Whether this is a voting member whose only problem is that another member's answers differ from its own. The
   * protocol core is told only at the next tick, since most such disputes are settled at once.
   */
  readonly isDisputedSeat: boolean
  /**
   * Whether the law may save a snapshot. It may not while it is halted, or has yet to reproduce the answers that a
   * majority gave earlier. Without this rule, priests with edited code could agree on a snapshot that contradicts those
   * answers.
   */
  readonly maySave: boolean
  /** Whether an operator must intervene. The priest then does not even forward requests to the president. */
  readonly hasFailed: boolean
  /**
   * Whether watch events that were already sent may have been wrong. A law that only lags behind the checksum or the
   * pause that a peer has reported cannot be read either, but nothing speaks against its events.
   */
  readonly isSuspect: boolean
  readonly halt: Halt | null
  /** The condition in status replies, limited to the values that released clients understand. */
  readonly status: LawState
}

/**
 * Decides whether this priest's law can be trusted. The priest keeps voting unless its ledger's decrees differ from a
 * majority's. Pauses of the law are handled in amendments.ts, since they are part of the replicated state.
 */
export function verdictOn(facts: LawFacts): Verdict {
  const why = caseOf(facts)
  const { action, status } = CASES[why]
  const mayRead = action === 'answer' || action === 'hold'
  const isReady = mayRead && why !== 'disputed'
  const { halt } = facts
  const isAtFault = halt !== null && !(halt.kind === 'needs a snapshot' && halt.onlyLags)
  return {
    action,
    why,
    // Replies to writes need not be held just because the law is being rebuilt. The rebuild first replays the decree at
    // which the law was wrong. If the law is wrong again, the action becomes `refuse` before any new write is applied.
    //
    // `isDisputed` need not be checked, since a rebuild clears it.
    holdsWrites:
      action === 'hold' || (action === 'wait' && (!facts.isChecked || facts.isUnproven || facts.mayHaveMigrated)),
    mayRead,
    isReady,
    // When two priests' answers differ (`disputed`), a third must break the tie. A disputed president hands over, since
    // it may be unable to reach a third priest. A disputed learner (`wantsSeat`) may still become a voter, since its
    // vote may break the tie.
    mayPreside: isReady || (mayRead && facts.wantsSeat),
    isDisputedSeat: why === 'disputed' && !facts.wantsSeat,
    maySave: facts.isChecked && !facts.owesAnswers && halt === null,
    hasFailed: action === 'refuse' && why !== 'in doubt',
    isSuspect: isAtFault || facts.isRebuilding || facts.isNotDeterministic || facts.isInDoubt,
    halt,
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
  return facts.isUnproven || facts.mayHaveMigrated || facts.owesAnswers ? 'unconfirmed' : 'good'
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
  owesAnswers: false,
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
