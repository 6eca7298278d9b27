import { decreeJsonText, decreeText, escapeLineEnds } from '@paxon/law'
import { type Ballot, ballotText, legislatorText } from '@paxon/synod'
import { RecentMap } from '../recent-map.ts'
import { csvField, onOneLine } from '../text.ts'
import {
  type BookDecree,
  type BookLine,
  type BookReading,
  type EnteredLine,
  type MessageLine,
  type NumberedDecree,
  parseLine,
} from './read-book.ts'

/** Called with the line number, from 1, of each unreadable line. */
type OnUnread = (place: number) => void

/** Formats each line of a messagebook as prose. */
export function* bookProse(book: BookReading, onUnread?: OnUnread): Generator<string> {
  for (const line of book.lines(onUnread)) yield lineProse(line)
}

/** Yields the parseable lines as they appear in the file. */
export function* bookJson(book: BookReading, onUnread: OnUnread = () => {}): Generator<string> {
  let place = 0
  for (const text of book.texts()) {
    place += 1
    if (parseLine(text) !== null) yield escapeLineEnds(text)
    else onUnread(place)
  }
}

/** One line as prose: its `seq`, the other priest, and the message. */
export function lineProse(line: BookLine): string {
  if (line.type === 'Entered') return enteredProse(line)
  if (line.type !== 'Roll') return messageProse(line)
  return `${line.seq}  the roll is ${line.roll.map(legislatorText).join(', ')} from decree ${line.since} on`
}

function enteredProse(line: EnteredLine): string {
  const roll = line.roll.map(legislatorText).join(', ')
  return (
    `${line.seq}  ${legislatorText(line.me)} enters the chamber of ${roll}: last tried ${ballotText(line.lastTried)}, ` +
    `next ballot ${ballotText(line.nextBal)}, passed up to ${line.passedTo}`
  )
}

function messageProse(line: MessageLine): string {
  const [from, to] = [legislatorText(line.from), legislatorText(line.to)]
  const isOwn = line.dir === 'sent' && from === to
  const who = isOwn ? `${from} itself` : line.dir === 'sent' ? `to ${to}` : `from ${from}`
  return `${line.seq}  ${who}: ${contentProse(line, isOwn)}`
}

function contentProse(line: MessageLine, isOwn: boolean): string {
  switch (line.type) {
    case 'NextBallot':
      return `NextBallot ${ballotText(line.ballot)} for all after ${line.after}`
    case 'LastVote':
      return lastVoteProse(line)
    case 'BeginBallot':
      return `BeginBallot ${ballotText(line.ballot)} on ${decrees(line.decrees)}; it rests on ${line.quorum.map(legislatorText).join(', ')}`
    case 'Voted':
      return `Voted in ${ballotText(line.ballot)} for ${span(...line.numbers)}`
    case 'Success':
      return successProse(line, isOwn)
    case 'Refused':
      return `Refused ${line.of} ${ballotText(line.ballot)}: ${ballotText(line.promised)} is promised`
    case 'RefusedBeat':
      return `Refused Beat ${ballotText(line.ballot)}: ${ballotText(line.promised)} is promised`
    case 'Failed':
      return `Failed ${ballotText(line.ballot)}`
    case 'Page':
      return `Page of passed decrees, ${decrees(line.decrees)}`
  }
}

function lastVoteProse(line: MessageLine & { readonly type: 'LastVote' }): string {
  const [from, to] = line.range
  const range = to === null ? `${from} and all after` : span(from, to)
  const votes = line.votes.map(([number, ballot, decree]) => `${number} ${shown(decree)} in ${ballotText(ballot)}`)
  const passed = line.passed.length === 0 ? '' : `; passed: ${decrees(line.passed)}`
  const listed = votes.length === 0 ? 'no votes' : `votes: ${votes.join(', ')}`
  return `LastVote for ${ballotText(line.ballot)}, speaking of ${range}, passed up to ${line.passedTo}: ${listed}${passed}`
}

function successProse(
  { ballot, upTo, decrees: of }: MessageLine & { readonly type: 'Success' },
  isOwn: boolean,
): string {
  if (isOwn && ballot === null) return `its ledger holds as passed, learnt: ${decrees(of)}`
  if (isOwn) return `its ledger holds as passed, voted for in ${ballotText(ballot)}: ${decrees(of)}`
  return `Success in ${ballotText(ballot)}: passed up to ${upTo}${of.length === 0 ? '' : `, which is ${decrees(of)}`}`
}

/** Formats a messagebook as CSV: received messages, one row per decree. */
export function* bookFirst(book: BookReading, onUnread?: OnUnread): Generator<string> {
  yield 'from,code,ballot,decree'
  const ranks = new Ranks(book)
  const begun = new BegunDecrees()
  for (const line of book.lines(onUnread)) {
    if (line.type === 'Roll') continue
    if (line.type === 'Entered') begun.setWindow(line.alpha)
    else if (line.dir === 'sent' && line.type === 'BeginBallot') {
      for (const [number, decree] of line.decrees)
        begun.add(ballotText(line.ballot), number, () => bookDecreeText(decree))
    } else if (line.dir === 'received') {
      for (const [code, ballot, decree] of firstRows(line, begun))
        yield `${csvField(line.from.name)},${code},${ballot === null ? -1 : ranks.number(ballot)},${csvField(decree)}`
    }
  }
}

