import { base64, decodeUtf8 } from './encoding.ts'
import type { AccountLimits, AccountRights } from './executor/accounts.ts'
import {
  type BallotNumber,
  decodeEnvelope,
  type EnrolEnvelope,
  type Envelope,
  SESSION_ID_MIN,
} from './executor/envelope.ts'
import { isVoiding, voidedIn } from './executor/voiding.ts'
import { KEY_VALUE } from './law.ts'
import type { Fields } from './operations/fields.ts'
import { OPERATIONS, type Operation, readOperation } from './operations/operations.ts'
import { isPlainPut } from './operations/plain-put.ts'
import { type GetQuestion, QUESTION_NAMES, type Question, readQuestion } from './operations/questions.ts'
import type { Shown } from './operations/row.ts'

/** Decrees as JSON and as short texts, for people and for tools that read ledgers. */

/** The fallback for bytes that have no readable form. */
interface Base64 {
  readonly b64: string
}

/**
 * The JSON form of the request in a decree. The body of a custom law's decree, or one that the key-value law cannot
 * parse, is shown as base64.
 */
export type BodyJson =
  | Operation
  | Base64
  | { readonly op: 'session'; readonly id?: number }
  | { readonly op: 'readmit'; readonly name: string; readonly birth: string }
  | { readonly op: 'want'; readonly after: number; readonly names: readonly string[] }
  | { readonly op: 'enrol'; readonly after: number; readonly newcomers: EnrolEnvelope['newcomers'] }
  | { readonly op: 'settle'; readonly after: number }
  | {
      readonly op: 'amend'
      readonly after: number
      readonly mode: string
      readonly commands: readonly string[] | null
      readonly revision?: number
    }
  | {
      readonly op: 'account'
      readonly after: number
      readonly name: string
      /**
       * The account's settings; null if it is removed. `salts` only counts the random values behind its secrets, so
       * that a printed ledger does not reveal them.
       */
      readonly terms: (AccountRights & { readonly salts: number }) | null
      /** The account's limits stay as they were, whatever `terms` say. */
      readonly keepsLimits?: true
    }
  | ({
      readonly op: 'limitAccount'
      readonly after: number
      readonly name: string
      readonly by?: string
    } & AccountLimits)
  | { readonly op: 'raise'; readonly level: number }
  | { readonly op: 'save' }
  | { readonly op: 'backup'; readonly date: number }
  | { readonly op: 'farewell' }
  | { readonly op: 'void'; readonly seqs: readonly number[] }
  | { readonly op: 'forget'; readonly upTo: number }
  | { readonly op: 'presides'; readonly ballot: string }
  | { readonly op: 'sweep'; readonly ballot: string }
  | { readonly op: 'expire'; readonly ballot: string; readonly leases: readonly number[] }
  | { readonly op: 'inquire'; readonly key: string }
  | ({ readonly op: 'inquire' } & Exclude<Question, GetQuestion>)
  | ({ readonly op: 'inquire' } & Base64)

/**
 * A decree as a JSON value. Numeric fields that this kind of decree lacks are null. A decree that cannot be decoded is
 * shown as base64, and an olive-day (no-op) decree is null.
 */
export type DecreeJson =
  | {
      readonly session: number | null
      readonly seq: number | null
      readonly acked: number | null
      readonly time: number | null
      /** The account or rights-file entry that sent the request; absent for the parliament's main secret. */
      readonly owner?: string
      /** If `owner` is an account: the version of the secret that the sender used. */
      readonly stamp?: number
      /** The seqs of the session's writes without which this one has no effect. */
      readonly earlier?: readonly number[]
      readonly body: BodyJson
    }
  | Base64
  | null

/** Converts a decree to a JSON value. @param law the name of the law that the parliament was founded with */
export function decreeJson(decree: Uint8Array, law: string): DecreeJson {
  if (decree.length === 0) return null
  const envelope = decodeEnvelope(decree)
  if (envelope === null) return { b64: base64(decree) }
  const { session, seq, acked } = envelope.kind === 'decree' ? envelope : { session: null, seq: null, acked: null }
  const time = 'time' in envelope ? envelope.time : null
  const owned = 'owner' in envelope ? { owner: envelope.owner } : {}
  const stamped = 'stamp' in envelope ? { stamp: envelope.stamp } : {}
  const ordered = 'earlier' in envelope ? { earlier: envelope.earlier } : {}
  return { session, seq, acked, time, ...owned, ...stamped, ...ordered, body: bodyJson(envelope, law) }
}

