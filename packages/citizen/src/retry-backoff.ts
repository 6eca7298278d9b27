/** The backoff after all addresses have failed, and before a call is retried. It doubles up to `PAUSE_MS_MAX`. */
export const PAUSE_MS_MIN = 20
export const PAUSE_MS_MAX = 500

/**
 * The pause before the next attempt, in ms.
 * @param failures attempts that have failed so far, from 0; each doubles the pause, up to PAUSE_MS_MAX
 * @param chance from [0, 1): half of the pause is random, so that many citizens do not all return at the same time
 */
export const retryPauseMs = (failures: number, chance: number): number =>
  Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** failures) * (0.5 + chance / 2)
