import { drawable, UNACKED_ANSWERS_MAX } from '@paxon/law'
import { badRequest, checkOptionsOf, nameValue, ParliamentError, quoted } from '@paxon/wire'
import { needsAttaching } from '../calls/body-forms.ts'
import { checkKeys, checkText, type LawCalls } from '../calls/law-calls.ts'
import { limitsIn } from '../deadline.ts'
import { Premise, restingOn } from '../premises.ts'
import type { WriteOptions } from './fence.ts'
import { type NotingOptions, OWN_WRITES } from './own-writes.ts'
import { transact } from './transactions.ts'
import { bodyOf, type Condition, PERMANENT, tryWrite, type Write } from './write.ts'
import { termsOf } from './write-options.ts'

// Calls that change more keys than fit in one decree. The deadline applies to each decree, not to the whole call, which
// may change ten keys or a million.

/** Options of `putAll`. */
export interface PutAllOptions extends WriteOptions {
  /** Called after each write, with the number of keys that are written so far. */
  readonly onProgress?: ((written: number) => void) | undefined
}

/** The result of `putAll`. */
export interface PutAll {
  /** The number of the last decree; 0 if there were no keys. */
  readonly decree: number
  /** How many keys were written. */
  readonly written: number
}

/** The result of `deletePrefix`. */
export interface PrefixDeleted {
  /** The number of the last decree. As of this one, no key has the prefix. */
  readonly decree: number
  /** How many keys were deleted. */
  readonly deleted: number
}

/** Limits on `putAll`'s writes in flight, which leave capacity for the citizen's other calls. */
let WRITES_AT_ONCE = UNACKED_ANSWERS_MAX / 2
let CHARS_AT_ONCE = 1024 * 1024

type Pairs = Iterable<readonly [key: string, value: string]>

export async function putAll(calls: LawCalls, entries: Pairs, options?: PutAllOptions): Promise<PutAll> {
  const { decree, written } = await writeAll(calls, entries, null, options)
  return { decree, written }
}

/**
 * Validates all entries, then writes them concurrently. After a failure it waits for the writes in flight.
 * @param condition applies to each write. Keys that fail it are skipped, but count as progress.
 */
export async function writeAll(
  calls: LawCalls,
  entries: Pairs,
  condition: Condition | null,
  options?: PutAllOptions & NotingOptions,
): Promise<PutAll & { readonly skipped: number }> {
  const { fence } = termsOf('putAll', options)
  const { onProgress = () => {}, [OWN_WRITES]: own } = options ?? {}
  if (typeof onProgress !== 'function')
    throw badRequest(`onProgress is ${nameValue(onProgress)}: it must be a function.`)
  const writeOf = (key: string, text: string): Write => ({
    key,
    value: { kind: 'put', text },
    lifetime: PERMANENT,
    condition,
    fence,
  })
  const { all, bulky } = checkedEntries(entries, writeOf)
  // Stop after a switch to another parliament, which may lack the keys that are written so far.
  const limits = restingOn(limitsIn(options), [new Premise('WRONG_PARLIAMENT')])
  const failures: unknown[] = []
  const underWay = { writes: 0, chars: 0 }
  const result = { decree: 0, written: 0, skipped: 0 }
  let nextEnd = Promise.withResolvers<void>()
  const write = async (key: string, value: string) => {
    const chars = key.length + value.length
    underWay.writes += 1
    underWay.chars += chars
    try {
      const { ok, decree } = await tryWrite(calls, writeOf(key, value), limits)
      if (ok) result.decree = Math.max(result.decree, decree)
      if (ok) own?.decrees.push(decree)
      result[ok ? 'written' : 'skipped'] += 1
      onProgress(result.written + result.skipped)
    } catch (error) {
      failures.push(error)
      if (isUnknown(error)) own?.unknown.push({ key })
    }
    underWay.writes -= 1
    underWay.chars -= chars
    nextEnd.resolve()
    nextEnd = Promise.withResolvers()
  }
  // `bulky` is an entry so large that a subclass of the store refuses it. Write it first, so that such a
  // refusal leaves all other keys unwritten.
  if (bulky !== null) await write(...bulky)
  for (const [key, value] of all) {
    if (key === bulky?.[0]) continue
    while (underWay.writes >= WRITES_AT_ONCE || underWay.chars >= CHARS_AT_ONCE) await nextEnd.promise
    if (own?.interruption) failures.push(own.interruption)
    if (failures.length > 0) break
    void write(key, value)
  }
  while (underWay.writes > 0) await nextEnd.promise
  if (failures.length === 0) return result
  if (result.written === 0 && !failures.some(isUnknown)) throw failures[0]
  throw halfway(failures[0], `At least ${result.written} of the ${all.size} keys are written`)
}

