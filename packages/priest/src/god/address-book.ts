import { type Address, isName, type Name } from '@paxon/synod'
import { isAddress } from '@paxon/wire'

/** The most names in the address book; a roll has at most 31. */
const ADDRESSES_MAX = 64

/** The address of a priest that is neither needed nor connected is forgotten after this time, ms. */
export const FORGET_MS = 600_000

/** Where peers and citizens find each priest, this one included. */
export class AddressBook {
  private readonly me: Name
  private readonly addresses: Map<Name, Address>
  /** Since when the address of a name has been of no use, monotonic ms. */
  private readonly unusedSince = new Map<Name, number>()

  /** @param known from the ledger; an earlier version may have written addresses there that are invalid */
  constructor(me: Name, own: Address, known: ReadonlyMap<Name, Address>) {
    const others = [...known].filter(([name, address]) => name !== me && isAddress(address))
    this.me = me
    this.addresses = new Map([[me, own], ...others.slice(0, ADDRESSES_MAX - 1)])
  }

  get all(): ReadonlyMap<Name, Address> {
    return this.addresses
  }

  get peerUrls(): Map<Name, string> {
    return new Map([...this.addresses].map(([name, { peer }]) => [name, peer]))
  }

  get citizensUrls(): Map<Name, string> {
    return new Map([...this.addresses].map(([name, { citizens }]) => [name, citizens]))
  }

  has(name: Name): boolean {
    return this.addresses.has(name)
  }

  /**
   * Called now and then. A full book forgets at once, so that a newcomer finds room.
   * @returns the names that it has forgotten
   */
  forgetUnused(isUsed: (name: Name) => boolean, now: number): Name[] {
    const isFull = this.addresses.size >= ADDRESSES_MAX
    const forgotten: Name[] = []
    for (const name of this.addresses.keys()) {
      const since = this.unusedSince.get(name) ?? now
      this.unusedSince.delete(name)
      if (name === this.me || isUsed(name)) continue
      if (isFull || now - since >= FORGET_MS) forgotten.push(name)
      else this.unusedSince.set(name, since)
    }
    for (const name of forgotten) this.addresses.delete(name)
    return forgotten
  }

  /**
   * Takes over the valid ones of these addresses, except this priest's own.
   * @param isTrusted whether the source may say where this priest is @returns whether anything has changed
   */
  learn(addresses: Readonly<Record<string, Address>>, isTrusted: (name: Name) => boolean): boolean {
    let hasChanged = false
    for (const [name, address] of Object.entries(addresses)) {
      if (!isName(name) || name === this.me || !isAddress(address) || !isTrusted(name)) continue
      if (this.addresses.size >= ADDRESSES_MAX && !this.addresses.has(name)) continue
      const before = this.addresses.get(name)
      if (before?.peer === address.peer && before.citizens === address.citizens) continue
      this.addresses.set(name, address)
      hasChanged = true
    }
    return hasChanged
  }
}
