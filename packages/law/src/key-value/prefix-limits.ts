import { encodeUtf8 } from '../encoding.ts'
import { MANY_TEAMS_LEVEL } from '../feature-level.ts'
import { FEW_PREFIX_LIMITS_MAX, LIMITED_PREFIXES_BYTES_MAX, PREFIX_LIMITS_MAX } from '../limits.ts'
import type { PrefixLimitAnswer } from '../operations/answers.ts'
import type { Reason } from '../operations/fields.ts'
import type { LimitPrefix } from '../operations/operations.ts'
import { firstAtLeast, startingWith } from '../sorted.ts'
import type { Entries } from './entries.ts'
import type { Leases } from './leases.ts'
import { byPrefix } from './quota-lists.ts'

/** A prefix with a limit, and the memory that its keys and its locks take. */
export interface PrefixUse {
  readonly prefix: string
  readonly usedBytes: number
  readonly lockBytes: number
  readonly limitBytes: number
}

interface Counted extends PrefixUse {
  usedBytes: number
  lockBytes: number
  limitBytes: number
  /** The enclosing limit, if any: for `a/b/`, that of `a/`. Of several, the one with the longest prefix. */
  outer: Counted | undefined
}

/**
 * The memory limits of key prefixes. A key counts against every prefix that it starts with. Only the limits are saved
 * in snapshots: the usage is a running total, which a restored priest recounts.
 *
 * A limit applies to keys, locks and leases separately, so a team whose keys fill it can still lock to clean up.
 */
export class PrefixLimits {
  /** Sorted by prefix, so each limit comes after those that enclose it. */
  private readonly limits: Counted[] = []
  /** The size of all prefixes, as JSON. */
  private prefixBytes = 0
  /** During a transaction: the earlier `usedBytes` of each limit that the transaction has touched. */
  private usedBefore: Map<Counted, number> | null = null

  constructor(uses: readonly PrefixUse[] = []) {
    for (const use of uses.toSorted(byPrefix)) this.add(use)
  }

  /** The limits, sorted by prefix. Their usage changes with later writes. */
  get uses(): readonly PrefixUse[] {
    return this.limits
  }

  /** Returns the limits whose prefix begins with one of `starts`, sorted by prefix. */
  within(starts: readonly string[]): readonly PrefixUse[] {
    if (starts.includes('')) return this.limits
    return [...new Set(starts.flatMap((start) => startingWith(this.limits, start)))].sort(byPrefix)
  }

  /** Sets a prefix's limit, or removes it if `limitBytes` is null. Scans the keys and locks of a new prefix. */
  set(
    { prefix, bytes: limitBytes }: Pick<LimitPrefix, 'prefix' | 'bytes'>,
    level: number,
    entries: Entries,
    leases: Leases,
  ): PrefixLimitAnswer | Reason {
    const innermost = this.innermost(prefix)
    const before = innermost?.prefix === prefix ? innermost : undefined
    const refusal = before === undefined && limitBytes !== null ? this.refusalOfAnother(prefix, level) : null
    if (refusal !== null) return refusal
    const usedBytes = before?.usedBytes ?? bytesWith(prefix, entries)
    const previous = before?.limitBytes ?? null
    if (before === undefined) {
      if (limitBytes !== null) this.add({ prefix, usedBytes, lockBytes: leases.lockBytesWith(prefix), limitBytes })
    } else if (limitBytes === null) this.remove(before)
    else before.limitBytes = limitBytes
    return { limit: limitBytes, previous, used: usedBytes }
  }

  /** Adds `moreBytes`, which may be negative, to the usage of each prefix of `key`. */
  count(key: string, moreBytes: number): void {
    for (let limit = this.innermost(key); limit !== undefined; limit = limit.outer) {
      if (this.usedBefore?.has(limit) === false) this.usedBefore.set(limit, limit.usedBytes)
      limit.usedBytes += moreBytes
    }
  }

  /** Checks a write in advance. One that adds no bytes is allowed, so that a prefix above its limit can shrink. */
  refusalFor(key: string, moreBytes: number): Reason | null {
    if (moreBytes <= 0) return null
    for (let limit = this.innermost(key); limit !== undefined; limit = limit.outer)
      if (limit.usedBytes + moreBytes > limit.limitBytes) return exceeded(limit)
    return null
  }

  /** Like {@link count}, for a lock's holders and waiters. */
  countLock(name: string, moreBytes: number): void {
    for (let limit = this.innermost(name); limit !== undefined; limit = limit.outer) limit.lockBytes += moreBytes
  }

  /** Like {@link refusalFor}, for a lock's holders and waiters. */
  refusalForLock(name: string, moreBytes: number): Reason | null {
    if (moreBytes <= 0) return null
    for (let limit = this.innermost(name); limit !== undefined; limit = limit.outer)
      if (limit.lockBytes + moreBytes > limit.limitBytes) return exceeded(limit, 'its locks')
    return null
  }

