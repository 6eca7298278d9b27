import { systemClock } from '@paxon/messenger'
import { decodeSamples, SAMPLE_MS, SAMPLED_MS } from '@paxon/wire'
import type { Follower } from './follower.ts'
import type { Happening } from './history.ts'
import { type Life, lifeOf, sampleWith } from './hour.ts'
import { type Marks, marksOf } from './hour-marks.ts'
import { areAllAsked, furthestOf, type LivePriest } from './live-scene.ts'

/** The most that a priest's newest metric sample lags behind the present, since samples are updated on a timer. */
const TICK_MS_MAX = 250

/** Returns wall-clock time, which, unlike the monotonic clock, advances while a laptop sleeps. */
const wallNow = (): number => systemClock.wallNow?.() ?? 0

/** Whether a priest is asked for its samples. Only the main secret and the right `operate` may read them. */
const isAsked = ({ status, silence }: LivePriest): boolean =>
  status !== null && silence === null && (status.entry === undefined || status.rights?.operate === true)

/**
 * Fetches each priest's last hour of metrics whenever the charts advance by one time step. Samples fetched before a
 * priest stopped are kept.
 */
export class HourReading {
  /** The latest result, replaced on each fetch; null before the first. */
  told: { readonly lives: readonly Life[]; readonly marks: Marks; readonly end: number } | null = null
  /** Sorted newest first, with monotonic times as in `PageHistory`. */
  happenings: readonly Happening[] = []
  private readonly follower: Pick<Follower, 'priests' | 'askSamples'>
  private readonly onChange: () => void
  private isUnderWay = false
  /** The offset from wall-clock to monotonic time. */
  private shift = 0

  constructor(follower: Pick<Follower, 'priests' | 'askSamples'>, onChange: () => void) {
    this.follower = follower
    this.onChange = onChange
  }

  async refresh(): Promise<void> {
    const { priests } = this.follower
    const toldTo = wallNow() - TICK_MS_MAX
    const end = toldTo - (toldTo % SAMPLE_MS)
    if (this.isUnderWay || end === this.told?.end || !areAllAsked(priests)) return
    this.isUnderWay = true
    const asked = priests.filter(isAsked)
    const fresh = (await Promise.all(asked.map(({ name }) => this.ask(name)))).flat()
    this.isUnderWay = false
    const isKept = ({ priest, life, samples }: Life) =>
      (samples.at(-1)?.to ?? 0) > end - SAMPLED_MS && !fresh.some((one) => one.priest === priest && one.life === life)
    const lives = [...(this.told?.lives.filter(isKept) ?? []), ...fresh]
    const marks = marksOf(lives, { from: end - SAMPLED_MS, to: toldTo }, furthestOf(this.follower.priests)?.roll)
    this.shift = systemClock.now() - wallNow()
    this.told = { lives, marks, end }
    this.happenings = marks.happenings.map((one) => ({ ...one, at: one.at + this.shift }))
    this.onChange()
  }

  /** Returns the monotonic time at which a decree was applied, or null if unknown. */
  readonly timeOf = (decree: number): number | null => {
    const sample = sampleWith(decree, this.told?.lives ?? [])
    return sample && sample.to + this.shift
  }

  /** Fetches a priest's samples. A failure leaves a gap in the charts until the priest answers again. */
  private async ask(name: string): Promise<Life[]> {
    try {
      const body = await this.follower.askSamples(name)
      const arrivedAt = wallNow()
      return body === undefined ? [] : [lifeOf(name, decodeSamples(body), arrivedAt)]
    } catch {
      return []
    }
  }
}
