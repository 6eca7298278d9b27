import { ballotText } from '@paxon/synod'
import { asSentence } from '../scene/explain.js'
import { compareNames } from '../scene/labels.js'
import { absenceOf, isOutOfSight, type LivePriest, passedOf, pauseOf, presidentOf, seatedOf } from './live-scene.js'

/** So many samples are kept, one a second. */
export const SAMPLES_MAX = 60
const SAMPLE_MS = 1_000
const HAPPENINGS_MAX = 100

/** How the parliament was during one second. Null: not known. */
export interface Sample {
  readonly decreesPerSecond: number | null
  readonly latencyMs: number | null
  readonly usedBytes: number | null
}

export interface Happening {
  /** By the clock of {@link PageHistory.add}. */
  readonly at: number
  readonly kind: 'election' | 'absence' | 'return' | 'lost' | 'roll'
  readonly text: string
  /** It was so at the first look, so the page does not know since when. */
  readonly isInitial: boolean
}

/** What the page has seen since it was opened. Priests keep no such record for clients. */
export class PageHistory {
  /** How long the last linearizable read has taken; null if it has failed. */
  latencyMs: number | null = null
  /** When the president was seen to have a new ballot. */
  electedAt = Number.NEGATIVE_INFINITY
  /** The oldest first. */
  samples: readonly Sample[] = []
  /** The latest first. */
  happenings: readonly Happening[] = []
  private looks = 0
  private sampled: { readonly at: number; readonly passed: number } | null = null
  /** What was said last about each subject. */
  private readonly said = new Map<string, string>()

  add(at: number, priests: readonly LivePriest[]): void {
    if (priests.some(({ status, silence }) => status === null && silence === null)) return
    this.looks++
    this.sample(at, priests)
    for (const priest of priests) {
      const absence = isOutOfSight(priest) ? null : absenceOf(priest)
      const back = `${priest.name} is back.`
      const text = absence === null ? back : `${priest.name} is ${absence === 'away' ? '' : 'not there: '}${absence}.`
      // The page misses a priest only at the deadline of its question. By then the others may have elected a successor.
      const kind = absence === null ? 'return' : 'absence'
      this.note(`priest ${priest.name}`, { at: priest.askedAt ?? at, kind, text }, back)
    }
    const pause = pauseOf(priests)
    const back = 'A majority is there again.'
    const isLost = pause === 'no majority'
    // While priests come back, their answers disagree on who hears whom. Only a president proves a majority.
    if (pause !== 'election')
      this.note(
        'majority',
        { at, kind: isLost ? 'lost' : 'return', text: isLost ? 'The majority is lost.' : back },
        back,
      )
    const president = presidentOf(priests)
    if (president !== null) {
      const isFirst = !this.said.has('president')
      const text = `${president.name} presides in ballot ${ballotText(president.ballot)}.`
      if (this.note('president', { at, kind: 'election', text }, '') && !isFirst) this.electedAt = at
    } else if (pause === 'election') this.note('president', { at, kind: 'election', text: 'An election begins.' }, '')
    if (priests.every(({ status }) => status === null)) return
    const names = seatedOf(priests)
      .map(({ name }) => name)
      .sort(compareNames)
    const roll = `The roll is now ${names.join(', ')}.`
    this.note('roll', { at, kind: 'roll', text: roll }, roll)
  }

  /** @param usual what is no news when the page opens @returns whether it was news */
  private note(subject: string, happening: Omit<Happening, 'isInitial'>, usual: string): boolean {
    const isNews = happening.text !== (this.said.get(subject) ?? usual)
    this.said.set(subject, happening.text)
    if (isNews)
      this.happenings = [
        { ...happening, text: asSentence(happening.text), isInitial: this.looks === 1 },
        ...this.happenings,
      ]
        .sort((a, b) => b.at - a.at)
        .slice(0, HAPPENINGS_MAX)
    return isNews
  }

  private sample(at: number, priests: readonly LivePriest[]): void {
    const { sampled, latencyMs } = this
    if (sampled !== null && at - sampled.at < SAMPLE_MS) return
    const passed = passedOf(priests)
    this.sampled = { at, passed }
    if (sampled === null) return
    // Before a majority has answered once, the count is 0, and all earlier decrees would seem to pass at once.
    const rate = sampled.passed === 0 ? null : (Math.max(0, passed - sampled.passed) * 1_000) / (at - sampled.at)
    const sample = { decreesPerSecond: rate, latencyMs, usedBytes: storeOf(priests)?.usedBytes ?? null }
    // While nobody saw the page, nothing was asked.
    const missed = Math.min(SAMPLES_MAX, Math.floor((at - sampled.at) / SAMPLE_MS) - 2)
    const gap = Array.from({ length: missed }, () => ({ decreesPerSecond: null, latencyMs: null, usedBytes: null }))
    this.samples = [...this.samples, ...gap, sample].slice(-SAMPLES_MAX)
  }
}

/** How full the store is, as the priest says that has got furthest. */
export const storeOf = (priests: readonly LivePriest[]) =>
  priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)[0]?.store
