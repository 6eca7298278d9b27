import { drawable, isOwner } from '@paxon/law'
import { type Brand, type Identity, type Name, parseBallot, type Vouch } from '@paxon/synod'
import {
  BadFrame,
  type CitizenReply,
  decodeReplies,
  decodeRequests,
  encodeReplies,
  encodeRequests,
  type FrameParts,
  utf8,
} from '@paxon/wire'
import {
  FORWARDED_REPLIES,
  FORWARDED_REQUESTS,
  OWNED_REQUESTS,
  type RequestCarrier,
  STAMPED_REQUESTS,
} from '../carrier.ts'
import { READS_BYTES_MAX, REPLIES_BYTES_MAX, replyBytes } from '../request-limits.ts'
import type { Requester } from '../requester.ts'
import { type RequestMessage, splitIntoFrames } from './request.ts'

/*
 * Header size of a forwarded message. A follower forwards its citizens' requests to the president, which sends the
 * replies back. Both have this layout:
 * 1. One byte for the kind.
 * 2. The id of the follower's current run (`Life`).
 * 3. For requests with restricted rights, the name of those rights, placed here so that no citizen can forge it. An
 *    account's name is followed by a space and its version.
 * 4. A frame as on a citizen's connection.
 */

export const FORWARDED_HEAD_BYTES = 1 + 8

/**
 * Identifies one run of a priest: 64 random bits, generated at start and when the ledger is reopened. Forwarded
 * requests carry it, and replies echo it. Otherwise a late reply to an earlier run could be mistaken for the reply to a
 * new request with the same id.
 */
export type Life = Brand<string, 'Life'>

/** @param hex 16 hex digits */
export const lifeOf = (hex: string): Life => hex as Life

/** The number of hex digits that fit in a safe integer, and the number of values they can represent. */
const DIGITS = 13
const COUNT = 16 ** DIGITS

/**
 * Returns a generator of numbers that are unique across priests in practice: it counts up from a random start, taken
 * from `life`.
 */
export function uniqueNumbers(life: Life): () => number {
  let last = Number.parseInt(life.slice(-DIGITS), 16)
  return () => {
    last = (last % COUNT) + 1
    return last
  }
}

export type Forwarded =
  | {
      readonly kind: 'requests'
      readonly life: Life
      readonly owner?: string
      readonly stamp?: number
      readonly requests: readonly RequestMessage[]
    }
  | { readonly kind: 'replies'; readonly life: Life; readonly replies: readonly CitizenReply[] }

function encode(kind: number, life: Life, parts: FrameParts): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, FORWARDED_HEAD_BYTES))
  bytes[0] = kind
  for (let i = 1; i < FORWARDED_HEAD_BYTES; i++) bytes[i] = Number.parseInt(life.slice(2 * i - 2, 2 * i), 16)
  let at = FORWARDED_HEAD_BYTES
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

function readLife(bytes: Uint8Array): Life {
  let hex = ''
  for (const byte of bytes.subarray(1, FORWARDED_HEAD_BYTES)) hex += byte.toString(16).padStart(2, '0')
  return lifeOf(hex)
}

/** @param owner the rights entry that sent all these requests; null for the main secret */
export function encodeForwardedRequests(
  life: Life,
  requests: readonly RequestMessage[],
  owner: string | null = null,
  stamp?: number,
): Uint8Array {
  if (owner === null) return encode(FORWARDED_REQUESTS, life, encodeRequests(requests))
  const [kind, who] = stamp === undefined ? [OWNED_REQUESTS, owner] : [STAMPED_REQUESTS, `${owner} ${stamp}`]
  return encode(kind, life, [Uint8Array.of(who.length), utf8(who), ...encodeRequests(requests)])
}

export const encodeForwardedReplies = (life: Life, replies: readonly CitizenReply[]): Uint8Array =>
  encode(FORWARDED_REPLIES, life, encodeReplies(replies))

/** @throws BadFrame */
export function decodeForwarded(bytes: Uint8Array): Forwarded {
  if (bytes.length < FORWARDED_HEAD_BYTES) throw new BadFrame('a carried part is shorter than its head')
  const life = readLife(bytes)
  const frame = bytes.subarray(FORWARDED_HEAD_BYTES)
  if (bytes[0] === FORWARDED_REPLIES) return { kind: 'replies', life, replies: decodeReplies(frame) }
  if (bytes[0] === FORWARDED_REQUESTS) return { kind: 'requests', life, requests: requestsIn(frame) }
  if (bytes[0] !== OWNED_REQUESTS && bytes[0] !== STAMPED_REQUESTS)
    throw new BadFrame('a carried part is neither requests nor replies')
  const end = 1 + (frame[0] ?? 0)
  const who = String.fromCharCode(...frame.subarray(1, end))
  const [, owner, stamp] = bytes[0] === OWNED_REQUESTS ? [who, who] : (/^(\S+) ([1-9]\d{0,14})$/.exec(who) ?? [])
  if (!isOwner(owner)) throw new BadFrame('forwarded requests have no valid name of an entry')
  const requests = requestsIn(frame.subarray(end))
  return { kind: 'requests', life, owner, ...(stamp !== undefined && { stamp: Number(stamp) }), requests }
}

