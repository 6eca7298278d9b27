import { type CitizenReply, ParliamentError } from '@paxon/wire'

/*
 * Limits that keep a priest's memory bounded under any load. A request is refused with OVERLOADED when its sender has
 * too many open (citizens-door.ts), when too many are queued (QUEUES in scheduler.ts), or when the sender does not read
 * its replies. A citizen that reads nothing is disconnected. Lease renewals and connectivity checks have reserved
 * capacity.
 */

export interface RequestLimits {
  /**
   * Maximum number of requests waiting for a president or for space in its pipeline. The same limit applies separately
   * to requests waiting for this priest's law, and to those forwarded to the president.
   */
  readonly waitingMax: number
  /** Maximum total body size of waiting requests, and separately of forwarded ones. */
  readonly waitingBytesMax: number
  /** @internal Lets tests expire answers sooner. */
  readonly answersKeptMs?: number
}

export const REQUEST_LIMITS: RequestLimits = { waitingMax: 20_000, waitingBytesMax: 64 * 1024 * 1024 }

/**
 * Fraction by which lease renewals and connectivity checks may exceed the limits. A citizen with no other open request
 * may exceed them by half as much, so that a few busy citizens cannot lock out the others.
 */
export const RESERVED_PART = 1 / 4

/** How many open renewals and checks per citizen may use the reserved capacity. Further ones are ordinary reads. */
export const VITAL_MAX = 64

/** Maximum unanswered requests per citizen or forwarding priest. */
export const OPEN_REQUESTS_MAX = 16_384

/**
 * Maximum bytes of unanswered requests per citizen, so that one cannot crowd out the others. The last request may
 * exceed it.
 */
export const CITIZEN_BYTES_MAX = 16 * 1024 * 1024

/**
 * Maximum bytes of forwarded requests in the send buffer to the president. Votes and heartbeat answers queue behind
 * them. With more, on a slow network, the president would hear no majority in time and resign.
 */
export const FORWARDED_BYTES_MAX = 256 * 1024

/**
 * A citizen's reads are not forwarded while the answers that it awaits or has not read exceed this many bytes. Even
 * after one more maximum-size answer, REPLIES_BYTES_MAX then leaves room for replies to lease renewals, connectivity
 * checks and writes.
 */
export const READS_BYTES_MAX = 2 * 1024 * 1024
/** Above this many bytes of unread replies, a requester gets errors instead of answers. */
export const REPLIES_BYTES_MAX = 4 * 1024 * 1024
/** Above this many bytes of unread replies, a citizen is disconnected. */
export const CITIZEN_REPLIES_BYTES_MAX = 8 * 1024 * 1024
/** If all citizens' unread replies total more than this, those with the most are disconnected. */
export const ALL_REPLIES_BYTES_MAX = 128 * 1024 * 1024
/**
 * Memory limit for the changes sent to watches in one iteration of the priest's loop, and for replies deferred to the
 * next.
 */
export const UNSENT_BYTES_MAX = 16 * 1024 * 1024

/** A request queued behind others for this many ms counts as delayed by load. */
export const DELAYED_MS = 250

/** Approximate size of a reply without its body. */
const REPLY_HEAD_BYTES = 128

export function replyBytes(reply: CitizenReply): number {
  if ('body' in reply) return REPLY_HEAD_BYTES + reply.body.length
  const { store, rights } = reply.type === 'status' ? reply.status : {}
  return REPLY_HEAD_BYTES + (store?.prefixes || rights ? JSON.stringify([store?.prefixes, rights]).length : 0)
}

export const tooManyWaiting = (priest: string): ParliamentError =>
  new ParliamentError('OVERLOADED', `${priest} has too many requests waiting; try again after a pause`)

export const tooManyOpen = (priest: string): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `${OPEN_REQUESTS_MAX} of your requests to ${priest} have no reply yet; try again after a pause`,
  )

export const tooManyBytes = (priest: string): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `${CITIZEN_BYTES_MAX} bytes of your requests to ${priest} have no reply yet; try again after a pause`,
  )

export const tooLate = (priest: string): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `${priest} has so many requests that this one would not pass in time; nothing was proposed; try again after a pause`,
  )

export const repliesUnread = (priest: string): ParliamentError =>
  new ParliamentError('OVERLOADED', `the replies of ${priest} are not being read; read them and try again`)

export const diskFull = (priest: string): ParliamentError =>
  new ParliamentError('DISK_FULL', `${priest} takes no petitions: the disks of too many priests are nearly full`)
