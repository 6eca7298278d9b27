import { type Address, isName, type Name } from '@paxon/synod'
import { isAddress } from '@paxon/wire'

/** The most names in the address book; a roll has at most 31. */
const ADDRESSES_MAX = 64
/** Of priests that are neither needed nor connected, a greeting names so many. They may have only just started. */
const UNUSED_TOLD_MAX = 8

/** The address of a priest that is neither needed nor connected is forgotten after this time, ms. */
export const FORGET_MS = 600_000

/** What decides which addresses are worth most. */
export interface AddressUse {
  /** Whether the last roll that this priest knew needs the name; null before it knows one. */
  readonly isNeeded: (name: Name) => boolean | null
  /** Whether this peer is connected and has told its addresses itself. */
  readonly isMet: (name: Name) => boolean
}

/**
 * What a source is worth for one name. `fresh`: it has reason to think that the priest runs, so the address may take
 * the place of an older one. `hearsay`: the address only fills free room.
 */
export type Trust = 'fresh' | 'hearsay' | 'none'

/**
 * Where peers and citizens find each priest, this one included. The book is bounded, and gods and peers may tell of any
 * number of priests that are long gone. So it is never closed to an address: it drops those that are worth least.
 */
export class PeerAddressBook {
  private readonly me: Name
  private readonly use: AddressUse
  private readonly addresses: Map<Name, Address>
  /** Larger for later news of a name. Those from the ledger have none, which counts as 0, and hearsay has -1. */
  private readonly freshness = new Map<Name, number>()
  private news = 0
  /** Since when the address of a name has been of no use, monotonic ms. */
  private readonly unusedSince = new Map<Name, number>()

  /** @param known from the ledger; an earlier version may have written addresses there that are invalid */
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

  /** The best first, since citizens keep only the first ones. */
  get citizensUrls(): Map<Name, string> {
    return new Map(this.bestFirst().map(([name, { citizens }]) => [name, citizens]))
  }

  has(name: Name): boolean {
    return this.addresses.has(name)
  }

  /** Called now and then. @returns the names that it has forgotten */
  forgetUnused(now: number): Name[] {
    for (const name of this.addresses.keys()) {
      if (this.rankOf(name) > 0) this.unusedSince.delete(name)
      else if (!this.unusedSince.has(name)) this.unusedSince.set(name, now)
    }
    const old = [...this.unusedSince].flatMap(([name, since]) => (now - since >= FORGET_MS ? [name] : []))
    return [...this.forget(old), ...this.forget(this.succeeded())]
  }

  /**
   * Takes over the valid ones of these addresses, except this priest's own.
   * @returns the names that had to go for them; null if nothing has changed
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

  /** The names that are not needed, and at whose addresses other priests are now. To dial them would disturb those. */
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

  /** This priest, then the needed ones, then the connected ones; 0 for all others. */
  private rankOf(name: Name): number {
    if (name === this.me) return 4
    return (this.use.isNeeded(name) === true ? 2 : 0) + (this.use.isMet(name) ? 1 : 0)
  }

  private forget(names: Name[]): Name[] {
    for (const name of names) for (const table of [this.addresses, this.freshness, this.unusedSince]) table.delete(name)
    return names
  }
}
