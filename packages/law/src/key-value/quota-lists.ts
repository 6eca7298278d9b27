import { QUOTAS_LISTED_MAX } from '../limits.ts'
import { compare, startingWith } from '../sorted.ts'

// Selects quotas for display, at a cost that stays low with thousands of quotas and accounts.

/** A prefix with a limit, as a status shows it. */
export interface QuotaUse {
  readonly prefix: string
  readonly usedBytes: number
  /** Absent if no locks count against the limit. */
  readonly lockBytes?: number | undefined
  readonly limitBytes: number
  /** Refers to the keys or the locks, whichever take more. */
  readonly usedPercent: number
}

/**
 * Returns the {@link QUOTAS_LISTED_MAX} fullest quotas, in their given order. Of equally full ones, it keeps the first.
 */
export function fullestQuotas(quotas: readonly QuotaUse[]): readonly QuotaUse[] {
  if (quotas.length <= QUOTAS_LISTED_MAX) return quotas
  const percents = new Float64Array(quotas.map(({ usedPercent }) => usedPercent)).sort().slice(-QUOTAS_LISTED_MAX)
  const least = percents[0] ?? 0
  let ties = percents.lastIndexOf(least) + 1
  return quotas.filter(({ usedPercent }) => usedPercent > least || (usedPercent === least && ties-- > 0))
}

/**
 * Returns a function that finds the quotas against which a write to the prefixes `write` can count. Its result has the
 * fullest {@link QUOTAS_LISTED_MAX} of them, sorted by prefix.
 */
export function quotaFinder(quotas: readonly QuotaUse[]): (write: readonly string[]) => readonly QuotaUse[] {
  const sorted = quotas.toSorted(byPrefix)
  const named = new Map(sorted.map((quota) => [quota.prefix, quota]))
  const lengths = [...new Set(sorted.map(({ prefix }) => prefix.length))].sort((a, b) => a - b)
  const found = new Map<string, readonly QuotaUse[]>()
  const reachedFrom = (own: string) => {
    const outer = lengths.flatMap((length) => (length < own.length && named.get(own.slice(0, length))) || [])
    const reached = found.get(own) ?? fullestQuotas([...outer, ...startingWith(sorted, own)])
    found.set(own, reached)
    return reached
  }
  return (write) => fullestQuotas([...new Set(write.flatMap(reachedFrom))].sort(byPrefix))
}

export const byPrefix = (a: { readonly prefix: string }, b: { readonly prefix: string }): number =>
  compare(a.prefix, b.prefix)
