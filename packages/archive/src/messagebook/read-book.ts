import { type DecreeJson, isShowableBody } from '@paxon/law'
import { type Ballot, type Legislator, parseBallot, parseLegislator } from '@paxon/synod'

/** A messagebook (a priest's log of protocol messages) as of when it was opened. The priest may still be appending. */
export interface BookReading {
  readonly path: string
  /**
   * Yields the parseable lines in order. The file is read lazily, never as a whole.
   * @param onUnread called with the line number, from 1, of each skipped line
   */
  lines(onUnread?: (place: number) => void): Generator<BookLine>
  /** Yields all lines, unparsed. */
  texts(): Generator<string>
  /** Reports whether the file ends mid-line and is not growing, as after a full disk or a crash during a write. */
  isTorn(): boolean
}

/** Makes a `BookReading` from a source of raw lines. */
export const bookOfTexts = (path: string, texts: () => Iterable<string>, isTorn = () => false): BookReading => ({
  path,
  isTorn,
  lines: (onUnread = () => {}) => linesOf(texts(), onUnread),
  *texts() {
    yield* texts()
  },
})

function* linesOf(texts: Iterable<string>, onUnread: (place: number) => void): Generator<BookLine> {
  let place = 0
  for (const text of texts) {
    place += 1
    const line = parseLine(text)
    if (line !== null) yield line
    else onUnread(place)
  }
}

/** A decree in a messagebook: either the whole decree as JSON, or the SHA-256 of its bytes in hex. */
export type BookDecree = DecreeJson | string
export type NumberedDecree = readonly [number: number, decree: BookDecree]

interface Head {
  readonly seq: number
  /** The writer's wall clock time, in ms. */
  readonly at: number
  readonly me: Legislator
}

/** Records a start of the priest, and its ledger's state at that time. */
export interface EnteredLine extends Head {
  readonly type: 'Entered'
  readonly parliament: string
  readonly birth: string
  /** How many times the ledger has been opened. */
  readonly start: number
  /** The machine's boot id; null if unknown. */
  readonly boot: string | null
  /** Whether the ledger had no seat on the roll, as when it replaces a lost one. */
  readonly learner: boolean
  readonly roll: readonly Legislator[]
  readonly alpha: number
  readonly lastTried: Ballot | null
  readonly nextBal: Ballot | null
  readonly passedTo: number
}

/** Records that the priest learnt of a new roll, in force from decree `since`. */
export interface RollLine extends Head {
  readonly type: 'Roll'
  readonly since: number
  readonly roll: readonly Legislator[]
}

interface MessageFields extends Head {
  readonly dir: 'sent' | 'received'
  readonly from: Legislator
  readonly to: Legislator
}

interface BallotFields extends MessageFields {
  readonly ballot: Ballot
}

/** A message that was sent or received. */
export type MessageLine =
  | (BallotFields & { readonly type: 'NextBallot'; readonly after: number })
  | (BallotFields & {
      readonly type: 'LastVote'
      readonly after: number
      readonly passedTo: number
      /** The decree numbers that this part of the LastVote covers; a null `to` means no upper bound. */
      readonly range: readonly [from: number, to: number | null]
      readonly votes: readonly (readonly [number: number, ballot: Ballot, decree: BookDecree])[]
      readonly passed: readonly NumberedDecree[]
    })
  | (BallotFields & {
      readonly type: 'BeginBallot'
      readonly quorum: readonly Legislator[]
      readonly decrees: readonly NumberedDecree[]
    })
  | (BallotFields & { readonly type: 'Voted'; readonly numbers: readonly [from: number, to: number] })
  /** `ballot` is null where the priest learnt the decrees without a vote. */
  | (MessageFields & {
      readonly type: 'Success'
      readonly ballot: Ballot | null
      readonly upTo: number
      readonly decrees: readonly NumberedDecree[]
    })
  | (BallotFields & { readonly type: 'Refused'; readonly promised: Ballot; readonly of: string })
  /** A heartbeat was refused; `ballot` is that of the heartbeat. */
  | (BallotFields & { readonly type: 'RefusedBeat'; readonly promised: Ballot })
  | (BallotFields & { readonly type: 'Failed' })
  | (MessageFields & { readonly type: 'Page'; readonly decrees: readonly NumberedDecree[] })

export type BookLine = EnteredLine | RollLine | MessageLine

/** Parses a messagebook line. Returns null if it is malformed, incomplete, or of a type from a later version. */
export function parseLine(text: string): BookLine | null {
  try {
    return lineOf(fieldsOf(JSON.parse(text)))
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof InvalidLine) return null
    throw error
  }
}

