import type { Clock } from '@paxon/messenger'

/** Resolves after `ms`. */
export const pause = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => {
    clock.after(ms, resolve)
  })

/**
 * Polls `condition` every `everyMs`, for changes that raise no event, such as a released lock.
 * @returns whether it became true before the deadline
 */
export async function waitUntil(
  clock: Clock,
  deadlineMs: number,
  everyMs: number,
  condition: () => boolean,
): Promise<boolean> {
  const start = clock.now()
  while (!condition()) {
    if (clock.now() - start >= deadlineMs) return false
    await pause(clock, everyMs)
  }
  return true
}
