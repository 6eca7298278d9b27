import type { DecreeOutcome, LawExecutor } from '@paxon/law'
import type { BindingDigest, Decree } from '@paxon/synod'
import type { LawState } from '@paxon/wire'

/** Whether answers of the law may be given to citizens, and if not, why. */
export type KeeperState = LawState | 'halted' | 'waiting for a snapshot'

/** The law carries out nothing more. Only a new start or a snapshot ends that. */
export const isHalted = (state: KeeperState): boolean => state === 'halted' || state === 'waiting for a snapshot'

/** The law will answer again by itself, so requests may wait for it. */
export const isRecovering = (state: KeeperState): boolean =>
  state === 'rebuilding' || state === 'waiting for a snapshot'

/** The law answers nothing until a person has acted. */
export const hasFailed = (state: KeeperState): boolean => state === 'halted' || state === 'not deterministic'

/** Released clients read only these values in a status. */
export const releasedState = (state: KeeperState): LawState =>
  state === 'halted' ? 'not deterministic' : state === 'waiting for a snapshot' ? 'rebuilding' : state

export const DISPUTED =
  'disputed: its results differ from those of another priest, and no majority agrees on either. Start the priests that are absent, and check that all run the same deterministic law on the same Node'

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
