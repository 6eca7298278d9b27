import { base64, decodeUtf8 } from './encoding.js'
import {
  type BallotNumber,
  decodeEnvelope,
  type EnrolEnvelope,
  type Envelope,
  SESSION_ID_MIN,
} from './executor/envelope.js'
import { type Operation, readOperation, readQuestion } from './key-value/operations.js'
import { isPlainPut } from './key-value/put-json-writer.js'
import type { GetQuestion, Question } from './key-value/questions.js'
import { KEY_VALUE } from './law.js'

/** Decrees as JSON and as short texts, for people and for tools that read ledgers. */

/** Bytes for which there is no better form. */
interface Base64 {
  readonly b64: string
}

/** What an envelope asks for. A body of another law, or one that the key-value law cannot read, is shown as base64. */
export type BodyJson =
  | Operation
  | Base64
  | { readonly op: 'session'; readonly id?: number }
  | { readonly op: 'readmit'; readonly name: string; readonly birth: string }
  | { readonly op: 'want'; readonly after: number; readonly names: readonly string[] }
  | { readonly op: 'enrol'; readonly after: number; readonly newcomers: EnrolEnvelope['newcomers'] }
  | { readonly op: 'settle'; readonly after: number }
  | { readonly op: 'raise'; readonly level: number }
  | { readonly op: 'save' }
  | { readonly op: 'presides'; readonly ballot: string }
  | { readonly op: 'sweep'; readonly ballot: string }
  | { readonly op: 'expire'; readonly ballot: string; readonly leases: readonly number[] }
  | { readonly op: 'inquire'; readonly key: string }
  | ({ readonly op: 'inquire' } & Exclude<Question, GetQuestion>)
  | ({ readonly op: 'inquire' } & Base64)

/**
 * A decree as a JSON value. Numbers that a kind of envelope does not have are null. Bytes that are no envelope are
 * shown as base64, and an olive-day decree is null.
 */
export type DecreeJson =
  | {
      readonly session: number | null
      readonly seq: number | null
      readonly acked: number | null
      readonly time: number | null
      /** The entry of the rights that asked for it; none for the shared secret. */
      readonly owner?: string
      readonly body: BodyJson
    }
  | Base64
  | null

/** @param law the name of the law that the parliament was founded with */
export function decreeJson(decree: Uint8Array, law: string): DecreeJson {
  if (decree.length === 0) return null
  const envelope = decodeEnvelope(decree)
  if (envelope === null) return { b64: base64(decree) }
  const { session, seq, acked } = envelope.kind === 'decree' ? envelope : { session: null, seq: null, acked: null }
  const time = 'time' in envelope ? envelope.time : null
  const owned = 'owner' in envelope ? { owner: envelope.owner } : {}
  return { session, seq, acked, time, ...owned, body: bodyJson(envelope, law) }
}

/** {@link decreeJson} as JSON text. For the most frequent kind of decree it needs no parser. */
export function decreeJsonString(decree: Uint8Array, law: string): string {
  const envelope = law === KEY_VALUE ? decodeEnvelope(decree) : null
  if (envelope?.kind !== 'decree' || envelope.owner !== undefined || !isPlainPut(envelope.body))
    return JSON.stringify(decreeJson(decree, law))
  const { session, seq, acked, time, body } = envelope
  return `{"session":${session},"seq":${seq},"acked":${acked},"time":${time},"body":${decodeUtf8(body)}}`
}

/** A decree as a short text, such as `put KEY VALUE`, or `b64 …` where there is no better form. */
export const decreeText = (decree: Uint8Array, law: string): string => decreeJsonText(decreeJson(decree, law))

/** The same short text for a decree that is there as JSON. */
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
    case 'raise':
      return { op: 'raise', level: envelope.level }
    case 'save':
      return { op: 'save' }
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
      const operation = isKeyValue ? readOperation(envelope.body) : ''
      return typeof operation === 'string' ? { b64: base64(envelope.body) } : operation
    }
  }
}

/** As messagebooks show ballots. */
const ballotText = ([round, name, incarnation]: BallotNumber): string =>
  `${round}:${name}${incarnation === 1 ? '' : `.${incarnation}`}`

function bodyText(body: BodyJson): string {
  if (!('op' in body)) return `b64 ${body.b64}`
  switch (body.op) {
    case 'put':
      return `put ${body.key} ${body.value}${'lease' in body ? ` for lease ${body.lease}` : ''}`
    case 'delete':
      return `delete ${body.key}`
    case 'cas':
      return `cas ${body.key} ${body.to}`
    case 'limit':
      return `limit ${body.bytes}`
    case 'transact':
    case 'transact2': {
      const { op, ...transaction } = body
      return `${op} ${JSON.stringify(transaction)}`
    }
    case 'lease':
      return `lease for ${body.ttl} ms`
    case 'end':
      return `end lease ${body.lease}`
    case 'lock':
    case 'share':
    case 'steal':
    case 'unlock':
      return `${body.op} ${body.lock} for lease ${body.lease}`
    case 'free':
      return `free ${body.lock} of lease ${body.lease} with token ${body.token}`
    case 'session':
      return 'session'
    case 'readmit':
      return `readmit ${body.name} ${body.birth}`
    case 'want':
      return `want the roll ${body.names.join(' ')}`
    case 'enrol':
      return `enrol what decree ${body.after} wants${body.newcomers.map(({ name, birth }) => `, ${name} ${birth}`).join('')}`
    case 'settle':
      return `settle the roll of decree ${body.after}`
    case 'raise':
      return `raise the feature level to ${body.level}`
    case 'save':
      return 'save a snapshot'
    case 'presides':
      return `ballot ${body.ballot} presides`
    case 'sweep':
      return `sweep keys that are due, in ballot ${body.ballot}`
    case 'expire':
      return `expire leases ${body.leases}`
    case 'inquire': {
      if ('key' in body) return `inquire ${body.key}`
      if ('b64' in body) return `inquire b64 ${body.b64}`
      const { op, ...question } = body
      return `${op} ${JSON.stringify(question)}`
    }
  }
}
