import { type Address, isName, type Name } from '@paxon/synod'
import { isAddress } from '@paxon/wire'

/** The most names in the address book; a roll has at most 31. */
const ADDRESSES_MAX = 64
/**
 * A handshake lists at most this many unused priests (not needed by the roll, and not connected). They are listed at
 * all because they may have only just started.
 */
const UNUSED_TOLD_MAX = 8

/** The address of a priest that is neither needed nor connected is forgotten after this time, ms. */
export const FORGET_MS = 600_000

/** The facts by which addresses are ranked. */
export interface AddressUse {
  /** Whether the last known roll needs this priest (see `neededNames`); null before a roll is known. */
  readonly isNeeded: (name: Name) => boolean | null
  /** Whether this peer is connected and has sent its hello. */
  readonly isMet: (name: Name) => boolean
}

/**
 * How far a reported address is trusted. `fresh`: the source has reason to think that the priest is running, so the
 * address may evict an older one. `hearsay`: the address is added only if there is space.
 */
export type Trust = 'fresh' | 'hearsay' | 'none'

/**
 * The addresses at which peers and citizens reach each priest, including this one. Gods and peers may report any number
 * of priests that are long gone, so a full book evicts its lowest-ranked addresses instead of refusing new ones.
 */
export class PeerAddressBook {
  private readonly me: Name
  private readonly use: AddressUse
  private readonly addresses: Map<Name, Address>
  /**
   * Breaks ties when addresses are evicted: the more recently a name was reported, the higher its number. Names loaded
   * from the ledger count as 0, and names known only by `hearsay` as -1.
   */
  private readonly freshness = new Map<Name, number>()
  private news = 0
  /** Since when each priest has been neither needed nor connected, monotonic ms. */
  private readonly unusedSince = new Map<Name, number>()

  /** @param known the addresses from the ledger, where an earlier release may have written invalid ones */
  constructor(me: Name, own: Address, known: ReadonlyMap<Name, Address>, use: AddressUse) {
    const others = [...known].filter(([name, address]) => name !== me && isAddress(address))
    this.me = me
    this.use = use
    this.addresses = new Map([[me, own], ...others.slice(0, ADDRESSES_MAX - 1)])
  }

  get all(): ReadonlyMap<Name, Address> {
    return this.addresses
  }

  get forPeers(): ReadonlyMap<Name, Address> {
    const { isNeeded, isMet } = this.use
    const unused = this.bestFirst().filter(([name]) => name !== this.me && isNeeded(name) === false && !isMet(name))
    const told = new Map(this.addresses)
    for (const [name] of unused.slice(UNUSED_TOLD_MAX)) told.delete(name)
    return told
  }

  get peerUrls(): Map<Name, string> {
    return new Map([...this.addresses].map(([name, { peer }]) => [name, peer]))
  }

  /** The URLs for citizens, highest rank first, since citizens keep only the first few. */
  get citizensUrls(): Map<Name, string> {
    return new Map(this.bestFirst().map(([name, { citizens }]) => [name, citizens]))
  }

  has(name: Name): boolean {
    return this.addresses.has(name)
  }

  /**
   * Removes the addresses that have been unused for `FORGET_MS`, and those at which another priest now listens. Called
   * periodically.
   * @returns the removed names
   */
  forgetUnused(now: number): Name[] {
    for (const name of this.addresses.keys()) {
      if (this.rankOf(name) > 0) this.unusedSince.delete(name)
      else if (!this.unusedSince.has(name)) this.unusedSince.set(name, now)
    }
    const old = [...this.unusedSince].flatMap(([name, since]) => (now - since >= FORGET_MS ? [name] : []))
    return [...this.forget(old), ...this.forget(this.succeeded())]
  }

  /**
   * Stores the valid ones of these addresses, except this priest's own.
   * @returns the evicted names; null if nothing has changed
   */
  learn(addresses: Readonly<Record<string, Address>>, trustIn: (name: Name) => Trust): Name[] | null {
    const before = new Map(this.addresses)
    this.news += 1
    for (const [name, address] of Object.entries(addresses)) {
      if (!isName(name) || name === this.me || !isAddress(address)) continue
      const trust = trustIn(name)
      if (trust === 'none') continue
      if (trust === 'fresh') this.freshness.set(name, this.news)
      else if (!before.has(name)) this.freshness.set(name, -1)
      this.addresses.set(name, address)
    }
    this.forget(this.succeeded())
    this.forget(this.bestFirst().flatMap(([name], place) => (place < ADDRESSES_MAX ? [] : [name])))
    const forgotten = [...before.keys()].filter((name) => !this.addresses.has(name))
    const isSame = [...this.addresses].every(
      ([name, { peer, citizens }]) => before.get(name)?.peer === peer && before.get(name)?.citizens === citizens,
    )
    return isSame && forgotten.length === 0 ? null : forgotten
  }

  /**
   * Returns the priests whose address now belongs to another priest, unless the roll still needs them. Dialling such an
   * address would disturb its new owner.
   */
  private succeeded(): Name[] {
    const { isNeeded, isMet } = this.use
    const isThere = (name: Name) => name === this.me || isMet(name)
    const all = [...this.addresses]
    const taken = new Set(all.flatMap(([name, { peer }]) => (isThere(name) ? [peer] : [])))
    return all.flatMap(([name, { peer }]) =>
      taken.has(peer) && !isThere(name) && isNeeded(name) === false ? [name] : [],
    )
  }

  private bestFirst(): [Name, Address][] {
    const freshnessOf = (name: Name) => this.freshness.get(name) ?? 0
    return [...this.addresses].sort(([a], [b]) => this.rankOf(b) - this.rankOf(a) || freshnessOf(b) - freshnessOf(a))
  }

  /** Ranks this priest highest, then needed priests, then connected ones; 0 for all others. */
  private rankOf(name: Name): number {
    if (name === this.me) return 4
    return (this.use.isNeeded(name) === true ? 2 : 0) + (this.use.isMet(name) ? 1 : 0)
  }

  private forget(names: Name[]): Name[] {
    for (const name of names) for (const table of [this.addresses, this.freshness, this.unusedSince]) table.delete(name)
    return names
  }
}
