import { Citizen, type Watched } from '@paxon/citizen'
import { EMPTY_QUESTION } from '@paxon/law'
import type { HttpHost } from '@paxon/priest'

export type Peers = NonNullable<ReturnType<HttpHost['peersFor']>>

/**
 * Clients of the other priests. They fetch history that this priest has discarded, since the HTTP caller may know no
 * other address.
 *
 * These clients have all rights. Use them only for a request that has passed {@link tryOut}, and call
 * {@link Relays.reach} before forwarding their data.
 */
export class Relays {
  private readonly host: HttpHost
  /** Shared clients, keyed by the peers' addresses. */
  private readonly open = new Map<string, { readonly citizen: Citizen; users: number }>()

  constructor(host: HttpHost) {
    this.host = host
  }

  /**
   * Waits until this priest has applied `decree`. Call it before forwarding that decree's data from a peer. If an
   * earlier decree revoked the caller's account, applying it closes the caller's connection, so nothing leaks.
   */
  async reach(decree: number, caller: Citizen, signal?: AbortSignal): Promise<void> {
    if (decree > this.host.applied()) await caller.inquire(EMPTY_QUESTION, { atLeast: decree, signal })
  }

  async use<T>(peers: Peers, work: (citizen: Citizen) => Promise<T>): Promise<T> {
    const { clock, roundTripMs, name } = this.host
    const urls = [...peers.at].sort().join(' ')
    const relay = this.open.getOrInsertComputed(urls, () => ({
      citizen: new Citizen({ ...peers, clock, roundTripMs, learn: false, name: `the door for HTTP of ${name}` }),
      users: 0,
    }))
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

/**
 * Reads the key or prefix once with the caller's own client, so that the priest checks the caller's rights.
 * @returns the latest decree
 */
export async function tryOut(
  caller: Citizen,
  what: Watched,
  { deadlineMs }: { readonly deadlineMs?: number | undefined },
): Promise<number> {
  const { decree } =
    what.key === undefined
      ? await caller.page({ prefix: what.prefix }, { limit: 1, values: false, deadlineMs })
      : await caller.get(what.key, { deadlineMs })
  return decree
}
