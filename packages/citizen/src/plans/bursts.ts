import { ParliamentError } from '@paxon/wire'
import type { Citizen } from '../citizen.js'
import type { HistoryChange } from '../watches/history.js'
import type { Watched } from '../watches/watch.js'
import type { Span } from './own-writes.js'
import { type PlanOptions, progressKind } from './plan.js'

// The history does not say which decrees belong to one command, so this guesses it from their authors and dates.

/** Changes of one author with less time between them may be parts of one import or deletion. */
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

/** A history is only read forwards. So the search goes back by so many decrees, and then by so many times as far. */
const STEP = 16
/** If so many decrees have no change of these keys, the burst is taken to begin after them. */
const GAP_MAX = 4_096

/** The decrees from `first` to `last`, with those beside them that have done the same in quick succession. */
export async function burstBeside(
  citizen: Pick<Citizen, 'history'>,
  what: Watched,
  [first, last]: readonly [HistoryChange, HistoryChange],
  { signal }: PlanOptions = {},
): Promise<Span> {
  /** The first change of each decree, without those of consumers and of the ends of keys, which go on all the time. */
  async function* decreesAfter(after: number) {
    let decree = after
    for await (const change of citizen.history(what, { after, signal })) {
      if (change.decree === decree || ['ttl', 'leaseEnd'].includes(change.operation)) continue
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
    // The history was cut meanwhile.
    if (!(error instanceof ParliamentError && error.code === 'STATE_GONE')) throw error
  }
  return { from: oldest.decree, to: latest.decree }
}
