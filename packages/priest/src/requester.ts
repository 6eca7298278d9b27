import type { CitizenReply, ParliamentError } from '@paxon/wire'

/**
 * Who waits for the reply: a citizen that is connected to this priest, or another priest that forwards its citizens'
 * requests.
 */
export interface Requester {
  /** Ignored once the requester is gone. The replies of one turn leave together. */
  reply(reply: CitizenReply): void
  readonly gone: boolean
  /** Of replies that the network has not taken yet. */
  readonly unreadBytes: number
  /** It reads its replies too slowly, and gets errors instead of answers until it has caught up. */
  readonly isCongested: boolean
  /** Requests of another priest are not forwarded a second time. */
  readonly isPriest: boolean
  /** Counts a client's writes that were not refused. A priest that forwards counts them itself. */
  readonly record?: { passed(bytes: number): void }
}

export const errorReply = (id: number, { code, message, outcome }: ParliamentError): CitizenReply => ({
  type: 'error',
  id,
  code,
  message,
  outcome,
})