/** Returns {@link decreeJson} as a JSON string. Plain puts, the most frequent decrees, skip the JSON parser. */
export function decreeJsonString(decree: Uint8Array, law: string): string {
  return (law === KEY_VALUE ? plainPutJson(decree) : null) ?? JSON.stringify(decreeJson(decree, law))
}

/** Returns the JSON string of a put that needs no escapes, and names no account or earlier write; otherwise null. */
export function plainPutJson(decree: Uint8Array): string | null {
  const envelope = decodeEnvelope(decree)
  if (envelope?.kind !== 'decree' || !isPlainPut(envelope.body)) return null
  const { session, seq, acked, time, owner, earlier, body } = envelope
  if (owner !== undefined || earlier !== undefined) return null
  return `{"session":${session},"seq":${seq},"acked":${acked},"time":${time},"body":${decodeUtf8(body)}}`
}

/**
 * Whether a message trace records this decree as raw bytes instead of JSON, as it does for custom laws. Account decrees
 * stay JSON, because their bytes contain the salts from which secrets are derived.
 */
export const isBytesInBook = (decree: Uint8Array, law: string): boolean =>
  law !== KEY_VALUE && decree.length > 0 && decodeEnvelope(decree)?.kind !== 'account'

/** Returns a short description of a decree, such as `put KEY VALUE`, or `b64 …` if it has no readable form. */
export const decreeText = (decree: Uint8Array, law: string): string => decreeJsonText(decreeJson(decree, law))

/** Like {@link decreeText}, for a decree already converted to JSON. */
export function decreeJsonText(json: DecreeJson): string {
  if (json === null) return 'olive-day'
  return bodyText('body' in json ? json.body : json)
}

function bodyJson(envelope: Envelope, law: string): BodyJson {
  const isKeyValue = law === KEY_VALUE
  switch (envelope.kind) {
    case 'session':
      return envelope.uniqueId < SESSION_ID_MIN ? { op: 'session' } : { op: 'session', id: envelope.uniqueId }
    case 'readmit':
      return { op: 'readmit', name: envelope.name, birth: envelope.birth }
    case 'want':
      return { op: 'want', after: envelope.after, names: envelope.names }
    case 'enrol':
      return { op: 'enrol', after: envelope.after, newcomers: envelope.newcomers }
    case 'settle':
      return { op: 'settle', after: envelope.after }
    case 'amend':
      return {
        op: 'amend',
        after: envelope.after,
        mode: envelope.mode,
        commands: envelope.commands,
        ...(envelope.revision && { revision: envelope.revision }),
      }
    case 'account': {
      const { after, name } = envelope
      if ('limits' in envelope)
        return { op: 'limitAccount', after, name, ...envelope.limits, ...(envelope.owner && { by: envelope.owner }) }
      const terms = envelope.terms && { ...envelope.terms, salts: envelope.terms.salts.length }
      return { op: 'account', after, name, terms, ...(envelope.keepsLimits && { keepsLimits: true }) }
    }
    case 'raise':
      return { op: 'raise', level: envelope.level }
    case 'save':
      return { op: 'save' }
    case 'backup':
      return { op: 'backup', date: envelope.date }
    case 'forget':
      return { op: 'forget', upTo: envelope.upTo }
    case 'presides':
    case 'sweep':
      return { op: envelope.kind, ballot: ballotText(envelope.ballot) }
    case 'expire':
      return { op: 'expire', ballot: ballotText(envelope.ballot), leases: envelope.leases }
    case 'inquire': {
      const question = isKeyValue ? readQuestion(envelope.body) : ''
      if (typeof question === 'string') return { op: 'inquire', b64: base64(envelope.body) }
      return 'key' in question ? { op: 'inquire', key: question.key } : { op: 'inquire', ...question }
    }
    case 'decree': {
      if (isVoiding(envelope))
        return envelope.body.length === 0 ? { op: 'farewell' } : { op: 'void', seqs: voidedIn(envelope.body) }
      const operation = isKeyValue ? readOperation(envelope.body) : ''
      return typeof operation === 'string' ? { b64: base64(envelope.body) } : operation
    }
  }
}

