import type { Requester } from '../requester.js'
import { Turns } from '../turns.js'
import type { PendingRequest } from './request.js'

/**
 * Whose request it is, so that citizens can be served in turn: the connection. If another priest forwards it, that is
 * the session of a petition, and for an inquiry the number that this priest has given to the connection, with a minus.
 * All other requests that one priest forwards count as those of one citizen, as do its inquiries before 0.8.
 */
export type CitizenKey = Requester | number

export function citizenOf({ requester, message: asked }: PendingRequest): CitizenKey {
  if (!requester.isPriest) return requester
  if (asked.type === 'petition') return asked.session
  return asked.type === 'inquiry' && asked.client !== undefined ? -asked.client : requester
}

const bytesOf = ({ bytes }: PendingRequest): number => bytes

/** Requests that wait for the same thing. */
export class RequestQueue extends Turns<PendingRequest> {
  /** @param order `as they came` puts all citizens into one line */
  constructor(order: 'in turn' | 'as they came') {
    super(order === 'in turn' ? citizenOf : () => 0, bytesOf)
  }
}