  /** Checks whether an account's leases may take `bytes`. */
  refusalForLeases(account: string, writable: readonly string[], bytes: number): Reason | null {
    const limit = this.limitForLeases(writable)
    if (limit === undefined || bytes <= limit.limitBytes) return null
    return exceeded(limit, `the leases of the account ${account}`)
  }

  /**
   * A lease has no prefix, so its owner's prefixes decide: each has the smallest limit that encloses it, and the
   * largest of those applies.
   */
  limitForLeases(writable: readonly string[]): PrefixUse | undefined {
    let largest: Counted | undefined
    for (const prefix of writable) {
      let smallest = this.innermost(prefix)
      for (let limit = smallest; limit !== undefined; limit = limit.outer)
        if (limit.limitBytes < (smallest?.limitBytes ?? 0)) smallest = limit
      if ((smallest?.limitBytes ?? 0) > (largest?.limitBytes ?? 0)) largest = smallest
    }
    return largest
  }

  /** Begins to record which limits a transaction touches, so that its check need not visit the others. */
  beginTransaction(): void {
    if (this.limits.length > 0) this.usedBefore = new Map()
  }

  /** Like {@link refusalFor}, for the net effect of the transaction. Of several limits, it names the last. */
  refusalOfTransaction(): Reason | null {
    let last: Counted | undefined
    for (const [limit, before] of this.usedBefore ?? [])
      if (limit.usedBytes > Math.max(limit.limitBytes, before) && limit.prefix > (last?.prefix ?? '')) last = limit
    return last === undefined ? null : exceeded(last)
  }

  endTransaction(): void {
    this.usedBefore = null
  }

  /**
   * Returns the limit with the longest prefix of `key`. Binary search finds the last limit that sorts at or before
   * `key`. If that one does not match, only limits that enclose it can, so follow `outer`. For the key `a/c`, the
   * search may find `a/b/`, which leads to `a/`.
   */
  private innermost(key: string): Counted | undefined {
    const { limits } = this
    let last: Counted | undefined
    for (let from = 0, to = limits.length; from < to;) {
      const middle = (from + to) >> 1
      const limit = limits[middle]
      if (limit === undefined || limit.prefix > key) to = middle
      else {
        last = limit
        from = middle + 1
      }
    }
    while (last !== undefined && !key.startsWith(last.prefix)) last = last.outer
    return last
  }

  private refusalOfAnother(prefix: string, level: number): Reason | null {
    const most = level < MANY_TEAMS_LEVEL ? FEW_PREFIX_LIMITS_MAX : PREFIX_LIMITS_MAX
    const { length } = this.limits
    if (length >= most) return `${most} prefixes have a limit already: remove one before you set another`
    if (length < FEW_PREFIX_LIMITS_MAX || this.prefixBytes + jsonBytesOf(prefix) <= LIMITED_PREFIXES_BYTES_MAX)
      return null
    return `the prefixes with a limit may have ${LIMITED_PREFIXES_BYTES_MAX} bytes together: remove a limit, or choose shorter prefixes`
  }

  private add({ prefix, usedBytes, lockBytes, limitBytes }: PrefixUse): void {
    const added = { prefix, usedBytes, lockBytes, limitBytes, outer: this.innermost(prefix) }
    for (const inner of startingWith(this.limits, prefix)) if (inner.outer === added.outer) inner.outer = added
    this.limits.splice(this.placeOf(prefix), 0, added)
    this.prefixBytes += jsonBytesOf(prefix)
  }

  private remove(removed: Counted): void {
    const { prefix, outer } = removed
    this.limits.splice(this.placeOf(prefix), 1)
    for (const inner of startingWith(this.limits, prefix)) if (inner.outer === removed) inner.outer = outer
    this.prefixBytes -= jsonBytesOf(prefix)
  }

  private placeOf(prefix: string): number {
    return firstAtLeast(this.limits, prefix, (limit) => limit.prefix)
  }
}

const jsonBytesOf = (prefix: string): number => encodeUtf8(JSON.stringify(prefix)).length

function bytesWith(prefix: string, entries: Entries): number {
  let bytes = 0
  for (const [key, entry] of entries.inOrder(prefix)) {
    if (!key.startsWith(prefix)) break
    bytes += entry.bytes
  }
  return bytes
}

/** Clients recognise a full prefix by the first words, so these are the same if `others` than keys are refused. */
function exceeded({ prefix, limitBytes }: PrefixUse, others?: string): Reason {
  const limit = `the keys with the prefix ${JSON.stringify(prefix)} may take ${limitBytes} bytes of memory`
  return others === undefined
    ? `${limit}, and this would exceed it: delete some, or set a higher limit`
    : `${limit}, and so may ${others}, which this would exceed: release some, or set a higher limit`
}
