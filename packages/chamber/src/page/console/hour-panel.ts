import { SAMPLE_MS, SAMPLED_MS, sizeText } from '@paxon/wire'
import type { Follower } from '../../live/follower.ts'
import { causeAt, type Hour, hourOf, type PriestCurves } from '../../live/hour.ts'
import type { Marks, Span } from '../../live/hour-marks.ts'
import type { HourReading } from '../../live/hour-reading.ts'
import type { LivePriest } from '../../live/live-scene.ts'
import { operates } from '../../live/team.ts'
import { clockText, countText } from '../../live/value-texts.ts'
import { asSentence } from '../../scene/explain.ts'
import { byId, html, patch, remark } from '../elements.ts'
import { drawLanes, drawLines, type Line, MARGINS, type Scale, spanOf } from './chart.ts'

const COLOURS = 9
const SPANS = { '1 hour': SAMPLED_MS, '15 min': 900_000, '5 min': 300_000 }
/** How many time steps each keyboard key moves the cursor. */
const KEYS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageDown: -12,
  PageUp: 12,
  Home: -SAMPLED_MS,
  End: SAMPLED_MS,
}

const RATE: Scale = { text: (value) => `${value > 0 && value < 0.1 ? '<0.1' : countText(value)}/s`, topMin: 4 }
const TIME: Scale = { text: (ms) => (ms === 0 ? 'none' : `${countText(Math.max(ms, 0.1))} ms`), topMin: 10 }
const BYTES: Scale = { text: sizeText, topMin: 64 * 1_024, isBinary: true }

/** `writes` and `usedBytes` have one line for the whole parliament. The other charts have one per priest. */
const CHARTS = [
  ['writes', 'Writes', RATE],
  ['reads', 'Reads', RATE],
  ['refusals', 'Refusals', RATE],
  ['syncMs', 'Slowest disk sync', TIME],
  ['rss', 'Memory of priests', BYTES],
  ['usedBytes', 'Memory of keys', BYTES],
] as const

type Field = keyof PriestCurves | 'writes' | 'usedBytes'

interface Shown {
  readonly hour: Hour
  readonly marks: Marks
  /** Keyed by priest name. */
  readonly colours: ReadonlyMap<string, string>
  /** The names of the current priests. */
  readonly present: readonly string[]
}

/** The overview's charts, with their values at the cursor, or else at the latest step. */
export class HourPanel {
  private readonly span = html('select', { 'aria-label': 'Time shown' })
  private readonly moment = html('p', { class: 'moment' })
  private readonly notes = html('div', {})
  private readonly pointer = html('div', { class: 'pointer', hidden: true })
  /** Acts as a slider for keyboards and screen readers. Its text includes all charts' values. */
  private readonly lanes = html('div', { role: 'slider', tabindex: 0, 'aria-label': 'Moment of the charts' })
  private readonly figures = CHARTS.map(([field, title, scale]) => {
    const [caption, place] = [html('figcaption', {}), html('div', { role: 'img' })]
    return { field, title, scale, caption, place, element: html('figure', { 'data-name': field }, caption, place) }
  })
  private readonly charts = html('div', { class: 'charts' }, this.lanes, ...this.figures.map((one) => one.element))
  private readonly body = html('div', { hidden: true }, this.moment, this.charts, legend())
  private plots: { destroy(): void }[] = []
  private shown: Shown | null = null
  /** The inputs of the last redraw. */
  private drawn: readonly unknown[] = []
  /** The end time of the step under the cursor. */
  private pointedAt: number | null = null

