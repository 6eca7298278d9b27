import { type BookLine, lineProse, type MessageLine, type NumberedDecree, parseLine, text } from '@paxon/archive'
import { type Ballot, ballotText, compareBallots, legislatorText } from '@paxon/synod'
import type { SceneEvent } from '../scene/events.ts'
import { asSentence } from '../scene/explain.ts'
import { listed } from '../scene/labels.ts'
import { Recording } from '../scene/recording.ts'

/** Longer messagebooks (message traces) are truncated. */
export const LINES_MAX = 20_000
/** If a message carries more decrees than this, only the last ones are replayed. A drawn ledger shows even fewer. */
const NUMBERS_MAX = 64

/**
 * Converts one priest's messagebook (message trace, see docs/internals/MESSAGEBOOK.md) into a recording.
 * @returns null if no line can be parsed
 */
export function replayBook(book: string): Recording | null {
  const lines: BookLine[] = []
  for (let start = 0; start < book.length && lines.length < LINES_MAX;) {
    const end = book.indexOf('\n', start)
    const line = parseLine(book.slice(start, end < 0 ? undefined : end))
    if (line !== null) lines.push(line)
    start = end < 0 ? book.length : end + 1
  }
  return lines.length === 0 ? null : new BookReplay(lines).recording
}

class BookReplay {
  readonly recording: Recording
  /** Proposed decrees by ballot and number, since a Voted message has only numbers. */
  private readonly begun = new Map<string, string>()
  /**
   * The ballots whose candidacy (a `stands` event) is already recorded. The trace has many NextBallots per ballot, one
   * to each priest plus repeats, and only the first should count.
   */
  private readonly stood = new Set<string>()
  /**
   * The id of the last message. The trace has no arrival times for sent messages, so each one is shown arriving when
   * the next is sent.
   */
  private onTheWay: number | null = null
  /** The ballot of each priest that is drawn as a candidate or president. */
  private readonly ballots = new Map<string, Ballot>()

  constructor(lines: readonly BookLine[]) {
    const names = lines.flatMap((line) => [
      ...('roll' in line ? line.roll : [line.from, line.to]).map(legislatorText),
      legislatorText(line.me),
    ])
    this.recording = new Recording([...new Set(names)].sort(), false)
    for (const [index, line] of lines.entries()) {
      // The trace does not record whether other priests are up, so assume that they are.
      const others =
        index > 0 ? [] : this.recording.priests.map((priest) => ({ type: 'entered', priest, passedTo: 0 }) as const)
      const own = line.type === 'Entered' ? entered(line) : line.type === 'Roll' ? [] : this.message(line)
      const events = [...others, ...own, ...this.resignations(own, line)]
      this.recording.add({ events, lines: [lineProse(line)], happens: sentenceOf(line), caption: null, broken: null })
    }
  }

  /**
   * One priest's trace seldom has the Failed of another. But a ballot is over once its priest has been refused or has
   * promised a higher one, or once a higher one has a president.
   */
  private resignations(events: readonly SceneEvent[], line: BookLine): SceneEvent[] {
    const { ballots } = this
    const beaten = new Set<string>()
    const beat = (priest: string, by: Ballot) => {
      const own = ballots.get(priest)
      if (own !== undefined && compareBallots(own, by) < 0) beaten.add(priest)
    }
    for (const event of events) {
      if (event.type === 'stands' || event.type === 'presides') ballots.set(event.priest, event.ballot)
      if (event.type === 'resigned' || event.type === 'entered') ballots.delete(event.priest)
      if (event.type === 'promised' || event.type === 'voted') beat(event.priest, event.ballot)
      if (event.type === 'presides') for (const priest of ballots.keys()) beat(priest, event.ballot)
    }
    if (line.type === 'Refused' || line.type === 'RefusedBeat') beat(legislatorText(line.to), line.promised)
    for (const priest of beaten) ballots.delete(priest)
    return [...beaten].map((priest) => ({ type: 'resigned', priest }))
  }