const NONE = '-1'

type FirstRow = readonly [code: number, ballot: Ballot | null, decree: string]

/**
 * Converts a message to CSV rows, each with a numeric code for its type:
 *
 * - To a president: 1 LastVote, 2 Voted, 3 Refused.
 * - From a president: 1 NextBallot, 2 BeginBallot, 3 Success, 4 Failed.
 */
function firstRows(line: MessageLine, begun: BegunDecrees): FirstRow[] {
  switch (line.type) {
    case 'LastVote':
      if (line.votes.length === 0) return [[1, null, NONE]]
      return line.votes.map(([, ballot, decree]) => [1, ballot, bookDecreeText(decree)])
    case 'Voted': {
      const [from, to] = line.numbers
      const of = ballotText(line.ballot)
      return Array.from({ length: to - from + 1 }, (_, i) => [2, line.ballot, begun.textOf(of, from + i) ?? NONE])
    }
    case 'Refused':
      return line.of === 'BeginBallot' ? [[3, line.ballot, NONE]] : []
    case 'NextBallot':
      return [[1, line.ballot, NONE]]
    case 'BeginBallot':
      return line.decrees.map(([, decree]) => [2, line.ballot, bookDecreeText(decree)])
    case 'Success':
      return line.decrees.map(([, decree]) => [3, line.ballot, bookDecreeText(decree)])
    case 'Failed':
      return [[4, line.ballot, NONE]]
    default:
      return []
  }
}

/**
 * Maps ballots to integers, preserving order: round × N + rank. N counts all priests on any roll in the messagebook,
 * and rank is the alphabetical position of the ballot's owner among them.
 */
class Ranks {
  private readonly names: readonly string[]

  /** Scans the whole messagebook, since N must not change with the roll. */
  constructor(book: BookReading) {
    const names = new Set<string>()
    for (const text of book.texts()) {
      const line = text.includes('"roll"') ? parseLine(text) : null
      if (line !== null && 'roll' in line) for (const { name } of line.roll) names.add(name)
    }
    this.names = [...names].sort()
  }

  number({ round, by }: Ballot): number {
    return round * this.names.length + Math.max(0, this.names.indexOf(by.name))
  }
}

const span = (from: number, to: number): string => (from === to ? `${from}` : `${from} to ${to}`)

const decrees = (of: readonly NumberedDecree[]): string =>
  of.length === 0 ? 'nothing' : of.map(([number, decree]) => `${number} ${shown(decree)}`).join(', ')

const shown = (decree: BookDecree): string => onOneLine(bookDecreeText(decree))

/** The SHA-256 of no bytes. */
const OLIVE_DIGEST = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'

export function bookDecreeText(decree: BookDecree): string {
  if (typeof decree === 'string') return decree === OLIVE_DIGEST ? 'olive-day' : decree
  // For a custom law's decree, at least the kind in its header can be shown.
  if (decree !== null && 'b64' in decree) return decreeText(bytesOf(decree.b64), '')
  return decreeJsonText(decree)
}

/** Decodes base64 without `Buffer`, which browsers lack. */
function bytesOf(b64: string): Uint8Array {
  const digits = b64.replaceAll(/[^A-Za-z0-9+/]/g, '')
  // Drop a lone trailing digit, which encodes no whole byte.
  return Uint8Array.from(atob(digits.slice(0, digits.length % 4 === 1 ? -1 : undefined)), (char) => char.charCodeAt(0))
}

/** The default α (pipeline depth), for a messagebook whose first line is lost. */
const ALPHA = 4_096
/**
 * `BegunDecrees` keeps at most this many times `alpha` (the pipeline depth) proposals. Votes rarely arrive for older
 * ones.
 */
const WINDOWS = 4
const CHARACTERS_MAX = 64 * 1024 * 1024

/**
 * Remembers the text of each proposed decree, by ballot and number, for printing Voted messages. These carry only
 * numbers, and may arrive after a later ballot has begun. Keeps the latest decrees: 2 to 4 times the pipeline depth
 * (`alpha`), and at most 64 Mi characters.
 */
export class BegunDecrees {
  private readonly texts = new RecentMap<string, string>()
  private readonly charactersMax: number
  /** The total length of the texts added since `texts` last dropped old entries. */
  private characters = 0
  private alpha = ALPHA

  constructor(charactersMax = CHARACTERS_MAX) {
    this.charactersMax = charactersMax
  }

  setWindow(alpha: number): void {
    this.alpha = alpha
  }

  /**
   * @param ballot as `ballotText`
   * @param text called only once per decree, although each peer has its own BeginBallot line
   */
  add(ballot: string, number: number, text: () => string): void {
    const key = `${ballot} ${number}`
    if (this.texts.get(key) !== undefined) return
    const made = text()
    if (2 * this.texts.size >= WINDOWS * this.alpha || 2 * (this.characters + made.length) > this.charactersMax) {
      this.texts.beginGeneration()
      this.characters = 0
    }
    this.texts.set(key, made)
    this.characters += made.length
  }

  /** @returns undefined if the decree was proposed too long ago, or never */
  textOf(ballot: string, number: number): string | undefined {
    return this.texts.get(`${ballot} ${number}`)
  }
}
