import type { Seat } from '../names.ts'

/** The content of decree 0. Fixed for the life of a parliament, except for the roll, which later decrees change. */
export interface Founding {
  /** 16 random bytes as 32 hex digits. */
  readonly parliament: string
  readonly roll: readonly Seat[]
  /**
   * Pipeline depth: the most decrees in flight, and how many decrees later a roll change takes effect (section 3.3.6).
   */
  readonly alpha: number
  readonly law: { readonly name: string; readonly version: number }
  /** The feature level at which the parliament begins. */
  readonly format: number
}

export const ALPHA_DEFAULT = 4_096

/**
 * A ballot for decree 0. Its author is a god (supervisor process), not a legislator. `god` is a random id of that
 * process.
 */
export interface FoundingBallot {
  readonly round: number
  readonly god: string
}

export function compareFoundingBallots(a: FoundingBallot | null, b: FoundingBallot | null): number {
  if (a === null || b === null) return a === b ? 0 : a === null ? -1 : 1
  if (a.round !== b.round) return a.round - b.round
  return a.god === b.god ? 0 : a.god < b.god ? -1 : 1
}

export const foundingBallotText = (b: FoundingBallot): string => `${b.round}:god-${b.god}`

/** Whether two rolls have the same seats, in any order. */
export function sameRoll(a: readonly Seat[], b: readonly Seat[]): boolean {
  const text = (roll: readonly Seat[]) =>
    roll
      .map((seat) => `${seat.name}.${seat.incarnation}@${seat.birth}*${seat.weight}`)
      .sort()
      .join()
  return text(a) === text(b)
}

/**
 * The messages about decree 0: god asks and proposes, priests promise and vote, and all named priests
 * are the only quorum.
 */
export type FoundingMessage =
  | { readonly type: 'NextFounding'; readonly ballot: FoundingBallot }
  | {
      readonly type: 'LastFoundingVote'
      readonly ballot: FoundingBallot
      readonly vote: { readonly ballot: FoundingBallot; readonly founding: Founding } | null
    }
  | { readonly type: 'FoundingRefused'; readonly ballot: FoundingBallot; readonly promised: FoundingBallot }
  | { readonly type: 'BeginFounding'; readonly ballot: FoundingBallot; readonly founding: Founding }
  | { readonly type: 'FoundingVoted'; readonly ballot: FoundingBallot }
  | { readonly type: 'FoundingSuccess'; readonly founding: Founding }
