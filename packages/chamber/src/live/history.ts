import type { PriestStatus } from '@paxon/citizen'
import { ballotText } from '@paxon/synod'
import { asSentence } from '../scene/explain.js'
import {
  absenceOf,
  areAllAsked,
  blindText,
  furthestOf,
  isBlind,
  type LivePriest,
  pauseOf,
  presidentOf,
  seatedOf,
} from './live-scene.js'
import { changesBetween, lastChanges, type Settings } from './settings.js'

const HAPPENINGS_MAX = 100

export interface Happening {
  /** By the clock of {@link PageHistory.add}. */
  readonly at: number
  readonly kind: 'election' | 'absence' | 'return' | 'lost' | 'unseen' | 'setting'
  /** Such as `president` or `priest alpha`. */
  readonly subject: string
  readonly text: string
  /** It was so at the first look, so the page does not know since when. */
  readonly isInitial: boolean
}

/** What the page has seen since it was opened. */
export class PageHistory {
  /** The latest first. */
  happenings: readonly Happening[] = []
  /** When it first knew of each priest. */
  openedAt = Number.POSITIVE_INFINITY
  private looks = 0
  /** What was said last about each subject. */
  private readonly said = new Map<string, string>()
  /** Each part as it was seen first, and last. */
  private first: Settings = {}
  private last: Settings = {}
  /** The prefixes that a team could read at the last look, as JSON. */
  private readable = ''

  add(at: number, priests: readonly LivePriest[]): void {
    if (!areAllAsked(priests)) return
    const seen = 'This page reaches the priests now.'
    if (isBlind(priests)) return this.note('sight', { at, kind: 'unseen', text: `${blindText(priests)}.` }, seen)
    this.note('sight', { at, kind: 'return', text: seen }, seen)
    this.looks++
    this.openedAt = Math.min(this.openedAt, at)
    for (const priest of seatedOf(priests)) {
      const absence = absenceOf(priest)
      // Neither the page's own silence nor hearsay proves that a priest has left or returned.
      if (absence === 'no answer' || absence === 'out of sight') continue
      const back = `${priest.name} is back.`
      const text = absence === null ? back : `${priest.name} is absent${absence === 'absent' ? '' : `: ${absence}`}.`
      // The page misses a priest only at the deadline of its question. By then the others may have elected a successor.
      const kind = absence === null ? 'return' : 'absence'
      this.note(`priest ${priest.name}`, { at: priest.askedAt ?? at, kind, text }, back)
    }
    const pause = pauseOf(priests)
    const lost = 'Too few priests reach each other to form a majority.'
    const back = 'A majority is there again.'
    const isLost = pause === 'no majority'
    // While priests come back, their answers disagree on who hears whom. Only a president proves a majority.
    if (pause !== 'election')
      this.note('majority', { at, kind: isLost ? 'lost' : 'return', text: isLost ? lost : back }, back)
    const president = presidentOf(priests)
    if (president !== null) {
      const text = `${president.name} presides in ballot ${ballotText(president.ballot)}.`
      this.note('president', { at, kind: 'election', text }, '')
    } else if (pause === 'election') this.note('president', { at, kind: 'election', text: 'An election begins.' }, '')
    const { roll, store, entry, rights } = furthestOf(priests) ?? {}
    const own = entry !== undefined &&
      rights?.isAccount && { accounts: [{ ...rights, name: entry, isRotating: false }] }
    // A team sees only the quotas that it may read, so other rights must not pass for other quotas.
    const readable = JSON.stringify(rights?.read ?? null)
    if (readable !== this.readable) this.last = { ...this.last, ...(store && { store }) }
    this.readable = readable
    this.compare(at, { ...(roll && { roll }), ...(store && { store }), ...own })
  }

  /** Notes what differs from the last look at these parts. */
  compare(at: number, settings: Settings): void {
    for (const text of changesBetween(this.last, settings)) this.keep(change(at, text))
    this.first = { ...settings, ...this.first }
    this.last = { ...this.last, ...settings }
  }

  private keep(happening: Happening): void {
    this.happenings = latestOf([happening, ...this.happenings])
  }

  /** @param usual what is no news when the page opens */
  private note(subject: string, happening: Omit<Happening, 'subject' | 'isInitial'>, usual: string): void {
    const isNews = happening.text !== (this.said.get(subject) ?? usual)
    this.said.set(subject, happening.text)
    const isInitial = this.looks === 1 && subject !== 'sight'
    if (isNews) this.keep({ ...happening, subject, text: asSentence(happening.text), isInitial })
  }

  /**
   * Adds what the priests tell of the time before the page was opened. It replaces what the page has only found so.
   * @param told the latest first
   * @param timeOf when a decree was carried out; null if that is not known
   */
  completedBy(told: readonly Happening[], timeOf: (decree: number) => number | null = () => null): Happening[] {
    const earlier = told.filter(({ at }) => at < this.openedAt)
    const isTold = ({ subject, kind }: Happening) => earlier.find((one) => one.subject === subject)?.kind === kind
    const dated = lastChanges(this.first).flatMap(({ decree, text }) => {
      const at = timeOf(decree)
      return at === null ? [] : change(Math.min(at, this.openedAt), text)
    })
    return latestOf([...this.happenings.filter((one) => !one.isInitial || !isTold(one)), ...dated, ...earlier])
  }
}

const change = (at: number, text: string): Happening => ({
  at,
  kind: 'setting',
  subject: 'settings',
  text,
  isInitial: false,
})

const latestOf = (all: Happening[]): Happening[] => all.sort((a, b) => b.at - a.at).slice(0, HAPPENINGS_MAX)

/** How full the store is, as the priest says that has got furthest. */
export function storeOf(priests: readonly LivePriest[]): PriestStatus['store'] {
  const furthest = furthestOf(priests)
  return furthest?.store ?? furthest?.ownLaw?.memory
}
