import { drawable } from '@paxon/law'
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
 * Lease renewals and connectivity checks may exceed the request limits by this fraction. A citizen's only open request
 * may exceed them by half this fraction, so that a few busy citizens cannot lock out the others.
 */
export const RESERVED_PART = 1 / 4

/**
 * How many lease renewals and connectivity checks per citizen may use the reserved capacity at once. Any more are
 * treated as ordinary reads.
 */
export let VITAL_MAX = 64

/** Maximum unanswered requests per citizen or forwarding priest. */
export let OPEN_REQUESTS_MAX = 16_384

/**
 * Maximum bytes of unanswered requests per citizen, so that one cannot crowd out the others. The last request may
 * exceed it.
 */
export let CITIZEN_BYTES_MAX = 16 * 1024 * 1024

/**
 * Maximum bytes of forwarded requests in the send buffer to the president. Votes and heartbeat answers wait in the same
 * buffer. Without this limit, a slow network could delay them until the president resigns.
 */
export let FORWARDED_BYTES_MAX = 256 * 1024

/**
 * A citizen's reads are not forwarded while its expected and unread answers exceed this many bytes. This is far enough
 * below REPLIES_BYTES_MAX to fit one more answer of maximum size, plus the replies to its writes, lease renewals and
 * connectivity checks.
 */
export let READS_BYTES_MAX = 2 * 1024 * 1024
/** Above this many bytes of unread replies, a requester gets errors instead of answers. */
export let REPLIES_BYTES_MAX = 4 * 1024 * 1024
/** Above this many bytes of unread replies, a citizen is disconnected. */
export let CITIZEN_REPLIES_BYTES_MAX = 8 * 1024 * 1024
/** If all citizens' unread replies total more than this, those with the most are disconnected. */
export let ALL_REPLIES_BYTES_MAX = 128 * 1024 * 1024
/**
 * Memory limit for the changes sent to watches in one iteration of the priest's loop. The same limit applies to the
 * replies that are left for the next iteration.
 */
export let UNSENT_BYTES_MAX = 16 * 1024 * 1024

/** Maximum turns at keys that a president holds or queues, in all and for one client. Further callers get none. */
export let TURNS_MAX = 1_024
export let CLIENT_TURNS_MAX = 128
/** Maximum keys and ranges of those turns together, in all and for one client. */
export let TURN_SPANS_MAX = 32_768
export let CLIENT_TURN_SPANS_MAX = 4_096
/** Maximum number and bytes of the writes that wait for turns. One more ends the turns that it would wait for. */
export let PARKED_MAX = 4_096
export let PARKED_BYTES_MAX = 8 * 1024 * 1024

/** A request queued behind others for this many ms counts as delayed by load. */
export let DELAYED_MS = 250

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

drawable((draw) => {
  VITAL_MAX = draw('VITAL_MAX', VITAL_MAX)
  OPEN_REQUESTS_MAX = draw('OPEN_REQUESTS_MAX', OPEN_REQUESTS_MAX)
  CITIZEN_BYTES_MAX = draw('CITIZEN_BYTES_MAX', CITIZEN_BYTES_MAX)
  FORWARDED_BYTES_MAX = draw('FORWARDED_BYTES_MAX', FORWARDED_BYTES_MAX)
  READS_BYTES_MAX = draw('READS_BYTES_MAX', READS_BYTES_MAX)
  REPLIES_BYTES_MAX = draw('REPLIES_BYTES_MAX', REPLIES_BYTES_MAX)
  CITIZEN_REPLIES_BYTES_MAX = draw('CITIZEN_REPLIES_BYTES_MAX', CITIZEN_REPLIES_BYTES_MAX)
  ALL_REPLIES_BYTES_MAX = draw('ALL_REPLIES_BYTES_MAX', ALL_REPLIES_BYTES_MAX)
  UNSENT_BYTES_MAX = draw('UNSENT_BYTES_MAX', UNSENT_BYTES_MAX)
  TURNS_MAX = draw('TURNS_MAX', TURNS_MAX)
  CLIENT_TURNS_MAX = draw('CLIENT_TURNS_MAX', CLIENT_TURNS_MAX)
  TURN_SPANS_MAX = draw('TURN_SPANS_MAX', TURN_SPANS_MAX)
  CLIENT_TURN_SPANS_MAX = draw('CLIENT_TURN_SPANS_MAX', CLIENT_TURN_SPANS_MAX)
  PARKED_MAX = draw('PARKED_MAX', PARKED_MAX)
  PARKED_BYTES_MAX = draw('PARKED_BYTES_MAX', PARKED_BYTES_MAX)
  DELAYED_MS = draw('DELAYED_MS', DELAYED_MS)
})
