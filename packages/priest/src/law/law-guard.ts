import type { DecreeOutcome, LawExecutor } from '@paxon/law'
import type { BindingDigest, Decree } from '@paxon/synod'

/** Why a law must not go on. The text says what to do. */
export type Halt =
  | { readonly kind: 'differs'; readonly why: string; readonly from: BindingDigest }
  | { readonly kind: 'throws'; readonly why: string; readonly error: Error }
  | { readonly kind: 'lacks a command' | 'other revision' | 'needs a snapshot'; readonly why: string }

/** Each decree reaches the law through this: at a start, in a rebuild, and when it has just passed. */
export interface LawGuard {
  /** Null while the law may go on. */
  readonly halt: Halt | null
  /** Whether the law has reproduced all that is known to be binding. */
  readonly isChecked: boolean
  /** No other answers count up to this decree. */
  readonly boundTo: number
  /** @returns null if the law must halt instead */
  apply(number: number, decree: Decree): DecreeOutcome | null
  /** A majority has shared this digest, which the law has produced too. */
  bind(digest: BindingDigest): void
  /** The law is about to be put back to a snapshot. */
  rewind(): void
  restored(): void
}

/** Nobody edits the built-in law, so it never halts. */
export const unguarded = (executor: LawExecutor): LawGuard => ({
  halt: null,
  isChecked: true,
  boundTo: 0,
  apply: (number, decree) => executor.apply(number, decree),
  bind() {},
  rewind() {},
  restored() {},
})
