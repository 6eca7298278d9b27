import { CHANGES_VERSION, type CitizenReply, type CitizenRequest, type ParliamentError, type Topic } from '@paxon/wire'
import type { Moment } from '../moment.js'

/** Somebody who follows a topic. */
export interface Follower {
  readonly topic: Topic
  /** Where to go on: after this decree; null for the state. */
  readonly after: number | null
  /** Whether the state is no substitute for the changes that have led to it. */
  readonly wantsEachChange: boolean
  /** Whether a majority is to confirm regularly that it lacks nothing. */
  readonly wantsConfirmations: boolean
  /** What a priest of this parliament is asked, to go on where the follower is. */
  request(id: number, parliament: string | null): CitizenRequest
  /** False if this first reply shows that the priest's release is too old for that request. */
  canBeginWith?(reply: CitizenReply): boolean
  /** A reply to that request. @param by the priest that sends it */
  received(reply: CitizenReply, by: string): void
  /** All events up to this decree have arrived. */
  seen(decree: number): void
  /** All that had passed at this moment has arrived. */
  confirmed(asOf: Moment): void
  /** The priest waits for a decree that it does not have, and has for long. */
  delayed(): void
  /** Another parliament is followed from now on, in which `after` means nothing. */
  startOver(): void
  /** No other attempt can help. */
  fail(error: ParliamentError): void
}

/**
 * Whether this is a state in place of changes that another priest may have. A priest before 0.6 does not say so.
 */
export const isLacking = (follower: Follower, reply: CitizenReply, hasBegun: boolean, version: number): boolean =>
  reply.type === 'state' &&
  follower.wantsEachChange &&
  follower.after !== null &&
  (reply.lacks === true || !hasBegun || version < CHANGES_VERSION)
