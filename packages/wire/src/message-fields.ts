import { BALLOT_BYTES_MAX, EARLIER_BYTES_MAX, OPENING_BYTES } from '@paxon/law'
import {
  type AskAnswer,
  addDecree,
  type Ballot,
  ballotJsonText,
  type Decree,
  type Legislator,
  legislatorText,
  OLIVE_DAY,
  parseBallot,
  parseLegislator,
  type Refused,
  type Run,
  SEATS_MAX,
  type VoteRun,
} from '@paxon/synod'
import { BadFrame, type BodySplitter } from './frame.ts'
import { DECREE_BYTES_MAX, RUN_MAX } from './limits.ts'
import { isColumn } from './schemas.ts'

/** A JSON object in a frame's header. */
export interface JsonObject {
  [name: string]: unknown
}

/** Encodes and decodes one field of a message's JSON object. */
export interface Field<T> {
  /**
   * @param label the JSON that precedes the value: `,"name":`
   * @param bytes collects the decrees, which are sent after the header
   */
  readonly write: (value: T, label: string, bytes: Uint8Array[]) => string
  /**
   * @param place the object's path in the header, such as `messages.0`, for errors
   * @throws BadFrame if the field is missing or invalid
   */
  readonly read: (json: JsonObject, name: string, place: string, bytes: BodySplitter) => T
  /**
   * How the fast decoder, which avoids `JSON.parse`, reads this field:
   *
   * - `[min, max]`: as an integer in that range.
   * - `word`: by matching it against recently seen values.
   * - `decrees`: as decree lengths.
   * - `list`: not at all; the frame goes to `JSON.parse`.
   */
  readonly form: readonly [min: number, max: number] | 'word' | 'decrees' | 'list'
  readonly isOptional?: true
}

/** A `Field` for each property of `T` except `type`. A missing, extra or wrongly typed field does not compile. */
export type Fields<T> = { readonly [K in Exclude<keyof T, 'type'>]-?: Field<T[K]> }

type NameOf<T> = Exclude<keyof T, 'type'> & string

export const labelOf = (name: string): string => `,"${name}":`

/** Serializes `value` as JSON, with its fields in the order of `fields`. */
function objectText<T>(fields: Fields<T>, value: T, bytes: Uint8Array[]): string {
  let text = ''
  for (const key in fields) {
    const name = key as NameOf<T>
    text += fields[name].write(value[name], labelOf(name), bytes)
  }
  return `{${text.slice(1)}}`
}

/**
 * Decodes an object with these fields. Unknown fields, which a later version may have added, are ignored.
 * @param value the properties already known, to which the fields are added
 * @throws BadFrame
 */
export function readFields<T>(
  fields: Fields<T>,
  json: unknown,
  place: string,
  bytes: BodySplitter,
  value: Partial<T> = {},
): T {
  if (!isObject(json)) throw unexpected(place, 'an object')
  for (const key in fields) {
    const name = key as NameOf<T>
    const read = fields[name].read(json, name, place, bytes)
    if (read !== undefined) value[name] = read
  }
  // The cast is safe: `fields` covers every property of T except `type`, which the caller supplied.
  return value as T
}

export const isObject = (json: unknown): json is JsonObject =>
  typeof json === 'object' && json !== null && !Array.isArray(json)

export const unexpected = (place: string, expected: string): BadFrame =>
  new BadFrame(`invalid frame: ${place} is not ${expected}`)

const isWhole = (json: unknown): json is number => Number.isSafeInteger(json) && Number(json) >= 0

/** Parses a ballot; undefined if invalid. */
function ballotIn(json: unknown): Ballot | undefined {
  if (!Array.isArray(json) || json.length !== 2) return undefined
  const [round, by] = json
  return typeof round === 'number' && typeof by === 'string' ? (parseBallot([round, by]) ?? undefined) : undefined
}

/** Parses a list of up to 31 legislators; undefined if invalid. */
function quorumIn(json: unknown): Legislator[] | undefined {
  if (!Array.isArray(json) || json.length > SEATS_MAX) return undefined
  const legislators: Legislator[] = []
  for (const text of json) {
    const legislator = typeof text === 'string' ? parseLegislator(text) : null
    if (legislator === null) return undefined
    legislators.push(legislator)
  }
  return legislators
}

/**
 * Returns the header fields that say how to split the frame's body into `decrees`. `lengths` lists their sizes.
 * Trailing no-op decrees are only counted, in `olive`: thousands follow a membership change, and each would take two
 * bytes in `lengths`.
 *
 * @param bytes collects the decrees
 */
function sizesText(decrees: readonly Decree[], bytes: Uint8Array[]): string {
  let end = decrees.length
  while (end > 0 && decrees[end - 1]?.length === 0) end -= 1
  const olive = decrees.length - end
  if (end === 0) return `,"olive":${olive}`
  const lengths: number[] = []
  for (let i = 0; i < end; i++) {
    const decree = decrees[i] ?? OLIVE_DAY
    lengths.push(decree.length)
    if (decree.length > 0) bytes.push(decree)
  }
  return `,"lengths":[${end === 1 ? lengths[0] : lengths.join()}]${olive === 0 ? '' : `,"olive":${olive}`}`
}

