import { compare } from '../sorted.ts'
import { keyOf, sortKeyOf } from './key-order.ts'
import { Tree } from './tree.ts'

/** The maximum number of entries or children in a B-tree node. */
const NODE_SIZE = 64

/** The number of slots in the lookup cache `recent`; a power of two. */
const RECENT_COUNT = 4_096
/** The memory that a copy of the store costs at once, without its lookup cache. */
const COPY_BYTES = 4_096

/** V8's overhead per entry, excluding the characters of its key and value (bench/scenarios/state-memory.js). */
export const ENTRY_BYTES = 200
/** The additional overhead for a key with a TTL. */
export const EXPIRY_BYTES = 70

export interface Entry {
  /** The key in the form that the tree sorts by; see {@link sortKeyOf}. */
  readonly sortKey: string
  readonly value: string
  /** The number of the decree that wrote the value. */
  readonly version: number
  /** The estimated memory of the key and its value. */
  readonly bytes: number
  /** The lease whose end deletes the key; 0 for none. */
  readonly lease: number
  /** Null for a key without a time to live. */
  readonly expiry: Expiry | null
}

/** A key's entry in the index of expiry times. */
interface Expiry {
  /** The expiry time in ms on the TTL clock (key-clock.ts); at least 1. */
  readonly endsAt: number
  readonly sortKey: string
}

const byEnd = (a: Expiry, b: Expiry): number => a.endsAt - b.endsAt || compare(a.sortKey, b.sortKey)

/** Returns an entry's expiry time; 0 for never. */
export const endOf = (entry: Pick<Entry, 'expiry'> | undefined): number => entry?.expiry?.endsAt ?? 0

/** Creates an entry for {@link Entries.loading}. @param endsAt the expiry time; 0 for never */
export function entryOf(
  key: string,
  value: string,
  version: number,
  bytes: number,
  lease: number,
  endsAt: number,
): Entry {
  const sortKey = sortKeyOf(key)
  return { sortKey, value, version, bytes, lease, expiry: endsAt === 0 ? null : { endsAt, sortKey } }
}

/** An entry that is not shared with any copy, and so may be mutated in place. */
type OwnEntry = { -readonly [Field in keyof Entry]: Entry[Field] }

/**
 * The entries of the key-value law, sorted by the UTF-8 bytes of their keys.
 *
 * Copying takes constant time, since a copy shares all nodes and entries of the tree. Each side then replaces a shared
 * node or entry when it first changes it (copy-on-write).
 */
export class Entries {
  /** Keep `Tree` out of public signatures: the types of sorted-btree do not compile in every kind of project. */
  private tree = new Tree<string, Entry>(compare, NODE_SIZE)
  /** The keys that have a TTL, sorted by expiry time. */
  private ending = new Tree<Expiry, undefined>(byEnd, NODE_SIZE)
  /** The highest version that was written. */
  private newest = 0
  /** Entries up to this version may be shared with a copy of the store, so they must be replaced, not mutated. */
  private sharedUpTo = 0
  /** The total size of the entries that were replaced or deleted while a copy may have shared them. */
  private replacedEntryBytes = 0
  /** A cache of recently used entries, indexed by {@link placeOf}. */
  private readonly recent: (Entry | undefined)[]

  constructor(recentCount = RECENT_COUNT) {
    this.recent = new Array<Entry | undefined>(recentCount).fill(undefined)
  }

  /**
   * Returns a bulk loader, which is fastest for entries in key order. `finish` returns null for a duplicate key. Most
   * work is done in `add`, because `finish` runs in one go and blocks the event loop.
   */
  static loading(): { add(entry: Entry): void; finish(): Entries | null } {
    const entries = new Entries()
    const sortKeys: string[] = []
    const all: Entry[] = []
    return {
      add(entry) {
        if (entry.version > entries.newest) entries.newest = entry.version
        if (entry.expiry !== null) entries.ending.set(entry.expiry, undefined)
        sortKeys.push(entry.sortKey)
        all.push(entry)
      },
      finish() {
        entries.tree.load(sortKeys, all)
        return entries.size === all.length ? entries : null
      },
    }
  }

  get size(): number {
    return this.tree.size
  }

  /** A running total of the memory of entries and nodes that were replaced while a copy may have shared them. */
  get replacedBytes(): number {
    return this.replacedEntryBytes + this.tree.replacedBytes + this.ending.replacedBytes
  }

  /** How many keys have a time to live. */
  get expiringCount(): number {
    return this.ending.size
  }

  /** The earliest expiry time of any key; Infinity if no key has a TTL. */
  get firstEnd(): number {
    return this.ending.minKey()?.endsAt ?? Number.POSITIVE_INFINITY
  }

  /** Returns up to `max` keys that expire before `time`, earliest first. */
  endingBefore(time: number, max: number): string[] {
    const keys: string[] = []
    for (const { endsAt, sortKey } of this.ending.keys()) {
      if (endsAt >= time || keys.length >= max) break
      keys.push(keyOf(sortKey))
    }
    return keys
  }

