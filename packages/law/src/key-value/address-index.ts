const TWO_TO_32 = 0x1_0000_0000
/** So many bits of a hash are stored with its address, in one number. The others choose the list. */
const STORED_BITS = 20

const leastOf = (hash: number): number => (hash & (2 ** STORED_BITS - 1)) * TWO_TO_32

/**
 * Maps hashes of 32 bits to addresses of 32 bits, in 4,096 sorted lists of numbers. A `Map` would take four times the
 * memory. In a hash table of our own, a caller could make keys collide, since the law has no random seed.
 */
export class AddressIndex {
  /** The heap that an entry takes, with the spare capacity of its list. */
  static readonly ENTRY_BYTES = 12
  private readonly lists = new Map<number, number[]>()

  /** Returns an address with this hash for which `isWanted` holds. */
  find(hash: number, isWanted: (address: number) => boolean): number | undefined {
    const [list, least] = [this.listOf(hash), leastOf(hash)]
    for (let at = placeIn(list, least); at < list.length; at++) {
      const address = (list[at] ?? 0) - least
      if (address >= TWO_TO_32) break
      if (isWanted(address)) return address
    }
    return undefined
  }

  add(hash: number, address: number): void {
    const [list, least] = [this.listOf(hash), leastOf(hash)]
    list.splice(placeIn(list, least), 0, least + address)
  }

  /** Replaces an address that the index has for this hash. */
  move(hash: number, from: number, to: number): void {
    const [list, least] = [this.listOf(hash), leastOf(hash)]
    list[list.indexOf(least + from, placeIn(list, least))] = least + to
  }

  /** Deletes an address that the index has for this hash. */
  delete(hash: number, address: number): void {
    const [list, least] = [this.listOf(hash), leastOf(hash)]
    list.splice(list.indexOf(least + address, placeIn(list, least)), 1)
  }

  private listOf(hash: number): number[] {
    const list = this.lists.get(hash >>> STORED_BITS) ?? []
    if (list.length === 0) this.lists.set(hash >>> STORED_BITS, list)
    return list
  }
}

/** Returns the position of the first entry of a hash, or where it belongs. The entries of one hash have no order. */
function placeIn(list: readonly number[], least: number): number {
  let [low, high] = [0, list.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((list[middle] ?? 0) < least) low = middle + 1
    else high = middle
  }
  return low
}
