import { Citizen } from '@paxon/citizen'
import { EMPTY_QUESTION } from '@paxon/law'
import type { HttpHost } from '@paxon/priest'

export type Peers = NonNullable<ReturnType<HttpHost['peersFor']>>

/**
 * Clients of the other priests, for what this one no longer has, since a caller may know no other address. They have
 * all rights, so use one only for a request that this priest has accepted from the caller, and pass on
 * only what {@link Relays.reach} allows.
 */
export class Relays {
  private readonly host: HttpHost
  /** By the addresses of the priests. Requests share them. */
  private readonly open = new Map<string, { readonly citizen: Citizen; users: number }>()

  constructor(host: HttpHost) {
    this.host = host
  }

  /**
   * Waits until this priest's law has a decree that a relay tells of. The caller's account may have ended before that
   * decree, and then its connection and its citizen are closed here first.
   */
  async reach(decree: number, caller: Citizen, signal?: AbortSignal): Promise<void> {
    if (decree > this.host.applied()) await caller.inquire(EMPTY_QUESTION, { atLeast: decree, signal })
  }

  async use<T>(peers: Peers, work: (citizen: Citizen) => Promise<T>): Promise<T> {
    const { clock, roundTripMs, name } = this.host
    const urls = [...peers.at].sort().join(' ')
    const relay = this.open.get(urls) ?? {
      citizen: new Citizen({ ...peers, clock, roundTripMs, learn: false, name: `the door for HTTP of ${name}` }),
      users: 0,
    }
    this.open.set(urls, relay)
    relay.users += 1
    try {
      return await work(relay.citizen)
    } finally {
      relay.users -= 1
      if (relay.users === 0) {
        relay.citizen.close()
        this.open.delete(urls)
      }
    }
  }
}