  constructor() {
    const { span, charts, lanes } = this
    span.append(...Object.entries(SPANS).map(([name, ms]) => html('option', { value: ms }, name)))
    charts.append(this.pointer)
    const head = html('div', { class: 'head' }, html('h2', {}, 'The last hour'), span)
    byId('hour').replaceChildren(head, this.body, this.notes)
    // The input device that last moved the cursor. Only that device clears it by leaving, so a keyboard user keeps the
    // cursor when the charts scroll away from an idle mouse.
    let pointedBy = ''
    const leave = (what: string) => what !== pointedBy || this.point(null)
    charts.onpointerdown = charts.onpointermove = ({ clientX, pointerType }) => {
      pointedBy = pointerType
      const { left, width } = charts.getBoundingClientRect()
      const share = (clientX - left - MARGINS.left) / (width - MARGINS.left - MARGINS.right)
      this.point(share < 0 ? null : Math.floor(share * (this.shown?.hour.times.length ?? 0)))
    }
    // A finger covers the chart, so keep the cursor after a touch until the user touches something else.
    charts.onpointerleave = ({ pointerType }) => pointerType === 'touch' || leave(pointerType)
    document.addEventListener('pointerdown', (event) => event.composedPath().includes(charts) || this.point(null))
    lanes.onblur = () => leave('keyboard')
    lanes.onkeydown = (event) => {
      const steps = KEYS[event.key]
      if (steps === undefined) return
      event.preventDefault()
      pointedBy = 'keyboard'
      this.point(this.step + steps)
    }
  }

  draw({ told }: HourReading, { priests, team }: Follower): void {
    // Show the charts only to operators, since they reveal every account's activity.
    byId('hour').hidden = !operates(team)
    const isEmpty = told === null || told.lives.length === 0
    this.body.hidden = this.span.hidden = isEmpty
    if (!isEmpty) this.redraw(told, priests)
    const lacks = isEmpty || this.shown === null ? [] : lacksIn(this.shown, priests)
    patch(this.notes, ...[...notesOn(told), ...lacks].map((text) => remark(text)))
  }

  /** Redraws the charts only if their inputs changed, since `draw` runs several times per second. */
  private redraw(told: NonNullable<HourReading['told']>, priests: readonly LivePriest[]): void {
    const { charts, span } = this
    const drawn = [told, span.value, charts.clientWidth, getComputedStyle(charts).color]
    if (drawn.every((part, at) => part === this.drawn[at])) return
    this.drawn = drawn
    // A priest that was removed keeps its row in the timeline, built from the other priests' observations.
    const { sampled, terms, absences } = told.marks
    const present = priests.map(({ name }) => name)
    const names = new Set([...present, ...sampled.keys(), ...terms.keys(), ...absences.keys()])
    const colours = new Map([...names].map((name, at) => [name, `colour-${at % COLOURS}`]))
    this.shown = { hour: hourOf(told.lives, told.end, Number(span.value)), marks: told.marks, colours, present }
    this.drawCharts(this.shown)
    this.showValues(this.shown)
  }

  private drawCharts(shown: Shown): void {
    const { hour, marks, colours } = shown
    // A canvas cannot use CSS variables, so resolve the theme's colour through an element's computed style.
    const paint = (colour: string) => {
      this.pointer.style.color = `var(--${colour})`
      return getComputedStyle(this.pointer).color
    }
    const frame = { width: this.charts.clientWidth, times: hour.times, marks, paint }
    const old = this.plots
    this.plots = [drawLanes(this.lanes, frame, colours)]
    for (const { field, title, scale, place, element } of this.figures) {
      const lines = linesOf(field, shown)
      element.hidden = field === 'usedBytes' && hour.usedBytes.every((bytes) => bytes === null)
      place.setAttribute('aria-label', `${title}: ${peakText(lines, hour, scale)}`)
      this.plots.push(drawLines(place, frame, lines, scale))
    }
    // uPlot sizes new charts in a microtask. Removing the old ones earlier would shrink and scroll the page.
    queueMicrotask(() => {
      for (const plot of old) plot.destroy()
    })
  }

  private get step(): number {
    const times = this.shown?.hour.times ?? []
    const step = times.indexOf(this.pointedAt ?? 0)
    return step < 0 ? times.length - 1 : step
  }

  private point(step: number | null): void {
    if (this.shown === null) return
    const { times } = this.shown.hour
    this.pointedAt = step === null ? null : (times[Math.min(Math.max(0, step), times.length - 1)] ?? null)
    this.showValues(this.shown)
  }

