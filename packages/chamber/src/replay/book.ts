import { type BookLine, lineProse, type MessageLine, type NumberedDecree, parseLine, text } from '@paxon/archive'
import { type Ballot, ballotText, legislatorText } from '@paxon/synod'
import type { SceneEvent } from '../scene/events.js'
import { Recording } from '../scene/recording.js'

/** Of a longer book only the first lines are played. */
export const LINES_MAX = 20_000
/** Of a message about more decrees than this, only the last ones are drawn. A ledger shows fewer. */
const NUMBERS_MAX = 64

/**
 * Plays the messagebook of one priest (docs/internals/MESSAGEBOOK.md). @returns null if no line of the text can be read
 */
export function replayBook(book: string): Recording | null {
  const lines: BookLine[] = []
  for (let start = 0; start < book.length && lines.length < LINES_MAX; ) {
    const end = book.indexOf('\n', start)
    const line = parseLine(book.slice(start, end < 0 ? undefined : end))
    if (line !== null) lines.push(line)
    start = end < 0 ? book.length : end + 1
  }
  return lines.length === 0 ? null : new BookReplay(lines).recording
}

class BookReplay {
  readonly recording: Recording
  /** The decrees of ballots, by ballot and number. A vote names numbers only. */
  private readonly begun = new Map<string, string>()
  /** Ballots for which somebody has asked for a promise. It asks each priest, and it may ask again when it presides. */
  private readonly stood = new Set<string>()
  /** The last letter. It arrives with the next one, since a book does not say when a letter that was sent arrives. */
  private onTheWay: number | null = null

  constructor(lines: readonly BookLine[]) {
    const names = lines.flatMap((line) => [
      ...('roll' in line ? line.roll : [line.from, line.to]).map(legislatorText),
      legislatorText(line.me),
    ])
    this.recording = new Recording([...new Set(names)].sort(), false)
    for (const [index, line] of lines.entries()) {
      // Nothing is said about the others. They are taken to be there.
      const others =
        index > 0 ? [] : this.recording.priests.map((priest) => ({ type: 'entered', priest, passedTo: 0 }) as const)
      const own = line.type === 'Entered' ? entered(line) : line.type === 'Roll' ? [] : this.message(line)
      const events = [...others, ...own]
      this.recording.add({ events, lines: [lineProse(line)], caption: null, broken: null })
    }
  }

  private message(line: MessageLine): SceneEvent[] {
    const [from, to] = [legislatorText(line.from), legislatorText(line.to)]
    const ballot = 'ballot' in line ? line.ballot : null
    const told = this.toldBy(line, from, to)
    // What a priest tells itself is in its ledger, and needs no messenger.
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

  /** What a message says about its author, and for passed decrees also about who hears it. */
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