/**
 * Reads a range of consecutive decrees from the frame's body.
 *
 * @param from the number of the first decree
 * @returns undefined if `lengths` or `olive` (the count of trailing no-ops) is invalid
 * @throws BadFrame if the frame has more than RUN_MAX decrees, or their numbers would overflow
 */
export function decreesIn(
  { lengths = [], olive = 0 }: JsonObject,
  from: number,
  bytes: BodySplitter,
): Decree[] | undefined {
  if (
    !isColumn(lengths, DECREE_BYTES_MAX + BALLOT_BYTES_MAX + EARLIER_BYTES_MAX + OPENING_BYTES, RUN_MAX) ||
    !isWhole(olive) ||
    olive > RUN_MAX
  )
    return undefined
  const count = lengths.length + olive
  bytes.count(count)
  if (!Number.isSafeInteger(from + count))
    throw new BadFrame(`invalid frame: ${count} decrees cannot follow number ${from}`)
  const decrees: Decree[] = lengths.map((length) => (length === 0 ? OLIVE_DAY : bytes.take(length)))
  addDecree(decrees, OLIVE_DAY, olive)
  return decrees
}

/**
 * Creates a field that is one JSON value.
 *
 * @param parse returns undefined for an invalid value
 */
const valueField = <T>(
  expected: string,
  textOf: (value: T) => string,
  parse: (json: unknown) => T | undefined,
): Field<T> => ({
  write: (value, label) => label + textOf(value),
  read: (json, name, place) => {
    const value = parse(json[name])
    if (value === undefined) throw unexpected(`${place}.${name}`, expected)
    return value
  },
  form: 'word',
})

const numberField = (expected: string, min: number, max = Number.MAX_SAFE_INTEGER): Field<number> => ({
  ...valueField<number>(expected, String, (json) => (isWhole(json) && json >= min && json <= max ? json : undefined)),
  form: [min, max],
})

function orNull<T>({ write, read, form }: Field<T>): Field<T | null> {
  return {
    write: (value, label, bytes) => (value === null ? `${label}null` : write(value, label, bytes)),
    read: (json, name, place, bytes) => (json[name] === null ? null : read(json, name, place, bytes)),
    form,
  }
}

/** Makes a field optional, for those that older releases neither send nor read. */
function optional<T>({ write, read, form }: Field<T>): Field<T | undefined> {
  return {
    write: (value, label, bytes) => (value === undefined ? '' : write(value, label, bytes)),
    read: (json, name, place, bytes) => (json[name] === undefined ? undefined : read(json, name, place, bytes)),
    form,
    isOptional: true,
  }
}

function listOf<T>(fields: Fields<T>): Field<readonly T[]> {
  return {
    write: (values, label, bytes) => `${label}[${values.map((value) => objectText(fields, value, bytes)).join()}]`,
    read: (json, name, place, bytes) => {
      const list = json[name]
      if (!Array.isArray(list)) throw unexpected(`${place}.${name}`, 'a list')
      return list.map((item, i) => readFields(fields, item, `${place}.${name}.${i}`, bytes))
    },
    form: 'list',
  }
}

/**
 * Creates a string enum field.
 *
 * @param texts all values of the type; omitting one does not compile
 */
function oneOf<T extends string>(texts: Readonly<Record<T, true>>): Field<T> {
  const isOne = (json: unknown): json is T => typeof json === 'string' && Object.hasOwn(texts, json)
  const expected = `one of ${Object.keys(texts).join(', ')}`
  return valueField<T>(expected, JSON.stringify, (json) => (isOne(json) ? json : undefined))
}

const quorumText = (quorum: readonly Legislator[]): string =>
  `[${quorum.map((one) => `"${legislatorText(one)}"`).join()}]`

const whole = numberField('a whole number', 0)
const flag = valueField<boolean>('true or false', String, (json) => (typeof json === 'boolean' ? json : undefined))
const ballot = valueField<Ballot>('a ballot', ballotJsonText, ballotIn)

const run: Fields<Run> = {
  from: numberField('a decree number', 1),
  decrees: {
    write: (decrees, _label, bytes) => sizesText(decrees, bytes),
    read: (json, _name, place, bytes) => {
      // `from` comes first among the fields, so it has been checked.
      const decrees = decreesIn(json, Number(json.from), bytes)
      if (decrees === undefined) throw unexpected(place, 'a run of decrees')
      return decrees
    },
    form: 'decrees',
  },
}

/** All kinds of field in messages between priests. The tests generate a random value for each. */
export const FIELDS = {
  whole,
  wholeOrNull: orNull(whole),
  optionalWhole: optional(whole),
  perMille: numberField('a number from 0 to 1000', 0, 1_000),
  flag,
  optionalFlag: optional(flag),
  ballot,
  ballotOrNull: orNull(ballot),
  quorum: valueField<readonly Legislator[]>('a quorum', quorumText, quorumIn),
  role: oneOf<AskAnswer['role']>({ legislator: true, learner: true }),
  refused: oneOf<Refused['of']>({ NextBallot: true, BeginBallot: true, Beat: true }),
  firstNumber: run.from,
  decrees: run.decrees,
  runs: listOf<Run>(run),
  voteRuns: listOf<VoteRun>({ ...run, ballot }),
} as const
