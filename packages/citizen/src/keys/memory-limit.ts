import { limitBody, readLimitAnswer } from '@paxon/law'
import { warn } from '@paxon/messenger'
import type { PriestStatus } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.js'
import { type CallLimits, PendingCalls } from '../calls/sending-and-retries.js'
import { AddressBook } from '../connection/addresses.js'
import type { SearchOptions } from '../connection/priest-search.js'
import { type CallOptions, checkCall } from '../options.js'

/** The result of `limitMemory`. */
export interface MemoryLimited {
  /** The number of the decree that set the limit. */
  readonly decree: number
  /** The limit that is in force, in bytes. */
  readonly limit: number
  /** The memory that all keys and values take, in bytes. */
  readonly used: number
  /** Names the priest with the smallest heap, if the limit is more than half of that heap. */
  readonly warning?: string
}

/** Sets the limit. The law must answer alike on all priests, so it is the client that compares it with their heaps. */
export async function limitMemory(
  calls: LawCalls,
  search: SearchOptions,
  bytes: number,
  options?: CallOptions,
): Promise<MemoryLimited> {
  checkCall('limitMemory', options)
  const { book, clock, times } = search
  const endsAt = clock.now() + calls.deadlineMs(options?.deadlineMs)
  const limited = await calls.petition(
    () => encode(() => limitBody(bytes), {}),
    options,
    ({ decree, body }) => ({ decree, ...decode(readLimitAnswer, body, 'unknown') }),
  )
  const limits = { signal: options?.signal, deadlineMs: Math.min(times.connectMsMax, endsAt - clock.now()) }
  const statuses = await Promise.all(book.all().map((url) => statusAt(url, search, limits)))
  const [smallest] = statuses
    .flatMap((status) => (status?.heapLimitBytes ? [{ name: status.name, heap: status.heapLimitBytes }] : []))
    .sort((a, b) => a.heap - b.heap)
  if (smallest === undefined || limited.limit <= smallest.heap / 2) return limited
  const heapMiB = Math.floor(smallest.heap / 2 ** 20)
  const warning = `The memory limit is more than half of the heap of ${smallest.name}, ${heapMiB} MiB, and a priest with a full heap ends. Set at most ${Math.floor(heapMiB / 2)} MiB, or start it with NODE_OPTIONS=--max-old-space-size=MIB.`
  warn('PAXON_MEMORY_LIMIT', warning)
  return { ...limited, warning }
}

/** The status of the priest at this address, or null if it does not answer. */
function statusAt(url: string, search: SearchOptions, limits: CallLimits): Promise<PriestStatus | null> {
  const calls = new PendingCalls({ ...search, book: new AddressBook([url]), learn: false, followRestore: false })
  return new Promise<PriestStatus | null>((done) =>
    calls.add({ kind: 'status', done }, limits, () => done(null)),
  ).finally(() => calls.close())
}
