export const compare = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1)

/**
 * Returns the index of the first item whose key is not below `key`, or the length. `items` are sorted by their keys.
 */
export function firstAtLeast<T>(items: readonly T[], key: string, keyOf: (item: T) => string): number {
  let from = 0
  for (let to = items.length; from < to;) {
    const middle = (from + to) >> 1
    if (keyOf(items[middle] as T) < key) from = middle + 1
    else to = middle
  }
  return from
}

/** Returns the items whose `prefix` begins with `start`. `items` are sorted by `prefix`. */
export function startingWith<T extends { readonly prefix: string }>(items: readonly T[], start: string): T[] {
  const from = firstAtLeast(items, start, ({ prefix }) => prefix)
  let to = from
  while (items[to]?.prefix.startsWith(start)) to++
  return items.slice(from, to)
}