class InvalidLine extends Error {}

/** A sanity limit: no Voted message covers more decree numbers. */
const NUMBERS_MAX = 1 << 24

type Fields = Readonly<Record<string, unknown>>

function lineOf(json: Fields): BookLine {
  const head = { seq: whole(json.seq), at: whole(json.at), me: legislator(json.me) }
  if (json.type === 'Entered')
    return {
      ...head,
      type: 'Entered',
      parliament: text(json.parliament),
      birth: text(json.birth),
      start: whole(json.start),
      boot: typeof json.boot === 'string' ? json.boot : null,
      learner: json.learner === true,
      roll: list(json.roll).map(legislator),
      alpha: whole(json.alpha),
      lastTried: ballotOrNone(json.lastTried),
      nextBal: ballotOrNone(json.nextBal),
      passedTo: whole(json.passedTo),
    }
  if (json.type === 'Roll')
    return { ...head, type: 'Roll', since: whole(json.since), roll: list(json.roll).map(legislator) }
  if (json.dir !== 'sent' && json.dir !== 'received') throw new InvalidLine()
  const fields: MessageFields = { ...head, dir: json.dir, from: legislator(json.from), to: legislator(json.to) }
  switch (json.type) {
    case 'Page':
      return { ...fields, type: json.type, decrees: numbered(json.decrees) }
    case 'Success': {
      const { type, upTo, decrees } = json
      return { ...fields, type, ballot: ballotOrNone(json.ballot), upTo: whole(upTo), decrees: numbered(decrees) }
    }
    default:
      return messageInBallot({ ...fields, ballot: ballot(json.ballot) }, json)
  }
}

function messageInBallot(fields: BallotFields, json: Fields): MessageLine {
  switch (json.type) {
    case 'NextBallot':
      return { ...fields, type: json.type, after: whole(json.after) }
    case 'LastVote':
      return {
        ...fields,
        type: json.type,
        after: whole(json.after),
        passedTo: whole(json.passedTo),
        range: rangeOf(json.range),
        votes: list(json.votes).map(vote),
        passed: numbered(json.passed),
      }
    case 'BeginBallot':
      return { ...fields, type: json.type, quorum: list(json.quorum).map(legislator), decrees: numbered(json.decrees) }
    case 'Voted': {
      const [from, to] = list(json.numbers).map(whole)
      if (from === undefined || to === undefined || to < from || to - from > NUMBERS_MAX) throw new InvalidLine()
      return { ...fields, type: json.type, numbers: [from, to] }
    }
    case 'Refused':
      return { ...fields, type: json.type, promised: ballot(json.promised), of: text(json.of) }
    case 'RefusedBeat':
      return { ...fields, type: json.type, promised: ballot(json.promised) }
    case 'Failed':
      return { ...fields, type: json.type }
    default:
      throw new InvalidLine()
  }
}

function fieldsOf(value: unknown): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new InvalidLine()
  return value as Fields
}

function list(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new InvalidLine()
  return value
}

function text(value: unknown): string {
  if (typeof value !== 'string') throw new InvalidLine()
  return value
}

function whole(value: unknown): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) throw new InvalidLine()
  return value
}

function legislator(value: unknown): Legislator {
  const read = parseLegislator(text(value))
  if (read === null) throw new InvalidLine()
  return read
}

function ballot(value: unknown): Ballot {
  const [round, by] = list(value)
  const read = parseBallot([whole(round), text(by)])
  if (read === null) throw new InvalidLine()
  return read
}

const ballotOrNone = (value: unknown): Ballot | null => (value === null ? null : ballot(value))

function rangeOf(value: unknown): [number, number | null] {
  const [from, to] = list(value)
  return [whole(from), to === null ? null : whole(to)]
}

function vote(value: unknown): [number, Ballot, BookDecree] {
  const [number, of, decree] = list(value)
  return [whole(number), ballot(of), decreeIn(decree)]
}

const numbered = (value: unknown): NumberedDecree[] =>
  list(value).map((entry) => {
    const [number, decree] = list(entry)
    return [whole(number), decreeIn(decree)]
  })

/** Validates only the parts of a decree that get displayed. The rest is just compared. */
function decreeIn(value: unknown): BookDecree {
  if (value === null || typeof value === 'string') return value
  const { b64, body } = fieldsOf(value)
  if (body === undefined) text(b64)
  else if (!isShowableBody(fieldsOf(body))) throw new InvalidLine()
  return value as BookDecree
}
