import { encodeAsking } from '../attached-texts.ts'
import { encodeUtf8 } from '../encoding.ts'
import { FIRST_LEVEL, LATEST_LEVEL, LEASES_LEVEL, LISTED_LIFETIMES_LEVEL, LOCK_MODES_LEVEL } from '../feature-level.ts'
import { KEY_BYTES_MAX, RENEWED_MAX } from '../limits.ts'
import {
  BAD_KEY,
  BAD_LEASE,
  decodeUnlessCostly,
  encodeChecked,
  type Fields,
  fieldsOf,
  fits,
  isKey,
  isValue,
  isVersion,
  type Reason,
  startsWith,
} from './fields.ts'
import { BAD_LOCK, isLock } from './lease-operations.ts'
import { type LockRange, type LocksQuestion, locksQuestionOf } from './lock-list.ts'
import { namesOf, type Row, reads, readsRange } from './row.ts'

/** The table of the key-value law's questions (queries), and their encoders for clients. */

export interface GetQuestion {
  readonly op: 'get'
  readonly key: string
}
/** Asks for keys with their values, in the order of the keys' bytes in UTF-8. */
export interface ListQuestion {
  readonly list: ListRange
}
export interface ListRange {
  /** Only keys that begin with this text. */
  readonly prefix?: string
  /** Only keys from this one on. */
  readonly from?: string
  /** Only keys before this one. */
  readonly to?: string
  /** Only keys after this one. Pass the `next` of the previous page. */
  readonly after?: string
  /** The maximum number of entries, capped at {@link LIST_ENTRIES_MAX}. */
  readonly limit?: number
  /** Returns only the keys, without their values. */
  readonly keys?: true
  /** Marks the keys that have a lease or a TTL. Ignored below feature level 10. */
  readonly lifetimes?: true
}
/** Asks who holds a lock and who waits for it. */
export interface LockQuestion {
  readonly lock: string
  /** Lists only this lease among the holders and waiters. Ignored below feature level 4. */
  readonly lease?: number
}
/**
 * Asks which of these leases are alive, and which locks they hold. The president renews them when it answers this
 * question as a linearizable read.
 */
export interface RenewQuestion {
  readonly renew: readonly number[]
  /** Also asks which locks the leases wait for. Ignored below feature level 4. */
  readonly queues?: true
}
/** The types of the questions. Each is keyed by the name of its first field, which tells the questions apart. */
interface Questions {
  op: GetQuestion
  lock: LockQuestion
  renew: RenewQuestion
  locks: LocksQuestion
  list: ListQuestion
}
export type Question = Questions[keyof Questions]

/** One key of a list. `value` is null if only keys were requested. A key with a lease and a TTL has `lease`. */
export type ListEntry = readonly [key: string, value: string | null, version: number, lifetime?: 'lease' | 'ttl']
export interface ListAnswer {
  readonly entries: readonly ListEntry[]
  /** The last key of this page if there are more, else null. */
  readonly next: string | null
}

/** Encodes a read of one key, for `query` of `KeyValueLaw`. @throws RangeError if the key is over its limit */
export const getQuestion = (key: string): Uint8Array => encodeChecked(questionOf({ op: 'get', key }))
/** @throws RangeError if a key is over its limit, or the limit is not a positive integer */
export const listQuestion = (list: ListRange): Uint8Array => encodeChecked(questionOf({ list }))
/** Encodes a get or a list whose answer may have long strings as raw bytes after its JSON (attached-texts.ts). */
export const attachedQuestion = (question: GetQuestion | ListQuestion): Uint8Array =>
  encodeChecked(questionOf(question), encodeAsking)
/** @throws RangeError if the name is over its limit */
export const lockQuestion = (lock: string, lease?: number): Uint8Array => encodeChecked(questionOf({ lock, lease }))
/** @throws RangeError if a text is over its limit */
export const locksQuestion = (locks: LockRange): Uint8Array => encodeChecked(questionOf({ locks }))
/** @throws RangeError unless there are 1 to {@link RENEWED_MAX} leases */
export const renewQuestion = (leases: readonly number[], queues = false): Uint8Array =>
  encodeChecked(questionOf({ renew: leases, queues }))

/**
 * A question for callers that only need the decree number of an answer. It asks for the empty key, which cannot exist,
 * so the answer reveals nothing and needs no rights.
 */
export const EMPTY_QUESTION = encodeUtf8('{"op":"get","key":""}')

export interface QuestionRow<T> extends Row<T> {
  /** Validates the fields, and returns those known at this feature level, with the identifying field first. */
  read(fields: Fields<T>, level: number): Question | Reason
}

/** The order of the rows matters: a question with several of these fields is parsed by the first matching row. */
const QUESTIONS: { readonly [Name in keyof Questions]: QuestionRow<Questions[Name]> } = {
  op: {
    level: FIRST_LEVEL,
    read: ({ op, key }) => (op !== 'get' ? NOT_GET : isKey(key) ? { op, key } : BAD_KEY),
    accesses: ({ key }) => reads('the key', key),
  },
  lock: {
    level: LEASES_LEVEL,
    read: ({ lock, lease }, level) => lockQuestionOf(lock, level < LOCK_MODES_LEVEL ? undefined : lease),
    accesses: ({ lock }) => reads('the lock', lock),
  },
  renew: {
    level: LEASES_LEVEL,
    read: ({ renew, queues }, level) =>
      !isRenewed(renew) ? BAD_RENEWAL : queues === true && level >= LOCK_MODES_LEVEL ? { renew, queues } : { renew },
    accesses: () => [],
  },
  locks: {
    level: LOCK_MODES_LEVEL,
    read: ({ locks }) => locksQuestionOf(locks),
    accesses: ({ locks }) => reads('the locks with the prefix', locks.prefix ?? ''),
  },
  list: {
    level: LEASES_LEVEL,
    read: ({ list }, level) => listOf(fieldsOf<ListRange>(list) ?? { limit: 0 }, level),
    accesses: ({ list }) => readsRange(list),
  },
}

