import type { PriestStatus } from '@paxon/citizen'
import { ballotText } from '@paxon/synod'
import { asSentence } from '../scene/explain.js'
import { compareNames } from '../scene/labels.js'
import { absenceOf, isOutOfSight, type LivePriest, pauseOf, presidentOf, seatedOf } from './live-scene.js'

const HAPPENINGS_MAX = 100

export interface Happening {
  /** By the clock of {@link PageHistory.add}. */
  readonly at: number
  readonly kind: 'election' | 'absence' | 'return' | 'lost' | 'roll'
  /** Such as `president` or `priest alpha`. */
  readonly subject: string
  readonly text: string
  /** It was so at the first look, so the page does not know since when. */
  readonly isInitial: boolean
}

/** What the page has seen since it was opened. */
export class PageHistory {
  /** When the president was seen to have a new ballot. */
  electedAt = Number.NEGATIVE_INFINITY
  /** The latest first. */
  happenings: readonly Happening[] = []
  /** When it first knew of each priest. */
  openedAt = Number.POSITIVE_INFINITY
  private looks = 0
  /** What was said last about each subject. */
  private readonly said = new Map<string, string>()

  add(at: number, priests: readonly LivePriest[]): void {
    if (priests.some(({ status, silence }) => status === null && silence === null)) return
    this.looks++
    this.openedAt = Math.min(this.openedAt, at)
    for (const priest of priests) {
      const absence = isOutOfSight(priest) ? null : absenceOf(priest)
      const back = `${priest.name} is back.`
      const text = absence === null ? back : `${priest.name} is absent${absence === 'absent' ? '' : `: ${absence}`}.`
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
  private note(subject: string, happening: Omit<Happening, 'subject' | 'isInitial'>, usual: string): boolean {
    const isNews = happening.text !== (this.said.get(subject) ?? usual)
    this.said.set(subject, happening.text)
    if (isNews)
      this.happenings = [
        { ...happening, subject, text: asSentence(happening.text), isInitial: this.looks === 1 },
        ...this.happenings,
      ]
        .sort((a, b) => b.at - a.at)
        .slice(0, HAPPENINGS_MAX)
    return isNews
  }

  /**
   * Adds what the priests tell of the time before the page was opened. It replaces what the page has only found so.
   * @param told the latest first
   */
  completedBy(told: readonly Happening[]): Happening[] {
    const earlier = told.filter(({ at }) => at < this.openedAt)
    const isTold = ({ subject, kind }: Happening) => earlier.find((one) => one.subject === subject)?.kind === kind
    return [...this.happenings.filter((one) => !one.isInitial || !isTold(one)), ...earlier].slice(0, HAPPENINGS_MAX)
  }
}

/** How full the store is, as the priest says that has got furthest. */
export function storeOf(priests: readonly LivePriest[]): PriestStatus['store'] {
  const [furthest] = priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)
  return furthest?.store ?? furthest?.ownLaw?.memory
}
