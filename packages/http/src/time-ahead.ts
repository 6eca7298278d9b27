import type { AccountRights } from '@paxon/law'

// Estimates how long the limit of an account needs for the writes in a line.

/** For each second; null for no limit. */
export type WriteLimits = Pick<AccountRights, 'rate' | 'bandwidth'>

/** The president's bucket holds the writes of this time, so they may pass that much sooner, ms. */
const BUCKET_MS = 1_000
/**
 * The bytes of a write delay only those whose deadline is at most this much later than its own, ms. It may expire
 * while a debt is paid that the door does not know of, and then costs nothing. Without any margin, no write of a flood
 * would count, since each has a later deadline than those ahead.
 */
const SAME_DEADLINE_MS = 100

export interface WaitingWrite {
  readonly chargedBytes: number
  readonly deadlineAt: number
}

/**
 * When the turn of a write behind these comes, ms of the clock. A write that expires before its own turn costs nothing.
 * @param ahead the oldest first
 */
export function turnAt(ahead: readonly WaitingWrite[], limits: WriteLimits, now: number): number {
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

export const isTooLate = (turn: number, { deadlineAt }: WaitingWrite): boolean => turn > deadlineAt + BUCKET_MS

const msOfOne = (perSecond: number | null): number => (perSecond === null ? 0 : 1_000 / perSecond)

/**
 * The least that the president charges for these arguments. The size of a body would often be too much, since Python
 * writes six bytes for each character outside of ASCII.
 */
export function textBytesIn(given: unknown): number {
  if (typeof given === 'string') return Buffer.byteLength(given)
  return Object.values(given ?? {}).reduce<number>((sum, part) => sum + textBytesIn(part), 0)
}
