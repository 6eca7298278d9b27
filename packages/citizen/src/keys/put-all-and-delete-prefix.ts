import { attachedPut, UNACKED_ANSWERS_MAX } from '@paxon/law'
import { checkOptionsOf } from '@paxon/messenger'
import { badRequest, nameValue, type OptionNames, ParliamentError, quoted } from '@paxon/wire'
import { needsAttaching } from '../calls/body-forms.js'
import { checkKeys, checkText, encode, type LawCalls } from '../calls/law-calls.js'
import { checkWrite, fencedLimitsIn, OF_WRITE, refuseLock, type WriteOptions } from './fence.js'
import { transact } from './transactions.js'

// The calls that change more keys than one decree can. Each of their decrees has the whole deadline, since no time fits
// both ten keys and a million.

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

const OF_PUT_ALL: OptionNames<PutAllOptions> = { ...OF_WRITE, onProgress: 'rare' }

/** `putAll` begins no further write while this much is under way, so that the citizen has room for other calls. */
const WRITES_AT_ONCE = UNACKED_ANSWERS_MAX / 2
const CHARS_AT_ONCE = 1024 * 1024

type Put = (key: string, value: string, options: WriteOptions | undefined) => Promise<{ readonly decree: number }>

/** Checks all entries, and writes many at a time. After a failure it waits for the writes that have begun. */
export async function putAll(
  put: Put,
  entries: Iterable<readonly [key: string, value: string]>,
  options?: PutAllOptions,
): Promise<PutAll> {
  checkWrite('putAll', options, OF_PUT_ALL)
  const { onProgress = () => {} } = options ?? {}
  if (typeof onProgress !== 'function')
    throw badRequest(`onProgress is ${nameValue(onProgress)}: it must be a function.`)
  const { all, bulky } = checkedEntries(entries)
  const limits = fencedLimitsIn(options)
  const failures: unknown[] = []
  const underWay = { writes: 0, chars: 0 }
  const result = { decree: 0, written: 0 }
  let wake = () => {}
  const nextEnd = () =>
    new Promise<void>((resolve) => {
      wake = resolve
    })
  const write = async (key: string, value: string) => {
    const chars = key.length + value.length
    underWay.writes += 1
    underWay.chars += chars
    try {
      const { decree } = await put(key, value, limits)
      result.decree = Math.max(result.decree, decree)
      result.written += 1
      onProgress(result.written)
    } catch (error) {
      failures.push(error)
    }
    underWay.writes -= 1
    underWay.chars -= chars
    wake()
  }
  // A parliament below feature level 8 refuses this one, and then nothing must be written.
  if (bulky !== null) await write(...bulky)
  for (const [key, value] of all) {
    if (key === bulky?.[0]) continue
    while (underWay.writes >= WRITES_AT_ONCE || underWay.chars >= CHARS_AT_ONCE) await nextEnd()
    if (failures.length > 0) break
    void write(key, value)
  }
  while (underWay.writes > 0) await nextEnd()
  if (failures.length === 0) return result
  const isUnknown = failures.some((error) => error instanceof ParliamentError && error.outcome === 'unknown')
  if (result.written === 0 && !isUnknown) throw failures[0]
  throw halfway(failures[0], `At least ${result.written} of the ${all.size} keys are written`)
}

/** Checks the form of the entries. */
export function* pairsOf<Value>(entries: Iterable<readonly [string, Value]>): Generator<readonly [string, Value]> {
  if (typeof entries !== 'object' || typeof entries?.[Symbol.iterator] !== 'function')
    throw badRequest(
      `entries is ${nameValue(entries)}: give a Map, or a list of [key, value] as from Object.entries().`,
    )
  let at = 0
  for (const entry of entries) {
    if (!Array.isArray(entry)) throw badRequest(`Entry ${at} is ${nameValue(entry)}: it must be [key, value].`)
    const [key, value, more]: readonly [string, Value, ...unknown[]] = entry
    refuseLock('An entry of putAll', more, 'give { lock } among the options of putAll')
    if (typeof more === 'object' && more !== null && !Array.isArray(more))
      checkOptionsOf('an entry of putAll', more, {}, { refusesConditions: true })
    checkText(`The key of entry ${at++}`, key, true)
    yield [key, value]
  }
}

/** Writes that are under way together may pass in any order, so each key must stand once. */
function checkedEntries(entries: Iterable<readonly [string, string]>) {
  let bulky: readonly [string, string] | null = null
  const all = new Map<string, string>()
  for (const [key, value] of pairsOf(entries)) {
    if (all.has(key)) throw badRequest(`The entries have the key ${quoted(key)} twice: give each key once.`)
    try {
      const body = encode(() => attachedPut(key, value), { key, value })
      if (bulky === null && needsAttaching(body)) bulky = [key, value]
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      throw new ParliamentError(error.code, `Entry ${all.size}, ${quoted(key)}: ${error.message}`)
    }
    all.set(key, value)
  }
  return { all, bulky }
}

/** Deletes keys with a prefix until a decree leaves none. */
export async function deletePrefix(calls: LawCalls, prefix: string, options?: WriteOptions): Promise<PrefixDeleted> {
  checkWrite('deletePrefix', options, OF_WRITE)
  checkText('prefix', prefix)
  checkKeys('the prefix', { prefix }, ['prefix'])
  if (prefix === '')
    throw badRequest('prefix is empty, which would delete all keys: see whether a variable is not set.')
  const steps = [{ deletePrefix: prefix }] as const
  let deleted = 0
  try {
    for (;;) {
      const { decree, results } = await transact<typeof steps, typeof steps>(
        calls,
        { then: steps },
        fencedLimitsIn(options),
      )
      deleted += results[0].deleted
      if (!results[0].more) return { decree, deleted }
    }
  } catch (error) {
    throw deleted === 0 ? error : halfway(error, `At least ${deleted} keys are deleted`)
  }
}

/** Gives the error the outcome `unknown`, since `none` would say that no key has changed. */
const halfway = (error: unknown, done: string): unknown =>
  error instanceof ParliamentError
    ? new ParliamentError(
        error.code,
        `${done}, and the rest can be done by doing it again. ${error.message}`,
        'unknown',
        {
          cause: error,
        },
      )
    : error
