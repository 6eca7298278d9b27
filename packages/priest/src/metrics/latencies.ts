import type { Clock } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import type { CitizenReply } from '@paxon/wire'
import { type PendingRequest, voids } from '../requests/request.ts'
import { Durations } from './durations.ts'

/** From one machine to across an ocean, and on to the default deadline of a call. */
const BOUNDS_MS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000]

/** How long a priest's clients wait for it, and how far away its peers are. */
export class Latencies {
  readonly writes = new Durations(BOUNDS_MS)
  readonly reads = new Durations(BOUNDS_MS)
  readonly roundTrips = new Map<Name, Durations>()

  /**
   * Records the time from a request's arrival to its reply. A forwarded request counts only at the client's own priest.
   * A request that was given up in flight counts too, since those are the slowest. Refusals do not: a flood of quick
   * ones would hide how long the other requests take.
   */
  replied({ requester, message, deadline, isVital }: PendingRequest, reply: CitizenReply, clock: Clock): void {
    if (requester.isPriest || isVital) return
    if (reply.type === 'error' && reply.code !== 'OUTCOME_UNKNOWN' && reply.code !== 'NO_MAJORITY') return
    const ms = clock.now() - (deadline - message.left)
    if (message.type === 'inquiry') this.reads.add(ms)
    else if (message.type === 'petition' && !voids(message)) this.writes.add(ms)
  }

  pinged(peer: Name, ms: number): void {
    this.roundTrips.getOrInsertComputed(peer, () => new Durations(BOUNDS_MS)).add(ms)
  }

  /** Forgets the other peers. Learners may use any name, so `roundTrips` would grow without bound. */
  keepOnly(peers: Pick<ReadonlySet<Name>, 'has'>): void {
    for (const name of this.roundTrips.keys()) if (!peers.has(name)) this.roundTrips.delete(name)
  }
}
