import { ACCOUNTS_LEVEL } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import { decodeSamples, SAMPLE_MS, SAMPLED_MS } from '@paxon/wire'
import type { Follower } from './follower.js'
import type { Happening } from './history.js'
import { type Life, lifeOf, sampleWith } from './hour.js'
import { type Marks, marksOf } from './hour-marks.js'
import { areAllAsked, furthestOf, type LivePriest } from './live-scene.js'

/** Priests have samples from the release on that supports this level, whatever level their parliament has. */
const SAMPLES_LEVEL = ACCOUNTS_LEVEL

/** The samples of each priest end at its last tick, which is at most so old. */
const TICK_MS_MAX = 250

/** The time of day of the browser. Unlike its monotonic clock, it goes on while a laptop sleeps. */
const wallNow = (): number => systemClock.wallNow?.() ?? 0

/** Why a priest is not asked for its samples; null if it is. */
export function whyUnasked({ status, silence }: LivePriest): 'rights' | 'too old' | 'no answer' | null {
  if (status?.entry !== undefined) return 'rights'
  if (status === null || silence !== null) return 'no answer'
  return (status.latestLevel ?? 0) < SAMPLES_LEVEL ? 'too old' : null
}

/** Asks the priests for their last hour, once in each step. It keeps what a priest has told before it was stopped. */
export class HourReading {
  /** Null until the priests were asked. Each reading is a new object. */
  told: { readonly lives: readonly Life[]; readonly marks: Marks; readonly end: number } | null = null
  /** The latest first, by the monotonic clock like those of the page's history. */
  happenings: readonly Happening[] = []
  private readonly follower: Pick<Follower, 'priests' | 'askSamples'>
  private readonly onChange: () => void
  private isUnderWay = false
  /** From the time of day to the monotonic clock. */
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
    const asked = priests.filter((priest) => whyUnasked(priest) === null)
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

  /** When a decree was carried out, by the clock of the happenings. */
  readonly timeOf = (decree: number): number | null => {
    const sample = sampleWith(decree, this.told?.lives ?? [])
    return sample && sample.to + this.shift
  }

  /** A priest that fails to answer has a gap in the charts until it does. */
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
