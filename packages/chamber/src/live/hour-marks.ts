import { type Ballot, ballotText, compareBallots, parseBallot } from '@paxon/synod'
import type { RollState, View } from '@paxon/wire'
import { asSentence } from '../scene/explain.ts'
import type { Happening } from './history.ts'
import { type Life, sampleWith } from './hour.ts'

// Each priest records who it believes presides and who is absent. This file combines those records into one timeline.

export interface Span {
  readonly from: number
  readonly to: number
}

export interface Marks {
  /** When each new president was first seen. */
  readonly elections: readonly { readonly at: number; readonly ballot: Ballot }[]
  /** The periods without a known president. */
  readonly vacancies: readonly Span[]
  /** `terms`, `absences` and `sampled` are keyed by priest name. */
  readonly terms: ReadonlyMap<string, readonly Span[]>
  readonly absences: ReadonlyMap<string, readonly Span[]>
  /** The periods for which each priest has samples. */
  readonly sampled: ReadonlyMap<string, readonly Span[]>
  /** Sorted newest first. */
  readonly happenings: readonly Happening[]
}

/** Shorter absences are ignored, since priests briefly report each other absent whenever one starts. */
const ABSENCE_MS_MIN = 1_000
/**
 * Absences this close together are merged, since a new president takes a while to notice that a priest is still frozen.
 */
const PRESENCE_MS_MIN = 3_000

/** A priest's view of who presides and who is absent, over the period in which it held and the priest ran. */
interface Sight extends Span, Pick<View, 'absent'> {
  readonly priest: string
  readonly ballot: Ballot | null
}

/** @param shown the time range to clip the marks to */
export function marksOf(lives: readonly Life[], shown: Span, roll?: RollState): Marks {
  const sampled = new Map<string, Span[]>()
  for (const { priest, samples } of lives) for (const sample of samples) extend(sampled, priest, sample)
  const sights = bestSights(lives.flatMap(sightsOf), shown)
  const [terms, missed, vacant] = [new Map<string, Span[]>(), new Map<string, Span[]>(), new Map<string, Span[]>()]
  const elections: Marks['elections'][number][] = []
  let highest: Ballot | null = null
  for (const [index, sight] of sights.entries()) {
    const { ballot, absent, priest, from } = sight
    extend(ballot === null ? vacant : terms, ballot?.by.name ?? '', sight)
    for (const name of absent) extend(missed, name, sight)
    if (ballot === null || compareBallots(ballot, highest) <= 0) continue
    // Decide whether this ballot marks an election. A rise in the ballot does. The first ballot seen may belong to a
    // long-standing president that a newly started priest has just found. So it counts only if that president itself
    // reports it, after a period without one.
    const isNew = highest !== null || (index > 0 && ballot.by.name === priest)
    if (isNew) elections.push({ at: from, ballot })
    highest = ballot
  }
  const isLong = ({ from, to }: Span) => to - from >= ABSENCE_MS_MIN
  const absences = new Map<string, Span[]>()
  for (const [name, spans] of missed)
    for (const span of spans.filter(isLong)) extend(absences, name, span, PRESENCE_MS_MIN)
  const isSeen = (at: number) => sights.some(({ from, to }) => from < at && at < to)
  // Whether the priest was on the roll at time `at`. An absence also ends when the priest is removed, which must not be
  // reported as a return.
  const hasKeptSeat = (name: string, at: number) => {
    const seat = roll?.seats.find((one) => one.name === name)
    const until = roll?.former.find((one) => one.name === name)?.until
    if (seat !== undefined) return (sampleWith(seat.since - 1, lives)?.from ?? at) <= at
    return roll === undefined || (until !== undefined && at + PRESENCE_MS_MIN < (sampleWith(until, lives)?.from ?? at))
  }
  // When a president was first seen. Absences that began earlier get no "is back" event, since a priest that joins the
  // founding late was never there before.
  const ledSince = sights.find(({ ballot }) => ballot !== null)?.from ?? shown.to
  const happening = (at: number, kind: Happening['kind'], subject: string, text: string): Happening[] => [
    { at, kind, subject, text: asSentence(text), isInitial: false },
  ]
  const happenings = [
    ...elections.flatMap(({ at, ballot }) =>
      happening(at, 'election', 'president', `${ballot.by.name} presides in ballot ${ballotText(ballot)}.`),
    ),
    // Report an absence's start only if some priest was observing just before it, and its end only if one was just
    // after. Otherwise the real time is unknown.
    ...[...absences].flatMap(([name, spans]) =>
      spans.flatMap(({ from, to }) => [
        ...(isSeen(from - 0.5) ? happening(from, 'absence', `priest ${name}`, `${name} is absent.`) : []),
        ...(isSeen(to + 0.5) && from >= ledSince && hasKeptSeat(name, to)
          ? happening(to, 'return', `priest ${name}`, `${name} is back.`)
          : []),
      ]),
    ),
  ].sort((a, b) => b.at - a.at)
  // A priest that has just started needs a moment to find the president. So ignore a short period without a president
  // if no priest was observing just before it.
  const vacancies = (vacant.get('') ?? []).filter(
    (span) => isSeen(span.from - 0.5) || span.to - span.from > PRESENCE_MS_MIN,
  )
  return { elections, vacancies, terms, absences, sampled, happenings }
}

/** Appends a span to the list for `name`, merging it with the last one if they are at most `gapMs` apart. */
function extend(all: Map<string, Span[]>, name: string, { from, to }: Span, gapMs = 0): void {
  const spans = all.get(name) ?? []
  const last = spans.at(-1)
  if (last !== undefined && from - last.to <= gapMs) spans[spans.length - 1] = { from: last.from, to }
  else spans.push({ from, to })
  all.set(name, spans)
}

function sightsOf({ priest, samples, views }: Life): Sight[] {
  const ran = new Map<string, Span[]>()
  for (const sample of samples) extend(ran, priest, sample)
  return views.flatMap(({ at, ballot, absent }, index) =>
    (ran.get(priest) ?? []).flatMap((span) => {
      const [from, to] = [Math.max(at, span.from), Math.min(views[index + 1]?.at ?? span.to, span.to)]
      return from < to ? { from, to, priest, absent, ballot: ballot && parseBallot(ballot) } : []
    }),
  )
}

/**
 * Picks for each moment the most reliable priest's report of who presides and who is absent. A partitioned priest
 * reports all others absent, and only the president notices a frozen follower. So prefer the report with the highest
 * ballot, then that of the ballot's president, then the one with the fewest absences.
 */
function bestSights(sights: readonly Sight[], shown: Span): Sight[] {
  const presides = ({ ballot, priest }: Sight) => Number(ballot?.by.name === priest)
  const bestFirst = (a: Sight, b: Sight) =>
    compareBallots(b.ballot, a.ballot) || presides(b) - presides(a) || a.absent.length - b.absent.length
  const cut = (time: number) => Math.min(Math.max(time, shown.from), shown.to)
  const times = [...new Set(sights.flatMap(({ from, to }) => [cut(from), cut(to)]))].sort((a, b) => a - b)
  const waiting = sights.toSorted((a, b) => b.from - a.from)
  let current: Sight[] = []
  return times.slice(1).flatMap((to, index) => {
    const from = times[index] ?? to
    while ((waiting.at(-1)?.from ?? to) <= from) current.push(...waiting.splice(-1))
    current = current.filter((sight) => sight.to > from).sort(bestFirst)
    return current.slice(0, 1).map((best) => ({ ...best, from, to }))
  })
}
