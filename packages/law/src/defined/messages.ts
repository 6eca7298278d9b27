import { countJsonFields, decodeUtf8, encodeUtf8 } from '../encoding.ts'
import { exactJson } from '../exact-json.ts'
import { Digest } from '../executor/digest.ts'
import { MEMORY_MAX_LEAST } from '../limits.ts'
import { isVersion } from '../operations/fields.ts'

// The JSON requests and answers between citizens and a `defineLaw` law. Old decrees are replayed from ledgers and their
// answers are checksummed, so no format, limit or message in this folder may change between releases.

export const ARGUMENTS_MAX = 1_000
/** The nesting depth that `exactJson` allows for the arguments, plus one for the enclosing call object. */
const DEPTH_MAX = 257

/**
 * Names that no command or question may have, because `await` and `JSON.stringify` call these methods on any object.
 */
export const RESERVED_NAMES: readonly string[] = ['then', 'toJSON']

export type CallKind = 'command' | 'question'

/**
 * Encodes a call as `{"command":NAME,"seal":TEXT,"args":[…]}` or `{"question":NAME,"args":[…]}`. @throws InexactJson
 */
export function callBody(kind: CallKind, name: string, args: readonly unknown[]): Uint8Array {
  const json = exactJson(args, `The arguments of ${name}`)
  const seal = kind === 'command' ? `"seal":"${sealOf(name)}",` : ''
  return encodeUtf8(`{"${kind}":${JSON.stringify(name)},${seal}"args":${json}}`)
}

/**
 * Returns a command's seal: a checksum of its name. A citizen adds it to a call after checking that the law has the
 * command. A call without it, such as a handwritten one, is always refused. So even if the law gains that command
 * later, replaying the old call still gives a refusal.
 */
export function sealOf(name: string): string {
  const digest = new Digest()
  digest.addBytes(encodeUtf8(name))
  return digest.text
}

export const namesQuestion = (): Uint8Array => encodeUtf8('{"names":true}')

/** The answer to {@link namesQuestion}. */
export type Names = Readonly<Record<CallKind, readonly string[]>> & {
  /**
   * Set once a decree has listed the enabled commands. From then on all priests refuse any other command, even those
   * priests that have it.
   */
  readonly hasTerms?: boolean
}

/**
 * Returns a predicate that recognises, by their first bytes, the bodies that {@link callBody} encodes for `command`.
 */
export function isCallOf(command: string): (body: Uint8Array) => boolean {
  const head = encodeUtf8(`{"command":${JSON.stringify(command)},"seal":"${sealOf(command)}",`)
  return (body) => head.every((byte, at) => body[at] === byte)
}

export const NOT_IN_FORCE: Failure = { error: 'bad call', why: 'it is not in force' }
const NOT_IN_FORCE_JSON = '{"error":"bad call","why":"it is not in force"}'

export const isNotInForce = (answer: Uint8Array): boolean =>
  answer.length === NOT_IN_FORCE_JSON.length && decodeUtf8(answer) === NOT_IN_FORCE_JSON

/**
 * Builds the refusal of a command that is not enabled, with the reasons added. The replicated answer
 * ({@link NOT_IN_FORCE}) cannot include them, because only the replying priest knows them.
 */
export function notInForce(call: Uint8Array, reasonsFor: (command: string) => readonly string[]): Uint8Array {
  const { command } = fieldsIn(call)
  const reasons = typeof command === 'string' ? reasonsFor(command).join(', ') : ''
  const why = reasons === '' ? 'it was not in force yet, so call it again' : `${NOT_IN_FORCE.why}, since ${reasons}`
  return encodeUtf8(JSON.stringify({ ...NOT_IN_FORCE, why }))
}

/**
 * The answer to a failed call. A successful call answers `{"wrote":CHECKSUM}`, plus `result` unless that is undefined.
 */
export interface Failure {
  /** The kind of failure. For `refused`, `why` is the message of the thrown `Refused`. */
  readonly error: 'refused' | 'failed' | 'too large' | 'bad call'
  readonly why: string
  /** The path to the part of a value that is not valid JSON. */
  readonly path?: readonly (string | number)[]
}

/** Parses the fields of a request or an answer. Bytes that are not a JSON object have no fields. */
export function fieldsIn(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  const text = decodeUtf8(bytes)
  if (text === null || countJsonFields(bytes, DEPTH_MAX, Number.POSITIVE_INFINITY, text) === 'too deep') return {}
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}

/** Returns N for `{"op":"limit","bytes":N}`, which sets the memory limit as in the key-value law. Otherwise null. */
export const limitIn = ({ op, bytes }: ReturnType<typeof fieldsIn>): number | null =>
  op === 'limit' && isVersion(bytes) && bytes >= MEMORY_MAX_LEAST ? bytes : null

/**
 * Marks a `Refused`. `instanceof` would fail if the law's file imports another copy of this package than the priest.
 */
const REFUSED = Symbol.for('paxon.Refused')

/**
 * Throw this in a command or question of {@link defineLaw} to refuse the call. Nothing is changed, and the call rejects
 * with the code `REFUSED_BY_LAW`, the first 1,000 characters of this message, and a `Refused` as its `cause`. All
 * priests must produce the same message, so do not build it from the message of another error.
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
