import { type CitizenReply, ParliamentError } from '@paxon/wire'

/*
 * Load that a priest refuses, so that its memory stays bounded whatever citizens and other priests do. A request is
 * refused with OVERLOADED when its requester has too many open (citizens-door.ts), when too many wait here
 * (QUEUES in scheduler.ts), or when the requester does not read its replies. A citizen that reads nothing at all is
 * disconnected. Renewals and checks have room beyond what other requests can fill.
 */

export interface RequestLimits {
  /**
   * The most requests that wait for a president or for room in its window. The same limit holds for those that wait for
   * this priest's own law, and for those that are forwarded to the president.
   */
  readonly waitingMax: number
  /** The most bytes of bodies among the requests that wait, and among those that are forwarded. */
  readonly waitingBytesMax: number
  /** @internal Lets tests expire answers sooner. */
  readonly answersKeptMs?: number
}

export const REQUEST_LIMITS: RequestLimits = { waitingMax: 20_000, waitingBytesMax: 64 * 1024 * 1024 }

/**
 * The part by which these limits are higher for renewals and checks. Half of it is also there for the first open
 * request of each citizen, so that a few citizens cannot lock out the others.
 */
export const RESERVED_PART = 1 / 4

/** So many open renewals and checks of one citizen get reserved room. Further ones are reads like any other. */
export const VITAL_MAX = 64

/** The most requests of one citizen, or of one priest on behalf of its citizens, that have no reply yet. */
export const OPEN_REQUESTS_MAX = 16_384

/**
 * The most bytes of requests of one citizen that have no reply yet; the last request may exceed it. The others find
 * room even if one citizen sends without end.
 */
export const CITIZEN_BYTES_MAX = 16 * 1024 * 1024

/**
 * The most bytes of forwarded requests that the network has not taken yet. Votes and answers to heartbeats wait behind
 * them. With more, a president on a slow network would not hear from a majority in time, and resign.
 */
export const FORWARDED_BYTES_MAX = 256 * 1024

/**
 * With more bytes of answers that are expected from another priest or unread, the reads of a citizen are not forwarded.
 * One more answer of any size leaves room below REPLIES_BYTES_MAX for renewals, checks and the answers to writes.
 */
export const READS_BYTES_MAX = 2 * 1024 * 1024
/** With more bytes of unread replies a requester gets errors instead of answers, until it has caught up. */
export const REPLIES_BYTES_MAX = 4 * 1024 * 1024
/** With more bytes of unread replies a citizen is disconnected. */
export const CITIZEN_REPLIES_BYTES_MAX = 8 * 1024 * 1024
/** With more bytes of unread replies at all citizens together, those with the most are disconnected. */
export const ALL_REPLIES_BYTES_MAX = 128 * 1024 * 1024
/** The most memory for the changes that one turn sends to watches, and for replies that are left for the next turn. */
export const UNSENT_BYTES_MAX = 16 * 1024 * 1024

/** A request that has waited for others for this time counts as delayed by load, ms. */
export const DELAYED_MS = 250

/** Roughly what a reply takes besides its body. */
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
