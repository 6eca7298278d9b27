import { hash } from 'node:crypto'
import type { internals } from '@paxon/citizen'
import {
  encodeJson,
  FINGERPRINT_CHARS,
  ID_REUSED,
  KEPT_RESULT_CHARS_MAX,
  type LostAnswer,
  ONCE_ID_CHARS,
  REPEATED,
  readOnceRefusal,
  type Tag,
} from '@paxon/law'
import type { HttpExchange } from '@paxon/messenger'
import { badRequest, quoted } from '@paxon/wire'
import { HttpError, KeyReused, RecordsFull } from './error-statuses.ts'
import { IDEMPOTENCY_KEY_CHARS_MAX } from './limits.ts'

// The header `Idempotency-Key`, after the IETF draft of that name.

/** Go resends a write that has either header. */
export const KEY_HEADERS = ['idempotency-key', 'x-idempotency-key'] as const
export const REPLAYED_HEADER = 'idempotent-replayed'

/** A string of RFC 8941, or the same characters without quotation marks. Two headers arrive joined by a comma. */
const KEY = /^(?:"((?:[ !#-[\]-~]|\\["\\])+)"|([!#-+\--~][ !#-+\--~]*))$/

/** Returns a request's key; null if it has none. @throws ParliamentError BAD_REQUEST */
export function idempotencyKeyOf(exchange: HttpExchange): string | null {
  const [key = null, other = key] = KEY_HEADERS.flatMap((name) => {
    const text = exchange.header(name)
    return text === undefined ? [] : keyIn(text)
  })
  if (key !== other) throw badRequest('Idempotency-Key and X-Idempotency-Key differ: send one of them.')
  return key
}

function keyIn(text: string): string {
  const [, inQuotes, bare] = KEY.exec(text) ?? []
  const key = inQuotes?.replace(/\\(.)/g, '$1') ?? bare
  if (key !== undefined && key.length <= IDEMPOTENCY_KEY_CHARS_MAX) return key
  throw badRequest(
    `The header Idempotency-Key is ${quoted(text)}: it must be one key of 1 to ${IDEMPOTENCY_KEY_CHARS_MAX} printable ASCII characters, such as a UUID.`,
  )
}

/** The error of a repeat whose first result was too large to keep. */
export class ResultLost extends HttpError {
  readonly version: LostAnswer['version']

  constructor(decree: number, { ok, version }: LostAnswer) {
    const what = `The request was carried out by decree ${decree}, and its conditions ${ok ? 'held' : 'did not hold'}.`
    const why = `Its result had more than ${KEPT_RESULT_CHARS_MAX} characters, so it was not kept: read the keys.`
    super(410, 'STATE_GONE', `${what} ${why}`, [], 'unknown')
    this.version = version
  }
}

/** One attempt of a request with a key. */
export class KeyedRequest {
  /** Whether its last write had been carried out before. */
  isReplay = false
  /** Whether no other attempt is known to have asked since this one arrived, as of the last answer. */
  isLatest = true
  /** A decree that had passed before this attempt arrived. */
  readonly arrivedAfter: number
  private readonly key: string
  private readonly entry: string | null
  private readonly fingerprint: string

  /**
   * @param entry the caller's account or rights-file entry, since each has its own keys
   * @param request the route and its arguments, without those that only say how long this attempt may take
   */
  constructor(key: string, entry: string | null, request: unknown, arrivedAfter: number) {
    this.arrivedAfter = arrivedAfter
    this.key = key
    this.entry = entry
    this.fingerprint = digestOf(request, FINGERPRINT_CHARS)
  }

  /** Returns the tag of the request's write with this index, from 0. */
  tagOf(step: number): Tag {
    return { id: digestOf([this.entry, this.key, step], ONCE_ID_CHARS), fingerprint: this.fingerprint }
  }

  /**
   * Returns `answer` itself if the write was carried out now, and the earlier answer if it was a repeat.
   * @throws ParliamentError if there is no result to give
   */
  firstAnswer(answer: internals.Answer): internals.Answer {
    const refusal = readOnceRefusal(answer.body)
    this.isReplay = refusal?.refused === REPEATED
    this.isLatest = refusal?.refused !== REPEATED || refusal.askedIn <= this.arrivedAfter
    if (refusal === null) return answer
    if (refusal.refused === ID_REUSED) throw new KeyReused()
    if (refusal.refused !== REPEATED) throw new RecordsFull(refusal.retryMs)
    if ('lost' in refusal.answer) throw new ResultLost(refusal.decree, refusal.answer)
    return { ...answer, decree: refusal.decree, body: encodeJson(refusal.answer) }
  }
}

const digestOf = (json: unknown, chars: number): string =>
  hash('sha256', JSON.stringify(json), 'base64url').slice(0, chars)
