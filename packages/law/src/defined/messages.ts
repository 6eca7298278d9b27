import { countJsonFields, decodeUtf8, encodeUtf8 } from '../encoding.js'
import { exactJson } from '../exact-json.js'
import { Digest } from '../executor/digest.js'
import { MEMORY_MAX_LEAST } from '../limits.js'
import { isVersion } from '../operations/fields.js'

// What citizens and a law of `defineLaw` say to each other, in JSON. Decrees stay in ledgers and their answers in
// digests, so no form, limit or text in this folder may change between releases.

export const ARGUMENTS_MAX = 1_000
/** As deep as `exactJson` writes the arguments, within the object of the call. */
const DEPTH_MAX = 257

/** `await` and `JSON.stringify` call these on any object, so they cannot name a call. */
export const RESERVED_NAMES: readonly string[] = ['then', 'toJSON']

export type CallKind = 'command' | 'question'

/** `{"command":NAME,"seal":TEXT,"args":[…]}` or `{"question":NAME,"args":[…]}`. @throws InexactJson */
export function callBody(kind: CallKind, name: string, args: readonly unknown[]): Uint8Array {
  const json = exactJson(args, `The arguments of ${name}`)
  const seal = kind === 'command' ? `"seal":"${sealOf(name)}",` : ''
  return encodeUtf8(`{"${kind}":${JSON.stringify(name)},${seal}"args":${json}}`)
}

/**
 * With the seal a citizen says that it has seen the name among the law's {@link Names}. A decree without it, such as
 * one that was written by hand, is refused by every law, and so also by a later one that has gained the name.
 */
export function sealOf(name: string): string {
  const digest = new Digest()
  digest.addBytes(encodeUtf8(name))
  return digest.text
}

export const namesQuestion = (): Uint8Array => encodeUtf8('{"names":true}')

/** The answer to {@link namesQuestion}. */
export type Names = Readonly<Record<CallKind, readonly string[]>> & {
  /** Set where commands are in force. The priests then refuse what only some of them have. */
  readonly hasTerms?: boolean
}

/** Tells the bodies that {@link callBody} makes for a command by their first bytes. */
export function isCallOf(command: string): (body: Uint8Array) => boolean {
  const head = encodeUtf8(`{"command":${JSON.stringify(command)},"seal":"${sealOf(command)}",`)
  return (body) => head.every((byte, at) => body[at] === byte)
}

export const NOT_IN_FORCE: Failure = { error: 'bad call', why: 'it is not in force' }
const NOT_IN_FORCE_JSON = '{"error":"bad call","why":"it is not in force"}'

export const isNotInForce = (answer: Uint8Array): boolean =>
  answer.length === NOT_IN_FORCE_JSON.length && decodeUtf8(answer) === NOT_IN_FORCE_JSON

/** The same answer with its reasons, which only one priest knows. */
export function notInForce(call: Uint8Array, reasonsFor: (command: string) => readonly string[]): Uint8Array {
  const { command } = fieldsIn(call)
  const reasons = typeof command === 'string' ? reasonsFor(command).join(', ') : ''
  const why = reasons === '' ? 'it was not in force yet, so call it again' : `${NOT_IN_FORCE.why}, since ${reasons}`
  return encodeUtf8(JSON.stringify({ ...NOT_IN_FORCE, why }))
}

/** The answer to a call that has failed. Any other is `{"wrote":CHECKSUM}`, with `result` unless that is undefined. */
export interface Failure {
  /** `refused` has the text of a `Refused`. */
  readonly error: 'refused' | 'failed' | 'too large' | 'bad call'
  readonly why: string
  /** The part of a value that is no JSON. */
  readonly path?: readonly (string | number)[]
}

/** The fields of a body or an answer. Bytes that are no JSON object have none. */
export function fieldsIn(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  const text = decodeUtf8(bytes)
  if (text === null || countJsonFields(bytes, DEPTH_MAX, Number.POSITIVE_INFINITY, text) === 'too deep') return {}
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}

/** The bytes of `{"op":"limit","bytes":N}`, which sets the memory limit as in the store. Null for other fields. */
export const limitIn = ({ op, bytes }: ReturnType<typeof fieldsIn>): number | null =>
  op === 'limit' && isVersion(bytes) && bytes >= MEMORY_MAX_LEAST ? bytes : null

/** A law's file may have another copy of this package than its priest, so `instanceof` cannot tell a refusal. */
const REFUSED = Symbol.for('paxon.Refused')

/**
 * Throw it in a command or a question of {@link defineLaw} to say no. Nothing is changed, and the call rejects with the
 * code `REFUSED_BY_LAW`, the first 1,000 characters of this message, and a `Refused` as its `cause`. All priests must
 * give the same text, so do not build it from the message of another error.
 * @example const refusal = new Refused('not enough money')
 */
export class Refused extends Error {
  override readonly name: string = 'Refused'

  constructor(message: string) {
    super(message)
    Object.defineProperty(this, REFUSED, { value: true })
  }
}

export const isRefused = (thrown: unknown): thrown is Refused => REFUSED in Object(thrown)
