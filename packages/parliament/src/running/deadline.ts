/** When the guard stops a command unless it gets a later deadline first. Both times are by `machineMs`. */
export interface Deadline {
  /** When it sends SIGTERM. */
  readonly endAt: number
  /** When it sends SIGKILL at the latest. */
  readonly killAt: number
}

/**
 * Returns the deadline as of `now`. The command gets only half of its grace period. The other half lets the news of a
 * late renewal reach the guard on a busy machine.
 *
 * @param leftMs how soon the command must be dead because its lock expires
 */
export function deadlineOf(now: number, graceMs: number, leftMs: number): Deadline {
  return { endAt: now + leftMs - graceMs / 2, killAt: now + leftMs }
}
