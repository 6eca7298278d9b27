import type { Requester } from '../requester.js'
import type { PendingRequest } from './request.js'

/**
 * Whose request it is, so that citizens can be served in turn: the connection, or the session if another priest
 * forwards it. Requests without a session that one priest forwards count as those of one citizen.
 */
export type CitizenKey = Requester | number

export const citizenOf = ({ requester, message: asked }: PendingRequest): CitizenKey =>
  requester.isPriest && asked.type === 'petition' ? asked.session : requester

/** How many bytes of requests a citizen may add to its credit in each round. */
const ROUND_BYTES = 64 * 1024

/** The requests of one citizen, and how many bytes of them may still be taken in its turn. */
interface Line {
  requests: PendingRequest[]
  credit: number
}

/**
 * Requests that wait for the same thing. Citizens are served in turn, by bytes (deficit round robin): a short request
 * does not wait until the many large ones of another citizen are gone. The requests of one citizen keep their order.
 */
export class RequestQueue {
  /** How many requests wait. */
  length = 0
  bytes = 0
  /** In the order of their turns. */
  private readonly lines = new Map<CitizenKey, Line>()
  private readonly hasOneLine: boolean

  /** @param order `as they came` puts all citizens into one line */
  constructor(order: 'in turn' | 'as they came') {
    this.hasOneLine = order === 'as they came'
  }

  push(request: PendingRequest): void {
    const citizen = this.hasOneLine ? 0 : citizenOf(request)
    const line = this.lines.get(citizen)
    if (line === undefined) this.lines.set(citizen, { requests: [request], credit: ROUND_BYTES })
    else line.requests.push(request)
    this.length += 1
    this.bytes += request.bytes
  }

  /** Removes the next requests: at most `count`, and none after those that reach `bytesMax` together. */
  take(count: number, bytesMax = Number.POSITIVE_INFINITY): PendingRequest[] {
    const taken: PendingRequest[] = []
    let bytes = 0
    // A citizen that is moved to the end during this loop has its next turn in the same loop.
    for (const [citizen, line] of this.lines) {
      let served = 0
      for (const request of line.requests) {
        if (taken.length >= count || bytes >= bytesMax) break
        if (request.bytes > line.credit) break
        line.credit -= request.bytes
        bytes += request.bytes
        taken.push(request)
        served += 1
      }
      const isServed = served === line.requests.length
      if (served > 0) line.requests.splice(0, served)
      if (isServed) this.lines.delete(citizen)
      if (taken.length >= count || bytes >= bytesMax) break
      if (isServed) continue
      line.credit += ROUND_BYTES
      this.lines.delete(citizen)
      this.lines.set(citizen, line)
    }
    this.length -= taken.length
    this.bytes -= bytes
    return taken
  }

  /** Removes and returns the requests for which the condition holds; without one, all. */
  remove(condition?: (request: PendingRequest) => boolean): PendingRequest[] {
    const removed: PendingRequest[] = []
    for (const [citizen, line] of this.lines) {
      const kept: PendingRequest[] = []
      for (const request of line.requests) (condition?.(request) === false ? kept : removed).push(request)
      if (kept.length === 0) this.lines.delete(citizen)
      else line.requests = kept
    }
    this.length -= removed.length
    for (const { bytes } of removed) this.bytes -= bytes
    return removed
  }

  *[Symbol.iterator](): Generator<PendingRequest> {
    for (const { requests } of this.lines.values()) yield* requests
  }
}
