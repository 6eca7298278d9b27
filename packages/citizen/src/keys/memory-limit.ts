import { limitBody, limitPrefixBody, limitRecordsBody, readLimitAnswer, readPrefixLimitAnswer } from '@paxon/law'
import { warn } from '@paxon/messenger'
import { badRequest, ParliamentError, quoted } from '@paxon/wire'
import { checkKeys, checkText, decode, encode, type LawCalls } from '../calls/law-calls.ts'
import { askStatuses } from '../connection/ask-each.ts'
import type { SearchOptions } from '../connection/priest-search.ts'
import { type CallOptions, checkCall } from '../options.ts'

/** The result of `limitMemory`. */
export interface MemoryLimited {
  /** The number of the decree that set the limit. */
  readonly decree: number
  /** The limit that is in force, in bytes. */
  readonly limit: number
  /** The memory that all keys and values take, in bytes. */
  readonly used: number
  /** Set if the limit exceeds half of the smallest priest heap. The message names that priest. */
  readonly warning?: string
}

/** The result of `limitRecords`. */
export interface RecordsLimited {
  /** The number of the decree that set the budget. */
  readonly decree: number
  /** The budget that is in force, in bytes. */
  readonly limit: number
  /** The memory that the records take, in bytes. It may be above the budget. */
  readonly used: number
}

/** The result of `limitPrefix`. */
export interface PrefixLimited {
  /** The number of the decree that set or removed the limit. */
  readonly decree: number
  /** The limit that is in force, in bytes; null if there is none. */
  readonly limit: number | null
  /** The limit before this decree; null if there was none. */
  readonly previous: number | null
  /** The memory that the keys with the prefix take, in bytes. It may be above the limit. */
  readonly used: number
}

export async function limitPrefix(
  calls: LawCalls,
  prefix: string,
  bytes: number | null,
  options?: CallOptions,
): Promise<PrefixLimited> {
  checkCall('limitPrefix', options)
  checkText('prefix', prefix)
  try {
    checkKeys('the prefix', { prefix }, ['prefix'])
    return await calls.petition(
      () => encode(() => limitPrefixBody(prefix, bytes), {}),
      options,
      ({ decree, body }) => ({ decree, ...decode(readPrefixLimitAnswer, body, 'unknown') }),
    )
  } catch (error) {
    if (!(error instanceof ParliamentError) || error.outcome !== 'none' || error.code === 'ABORTED') throw error
    // Add the prefix to the message. A priest whose feature level is too low refuses the request unparsed, so its own
    // message cannot name the prefix.
    const message = `${error.message.replace(/\.$/, '')}. The limit of the prefix ${quoted(prefix)} was not changed.`
    throw new ParliamentError(error.code, message, 'none', { cause: error })
  }
}

export async function limitRecords(calls: LawCalls, bytes: number, options?: CallOptions): Promise<RecordsLimited> {
  checkCall('limitRecords', options)
  return await calls.petition(
    () => encode(() => limitRecordsBody(bytes), {}),
    options,
    ({ decree, body }) => ({ decree, ...decode(readLimitAnswer, body, 'unknown') }),
  )
}

/**
 * Sets the store's memory limit, and warns if it is too high for a priest's heap. The client does that check, because
 * heap sizes differ between priests and the law must be deterministic.
 */
export async function limitMemory(
  calls: LawCalls,
  search: SearchOptions,
  bytes: number,
  options?: CallOptions,
): Promise<MemoryLimited> {
  if (Object(options).prefix !== undefined)
    throw badRequest('limitMemory limits the whole store, and takes no prefix: call limitPrefix(prefix, bytes).')
  checkCall('limitMemory', options)
  const { book, clock, times } = search
  const endsAt = clock.now() + calls.deadlineMs(options?.deadlineMs)
  const limited = await calls.petition(
    () => encode(() => limitBody(bytes), {}),
    options,
    ({ decree, body }) => ({ decree, ...decode(readLimitAnswer, body, 'unknown') }),
  )
  const limits = { signal: options?.signal, ms: Math.min(times.connectMsMax, endsAt - clock.now()) }
  const statuses = await askStatuses(search, book.all(), limits)
  const [smallest] = statuses
    .flatMap((status) => (status.heapLimitBytes ? [{ name: status.name, heap: status.heapLimitBytes }] : []))
    .sort((a, b) => a.heap - b.heap)
  if (smallest === undefined || limited.limit <= smallest.heap / 2) return limited
  const heapMiB = Math.floor(smallest.heap / 2 ** 20)
  const warning = `The memory limit is more than half of the heap of ${smallest.name}, ${heapMiB} MiB, and a priest with a full heap crashes. Set at most ${Math.floor(heapMiB / 2)} MiB, or start it with NODE_OPTIONS=--max-old-space-size=MIB.`
  warn('PAXON_MEMORY_LIMIT', warning)
  return { ...limited, warning }
}
