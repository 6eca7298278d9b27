import { type CallOptions, internals, type TransactStep } from '@paxon/citizen'
import type { HttpExchange } from '@paxon/messenger'
import { badRequest, ParliamentError, quoted } from '@paxon/wire'
import { HttpError } from './error-statuses.ts'
import { type KeyedRequest, ResultLost } from './idempotency.ts'

// `If-Match` and `If-None-Match` of RFC 9110. The entity tag of a key is its version in quotation marks.

/** Null stands for a key that does not exist. */
type Version = number | null
/** The versions that a header names; null if it was not sent. */
type Tags = '*' | readonly number[] | null

export interface Precondition {
  readonly match: Tags
  readonly noneMatch: Tags
  /** Whether `If-Match` has a weak tag, which never matches. */
  readonly hasWeakMatch: boolean
}

/**
 * The most attempts of a conditional write. Each attempt guesses the key's version. It is repeated if the key has
 * another version that also satisfies the condition.
 */
const ATTEMPTS_MAX = 8
const TAG = /(?:W\/)?"[^"]*"/g

const NEVER_HONOURED = ['content-range', 'if', 'if-unmodified-since']
/** Reads can safely ignore these headers, which only save bytes. */
const ONLY_FOR_READS = ['if-modified-since', 'if-range', 'range']

export const etagOf = (version: Version): string[] => (version === null ? [] : ['etag', `"${version}"`])

/**
 * Parses a request's conditional headers. Returns null if there are none.
 * @param hasKey whether the route has a key in its path; only those support conditions
 * @throws ParliamentError BAD_REQUEST for a header that would otherwise be silently ignored
 */
export function preconditionOf(exchange: HttpExchange, hasKey: boolean): Precondition | null {
  const isSent = (name: string) => exchange.header(name) !== undefined
  const isRead = exchange.method === 'GET' || exchange.method === 'HEAD'
  const isConditional = isSent('if-match') || isSent('if-none-match')
  const dropped = NEVER_HONOURED.find(isSent) ?? (isRead ? undefined : ONLY_FOR_READS.find(isSent))
  if (dropped?.endsWith('range'))
    throw badRequest(`The header ${dropped} cannot be honoured: a value is written as a whole.`)
  // RFC 9110 says to ignore If-Unmodified-Since when If-Match is present.
  if (dropped !== undefined && !(dropped === 'if-unmodified-since' && isSent('if-match')))
    throw badRequest(`The header ${dropped} cannot be honoured: use If-Match with the ETag of a key.`)
  if (!isConditional) return null
  if (!hasKey)
    throw badRequest('If-Match and If-None-Match work only for /v1/keys/KEY: use that, /v1/cas or /v1/transact.')
  const hasWeakMatch = /(?:^|[\s,])W\//.test(exchange.header('if-match') ?? '')
  return { match: tagsIn(exchange, 'if-match'), noneMatch: tagsIn(exchange, 'if-none-match'), hasWeakMatch }
}

/** Parses a header's entity tags. Tags that are not versions match nothing, nor do weak tags in `If-Match`. */
function tagsIn(exchange: HttpExchange, name: 'if-match' | 'if-none-match'): Tags {
  const text = exchange.header(name) ?? null
  if (text === null || text === '*') return text
  const tags = text.match(TAG)
  if (tags === null || /[^\s,]/.test(text.replace(TAG, '')))
    throw badRequest(`The header ${name} is ${quoted(text)}: it must be *, or versions in quotation marks, as in ETag.`)
  return tags
    .map((tag) => (name === 'if-match' ? tag : tag.replace(/^W\//, '')))
    .map((tag) => (/^"[1-9]\d*"$/.test(tag) ? Number(tag.slice(1, -1)) : Number.NaN))
    .filter(Number.isSafeInteger)
}

const names = (tags: Tags, version: Version): boolean =>
  version !== null && tags !== null && (tags === '*' || tags.includes(version))

const holds = ({ match, noneMatch }: Precondition, version: Version): boolean =>
  (match === null || names(match, version)) && !names(noneMatch, version)

/** Reports whether a read of an existing key should get 304 Not Modified. @throws HttpError 412 */
export function isUnmodified(condition: Precondition, version: number): boolean {
  const { match, noneMatch } = condition
  if (match !== null && !names(match, version)) throw failed(condition, version)
  return names(noneMatch, version)
}

/**
 * Runs `step` in a transaction that checks the condition atomically.
 * @throws HttpError 412
 */
export async function writeIf<const Step extends TransactStep>(
  calls: internals.LawCalls,
  once: KeyedRequest | null,
  condition: Precondition,
  key: string,
  step: Step,
  options: CallOptions,
) {
  const is = (version: Version) => [version === null ? { key, is: null } : { key, version }]
  const get = [{ get: key }] as const
  // If the condition excludes just one version, a single transaction can test it, and concurrent writers cause no
  // retries.
  const excluded = onlyExcluded(condition)
  if (excluded !== undefined) {
    const done = await internals.transact(calls, { if: is(excluded), then: [], else: [step] }, options)
    if (done.ok) throw failed(condition, excluded)
    return { decree: done.decree, ...done.results[0] }
  }
  const likely = [...(condition.match === '*' ? [] : (condition.match ?? [])), null].filter((v) => holds(condition, v))
  // Only the `get` can have a result too large for its record, and the record then keeps the version.
  const ifLost = (error: unknown) => {
    if (!(error instanceof ResultLost) || error.version === undefined) throw error
    return { ok: false, results: [{ version: error.version }] } as const
  }
  // Without a guess, read the version by a decree too, so that a repeat with an Idempotency-Key finds the same one.
  const readVersion = async () =>
    (await internals.transact<typeof get, typeof get>(calls, { then: get }, options).catch(ifLost)).results[0].version
  let [version = await readVersion()] = likely
  // Replayed attempts do not count, or a repeat would give up at the same point every time.
  for (let attempts = 0; holds(condition, version); attempts += once?.isReplay ? 0 : 1) {
    if (attempts === ATTEMPTS_MAX)
      throw new ParliamentError('OVERLOADED', 'Others keep changing the key, and nothing was written: try again.')
    const tried = { if: is(version), then: [step] as const, else: get }
    const done = await internals.transact<readonly [Step], typeof get>(calls, tried, options).catch(ifLost)
    if (done.ok) return { decree: done.decree, ...done.results[0] }
    version = done.results[0].version
  }
  throw failed(condition, version)
}

function onlyExcluded({ match, noneMatch }: Precondition): Version | undefined {
  if (match === '*' && noneMatch === null) return null
  return match === null && noneMatch !== '*' && noneMatch?.length === 1 ? noneMatch[0] : undefined
}

const WEAK_ADVICE =
  ' If-Match has a weak ETag (W/), which never matches. A proxy that compresses responses makes ETags weak: turn that off, or send the ETag without W/.'

function failed({ hasWeakMatch }: Precondition, version: Version): HttpError {
  const state = version === null ? 'does not exist' : `has the version ${version}`
  const message = `The condition does not hold: the key ${state}.${hasWeakMatch ? WEAK_ADVICE : ''}`
  return new HttpError(412, 'REFUSED_BY_LAW', message, etagOf(version))
}
