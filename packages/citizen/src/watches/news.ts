import { type CitizenReply, ParliamentError } from '@paxon/wire'
import type { Ability } from '../connection/abilities.js'
import type { PriestConnection } from '../connection/priest-connection.js'
import type { Moment } from '../moment.js'

/** What a subscriber is told. */
export type News = Served | Noticed

/** What a priest has sent for this very watch. Each brings it up to `decree`, except a gap. */
export type Served =
  /** The watch has begun there, or has got so far while it catches up. */
  | (Pick<Reply<'watching'>, 'decree' | 'reach' | 'past' | 'isLast'> & { readonly is: 'progress'; readonly by: string })
  | { readonly is: 'change'; readonly decree: number; readonly body: Uint8Array }
  /** It was asked for, or the priest's law was rebuilt, or it is cheaper than the changes. */
  | ({ readonly is: 'state' } & State)
  /** The priest lacks the changes that are wanted, and offers this state instead. Another priest may have them. */
  | ({ readonly is: 'gap' } & State)
  /** The priest's release does not know this kind of watch, and serves another. */
  | { readonly is: 'too old'; readonly decree: number; readonly by: string }

export interface State {
  readonly decree: number
  readonly body: Uint8Array
  /** The priest that keeps its further pages. */
  readonly by: string
  /** Its pages make one event. */
  readonly isSplit: boolean
  /** The changes before it are right. Otherwise they may come from a law that had to be rebuilt. */
  readonly followsGap: boolean
  /** The gap was not cut from the ledger, but cannot be read. */
  readonly isDamaged: boolean
}

/** What the feed has found out about all of its watches. */
export type Noticed =
  /** All events up to this decree have arrived. */
  | { readonly is: 'seen'; readonly decree: number }
  /** A majority has confirmed that all which had passed at this moment has arrived. */
  | { readonly is: 'confirmed'; readonly asOf: Moment }
  /** The priest waits for the decree `after`, which a majority did not have a moment ago. */
  | { readonly is: 'delayed' }
  /** Another parliament is followed from now on, as after a restore. */
  | { readonly is: 'replaced' }

type Reply<Type> = Extract<CitizenReply, { type: Type }>

/** A request for a watch at one priest. */
export interface Asked {
  /** Whether the subscriber needs each change from some decree on, so that a state would leave a gap. */
  readonly needsChanges: boolean
  /** What the first reply has to show, since older priests ignore the fields that ask for it. */
  readonly needs: Ability | undefined
  /** Whether the priest has replied to it before. */
  readonly hasBegun: boolean
}

/**
 * Interprets a reply that has the id of a watch, from its usual priest or from another.
 * @returns an error if the priest refuses or ends the watch; null for a reply that no watch gets
 */
export function newsIn(
  reply: CitizenReply,
  { needsChanges, needs, hasBegun }: Asked,
  priest: Pick<PriestConnection, 'name' | 'can'>,
): Served | ParliamentError | null {
  if (reply.type === 'error') return new ParliamentError(reply.code, reply.message, 'none')
  if (reply.type !== 'watching' && reply.type !== 'state' && reply.type !== 'event') return null
  const [{ decree }, by] = [reply, priest.name]
  if (needs !== undefined && !hasBegun && !priest.can(needs, reply)) return { is: 'too old', decree, by }
  if (reply.type === 'watching')
    return { is: 'progress', decree, by, reach: reply.reach, past: reply.past, isLast: reply.isLast }
  const { body } = reply
  if (reply.type === 'event') return { is: 'change', decree, body }
  const { lacks = false, isSplit = false, isDamaged = false } = reply
  // A priest before 0.6 does not say that it lacks changes. Neither does one that has no history to begin with.
  const isGap = needsChanges && (lacks || !hasBegun || !priest.can('pace changes'))
  return { is: isGap ? 'gap' : 'state', decree, body, by, isSplit, followsGap: isGap || lacks, isDamaged }
}