  get(key: string): Entry | undefined {
    const sortKey = sortKeyOf(key)
    const place = placeOf(sortKey, this.recent.length)
    const recent = this.recent[place]
    if (recent?.sortKey === sortKey) return recent
    const entry = this.tree.get(sortKey)
    this.recent[place] = entry
    return entry
  }

  /**
   * Writes a key. The common case, overwriting an existing key, costs one tree search and no allocation.
   * @param before the key's current entry, from {@link get}
   * @param endsAt the expiry time; 0 for never
   */
  set(
    key: string,
    before: Entry | undefined,
    value: string,
    version: number,
    bytes: number,
    lease = 0,
    endsAt = 0,
  ): void {
    if (version > this.newest) this.newest = version
    if (before === undefined || before.version <= this.sharedUpTo) {
      this.replacedEntryBytes += before?.bytes ?? 0
      const sortKey = before?.sortKey ?? sortKeyOf(key)
      const entry = {
        sortKey,
        value,
        version,
        bytes,
        lease,
        expiry: this.moveEnd(sortKey, before?.expiry ?? null, endsAt),
      }
      this.tree.set(sortKey, entry)
      this.recent[placeOf(sortKey, this.recent.length)] = entry
      return
    }
    const own: OwnEntry = before
    own.value = value
    own.version = version
    own.bytes = bytes
    own.lease = lease
    own.expiry = this.moveEnd(own.sortKey, own.expiry, endsAt)
  }

  private moveEnd(sortKey: string, before: Expiry | null, endsAt: number): Expiry | null {
    if (endsAt === (before === null ? 0 : before.endsAt)) return before
    if (before !== null) this.ending.delete(before)
    if (endsAt === 0) return null
    const expiry = { endsAt, sortKey }
    this.ending.set(expiry, undefined)
    return expiry
  }

  /** @param before the key's current entry, from {@link get} */
  delete(key: string, before: Entry): void {
    if (before.version <= this.sharedUpTo) this.replacedEntryBytes += before.bytes
    const sortKey = sortKeyOf(key)
    this.recent[placeOf(sortKey, this.recent.length)] = undefined
    this.moveEnd(sortKey, before.expiry, 0)
    this.tree.delete(sortKey)
  }

  /** @param hasCache false for a copy that is only iterated, which then has a single slot */
  copy(hasCache = true): Entries {
    const copy = new Entries(hasCache ? RECENT_COUNT : 1)
    copy.tree = this.tree.copy()
    copy.ending = this.ending.copy()
    copy.newest = this.newest
    copy.sharedUpTo = this.newest
    this.sharedUpTo = this.newest
    this.replacedEntryBytes += COPY_BYTES + 8 * copy.recent.length
    return copy
  }

  /** Iterates in key order, starting at `from`. Nothing may be written meanwhile, except to a copy. */
  *inOrder(from = ''): Generator<readonly [key: string, entry: Entry], undefined> {
    for (const [sortKey, entry] of this.tree.entries(sortKeyOf(from))) yield [keyOf(sortKey), entry]
  }

  /** Like {@link inOrder}, from a sort key, for a caller that needs no keys. */
  from(sortKey: string): Iterable<Entry> {
    return this.tree.values(sortKey)
  }

  /**
   * Yields all entries in key order, in batches of about `chars` characters. A large store's entries are scattered in
   * memory, and the tight loop that gathers a batch lets the CPU overlap their cache misses.
   */
  *inRuns(chars: number): Generator<readonly Entry[], undefined> {
    let run: Entry[] = []
    let left = chars
    for (const leaf of this.tree.leaves()) {
      for (const entry of leaf) left -= entry.sortKey.length + entry.value.length
      run.push(...leaf)
      if (left > 0) continue
      yield run
      run = []
      left = chars
    }
    yield run
  }
}

const ANY_WIDE = /[\u0100-\uffff]/
/** Estimates a string's memory. V8 uses one byte per character if all are Latin-1, and two otherwise. */
export const memoryOf = (text: string): number => (ANY_WIDE.test(text) ? 2 * text.length : text.length)

/** Estimates an entry's memory. @param endsAt 0 without a TTL */
export const bytesOf = (key: string, value: string, endsAt: number): number =>
  memoryOf(key) + memoryOf(value) + ENTRY_BYTES + (endsAt === 0 ? 0 : EXPIRY_BYTES)

/**
 * Hashes a key to a cache slot. Keys often differ only in a trailing number, so the last characters are hashed like
 * decimal digits. Up to {@link RECENT_COUNT} consecutive numbers of the same length then get different slots.
 */
function placeOf(sortKey: string, count: number): number {
  let hash = sortKey.length
  for (let i = Math.max(0, sortKey.length - 6); i < sortKey.length; i++) hash = 10 * hash + sortKey.charCodeAt(i)
  return hash & (count - 1)
}