export const QUESTION_NAMES = namesOf(QUESTIONS)
const HEADS = QUESTION_NAMES.map((name) => ({ name, level: QUESTIONS[name].level, start: encodeUtf8(`{"${name}":`) }))
const RENEW_START = encodeUtf8('{"renew":')

export const rowOfQuestion = (question: Question): QuestionRow<Question> =>
  QUESTIONS[QUESTION_NAMES.find((name) => name in question) as keyof Questions]

/**
 * Returns the feature level that a question needs. It checks only the first bytes, as the client library writes them.
 * Any other question gets `FIRST_LEVEL`, and is left for the law to judge.
 */
export const levelOfQuestion = (question: Uint8Array): number =>
  HEADS.find(({ start }) => startsWith(question, start))?.level ?? FIRST_LEVEL

/** A cheap check, by its first bytes, whether a question renews leases. */
export const isRenewal = (question: Uint8Array): boolean => startsWith(question, RENEW_START)

const NO_QUESTION = 'not a question to this law'
const NOT_GET = `${NO_QUESTION}: "op" is not get`
const NOT_AT_START = `${NO_QUESTION}: one that renews leases begins with {"renew":`
const BAD_RANGE =
  'a list has texts of up to 1024 bytes as "prefix", "from", "to" and "after", a whole number from 1 as "limit", and true as "keys"'
const BAD_RENEWAL = `"renew" is not a list of 1 to ${RENEWED_MAX} leases, which are whole numbers from 1`

/** Parses a question, or returns the reason for refusing it. @param level the feature level */
export const readQuestion = (question: Uint8Array, level = LATEST_LEVEL): Question | Reason =>
  questionIn(question, decodeUnlessCostly<Question>(question, level, NO_QUESTION), level)

/**
 * Parses a question for a check of rights, and refuses one that has the identifying fields of two questions. A law at a
 * lower feature level ignores the newer field, so it could answer another question than the one that was checked.
 */
export function readUnambiguousQuestion(question: Uint8Array): Question | Reason {
  const fields = decodeUnlessCostly<Question>(question, LATEST_LEVEL, NO_QUESTION)
  const [one, other] = typeof fields === 'string' ? [] : QUESTION_NAMES.filter((name) => fields[name] !== undefined)
  return other === undefined
    ? questionIn(question, fields, LATEST_LEVEL)
    : `a question has both "${one}" and "${other}"`
}

function questionIn(question: Uint8Array, fields: Fields<Question> | Reason, level: number): Question | Reason {
  const read = typeof fields === 'string' ? fields : questionOf(fields, level)
  // The president extends leases only for questions that begin with `{"renew":`. Refuse any other spelling, or the
  // lease would expire although its owner got a successful answer.
  return typeof read === 'object' && 'renew' in read && !isRenewal(question) ? NOT_AT_START : read
}

function questionOf(fields: Fields<Question>, level = LATEST_LEVEL): Question | Reason {
  for (const head of HEADS)
    if (head.level <= level && fields[head.name] !== undefined) return QUESTIONS[head.name].read(fields, level)
  // Priests compare their answers, so at each feature level this text must be the same as in older releases.
  return level < LEASES_LEVEL ? NOT_GET : `${NO_QUESTION}: it has neither "op":"get" nor "list", "lock" or "renew"`
}

function lockQuestionOf(lock: unknown, lease: unknown): LockQuestion | Reason {
  if (!isLock(lock)) return BAD_LOCK
  return lease === undefined ? { lock } : isVersion(lease) ? { lock, lease } : BAD_LEASE
}

const isRenewed = (leases: unknown): leases is number[] =>
  Array.isArray(leases) && leases.length > 0 && leases.length <= RENEWED_MAX && leases.every(isVersion)

function listOf({ prefix, from, to, after, limit, keys, lifetimes }: Fields<ListRange>, level: number) {
  const isRight =
    [prefix, from, to, after].every((each) => each === undefined || isPart(each)) &&
    (limit === undefined || isVersion(limit)) &&
    (keys === undefined || keys === true)
  if (!isRight) return BAD_RANGE
  const given = Object.entries({ prefix, from, to, after, limit, keys }).filter(([, value]) => value !== undefined)
  if (lifetimes === true && level >= LISTED_LIFETIMES_LEVEL) given.push(['lifetimes', true])
  return { list: Object.fromEntries(given) }
}

const isPart = (text: unknown): text is string => typeof text === 'string' && fits(text, KEY_BYTES_MAX)

export const isListAnswer = ({ entries, next }: Fields<ListAnswer>): boolean =>
  (next === null || isKey(next)) && Array.isArray(entries) && entries.every(isListEntry)

const isListEntry = (entry: unknown): boolean =>
  Array.isArray(entry) && isKey(entry[0]) && (entry[1] === null || isValue(entry[1])) && isVersion(entry[2])
