import { type CitizenReply, definedOf, type ParliamentError } from '@paxon/wire'

/**
 * The sender of a request: a citizen connected to this priest, or another priest that forwards its citizens' requests.
 */
export interface Requester {
  /** Queues a reply, to be sent at the end of this loop iteration. Ignored once the requester is gone. */
  reply(reply: CitizenReply): void
  readonly gone: boolean
  /** Bytes of replies still buffered for sending. */
  readonly unreadBytes: number
  /** Whether the requester reads its replies too slowly. If so, it gets errors instead of answers. */
  readonly isCongested: boolean
  /** Whether the requester is another priest, whose requests are not forwarded again. */
  readonly isPriest: boolean
  /** Counts a client's successful writes. Absent for a forwarding priest, which counts them itself. */
  readonly record?: { passed(bytes: number): void }
  /** Called before the answer to a request that needed a majority. @param arrivedAt by this priest's clock, ms */
  served?(id: number, arrivedAt: number): void
}

export const errorReply = (id: number, error: ParliamentError): CitizenReply => {
  const { code, message, outcome, reason, retryAfterMs } = error
  return { type: 'error', id, code, message, outcome, ...definedOf({ reason, retryAfterMs }) }
}