  private message(line: MessageLine): SceneEvent[] {
    const [from, to] = [legislatorText(line.from), legislatorText(line.to)]
    const ballot = 'ballot' in line ? line.ballot : null
    const told = this.toldBy(line, from, to)
    // A priest's message to itself is not drawn. Only its effects are.
    if (from === to) return told
    const before = this.onTheWay
    this.onTheWay = line.seq
    const letter = { id: line.seq, from, to, kind: line.type, ballot, text: lineProse(line) }
    return [
      { type: 'sent', letter },
      ...(before === null ? [] : [{ type: 'arrived', letter: before } as const]),
      ...told,
    ]
  }

  /** Returns the events that a message implies for its sender and, for passed decrees, its recipient. */
  private toldBy(line: MessageLine, from: string, to: string): SceneEvent[] {
    switch (line.type) {
      case 'NextBallot': {
        const ballot = ballotText(line.ballot)
        if (this.stood.has(ballot)) return []
        this.stood.add(ballot)
        return [{ type: 'stands', priest: from, ballot: line.ballot }]
      }
      case 'LastVote':
        return [
          { type: 'promised', priest: from, ballot: line.ballot },
          ...line.votes.slice(-NUMBERS_MAX).map(
            ([number, ballot, decree]): SceneEvent => ({
              type: 'voted',
              priest: from,
              ballot,
              from: number,
              decrees: [text(decree)],
            }),
          ),
          ...passed(from, line.passed),
        ]
      case 'BeginBallot':
        return [
          { type: 'presides', priest: from, ballot: line.ballot },
          ...this.begins(line.ballot, line.quorum.map(legislatorText), line.decrees),
        ]
      case 'Voted':
        return this.voted(from, line.ballot, line.numbers)
      case 'Refused':
      case 'RefusedBeat':
        return [{ type: 'promised', priest: from, ballot: line.promised }]
      case 'Failed':
        return [{ type: 'resigned', priest: from }]
      case 'Success':
      case 'Page':
        return [...passed(from, line.decrees), ...(from === to ? [] : passed(to, line.decrees))]
    }
  }

  private begins(ballot: Ballot, quorum: readonly string[], decrees: readonly NumberedDecree[]): SceneEvent[] {
    return decrees.slice(-NUMBERS_MAX).map(([number, decree]) => {
      const shown = text(decree)
      this.begun.set(`${ballotText(ballot)} ${number}`, shown)
      return { type: 'begun', ballot, from: number, decrees: [shown], quorum }
    })
  }

  private voted(priest: string, ballot: Ballot, [first, last]: readonly [number, number]): SceneEvent[] {
    const events: SceneEvent[] = []
    for (let from = Math.max(first, last - NUMBERS_MAX + 1); from <= last; from++) {
      const decree = this.begun.get(`${ballotText(ballot)} ${from}`)
      if (decree !== undefined) events.push({ type: 'voted', priest, ballot, from, decrees: [decree] })
    }
    return events
  }
}

function sentenceOf(line: BookLine): string {
  const me = asSentence(legislatorText(line.me))
  if (line.type === 'Entered') return `${me} enters the chamber.`
  if (line.type === 'Roll')
    return `From decree ${line.since} on, the roll has ${listed(line.roll.map(legislatorText))}.`
  return `${me} notes its own ${line.type}.`
}

function entered(line: BookLine & { readonly type: 'Entered' }): SceneEvent[] {
  const priest = legislatorText(line.me)
  const { passedTo, nextBal: ballot } = line
  return [
    { type: 'entered', priest, passedTo },
    ...(ballot === null ? [] : [{ type: 'promised', priest, ballot } as const]),
  ]
}

const passed = (priest: string, decrees: readonly NumberedDecree[]): SceneEvent[] =>
  decrees.slice(-NUMBERS_MAX).map(([number, decree]) => ({ type: 'passed', priest, number, decree: text(decree) }))