  private showValues(shown: Shown): void {
    const { hour, marks } = shown
    const { step, pointer } = this
    const to = hour.times[step] ?? 0
    const [time, events] = [`${clockText(to)} UTC`, eventsIn(marks, { from: to - SAMPLE_MS, to })]
    patch(this.moment, html('b', {}, time), ` ${events}`)
    const said = this.figures.map(({ field, title, scale, caption, element }) => {
      const values = linesOf(field, shown).map(({ name, colour, curve }) => {
        const value = curve[step] ?? null
        const text = html('b', {}, value === null ? 'no sample' : scale.text(value))
        return name === null ? text : html('span', { class: `key ${colour}` }, `${name} `, text)
      })
      const main = causeAt(hour, step, this.pointedAt === to)
      const cause =
        field === 'refusals' && main ? [html('span', { class: main.isPast ? 'past-cause' : null }, main.text)] : []
      const text = [title, ...[...cause, ...values].map(({ textContent }) => textContent)].join(', ')
      patch(caption, html('span', { class: 'title' }, title, ...cause), ...values)
      return element.hidden ? '' : `${text}.`
    })
    const slider = { min: 0, max: hour.times.length - 1, now: step, text: [`${time}.`, events, ...said].join(' ') }
    for (const [name, value] of Object.entries(slider)) this.lanes.setAttribute(`aria-value${name}`, `${value}`)
    const span = spanOf(hour.times)
    const share = (to - SAMPLE_MS / 2 - span.from) / (span.to - span.from)
    pointer.hidden = this.pointedAt !== to
    pointer.style.left = `calc(${MARGINS.left}px + ${share} * (100% - ${MARGINS.left + MARGINS.right}px))`
  }
}

function linesOf(field: Field, { hour, colours, present }: Shown): (Line & { readonly name: string | null })[] {
  if (field === 'writes' || field === 'usedBytes') return [{ name: null, colour: 'colour-7', curve: hour[field] }]
  const none = hour.times.map(() => null)
  return [...colours]
    .filter(([name]) => present.includes(name) || hour.priests.has(name))
    .map(([name, colour]) => ({ name, colour, curve: hour.priests.get(name)?.[field] ?? none }))
}

function peakText(lines: readonly Line[], { times }: Hour, { text }: Scale): string {
  const peaks = times.map((_, step) => Math.max(-1, ...lines.map(({ curve }) => curve[step] ?? -1)))
  const peak = Math.max(...peaks)
  return peak < 0 ? 'no samples' : `the peak is ${text(peak)}, at ${clockText(times[peaks.indexOf(peak)] ?? 0)} UTC`
}

function eventsIn({ elections, vacancies, terms, absences }: Marks, step: Span): string {
  const touches = (spans: readonly Span[]) => spans.some(({ from, to }) => from < step.to && to > step.from)
  const namesIn = (spans: Marks['terms']) => [...spans].flatMap(([name, own]) => (touches(own) ? name : []))
  const elected = elections.findLast(({ at }) => at >= step.from && at < step.to)?.ballot.by.name
  const [president] = namesIn(terms)
  const who = touches(vacancies) ? 'nobody presides' : president && `${president} presides`
  const events = [elected ? `${elected} is elected` : who, ...namesIn(absences).map((name) => `${name} is absent`)]
  return events.flatMap((event) => (event ? `${asSentence(event)}.` : [])).join(' ')
}

/** Explains why the charts are missing. */
function notesOn(told: HourReading['told']): string[] {
  if (told === null) return ['The priests are being asked…']
  return told.lives.length === 0 ? ['No priest has told its samples yet.'] : []
}

/**
 * Warns of gaps in a priest's samples. Most clients use the president, so if its samples were lost, the read chart
 * would wrongly suggest that there were no reads.
 */
function lacksIn({ hour }: Shown, priests: readonly LivePriest[]): string[] {
  const known = hour.writes.flatMap((writes, step) => (writes === null ? [] : step))
  const lacking = priests.filter((priest) => {
    const reads = hour.priests.get(priest.name)?.reads
    // Tolerate one missing step, since priests that started together can differ by one.
    return known.filter((step) => (reads?.[step] ?? null) === null).length > 1
  })
  const names = lacking.map(({ name }) => name).join(', ')
  const why = 'A priest has them only since its last start, also for the reads and refusals of its clients.'
  return names === '' ? [] : [`There are gaps in the samples of ${names}. ${why}`]
}

const legend = (): HTMLElement =>
  html(
    'ul',
    { class: 'signs why', 'aria-label': 'Signs in the charts' },
    html('li', { class: 'term' }, 'presides'),
    html('li', { class: 'away' }, 'absent'),
    html('li', { class: 'vote' }, 'election'),
    html('li', { class: 'vacancy' }, 'no president'),
  )
