import { attachedBytes, encodeAttached } from '../attached-texts.ts'
import { drawable } from '../drawn-limits.ts'
import { ByteWriter, digitsOf, encodeUtf8 } from '../encoding.ts'
import { LIST_ENTRIES_MAX, RENEWED_MAX } from '../limits.ts'
import type { RenewedLease } from '../operations/lease-operations.ts'
import type { LockEntry } from '../operations/lock-list.ts'
import type { ListEntry, ListRange } from '../operations/questions.ts'
import { encodeJson } from '../plain-json.ts'
import type { Entries } from './entries.ts'
import { isBefore } from './key-order.ts'

/** Paginates the answers that may be too long for one message. */

/** The size limit of a list page or a renewal's answer. A page has at least one entry, even if that exceeds it. */
export let PAGE_BYTES_MAX = 1024 * 1024

export function pageOfKeys(entries: Entries, range: ListRange, attaches: boolean, room = PAGE_BYTES_MAX): Uint8Array {
  const limit = Math.min(range.limit ?? LIST_ENTRIES_MAX, LIST_ENTRIES_MAX)
  if (attaches) return attachedPage(entriesIn(entries, range), limit, Math.min(room, PAGE_BYTES_MAX))
  return encodePage('{"entries":[', entriesIn(entries, range), limit, (last) => endWith(last?.[0] ?? null), room)
}

/**
 * Builds one page of a key list, with long strings as raw bytes after the JSON. Counting a string's bytes costs as much
 * as encoding it, so a first attempt assumes one byte per character. Exact counting is needed only if that attempt
 * reaches `bytesMax`, by its estimate or once encoded.
 */
function attachedPage(all: Iterable<ListEntry>, limit: number, bytesMax: number): Uint8Array {
  const guessed = cutPage(all, limit, bytesMax, (text) => text?.length ?? 0)
  const bytes = guessed.isFull ? null : encodeAttached(guessed.page)
  if (bytes !== null && bytes.length <= bytesMax) return bytes
  const { page, isFull } = cutPage(guessed.page.entries, limit, bytesMax, attachedBytes)
  return encodeAttached(isFull ? page : guessed.page)
}

function cutPage(all: Iterable<ListEntry>, limit: number, bytesMax: number, bytesOf: (text: string | null) => number) {
  const entries: ListEntry[] = []
  let bytes = 0
  for (const entry of all) {
    if (entries.length >= limit) return { page: { entries, next: entries.at(-1)?.[0] }, isFull: false }
    bytes += bytesOf(entry[0]) + bytesOf(entry[1]) + digitsOf(entry[2]) + '[,,],'.length
    if (entry[3] !== undefined) bytes += ',"lease"'.length
    if (entries.length > 0 && bytes > bytesMax) return { page: { entries, next: entries.at(-1)?.[0] }, isFull: true }
    entries.push(entry)
  }
  return { page: { entries, next: null }, isFull: false }
}

export const pageOfLocks = (places: Iterable<LockEntry>): Uint8Array =>
  encodePage('{"places":[', places, LIST_ENTRIES_MAX, (last) => endWith(last && { from: last[0], skip: last[1] + 1 }))

export const pageOfRenewals = (leases: readonly (RenewedLease | null)[]): Uint8Array =>
  encodePage('{"leases":[', leases, RENEWED_MAX, () => ']}')

const endWith = (next: unknown): string => `],"next":${JSON.stringify(next)}}`

function* entriesIn(entries: Entries, range: ListRange): Generator<ListEntry, undefined> {
  const { prefix = '', from = '', to, after, keys, lifetimes } = range
  const start = [prefix, from, after ?? ''].reduce((a, b) => (isBefore(a, b) ? b : a))
  for (const [key, { value, version, lease, expiry }] of entries.inOrder(start)) {
    if (!key.startsWith(prefix) || (to !== undefined && !isBefore(key, to))) return
    if (key === after) continue
    const entry = [key, keys ? null : value, version] as const
    yield lifetimes && (lease !== 0 || expiry !== null) ? [...entry, lease === 0 ? 'ttl' : 'lease'] : entry
  }
}

const COMMA = 0x2c

/**
 * Encodes items as a JSON page, up to `limit` items or {@link PAGE_BYTES_MAX}.
 * @param end returns the closing JSON, given the last item if more are left, or else null
 * @param room a lower size limit
 */
function encodePage<T>(
  start: string,
  items: Iterable<T>,
  limit: number,
  end: (next: T | null) => string,
  room = PAGE_BYTES_MAX,
): Uint8Array {
  const bytesMax = Math.min(room, PAGE_BYTES_MAX)
  const writer = new ByteWriter()
  writer.bytes(encodeUtf8(start))
  let count = 0
  let last: T | null = null
  let isCut = false
  for (const item of items) {
    const json = encodeJson(item)
    isCut = count >= limit || (count > 0 && writer.size + json.length > bytesMax)
    if (isCut) break
    if (count > 0) writer.byte(COMMA)
    writer.bytes(json)
    last = item
    count += 1
  }
  writer.bytes(encodeUtf8(end(isCut ? last : null)))
  return writer.done()
}

drawable((draw) => {
  PAGE_BYTES_MAX = draw('PAGE_BYTES_MAX', PAGE_BYTES_MAX)
})
