import { deflateRawSync, inflateRawSync } from 'node:zlib'
import type { Bounds, Message } from '../../src/index.ts'

/** Everything that determines a run. Playing a schedule needs no random numbers. */
export interface Schedule {
  readonly setup: Setup
  readonly acts: readonly Act[]
}

/** The parliament in which a run takes place. */
export interface Setup {
  readonly founders: number
  /** How many more priests run without a seat. The roll can change only if there are some. */
  readonly spares: number
  /** Whether ledgers can be lost, damaged, cut and replaced by old copies. */
  readonly hasLedgerFaults: boolean
  readonly alpha: number
  readonly rankMs: number
  /** How many decrees a page holds for a priest that catches up. */
  readonly pageDecrees: number
  readonly bounds: Partial<Bounds>
  /** The thresholds of `timeouts-and-limits.ts` that are not as in production, by name. */
  readonly thresholds: Readonly<Record<string, number>>
  /** The feature level of the founding, and the highest one that a priest's program may support. */
  readonly firstLevel: number
  readonly latestLevel: number
  /** How many priests are marked as a last resort, from alpha on. */
  readonly lastResorts: number
  /** Whether passed decrees wait for the act `apply`. */
  readonly hasSlowLaws: boolean
  /**
   * Whether a priest handles messages that have already arrived before those to itself, as in one iteration of its
   * loop.
   */
  readonly hasLongIterations: boolean
  /**
   * Whether the pre-votes of newcomers are lost until the faults end. They are repeated at every beat, so they would
   * use up many steps, and few runs would get through several changes of the roll.
   */
  readonly hasMuteNewcomers: boolean
  /** Whether the core checks its own invariants after each step. */
  readonly hasStepChecks: boolean
}

/**
 * One thing that happens to `priest`. Priests are numbered from 0. An act that is not possible does nothing, so any
 * part of a schedule is a schedule too. Shrinking relies on that.
 */
export interface Act {
  readonly kind: ActKind
  readonly priest: number
  /** The second priest, for the kinds that have one. */
  readonly peer: number
  /** A number whose meaning depends on the kind. */
  readonly how: number
  /**
   * For `deliver` and `repeat`: only messages of this type count. If shrinking leaves out one delivery, the later ones
   * thus still find their messages.
   */
  readonly type?: LetterType | undefined
}

export type LetterType = Message['type'] | 'Read' | 'Snapshot'

/** Whether such a message tells its receiver that the sender has promised no higher ballot. */
export const speaksAsVoter = (type: LetterType): boolean =>
  type === 'LastVote' || type === 'Voted' || type === 'BeatAnswer' || type === 'Read'

export type ActKind =
  // Work that is waiting.
  /** A message from `peer` arrives: the oldest, or one that overtakes `how` others. */
  | 'deliver'
  /** The priest's messages to itself arrive. */
  | 'hear itself'
  /** The sync in flight ends. */
  | 'sync'
  /** The law applies `how` decrees, or all for 0. */
  | 'apply'
  // Time.
  /** `how` ms go by on this priest's clock alone. */
  | 'tick'
  /** The same, but the process was paused meanwhile. */
  | 'pause'
  // Citizens and operators.
  /** `how` writes arrive. For 0 it is one write with the same bytes as all others of that kind. */
  | 'petition'
  /** A linearizable read arrives. If `how` is 1, it can wait for the next heartbeat. */
  | 'inquire'
  /** A read arrives at a follower, which sends it to its president with a vouch. */
  | 'forward'
  /** Citizens begin to watch at this priest, or stop if `how` is 0. */
  | 'watch'
  /** The priest is asked to hand over to `peer`. */
  | 'hand over'
  /** The priest is asked for a roll, which has the priests whose bits are set in `how`. */
  | 'want'
  | 'leave'
  /** The priest begins a ballot at once, without a timeout or a pre-vote. */
  | 'stand'
  // Faults of the link from `peer`.
  /** The oldest `how` messages are lost, or all for 0. */
  | 'lose'
  /** A message that has arrived or was lost arrives now. `how` counts back from the latest such message. */
  | 'repeat'
  /** The connection breaks, and is made again if `peer` runs. */
  | 'reconnect'
  // Faults of the priest.
  /** Of the unsynced records it keeps none, those of the sync in flight, or all, as `how` is 0, 1 or 2. */
  | 'crash'
  /** If `how` is 1, it starts with a program that supports only the first feature level. */
  | 'start'
  /** Its law stops answering if `how` is 1, and its disk is full if `how` is 2. For 0, both recover. */
  | 'ail'
  // Faults of its ledger.
  | 'wipe'
  /** The priest stops, and its ledger loses a passed decree, `how` before its last one. */
  | 'damage'
  /** The same while the priest runs. It notices nothing until a peer asks for that decree. */
  | 'decay'
  /** The ledger is replaced by a copy that lacks the last `how` + 1 batches. */
  | 'put back'
  /** The priest saves a snapshot and drops the decrees before it. Priests that ask for them must skip ahead. */
  | 'cut'
  // Checks that cost too much for every step.
  /** The paper's invariants I1 to I7 are checked for each decree. */
  | 'check'
  /** All faults end, and the parliament must work again. If `how` is 1, this priest stays absent. */
  | 'calm'

/** Packs a schedule into one word for a command line. */
export function packed({ setup, acts }: Schedule): string {
  const rows = acts.map(({ kind, priest, peer, how, type }) => [kind, priest, peer, how, ...(type ? [type] : [])])
  return deflateRawSync(JSON.stringify([setup, rows])).toString('base64url')
}

export function unpacked(word: string): Schedule {
  const json = inflateRawSync(Buffer.from(word, 'base64url')).toString()
  const [setup, rows]: [Setup, [ActKind, number, number, number, LetterType?][]] = JSON.parse(json)
  return { setup, acts: rows.map(([kind, priest, peer, how, type]) => ({ kind, priest, peer, how, type })) }
}
