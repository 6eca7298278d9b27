import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { pause } from './signals.ts'

/**
 * Repeats an attempt until it resolves. Only a `ParliamentError` can lead to another one.
 * @param pauseAfter the ms until the next attempt, or null if the error is to be thrown. It gets the number of failures
 * before this one.
 * @param signal ends a pause early
 */
export async function repeating<T>(
  clock: Clock,
  attempt: () => Promise<T>,
  pauseAfter: (error: ParliamentError, failures: number) => number | null,
  signal?: AbortSignal,
): Promise<T> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt()
    } catch (error) {
      const ms = error instanceof ParliamentError ? pauseAfter(error, failures) : null
      if (ms === null) throw error
      await pause(clock, ms, signal)
    }
  }
}
