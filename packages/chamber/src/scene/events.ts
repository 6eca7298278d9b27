import type { Ballot } from '@paxon/synod'

/**
 * What the chamber page draws. The acted-out Synod and messagebooks speak in these events.
 * They are plain data, so they can be sent as JSON.
 *
 * Decrees are texts, and equal decrees have equal texts. Priests are named as in logs (`alpha.2`).
 */
export type SceneEvent =
  /** The priest is in the Chamber. Of its ledger it knows that the decrees up to `passedTo` have passed. */
  | { readonly type: 'entered'; readonly priest: string; readonly passedTo: number }
  | { readonly type: 'left'; readonly priest: string }
  /** From now on no letter gets through between these priests and the others. */
  | { readonly type: 'cut'; readonly side: readonly string[] }
  | { readonly type: 'sent'; readonly letter: LetterInScene }
  | { readonly type: 'arrived'; readonly letter: number }
  | { readonly type: 'lost'; readonly letter: number }
  | { readonly type: 'held'; readonly letter: number }
  | { readonly type: 'released'; readonly letter: number }
  /** The priest tries to become president, presides, or does neither any more. */
  | { readonly type: 'stands'; readonly priest: string; readonly ballot: Ballot }
  | { readonly type: 'presides'; readonly priest: string; readonly ballot: Ballot }
  | { readonly type: 'resigned'; readonly priest: string }
  | { readonly type: 'promised'; readonly priest: string; readonly ballot: Ballot }
  /** A ballot is held on decrees with consecutive numbers. It rests on the LastVotes of `quorum`. */
  | {
      readonly type: 'begun'
      readonly ballot: Ballot
      readonly from: number
      readonly decrees: readonly string[]
      readonly quorum: readonly string[]
    }
  | {
      readonly type: 'voted'
      readonly priest: string
      readonly ballot: Ballot
      readonly from: number
      readonly decrees: readonly string[]
    }
  | { readonly type: 'passed'; readonly priest: string; readonly number: number; readonly decree: string }

export interface LetterInScene {
  readonly id: number
  readonly from: string
  readonly to: string
  /** The type of its message, for example `LastVote`. */
  readonly kind: string
  readonly ballot: Ballot | null
  /** The numbers of the decrees that it is about, where its source tells them. */
  readonly numbers?: readonly number[]
  /** The whole message in words. */
  readonly text: string
}
