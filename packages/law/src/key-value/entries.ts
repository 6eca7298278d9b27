import { keyOf, sortKeyOf } from './key-order.js'
import { Tree } from './tree.js'

/** How many entries or children a node of the tree has at most. */
const NODE_SIZE = 64

/** How many entries can be found without a search in the tree; a power of two. */
const RECENT_COUNT = 4_096
/** What a copy takes for itself from the start: its list of recent entries. */
const COPY_BYTES = 8 * RECENT_COUNT

/** What V8 needs for an entry beside the characters of its key and value (bench/scenarios/state-memory.js). */
export const ENTRY_BYTES = 200
/** The same for the end of a key that has a time to live. */
export const EXPIRY_BYTES = 70

export interface Entry {
  /** As the tree has it; see {@link sortKeyOf}. */
  readonly sortKey: string
  readonly value: string
  /** The number of the decree that wrote the value. */
  readonly version: number
  /** The memory that the key and its value take, about. */
  readonly bytes: number
  /** The lease with which the key ends; 0 without one. */
  readonly lease: number
  /** Null for a key without a time to live. */
  readonly expiry: Expiry | null
}

/** When a key ends. */
interface Expiry {
  /** By the clock of the keys (key-clock.ts); at least 1. */
  readonly endsAt: number
  readonly sortKey: string
}

const byEnd = (a: Expiry, b: Expiry): number => a.endsAt - b.endsAt || compare(a.sortKey, b.sortKey)

/** When the key of an entry ends; 0 for never. */
export const endOf = (entry: Pick<Entry, 'expiry'> | undefined): number => entry?.expiry?.endsAt ?? 0

/** An entry for {@link Entries.loading}. @param endsAt as {@link endOf} gives it */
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

/** An entry that no copy has, which may therefore be changed in place. */
type OwnEntry = { -readonly [Field in keyof Entry]: Entry[Field] }

/**
 * The entries of the key-value law by key, in the order of the keys' bytes in UTF-8.
 *
 * A copy takes the same short time whatever there is, since it shares all nodes and entries of the tree. After that
 * each side replaces a shared node or entry when it first changes something there.
 */
export class Entries {
  /** No signature names its class: the types of sorted-btree do not compile in every kind of project. */
  private tree = new Tree<string, Entry>(compare, NODE_SIZE)
  /** The keys that have a time to live, in the order in which they end. */
  private ending = new Tree<Expiry, undefined>(byEnd, NODE_SIZE)
  /** The highest version that was written. */
  private newest = 0
  /** Entries up to this version may be shared with a copy. */
  private sharedUpTo = 0
  /** The bytes of all entries that were ever replaced or deleted here while a copy may still have had them. */
  private replacedEntryBytes = 0
  /** Entries of the tree that were looked up lately, each at the place that {@link placeOf} gives for its key. */
  private readonly recent = new Array<Entry | undefined>(RECENT_COUNT).fill(undefined)

  /**
   * Is fastest for entries in the order of their keys. `finish` gives null if a key stands twice. It does little for
   * each entry, since it cannot be divided.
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

  /** A running total of the memory of entries and nodes that were replaced while a copy may have had them. */
  get replacedBytes(): number {
    return this.replacedEntryBytes + this.tree.replacedBytes + this.ending.replacedBytes
  }

  /** How many keys have a time to live. */
  get expiringCount(): number {
    return this.ending.size
  }

  /** When the next key ends; Infinity if none does. */
  get firstEnd(): number {
    return this.ending.minKey()?.endsAt ?? Number.POSITIVE_INFINITY
  }

  /** The first keys that end before this time. */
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
    const place = placeOf(sortKey)
    const recent = this.recent[place]
    if (recent?.sortKey === sortKey) return recent
    const entry = this.tree.get(sortKey)
    this.recent[place] = entry
    return entry
  }

  /**
   * Most decrees write a key that is there already. That takes one search in the tree and no new object.
   * @param before what {@link get} gives for the key
   * @param endsAt as {@link endOf} gives it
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
      this.recent[placeOf(sortKey)] = entry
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

  /** @param before what {@link get} gives for the key */
  delete(key: string, before: Entry): void {
    if (before.version <= this.sharedUpTo) this.replacedEntryBytes += before.bytes
    const sortKey = sortKeyOf(key)
    this.recent[placeOf(sortKey)] = undefined
    this.moveEnd(sortKey, before.expiry, 0)
    this.tree.delete(sortKey)
  }

  copy(): Entries {
    const copy = new Entries()
    copy.tree = this.tree.copy()
    copy.ending = this.ending.copy()
    copy.newest = this.newest
    copy.sharedUpTo = this.newest
    this.sharedUpTo = this.newest
    this.replacedEntryBytes += COPY_BYTES
    return copy
  }

  /** In the order of the keys, from this one on. Nothing may be written meanwhile, except to a copy. */
  *inOrder(from = ''): Generator<readonly [key: string, entry: Entry], undefined> {
    for (const [sortKey, entry] of this.tree.entries(sortKeyOf(from))) yield [keyOf(sortKey), entry]
  }

  /**
   * All entries as by {@link inOrder}, in runs of about so many characters. Those of a large store lie all over the
   * memory. The short loop that gathers a run lets the processor wait for many of them at once.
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
/** V8 keeps a text with one byte a character if all of them are Latin-1, and with two bytes otherwise. */
export const memoryOf = (text: string): number => (ANY_WIDE.test(text) ? 2 * text.length : text.length)

/** The memory that an entry takes. @param endsAt 0 without a time to live */
export const bytesOf = (key: string, value: string, endsAt: number): number =>
  memoryOf(key) + memoryOf(value) + ENTRY_BYTES + (endsAt === 0 ? 0 : EXPIRY_BYTES)

/**
 * Keys often differ only in a number at their end. Up to {@link RECENT_COUNT} such keys with consecutive numbers of the
 * same length have different places.
 */
function placeOf(sortKey: string): number {
  let hash = sortKey.length
  for (let i = Math.max(0, sortKey.length - 6); i < sortKey.length; i++) hash = 10 * hash + sortKey.charCodeAt(i)
  return hash & (RECENT_COUNT - 1)
}

export const compare = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1)
