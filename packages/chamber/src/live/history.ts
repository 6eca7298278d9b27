import type { PriestStatus } from '@paxon/citizen'
import { ballotText } from '@paxon/synod'
import { timeText } from '@paxon/wire'
import { asSentence } from '../scene/explain.ts'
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
} from './live-scene.ts'
import { changesBetween, lastChanges, type Settings } from './settings.ts'

export const HAPPENINGS_MAX = 100
/** A longer time between two polls is reported, since an election or an absence may have begun and ended in it. */
const UNSEEN_MS = 10_000

export interface Happening {
  /** The time, on the clock passed to {@link PageHistory.add}. */
  readonly at: number
  readonly kind: 'election' | 'absence' | 'return' | 'lost' | 'unseen' | 'setting'
  /** Such as `president` or `priest alpha`. */
  readonly subject: string
  readonly text: string
  /** Whether this was already true at the first poll, so its real time is unknown. */
  readonly isInitial: boolean
}

/** The events, such as elections and absences, that the page has observed since it was opened. */
export class PageHistory {
  /** Sorted newest first. */
  happenings: readonly Happening[] = []
  /** When the page first knew the state of every priest. */
  openedAt = Number.POSITIVE_INFINITY
  private looks = 0
  /** The wall-clock time of the last poll. */
  private polledAt = Number.POSITIVE_INFINITY
  /** The last text noted for each subject. */
  private readonly said = new Map<string, string>()
  /** The first and the latest observed value of each setting. */
  private first: Settings = {}
  private last: Settings = {}
  /** The prefixes that the page's secret could read at the last poll, as JSON. */
  private readable = ''

  /** @param wallMs the wall-clock time, which unlike `at` advances while a laptop sleeps */
  add(at: number, priests: readonly LivePriest[], wallMs = at): void {
    if (!areAllAsked(priests)) return
    const unseenMs = wallMs - this.polledAt
    this.polledAt = wallMs
    if (unseenMs > UNSEEN_MS) {
      const text = `This page was hidden or asleep for ${timeText(unseenMs)}, so events of that time may be missing.`
      this.keep({ at, kind: 'unseen', subject: 'polls', text, isInitial: false })
    }
    const seen = 'This page reaches the priests now.'
    if (isBlind(priests)) return this.note('sight', { at, kind: 'unseen', text: `${blindText(priests)}.` }, seen)
    this.note('sight', { at, kind: 'return', text: seen }, seen)
    this.looks++
    this.openedAt = Math.min(this.openedAt, at)
    for (const priest of seatedOf(priests)) {
      const absence = absenceOf(priest)
      // Skip a priest that this page cannot reach but is not known to be down: that proves neither a departure nor a
      // return.
      if (absence === 'no answer' || absence === 'out of sight') continue
      const back = `${priest.name} is back.`
      const text = absence === null ? back : `${priest.name} is absent${absence === 'absent' ? '' : `: ${absence}`}.`
      // Date an absence by when the unanswered request was sent. Its timeout comes later, possibly after a successor's
      // election, which would list the events out of order.
      const kind = absence === null ? 'return' : 'absence'
      this.note(`priest ${priest.name}`, { at: priest.askedAt ?? at, kind, text }, back)
    }
    const pause = pauseOf(priests)
    const lost = 'Too few priests reach each other to form a majority.'
    const back = 'A majority is there again.'
    const isLost = pause === 'no majority'
    // Do not report during an election that the majority is back. Returning priests disagree on who reaches whom, so
    // only an elected president proves it.
    if (pause !== 'election')
      this.note('majority', { at, kind: isLost ? 'lost' : 'return', text: isLost ? lost : back }, back)
    const president = presidentOf(priests)
    if (president !== null) {
      const text = `${president.name} presides in ballot ${ballotText(president.ballot)}.`
      this.note('president', { at, kind: 'election', text }, '')
    } else if (pause === 'election') this.note('president', { at, kind: 'election', text: 'An election begins.' }, '')
    const { roll, store, entry, rights } = furthestOf(priests) ?? {}
    const own = entry !== undefined &&
      rights?.isAccount &&
      !rights.operate && { accounts: [{ ...rights, name: entry, isRotating: false }] }
    // An account sees only the quotas of prefixes that it may read. When its rights change, quotas seem to appear or
    // vanish, so accept the new list without reporting changes.
    const readable = JSON.stringify(rights?.read ?? null)
    if (readable !== this.readable) this.last = { ...this.last, ...(store && { store }) }
    this.readable = readable
    this.compare(at, { ...(roll && { roll }), ...(store && { store }), ...own })
  }

  /** Records an event for each setting that changed since it was last seen. */
  compare(at: number, settings: Settings): void {
    for (const text of changesBetween(this.last, settings)) this.keep(change(at, text))
    this.first = { ...settings, ...this.first }
    this.last = { ...this.last, ...settings }
  }

  private keep(happening: Happening): void {
    this.happenings = latestOf([happening, ...this.happenings])
  }

  /**
   * Records an event, unless its text is the same as the last one for this subject.
   *
   * @param usual the text for the subject's normal state, which is not recorded as its first event
   */
  private note(subject: string, happening: Omit<Happening, 'subject' | 'isInitial'>, usual: string): void {
    const isNews = happening.text !== (this.said.get(subject) ?? usual)
    this.said.set(subject, happening.text)
    const isInitial = this.looks === 1 && subject !== 'sight'
    if (!isNews) return
    const text = asSentence(happening.text)
    const last = this.happenings.find((one) => one.subject === subject)
    // A priest that starts again has lost its reason before it answers.
    if (last?.text.startsWith(`${text.slice(0, -1)}:`)) return
    // A reason that becomes known later, as in "Gamma is absent: ended.", completes the last event.
    if (last !== undefined && text.startsWith(`${last.text.slice(0, -1)}:`))
      this.happenings = this.happenings.map((one) => (one === last ? { ...one, text } : one))
    else this.keep({ ...happening, subject, text, isInitial })
  }

  /**
   * Returns `happenings` merged with the events from before the page was opened. An `isInitial` event (a state found at
   * page load) is dropped if an earlier event says the same with the real time.
   *
   * @param told the events that the priests report, newest first
   * @param timeOf returns when a decree was applied, or null if unknown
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

/** Returns the store's usage according to the most up-to-date priest. */
export function storeOf(priests: readonly LivePriest[]): PriestStatus['store'] {
  const furthest = furthestOf(priests)
  return furthest?.store ?? furthest?.ownLaw?.memory
}
