import { PREFIX_LIMITS_MAX } from '../limits.ts'
import type { PrefixLimitAnswer } from '../operations/answers.ts'
import type { Reason } from '../operations/fields.ts'
import { compare, type Entries } from './entries.ts'
import type { Leases } from './leases.ts'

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
  /** The enclosing limit, if any: for `a/b/`, that of `a/`. Of several, the one with the longest prefix. */
  readonly outer: Counted | undefined
}

/**
 * The memory limits of key prefixes. A key counts against every prefix that it starts with. Only the limits are saved
 * in snapshots: the usage is a running total, which a restored priest recounts.
 *
 * A limit applies to keys, locks and leases separately, so a team whose keys fill it can still lock to clean up.
 */
export class PrefixLimits {
  /** Sorted by prefix, so each limit comes after those that enclose it. */
  private limits: Counted[] = []

  constructor(uses: readonly PrefixUse[] = []) {
    this.arrange(uses)
  }

  /** The current limits and their usage, sorted by prefix. */
  get uses(): PrefixUse[] {
    return this.limits.map(({ outer, ...use }) => use)
  }

  /** The current usage of each prefix, to pass to {@link refusalSince} later. */
  get totals(): readonly number[] {
    return this.limits.map(({ usedBytes }) => usedBytes)
  }

  /** Sets a prefix's limit, or removes it if `limitBytes` is null. Scans the keys and locks of a new prefix. */
  set(prefix: string, limitBytes: number | null, entries: Entries, leases: Leases): PrefixLimitAnswer | Reason {
    const before = this.limits.find((limit) => limit.prefix === prefix)
    const others = this.limits.filter((limit) => limit !== before)
    if (limitBytes !== null && others.length >= PREFIX_LIMITS_MAX)
      return `${PREFIX_LIMITS_MAX} prefixes have a limit already: remove one before you set another`
    const usedBytes = before?.usedBytes ?? bytesWith(prefix, entries)
    const lockBytes = before?.lockBytes ?? leases.lockBytesWith(prefix)
    this.arrange(limitBytes === null ? others : [...others, { prefix, usedBytes, lockBytes, limitBytes }])
    return { limit: limitBytes, previous: before?.limitBytes ?? null, used: usedBytes }
  }

  /** Adds `moreBytes`, which may be negative, to the usage of each prefix of `key`. */
  count(key: string, moreBytes: number): void {
    for (let limit = this.innermost(key); limit !== undefined; limit = limit.outer) limit.usedBytes += moreBytes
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

  /** Like {@link refusalFor}, for the net effect of a transaction. @param totals the usage before its first step */
  refusalSince(totals: readonly number[]): Reason | null {
    const limit = this.limits.findLast(
      ({ usedBytes, limitBytes }, at) => usedBytes > Math.max(limitBytes, totals[at] ?? 0),
    )
    return limit === undefined ? null : exceeded(limit)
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

  private arrange(uses: readonly PrefixUse[]): void {
    this.limits = []
    for (const { prefix, usedBytes, lockBytes, limitBytes } of uses.toSorted((a, b) => compare(a.prefix, b.prefix)))
      this.limits.push({ prefix, usedBytes, lockBytes, limitBytes, outer: this.innermost(prefix) })
  }
}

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
