import type { Ballot } from '@paxon/synod'

/**
 * A change to a scene, produced by a simulation or a message trace. Events are plain data, and can be sent as JSON.
 *
 * Decrees are strings, equal for equal decrees. Priests are named as in logs (`alpha.2`).
 */
export type SceneEvent =
  /** The priest has started, and knows from its ledger that the decrees up to `passedTo` have passed. */
  | { readonly type: 'entered'; readonly priest: string; readonly passedTo: number }
  | { readonly type: 'left'; readonly priest: string }
  /** A network partition separates `side` from the other priests. */
  | { readonly type: 'cut'; readonly side: readonly string[] }
  | { readonly type: 'sent'; readonly letter: LetterInScene }
  | { readonly type: 'arrived'; readonly letter: number }
  | { readonly type: 'lost'; readonly letter: number }
  | { readonly type: 'held'; readonly letter: number }
  | { readonly type: 'released'; readonly letter: number }
  /** The priest becomes a candidate, becomes president, or gives up either role. */
  | { readonly type: 'stands'; readonly priest: string; readonly ballot: Ballot }
  | { readonly type: 'presides'; readonly priest: string; readonly ballot: Ballot }
  | { readonly type: 'resigned'; readonly priest: string }
  | { readonly type: 'promised'; readonly priest: string; readonly ballot: Ballot }
  /**
   * A president proposes `decrees`, numbered consecutively from `from`, based on the LastVotes (promises) of `quorum`.
   */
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
  /** The message type, for example `LastVote`. */
  readonly kind: string
  readonly ballot: Ballot | null
  /** The decree numbers that the message concerns, if the source reports them. */
  readonly numbers?: readonly number[]
  /** The whole message in words. */
  readonly text: string
}
