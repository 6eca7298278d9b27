import { ParliamentError } from '@paxon/wire'
import type { Citizen } from '../citizen.ts'
import type { Span } from '../keys/own-writes.ts'
import { isKeysRecord } from '../lasting/consumer-name.ts'
import type { Watched } from '../options.ts'
import type { HistoryChange } from '../watches/history.ts'
import { type PlanOptions, progressKind } from './plan.ts'

// The history does not record which decrees belong to one command (a "burst"), so this module guesses that from their
// authors and timestamps.

/** Changes by one author that are closer together than this may belong to one import or deletion. */
const BURST_SECONDS = 2

export const isInOneBurst = (earlier: HistoryChange | undefined, later: HistoryChange | undefined): boolean =>
  later?.who === earlier?.who && secondsOf(later) - secondsOf(earlier) < BURST_SECONDS

export const continues = (earlier: HistoryChange, later: HistoryChange): boolean =>
  earlier.operation === later.operation && isInOneBurst(earlier, later)

/** Returns a change's time in seconds since a fixed day, or NaN if it has none. This package may not use `Date`. */
function secondsOf(change: HistoryChange | undefined): number {
  const [year, month = 0, day = 0, hour = 0, minute = 0, second = 0] = change?.time?.split(/[-T:Z]/).map(Number) ?? []
  // Years are counted from March, so that a leap day comes last. From March on, every five months have 153 days.
  const years = Number(year) - (month < 3 ? 1 : 0)
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400)
  const days = 365 * years + leapDays + Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day
  return ((days * 24 + hour) * 60 + minute) * 60 + second
}

/**
 * The search for earlier changes goes backwards in growing ranges, since history can only be read forwards. The first
 * range has 16 decrees, the next 256, and so on.
 */
const STEP = 16
/** The backward search stops after this many decrees without a change to the keys. */
const GAP_MAX = 4_096

/**
 * Guesses the whole range of decrees written by the command that made the changes `first` to `last`. It adds
 * neighbouring decrees that have the same author and operation, and are close in time.
 */
export async function burstBeside(
  citizen: Pick<Citizen, 'history'>,
  what: Watched,
  [first, last]: readonly [HistoryChange, HistoryChange],
  { signal }: PlanOptions = {},
): Promise<Span> {
  /**
   * Yields the first change of each decree. Skips expiries and progress records such as consumer cursors, which occur
   * all the time.
   */
  async function* decreesAfter(after: number) {
    let decree = after
    for await (const change of citizen.history(what, { after, signal })) {
      if (change.decree === decree || isKeysRecord(change.key) || ['ttl', 'leaseEnd'].includes(change.operation))
        continue
      decree = change.decree
      if (progressKind(change.key, change.value) === null) yield change
    }
  }
  let [oldest, latest] = [first, last]
  for await (const change of decreesAfter(last.decree)) {
    if (!continues(latest, change)) break
    latest = change
  }
  const { from: floor } = await citizen.history(what, { after: last.decree, signal }).reach()
  try {
    for (let [step, end] = [STEP, first.decree]; end > floor && oldest.decree - end < GAP_MAX; step *= STEP) {
      const start = Math.max(floor, end - step)
      const earlier: HistoryChange[] = []
      for await (const change of decreesAfter(start - 1)) {
        if (change.decree >= end) break
        earlier.push({ ...change, value: null })
      }
      for (const change of earlier.reverse()) {
        if (!continues(change, oldest)) return { from: oldest.decree, to: latest.decree }
        oldest = change
      }
      end = start
    }
  } catch (error) {
    // The history was truncated meanwhile, so return what was found.
    if (!(error instanceof ParliamentError && error.code === 'STATE_GONE')) throw error
  }
  return { from: oldest.decree, to: latest.decree }
}
