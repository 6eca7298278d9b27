import { BODY_BYTES_MAX, type Citizen, type PutAll, type PutAllOptions } from '@paxon/citizen'
import { attachedTransaction, transactBody, UNACKED_ANSWERS_MAX } from '@paxon/law'
import { ParliamentError, quoted } from '@paxon/wire'
import { SHORT_CHARS } from './entries.js'

/** So much is under way together. */
const GROUP_KEYS = UNACKED_ANSWERS_MAX / 2
const GROUP_CHARS = 1024 * 1024

type Pair = readonly [key: string, value: string]

/** A `cas` would send back the value of each key that exists, and a few large ones would fill the session. */
const unlessPresent = ([key, value]: Pair) => ({ if: [{ key, is: null }], then: [{ put: key, value }] })

/**
 * Writes the keys that do not exist. The decree that writes a key also decides that, so it overwrites no other write.
 * @throws ParliamentError, with the outcome `unknown` if some keys may be written
 */
export async function putAbsent(
  citizen: Pick<Citizen, 'transact'>,
  entries: ReadonlyMap<string, string>,
  { signal, onProgress }: Pick<PutAllOptions, 'signal' | 'onProgress'> = {},
): Promise<PutAll & { readonly skipped: number }> {
  for (const [key, value] of entries)
    if (value.length > SHORT_CHARS && attachedTransaction(unlessPresent([key, value])).length > BODY_BYTES_MAX)
      throw new ParliamentError(
        'USAGE',
        `nothing was written, since the value of ${quoted(key)} leaves no room for the condition of --if-absent: import that key without the flag`,
      )
  const result = { decree: 0, written: 0, skipped: 0 }
  const write = async (pair: Pair) => {
    const { ok, decree } = await citizen.transact(unlessPresent(pair), { signal })
    if (ok) result.decree = Math.max(result.decree, decree)
    result[ok ? 'written' : 'skipped'] += 1
    onProgress?.(result.written + result.skipped)
  }
  for (const group of groupsOf(entries)) {
    const ends = await Promise.allSettled(group.map(write))
    const failures = ends.flatMap((end): unknown[] => (end.status === 'rejected' ? [end.reason] : []))
    if (failures.length === 0) continue
    const [cause] = failures
    const isUnknown = failures.some((error) => error instanceof ParliamentError && error.outcome === 'unknown')
    if (!(cause instanceof ParliamentError) || (result.written === 0 && !isUnknown)) throw cause
    const done = `At least ${result.written} of the ${entries.size} keys are written, and the import can be repeated.`
    throw new ParliamentError(cause.code, `${done} ${cause.message}`, 'unknown', { cause })
  }
  return result
}

function firstTooLargeAsJson(entries: Iterable<Pair>): Pair | null {
  for (const pair of entries)
    if (pair[1].length > SHORT_CHARS && transactBody(unlessPresent(pair)).length > BODY_BYTES_MAX) return pair
  return null
}

function* groupsOf(entries: ReadonlyMap<string, string>): Generator<readonly Pair[], undefined> {
  // A parliament below feature level 8 refuses this one, and then nothing must be written.
  const bulky = firstTooLargeAsJson(entries)
  if (bulky !== null) yield [bulky]
  const group: Pair[] = []
  let chars = 0
  for (const [key, value] of entries) {
    if (key === bulky?.[0]) continue
    chars += key.length + value.length
    if (group.push([key, value]) < GROUP_KEYS && chars < GROUP_CHARS) continue
    chars = 0
    yield group.splice(0)
  }
  yield group
}
