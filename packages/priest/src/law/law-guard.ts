import type { DecreeOutcome, LawExecutor } from '@paxon/law'
import type { BindingDigest, Decree } from '@paxon/synod'

/** Why a law must stop applying decrees. `why` tells the operator what to do. */
export type Halt =
  | { readonly kind: 'differs'; readonly why: string; readonly from: BindingDigest }
  | { readonly kind: 'throws'; readonly why: string; readonly error: Error }
  | { readonly kind: 'lacks a command' | 'other revision'; readonly why: string }
  /** `onlyLags`: the law has not reached the change of its code yet, and has shown no fault. */
  | { readonly kind: 'needs a snapshot'; readonly why: string; readonly onlyLags?: boolean }

/**
 * Applies decrees to the law and decides when it must halt. Every decree goes through it: at startup, in a rebuild, and
 * when newly passed.
 */
export interface LawGuard {
  /** Null while the law may continue. */
  readonly halt: Halt | null
  /** Whether the law has reproduced every checksum of answers that a majority is known to have agreed on. */
  readonly isChecked: boolean
  /**
   * Whether the law has yet to reproduce an answer that a priest gave just before it was killed. Until then it must not
   * help a majority to agree on any digest or snapshot.
   */
  readonly owesAnswers: boolean
  /**
   * Set if the law has computed another answer than that priest gave. It serves no client then, but goes on applying
   * decrees, since a majority may overrule that priest.
   */
  readonly contradiction: Halt | null
  /**
   * The last decree up to which a majority has agreed on the law's answers. A peer that reports different answers for
   * those decrees is ignored.
   */
  readonly boundTo: number
  /** @returns null if the law must halt instead */
  apply(number: number, decree: Decree): DecreeOutcome | null
  /**
   * Records a digest that both this law and a majority have produced. From then on, the law must always reproduce it.
   */
  bind(digest: BindingDigest): void
  /** Called before the law is reset to a snapshot. */
  rewind(): void
  restored(): void
}

/** Returns a guard that never halts, for the built-in law, which nobody edits. */
export const unguarded = (executor: LawExecutor): LawGuard => ({
  halt: null,
  isChecked: true,
  owesAnswers: false,
  contradiction: null,
  boundTo: 0,
  apply: (number, decree) => executor.apply(number, decree),
  bind() {},
  rewind() {},
  restored() {},
})
