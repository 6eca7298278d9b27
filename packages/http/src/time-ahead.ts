import type { AccountRights } from '@paxon/law'

// Estimates how long an account's queued writes will take under its rate limit.

/** Limits per second; null for no limit. */
export type WriteLimits = Pick<AccountRights, 'rate' | 'bandwidth'>

/** The president's token bucket holds this many ms of writes, so writes may pass that much earlier. */
const BUCKET_MS = 1_000
/**
 * A queued write may expire without being sent, because the account is still over its bandwidth limit by an amount that
 * we cannot see. So we count its bytes only against writes with about the same deadline: at most this many ms later.
 *
 * The margin is needed because in a flood, each write's deadline is slightly later than those ahead of it.
 */
const SAME_DEADLINE_MS = 100

export interface WaitingWrite {
  readonly chargedBytes: number
  readonly deadlineAt: number
}

/**
 * Returns the clock time at which a write queued behind `ahead` would run. Writes that expire before they start cost
 * nothing.
 * @param ahead oldest first
 */
export function startAt(ahead: readonly WaitingWrite[], limits: WriteLimits, now: number): number {
  let [byRate, byBytes] = [now, now]
  const [writeMs, byteMs] = [msOfOne(limits.rate), msOfOne(limits.bandwidth)]
  for (const write of ahead) {
    if (isTooLate(Math.max(byRate, byBytes), write)) continue
    byRate += writeMs
    if (byteMs > 0)
      byBytes = Math.min(byBytes + byteMs * write.chargedBytes, write.deadlineAt + BUCKET_MS + SAME_DEADLINE_MS)
  }
  return Math.max(byRate, byBytes)
}

export const isTooLate = (beginsAt: number, { deadlineAt }: WaitingWrite): boolean => beginsAt > deadlineAt + BUCKET_MS

const msOfOne = (perSecond: number | null): number => (perSecond === null ? 0 : 1_000 / perSecond)

/**
 * Returns a lower bound on the bytes that the president charges for these arguments. The body size would often
 * overestimate, since Python escapes each non-ASCII character as six bytes.
 */
export function textBytesIn(given: unknown): number {
  if (typeof given === 'string') return Buffer.byteLength(given)
  return Object.values(given ?? {}).reduce<number>((sum, part) => sum + textBytesIn(part), 0)
}