const ENTRY_ADVICE = 'An entry is only [key, value]. Give { lock } to putAll itself, and for other options use put.'

/** Yields the entries, checking that each is a `[key, value]` pair. */
export function* pairsOf<Value>(entries: Iterable<readonly [string, Value]>): Generator<readonly [string, Value]> {
  if (typeof entries !== 'object' || typeof entries?.[Symbol.iterator] !== 'function')
    throw badRequest(
      `entries is ${nameValue(entries)}: give a Map, or a list of [key, value] as from Object.entries().`,
    )
  let at = 0
  for (const entry of entries) {
    if (!Array.isArray(entry)) throw badRequest(`Entry ${at} is ${nameValue(entry)}: it must be [key, value].`)
    const [key, value, more]: readonly [string, Value, ...unknown[]] = entry
    if (typeof more === 'object' && more !== null && !Array.isArray(more))
      checkOptionsOf('an entry of putAll', more, {}, () => ENTRY_ADVICE)
    checkText(`The key of entry ${at++}`, key, true)
    yield [key, value]
  }
}

/**
 * Validates the entries. Duplicate keys are rejected, since concurrent writes may pass in any order.
 * @returns all entries, and as `bulky` the first one that is too large as plain JSON
 */
function checkedEntries(entries: Pairs, writeOf: (key: string, value: string) => Write) {
  let bulky: readonly [string, string] | null = null
  const all = new Map<string, string>()
  for (const [key, value] of pairsOf(entries)) {
    if (all.has(key)) throw badRequest(`The entries have the key ${quoted(key)} twice: give each key once.`)
    try {
      const body = bodyOf(writeOf(key, value))
      if (bulky === null && needsAttaching(body)) bulky = [key, value]
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      throw new ParliamentError(error.code, `Entry ${all.size}, ${quoted(key)}: ${error.message}`)
    }
    all.set(key, value)
  }
  return { all, bulky }
}

/** Deletes the keys with `prefix`, in as many decrees as needed. */
export async function deletePrefix(
  calls: LawCalls,
  prefix: string,
  options?: WriteOptions & NotingOptions,
): Promise<PrefixDeleted> {
  const { lock } = termsOf('deletePrefix', options).fence
  checkText('prefix', prefix)
  checkKeys('the prefix', { prefix }, ['prefix'])
  if (prefix === '')
    throw badRequest('prefix is empty, which would delete all keys: see whether a variable is not set.')
  const steps = [{ deletePrefix: prefix }] as const
  const own = options?.[OWN_WRITES]
  // Stop after a switch to another parliament. A restore may have been made to bring these very keys back.
  const limits = restingOn({ ...limitsIn(options), lock }, [new Premise('WRONG_PARLIAMENT')])
  let deleted = 0
  try {
    for (;;) {
      if (own?.interruption) throw own.interruption
      const { decree, results } = await transact<typeof steps, typeof steps>(calls, { then: steps }, limits)
      deleted += results[0].deleted
      if (results[0].deleted > 0) own?.decrees.push(decree)
      if (!results[0].more) return { decree, deleted }
    }
  } catch (error) {
    if (isUnknown(error)) own?.unknown.push({ prefix })
    throw deleted === 0 ? error : halfway(error, `At least ${deleted} keys are deleted`)
  }
}

const isUnknown = (error: unknown): boolean => error instanceof ParliamentError && error.outcome === 'unknown'

/**
 * Wraps the error of a partly completed call with the outcome `unknown`, since `none` would claim that no key changed.
 */
const halfway = (error: unknown, done: string): unknown =>
  error instanceof ParliamentError
    ? new ParliamentError(error.code, `${done}, and repeating the call does the rest. ${error.message}`, 'unknown', {
        cause: error,
      })
    : error

drawable((draw) => {
  WRITES_AT_ONCE = draw('WRITES_AT_ONCE', WRITES_AT_ONCE)
  CHARS_AT_ONCE = draw('CHARS_AT_ONCE', CHARS_AT_ONCE)
})