function requestsIn(frame: Uint8Array): RequestMessage[] {
  const requests: RequestMessage[] = []
  for (const request of decodeRequests(frame)) {
    const { type } = request
    if (
      type !== 'petition' &&
      type !== 'inquiry' &&
      type !== 'session' &&
      type !== 'save' &&
      type !== 'roll' &&
      type !== 'want' &&
      type !== 'accounts'
    )
      throw new BadFrame(`a request of type ${request.type} cannot be forwarded`)
    requests.push(request)
  }
  return requests
}

/**
 * Returns the vouch attached to a forwarded read, or null. In a vouch, a follower states that it has promised no ballot
 * above the president's. This can save the president a heartbeat round.
 */
export function vouchOf(by: Identity, asked: RequestMessage): Vouch | null {
  const ballot = asked.type === 'inquiry' && asked.vouch !== undefined ? parseBallot(asked.vouch) : null
  return ballot && { by, ballot }
}

/**
 * Number of recent request ids remembered per priest, to detect duplicates. A priest never has this many forwarded
 * requests open.
 */
const IDS_KEPT = 32_768
/**
 * Reads from a forwarding priest wait while more than this many bytes to it are unsent. All its clients share that
 * connection, so a backlog delays them all. Applies only while many replies are being sent.
 */
let LINK_UNREAD_BYTES_MAX = 256 * 1024

/**
 * Another priest that forwards its citizens' requests to this one. An iteration's replies are normally sent back
 * together.
 */
export class ForwardingPriest implements Requester {
  readonly isPriest = true
  gone = false
  /** Number of unanswered requests. */
  openRequests = 0
  /** Bytes of replies since the last tick. */
  recentBytes = 0
  readonly life: Life
  private readonly name: Name
  private readonly carrier: RequestCarrier
  private readonly onReply: () => void
  private replies: CitizenReply[] = []
  private bytes = 0
  /** The last request id received in each slot, indexed by id modulo IDS_KEPT. */
  private readonly lastIds = new Float64Array(IDS_KEPT)

  /** @param onReply schedules an iteration, so that queued replies are flushed */
  constructor(name: Name, life: Life, carrier: RequestCarrier, onReply: () => void) {
    this.name = name
    this.life = life
    this.carrier = carrier
    this.onReply = onReply
  }

  get unreadBytes(): number {
    return this.bytes + this.carrier.bufferedBytes(this.name)
  }

  /**
   * This priest's reads wait while more than this many bytes to it are unsent. The lower limit applies only after many
   * recent replies. Otherwise a backlog of decrees, which share the buffer, would block the reads.
   */
  get unreadBytesMax(): number {
    return this.recentBytes > LINK_UNREAD_BYTES_MAX ? LINK_UNREAD_BYTES_MAX : READS_BYTES_MAX
  }

  get isCongested(): boolean {
    return this.unreadBytes > REPLIES_BYTES_MAX
  }

  /**
   * Whether a forwarded request arrives for the first time. The network may duplicate messages (the paper, section
   * 3.1), and a duplicate must not be proposed: the citizen may already have been told that its write did not happen.
   * An id too old to be remembered counts as a duplicate.
   * @param id unique per forwarded request, counted from 1 in each run of the sender
   */
  isFirstArrival(id: number): boolean {
    const place = id % IDS_KEPT
    if ((this.lastIds[place] ?? 0) >= id) return false
    this.lastIds[place] = id
    return true
  }

  reply(reply: CitizenReply): void {
    this.openRequests -= 1
    this.replies.push(reply)
    const bytes = replyBytes(reply)
    this.bytes += bytes
    this.recentBytes += bytes
    this.onReply()
  }

  flush(): void {
    if (this.replies.length === 0) return
    if (!this.gone) {
      // If our connection to that priest is down, keep the replies for later. It may still be waiting for them, since
      // it sends over a separate connection and may not have noticed.
      if (!this.carrier.isConnected(this.name) && !this.isCongested) return
      for (const replies of splitIntoFrames(this.replies))
        this.carrier.forward(this.name, encodeForwardedReplies(this.life, replies))
    }
    this.replies = []
    this.bytes = 0
  }
}

drawable((draw) => {
  LINK_UNREAD_BYTES_MAX = draw('LINK_UNREAD_BYTES_MAX', LINK_UNREAD_BYTES_MAX)
})
