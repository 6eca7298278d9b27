/** When the guard stops a command unless it gets a later deadline first. Both times are by `machineMs`. */
export interface Deadline {
  /** When it sends SIGTERM. */
  readonly endAt: number
  /** When it sends SIGKILL at the latest. */
  readonly killAt: number
}

/**
 * Returns the deadline as of `now`, or null without `stallMs`.
 *
 * @param leftMs how soon the command must be dead because its lock expires. If that time is short, the command gets
 * only half of its grace period. The other half lets the news of a late renewal reach the guard on a busy machine.
 */
export function deadlineOf(
  now: number,
  { graceMs, stallMs }: { readonly graceMs: number; readonly stallMs?: number },
  leftMs = Number.POSITIVE_INFINITY,
): Deadline | null {
  if (stallMs === undefined) return null
  return { endAt: now + Math.min(stallMs, leftMs - graceMs / 2), killAt: now + Math.min(stallMs + graceMs, leftMs) }
}