/** Formats a ballot as messagebooks (message traces) do, such as `3:alpha`. */
const ballotText = ([round, name, incarnation]: BallotNumber): string =>
  `${round}:${name}${incarnation === 1 ? '' : `.${incarnation}`}`

const bodyText = (body: BodyJson): string => ('op' in body ? (ROWS.get(body.op)?.text(body) ?? '') : `b64 ${body.b64}`)

/** Whether {@link decreeJsonText} can format a body read from a file. Checks only the fields that it prints. */
export function isShowableBody(body: Readonly<Record<string, unknown>>): boolean {
  if (body.op === undefined) return typeof body.b64 === 'string'
  const row = ROWS.get(body.op)
  if (row === undefined || row.isShowable?.(body) === false) return false
  return Object.entries(row.shown).every(([field, type]) => typeof body[field] === type)
}

interface TextRow<T> {
  readonly shown: Shown<T>
  /** Validates what the field types in `shown` cannot express. */
  isShowable?(body: Fields<T>): boolean
  text(body: T): string
}

/** The bodies that are not operations of the key-value law. */
type OtherBody = Exclude<BodyJson, Operation | Base64> | Extract<BodyJson, { op: 'inquire' }>

const OTHERS: { readonly [Op in OtherBody['op']]: TextRow<Extract<OtherBody, { op: Op }>> } = {
  session: { shown: {}, text: () => 'session' },
  readmit: { shown: { name: 'string', birth: 'string' }, text: ({ name, birth }) => `readmit ${name} ${birth}` },
  want: {
    shown: { after: 'number' },
    isShowable: ({ names }) => Array.isArray(names),
    text: ({ names }) => `want the roll ${names.join(' ')}`,
  },
  enrol: {
    shown: { after: 'number' },
    isShowable: ({ newcomers }) => Array.isArray(newcomers) && newcomers.every(Boolean),
    text: ({ after, newcomers }) =>
      `enrol what decree ${after} wants${newcomers.map(({ name, birth }) => `, ${name} ${birth}`).join('')}`,
  },
  settle: { shown: { after: 'number' }, text: ({ after }) => `settle the roll of decree ${after}` },
  amend: {
    shown: { mode: 'string' },
    text: ({ mode, commands }) =>
      `the law is ${mode}${commands?.length ? ` with the commands ${JSON.stringify(commands)}` : ''}`,
  },
  limitAccount: {
    shown: { name: 'string' },
    text: ({ name, rate, bandwidth, by }) =>
      `limit the account ${name} to ${JSON.stringify({ rate, bandwidth })}${by === undefined ? '' : `, by ${by}`}`,
  },
  account: {
    shown: { name: 'string' },
    text: ({ name, terms }) => (terms ? `account ${name} ${JSON.stringify(terms)}` : `remove the account ${name}`),
  },
  raise: { shown: { level: 'number' }, text: ({ level }) => `raise the feature level to ${level}` },
  save: { shown: {}, text: () => 'save a snapshot' },
  backup: { shown: {}, text: () => 'a backup was stored' },
  farewell: { shown: {}, text: () => 'farewell' },
  void: { shown: {}, text: ({ seqs }) => `void the writes ${JSON.stringify(seqs)} of a session` },
  forget: { shown: { upTo: 'number' }, text: ({ upTo }) => `forget the answers up to decree ${upTo}` },
  presides: { shown: { ballot: 'string' }, text: ({ ballot }) => `ballot ${ballot} presides` },
  sweep: { shown: { ballot: 'string' }, text: ({ ballot }) => `sweep keys that are due, in ballot ${ballot}` },
  expire: { shown: { ballot: 'string' }, text: ({ leases }) => `expire leases ${leases}` },
  inquire: {
    shown: {},
    isShowable: (body) =>
      QUESTION_NAMES.some((name) => name !== 'op' && name in body) ||
      typeof ('key' in body ? body.key : body.b64) === 'string',
    text: ({ op, ...asked }) =>
      `${op} ${'key' in asked ? asked.key : 'b64' in asked ? `b64 ${asked.b64}` : JSON.stringify(asked)}`,
  },
}

const ROWS = new Map<unknown, TextRow<BodyJson>>(Object.entries({ ...OPERATIONS, ...OTHERS }))
